//! The finding at the top of a page: its consequence, evidence, steps and remedies.

use std::fmt::Write as _;

use serde::Serialize;

use crate::report::markup::escaped;
use crate::rule::account::{Account, step_in};
use crate::trace::Trace;

#[derive(Serialize)]
pub(super) struct Finding<'a> {
    consequence: &'a str,
    evidence: String,
    steps: Vec<&'a str>,
    remedies: Vec<&'a str>,
    /// The other sentences of the explanation, such as the statement of the rule.
    notes: Vec<&'a str>,
}

impl<'a> Finding<'a> {
    /// `sentences` are those of [`explanation::of`](crate::report::explanation::of).
    pub(super) fn new(explanation: &'a str, sentences: &'a [String]) -> Self {
        let Account { consequence, evidence, steps: listed, remedies } = Account::of(explanation);
        let steps: Vec<_> = sentences.iter().filter_map(|sentence| step_in(sentence)).collect();
        // A trace that was made without a report starts with the finding itself.
        let is_note = |sentence: &&str| {
            step_in(sentence).is_none()
                && sentence.trim_end_matches('.') != explanation.trim_end_matches('.')
        };
        Self {
            consequence,
            evidence: evidence.join("\n"),
            steps: if steps.is_empty() { listed } else { steps },
            remedies,
            notes: sentences.iter().map(String::as_str).filter(is_note).collect(),
        }
    }

    pub(super) fn of(trace: &'a Trace) -> Self {
        let explanation =
            trace.found.as_ref().map_or("This run passed.", |found| &found.explanation);
        Self::new(explanation, &trace.explanation)
    }

    /// The markup for a page without a script.
    pub(super) fn markup(&self) -> String {
        let mut text =
            format!("<section class=\"finding\">\n<h3>{}</h3>\n", with_code(self.consequence));
        if !self.evidence.is_empty() {
            let _ = writeln!(text, "<pre>{}</pre>", escaped(&self.evidence));
        }
        if !self.steps.is_empty() {
            text.push_str("<h4>What happened</h4>\n<ol>\n");
            for step in &self.steps {
                let _ = writeln!(text, "<li>{}</li>", with_code(step));
            }
            text.push_str("</ol>\n");
        }
        if !self.remedies.is_empty() {
            text.push_str("<h4>How to fix it</h4>\n");
        }
        for remedy in &self.remedies {
            let _ = writeln!(text, "<p>{}</p>", with_code(remedy));
        }
        if !self.notes.is_empty() {
            let _ = writeln!(text, "<p class=\"quiet\">{}</p>", with_code(&self.notes.join(" ")));
        }
        text + "</section>\n"
    }
}

/// Escapes a sentence, and marks what it has between backticks as code.
fn with_code(sentence: &str) -> String {
    let part = |(index, part): (usize, &str)| match index % 2 {
        0 => escaped(part),
        _ => format!("<code>{}</code>", escaped(part)),
    };
    sentence.split('`').enumerate().map(part).collect()
}
