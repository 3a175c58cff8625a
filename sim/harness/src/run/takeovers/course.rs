//! The course of a run in which a worker stalls. Every run of one takeover follows it, so they differ only in its end.

use std::sync::Arc;

use holdover_history::History;
use holdover_history::check::NotJudged;
use holdover_history::state::read_back::Model;
use holdover_history::state::{Source, State};
use holdover_history::takeover::{Scenes, Turn};

use crate::fault::{Fault, PlannedFault, Successor, Trigger};
use crate::plan::DAY_US;
use crate::run::Finding;
use crate::run::execution::Execution;
use crate::system::references::{Interlude, Rehearsal, Skip};
use crate::world::nanoseconds;

/// The duration of a fault that the course ends itself.
pub(super) const HELD_US: u64 = DAY_US;

/// A longer wait for a lease is skipped.
pub(super) const UNSKIPPED_NS_MAX: u64 = 150_000_000_000;

/// A reading of the state, or the reason why there is none.
type Reading<T> = Result<Result<T, NotJudged>, Finding>;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Resumption {
    Resumes,
    Never,
}

pub(super) struct Course<'a> {
    pub(super) rehearsal: &'a Rehearsal,
    pub(super) successor: Successor,
}

impl Course<'_> {
    pub(super) fn perform(
        &self,
        execution: &mut Execution<'_>,
        resumption: Resumption,
    ) -> Reading<Scenes> {
        let Rehearsal { succession, lease_ns, settle_ns, .. } = self.rehearsal;
        let before = self.until_resumption(execution)?;
        if resumption == Resumption::Resumes {
            self.resume(execution);
        }
        let resumed_ns = execution.now_ns();
        execution.wait_until(resumed_ns + succession.hold_ns)?;
        let after = read(execution, &Model::default())?;
        let released_ns = (self.successor == Successor::Working).then(|| execution.now_ns());
        self.release(execution);
        // A successor that has timed out during its hold is replaced in turn.
        if released_ns.is_some() && *lease_ns > UNSKIPPED_NS_MAX {
            execution.wait_until(execution.now_ns() + settle_ns)?;
            execution.skip(Skip { at_ns: execution.now_ns(), by_ns: *lease_ns })?;
        } else if released_ns.is_some() {
            execution.wait_until(execution.now_ns() + lease_ns)?;
        }
        execution.wait_until(execution.now_ns() + settle_ns)?;
        let end = read_end(execution)?;
        let now_s = execution.world.clock_range().earliest_s;
        let scenes = || {
            Ok(Scenes { before: before?, after: after?, end: end?, resumed_ns, released_ns, now_s })
        };
        Ok(scenes())
    }

    /// Repeats [`perform`](Self::perform) up to a time, at which the worker stops again.
    pub(super) fn perform_until(
        &self,
        execution: &mut Execution<'_>,
        end_ns: u64,
    ) -> Reading<Arc<History>> {
        let _ = self.until_resumption(execution)?;
        let resumed_ns = execution.now_ns();
        if end_ns > resumed_ns {
            self.resume(execution);
            let release_ns = resumed_ns + self.rehearsal.succession.hold_ns;
            if release_ns < end_ns {
                execution.wait_until(release_ns)?;
                let _ = read(execution, &Model::default())?;
                self.release(execution);
            }
            execution.wait_until(end_ns)?;
            let host = self.rehearsal.stall[0].fault.hosts()[0].to_owned();
            let fault = Fault::Freeze { host, for_us: HELD_US };
            plan(execution, PlannedFault { trigger: Trigger::At { at_us: 0 }, fault });
        }
        // The freeze takes effect in the next step.
        execution.wait_until(end_ns)?;
        read(execution, &Model::default())
    }

    /// Lets the stalled request have its turn as a whole. Its client would leave it open when it stops, so holdover sends it.
    pub(super) fn perform_in_turn(
        &self,
        execution: &mut Execution<'_>,
        turn: Turn,
    ) -> Reading<Arc<History>> {
        let Rehearsal { request, interludes, succession, finished_ns, settle_ns, .. } =
            self.rehearsal;
        let Some((request, sent_ns)) = request else { return Ok(Err(NotJudged::NoRival)) };
        execution.wait_until(sent_ns.saturating_sub(1))?;
        execution.stop_clients();
        if turn == Turn::First {
            execution.world.send_recorded(request);
        }
        for interlude in interludes {
            follow(execution, interlude)?;
        }
        execution.wait_until(*finished_ns)?;
        if turn == Turn::Last {
            execution.world.send_recorded(request);
        }
        execution.wait_until(finished_ns + succession.hold_ns + settle_ns)?;
        read_end(execution)
    }

    /// Returns the state just before the worker resumes.
    fn until_resumption(&self, execution: &mut Execution<'_>) -> Reading<Arc<History>> {
        let Rehearsal { stall, interludes, hold, held_ns, finished_ns, .. } = self.rehearsal;
        begin(execution, stall);
        let resume_ns = if self.successor == Successor::Working {
            plan(execution, hold.clone());
            *held_ns
        } else {
            *finished_ns
        };
        for interlude in interludes.iter().filter(|interlude| interlude.at_ns() < resume_ns) {
            follow(execution, interlude)?;
        }
        execution.wait_until(resume_ns)?;
        // Both ends of the experiment must have the same requests.
        execution.stop_clients();
        read(execution, &Model::default())
    }

    fn resume(&self, execution: &mut Execution<'_>) {
        for planned in &self.rehearsal.stall {
            execution.world.end_fault(&planned.fault);
        }
    }

    fn release(&self, execution: &mut Execution<'_>) {
        if self.successor == Successor::Working {
            execution.world.end_fault(&self.rehearsal.hold.fault);
        }
    }
}

/// Plans a stall. No test expects to wait for a whole lease, so its client may fail.
pub(super) fn begin(execution: &mut Execution<'_>, stall: &[PlannedFault]) {
    for planned in stall {
        plan(execution, planned.clone());
    }
    for client in execution.world.busy_clients() {
        execution.world.may_fail(&client);
    }
}

fn plan(execution: &mut Execution<'_>, planned: PlannedFault) {
    execution.world.plan(planned).expect("its hosts are those of a run with the same workload");
}

pub(super) fn follow(execution: &mut Execution<'_>, interlude: &Interlude) -> Result<(), Finding> {
    match *interlude {
        Interlude::Skip(skip) => execution.skip(skip)?,
        Interlude::ClientsStop { at_ns } => {
            execution.wait_until(at_ns)?;
            execution.stop_clients();
        }
        Interlude::KeyLogsStart { at_ns } => {
            execution.wait_until(at_ns)?;
            let Execution { settings, world, .. } = execution;
            settings.record_logs.start_key_logs(world, &settings.record_stores);
        }
        Interlude::LogsAreRead { at_ns } => {
            execution.wait_until(at_ns)?;
            let _ = read(execution, &Model::default())?;
        }
        Interlude::RivalIsSent { at_ns, ref request } => {
            execution.wait_until(at_ns)?;
            execution.world.send_recorded(request);
        }
    }
    Ok(())
}

/// Like [`read`], with the answers to the tests' reads. Those may fill a cache, so they come last.
pub(super) fn read_end(execution: &mut Execution<'_>) -> Reading<Arc<History>> {
    let model = if execution.settings.read_back.is_empty() {
        Arc::default()
    } else {
        execution.read_model()
    };
    read(execution, &model)
}

/// The run up to now, with its rows, keys and files.
fn read(execution: &mut Execution<'_>, model: &Model) -> Reading<Arc<History>> {
    let mut history = execution.history();
    let tables = execution.read_rows_promptly()?.tables;
    let state = execution.read_state(&history, model).map(|reading| reading.state);
    if execution.settings.databases.is_some() && tables.is_none() {
        return Ok(Err(NotJudged::UnreadRows));
    }
    if !state.as_ref().is_some_and(has_all_keys) {
        return Ok(Err(NotJudged::UnreadState));
    }
    history.set_tables(tables.unwrap_or_default());
    history.state = state;
    history.read_ns = Some(execution.now_ns());
    Ok(Ok(history.into()))
}

fn has_all_keys(state: &State) -> bool {
    state.unread.iter().all(|(source, _)| *source != Source::Key)
}

impl Execution<'_> {
    pub(super) fn now_ns(&self) -> u64 {
        nanoseconds(self.world.now())
    }
}
