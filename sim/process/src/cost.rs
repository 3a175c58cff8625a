//! CPU time by host and phase, over all worlds of this process.

use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

static TOTALS: Mutex<BTreeMap<String, HostCost>> = Mutex::new(BTreeMap::new());

/// What a host spends CPU time on.
#[doc(hidden)]
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Phase {
    /// Anything in a world that prepares data.
    Preparation,
    /// From the first start until the start-up has ended and the program is ready.
    Start,
    /// The same for later starts.
    Restart,
    /// The work that follows a start or a packet.
    Work,
    /// The work that follows a sleep or a timeout, until the next packet.
    Timers,
    /// Killing the processes and discarding the sandbox.
    Stop,
}

/// The CPU time of a host's programs and of their supervisor.
#[doc(hidden)]
#[derive(Clone, Default, Debug)]
#[non_exhaustive]
pub struct HostCost {
    by_phase: [Duration; Phase::Stop as usize + 1],
    /// The supervisor's part of the total.
    pub supervisor: Duration,
    /// The sleeps that ended without a packet.
    pub sleeps: u64,
    /// Those of them that were so short that the host is probably polling.
    pub short_sleeps: u64,
    pub is_redis: bool,
}

impl HostCost {
    /// The cost of each host that has stopped so far.
    pub fn all() -> BTreeMap<String, Self> {
        TOTALS.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    pub fn of(&self, phase: Phase) -> Duration {
        self.by_phase[phase as usize]
    }

    pub fn total(&self) -> Duration {
        self.by_phase.iter().sum()
    }

    pub fn add(&mut self, phase: Phase, time: Duration) {
        self.by_phase[phase as usize] += time;
    }

    pub(crate) fn publish(&self, host: &str) {
        let mut totals = TOTALS.lock().unwrap_or_else(PoisonError::into_inner);
        let total = totals.entry(host.into()).or_default();
        for (sum, time) in total.by_phase.iter_mut().zip(self.by_phase) {
            *sum += time;
        }
        total.supervisor += self.supervisor;
        total.sleeps += self.sleeps;
        total.short_sleeps += self.short_sleeps;
        total.is_redis |= self.is_redis;
    }
}
