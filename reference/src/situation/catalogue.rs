//! The list of built-in situations and its generated page.

use std::fmt::Write as _;

use holdover_harness::situation::Situation;

use super::{approval, authority, clock, crash, identity, liveness, outcome, ownership};

/// The situations by family, with each family's heading.
fn families() -> [(&'static str, Vec<Situation>); 8] {
    [
        ("Stale workers and takeover", ownership::situations().into()),
        ("Authority restarts", authority::situations().into()),
        ("Unknown outcomes", outcome::situations().into()),
        ("Concurrent claims and reused ids", identity::situations()),
        ("Worker crashes during an operation", crash::situations().into()),
        ("Reused approvals", approval::situations().into()),
        ("Clock steps", clock::situations().into()),
        ("Stuck and permanently failed workers", liveness::situations().into()),
    ]
}

/// Returns the situations that every sweep of the reference system counts.
pub fn catalogue() -> Vec<Situation> {
    families().into_iter().flat_map(|(_, situations)| situations).collect()
}

/// Renders the catalogue as a section of `docs/reference/design-settings.md`.
#[doc(hidden)]
pub fn to_markdown() -> String {
    let mut text = String::from(
        "# Situations\n\n\
         A situation is a coverage goal: it shows that a passing sweep exercised a case. A sweep \
         counts the runs that\nreach each situation and lists those never reached. \
         `holdover sweep --require NAME` fails if one is missed, and\n`--require all` if any is. \
         The invariants, not the situations, decide whether the system behaved correctly.\n\n\
         These are the reference system's situations. See `holdover::situation` to define your \
         own.\n",
    );
    for (heading, situations) in families() {
        let _ = writeln!(text, "\n## {heading}\n");
        for situation in situations {
            let _ = writeln!(text, "* `{}`: {}", situation.name(), situation.meaning());
            if let Some(source) = situation.source() {
                let _ = writeln!(text, "  Background: {source}.");
            }
        }
    }
    text
}
