//! Where the checker and the world agree about designs, and where they do not.

use std::collections::BTreeMap;
use std::fmt::Write;

use holdover_model::design::Design;

use super::phrase::paragraph;
use crate::differential::Agreement;
use crate::directed::NotShown;
use holdover_harness::report::table::table;
use holdover_harness::sweep::Failure;

/// A design that the checker calls safe, as a file with what differs from the defaults; how a run
/// breaks it; and the commands that show both.
pub fn disagreement(design: &Design, failure: &Failure) -> String {
    let mut text =
        "the checker calls this design safe, and the world breaks it; as random.toml:\n\n"
            .to_owned();
    for change in Design::default().differences(design) {
        let _ = writeln!(text, "{change}");
    }
    let Failure { run, origin, finding, .. } = failure;
    let found = format!("{} in {origin}: {}", finding.class(), finding.explanation());
    let _ = write!(
        text,
        "\n{}\nholdover check random.toml\nholdover sweep --design random.toml --seeds {}\n",
        paragraph(&found, 2),
        run + 1,
    );
    text
}

/// How many designs there are of each kind, and what is behind it, as a table that Markdown
/// understands, too.
pub fn agreements<'a>(found: impl IntoIterator<Item = &'a Agreement>) -> String {
    let mut counts: BTreeMap<(usize, &str, String), u64> = BTreeMap::new();
    for agreement in found {
        let (place, kind, reason) = kind(agreement);
        *counts.entry((place, kind, reason)).or_default() += 1;
    }
    let header = ["the checker and the world", "because", "designs"].map(str::to_owned);
    let row = |((_, kind, reason), count): ((usize, &str, String), u64)| {
        vec![kind.to_owned(), reason, count.to_string()]
    };
    table(&std::iter::once(header.to_vec()).chain(counts.into_iter().map(row)).collect::<Vec<_>>())
}

/// The place of a kind in the table, its name, and what is behind it.
fn kind(agreement: &Agreement) -> (usize, &'static str, String) {
    match agreement {
        Agreement::Safe => (0, "agree: safe", String::new()),
        Agreement::Broken => (1, "agree: broken", String::new()),
        Agreement::CheckerOnly { invariant, why_not, .. } => {
            let why_not = match why_not {
                Some(NotShown::NotInTheWorld(why_not)) => why_not.as_str(),
                Some(_) => "not found in the world, nor by plans made from the counterexample",
                None => "not found in the world",
            };
            (2, "only the checker breaks it", format!("{invariant}: {why_not}"))
        }
        Agreement::WorldOnly(failure) => {
            (3, "only the world breaks it", failure.finding.class().to_owned())
        }
        Agreement::NotExhausted => (4, "not exhausted", String::new()),
    }
}
