//! An outcome in words.

use std::fmt::Write as _;

use holdover_events::text::one_line;
use holdover_history::outcome::{Change, Client, Difference, Kind, Times};

use super::pending::OpenOutcome;
use crate::count::counted;

/// A longer name is not aligned with the others.
const PLACE_CHARS_MAX: usize = 40;

fn change(difference: &Difference) -> String {
    let Difference { kind, field, change, value, usual, times, .. } = difference;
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
        (Change::InQuestion, _) => "right only under a guess; see its QUESTION".into(),
        (Change::NotJudged, _) => {
            "after a stall here, nothing shows what the replaced worker has changed".into()
        }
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
        Client::Raced => "Two requests raced. Beside a run that has them in sequence:",
    }
}

impl OpenOutcome {
    /// Its lines in a report, after a `heading` such as `REVIEW`.
    pub fn text(&self, heading: &str) -> String {
        let mut lines =
            vec![format!("{heading} {}: the outcome of {}", self.id(), counted(self.runs, "run"))];
        lines.extend(self.faults.iter().map(|fault| format!("  fault: {fault}")));
        let is_of_check = self.differences.iter().all(|one| one.kind == Kind::Check);
        lines.push(format!(
            "  {}",
            if is_of_check { "A check could not decide:" } else { client(self.client) }
        ));
        let width = |text: &dyn Fn(&Difference) -> String| {
            let widths = self.differences.iter().map(|one| text(one).chars().count());
            widths.filter(|width| *width <= PLACE_CHARS_MAX).max().unwrap_or(0)
        };
        let (host_width, place_width) = (width(&|one| one.host.clone()), width(&Difference::place));
        for one in &self.differences {
            lines.push(format!(
                "    {:host_width$}  {:place_width$}  {}",
                one.host,
                one.place(),
                change(one)
            ));
        }
        lines.extend(self.replay.iter().map(|command| format!("  replay with: {command}")));
        lines.iter().fold(String::new(), |mut text, line| {
            let _ = writeln!(text, "{}", one_line(line));
            text
        })
    }
}
