//! Every command in the README and the manual is valid.
//!
//! Quick commands run in full; the others run with `--help`, which checks their flags.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

use super::{folder, holdover, text};

const ROOT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/..");

/// The prefixes that mark a command in a page.
const BEGINNINGS: [&str; 3] = ["cargo run -- ", "cargo run --release -- ", "holdover "];

fn pages() -> Vec<PathBuf> {
    let mut pages = Vec::new();
    for part in ["start", "rust", "application", "other-uses", "reference", "evidence"] {
        let entries = fs::read_dir(Path::new(ROOT).join("docs").join(part)).unwrap();
        pages.extend(entries.map(|entry| entry.unwrap().path()));
    }
    pages.retain(|page| page.extension().is_some_and(|end| end == "md"));
    pages.extend(["README.md", "CONTRIBUTING.md"].map(|page| Path::new(ROOT).join(page)));
    pages.sort();
    pages
}

/// A page's commands. Inline commands may be incomplete.
fn commands(page: &str) -> Vec<String> {
    let listings = page.split("```").skip(1).step_by(2).flat_map(str::lines);
    let prose = page.split("```").step_by(2).flat_map(|text| text.split('`').skip(1).step_by(2));
    let command = |line: &str| {
        let rest = BEGINNINGS.iter().find_map(|beginning| line.trim().strip_prefix(beginning))?;
        let rest = rest.split(" #").next()?.split(" >").next()?.trim();
        if rest.starts_with('=') {
            return None; // A dependency line of a manifest.
        }
        // Upper-case words are placeholders.
        let is_large = |c: char| c.is_ascii_uppercase() || "|.[]".contains(c);
        let is_whole = !rest.split(' ').any(|word| word.chars().all(is_large));
        is_whole.then(|| rest.to_owned())
    };
    listings.chain(prose).filter_map(command).collect()
}

#[test]
fn every_command_in_the_pages_works() {
    let folder = folder();
    let guide = fs::read_to_string(Path::new(ROOT).join("docs/other-uses/designs.md")).unwrap();
    let ours = guide.split("```toml\n").nth(1).unwrap().split("```").next().unwrap();
    fs::write(folder.path().join("ours.toml"), ours).unwrap();
    let mut count = 0;
    let mut checked = BTreeSet::new();
    for page in pages() {
        for command in commands(&fs::read_to_string(&page).unwrap()) {
            count += 1;
            if !checked.insert(command.clone()) {
                continue;
            }
            let words = shlex::split(command.trim_end_matches('\\')).expect(&command);
            let mut arguments: Vec<_> = words.iter().map(String::as_str).collect();
            let is_quick = matches!(
                arguments[..],
                ["design", ..] | ["situations"] | ["check", "highest-seen"]
            ) && !arguments.contains(&"--from");
            // The program after `--` exists only on the reader's machine.
            if let Some(program) = arguments.iter().position(|word| *word == "--") {
                arguments.insert(program, "--help");
            } else if !is_quick {
                arguments.push("--help");
            }
            let output = holdover(folder.path(), &arguments);
            let place = page.file_name().unwrap().display();
            assert_ne!(
                output.status.code(),
                Some(2),
                "{place}: {command}: {}",
                text(&output.stderr)
            );
        }
    }
    assert!(count > 20, "only {count} commands were found");
}

fn read(path: &str) -> String {
    fs::read_to_string(Path::new(ROOT).join(path)).unwrap()
}

fn listings<'a>(page: &'a str, language: &str) -> Vec<&'a str> {
    let blocks = page.split("```").skip(1).step_by(2);
    blocks.filter_map(|block| block.strip_prefix(language)?.strip_prefix('\n')).collect()
}

/// `.ci/suites/tutorial.py` runs the tutorial's commands, and checks their output.
#[test]
fn the_readme_and_the_tutorial_quote_the_shop() {
    let (readme, tutorial) = (read("README.md"), read("docs/start/tutorial.md"));
    let shop = |file| read(&format!("examples/programs/shop/{file}"));
    assert_eq!(listings(&tutorial, "toml")[0], shop("holdover.toml"));
    let python = listings(&tutorial, "python");
    assert!(shop("worker.py").contains(python[0]) && shop("test_orders.py").contains(python[1]));
    assert!(tutorial.contains(listings(&readme, "console").last().unwrap()));
}

/// The tests of `examples/relay` check the rest of the page.
#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn the_model_checker_prints_what_the_rust_guide_quotes() {
    let session = listings(&read("docs/rust/receipts.md"), "console").concat();
    let steps: Vec<_> =
        session.split("$ ").filter_map(|step| step.strip_prefix("holdover ")).collect();
    assert_eq!(steps.len(), 2);
    for step in steps {
        let (command, quote) = step.split_once('\n').unwrap();
        let arguments: Vec<_> = command.split(' ').collect();
        let output = holdover(&Path::new(ROOT).join("examples/relay"), &arguments);
        let printed = text(&output.stdout);
        assert!(output.status.success(), "{command}: {printed}");
        for part in quote.split("...") {
            assert!(printed.contains(part.trim()), "{command}: no {part:?} in:\n{printed}");
        }
    }
}
