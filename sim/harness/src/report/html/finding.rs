//! The finding at the top of a page: its consequence, evidence, steps and remedies.

use std::fmt::Write as _;

use serde::Serialize;

use crate::report::markup::escaped;
use crate::rule::Explanation;
use crate::trace::Trace;

#[derive(Default, Serialize)]
pub(super) struct Finding<'a> {
    consequence: String,
    evidence: String,
    steps: &'a [String],
    /// See [`Trace::versions`].
    versions: &'a [String],
    remedies: &'a [String],
    /// The other sentences of the explanation, such as the statement of the rule.
    notes: &'a [String],
}

impl<'a> Finding<'a> {
    /// A trace has the steps of the whole run, which replace those of the rule.
    pub(super) fn new(explanation: &'a Explanation, trace: Option<&'a Trace>) -> Self {
        let (consequence, evidence) = explanation.head();
        let (steps, notes) = trace.map_or_default(|trace| (&trace.steps[..], &trace.notes[..]));
        let steps = if steps.is_empty() { &explanation.steps } else { steps };
        let versions = trace.map_or_default(|trace| &trace.versions[..]);
        Self { consequence, evidence, steps, versions, remedies: &explanation.remedies, notes }
    }

    pub(super) fn of(trace: &'a Trace) -> Self {
        match &trace.found {
            Some(found) => Self::new(&found.parts, Some(trace)),
            None => Self { consequence: "This run passed.".into(), ..Self::default() },
        }
    }

    /// The markup for a page without a script.
    pub(super) fn markup(&self) -> String {
        let mut text =
            format!("<section class=\"finding\">\n<h3>{}</h3>\n", with_code(&self.consequence));
        if !self.evidence.is_empty() {
            let _ = writeln!(text, "<pre>{}</pre>", escaped(&self.evidence));
        }
        if !self.steps.is_empty() {
            text.push_str("<h4>What happened</h4>\n<ol>\n");
            for step in self.steps {
                let _ = writeln!(text, "<li>{}</li>", with_code(step));
            }
            text.push_str("</ol>\n");
        }
        if let Some((heading, versions)) = self.versions.split_first() {
            let _ = writeln!(text, "<h4>The {}</h4>\n<ul>", with_code(heading));
            for version in versions {
                let _ = writeln!(text, "<li>{}</li>", with_code(version));
            }
            text.push_str("</ul>\n");
        }
        if !self.remedies.is_empty() {
            text.push_str("<h4>How to fix it</h4>\n");
        }
        for remedy in self.remedies {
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
