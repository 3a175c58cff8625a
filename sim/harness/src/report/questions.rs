//! The open questions of a sweep or a replay: what happened, how to replay it, and the lines that settle each.

use holdover_events::text::one_line;
use serde::Serialize;

use crate::interface::Interface;
use crate::stand_in::open_question::OpenQuestion;
use crate::sweep::questions::{QuestionPlan, ReplayedQuestions};
use crate::sweep::{Results, Shown};

/// A question as reports show it, and as `--json` has it.
#[derive(Clone, Debug, Serialize)]
pub(super) struct Asked {
    question: String,
    /// The rule that is broken if the answer is no.
    pub(super) rule: String,
    host: String,
    request: String,
    site: Option<String>,
    faults: Vec<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    test: Option<String>,
    evidence: String,
    if_yes: String,
    if_no: String,
    #[serde(flatten)]
    reproduction: Reproduction,
}

/// The way to repeat a question's run. Only a sweep has one.
#[derive(Clone, Default, Debug, Serialize)]
struct Reproduction {
    plan_faults: Vec<String>,
    saved: Option<String>,
    replay: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    save_error: Option<String>,
}

impl Reproduction {
    fn of(plan: &QuestionPlan) -> Self {
        let file = plan.saved.as_ref().and_then(|saved| saved.as_ref().ok());
        Self {
            plan_faults: plan.faults.clone(),
            saved: file.map(|file| file.path.clone()),
            replay: file.map(|file| file.replay_command.clone()),
            save_error: plan.saved.clone().and_then(Result::err),
        }
    }
}

pub(super) fn all(results: &Results) -> Vec<Asked> {
    let asked = results.questions().into_iter().map(|open| {
        let reproduction = results.question_plan(&open).map_or_default(Reproduction::of);
        Asked { reproduction, ..Asked::of(open, results.definition.interface) }
    });
    asked.collect()
}

pub(super) fn of_replay(shown: &Shown) -> Vec<Asked> {
    let ReplayedQuestions { all, interface } = shown.questions.clone();
    all.into_iter().map(|open| Asked::of(open, interface)).collect()
}

impl Asked {
    fn of(OpenQuestion { host, subject, question }: OpenQuestion, interface: Interface) -> Self {
        Self {
            question: question.text(&host, &subject),
            if_yes: question.if_yes(&host, &subject, interface),
            if_no: question.if_no(&host, &subject, interface),
            rule: question.rule,
            host,
            request: subject,
            site: question.site,
            faults: question.faults,
            test: question.test,
            evidence: question.evidence,
            reproduction: Reproduction::default(),
        }
    }

    fn reproduction_lines(&self) -> String {
        let Reproduction { plan_faults, saved, replay, save_error } = &self.reproduction;
        let mut lines: Vec<_> = plan_faults.iter().map(|fault| format!("fault: {fault}")).collect();
        lines.extend(self.site.iter().map(|site| format!("site: {site}")));
        lines.extend(saved.iter().map(|path| format!("saved as {path}")));
        lines.extend(replay.iter().map(|command| format!("replay with: {command}")));
        lines.extend(save_error.iter().map(|error| format!("not saved: {error}")));
        lines.iter().map(|line| ["  ", &one_line(line), "\n"].concat()).collect()
    }

    /// The question and its answers, on several lines.
    pub(super) fn text(&self) -> String {
        let indented = |text: &str, margin: &str| -> String {
            text.lines().map(|line| [margin, &one_line(line), "\n"].concat()).collect()
        };
        let test = self.test.as_ref().map_or_default(|test| format!(" of {test}"));
        let faults = if self.faults.is_empty() {
            "there was no fault".into()
        } else {
            self.faults.join(", and ")
        };
        [
            one_line(&format!("QUESTION {}", self.question)) + "\n",
            indented(&format!("In one run{test}, {faults}."), "  "),
            indented(&format!("Then {}", self.evidence), "  "),
            self.reproduction_lines(),
            "  If yes, this lets it pass:\n".into(),
            indented(&self.if_yes, "    "),
            format!("  If no, this makes it break {}:\n", self.rule),
            indented(&self.if_no, "    "),
        ]
        .concat()
    }
}
