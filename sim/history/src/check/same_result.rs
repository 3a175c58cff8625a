//! The check of a `same-result` rule: its command must print what it prints without faults.
//!
//! If a client has failed, the output is compared with references that have only the requests which it
//! submitted. A request that it saw fail may also be half done, so only the other rows must then be right.

use super::anomaly::{Anomaly, Evidence};
use super::look::{Check, Look, Output};
use super::not_judged::NotJudged;
use super::outcome::{Halt, Outcome};
use super::references::References;
use super::rule::RuleId;
use crate::alignment::{Alignment, Bound};
use crate::comparison::Difference;
use crate::history::History;

pub(super) struct SameResult {
    rule: String,
    /// Its place among the `same-result` rules.
    index: usize,
    /// The output at the previous look.
    previous: Option<Output>,
}

impl Check for SameResult {
    fn judge(&mut self, look: &Look<'_>, references: &dyn References) -> Result<Outcome, Halt> {
        let rule = RuleId::Named(self.rule.clone());
        let mut outcome = Outcome::of([rule.clone()], Err(NotJudged::NoReference));
        let is_partial = look.status.has_failed_client;
        let previous = if look.moment.follows_skip() { None } else { self.previous.take() };
        let usual = references.usual_output(&self.rule, None);
        let output = match look.run.output(self.index) {
            // The command may need data that the client has not submitted.
            Err(Halt::Command) if is_partial && previous.is_none() => return Ok(outcome),
            other => other?,
        };
        // An unchanged output keeps its clocks, so that a wait does not excuse a wrong time.
        let output = previous.filter(|previous| previous.text == output.text).unwrap_or(output);
        let Some(usual) = usual else { return Ok(outcome) };
        let result = if is_partial {
            self.compare_part(&look.run.history(), &output, references)
        } else {
            Some(usual.compare(&output.text, output.clocks))
        };
        self.previous = Some(output);
        if result.is_some() && !usual.is_empty() && usual.has_stable_value() {
            outcome.rules = vec![(rule.clone(), Ok(()))];
        }
        if let Some(Err(difference)) = result {
            outcome.anomalies.push(Anomaly::new(rule, Evidence::Output(difference), None));
        }
        Ok(outcome)
    }
}

impl SameResult {
    pub(super) fn new(rule: String, index: usize) -> Self {
        Self { rule, index, previous: None }
    }

    /// `None` if no reference has the run's requests.
    fn compare_part(
        &self,
        run: &History,
        Output { text, clocks }: &Output,
        references: &dyn References,
    ) -> Option<Result<(), Difference>> {
        let baseline = references.baseline();
        if !baseline.runs.first()?.has_only_requests() {
            return None;
        }
        let partial = |bound| references.partial_output(&self.rule, run, bound);
        let most = partial(Bound::Most)?;
        let is_certain = Alignment::of(run, &most.history, &baseline).uncertain_count() == 0;
        // An output without times and ids needs no further runs.
        if most.text.as_ref() == Some(text)
            || !is_certain
                && partial(Bound::Least).and_then(|least| least.text).as_ref() == Some(text)
        {
            return Some(Ok(()));
        }
        let usual = |bound| references.usual_output(&self.rule, Some((run, bound)));
        let most = usual(Bound::Most)?;
        let result = most.compare(text, *clocks);
        if is_certain || result.is_ok() {
            return Some(result);
        }
        Some(most.compare_between(&*usual(Bound::Least)?, text, *clocks))
    }
}
