//! The README and the guide quote this example's code, and the real output of its tests.
//!
//! `cli/tests/command/documented.rs` runs the guide's `holdover` commands.

use std::process::Command;
use std::{env, fs};

const README: &str = "../../README.md";
const GUIDE: &str = "../../docs/start/rust-service.md";

/// How the pages run this binary.
const CARGO_TEST: &str = "cargo test --test simulation ";

fn read(path: &str) -> String {
    fs::read_to_string(path).unwrap_or_else(|error| panic!("{path}: {error}"))
}

fn listings(page: &str, language: &str) -> Vec<String> {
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

#[test]
fn the_listings_are_from_the_example() {
    let files = [
        "src/adapter.rs",
        "src/authority.rs",
        "src/destination.rs",
        "src/worker.rs",
        "tests/simulation/main.rs",
        "tests/simulation/servers.rs",
        "schema.sql",
        "design.toml",
        "deployed.toml",
    ];
    // The pages show what the macro expands to.
    let expand =
        |text: String| text.replace("receipt!(config,", "tracing::info!(target: \"holdover\",");
    let sources = files.map(read).map(expand);
    for (page, language) in [(README, "rust"), (GUIDE, "rust"), (GUIDE, "sql"), (GUIDE, "toml")] {
        let mut listings = listings(page, language);
        // Cargo's files are those of a crate outside the workspace.
        listings.retain(|listing| {
            !listing.starts_with("# Cargo.toml") && !listing.starts_with("# .cargo")
        });
        assert!(!listings.is_empty(), "{page} has no {language}");
        for listing in listings {
            let quote = listing.replace("// ...", "...");
            assert!(sources.iter().any(|source| has_quote(source, &quote)), "{page}:\n{listing}");
        }
    }
}

#[test]
fn the_readme_has_the_first_report_of_the_guide() {
    assert!(has_quote(&listings(GUIDE, "console")[0], &listings(README, "console")[0]));
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn the_commands_print_what_the_guide_quotes() {
    let session = listings(GUIDE, "console").concat();
    let mut plan = String::new();
    let mut mismatches = Vec::new();
    for step in session.split("$ ").skip(1).filter(|step| !step.starts_with("holdover ")) {
        let (line, quote) = step.split_once('\n').unwrap();
        let (variables, arguments) = line.split_once(CARGO_TEST).expect(line);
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
