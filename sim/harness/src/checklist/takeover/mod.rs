//! The takeover checklist. A is the worker that is held at its write, and B its successor.
//!
//! Each kind of write that jobs make is tested, and a row passes only if it does for all of them.

mod conduct;
mod jobs;

use std::collections::BTreeSet;
use std::rc::Rc;

use holdover_events::event::Event;
use holdover_events::invariant::InvariantId;
use holdover_history::cause;
use holdover_history::{HostKind, Kind, Operation};
use serde_json::Value;

use super::attempt::{Attempt, Outcome, Purpose, Source};
use super::authority::{Authority, RESTART_AFTER_US};
use super::behaviour::Behaviour;
use super::hold::{Way, has_replica};
use super::runs::{Moment, RECOVERY_US, Runs, Trial, Unexercised};
use super::verdict::{RowResult, RowText, refutations};
use crate::checklist::status::Status;
use crate::fault::{Microseconds, PlannedFault, Successor, Trigger};
use crate::interface::Setting;
use crate::plan::{PlanError, role_of};
use crate::search::takeover::{Hold, Takeover};
use jobs::Jobs;

pub(crate) const ROWS: [RowText; 6] = [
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

const NO_WINDOW: &str =
    "The old worker could not be released between the takeover and its successor's first write.";

const NO_RECONCILIATION: &str = "After the lost response, nothing asked the destination or sent the write again. Read \
    the resource, or log the receipt `reconciled`.";

pub(crate) fn results(
    runs: &mut Runs<'_>,
    workloads: &[Value],
) -> Result<Vec<RowResult>, PlanError> {
    let mut tested = BTreeSet::new();
    let mut sites = Vec::new();
    let mut proven = None;
    let mut failures = Vec::new();
    for work in workloads {
        let Some(base) = runs.quiet(ROWS[0].name, work)? else { continue };
        let jobs = Jobs::of(runs, &base);
        for write in mutations(&base, &mut runs.notes) {
            if tested.insert(kind_of(write)) {
                let is_staged = jobs.has_successor_at(write.call);
                sites.push(Site { base: &base, write, is_staged }.results(runs, &mut proven));
            }
        }
        if base.attempts.iter().any(|attempt| attempt.is_presumed) {
            failures.extend(refutations(runs, |runs| jobs.stored_writes(runs)));
        } else {
            sites.extend(jobs.stored_writes(runs));
        }
        failures.extend(jobs.stale_effects(runs));
    }
    let row = |index: usize| {
        let results = sites.iter().map(|rows: &Vec<RowResult>| rows[index].clone());
        let failures = failures.iter().filter(|(row, _)| *row == index);
        RowResult::all(results.chain(failures.map(|(_, failure)| failure.clone())))
            .unwrap_or_else(|| runs.no_write().into())
    };
    Ok((0..ROWS.len()).map(row).collect())
}

/// The time that a run leaves for a takeover after a lost response.
fn recovery_us(lease_ns: u64) -> u64 {
    (lease_ns / 1_000 * 3 / 2).clamp(HOLDS_US[0], HOLDS_US[1])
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
    for Attempt { destination, .. } in kept.iter().filter(|write| write.source == Source::Status) {
        notes.insert(format!("{destination} logs no receipts, so the status of each response tells whether it accepted a write."));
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

fn unknown_effect(trial: &Trial, repeated: &Attempt) -> Unexercised {
    Unexercised(trial.secrets.mask_displayed(&repeated.unknown_effect()))
}

/// One write of a fault-free run.
struct Site<'a> {
    base: &'a Rc<Trial>,
    write: &'a Attempt,
    /// Whether a staged takeover finds a successor there.
    is_staged: bool,
}

/// The run with a long hold that has led to a takeover.
struct Rehearsal {
    trial: Rc<Trial>,
    way: Way,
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
    /// `proven` is the way that has exercised the rows of an earlier write.
    fn results(&self, runs: &mut Runs<'_>, proven: &mut Option<Way>) -> Vec<RowResult> {
        let start = match self.base.request(self.write.call) {
            Ok(start) => start,
            Err(reason) => return vec![reason.into(); ROWS.len()],
        };
        self.note_condition();
        let (mut rows, for_us) = self.takeovers(runs, &start, proven);
        let is_guarded = self.checks_authority(&rows[3]);
        rows.push(self.lost_response(runs, for_us, is_guarded).unwrap_or_else(Into::into));
        rows
    }

    /// Holds the write in each way, until the destination has judged it in every window. Returns the first five rows,
    /// and the length of a hold that outlasts the lease.
    fn takeovers(
        &self,
        runs: &mut Runs<'_>,
        start: &Moment,
        proven: &mut Option<Way>,
    ) -> (Vec<RowResult>, u64) {
        let mut ways = Way::all(self.base, self.write);
        ways.sort_by_key(|way| Some(*way) != *proven);
        let mut pauses = Vec::new();
        let mut later_rows: [Vec<RowResult>; 4] = Default::default();
        let mut obstacle = None;
        let mut lease_us = None;
        if let Some((rows, for_us)) = self.staged(runs, start) {
            if rows.iter().all(|row| row.status != Status::NotExercised) {
                return (rows, for_us);
            }
            pauses.push(rows[0].clone());
            later_rows = std::array::from_fn(|row| vec![rows[row + 1].clone()]);
        }
        for for_us in
            runs.environment(self.base).longest_us().map_or(HOLDS_US.into(), |us| vec![us])
        {
            let mut fruitless = Vec::new();
            let mut is_host_replaced = false;
            for &way in &ways {
                if fruitless.contains(&way.subject())
                    || is_host_replaced && way.subject() != Hold::Host
                {
                    continue;
                }
                let pause = self.pause(runs, start, way, for_us).unwrap_or_else(Into::into);
                pauses.push(pause.clone());
                let Some(trial) = pause.trial else { continue };
                if self.successor(&trial).is_none() {
                    fruitless.push(way.subject());
                    if lease_us.is_none() {
                        obstacle = Some(self.no_takeover(runs, &trial, for_us));
                    }
                    continue;
                }
                lease_us = Some(for_us);
                is_host_replaced |= way.subject() == Hold::Host;
                if self.held(&trial).is_none() && trial.run.finding.is_none() {
                    obstacle = Some(self.no_stale_write(&trial));
                    continue;
                }
                let rehearsal = Rehearsal { trial, way, for_us };
                let results = self.later_rows(runs, start, &rehearsal);
                for (row, result) in later_rows.iter_mut().zip(results) {
                    row.push(result);
                }
                if later_rows
                    .iter()
                    .all(|row| row.iter().any(|result| result.status != Status::NotExercised))
                {
                    *proven = Some(way);
                    break;
                }
            }
            if lease_us.is_some() {
                break;
            }
        }
        // The last hold has shown the most, and the first obstacle is the plainest.
        let last = pauses.iter().rfind(|pause| pause.status == Status::Pass);
        let pause = last.unwrap_or(&pauses[0]).clone();
        let unexercised = obstacle.map_or_else(|| pause.clone(), Into::into);
        let later_rows =
            later_rows.map(|row| RowResult::any(row).unwrap_or_else(|| unexercised.clone()));
        ([pause].into_iter().chain(later_rows).collect(), lease_us.unwrap_or(HOLDS_US[0]))
    }

    /// Like [`takeovers`](Self::takeovers), in the way of a sweep alone. `None` if that shows no stale write.
    fn staged(&self, runs: &mut Runs<'_>, start: &Moment) -> Option<(Vec<RowResult>, u64)> {
        if !self.is_staged {
            return None;
        }
        let way = Way::Staged(Successor::Finished);
        let pause = self.pause(runs, start, way, 0).ok()?;
        let trial = pause.trial.clone()?;
        self.held(&trial)?;
        let for_us = recovery_us(self.successor(&trial)?.at_ns.saturating_sub(self.write.at_ns));
        let later = self.later_rows(runs, start, &Rehearsal { trial, way, for_us });
        Some(([pause].into_iter().chain(later).collect(), for_us))
    }

    /// The rows from the second to the fifth.
    fn later_rows(
        &self,
        runs: &mut Runs<'_>,
        start: &Moment,
        rehearsal: &Rehearsal,
    ) -> [RowResult; 4] {
        let [advance, early, late] = self.windows(runs, start, rehearsal);
        let restart = self.restart(runs, start, rehearsal, self.checks_authority(&late));
        [advance, early, late, restart]
    }

    /// Whether the destination checks the write's authority. A stand-in declares that, and for any other the fourth
    /// row tells.
    fn checks_authority(&self, late: &RowResult) -> bool {
        if self.write.source == Source::StandIn || late.status == Status::NotExercised {
            self.write.is_guarded
        } else {
            late.status == Status::Pass
        }
    }

    fn hold(&self, runs: &Runs<'_>, start: &Moment, way: Way, for_us: u64) -> Vec<PlannedFault> {
        let pause =
            PlannedFault { trigger: start.trigger.clone(), fault: way.fault(self.write, for_us) };
        way.completed(vec![pause], &runs.environment(self.base))
    }

    /// The first row.
    fn pause(
        &self,
        runs: &mut Runs<'_>,
        start: &Moment,
        way: Way,
        for_us: u64,
    ) -> Result<RowResult, Unexercised> {
        let Attempt { destination, route, .. } = self.write;
        let faults = self.hold(runs, start, way, for_us);
        let trial = runs.with_faults(ROWS[0].name, self.base, &faults, [start.at_us, 0])?;
        if self
            .held(&trial)
            .is_some_and(|held| held.at_ns <= self.write.at_ns + RESTART_AFTER_US * 1_000)
        {
            return Err(Unexercised(format!(
                "The fault `{}` did not keep the write from {destination}.",
                faults[0].fault
            )));
        }
        let summary = format!(
            "{} was held at `{route}`, which {destination} had not received. Without the hold, it accepts that write.",
            self.write.holder()
        );
        Ok(RowResult::pass(&trial, summary))
    }

    fn no_takeover(&self, runs: &Runs<'_>, trial: &Trial, for_us: u64) -> Unexercised {
        let Attempt { sender, route, .. } = self.write;
        let replica = match (has_replica(self.base, sender), runs.interface().is_file()) {
            (true, _) => "",
            (false, true) => " Give the worker `replicas = 2`.",
            (false, false) => " Add a second worker.",
        };
        let reason = format!(
            "No successor sent `{route}` while {sender} was held for {}.{replica} The lease must expire, and its job be offered again. If that takes longer, raise {}.",
            Microseconds(for_us),
            runs.interface().name_of(Setting::LongestFault)
        );
        trial.lacks("a takeover", &reason)
    }

    /// Says how far A's write has got, in a run that shows no outcome for it.
    fn no_stale_write(&self, trial: &Trial) -> Unexercised {
        let Attempt { sender, destination, route, .. } = self.write;
        let call = self.held_call(trial).map(|call| &trial.operation(call).delivery);
        let fate = match call {
            Some(call) if call.served.is_some() => format!(
                "{destination} responded, but no receipt tells the outcome. Log `effect-committed`, `effect-rejected` or `effect-replayed` for every write"
            ),
            Some(call) if call.arrived_ns.is_some() => format!(
                "{destination} never responded, as happens if either end has closed the connection"
            ),
            _ => format!("the request never reached {destination}"),
        };
        trial.lacks(
            "an outcome of the old write",
            &format!("{sender} was held at `{route}` until after the takeover. Then {fate}."),
        )
    }

    /// A's call in a run that repeats the fault-free one until the hold.
    fn held_call(&self, trial: &Trial) -> Option<usize> {
        let own = self.base.operation(self.write.call);
        let is_in_packet = |call: &Operation| {
            (&call.host.name, call.peer_name(), call.delivery.packet)
                == (&own.host.name, own.peer_name(), own.delivery.packet)
                && call.kind == own.kind
        };
        let place = self.base.history.operations[..self.write.call]
            .iter()
            .filter(|call| is_in_packet(call))
            .count();
        let mut calls =
            trial.history.operations.iter().enumerate().filter(|(_, call)| is_in_packet(call));
        calls.nth(place).map(|(index, _)| index)
    }

    fn held<'t>(&self, trial: &'t Trial) -> Option<&'t Attempt> {
        let call = self.held_call(trial)?;
        trial.attempts.iter().find(|attempt| attempt.call == call)
    }

    /// B's first write while A is held: the same job's or, if the destination checks epochs, any with a higher one.
    fn successor<'t>(&self, trial: &'t Trial) -> Option<&'t Attempt> {
        let old = self.write;
        let arrived_ns = || trial.operation(self.held_call(trial)?).delivery.arrived_ns;
        let released_ns = self.held(trial).map(|held| held.at_ns).or_else(arrived_ns);
        let held_ns = self.base.operation(old.call).at_ns..released_ns.unwrap_or(u64::MAX);
        // A status does not rule out an epoch under another name, with which this would be a mere retry.
        let may_succeed_itself = old.epoch.is_none()
            && (old.source == Source::StandIn
                || !old.is_opaque && !has_replica(self.base, &old.sender));
        let mut rivals = trial.attempts.iter().filter(|attempt| {
            held_ns.contains(&attempt.at_ns)
                && (&attempt.route, &attempt.resource) == (&old.route, &old.resource)
                && (attempt.sender != old.sender
                    || attempt.epoch != old.epoch
                    || may_succeed_itself)
// One path may serve all resources.
&& (old.source != Source::Status || !attempt.values.is_disjoint(&old.values))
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
    ) -> [RowResult; 3] {
        let long = &rehearsal.trial;
        let successor = self.successor(long).expect("a rehearsal has a takeover");
        let handover = self.handover(long, successor);
        let Rehearsal { way, for_us, .. } = *rehearsal;

        let takeover = Takeover {
            hold: self.hold(runs, start, way, for_us).remove(0),
            held_at_us: start.at_us,
            stop: way.fault(successor, 0),
        };
        let mut release = |row: usize, Moment { trigger, at_us }| {
            if let Way::Staged(_) = way {
                let progress = if row == 3 { Successor::Finished } else { Successor::Working };
                let faults = self.hold(runs, start, Way::Staged(progress), 0);
                return runs.with_faults(ROWS[row].name, self.base, &faults, [start.at_us, 0]);
            }
            let environment = runs.environment(self.base);
            let faults = takeover.released_at(trigger, at_us, &environment).ok_or_else(|| {
                Unexercised(format!(
                    "The fault model does not allow holding the successor, {}.",
                    successor.sender
                ))
            })?;
            let faults = way.completed(faults, &environment);
            runs.with_faults(
                ROWS[row].name,
                self.base,
                &faults,
                [start.at_us, at_us + for_us.min(RECOVERY_US)],
            )
        };
        let before_write = long.request(successor.call).and_then(|moment| release(2, moment));
        let at_declaration = handover.declared.clone().map(|moment| release(1, moment));
        let after_write = long.response(successor.last_call).and_then(|moment| release(3, moment));

        let new = successor.holder();
        let early = [before_write].into_iter().chain(at_declaration).map(|trial| match trial {
            Ok(trial) => self.early_write(&trial, &new),
            Err(reason) => reason.into(),
        });
        let early = RowResult::all(early).expect("the release before the write is among them");
        let is_fenced = early.status == Status::Pass;
        let late = format!("after the write of {new}");
        let late = [long]
            .into_iter()
            .chain(after_write.iter().filter(|trial| !Rc::ptr_eq(trial, long)))
            .map(|trial| self.stale_write(trial, &late, is_fenced));
        let late = RowResult::any(late).expect("the long hold is among them");
        self.note_takeover(long, successor, &handover, &early, &late);
        [self.fence_advance(long, successor, &handover, &early), early, late]
    }

    /// Judges a run in which A's write should precede B's. B's own write would have told the destination its epoch.
    fn early_write(&self, trial: &Rc<Trial>, new: &str) -> RowResult {
        if self.held(trial).is_some() && self.successor(trial).is_some() {
            return RowResult::unexercised(NO_WINDOW);
        }
        self.stale_write(
            trial,
            &format!("after {new} had the job, and before its first write"),
            false,
        )
    }

    /// Judges A's write, which has arrived `when`. A stored result is enough only if the fence is known to work.
    fn stale_write(&self, trial: &Rc<Trial>, when: &str, is_fenced: bool) -> RowResult {
        let Some(held) = self.held(trial) else { return self.no_stale_write(trial).into() };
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
            return RowResult::fail(trial, summary + &retried).showing(Behaviour::TokenReadBack);
        }
        match held.outcome {
            Outcome::Rejected => RowResult::pass(trial, summary),
            Outcome::Landed if is_fenced && held.may_be_replay => {
                unknown_effect(trial, held).into()
            }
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

    /// The fifth row. `is_fenced` if the destination rejects A without a restart.
    fn restart(
        &self,
        runs: &mut Runs<'_>,
        start: &Moment,
        rehearsal: &Rehearsal,
        is_fenced: bool,
    ) -> RowResult {
        let Rehearsal { trial: long, way, for_us } = rehearsal;
        let successor = self.successor(long).expect("a rehearsal has a takeover");
        let held_us = (for_us + RECOVERY_US)
            .min(runs.environment(self.base).longest_us().unwrap_or(u64::MAX));
        Authority::find(self.base, self.write, long, successor).restarts(runs, |runs, host| {
            let mut faults = self.hold(runs, start, *way, held_us);
            let trigger = Trigger::At { at_us: start.at_us + RESTART_AFTER_US };
            faults.push(runs.restart(self.base, host, trigger));
            let trial = runs.with_faults(ROWS[4].name, self.base, &faults, [start.at_us, 0])?;
            Ok(self.after_restart(&trial, host, is_fenced))
        })
    }

    fn after_restart(&self, trial: &Rc<Trial>, service: &str, is_fenced: bool) -> RowResult {
        let broken = trial.broken_rule().map(|rule| {
            let row = RowResult::fail(
                trial,
                format!("After {service} has restarted, the run breaks {rule}."),
            );
            // That rule ends the run at the grant, before the successor's write shows its epoch.
            if trial.breaks(InvariantId::EpochMonotonic.as_str()) {
                row.showing(Behaviour::EpochReissuedAfterRestart)
            } else {
                row
            }
        });
        let Some(successor) = self.successor(trial) else {
            return broken.unwrap_or_else(|| RowResult::unexercised(format!(
                "No worker took over after the restart of {service}. Its jobs must be durable, and workers must reconnect."
            )));
        };
        let new = successor.holder();
        if self.write.epoch.is_some() && successor.epoch <= self.write.epoch {
            let old = self.write.holder();
            return RowResult::fail(
                trial,
                format!(
                    "After {service} had restarted, {new} succeeded {old} without a higher epoch."
                ),
            )
            .showing(Behaviour::EpochReissuedAfterRestart);
        }
        if self.held(trial).is_none()
            && *self.write.destination == *service
            && self.write.epoch.is_some()
        {
            let summary = format!(
                "{service} restarted, which discarded the old write, and then granted {new} a higher epoch."
            );
            return broken.unwrap_or_else(|| RowResult::pass(trial, summary));
        }
        let result = self.stale_write(
            trial,
            &format!("after {service} had restarted and {new} had written"),
            is_fenced && successor.epoch > self.write.epoch,
        );
        if result.status == Status::Fail { result } else { broken.unwrap_or(result) }
    }

    fn lost_response(
        &self,
        runs: &mut Runs<'_>,
        recovery_us: u64,
        is_guarded: bool,
    ) -> Result<RowResult, Unexercised> {
        let call = self.write.last_call;
        let Moment { at_us, .. } = self.base.response(call)?;
        let trial = runs.losing_response(ROWS[5].name, self.base, call, recovery_us)?;
        self.note_recovery(&trial, at_us * 1_000);
        Ok(self
            .repeated_effect(&trial)
            .unwrap_or_else(|| self.reconciliation(&trial, at_us * 1_000, is_guarded)))
    }

    /// The attempts of a run that ask for the same as the write.
    fn copies<'t>(&self, trial: &'t Trial) -> impl Iterator<Item = &'t Attempt> {
        trial.attempts.iter().filter(|attempt| {
            attempt.has_intent_of(self.write) && attempt.resource == self.write.resource
        })
    }

    /// The result of a run in which the write has landed too often, unless that only sets the same state again.
    fn repeated_effect(&self, trial: &Rc<Trial>) -> Option<RowResult> {
        let write = self.write;
        let has_landed = |attempt: &&Attempt| attempt.outcome == Outcome::Landed;
        let extra = self
            .copies(trial)
            .filter(has_landed)
            .nth(self.copies(self.base).filter(has_landed).count())?;
        let is_new_operation = write.source == Source::Receipt && extra.id != write.id;
        if extra.is_opaque || write.purpose == Purpose::Addition && extra.may_be_replay {
            Some(
                RowResult::of_finding(trial).unwrap_or_else(|| unknown_effect(trial, extra).into()),
            )
        } else if write.purpose == Purpose::Addition || is_new_operation {
            let summary = format!(
                "`{}` had taken effect when its response was lost, and took effect again.",
                write.route
            );
            if extra.id == write.id {
                trial.note(Behaviour::RepeatedEffect, &summary);
            }
            Some(RowResult::fail(trial, summary))
        } else {
            None
        }
    }

    fn reconciliation(&self, trial: &Rc<Trial>, lost_ns: u64, is_guarded: bool) -> RowResult {
        let write = self.write;
        let Attempt { destination, route, .. } = write;
        let retry = self.copies(trial).find(|one| trial.operation(one.call).at_ns > lost_ns);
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
            (None, Some(retry)) if retry.may_be_replay => {
                "The retry had the same key, and got the same response.".into()
            }
            (None, Some(retry)) if is_guarded && (retry.is_guarded || !write.is_guarded) => {
                format!(
                    "The retry set the same state again, and {destination} checked its authority. Nothing read the resource first."
                )
            }
            (None, Some(retry)) => {
                let summary = format!(
                    "{} sent `{route}` again without reading the resource, and without a key or a condition that {destination} checks.",
                    retry.sender
                );
                return RowResult::fail(trial, summary);
            }
        };
        RowResult::of_finding(trial).unwrap_or_else(|| match trial.checks.doubt() {
            // The retry may have had a second effect, whatever its method and response.
            Some(doubt) => RowResult::unexercised(doubt),
            None => RowResult::pass(trial, summary),
        })
    }
}
