//! Stalls: blocking one task at a failpoint while its process keeps running.

use std::task::Waker;

use super::{Active, Cause, Core, State};
use crate::fault::Fault;
use crate::world::active::WaitingStall;

/// Identifies a stall that stops a task.
pub(crate) type StallId = u64;

impl Core {
    pub(super) fn await_stall(&mut self, host: &str, point: &str, fault: Fault) {
        let host = self.host_of(host);
        self.waiting.stalls.push(WaitingStall { host, point: point.into(), fault });
    }

    /// Activates and returns the armed stall for a failpoint that a task has just reached, if any.
    pub(in crate::world) fn stall_at(&mut self, host: usize, point: &str) -> Option<StallId> {
        if self.waiting.stalls.is_empty() || self.hosts[host].is_down() {
            return None;
        }
        let is_match = |stall: &WaitingStall| stall.host == host && stall.point == point;
        let index = self.waiting.stalls.iter().position(is_match)?;
        let WaitingStall { fault, .. } = self.waiting.stalls.remove(index);
        let state = State::Stall { host, task: None };
        Some(if let Fault::Stall { for_us, .. } = fault {
            self.activate_for(fault, state, for_us)
        } else {
            self.activate(fault, state, Cause::Other)
        })
    }

    /// Whether a stall is still active. If so, `waker` is woken when it ends.
    pub(crate) fn is_stalled(&mut self, id: StallId, waker: &Waker) -> bool {
        let Some(active) = self.active.iter_mut().find(|active| active.id == id) else {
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
