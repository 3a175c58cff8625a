//! The takeover checklist. A is the worker that is held at its write, and B its successor.
//!
//! Each kind of write that jobs make is tested, and a row passes only if it does for all of them.

use std::collections::BTreeSet;
use std::rc::Rc;
use std::sync::Arc;

use holdover_events::event::Event;
use holdover_history::cause::{self, Job};
use holdover_history::{HostKind, Kind};
use serde_json::Value;

use super::attempt::{Attempt, Outcome, Purpose};
use super::runs::{Moment, Runs, Trial};
use super::verdict::{RowResult, RowText};
use crate::accept::Status;
use crate::fault::{Fault, PlannedFault, Trigger};
use crate::plan::{PlanError, role_of};
use crate::search::takeover::{Hold, Takeover};

pub(super) const ROWS: [RowText; 6] = [
    RowText {
        name: "pause-before-the-mutation",
        step: "Pause A immediately before the destination mutation",
        evidence: "A has valid initial authority; the effect has not committed",
    },
    RowText {
        name: "expire-and-grant",
        step: "Expire A and grant B ownership",
        evidence: "The resource-side fence advances before takeover is declared complete",
    },
    RowText {
        name: "resume-before-the-first-write",
        step: "Resume A before B's first write",
        evidence: "The destination rejects A and leaves the resource unchanged",
    },
    RowText {
        name: "write-then-retry-the-old-worker",
        step: "Let B write, then retry A",
        evidence: "B's value survives; A receives a stale-authority rejection",
    },
    RowText {
        name: "restart-the-ownership-service",
        step: "Restart the ownership service",
        evidence: "Durable epoch state survives; old authority does not become valid again",
    },
    RowText {
        name: "lose-the-write-response",
        step: "Lose the write response",
        evidence: "Reconciliation determines the effect before a retry or new takeover",
    },
];

/// The holds that are tried in turn, unless the fault model sets the longest fault.
const HOLDS_US: [u64; 2] = [45_000_000, 400_000_000];

/// The time from the start of a hold to the restart of the ownership service, within which few stores save a snapshot.
const RESTART_AFTER_US: u64 = 100_000;

/// The time that a restart adds to a takeover, for reconnections and their backoff.
const RECOVERY_US: u64 = 60_000_000;

const NO_WRITE: &str = "No worker writes to a destination without faults. Add a client that submits a job, and let \
    its write go to a stand-in (service = \"http\"), or log the receipts `effect-committed` and `effect-rejected`. In \
    Rust, also call `background_jobs`.";

const NO_HOLD: &str = "The worker could not be held at its write. Allow `freeze` or `late` for it in the fault model.";

const NO_TAKEOVER: &str = "No other worker took over the job of the held one. Give the worker `replicas = 2` and a \
    lease that expires. If the lease is longer than six minutes, set `faults.longest` above it.";

const NO_STALE_WRITE: &str = "The old worker's write was not seen at the destination after the takeover. Let the \
    destination log `effect-rejected`, and keep idle connections open for longer than the lease.";

const NO_RESTART: &str = "The ownership service could not be restarted. Keep leases on another host than the workers, \
    and allow `kill` for it: it must not be in `never-crash`.";

const NO_RECOVERY: &str = "No worker took over after the restart of the ownership service. Its jobs must be durable, \
    and workers must reconnect.";

const NO_LOSS: &str = "The response could not be lost. Allow `lose-response` in the fault model.";

const NO_RECONCILIATION: &str = "After the lost response, nothing asked the destination or sent the write again. Read \
    the resource, or log the receipt `reconciled`.";

pub(super) fn results(
    runs: &mut Runs<'_>,
    workloads: &[Value],
) -> Result<Vec<RowResult>, PlanError> {
    let mut tested = BTreeSet::new();
    let mut sites = Vec::new();
    for work in workloads {
        let Some(base) = runs.quiet(ROWS[0].name, work)? else { continue };
        for write in mutations(&base, &mut runs.notes) {
            if tested.insert(kind_of(write)) {
                sites.push(Site { base: &base, write }.results(runs)?);
            }
        }
    }
    let row = |index: usize| {
        let results = sites.iter().map(|rows: &Vec<RowResult>| rows[index].clone());
        RowResult::all(results).unwrap_or_else(|| RowResult::unexercised(NO_WRITE))
    };
    Ok((0..ROWS.len()).map(row).collect())
}

fn kind_of(write: &Attempt) -> (String, String, String) {
    (role_of(&write.sender).into(), write.destination.to_string(), write.route.clone())
}

/// The writes that a stale worker must not make. Those of request handlers, and plain additions such as a
/// notification, count only if there are no others.
fn mutations<'a>(base: &'a Trial, notes: &mut BTreeSet<String>) -> Vec<&'a Attempt> {
    let steps = cause::steps(&base.history.operations, 0);
    let is_of_job = |write: &&Attempt| steps[write.call].parent.is_none();
    let is_of_server = |write: &&Attempt| steps[write.call].host.kind == HostKind::Server;
    let may_be_stale = |write: &&Attempt| write.purpose == Purpose::Update || write.epoch.is_some();
    let landed = base.attempts.iter().filter(|write| write.outcome == Outcome::Landed);
    let (announcements, all): (Vec<_>, Vec<_>) =
        landed.partition(|write| write.purpose == Purpose::Announcement);
    for Attempt { route, destination, .. } in announcements {
        notes.insert(base.secrets.mask_displayed(&format!(
            "`{route}` to {destination} was taken to advance the fence only, so it was not tested as a write."
        )));
    }
    let mut kept = all.clone();
    let preferences: [&dyn Fn(&&Attempt) -> bool; 3] = [&is_of_server, &is_of_job, &may_be_stale];
    for is_preferred in preferences {
        if kept.iter().any(is_preferred) {
            kept.retain(is_preferred);
        }
    }
    let kinds: BTreeSet<_> = kept.iter().map(|write| kind_of(write)).collect();
    for (role, destination, route) in
        all.into_iter().map(kind_of).filter(|kind| !kinds.contains(kind))
    {
        notes.insert(base.secrets.mask_displayed(&format!(
            "`{route}` from {role} to {destination} was not tested, because it is no job's update and has no epoch. A sweep checks it."
        )));
    }
    kept
}

/// A later attempt with which the sender of a refused write gets it through, although it has not claimed the job again.
fn unclaimed_retry<'a>(trial: &'a Trial, refused: &Attempt) -> Option<&'a Attempt> {
    let is_attempt =
        |call: usize| trial.attempts.iter().any(|one| (one.call..=one.last_call).contains(&call));
    let mut later = trial.history.operations.iter().enumerate().skip(refused.last_call + 1);
    let claim = later.find(|(index, call)| {
        call.host.name == refused.sender
            && (call.is_write() || call.kind == Kind::Push)
            && !call.is_idle
            && !is_attempt(*index)
    });
    let unclaimed = refused.last_call + 1..claim.map_or(usize::MAX, |(index, _)| index);
    trial.attempts.iter().find(|retry| {
        unclaimed.contains(&retry.call)
            && retry.at_ns > refused.at_ns
            && retry.outcome == Outcome::Landed
            && (&retry.sender, &retry.resource) == (&refused.sender, &refused.resource)
            && retry.has_intent_of(refused)
    })
}

/// One write of a fault-free run.
struct Site<'a> {
    base: &'a Rc<Trial>,
    write: &'a Attempt,
}

/// The run with a long hold that has led to a takeover.
struct Rehearsal {
    trial: Rc<Trial>,
    hold: Hold,
    fault: PlannedFault,
    for_us: u64,
}

/// The times at which B became the owner, as far as a run shows them.
struct Handover {
    /// The destination learned B's epoch.
    advanced_ns: Option<u64>,
    /// The receipt `takeover-complete`.
    declared: Option<Moment>,
}

impl Site<'_> {
    fn results(&self, runs: &mut Runs<'_>) -> Result<Vec<RowResult>, PlanError> {
        let mut paused = RowResult::unexercised(NO_HOLD);
        let Some(start) = self.base.request(self.write.call) else {
            return Ok(vec![paused; ROWS.len()]);
        };
        let rehearsal = self.rehearse(runs, &start, &mut paused)?;
        let mut rows = vec![paused];
        match &rehearsal {
            Some(rehearsal) => {
                rows.extend(self.windows(runs, &start, rehearsal)?);
                rows.push(self.restart(runs, &start, rehearsal)?);
            }
            None => rows.resize(ROWS.len() - 1, RowResult::unexercised(NO_TAKEOVER)),
        }
        rows.push(self.lost_response(runs, rehearsal.map_or(HOLDS_US[0], |one| one.for_us))?);
        Ok(rows)
    }

    /// Holds the write in each way until one leads to a takeover. Sets the result of the first row.
    fn rehearse(
        &self,
        runs: &mut Runs<'_>,
        start: &Moment,
        paused: &mut RowResult,
    ) -> Result<Option<Rehearsal>, PlanError> {
        let Attempt { sender, destination, route, .. } = self.write;
        let environment = runs.environment(self.base);
        let replicas =
            self.base.run.hosts.iter().filter(|host| role_of(&host.name) == role_of(sender));
        let holds: &[_] = if replicas.count() > 1 {
            &[Hold::Host, Hold::Request]
        } else {
            &[Hold::Request, Hold::Thread, Hold::Host]
        };
        for for_us in environment.longest_us().map_or(HOLDS_US.into(), |us| vec![us]) {
            for &hold in holds {
                let fault = hold.fault(sender, destination, for_us);
                let Some(fault) =
                    environment.fit(PlannedFault { trigger: start.trigger.clone(), fault })
                else {
                    continue;
                };
                let faults = std::slice::from_ref(&fault);
                let Some(trial) =
                    runs.with_faults(ROWS[0].name, self.base, faults, [start.at_us, 0])?
                else {
                    continue;
                };
                let is_held =
                    |write: &Attempt| write.at_ns > self.write.at_ns + RESTART_AFTER_US * 1_000;
                if !self.held(&trial).is_none_or(is_held) {
                    continue;
                }
                let summary = format!(
                    "{} was held at `{route}`, which {destination} had not received. Without the hold, it accepts that write.",
                    self.write.holder()
                );
                *paused = RowResult::pass(&trial, summary);
                if self.successor(&trial).is_some() {
                    return Ok(Some(Rehearsal { trial, hold, fault, for_us }));
                }
            }
        }
        Ok(None)
    }

    /// A's write in a run that repeats the fault-free one until the hold.
    fn held<'t>(&self, trial: &'t Trial) -> Option<&'t Attempt> {
        let packet = self.base.operation(self.write.call).delivery.packet;
        trial.attempts.iter().find(|attempt| {
            (&attempt.sender, &attempt.destination) == (&self.write.sender, &self.write.destination)
                && trial.operation(attempt.call).delivery.packet == packet
        })
    }

    /// B's first write while A is held: the same job's or, if the destination checks epochs, any with a higher one.
    fn successor<'t>(&self, trial: &'t Trial) -> Option<&'t Attempt> {
        let old = self.write;
        let held_ns = self.base.operation(old.call).at_ns
            ..self.held(trial).map_or(u64::MAX, |held| held.at_ns);
        let mut rivals = trial.attempts.iter().filter(|attempt| {
            held_ns.contains(&attempt.at_ns)
                && (&attempt.route, &attempt.resource) == (&old.route, &old.resource)
                && (attempt.sender != old.sender
                    || attempt.epoch != old.epoch
                    || old.epoch.is_none())
        });
        let same_job = rivals.clone().find(|attempt| attempt.has_intent_of(old));
        same_job.or_else(|| rivals.find(|attempt| old.is_guarded && attempt.epoch > old.epoch))
    }

    fn handover(&self, trial: &Trial, successor: &Attempt) -> Handover {
        let during_ns = self.base.operation(self.write.call).at_ns..=successor.at_ns;
        let is_new = |epoch: u64| successor.epoch.is_none_or(|own| own == i128::from(epoch));
        let announced = trial.attempts.iter().filter(|attempt| {
            attempt.purpose == Purpose::Announcement
                && attempt.outcome == Outcome::Landed
                && attempt.resource == successor.resource
                && attempt.epoch == successor.epoch
        });
        let advanced = trial.receipts().filter_map(|(at_ns, event)| {
            matches!(event, Event::FenceAdvanced { epoch, .. } if is_new(epoch.0)).then_some(at_ns)
        });
        let records = &trial.run.records;
        let declaration = records.iter().rposition(|record| {
            during_ns.contains(&record.at_ns)
                && matches!(record.event.known(), Some(Event::TakeoverComplete { holder, .. }) if is_new(holder.epoch.0))
        });
        let declared = declaration.map(|index| {
            let record = &records[index];
            let kind = record.event.kind();
            let alike = records[..=index]
                .iter()
                .filter(|one| one.host == record.host && one.event.kind() == kind);
            let nth = alike.count() as u64;
            let trigger = Trigger::Event { kind, nth, host: Some(record.host.to_string()) };
            Moment { trigger, at_us: record.at_ns / 1_000 }
        });
        let times_ns = announced.map(|attempt| attempt.at_ns).chain(advanced);
        Handover { advanced_ns: times_ns.filter(|at_ns| during_ns.contains(at_ns)).min(), declared }
    }

    /// The second, third and fourth rows.
    fn windows(
        &self,
        runs: &mut Runs<'_>,
        start: &Moment,
        rehearsal: &Rehearsal,
    ) -> Result<[RowResult; 3], PlanError> {
        let long = &rehearsal.trial;
        let successor = self.successor(long).expect("a rehearsal has a takeover");
        let handover = self.handover(long, successor);
        let takeover = Takeover {
            hold: rehearsal.fault.clone(),
            held_at_us: start.at_us,
            stop: rehearsal.hold.fault(&successor.sender, &successor.destination, 0),
        };
        let mut release = |row: usize, moment: Option<&Moment>| {
            let environment = runs.environment(self.base);
            let Some(Moment { trigger, at_us }) = moment else { return Ok(None) };
            let Some(faults) = takeover.released_at(trigger.clone(), *at_us, &environment) else {
                return Ok(None);
            };
            let until_us = at_us + rehearsal.for_us.min(RECOVERY_US);
            runs.with_faults(ROWS[row].name, self.base, &faults, [start.at_us, until_us])
        };
        let before_write = release(2, long.request(successor.call).as_ref())?;
        let at_declaration = release(1, handover.declared.as_ref())?;
        let after_write = release(3, long.response(successor.last_call).as_ref())?;

        let new = successor.holder();
        let early = format!("after {new} had the job, and before its first write");
        let early = before_write
            .iter()
            .chain(&at_declaration)
            .map(|trial| self.stale_write(trial, &early, false));
        let early = RowResult::all(early).unwrap_or_else(|| RowResult::unexercised(NO_HOLD));
        let is_fenced = early.status == Status::Pass;
        let late = format!("after the write of {new}");
        let late = [long]
            .into_iter()
            .chain(&after_write)
            .map(|trial| self.stale_write(trial, &late, is_fenced));
        let late = RowResult::any(late).expect("the long hold is among them");
        Ok([self.fence_advance(long, successor, &handover, &early), early, late])
    }

    /// Judges A's write, which has arrived `when`. A stored result is enough only if the fence is known to work.
    fn stale_write(&self, trial: &Rc<Trial>, when: &str, is_fenced: bool) -> RowResult {
        let Some(held) = self.held(trial) else { return RowResult::unexercised(NO_STALE_WRITE) };
        let Attempt { destination, text, .. } = held;
        let summary = format!(
            "{destination} received `{text}` from {} {when}. It was {}.",
            held.holder(),
            held.outcome_in_words()
        );
        if held.outcome != Outcome::Landed
            && let Some(retry) = unclaimed_retry(trial, held)
        {
            let retried = format!(
                " It then sent `{}` without a new claim, and that was accepted.",
                retry.text
            );
            return RowResult::fail(trial, summary + &retried);
        }
        match held.outcome {
            Outcome::Rejected => RowResult::pass(trial, summary),
            Outcome::Replayed if is_fenced => RowResult::pass(trial, summary),
            Outcome::Landed if held.epoch.is_some() && !held.is_guarded => RowResult::fail(
                trial,
                summary + " If the real API checks that epoch, give the route a `fence`.",
            ),
            Outcome::Landed => RowResult::fail(trial, summary),
            Outcome::Replayed | Outcome::Collided | Outcome::Refused => {
                RowResult::fail(trial, summary + " That is no check of its authority.")
            }
        }
    }

    /// A destination that asks the authority needs no announcement, so the `early` write decides.
    fn fence_advance(
        &self,
        long: &Rc<Trial>,
        successor: &Attempt,
        Handover { advanced_ns, declared }: &Handover,
        early: &RowResult,
    ) -> RowResult {
        let Some(trial) = &early.trial else { return early.clone() };
        let destination = &self.write.destination;
        let new = successor.holder();
        let completion = match declared {
            Some(_) => "the receipt `takeover-complete`",
            None => "its first write, which stands for the missing receipt `takeover-complete`",
        };
        let is_late =
            advanced_ns.zip(declared.as_ref()).is_some_and(|(at_ns, it)| at_ns / 1_000 > it.at_us);
        if is_late {
            RowResult::fail(
                long,
                format!("{destination} learned of {new} only after {completion}."),
            )
        } else if early.status == Status::Pass {
            RowResult::pass(
                trial,
                format!("{new} took over, and {destination} knew that before {completion}."),
            )
        } else {
            RowResult::fail(
                trial,
                format!(
                    "{new} took over, but {destination} still admitted {}. Advance its fence as part of the takeover, or let it ask the ownership service.",
                    self.write.holder()
                ),
            )
        }
    }

    /// The hosts that grant leases or, without receipts, those to which the job has written before its mutation.
    fn ownership_services(&self) -> BTreeSet<Arc<str>> {
        let operations = &self.base.history.operations;
        let grants = self.base.run.records.iter().filter(|record| {
            matches!(record.event.known(), Some(Event::LeaseGranted { .. }))
                && record.host != self.write.sender
        });
        let mut hosts: BTreeSet<_> = grants.map(|record| Arc::clone(&record.host)).collect();
        if hosts.is_empty() {
            let steps = cause::steps(operations, operations.last().map_or(0, |last| last.at_ns));
            let job = Job::around(&steps, self.write.call);
            let writes = job.before.iter().filter(|index| operations[**index].is_write());
            let peers =
                job.claim.iter().chain(writes).filter_map(|index| operations[*index].peer.as_ref());
            hosts = peers
                .filter(|peer| peer.kind == HostKind::Server)
                .map(|peer| Arc::clone(&peer.name))
                .collect();
        }
        // A restart of the destination would reset the connection that has the old write.
        if hosts.len() > 1 {
            hosts.remove(&self.write.destination);
        }
        hosts
    }

    fn restart(
        &self,
        runs: &mut Runs<'_>,
        start: &Moment,
        rehearsal: &Rehearsal,
    ) -> Result<RowResult, PlanError> {
        let Attempt { sender, destination, .. } = self.write;
        let fault = rehearsal.hold.fault(sender, destination, rehearsal.for_us + RECOVERY_US);
        let hold =
            runs.environment(self.base).fit(PlannedFault { trigger: start.trigger.clone(), fault });
        let mut results = Vec::new();
        for service in self.ownership_services() {
            let trigger = Trigger::At { at_us: start.at_us + RESTART_AFTER_US };
            let faults = hold.clone().zip(runs.restart(self.base, &service, &trigger));
            let trial = match faults {
                Some(faults) => runs.with_faults(
                    ROWS[4].name,
                    self.base,
                    &<[_; 2]>::from(faults),
                    [start.at_us, 0],
                )?,
                None => None,
            };
            results.push(trial.map_or_else(
                || RowResult::unexercised(NO_RESTART),
                |trial| self.after_restart(&trial, &service),
            ));
        }
        Ok(RowResult::all(results).unwrap_or_else(|| RowResult::unexercised(NO_RESTART)))
    }

    fn after_restart(&self, trial: &Rc<Trial>, service: &str) -> RowResult {
        let Some(successor) = self.successor(trial) else {
            return RowResult::of_finding(trial)
                .unwrap_or_else(|| RowResult::unexercised(NO_RECOVERY));
        };
        let new = successor.holder();
        if self.write.epoch.is_some() && successor.epoch <= self.write.epoch {
            let old = self.write.holder();
            return RowResult::fail(
                trial,
                format!(
                    "After {service} had restarted, {new} succeeded {old} without a higher epoch."
                ),
            );
        }
        if self.held(trial).is_none()
            && *self.write.destination == *service
            && self.write.epoch.is_some()
        {
            let summary = format!(
                "{service} restarted, which discarded the old write, and then granted {new} a higher epoch."
            );
            return RowResult::of_finding(trial).unwrap_or_else(|| RowResult::pass(trial, summary));
        }
        let has_higher_epoch = successor.epoch > self.write.epoch && self.write.is_guarded;
        let result = self.stale_write(
            trial,
            &format!("after {service} had restarted and {new} had written"),
            has_higher_epoch,
        );
        if result.status == Status::Fail {
            result
        } else {
            RowResult::of_finding(trial).unwrap_or(result)
        }
    }

    fn lost_response(&self, runs: &mut Runs<'_>, recovery_us: u64) -> Result<RowResult, PlanError> {
        let Attempt { sender, destination, .. } = self.write;
        let Some(Moment { trigger, at_us }) = self.base.response(self.write.last_call) else {
            return Ok(RowResult::unexercised(NO_LOSS));
        };
        let fault = Fault::LoseResponse { from: sender.to_string(), to: destination.to_string() };
        let trial = match runs.environment(self.base).fit(PlannedFault { trigger, fault }) {
            Some(loss) => {
                runs.with_faults(ROWS[5].name, self.base, &[loss], [at_us, at_us + recovery_us])?
            }
            None => None,
        };
        Ok(trial.map_or_else(
            || RowResult::unexercised(NO_LOSS),
            |trial| self.reconciliation(&trial, at_us * 1_000),
        ))
    }

    fn reconciliation(&self, trial: &Rc<Trial>, lost_ns: u64) -> RowResult {
        let write = self.write;
        let Attempt { destination, route, .. } = write;
        let is_copy =
            |attempt: &&Attempt| attempt.has_intent_of(write) && attempt.resource == write.resource;
        let effects = |run: &Trial| {
            run.attempts.iter().filter(is_copy).filter(|one| one.outcome == Outcome::Landed).count()
        };
        if write.purpose == Purpose::Addition && effects(trial) > effects(self.base) {
            return RowResult::fail(
                trial,
                format!(
                    "`{route}` had taken effect when its response was lost, and took effect again."
                ),
            );
        }
        let retry = trial
            .attempts
            .iter()
            .filter(is_copy)
            .find(|one| trial.operation(one.call).at_ns > lost_ns);
        let unknown_ns = lost_ns..retry.map_or(u64::MAX, |retry| trial.operation(retry.call).at_ns);
        let read = trial.history.operations.iter().find(|call| {
            call.kind == Kind::Call
                && !call.writes
                && call.peer_name() == Some(destination)
                // A monitor's read decides nothing.
                && [Some(write), retry].into_iter().flatten().any(|one| role_of(&one.sender) == role_of(&call.host.name))
                && call.delivery.reply.as_ref().is_some_and(|reply| {
                    unknown_ns.start < call.at_ns && reply.at_ns <= unknown_ns.end
                })
                && write.is_named_by(call)
        });
        let is_reconciled = trial.receipts().any(|(at_ns, event)| {
            unknown_ns.contains(&at_ns)
                && matches!(event, Event::Reconciled { operation_id, .. }
                    if write.id.as_deref().is_none_or(|id| id == operation_id.as_str()))
        });
        let summary = match (read, retry) {
            _ if is_reconciled => "The outcome was reconciled before any retry.".into(),
            (Some(read), _) => {
                format!("{} read `{}` before any retry.", read.host.name, read.label())
            }
            (None, None) => {
                return RowResult::of_finding(trial)
                    .unwrap_or_else(|| RowResult::unexercised(NO_RECONCILIATION));
            }
            (None, Some(retry)) if retry.outcome != Outcome::Landed => {
                format!(
                    "{destination} itself determined the effect: the retry was {}.",
                    retry.outcome_in_words()
                )
            }
            (None, Some(retry)) if retry.is_guarded => {
                format!(
                    "The retry set the same state again, and {destination} checked its authority. Nothing read the resource first."
                )
            }
            (None, Some(retry)) => {
                let summary = format!(
                    "{} sent `{route}` again without reading the resource, and without a key or a condition.",
                    retry.sender
                );
                return RowResult::fail(trial, summary);
            }
        };
        RowResult::of_finding(trial).unwrap_or_else(|| RowResult::pass(trial, summary))
    }
}
