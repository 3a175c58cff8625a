//! Sets a spinning thread aside, so that another can end its loop.

use super::Supervisor;
use super::spin::{self, Cycle};
use crate::failure::Failure;
use crate::machine::task::{PollCounters, State, Thread};

/// A spinning thread is set aside for this long, then four times as long, and so on.
const FIRST_DELAY_NS: u64 = 1_000_000;

/// About six minutes.
const ASIDE_NS_MAX: u64 = 349_525 * FIRST_DELAY_NS;

/// After four delays in a row, or this many between two waits, the thread may be resting with a lock
/// that the others need. Saved plans depend on the place and the length of the earlier rests.
const IN_PLACE_NS: u64 = 85 * FIRST_DELAY_NS;
const IN_PLACE_SPINS: usize = 64;

/// Later delays are this fraction of the time so far. `MySQL` waits for several spinning threads in
/// turn, so each delay multiplies the next.
const LATER_DELAY_DIVISOR: usize = 8;

impl Supervisor {
    pub(super) fn set_aside(&mut self, thread: &mut Thread, cycle: &Cycle) -> nix::Result<()> {
        let PollCounters { spins, aside_ns, .. } = &mut thread.poll_counters;
        // Nothing else could end the loop.
        let is_alone = self.machine.tasks.threads.is_empty()
            && self.machine.timers.soonest_ns(&self.machine.clock).is_none();
        if is_alone || *aside_ns >= ASIDE_NS_MAX {
            self.machine.failure =
                Some(Failure::spins("a thread spins in a loop that no other thread ends".into()));
        }
        let (now_ns, places) = (self.machine.clock.now_ns(), cycle.changes.len());
        let is_late = *aside_ns >= IN_PLACE_NS;
        let growth_ns = if is_late {
            *aside_ns / places.max(LATER_DELAY_DIVISOR) as u64
        } else {
            3 * *aside_ns
        };
        let delay_ns = FIRST_DELAY_NS + growth_ns;
        if places > 0 && (is_late || *spins >= IN_PLACE_SPINS) {
            // The others get to see each state of the loop's memory in turn.
            spin::advance(&mut thread.tracee, cycle.changes[*spins % places])?;
            self.recall_spinners(now_ns + delay_ns / 2);
        }
        (*spins, *aside_ns) = (*spins + 1, *aside_ns + delay_ns);
        thread.state = State::Delayed { until_ns: now_ns + delay_ns };
        Ok(())
    }

    /// Lets the threads that are set aside run by this time, because they may wait for a spin lock.
    fn recall_spinners(&mut self, by_ns: u64) {
        for other in self.machine.tasks.threads.values_mut() {
            let aside_ns = &mut other.poll_counters.aside_ns;
            if let State::Delayed { until_ns } = other.state
                && *aside_ns > 0
                && until_ns > by_ns
            {
                *aside_ns = aside_ns.saturating_sub(until_ns - by_ns);
                other.state = State::Delayed { until_ns: by_ns };
            }
        }
    }
}
