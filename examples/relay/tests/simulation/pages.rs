//! The guide to receipts quotes this example's code, and the real output of its tests.
//!
//! `cli/tests/command/documented.rs` runs the guide's `holdover` commands.

use crate::quotes::{assert_commands, assert_listings, read};

const GUIDE: &str = "../../docs/rust/receipts.md";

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
    // The guide shows what the macro expands to.
    let expand =
        |text: String| text.replace("receipt!(config,", "tracing::info!(target: \"holdover\",");
    let sources = files.map(read).map(expand);
    for language in ["rust", "sql", "toml"] {
        assert_listings(GUIDE, language, &sources);
    }
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn the_commands_print_what_the_guide_quotes() {
    assert_commands(GUIDE, "cargo test --test simulation ");
}
