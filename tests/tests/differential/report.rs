//! Reports of differential testing between the model checker and the simulator.

use std::collections::BTreeMap;
use std::fmt::Write;

use holdover::sweep::Failure;
use holdover_harness::report::table::table;
use holdover_model::design::Design;
use holdover_reference::directed::NotShown;

use super::comparison::Agreement;

/// Formats a design that the checker finds safe but that fails in simulation: its non-default
/// settings, the failure, and the commands that reproduce both results.
pub(super) fn disagreement(design: &Design, failure: &Failure) -> String {
    let mut text =
        "this design passes model checking but fails in simulation; save it as random.toml:\n\n"
            .to_owned();
    for change in Design::default().differences(design) {
        let _ = writeln!(text, "{change}");
    }
    let Failure { run, origin, finding, .. } = failure;
    let found = format!("{} in {origin}: {}", finding.class(), finding.explanation());
    let _ = write!(
        text,
        "\n{found}\n\nholdover check random.toml\nholdover sweep --design random.toml --seeds {}\n",
        run + 1,
    );
    text
}

/// Formats the number of designs with each outcome as a Markdown table.
pub(super) fn agreements<'a>(found: impl IntoIterator<Item = &'a Agreement>) -> String {
    let mut counts: BTreeMap<(usize, &str, String), u64> = BTreeMap::new();
    for agreement in found {
        let (position, kind, reason) = kind(agreement);
        *counts.entry((position, kind, reason)).or_default() += 1;
    }
    let header = ["checker and simulation", "because", "designs"].map(str::to_owned);
    let row = |((_, kind, reason), count): ((usize, &str, String), u64)| {
        vec![kind.to_owned(), reason, count.to_string()]
    };
    table(&std::iter::once(header.to_vec()).chain(counts.into_iter().map(row)).collect::<Vec<_>>())
}

/// Returns an outcome's position in the table, its name and its cause.
fn kind(agreement: &Agreement) -> (usize, &'static str, String) {
    match agreement {
        Agreement::Safe => (0, "agree: safe", String::new()),
        Agreement::Broken => (1, "agree: broken", String::new()),
        Agreement::CheckerOnly { invariant, why_not, .. } => {
            let why_not = match why_not {
                Some(NotShown::NotInTheWorld(why_not)) => why_not.as_str(),
                Some(_) => "not reproduced by sweeps or by plans derived from the counterexample",
                None => "not reproduced in simulation",
            };
            (2, "broken only in the checker", format!("{invariant}: {why_not}"))
        }
        Agreement::WorldOnly(failure) => {
            (3, "broken only in simulation", failure.finding.class().to_owned())
        }
        Agreement::NotExhausted => (4, "not exhausted", String::new()),
    }
}
