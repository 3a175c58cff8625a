//! Ending a run at a chosen moment, without changing anything before it.

use super::state::At;
use crate::world::engine::Core;
use crate::world::{RunEnd, nanoseconds};

impl Core {
    /// Ends the run if the latest fault is its moment.
    pub(in crate::world) fn halt_after_fault(&mut self) {
        if self.ending.halt == Some(At::Fault(self.history.fired.len())) {
            self.ending.fail(RunEnd::Halted);
        }
    }

    /// Ends the run if its moment precedes `next_ns`. An entry in the queue would not do: it would
    /// let time pass in an idle world.
    pub(in crate::world) fn halt_before(&mut self, next_ns: u64) -> Option<RunEnd> {
        let Some(At::Time(at)) = self.ending.halt else { return None };
        (nanoseconds(at) < next_ns).then(|| {
            self.now_ns = self.now_ns.max(nanoseconds(at));
            RunEnd::Halted
        })
    }
}
