//! The parts of a violation's explanation: its consequence, evidence, steps and remedies.
//!
//! [`Broken`](super::Broken) cannot gain a field, and plans and shard results keep only its explanation. That
//! text is therefore the stored form, and only this module reads it:
//!
//! ```text
//! `POST /emails` never took effect on mail, and nothing reported a failure:
//!   1. tests sent `POST /orders` to web
//!   2. the next step, web's `POST /emails` to mail, never happened
//!   Without faults, mail receives POST /emails to=ann.
//! To fix it: Use an outbox.
//! If this write may be lost, list the failure under [[known]].
//! ```
//!
//! An explanation without a remedy is a user's own text, so its further lines are all evidence.

use super::addendum::Addendum;

const REMEDY: &str = "\nTo fix it: ";

/// An explanation that ends with remedies. Empty ones are left out.
#[doc(hidden)]
pub fn with_remedies(problem: &str, remedies: &[&str]) -> String {
    let remedies: Vec<_> = remedies.iter().copied().filter(|remedy| !remedy.is_empty()).collect();
    [problem, REMEDY, &remedies.join("\n")].concat()
}

/// The steps of an explanation, each after a line break.
pub(crate) fn numbered(steps: impl IntoIterator<Item = String>) -> String {
    let mut text = String::new();
    for (number, step) in (1..).zip(steps) {
        text.extend([format!("\n  {number}. "), step]);
    }
    text
}

/// The text of a line that starts with a number, such as `2. web was killed`.
pub(crate) fn step_in(line: &str) -> Option<&str> {
    let (number, step) = line.split_once(". ")?;
    number.parse::<u8>().is_ok().then_some(step)
}

/// The place of a step among the faults and requests of the run that failed.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum StepPlace {
    /// The request that caused the work, with its time in that run if it is known.
    Request { sent_ns: Option<u64> },
    /// It led up to the fault.
    Earlier,
    /// It is the end of the story, such as a step that never happened.
    Last,
    /// A write whose occurrences around the fault are the story.
    Occurrences,
}

#[derive(PartialEq, Eq, Debug)]
pub(crate) struct Account<'a> {
    /// The first line.
    pub(crate) consequence: &'a str,
    /// Lines with their indentation, such as the rows that differ.
    pub(crate) evidence: Vec<&'a str>,
    pub(crate) steps: Vec<&'a str>,
    pub(crate) remedies: Vec<&'a str>,
}

impl<'a> Account<'a> {
    pub(crate) fn of(explanation: &'a str) -> Self {
        let parts = explanation.rsplit_once(REMEDY);
        let problem = parts.map_or(explanation, |(problem, _)| problem);
        let mut lines = problem.split('\n');
        let consequence = lines.next().unwrap_or_default();
        let mut account =
            Self { consequence, evidence: Vec::new(), steps: Vec::new(), remedies: Vec::new() };
        let Some((_, rest)) = parts else {
            account.evidence.extend(lines);
            return account;
        };
        for line in lines {
            match line.strip_prefix("  ").and_then(step_in) {
                Some(step) => account.steps.push(step),
                None => account.evidence.push(line),
            }
        }
        // An addendum qualifies the evidence, although it is stored last.
        let (remedies, _) = Addendum::split(rest);
        account.evidence.extend(rest[remedies.len()..].strip_prefix("; "));
        account.remedies.extend(remedies.lines());
        account
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_parts_are_recovered() {
        let steps = numbered(["ann paid".into(), "web stopped".into()]);
        let stored =
            with_remedies(&format!("7 is lost:{steps}\n    | 1. a"), &["Retry.", "", "Or not."]);
        let stored = Addendum::AfterSkip.append(&stored, "to 2 h");
        let expected = Account {
            consequence: "7 is lost:",
            evidence: vec!["    | 1. a", "found by skipping idle time to 2 h"],
            steps: vec!["ann paid", "web stopped"],
            remedies: vec!["Retry.", "Or not."],
        };
        assert_eq!(Account::of(&stored), expected);
    }

    #[test]
    fn a_users_own_list_stays_evidence() {
        let account = Account::of("two are unpaid:\n  1. ann\n  2. bob");
        assert_eq!((account.evidence.len(), account.steps.len()), (2, 0));
    }
}
