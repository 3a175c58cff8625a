//! Compares the code blocks of a page with an example's files and output. `examples/postgres-takeover` uses it too.

use std::process::Command;
use std::{env, fs};

pub(crate) fn read(path: &str) -> String {
    fs::read_to_string(path).unwrap_or_else(|error| panic!("{path}: {error}"))
}

pub(crate) fn listings(page: &str, language: &str) -> Vec<String> {
    let text = read(page);
    let blocks = text.split("```").skip(1).step_by(2);
    let of_language = blocks.filter_map(|block| block.strip_prefix(language)?.strip_prefix('\n'));
    of_language.map(str::to_owned).collect()
}

/// Whether `text` has the quote, apart from white space and the gaps that `...` marks.
fn has_quote(text: &str, quote: &str) -> bool {
    let words = |text: &str| text.split_whitespace().collect::<Vec<_>>().join(" ");
    let text = words(text);
    let mut parts = quote.split("...").map(words);
    parts.try_fold(text.as_str(), |rest, part| Some(rest.split_once(&part)?.1)).is_some()
}

/// Asserts that the page has code in this language, and that all of it is from the sources.
pub(crate) fn assert_listings(page: &str, language: &str, sources: &[String]) {
    let listings = listings(page, language);
    assert!(!listings.is_empty(), "{page} has no {language}");
    for listing in listings {
        let quote = listing.replace("// ...", "...");
        assert!(sources.iter().any(|source| has_quote(source, &quote)), "{page}:\n{listing}");
    }
}

/// Runs the page's commands, in which `cargo_test` stands for this binary, and compares their output.
pub(crate) fn assert_commands(page: &str, cargo_test: &str) {
    let session = listings(page, "console").concat();
    let mut plan = String::new();
    let mut mismatches = Vec::new();
    for step in session.split("$ ").skip(1).filter(|step| !step.starts_with("holdover ")) {
        let (line, quote) = step.split_once('\n').unwrap();
        let (variables, arguments) = line.split_once(cargo_test).expect(line);
        let mut command = Command::new(env::current_exe().unwrap());
        command.args(arguments.split(' ').filter(|argument| *argument != "--"));
        for variable in variables.split_whitespace() {
            let (name, value) = variable.split_once('=').expect(line);
            command.env(name, if value == "PLAN" { &plan } else { value });
        }
        let output = command.output().unwrap();
        let printed = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
        let has_bug = variables.contains("BUG=");
        if !has_quote(&printed, quote) || output.status.success() == has_bug {
            mismatches.push(format!("{step}\nprinted\n{printed}"));
        }
        if let Some((_, replay)) = printed.split_once("HOLDOVER_REPLAY=") {
            plan = replay.split_once(" cargo ").unwrap().0.trim_matches('\'').into();
        }
    }
    assert!(mismatches.is_empty(), "{}", mismatches.concat());
    assert!(!plan.is_empty(), "no command saved a plan");
}
