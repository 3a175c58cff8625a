//! The result of one row, and how those of several runs combine.

use std::rc::Rc;

use super::behaviour::Behaviour;
use super::runs::{Runs, Trial, Unexercised};
use crate::checklist::status::Status;

/// The fixed words of a row.
pub(crate) struct RowText {
    pub(crate) name: &'static str,
    pub(crate) step: &'static str,
    pub(crate) evidence: &'static str,
}

#[derive(Clone)]
pub(crate) struct RowResult {
    pub(crate) status: Status,
    summary: String,
    pub(crate) trial: Option<Rc<Trial>>,
    /// The number of runs that have exercised the row.
    pub(crate) runs: u64,
}

impl From<Unexercised> for RowResult {
    fn from(Unexercised(reason): Unexercised) -> Self {
        Self::unexercised(reason)
    }
}

impl RowResult {
    pub(super) fn pass(trial: &Rc<Trial>, summary: String) -> Self {
        Self { status: Status::Pass, summary, trial: Some(Rc::clone(trial)), runs: 1 }
    }

    pub(super) fn fail(trial: &Rc<Trial>, summary: String) -> Self {
        Self { status: Status::Fail, ..Self::pass(trial, summary) }
    }

    /// `advice` says what would exercise the row.
    pub(crate) fn unexercised(advice: impl Into<String>) -> Self {
        Self { status: Status::NotExercised, summary: advice.into(), trial: None, runs: 0 }
    }

    /// The failure of a run that has broken a rule.
    pub(super) fn of_finding(trial: &Rc<Trial>) -> Option<Self> {
        Some(Self::fail(trial, format!("The run breaks {}.", trial.broken_rule()?)))
    }

    /// Passes with this summary if the run has ended with the data of a fault-free one.
    pub(super) fn of_data(trial: &Rc<Trial>, summary: String) -> Self {
        Self::of_finding(trial).unwrap_or_else(|| match trial.checks.data_gap() {
            Some(gap) => Self::unexercised(gap),
            None => Self::pass(trial, summary),
        })
    }

    /// A row that must be shown at each of several places.
    pub(super) fn all(results: impl IntoIterator<Item = Self>) -> Option<Self> {
        Self::first_in(results, [Status::Fail, Status::NotExercised, Status::Pass])
    }

    /// A row that one run can show, and any can refute.
    pub(super) fn any(results: impl IntoIterator<Item = Self>) -> Option<Self> {
        Self::first_in(results, [Status::Fail, Status::Pass, Status::NotExercised])
    }

    fn first_in(results: impl IntoIterator<Item = Self>, order: [Status; 3]) -> Option<Self> {
        let results: Vec<_> = results.into_iter().collect();
        let runs = results.iter().map(|result| result.runs).sum();
        let deciding =
            order.iter().find_map(|status| results.iter().find(|one| one.status == *status))?;
        Some(Self { runs, ..deciding.clone() })
    }

    /// For a result that combines several places in one run.
    pub(super) fn in_one_run(self) -> Self {
        Self { runs: self.runs.min(1), ..self }
    }

    /// Notes what its run shows of the system's design, with the summary as the evidence.
    pub(super) fn showing(self, behaviour: Behaviour) -> Self {
        if let Some(trial) = &self.trial {
            trial.note(behaviour, &self.summary);
        }
        self
    }

    pub(crate) fn masked_summary(&self) -> String {
        match &self.trial {
            Some(trial) => trial.secrets.mask_displayed(&self.summary),
            None => self.summary.clone(),
        }
    }
}

/// Makes experiments at places that may be no destination, and returns each failure after the index of its row.
///
/// A pass there says nothing about the real destination. So without a failure, they leave no notes and no behaviours.
pub(super) fn refutations(
    runs: &mut Runs<'_>,
    experiments: impl FnOnce(&mut Runs<'_>) -> Vec<Vec<RowResult>>,
) -> Vec<(usize, RowResult)> {
    let notes = runs.notes.clone();
    let behaviours: Vec<_> =
        runs.trials.iter().map(|trial| trial.behaviours.borrow().clone()).collect();
    let rows = experiments(runs).into_iter().flat_map(|rows| rows.into_iter().enumerate());
    let failures: Vec<_> = rows.filter(|(_, row)| row.status == Status::Fail).collect();
    if failures.is_empty() {
        runs.notes = notes;
        let mut earlier = behaviours.into_iter();
        for trial in &runs.trials {
            trial.behaviours.replace(earlier.next().unwrap_or_default());
        }
    }
    failures
}
