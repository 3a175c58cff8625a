//! The rows that the judge of a sweep's [staged takeovers](crate::run::takeovers) decides.
//!
//! It reads the stored data before and after A resumes. So it needs no receipt or status, and can test the writes that jobs
//! make to the system's own database. Such a write is a statement, or a transaction with one.

use std::collections::BTreeMap;
use std::rc::Rc;

use holdover_history::check::{DefaultRule, NotJudged};
use holdover_history::takeover::{self, Succession};
use holdover_history::{HostKind, Operation};

use super::super::authority::{Authority, RESTART_AFTER_US};
use super::super::behaviour::Behaviour;
use super::super::runs::{Runs, Trial, Unexercised};
use super::super::verdict::RowResult;
use super::{ROWS, recovery_us};
use crate::check::wording::remarks::clause;
use crate::checklist::status::Status;
use crate::fault::{PlannedFault, Successor, Trigger};
use crate::run::staged::stall_fault;
use crate::run::takeovers::Candidate;
use crate::wire::{is_named, site_role};

/// The takeovers of a fault-free run.
pub(super) struct Jobs<'a> {
    base: &'a Trial,
    /// Each after the index of the call before which A stalls.
    takeovers: Vec<(usize, Candidate)>,
}

/// The index of the row in which A resumes at this moment.
fn row_of(progress: Successor) -> usize {
    if progress == Successor::Working { 2 } else { 3 }
}

impl<'a> Jobs<'a> {
    pub(super) fn of(runs: &Runs<'_>, base: &'a Trial) -> Self {
        let takeovers = runs.takeovers(base).into_iter().filter_map(|takeover| {
            let is_step = |call: &usize| {
                base.request(*call).is_ok_and(|sent| sent.trigger == takeover.fault.trigger)
            };
            Some(((0..base.history.operations.len()).find(is_step)?, takeover))
        });
        Self { base, takeovers: takeovers.collect() }
    }

    pub(super) fn has_successor_at(&self, call: usize) -> bool {
        let mut all = self.takeovers.iter();
        all.any(|(step, takeover)| *step == call && takeover.successor == Successor::Finished)
    }

    /// The failures of `no-stale-effect` at any step of a job, each after the index of its row.
    pub(super) fn stale_effects(&self, runs: &mut Runs<'_>) -> Vec<(usize, RowResult)> {
        let mut failures = Vec::new();
        for (step, Candidate { fault, loss, successor, .. }) in &self.takeovers {
            let faults: Vec<_> = [fault].into_iter().chain(loss).cloned().collect();
            let times_us = [self.base.operation(*step).at_ns / 1_000, 0];
            if self.has_successor_at(*step)
                && let Ok(trial) =
                    runs.with_faults(ROWS[row_of(*successor)].name, self.base, &faults, times_us)
            {
                runs.notes.extend(trial.checks.doubt());
                if has_stale_effect(&trial) {
                    failures
                        .extend(RowResult::of_finding(&trial).map(|row| (row_of(*successor), row)));
                }
            }
        }
        failures
    }

    /// The six rows of each write to a destination whose writes nothing else shows. In a system without any other
    /// destination, each server is one.
    pub(super) fn stored_writes(&self, runs: &mut Runs<'_>) -> Vec<Vec<RowResult>> {
        let base = self.base;
        let named = runs.destinations();
        let is_tested = |host: &str| {
            let is_destination = if named.is_empty() {
                base.lacks_certain_attempt()
            } else {
                named.iter().any(|name| is_named(host, name))
            };
            is_destination && base.attempts.iter().all(|attempt| *attempt.destination != *host)
        };
        let mut writes = BTreeMap::new();
        for (step, takeover) in &self.takeovers {
            let Some(peer) = &base.operation(*step).peer else { continue };
            let calls = until_commit(base, *step);
            let statement =
                calls.iter().map(|call| base.operation(*call)).find(|call| call.is_write());
            if let Some((statement, &commit)) = statement.zip(calls.last())
                && takeover.successor == Successor::Working
                && peer.kind == HostKind::Server
                && is_tested(&peer.name)
            {
                let write = Write { base, statement, store: &peer.name, steps: Vec::new(), commit };
                writes.entry(commit).or_insert(write).steps.push(*step);
            }
        }
        if named.is_empty()
            && let Some(write) = writes.values().next()
        {
            runs.notes.insert(format!(
                "No `destination` is named, so every server that jobs write counts as one, such as {}.",
                write.store
            ));
        }
        let mut rows: Vec<_> = writes.values().map(|write| write.rows(runs)).collect();
        for stall in takeover::Jobs::of(&base.history).stalls().into_iter().flatten() {
            let write = base.operation(stall.step);
            let is_staged =
                until_commit(base, stall.step).iter().any(|call| writes.contains_key(call));
            if write.is_write()
                && write.delivery.store.is_some()
                && write.peer_name().is_some_and(is_tested)
                && !is_staged
            {
                let reason = base.secrets.mask_displayed(&format!(
                    "No takeover was staged before `{}`. Its worker may hold no claim yet, no successor may come, or the fault model may exclude the stall.",
                    write.label()
                ));
                if rows.is_empty() && !named.is_empty() {
                    rows.push(vec![RowResult::unexercised(reason); ROWS.len()]);
                } else {
                    runs.notes.insert(reason);
                }
            }
        }
        rows
    }
}

fn has_stale_effect(trial: &Trial) -> bool {
    trial.breaks(DefaultRule::NoStaleEffect.name())
}

/// The calls on the connection of a step, from its packet to the end of its transaction.
fn until_commit(base: &Trial, step: usize) -> Vec<usize> {
    let first = &base.operation(step).delivery;
    let mut calls = Vec::new();
    let mut is_open = true;
    for (index, Operation { delivery, .. }) in base.history.operations.iter().enumerate().skip(step)
    {
        if delivery.connection == first.connection {
            if !is_open && delivery.packet != first.packet {
                break;
            }
            calls.push(index);
            is_open = delivery.is_uncommitted;
        }
    }
    calls
}

/// Stalls A before a step, and restarts a host meanwhile if one is given.
fn stage(
    runs: &mut Runs<'_>,
    base: &Trial,
    step: usize,
    progress: Successor,
    restarted: Option<&str>,
) -> Result<Rc<Trial>, Unexercised> {
    let call = base.operation(step);
    let start = base.request(step)?;
    let fault = stall_fault(&call.host.name, call.peer_name().unwrap_or_default(), progress);
    let mut faults = vec![PlannedFault { trigger: start.trigger, fault }];
    let trigger = Trigger::At { at_us: start.at_us + RESTART_AFTER_US };
    faults.extend(restarted.map(|host| runs.restart(base, host, trigger)));
    let row = if restarted.is_some() { 4 } else { row_of(progress) };
    runs.with_faults(ROWS[row].name, base, &faults, [start.at_us, 0])
}

struct Write<'a> {
    base: &'a Trial,
    statement: &'a Operation,
    store: &'a str,
    /// The calls before which A can stall. At a later one of a transaction, its locks may keep B out.
    steps: Vec<usize>,
    commit: usize,
}

impl Write<'_> {
    fn rows(&self, runs: &mut Runs<'_>) -> Vec<RowResult> {
        let mut lease_ns = 0;
        let mut stalls = Vec::new();
        let mut obstacles = Vec::new();
        for step in &self.steps {
            match self.takeover(runs, *step, &mut lease_ns) {
                Ok(rows) => stalls.push(rows),
                Err(reason) => obstacles.push(RowResult::from(reason)),
            }
        }
        let row = |index: usize| {
            RowResult::all(stalls.iter().map(|rows| rows[index].clone()))
                .or_else(|| obstacles.first().cloned())
        };
        let loss = self.lost_response(runs, lease_ns).unwrap_or_else(Into::into);
        (0..5).filter_map(row).chain([loss]).collect()
    }

    /// The first five rows, unless no successor comes. `lease_ns` receives the time until B's claim.
    fn takeover(
        &self,
        runs: &mut Runs<'_>,
        step: usize,
        lease_ns: &mut u64,
    ) -> Result<[RowResult; 5], Unexercised> {
        let Self { base, store, statement, .. } = *self;
        let trial = stage(runs, base, step, Successor::Working, None)?;
        let succession = runs.succession(&trial).ok_or_else(|| self.obstacle(&trial))?;
        *lease_ns = succession.second_claim.end_ns().saturating_sub(statement.at_ns);
        let old = &statement.host.name;
        let new = &succession.second_claim.host.name;
        let label = statement.label();
        let pause = format!("{old} was held before `{label}`, which {store} had not received.");
        let early =
            self.stale_write(&trial, &format!("after {new} had the job, and before its write"));
        let advance = match early.status {
            Status::Pass => RowResult::pass(
                &trial,
                format!("{new} took over, and {store} knew that before its write."),
            ),
            Status::Fail => RowResult::fail(
                &trial,
                format!(
                    "{new} took over, but {store} still admitted {old}. Make each write depend on the claim, in its own statement or transaction."
                ),
            ),
            Status::NotExercised => early.clone(),
        };
        let late = stage(runs, base, step, Successor::Finished, None)
            .map(|trial| self.stale_write(&trial, &format!("after the write of {new}")));
        let restart = Authority::of_claim(base, &succession.second_claim)
            .restarts(runs, |runs, host| self.restart(runs, step, host, &succession));
        // A may have written the same values as B, or have lost its connection.
        let [late, restart] = [late.unwrap_or_else(Into::into), restart].map(|result| {
            if result.status == Status::Pass && early.status != Status::Pass {
                return RowResult::unexercised(format!(
                    "{old} changed nothing, but that shows a check of its authority only once row 3 passes."
                ));
            }
            result
        });
        trial.note(Behaviour::Succession, &format!("{new} took over from {old}."));
        if early.status == Status::Pass {
            trial.note(Behaviour::EarlyWriteRejected, &early.masked_summary());
            if succession.second_claim.peer_name() == Some(store) {
                trial.note(
                    Behaviour::FenceInLeaseStore,
                    &format!("{store} has both the claims and the results."),
                );
            }
        }
        self.note_acceptance(&early, Behaviour::EarlyWriteAccepted);
        self.note_acceptance(&late, Behaviour::LateWriteAccepted);
        Ok([RowResult::pass(&trial, pause), advance, early, late, restart])
    }

    /// A row also fails if its run breaks another rule, which says nothing about the fence.
    fn note_acceptance(&self, row: &RowResult, behaviour: Behaviour) {
        if let Some(trial) = &row.trial
            && (has_stale_effect(trial) || trial.checks.late_write(site_role(self.store)).is_some())
        {
            trial.note(behaviour, &row.masked_summary());
        }
    }

    fn obstacle(&self, trial: &Trial) -> Unexercised {
        let reason = clause(trial.checks.unjudged_takeover().unwrap_or(NotJudged::FailedStall));
        let label = self.statement.label();
        trial.lacks(
            "a takeover",
            &format!("The stall before `{label}` was not judged, because {reason}."),
        )
    }

    /// Judges a run in which A has resumed `when`.
    fn stale_write(&self, trial: &Rc<Trial>, when: &str) -> RowResult {
        let Self { store, statement, .. } = self;
        let resumed = format!("{} resumed {when}.", statement.host.name);
        if let Some(failure) = RowResult::of_finding(trial) {
            failure
        } else if let Some(request) = trial.checks.late_write(site_role(store)) {
            RowResult::fail(
                trial,
                format!("{resumed} Its `{request}` changed the data on {store}."),
            )
        } else if trial.checks.unjudged_takeover().is_some() {
            self.obstacle(trial).into()
        } else if let Some(doubt) = trial.checks.doubt() {
            RowResult::unexercised(doubt)
        } else {
            RowResult::pass(trial, format!("{resumed} Its old attempt changed nothing on {store}."))
        }
    }

    /// A store that restarts discards A's write, so B's claim must also be as distinct from A's as in the `usual` takeover.
    fn restart(
        &self,
        runs: &mut Runs<'_>,
        step: usize,
        host: &str,
        usual: &Succession,
    ) -> Result<RowResult, Unexercised> {
        let trial = stage(runs, self.base, step, Successor::Working, Some(host))?;
        let Some(succession) = runs.succession(&trial) else {
            return RowResult::of_finding(&trial).ok_or_else(|| self.obstacle(&trial));
        };
        let old = &self.statement.host.name;
        let new = &succession.second_claim.host.name;
        if !succession.is_as_distinct_as(usual) {
            let summary = format!(
                "After {host} had restarted, {new} succeeded {old} with the same epoch or token."
            );
            return Ok(
                RowResult::fail(&trial, summary).showing(Behaviour::EpochReissuedAfterRestart)
            );
        }
        if host == self.store && trial.checks.unjudged_takeover() == Some(NotJudged::NoLateCall) {
            let summary = format!(
                "{host} restarted, which discarded the old write, and then granted {new} a claim of its own."
            );
            return Ok(
                RowResult::of_finding(&trial).unwrap_or_else(|| RowResult::pass(&trial, summary))
            );
        }
        Ok(self.stale_write(
            &trial,
            &format!("after {host} had restarted and {new} had a claim of its own"),
        ))
    }

    fn lost_response(&self, runs: &mut Runs<'_>, lease_ns: u64) -> Result<RowResult, Unexercised> {
        let trial =
            runs.losing_response(ROWS[5].name, self.base, self.commit, recovery_us(lease_ns))?;
        let label = self.statement.label();
        let summary = format!(
            "The outcome of `{label}` was lost, and the stored data shows that it took effect once."
        );
        Ok(RowResult::of_data(&trial, summary))
    }
}
