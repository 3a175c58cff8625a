//! Follows a timetable in place of the rest of the workload.

use std::time::Duration;

use super::Execution;
use crate::fault::{Fault, PlannedFault, Trigger};
use crate::plan::FastForward;
use crate::run::Finding;
use crate::run::timetable::{Start, Timetable};
use crate::world::nanoseconds;

/// The longest wait for a response, and for the faults that healing cannot cut short.
const PATIENCE: Duration = Duration::from_secs(60);

/// The time that a host needs to respond when it wakes.
pub(in crate::run) const RESPONSE: Duration = Duration::from_millis(5);

/// The longest wait for the hosts to come to rest before a skip.
const REST_MAX: Duration = Duration::from_secs(2);

impl Execution<'_> {
    /// Runs the workload up to a timetable, and then to its end.
    pub(in crate::run) fn follow(&mut self, timetable: &Timetable) -> Result<(), Finding> {
        let Timetable { stop_ns, starts, end_ns } = timetable;
        let heal_at =
            end_ns.map_or(Duration::from_micros(self.plan.heal_at_us), Duration::from_nanos);
        self.world.heal_at(heal_at);
        for start in starts {
            if let Start::Job { from, to, usual_ns, start_ns } = start.clone()
                && start_ns > usual_ns
            {
                let trigger = Trigger::At { at_us: usual_ns.saturating_sub(1) / 1_000 };
                let fault = Fault::Late { from, to, extra_us: (start_ns - usual_ns) / 1_000 };
                // Both hosts are those of a run with the same workload.
                let _ = self.world.plan(PlannedFault { trigger, fault });
            }
        }
        self.advance(|world| world.run_until(Duration::from_nanos(stop_ns.saturating_sub(1))))?;
        self.world.stop_clients();
        for start in starts {
            let (Start::Request(request, at_ns) | Start::NextRequest(request, at_ns)) = start
            else {
                continue;
            };
            if let Start::NextRequest(..) = start {
                let deadline = self.world.now() + PATIENCE;
                self.advance(|world| {
                    world.run_until_true(deadline, |world| !world.has_unanswered_copy())
                })?;
            }
            self.wait_until(*at_ns)?;
            self.world.send_recorded(request);
        }
        self.wait_until(end_ns.unwrap_or(0))?;
        self.world.heal();
        let deadline = self.world.now() + PATIENCE;
        self.advance(|world| world.run_until_true(deadline, |world| !world.has_lingering_faults()))
    }

    pub(in crate::run) fn skip_to(&mut self, to: Duration) -> Result<(), Finding> {
        let lag = self.lag();
        self.advance(|world| world.skip_to(to, lag))
    }

    /// Makes the plan's fast-forwards. Call this once the clients have finished.
    pub(super) fn fast_forward(&mut self) -> Result<(), Finding> {
        for FastForward { after_us, by_us } in &self.plan.fast_forwards {
            self.advance(|world| world.wait_for(Duration::from_micros(*after_us)))?;
            self.wait_for_rest()?;
            let lag = self.lag();
            self.world.fast_forward(Duration::from_micros(*by_us), lag);
        }
        Ok(())
    }

    /// The delay of each host after skipped time. Servers wake first, so that the response to a long poll arrives before
    /// its caller times out.
    fn lag(&self) -> impl Fn(&str) -> Duration + use<> {
        let hop = self.hop();
        let tiers = self.routine.borrow().tiers();
        move |host| hop * tiers.get(host).copied().unwrap_or(0)
    }

    pub(super) fn wait_for_rest(&mut self) -> Result<(), Finding> {
        let deadline = self.world.now() + REST_MAX;
        while !self.world.is_at_rest() && self.world.now() < deadline {
            self.advance(|world| world.wait_for(RESPONSE))?;
        }
        Ok(())
    }

    /// The time that a request takes to arrive and to be answered.
    pub(in crate::run) fn hop(&self) -> Duration {
        Duration::from_micros(self.plan.link.latency_us_max) + RESPONSE
    }

    pub(in crate::run) fn wait_until(&mut self, at_ns: u64) -> Result<(), Finding> {
        match at_ns.saturating_sub(nanoseconds(self.world.now())) {
            0 => Ok(()),
            wait_ns => self.advance(|world| world.wait_for(Duration::from_nanos(wait_ns))),
        }
    }
}
