//! Stalls: blocking one task at a failpoint while its process keeps running.

use std::task::Waker;

use super::{Active, Cause, Core, State};
use crate::fault::Fault;

/// Identifies a stall that stops a task.
pub(crate) type StallId = u64;

impl Core {
    /// Activates and returns the armed stall for a failpoint that a task has just reached, if any.
    pub(in crate::world) fn stall_at(&mut self, host: usize, point: &str) -> Option<StallId> {
        if self.hosts[host].is_down() {
            return None;
        }
        let fault = self.faults.take_stall(host, point)?;
        let state = State::Stall { host, task: None };
        Some(if let Fault::Stall { for_us, .. } = fault {
            self.activate_for(fault, state, for_us)
        } else {
            self.faults.activate(fault, state, Cause::Other, self.now_ns)
        })
    }

    /// Whether a stall is still active. If so, `waker` is woken when it ends.
    pub(crate) fn is_stalled(&mut self, id: StallId, waker: &Waker) -> bool {
        let Some(active) = self.faults.active.iter_mut().find(|active| active.id == id) else {
            return false;
        };
        if let Active { state: State::Stall { task, .. }, .. } = active {
            *task = Some(waker.clone());
        }
        true
    }

    pub(super) fn end_stall(&mut self, state: &State) {
        if let State::Stall { host, task: Some(waker) } = state {
            waker.wake_by_ref();
            self.mark_ready(*host);
        }
    }
}
