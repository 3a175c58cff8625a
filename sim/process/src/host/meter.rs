//! Attributes a host's CPU time to phases. The clocks are read only when the phase changes, and
//! always on the tracer's thread.

use std::path::Path;

use crate::cost::{HostCost, Phase};
use crate::cpu_time::{self, CpuTime};
use crate::program::Program;
use crate::supervisor::Supervisor;

/// A shorter wait is a part of the current work, such as a sync or the world catching up.
const SLEEP_NS_MIN: u64 = 5_000_000;
const SHORT_SLEEP_NS_MAX: u64 = 250_000_000;

#[derive(Default)]
pub(super) struct Meter {
    cost: HostCost,
    /// The current phase, and the clocks at its beginning.
    current: Option<(Phase, CpuTime)>,
    has_started: bool,
    /// The monotonic time of the last turn, and the one at which the host has asked to continue.
    last_turn_ns: u64,
    pub(super) wake_at_ns: Option<u64>,
}

impl Meter {
    pub(super) fn start(&mut self, program: &Program, supervisor: Option<&Supervisor>) {
        let mut names = program.arguments.iter().filter_map(|word| Path::new(word).file_name());
        self.cost.is_redis = names.any(|name| name == "redis-server" || name == "valkey-server");
        let phase = match std::mem::replace(&mut self.has_started, true) {
            _ if program.inputs.is_some() => Phase::Preparation,
            false => Phase::Start,
            true => Phase::Restart,
        };
        self.enter(Some(phase), supervisor);
    }

    pub(super) fn begin_turn(&mut self, now_ns: u64, is_ready: bool, supervisor: &Supervisor) {
        let waited_ns = now_ns.saturating_sub(std::mem::replace(&mut self.last_turn_ns, now_ns));
        let is_due = self.wake_at_ns.is_some_and(|at_ns| at_ns <= now_ns);
        let phase = match self.phase() {
            None | Some(Phase::Preparation) => return,
            Some(Phase::Start | Phase::Restart) if !is_ready || supervisor.is_starting() => return,
            Some(_) if is_due && supervisor.has_pending_server() => Phase::Start,
            // The world has only caught up with the start-up.
            Some(Phase::Start | Phase::Restart) => Phase::Work,
            Some(_) if is_due && waited_ns >= SLEEP_NS_MIN => {
                self.cost.sleeps += 1;
                self.cost.short_sleeps += u64::from(waited_ns <= SHORT_SLEEP_NS_MAX);
                Phase::Timers
            }
            Some(Phase::Timers) if is_due => return,
            Some(_) => Phase::Work,
        };
        self.enter(Some(phase), Some(supervisor));
    }

    pub(super) fn stop(&mut self, supervisor: Option<&Supervisor>) {
        if self.phase() != Some(Phase::Preparation) {
            self.enter(Some(Phase::Stop), supervisor);
        }
    }

    pub(super) fn finish(&mut self, host: &str, supervisor: Option<&Supervisor>) {
        self.enter(None, supervisor);
        self.cost.publish(host);
    }

    fn phase(&self) -> Option<Phase> {
        self.current.map(|(phase, _)| phase)
    }

    fn enter(&mut self, next: Option<Phase>, supervisor: Option<&Supervisor>) {
        if self.phase() == next {
            return;
        }
        let processes = supervisor.into_iter().flat_map(|one| one.machine.tasks.processes.values());
        let now = cpu_time::of_tracer(processes.map(|process| process.id));
        if let Some((phase, since)) = self.current {
            let own = now.own.saturating_sub(since.own);
            self.cost.add(phase, own + now.programs.saturating_sub(since.programs));
            self.cost.supervisor += own;
        }
        self.current = next.map(|phase| (phase, now));
    }
}
