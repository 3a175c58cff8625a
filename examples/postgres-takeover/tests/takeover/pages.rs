//! The README and the guide quote this example's code, and the real output of its test with each bug.

use crate::quotes::{assert_commands, assert_listings, listings, read};

const README: &str = "../../README.md";
const GUIDE: &str = "../../docs/start/rust-service.md";

#[test]
fn the_listings_are_from_the_example() {
    let sources = ["src/api.rs", "src/worker.rs", "tests/takeover/main.rs"].map(read);
    for page in [README, GUIDE] {
        assert_listings(page, "rust", &sources);
        assert_listings(page, "sql", &sources);
    }
}

#[test]
fn the_readme_has_the_first_report_of_the_guide() {
    assert_eq!(listings(README, "console")[0], listings(GUIDE, "console")[0]);
}

#[test]
fn the_commands_print_what_the_guide_quotes() {
    assert_commands(GUIDE, "cargo test --features postgres ");
}
