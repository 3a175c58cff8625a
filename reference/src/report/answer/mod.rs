//! The answer of `holdover check`, on one screen or in full.

mod names;
mod safeguards;
mod scope;
mod story;

use holdover_harness::report::case::{Came, Case};
use holdover_model::check::{Failure, Judgement, RuleVerdicts};
use holdover_model::design::Design;
use holdover_model::design::change::Change;
use holdover_model::design::guarantee::FencedFrom;
use holdover_model::invariant::InvariantId;

use super::{case, rules};

/// The result of a check, and what the design file says about the code.
#[derive(Clone, Copy, Debug)]
pub struct CheckAnswer<'a> {
    /// The design that was checked.
    pub design: &'a Design,
    /// The model's verdicts.
    pub found: &'a RuleVerdicts,
    /// Whether the user selected rules by name.
    pub is_selection: bool,
    /// The safeguards that the file omits.
    pub assumed: &'a [Change],
    /// The failures of the observed code, each escaped to one line.
    pub code_failures: &'a [String],
    /// The doubts about that code, likewise.
    pub open_points: &'a [String],
}

impl CheckAnswer<'_> {
    /// Formats the verdict, its bounds, the most harmful counterexample and the main assumptions.
    pub fn brief(&self) -> String {
        let mut sections = vec![
            self.opening(),
            scope::bounds(self.found) + &scope::rules(self.found, self.is_selection),
        ];
        sections[1].push_str(match self.design.guarantee.fenced_from {
            FencedFrom::Never => {
                "The design claims no fence, so a replaced worker may still write.\n"
            }
            FencedFrom::FirstWrite => {
                "The design lets a replaced worker write until its successor has written.\n"
            }
            FencedFrom::Ready | FencedFrom::Grant => "",
        });
        // Work that never settles is often the consequence of another broken rule.
        let is_unsettled = |failure: &&Failure| {
            failure.counterexample.violation.invariant == InvariantId::EveryOperationSettles
        };
        if let Some(failure) = self.found.broken().min_by_key(is_unsettled) {
            sections.push(story::story(&failure.counterexample));
        }
        if !self.assumed.is_empty() {
            sections.push(safeguards::foremost(self.assumed, self.design, self.found));
        }
        sections.push("For every rule, bound, step and assumption, add --verbose.\n".to_owned());
        sections.join("\n")
    }

    /// Formats every rule, counterexample, bound and assumption.
    pub fn full(&self) -> String {
        let details = rules::details(self.found);
        format!("{}\n{details}{}", self.opening(), safeguards::all(self.assumed))
    }

    /// Returns a case for each rule, and a failing one if the code has failed.
    pub fn cases(&self) -> Vec<Case> {
        let mut cases = case::of_rules(self.found);
        if !self.code_failures.is_empty() {
            let group = format!("{}.check", self.found.first.design);
            let meaning = "The design file records no failure of the code.";
            let why = format!("the code has failed: {}", self.code_failures.join("; "));
            cases.push(Case::new(&group, "code-failures", meaning, Came::failed(why)));
        }
        cases
    }

    /// Formats the headline and the failures of the code.
    fn opening(&self) -> String {
        let name = &self.found.first.design;
        let headline = rules::headline(self.found);
        if self.code_failures.is_empty() {
            if self.open_points.is_empty() || self.found.first.verdict != Judgement::Safe {
                return format!("{name}: {headline}\n");
            }
            return format!(
                "{name}: {headline}, but the code has open points\n{}",
                bullets(self.open_points)
            );
        }
        let text = if self.found.first.verdict == Judgement::Safe {
            format!(
                "{name}: the code has failed, although the model finds no violation within these \
                 bounds\n"
            )
        } else {
            format!("{name}: {headline}\n\nIn its experiments, the code has failed too:\n")
        };
        text + &bullets(self.code_failures)
            + "Once the code or a changed setting mends that, delete `failures` from the design file.\n"
    }
}

fn bullets(sentences: &[String]) -> String {
    sentences.iter().map(|sentence| ["  * ", sentence, "\n"].concat()).collect()
}
