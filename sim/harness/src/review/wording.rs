//! An outcome in words.

use std::fmt::Write as _;

use holdover_events::text::one_line;
use holdover_history::outcome::{Change, Client, Difference, Gap, Kind, Times};

use super::pending::OpenOutcome;
use super::undecided;
use crate::count::counted;

/// A longer name is not aligned with the others.
const PLACE_CHARS_MAX: usize = 40;

fn change(difference: &Difference) -> String {
    let Difference { kind, host, data, field, change, value, usual, times, .. } = difference;
    let item = match kind {
        Kind::Effect => "request",
        Kind::Object => "object",
        Kind::Table => "row",
        Kind::Key => "key",
        Kind::File => "file",
        Kind::Read => "answer",
        Kind::Check => "check",
    };
    let quoted = |word: &Option<String>, otherwise: &str| {
        word.as_ref().map_or(otherwise.into(), |word| format!("`{word}`"))
    };
    let words = match (change, field.is_empty()) {
        (Change::Duplicate, true) if *kind == Kind::Effect => "took effect again".into(),
        (Change::Duplicate, true) => format!("a duplicate {item}"),
        (Change::Duplicate, false) => "a duplicate value".into(),
        (Change::Extra, true) => format!("a further {item}"),
        (Change::Extra, false) if value.is_some() => {
            format!("{} in a further {item}", quoted(value, ""))
        }
        (Change::Extra, false) => "a further value".into(),
        (Change::New, _) => format!("{item} that only faults cause"),
        (Change::Missing, true) => format!("{item} missing"),
        (Change::Missing, false) => "a value missing".into(),
        (Change::Set, _) => format!("{}, not empty", quoted(value, "set")),
        (Change::Unset, _) => "empty".into(),
        (Change::InDoubt(doubt), _) => undecided::doubt(*doubt).into(),
        (Change::Unchecked(gap), _) => undecided::gap_name(*gap, host, data),
        (Change::Higher, _) => "higher".into(),
        (Change::Lower, _) => "lower".into(),
        (Change::Replaced, _) if usual.is_none() => quoted(value, "another value"),
        (Change::Replaced, _) => {
            format!("{}, not {}", quoted(value, "another value"), quoted(usual, ""))
        }
    };
    match times {
        Times::Once => words,
        Times::Several => format!("{words} (several)"),
        Times::Growing => format!("{words} (more and more)"),
    }
}

fn client(client: Client) -> &'static str {
    match client {
        Client::SawSuccess => "No write of a client failed. Beside a run without faults:",
        Client::Retried => {
            "A client's write failed, and was sent again. Beside a run in which it succeeds:"
        }
        Client::FailedButDone => "A client's write failed. Beside a run in which it succeeds:",
        Client::FailedAndUndone => "A client's write failed. Beside a run without that write:",
        Client::SentTwice => {
            "A write without a key was carried out twice. Beside a run that has it once:"
        }
        Client::Uncertain => "Several writes failed. Beside a run with all or none of them:",
        Client::Unmatched => "No fault-free run has the clients' requests. Beside the nearest run:",
        Client::Raced => "Two requests raced. Beside a run that has them in sequence:",
    }
}

impl OpenOutcome {
    /// A line for each difference.
    fn table(&self) -> impl Iterator<Item = String> {
        let width = |text: &dyn Fn(&Difference) -> String| {
            let widths = self.differences.iter().map(|one| text(one).chars().count());
            widths.filter(|width| *width <= PLACE_CHARS_MAX).max().unwrap_or(0)
        };
        let (host_width, place_width) = (width(&|one| one.host.clone()), width(&Difference::place));
        self.differences.iter().map(move |one| {
            format!("    {:host_width$}  {:place_width$}  {}", one.host, one.place(), change(one))
        })
    }

    /// Its lines in a report, after a `heading` such as `REVIEW`.
    pub fn text(&self, heading: &str) -> String {
        let source =
            if self.runs == 0 { "the whole sweep".into() } else { counted(self.runs, "run") };
        let mut lines = vec![format!("{heading} {}: the outcome of {source}", self.id())];
        lines.extend(self.faults.iter().map(|fault| format!("  fault: {fault}")));
        match self.differences.first() {
            Some(Difference { change: Change::Unchecked(gap), host, data, .. }) => {
                lines.push(format!("  Not checked: {}", undecided::gap_name(*gap, host, data)));
                if *gap == Gap::UnreadStore {
                    lines.extend(self.differences.iter().map(|one| format!("    {}", one.data)));
                }
                lines.push(format!("  To close the gap, {}.", undecided::remedy(*gap)));
            }
            Some(Difference { change: Change::InDoubt(_), .. }) => {
                lines.push("  A check could not decide:".into());
                lines.extend(self.table());
            }
            _ => {
                lines.push(format!("  {}", client(self.client)));
                lines.extend(self.table());
            }
        }
        lines.extend(self.evidence.iter().map(|line| format!("  {line}")));
        lines.extend(self.replay.iter().map(|command| format!("  replay with: {command}")));
        lines.iter().fold(String::new(), |mut text, line| {
            let _ = writeln!(text, "{}", one_line(line));
            text
        })
    }
}
