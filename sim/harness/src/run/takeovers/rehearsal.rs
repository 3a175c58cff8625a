//! Stalls a worker for good, and waits until another attempt has claimed its work and has finished.
//!
//! This measures the lease, so no duration is guessed. After the first minutes the wait skips ever more idle time, which
//! makes a lease of an hour cost little more than a short one.
//!
//! If a handler stalls, the clients stop, and its rival request is sent until it has got the same claim.
//!
//! The worker stalls as its request leaves. If its open connection then blocks the server, it stalls before it connects.
//! If it shows no reaction to its rejection, it may have timed out first. A second rehearsal then stops its [`Timers`] too.

use std::sync::Arc;

use holdover_history::check::NotJudged;
use holdover_history::takeover::{Jobs, Rehearsed, Stall, Succession, stop_before_ns};
use holdover_history::{History, HostKind, Operation};

use super::course::{self, HELD_US, UNSKIPPED_NS_MAX};
use super::is_destination;
use crate::fault::{ExecutionUnit, Fault, PlannedFault, ProxyFault, ProxyFaultKind, Trigger};
use crate::run::Finding;
use crate::run::execution::Execution;
use crate::run::references::{Made, References, trigger_at};
use crate::run::staged::has_loss;
use crate::run::timetable::recorded;
use crate::system::references::{Interlude, Rehearsal, Skip};
use crate::world::RecordedRequest;

const SECOND_NS: u64 = 1_000_000_000;

/// It outlasts a lease of an hour, and the reaper after that.
const PATIENCE_NS: u64 = 80 * 60 * SECOND_NS;

/// The time between two looks for the successor, and that for which the hosts run after a skip.
const LOOK_NS: u64 = 40 * SECOND_NS;
const WAKE_NS: u64 = 12 * SECOND_NS;

/// The times from the stall of a handler to its rival request, and to the first look. Most rivals do not have to wait.
const RIVAL_NS: u64 = SECOND_NS / 100;
const RIVAL_LOOK_NS: u64 = 3 * SECOND_NS;

/// The hosts run for longer after the last skip. A reaper may count its ticks, as Celery's acts only on each tenth.
const LAST_WAKE_NS: u64 = 120 * SECOND_NS;

/// Work is over if nothing has happened for as long as it takes without faults, up to this, and a margin.
const GAP_NS_MAX: u64 = 90 * SECOND_NS;
const MARGIN_NS: u64 = 15 * SECOND_NS;

/// The most waits for that, because a job may start others for ever.
const GAPS_MAX: usize = 8;

/// The most steps after the stall, in case the system polls rapidly.
const STEPS_MAX: u64 = 150_000;

/// The part of a worker that stands still. It is the largest that leaves a rival.
#[derive(Clone, Copy)]
pub(super) enum Unit {
    Host,
    Thread,
    /// The tasks of an async runtime share their thread.
    Request,
}

impl Unit {
    pub(super) fn of(jobs: &Jobs<'_>, stall: Stall, step: &Operation) -> Self {
        let pollers = jobs.pollers(stall);
        if pollers.iter().any(|(host, _)| **host != *step.host.name) {
            Self::Host
        } else if pollers.iter().filter(|(_, thread)| thread.is_some()).count() > 1 {
            Self::Thread
        } else {
            Self::Request
        }
    }

    fn fault(self, step: &Operation, for_us: u64) -> Fault {
        let host = step.host.name.to_string();
        match self {
            Self::Host => Fault::Freeze { host, for_us },
            Self::Thread => {
                Fault::FreezeOne { host, unit: ExecutionUnit::Thread, nth: None, for_us }
            }
            Self::Request => {
                let to = step.peer_name().unwrap_or_default();
                ProxyFault::new(host, to, ProxyFaultKind::HoldRequest(for_us)).into()
            }
        }
    }
}

/// What the timers of a stalled host do.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Timers {
    Run,
    /// As if it had stalled just before it started the request's timeout.
    Stop,
}

/// The rehearsal of a stall, which all runs of a sweep share.
pub(super) fn of(
    references: &References<'_>,
    scene: &Made,
    jobs: &Jobs<'_>,
    stall: Stall,
    timers: Timers,
) -> Result<Arc<Rehearsal>, NotJudged> {
    let References { system, pulse, .. } = references;
    let workload = system.calibration_key(&scene.recipe.plan);
    let key = format!(
        "{workload} {:?} {stall:?} {timers:?} {:?}",
        scene.recipe,
        references.further_faults()
    );
    let step = &scene.history.operations[stall.step];
    let unit = Unit::of(jobs, stall, step);
    let requests = jobs.rival_requests(stall);
    let sent = |request: usize| recorded(&scene.observation.calls[request]);
    let rehearser = Rehearser {
        request: requests.map(|pair| (sent(pair.own), scene.history.operations[pair.own].at_ns)),
        rival: requests
            .map(|pair| RecordedRequest { bytes: pair.rival_bytes.clone(), ..sent(pair.rival) }),
        jobs,
        usual: &scene.history,
        stall,
        unit,
        faults: stalling_faults(references, step, unit, timers).ok_or(NotJudged::ExcludedStall)?,
        destinations: system.destinations(),
        patience_ns: system
            .environment()
            .longest_us()
            .map_or(PATIENCE_NS, |us| us.saturating_mul(1_000)),
    };
    let result = system.caches.references.rehearsals.get(key, pulse, |pulse| {
        let references = &references.following(pulse);
        let attempt = |rehearser: &Rehearser<'_>, stop_ns| {
            let result = references.experiment(|execution| {
                let result = rehearser.run(execution, stop_ns);
                result.map_err(|finding| Failure::of(&finding, execution))
            });
            result.unwrap_or(Err(Failure::Other))
        };
        let rehearse = |rehearser: &Rehearser<'_>| match attempt(rehearser, None) {
            Err(Failure::OfClient { at_ns }) => attempt(rehearser, Some(at_ns.saturating_sub(1))),
            other => other,
        };
        let mut result = rehearse(&rehearser);
        if let (Ok(Err(NotJudged::BlockedServer)), Unit::Host) = (&result, unit) {
            let at_us = stop_before_ns(&scene.history, stall.step).div_ceil(1_000);
            let freeze =
                PlannedFault { trigger: Trigger::At { at_us }, fault: unit.fault(step, HELD_US) };
            result = rehearse(&Rehearser { faults: vec![freeze], ..rehearser });
        }
        match result {
            Ok(rehearsal) => rehearsal.map(Arc::new),
            Err(Failure::Limit) => Err(NotJudged::OutOfTime),
            Err(Failure::OfClient { .. } | Failure::Other) => Err(NotJudged::FailedStall),
        }
    });
    (*result).clone()
}

/// `None` if the fault model excludes them.
fn stalling_faults(
    references: &References<'_>,
    step: &Operation,
    unit: Unit,
    timers: Timers,
) -> Option<Vec<PlannedFault>> {
    let environment = references.system.environment();
    let planned = |fault: Fault| {
        let planned = PlannedFault { trigger: trigger_at(step)?, fault };
        environment.fit(planned.clone()).map(|_| planned)
    };
    if timers == Timers::Stop {
        let host = step.host.name.to_string();
        return Some(vec![planned(Fault::Suspend { host, for_us: HELD_US })?]);
    }
    let mut faults = vec![planned(unit.fault(step, HELD_US))?];
    // The request's timeout has started, and would cancel it as soon as its sender resumes.
    let is_cancellable =
        step.delivery.store.is_none() && step.peer.as_ref()?.kind == HostKind::Server;
    if is_cancellable && !matches!(unit, Unit::Request) && !has_loss(references.plan) {
        faults.extend(planned(Unit::Request.fault(step, HELD_US)));
    }
    Some(faults)
}

/// What has ended a rehearsal early.
enum Failure {
    /// A test has not expected to wait that long.
    OfClient {
        at_ns: u64,
    },
    Limit,
    Other,
}

impl Failure {
    fn of(finding: &Finding, execution: &Execution<'_>) -> Self {
        let hosts = execution.world.hosts();
        if let Finding::OutOfSteps { .. } = finding {
            Self::Limit
        } else if hosts.iter().any(|host| host.is_client && finding.host() == Some(&host.name)) {
            Self::OfClient { at_ns: execution.now_ns() }
        } else {
            Self::Other
        }
    }
}

struct Rehearser<'a> {
    jobs: &'a Jobs<'a>,
    usual: &'a History,
    stall: Stall,
    unit: Unit,
    faults: Vec<PlannedFault>,
    /// See [`Rehearsal::request`].
    request: Option<(RecordedRequest, u64)>,
    rival: Option<RecordedRequest>,
    destinations: Vec<String>,
    patience_ns: u64,
}

/// A rehearsal in progress.
struct Progress<'a, 'b> {
    execution: &'a mut Execution<'b>,
    /// The time at which the clients must stop, until they have.
    stop_ns: Option<u64>,
    interludes: Vec<Interlude>,
}

impl Progress<'_, '_> {
    fn wait_until(&mut self, at_ns: u64) -> Result<(), Finding> {
        if let Some(stop_ns) = self.stop_ns.take_if(|stop_ns| *stop_ns <= at_ns) {
            self.follow(Interlude::ClientsStop { at_ns: stop_ns })?;
        }
        self.execution.wait_until(at_ns)
    }

    fn follow(&mut self, interlude: Interlude) -> Result<(), Finding> {
        course::follow(self.execution, &interlude)?;
        self.interludes.push(interlude);
        Ok(())
    }

    /// Sends a rival request, unless the last one is still waiting. Later runs leave out those that were refused.
    fn send(&mut self, rival: &RecordedRequest) -> Result<(), Finding> {
        if self.execution.world.has_unanswered_copy() {
            return Ok(());
        }
        self.interludes.retain(|interlude| !matches!(interlude, Interlude::RivalIsSent { .. }));
        let at_ns = self.execution.now_ns();
        self.follow(Interlude::RivalIsSent { at_ns, request: rival.clone() })
    }
}

impl Rehearser<'_> {
    fn run(
        &self,
        execution: &mut Execution<'_>,
        stop_ns: Option<u64>,
    ) -> Result<Result<Rehearsal, NotJudged>, Finding> {
        course::begin(execution, &self.faults);
        let stalled_ns = self.usual.operations[self.stall.step].at_ns;
        let gap_ns = self.jobs.remaining_ns(self.stall).min(GAP_NS_MAX) + MARGIN_NS;
        let mut progress = Progress { execution, stop_ns, interludes: Vec::new() };
        progress.wait_until(stalled_ns)?;
        progress.follow(Interlude::KeyLogsStart { at_ns: stalled_ns })?;
        let steps_max = progress.execution.world.steps() + STEPS_MAX;
        progress.execution.world.limit_steps(steps_max);
        if let Err(reason) = self.wait_for_successor(&mut progress, stalled_ns, gap_ns)? {
            return Ok(Err(reason));
        }
        let found_ns = progress.execution.now_ns();
        for _ in 0..GAPS_MAX {
            let history = self.history(progress.execution);
            let activity_ns = if self.jobs.is_polled(self.stall) {
                self.jobs.last_activity_ns(&history)
            } else {
                Jobs::last_call_ns(&history).max(found_ns)
            };
            let quiet_ns = activity_ns + gap_ns;
            if quiet_ns <= progress.execution.now_ns() {
                break;
            }
            progress.wait_until(quiet_ns)?;
        }
        let finished_ns = progress.execution.now_ns();
        progress.execution.world.stop_clients();
        let end = course::read_end(progress.execution)?;
        Ok(end.and_then(|end| {
            let Rehearsed::Succession(succession) = self.successor(&end) else {
                return Err(NotJudged::FailedStall);
            };
            let claimed_ns = succession.second_claim.end_ns();
            let (hold, held_ns) = self.hold(&succession).ok_or(NotJudged::FailedStall)?;
            Ok(Rehearsal {
                stall: self.faults.clone(),
                interludes: progress.interludes,
                request: self.request.clone(),
                hold,
                held_ns,
                finished_ns,
                lease_ns: claimed_ns
                    .saturating_sub(self.usual.operations[succession.first_claim].at_ns),
                settle_ns: finished_ns.saturating_sub(claimed_ns).max(gap_ns),
                gives_up: self.gives_up(progress.execution, &succession, gap_ns),
                succession: *succession,
                end,
            })
        }))
    }

    /// Resumes a frozen host whose request a proxy has kept, and watches it for `gap_ns`.
    fn gives_up(
        &self,
        execution: &mut Execution<'_>,
        succession: &Succession,
        gap_ns: u64,
    ) -> bool {
        let (Unit::Host, [freeze, hold]) = (self.unit, &self.faults[..]) else { return false };
        let resumed_ns = execution.now_ns();
        execution.world.end_fault(&freeze.fault);
        execution.world.end_fault(&hold.fault);
        execution.wait_until(resumed_ns + gap_ns).is_ok()
            && self.jobs.has_given_up(succession, &self.history(execution), resumed_ns)
    }

    fn wait_for_successor(
        &self,
        progress: &mut Progress<'_, '_>,
        stalled_ns: u64,
        gap_ns: u64,
    ) -> Result<Result<(), NotJudged>, Finding> {
        let deadline_ns = stalled_ns + self.patience_ns;
        let last_skip_ns = deadline_ns.saturating_sub(LAST_WAKE_NS);
        let mut look_ns = stalled_ns + LOOK_NS;
        let needs_logs = self.jobs.needs_logs(self.stall);
        let mut read_ns = stalled_ns;
        if self.rival.is_some() {
            progress.follow(Interlude::ClientsStop { at_ns: stalled_ns + RIVAL_NS })?;
            look_ns = stalled_ns + RIVAL_LOOK_NS;
        }
        loop {
            if let Some(rival) = &self.rival {
                progress.send(rival)?;
            }
            progress.wait_until(look_ns.min(deadline_ns + gap_ns))?;
            let mut history = self.history(progress.execution);
            let activity_ns = self.jobs.last_activity_ns(&history);
            if needs_logs && activity_ns > read_ns || self.jobs.has_only_logs(self.stall) {
                read_ns = progress.execution.now_ns();
                progress.follow(Interlude::LogsAreRead { at_ns: read_ns })?;
                history = self.history(progress.execution);
            }
            let now_ns = progress.execution.now_ns();
            let waited_ns = now_ns - stalled_ns;
            let is_busy = activity_ns + gap_ns > now_ns;
            if self.has_blocked_server(&history, stalled_ns) {
                return Ok(Err(NotJudged::BlockedServer));
            }
            match self.successor(&history) {
                Rehearsed::Succession(found)
                    if found.second_claim.end_ns() <= deadline_ns + gap_ns =>
                {
                    return Ok(Ok(()));
                }
                Rehearsed::Unclaimed => return Ok(Err(NotJudged::Unclaimed)),
                _ if now_ns >= deadline_ns && (!is_busy || now_ns >= deadline_ns + gap_ns) => {
                    return Ok(Err(NotJudged::NoSuccessor(self.patience_ns / SECOND_NS)));
                }
                _ if is_busy || waited_ns < UNSKIPPED_NS_MAX || now_ns >= last_skip_ns => {
                    look_ns = now_ns + LOOK_NS;
                }
                _ => {
                    let by_ns = (waited_ns / 2).min(last_skip_ns - now_ns);
                    progress.follow(Interlude::Skip(Skip { at_ns: now_ns, by_ns }))?;
                    look_ns = progress.execution.now_ns() + WAKE_NS;
                }
            }
        }
    }

    /// Whether the step's server has left requests unanswered ever since, as one with a single thread does while it waits
    /// for the rest of a request.
    fn has_blocked_server(&self, history: &History, stalled_ns: u64) -> bool {
        let step = &self.usual.operations[self.stall.step];
        let mut later = history.operations.iter().filter(|call| {
            call.peer_name() == step.peer_name()
                && call.at_ns > stalled_ns + SECOND_NS
                && call.request.as_ref().is_some_and(|request| !request.blocks)
        });
        let has_waited = later.clone().any(|call| call.at_ns + WAKE_NS < history.end_ns());
        step.delivery.store.is_none() && has_waited && later.all(|call| call.answered_ns.is_none())
    }

    /// Until its own rows are read, the tables of the fault-free run say which columns are keys.
    fn history(&self, execution: &Execution<'_>) -> History {
        let mut history = execution.history();
        match &execution.latest_tables {
            Some(tables) => history.set_tables(tables.clone()),
            None => history.borrow_tables(self.usual),
        }
        history.state.get_or_insert_default().key_logs.clone_from(&execution.latest_key_logs);
        history
    }

    fn successor(&self, history: &History) -> Rehearsed {
        self.jobs.successor(self.stall, history, &|host| is_destination(&self.destinations, host))
    }

    /// The fault that holds the successor, and a time by which it has begun.
    fn hold(&self, succession: &Succession) -> Option<(PlannedFault, u64)> {
        let Succession { step, stop_ns, .. } = succession;
        // The stall may be an equal fault otherwise.
        let fault = self.unit.fault(step, HELD_US - 1);
        if let Unit::Host = self.unit {
            let at_us = stop_ns.div_ceil(1_000);
            return Some((PlannedFault { trigger: Trigger::At { at_us }, fault }, at_us * 1_000));
        }
        Some((PlannedFault { trigger: trigger_at(step)?, fault }, step.at_ns + 1))
    }
}
