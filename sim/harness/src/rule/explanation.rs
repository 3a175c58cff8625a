//! The explanation of a violation. Reports show its parts in separate sections, and `Display` gives one text:
//!
//! ```text
//! `POST /emails` never took effect on mail, and nothing reported a failure:
//!   1. tests sent `POST /orders` to web
//!   2. the next step, web's `POST /emails` to mail, never happened
//!   Without faults, mail receives POST /emails to=ann.
//! To fix it: Use an outbox.
//! If this write may be lost, list the failure under [[known]].
//! ```

use std::fmt;

use serde::{Deserialize, Serialize};

/// What is wrong, the evidence for it, and how to fix it.
///
/// A rule's own message converts into a consequence and evidence, whatever its words.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Explanation {
    /// What is wrong, in one line.
    pub consequence: String,
    /// Lines with their indentation, such as the rows that differ.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub evidence: Vec<String>,
    /// What happened, in order and without numbers.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub steps: Vec<String>,
    /// The lines of evidence that follow the steps.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub further_evidence: Vec<String>,
    /// The ways to fix or accept the violation, one line each.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub remedies: Vec<String>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub(crate) addenda: Vec<Addendum>,
}

/// What a run adds to the explanation that a rule has given.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Addendum {
    /// The clients that have not finished while a liveness goal is open.
    StuckClients(String),
    /// The skip that was needed to find the violation.
    AfterSkip(String),
}

impl Addendum {
    fn text_mut(&mut self) -> &mut String {
        let (Self::StuckClients(text) | Self::AfterSkip(text)) = self;
        text
    }
}

impl fmt::Display for Addendum {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::StuckClients(clients) => write!(f, "in addition, {clients}"),
            Self::AfterSkip(remark) => write!(f, "found by skipping idle time {remark}"),
        }
    }
}

/// An explanation with remedies. Empty ones are left out.
#[doc(hidden)]
pub fn with_remedies(problem: &str, remedies: &[&str]) -> Explanation {
    let mut explanation = Explanation::from(problem);
    explanation.add_remedies(remedies);
    explanation
}

impl Explanation {
    pub(crate) fn with_steps(self, steps: Vec<String>) -> Self {
        Self { steps, ..self }
    }

    /// Adds evidence after all other. Each line of `text` follows a line break.
    pub(crate) fn with_evidence(mut self, text: &str) -> Self {
        self.append_to_problem(text);
        self
    }

    /// Each line of a remedy becomes one of its own.
    pub(crate) fn add_remedies(&mut self, remedies: &[impl AsRef<str>]) {
        let lines = remedies.iter().flat_map(|remedy| remedy.as_ref().lines());
        self.remedies.extend(lines.map(str::to_owned));
    }

    /// Continues the last part with a text, such as advice.
    pub(crate) fn append(&mut self, text: &str) {
        if let Some(addendum) = self.addenda.last_mut() {
            addendum.text_mut().push_str(text);
        } else if let Some(last) = self.remedies.pop() {
            self.add_remedies(&[last + text]);
        } else {
            self.append_to_problem(text);
        }
    }

    fn append_to_problem(&mut self, text: &str) {
        let mut lines = text.split('\n');
        let last_line = (self.further_evidence.last_mut())
            .or(self.steps.last_mut())
            .or(self.evidence.last_mut())
            .unwrap_or(&mut self.consequence);
        last_line.extend(lines.next());
        let evidence =
            if self.steps.is_empty() { &mut self.evidence } else { &mut self.further_evidence };
        evidence.extend(lines.map(str::to_owned));
    }

    /// Rewrites each part. Adjacent lines are one text, because a secret may span several.
    pub(crate) fn rewritten(&self, rewrite: impl Fn(&str) -> String) -> Self {
        let as_one_text = |lines: &[String]| {
            if lines.is_empty() {
                return Vec::new();
            }
            rewrite(&lines.join("\n")).split('\n').map(str::to_owned).collect()
        };
        let mut addenda = self.addenda.clone();
        for text in addenda.iter_mut().map(Addendum::text_mut) {
            *text = rewrite(text);
        }
        let head = [std::slice::from_ref(&self.consequence), &self.evidence].concat();
        Self {
            steps: self.steps.iter().map(|step| rewrite(step)).collect(),
            further_evidence: as_one_text(&self.further_evidence),
            remedies: as_one_text(&self.remedies),
            addenda,
            ..rewrite(&head.join("\n")).into()
        }
    }

    /// The consequence and the evidence, as the first section of a report shows them.
    ///
    /// The addenda qualify the evidence. They continue a rule's own sentence, and otherwise start a line.
    pub(crate) fn head(&self) -> (String, String) {
        let mut head = Self::from(self.consequence.as_str());
        head.evidence.extend(self.evidence.iter().chain(&self.further_evidence).cloned());
        let mut separator = if self.remedies.is_empty() { "; " } else { "\n" };
        for addendum in &self.addenda {
            head.append_to_problem(&format!("{separator}{addendum}"));
            separator = "; ";
        }
        (head.consequence, head.evidence.join("\n"))
    }
}

impl From<&str> for Explanation {
    fn from(text: &str) -> Self {
        Self::default().with_evidence(text)
    }
}

impl From<String> for Explanation {
    fn from(text: String) -> Self {
        text.as_str().into()
    }
}

impl fmt::Display for Explanation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.consequence)?;
        for line in &self.evidence {
            write!(f, "\n{line}")?;
        }
        for (number, step) in (1..).zip(&self.steps) {
            write!(f, "\n  {number}. {step}")?;
        }
        for line in &self.further_evidence {
            write!(f, "\n{line}")?;
        }
        if !self.remedies.is_empty() {
            write!(f, "\nTo fix it: {}", self.remedies.join("\n"))?;
        }
        self.addenda.iter().try_for_each(|addendum| write!(f, "; {addendum}"))
    }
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

#[cfg(test)]
mod tests {
    use super::*;
    use crate::plan::SavedPlan;
    use crate::random::Seed;
    use crate::report::{Page, terminal};
    use crate::rule::Rule;
    use crate::search::Origin;
    use crate::sweep::Shown;
    use crate::trace::Trace;

    #[test]
    fn the_parts_make_one_text_and_the_head_of_a_report() {
        let mut explanation = with_remedies("7 is lost:\n    | a", &["Retry.\nOr wait.", ""])
            .with_steps(vec!["ann paid".into(), "web stopped".into()])
            .with_evidence("\n  It was 8.");
        explanation.append("\nOr not.");
        explanation.addenda.push(Addendum::AfterSkip("to 2 h".into()));
        assert_eq!(
            explanation.to_string(),
            "7 is lost:\n    | a\n  1. ann paid\n  2. web stopped\n  It was 8.\n\
             To fix it: Retry.\nOr wait.\nOr not.; found by skipping idle time to 2 h"
        );
        let evidence = "    | a\n  It was 8.\nfound by skipping idle time to 2 h";
        assert_eq!(explanation.head(), ("7 is lost:".into(), evidence.into()));
    }

    #[test]
    fn an_addendum_continues_a_rules_own_sentence() {
        let addenda = vec![Addendum::StuckClients("ann waits".into())];
        let explanation = Explanation { addenda, .."7 is unpaid".into() };
        assert_eq!(
            explanation.head(),
            ("7 is unpaid; in addition, ann waits".into(), String::new())
        );
    }

    #[test]
    fn a_secret_of_several_lines_is_masked() {
        let masked = Explanation::from("got a\nb\nc").rewritten(|text| text.replace("a\nb", "*"));
        assert_eq!(masked.to_string(), "got *\nc");
    }

    #[test]
    fn a_users_own_text_stays_text() {
        const TEXT: &str = "1. two are unpaid:\n  1. ann\nTo fix it: pay; in addition, bob waits";
        let shop = crate::system("shop", |world| world.client("buyer", || async {}));
        let paid = || Rule::new("paid", "All pay.", ()).at_end(|()| Err(TEXT.into()));
        let sweep = shop.rule(paid).sweep();
        let shown = Shown::of_seed(&sweep, Seed(0));
        assert!(!shown.run.finding.as_ref().unwrap().is_stuck());

        let saved = SavedPlan::from_toml("", &shown.saved.to_toml()).unwrap();
        let trace = Trace::of(&sweep.system, &saved.plan).unwrap();
        let trace = Trace::from_json("", &trace.to_json()).unwrap();
        assert!(trace.steps.is_empty());
        for explanation in [saved.expected.explanation, trace.found.unwrap().parts] {
            assert_eq!(explanation.to_string(), TEXT);
            assert_eq!(
                explanation.evidence,
                ["  1. ann", "To fix it: pay; in addition, bob waits"]
            );
        }
        let report =
            terminal::failure(&sweep.system, &shown, Origin::Seed(Seed(0)), "", Page::default());
        assert!(report.contains(TEXT) && !report.contains("how to fix it"), "{report}");
    }
}
