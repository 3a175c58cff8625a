//! Running a command on a host, at a moment of a plan's run.
//!
//! The plan runs twice. The first run is complete, which shows whether it has that moment and is the
//! saved run. The second halts there. No watchdog follows it, because the command may wait for its user.

use std::ffi::OsString;
use std::time::Duration;

use super::{Finding, Run, is_inspector, run_with_epilogue, watchdog};
use crate::plan::{Plan, PlanError, SavedPlan};
use crate::system::AnySystem;
pub use crate::world::guest::{At, Stance};
use crate::world::{self, What, World};

/// A command, and the place and moment at which it runs.
pub struct Visit {
    system: AnySystem,
    plan: Plan,
    at: At,
    host: String,
    command: Vec<OsString>,
    complete: Run,
}

/// The world as a command finds it.
#[derive(Debug)]
#[non_exhaustive]
pub struct Scene {
    /// The simulated time since the start.
    pub now: Duration,
    /// The state of each host, apart from clients that have finished.
    pub stances: Vec<(String, Stance)>,
    /// Whether the two runs of the plan were identical up to this moment.
    pub is_deterministic: bool,
}

/// The reason why a command was not run.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum VisitError {
    /// The plan does not fit the system.
    #[error(transparent)]
    Plan(#[from] PlanError),
    /// The run has no such moment.
    #[error("{0}")]
    Moment(String),
    /// The host is unsuitable, or cannot run the command.
    #[error("{0}")]
    Host(String),
}

impl Visit {
    /// Runs the plan to its end.
    ///
    /// # Errors
    ///
    /// Fails if the plan is invalid, the host runs no program, or the run has no such moment.
    pub fn prepare(
        system: &AnySystem,
        plan: &Plan,
        at: At,
        host: &str,
        command: &[OsString],
    ) -> Result<Self, VisitError> {
        let system = system.uncached();
        system.admits_all_but_work(plan)?;
        system.rehearse(plan)?.plan_visit(at, host, command).map_err(VisitError::Host)?;
        let complete = watchdog::run(&system, plan, watchdog::HANG_AFTER, World::record_trace)?;
        check_moment(at, plan, &complete).map_err(VisitError::Moment)?;
        Ok(Self {
            system,
            plan: plan.clone(),
            at,
            host: host.into(),
            command: command.into(),
            complete,
        })
    }

    /// Describes how the run or its programs differ from those that were saved, if they do.
    pub fn difference_from(&self, mut saved: SavedPlan) -> Option<String> {
        if saved.provenance.has_programs()
            && let Ok(world) = self.system.rehearse(&self.plan)
        {
            saved.provenance.compare_programs(&world);
        }
        let digest = &saved.expected.digest;
        if digest.is_empty() || *digest == hex::encode(self.complete.digest) {
            return saved.program_warning();
        }
        let cause = saved.program_warning().unwrap_or_else(|| {
            if saved.is_migrated() {
                "an earlier release saved the plan; `replay --update` saves this run".into()
            } else {
                "the plan, the system or a file that it reads has changed".into()
            }
        });
        Some(format!("this is not the saved run: {cause}"))
    }

    /// Replays to the moment, and runs the command on this process's standard streams. Returns its
    /// exit status.
    ///
    /// # Errors
    ///
    /// Fails if the command cannot start, or its output cannot be written.
    pub fn run(&self, announce: impl FnOnce(&Scene) + Send) -> Result<i32, VisitError> {
        let prepare = |world: &mut World| {
            world.record_trace();
            let planned = world.plan_visit(self.at, &self.host, &self.command);
            move |world: &mut World, halted: &Run| {
                planned?;
                world.visit(&self.host, |mut stances| {
                    stances.retain(|(host, _)| !is_inspector(host));
                    let is_deterministic = self.begins_with(halted);
                    announce(&Scene { now: halted.simulated, stances, is_deterministic });
                })
            }
        };
        let run = || run_with_epilogue(&self.system, &self.plan, prepare);
        world::machine::on_its_own(run)?.2.map_err(VisitError::Host)
    }

    fn begins_with(&self, halted: &Run) -> bool {
        let mut trace = &halted.trace[..];
        if let At::Fault(nth) = self.at {
            // The halt cuts the rest of that instant short.
            let mut faults =
                (0..trace.len()).filter(|at| matches!(trace[*at].what, What::Fault(_)));
            let Some(last) = faults.nth(nth - 1) else { return false };
            trace = &trace[..=last];
        }
        self.complete.trace.starts_with(trace)
    }
}

fn check_moment(at: At, plan: &Plan, run: &Run) -> Result<(), String> {
    if let Some(Finding::Hang { host, .. }) = &run.finding {
        return Err(format!("the run hangs on {host}, so it cannot be halted"));
    }
    match (at, run.faults_fired.len()) {
        (At::Time(time), _) if time > run.simulated => {
            Err(format!("the run ends earlier, at {}s", run.simulated.as_secs_f64()))
        }
        (At::Fault(0), _) => Err("faults are counted from 1".into()),
        (At::Fault(_), 0) if plan.faults.is_empty() => Err("the plan has no faults".into()),
        (At::Fault(_), 0) => Err("the run ends before any of the plan's faults is injected".into()),
        (At::Fault(2..), 1) => Err("the run injects only 1 fault".into()),
        (At::Fault(nth), count) if nth > count => {
            Err(format!("the run injects only {count} faults"))
        }
        _ => Ok(()),
    }
}
