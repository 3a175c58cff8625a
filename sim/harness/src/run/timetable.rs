//! Timetables, which stop the clients at one moment, and start recorded requests and held jobs in their place.

use std::time::Duration;

use super::Execution;
use super::finding::Finding;
use crate::fault::{Fault, PlannedFault, Trigger};
use crate::plan::Plan;
use crate::world::{RecordedRequest, nanoseconds};

/// The longest wait for a response, and for the faults that healing cannot cut short.
const PATIENCE: Duration = Duration::from_secs(60);

/// The start of a request or a job.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) enum Start {
    /// The request is sent at a time.
    Request(RecordedRequest, u64),
    /// Likewise, but not before the earlier one is answered.
    NextRequest(RecordedRequest, u64),
    /// A job's first statement, which one host sends to another at the first time, is held until the second.
    Job([String; 2], [u64; 2]),
}

/// The end of a workload.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Timetable {
    /// The clients do nothing from this time on.
    pub(super) stop_ns: u64,
    /// In order.
    pub(super) starts: Vec<Start>,
    /// The time at which faults heal. Without one, that is the plan's time or the stop.
    pub(super) end_ns: Option<u64>,
}

impl Timetable {
    pub(super) fn ending_before(stop_ns: u64) -> Self {
        Self { stop_ns, starts: Vec::new(), end_ns: None }
    }
}

impl Execution {
    /// Runs the workload up to a timetable, and then to its end.
    pub(super) fn follow(&mut self, timetable: &Timetable, plan: &Plan) -> Result<(), Finding> {
        let Timetable { stop_ns, starts, end_ns } = timetable;
        let heal_at = end_ns.map_or(Duration::from_micros(plan.heal_at_us), Duration::from_nanos);
        self.world.heal_at(heal_at);
        for start in starts {
            if let Start::Job([from, to], [usual_ns, start_ns]) = start.clone()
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

    fn wait_until(&mut self, at_ns: u64) -> Result<(), Finding> {
        match at_ns.saturating_sub(nanoseconds(self.world.now())) {
            0 => Ok(()),
            wait_ns => self.advance(|world| world.wait_for(Duration::from_nanos(wait_ns))),
        }
    }
}
