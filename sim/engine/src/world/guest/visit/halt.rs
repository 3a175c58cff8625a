//! Ending a run at a chosen moment, without changing anything before it.

use super::state::At;
use crate::world::engine::Core;
use crate::world::{RunEnd, nanoseconds};

/// The result of a halted run. It is a violation because that stops the running host at once, and
/// ends every caller's loop.
fn halted() -> RunEnd {
    RunEnd::Broken { host: String::new(), rule: "halted".into(), explanation: String::new() }
}

impl Core {
    /// Ends the run if the latest fault is its moment.
    pub(in crate::world) fn halt_after_fault(&mut self) {
        if self.halt == At::Fault(self.fired.len()) {
            self.broken.get_or_insert_with(halted);
        }
    }

    /// Ends the run if its moment precedes `next_ns`. An entry in the queue would not do: it would
    /// let time pass in an idle world.
    pub(in crate::world) fn halt_before(&mut self, next_ns: u64) -> Option<RunEnd> {
        let At::Time(at) = self.halt else { return None };
        (nanoseconds(at) < next_ns).then(|| {
            self.now_ns = self.now_ns.max(nanoseconds(at));
            halted()
        })
    }
}
