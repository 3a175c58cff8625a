//! The conditions that end a run before its deadline.

use super::RunEnd;
use super::guest::At;

#[derive(Default)]
pub(super) struct Ending {
    /// Whether an observer or the last client has stopped the run.
    pub(super) stopped: bool,
    /// The violation, panic or halt that the run has yet to return.
    pub(super) broken: Option<RunEnd>,
    /// Whether the run ends with its last client.
    pub(super) with_clients: bool,
    /// Whether that client is a rule's command.
    pub(super) awaits_command: bool,
    /// The moment at which the run halts for a visit.
    pub(super) halt: Option<At>,
    /// Selects the assertions, by name, whose failure does not end the run.
    pub(super) accepts: Option<AssertionFilter>,
}

type AssertionFilter = Box<dyn Fn(&str) -> bool>;

impl Ending {
    pub(super) fn is_due(&self) -> bool {
        self.stopped || self.broken.is_some()
    }

    pub(super) fn is_accepted(&self, assertion: &str) -> bool {
        self.accepts.as_ref().is_some_and(|accepts| accepts(assertion))
    }

    /// Records a failure, unless there is an earlier one.
    pub(super) fn fail(&mut self, end: RunEnd) {
        self.broken.get_or_insert(end);
    }
}
