//! `situations`: the list of coverage goals.

use holdover::situation::Situation;
use serde::Serialize;

use crate::{Problem, Verdict};

/// List the situations: coverage goals that a sweep counts and `sweep --require` enforces.
#[derive(clap::Args)]
pub struct Arguments {
    /// Print a JSON list instead of text.
    #[arg(long)]
    json: bool,
}

#[derive(Serialize)]
struct Row<'a> {
    name: &'a str,
    meaning: &'a str,
    source: Option<&'a str>,
}

/// Prints each situation with its description.
///
/// # Errors
///
/// Returns an error if JSON serialization fails.
pub fn run(arguments: &Arguments, situations: &[Situation]) -> Result<Verdict, Problem> {
    if arguments.json {
        let row = |one| {
            let one: &Situation = one;
            Row { name: one.name(), meaning: one.meaning(), source: one.source() }
        };
        let rows: Vec<_> = situations.iter().map(row).collect();
        crate::say(&serde_json::to_string_pretty(&rows)?);
    } else {
        for one in situations {
            crate::say(&format!("{}\n    {}", one.name(), one.meaning()));
        }
    }
    Ok(Verdict::Holds)
}
