//! The open questions of a sweep: what happened, and the lines that settle each.

use holdover_events::text::one_line;
use serde::Serialize;

use crate::count::counted;
use crate::sweep::Results;

/// A question as reports show it, and as `--json` has it.
#[derive(Serialize)]
pub(super) struct Asked<'a> {
    question: String,
    /// The rule that is broken if the answer is no.
    pub(super) rule: &'a str,
    host: &'a str,
    request: &'a str,
    faults: &'a [String],
    #[serde(skip_serializing_if = "Option::is_none")]
    test: Option<&'a str>,
    evidence: &'a str,
    if_yes: String,
    if_no: String,
}

pub(super) fn all(results: &Results) -> Vec<Asked<'_>> {
    let interface = results.definition.interface;
    let asked = results.questions().into_iter().map(|(host, request, question)| Asked {
        question: question.text(host, request),
        rule: &question.rule,
        host,
        request,
        faults: &question.faults,
        test: question.test.as_deref(),
        evidence: &question.evidence,
        if_yes: question.if_yes(host, request, interface),
        if_no: question.if_no(host, request, interface),
    });
    asked.collect()
}

impl Asked<'_> {
    /// The question and its answers, on several lines.
    pub(super) fn text(&self) -> String {
        let indented = |text: &str, margin: &str| -> String {
            text.lines().map(|line| [margin, &one_line(line), "\n"].concat()).collect()
        };
        let test = self.test.map(|test| format!(" of {test}")).unwrap_or_default();
        [
            one_line(&format!("QUESTION {}", self.question)) + "\n",
            indented(&format!("In one run{test}, {}.", self.faults.join(", and ")), "  "),
            indented(&format!("Then {}", self.evidence), "  "),
            "  If yes, this lets it pass:\n".into(),
            indented(&self.if_yes, "    "),
            format!("  If no, this makes it break {}:\n", self.rule),
            indented(&self.if_no, "    "),
        ]
        .concat()
    }
}

/// The words for a verdict, such as `2 open questions`, if there are any.
pub(super) fn count(results: &Results) -> Option<String> {
    let count = results.questions().len() as u64;
    (count > 0).then(|| counted(count, "open question"))
}
