//! The README and the guide quote this example's code, and the real output of its test with each bug.

use crate::quotes::{assert_commands, assert_listings, listings, read};

const README: &str = "../../README.md";
const GUIDE: &str = "../../docs/start/rust-service.md";

#[test]
fn the_listings_are_from_the_example() {
    let sources = ["src/api.rs", "src/worker.rs", "tests/takeover/main.rs"].map(read);
    assert_listings(GUIDE, "rust", &sources);
    assert_listings(GUIDE, "sql", &sources);
}

#[test]
fn the_readme_has_the_whole_of_its_example() {
    let source = read("tests/takeover/readme.rs");
    let lines = source.lines().skip(2).filter(|line| !line.starts_with("#[should_panic"));
    assert_eq!(lines.collect::<Vec<_>>().join("\n"), listings(README, "rust")[0].trim_end());
}

#[test]
fn the_commands_print_what_the_guide_quotes() {
    assert_commands(GUIDE, "cargo test --features postgres ");
}
