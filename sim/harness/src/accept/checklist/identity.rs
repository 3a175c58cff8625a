//! The identity checklist.
//!
//! A client's request has an intent: its tool or route, and its arguments. Its *dispatches* are the attempts that have
//! those arguments. The id of a dispatch is its idempotency key, the id in its receipts, or the client's own if a server
//! has stored that.

use std::collections::BTreeSet;
use std::ops::RangeInclusive;
use std::rc::Rc;

use holdover_events::event::{Event, OperationStatus};
use holdover_history::{HostKind, Operation};
use holdover_standin::words::{contains_whole, has_any};
use serde_json::Value;

use super::attempt::{Attempt, Outcome, Purpose, Submission};
use super::runs::{Moment, Runs, Trial};
use super::verdict::{RowResult, RowText};
use crate::accept::Status;
use crate::fault::{Fault, PlannedFault, ProxyFault, ProxyFaultKind};
use crate::plan::{PlanError, role_of};
use crate::wire::ResponseClass;
use crate::world::HostFacts;

pub(super) const ROWS: [RowText; 4] = [
    RowText {
        name: "different-intents-concurrently",
        step: "Different intents launched concurrently",
        evidence: "They always receive different operation IDs",
    },
    RowText {
        name: "identical-retries-concurrently",
        step: "Identical retries launched concurrently",
        evidence: "They converge on one operation ID",
    },
    RowText {
        name: "existing-id-with-a-changed-payload",
        step: "An existing ID with a changed payload",
        evidence: "It is rejected before dispatch",
    },
    RowText {
        name: "crash-between-prepared-and-dispatched",
        step: "A crash between prepared and dispatched",
        evidence: "It leaves a recoverable journal entry",
    },
];

/// The pause of the servers during which concurrent requests queue up.
const BARRIER_US: u64 = 250_000;

/// The time in which the copy of a request overtakes the original. It is within most timeouts.
const OVERTAKING_US: u64 = 900_000;

/// The time after a fault in which a system can retry.
const RECOVERY_US: u64 = 60_000_000;

/// A shorter argument occurs in a generated id by chance.
const ID_BYTES_MIN: usize = 6;

const NO_DISPATCH: &str = "No request of a client leads to a write without faults. Let that write go to a stand-in \
    (service = \"http\"), or log the receipt `effect-committed`.";

const NO_ID: &str = "The ids of the operations are not visible. Send them as idempotency keys, or log the receipt \
    `dispatched`.";

const NO_OVERLAP: &str =
    "No two different requests were in progress at once. Let a client send two at the same time.";

const NO_COPY: &str = "No request was in progress twice at once. Allow `concurrent-request` in the fault model, or let \
    a client send two equal requests at the same time.";

const NO_CHANGE: &str = "No request changed the payload of an earlier one. Let a client send one id with two payloads \
    or, if only the server assigns ids, two payloads to one route.";

const NO_CRASH: &str = "The host that dispatches could not be killed. Allow `kill` for it: it must not be a client, or \
    in `never-crash`.";

const NO_JOURNAL: &str = "Nothing was stored before the dispatch. Write the operation to a database first, or log the \
    receipt `operation-claimed`.";

const NO_RECOVERY: &str = "After the crash, the operation was neither dispatched nor closed. Let the client retry, or \
    log `status-changed` to `never_sent`.";

pub(super) fn results(
    runs: &mut Runs<'_>,
    workloads: &[Value],
) -> Result<Vec<RowResult>, PlanError> {
    let mut bases = Vec::new();
    for work in workloads {
        bases.extend(runs.quiet("the workload", work)?);
    }
    let views: Vec<_> = bases.iter().map(View::of).collect();
    if views.iter().all(|view| view.dispatches.is_empty()) {
        return Ok(vec![RowResult::unexercised(NO_DISPATCH); ROWS.len()]);
    }
    let mut different = Vec::new();
    for view in &views {
        different.extend(view.different_intents());
        different.extend(view.races(runs)?);
    }
    let mut identical: Vec<_> = views.iter().filter_map(View::identical_retries).collect();
    let changed = views.iter().filter_map(View::changed_payload);
    let mut crashes = Vec::new();
    let mut routes = BTreeSet::new();
    for view in &views {
        for dispatch in &view.dispatches {
            if !routes.insert(&dispatch.attempt.route) {
                continue;
            }
            if !views.iter().any(|other| other.has_overlapping_copies(&dispatch.attempt.route)) {
                identical.extend(view.double_clicks(runs, dispatch)?);
            }
            crashes.push(view.crash(runs, dispatch)?);
        }
    }
    let or = |result: Option<RowResult>, advice| {
        result.unwrap_or_else(|| RowResult::unexercised(advice))
    };
    Ok(vec![
        or(RowResult::any(different), NO_OVERLAP),
        or(RowResult::any(identical), NO_COPY),
        or(RowResult::any(changed), NO_CHANGE),
        or(RowResult::all(crashes), NO_CRASH),
    ])
}

struct Dispatch<'a> {
    attempt: &'a Attempt,
    cause: &'a Submission,
    id: Option<&'a str>,
}

/// The dispatches of one run.
struct View<'a> {
    trial: &'a Rc<Trial>,
    dispatches: Vec<Dispatch<'a>>,
}

fn mentions(call: &Operation, text: &str) -> bool {
    let data = call.sent.concat();
    let sent = String::from_utf8_lossy(&data);
    // A binary protocol may put a printable length before a value.
    if text.len() < ID_BYTES_MIN { contains_whole(&sent, text) } else { sent.contains(text) }
}

fn is_stored_write(call: &Operation) -> bool {
    call.host.kind == HostKind::Server
        && call.is_write()
        && call.delivery.store.is_some()
        && !call.is_idle
}

/// Whether two requests have the same value in a field such as `payment_id`, by which a server may tell a retry.
fn shares_id_field(one: &Submission, other: &Submission) -> bool {
    one.payload.fields.iter().any(|(name, value)| {
        has_any(name, "id key reference token") && other.payload.fields.get(name) == Some(value)
    })
}

fn overlap(one: &RangeInclusive<u64>, other: &RangeInclusive<u64>) -> bool {
    one.start() <= other.end() && other.start() <= one.end()
}

fn name(request: &Submission) -> String {
    format!("`{}`", request.payload.action())
}

impl<'a> View<'a> {
    fn of(trial: &'a Rc<Trial>) -> Self {
        let dispatch = |attempt: &'a Attempt| {
            let sent_ns = trial.operation(attempt.call).at_ns;
            let earlier =
                trial.submissions.iter().filter(|one| trial.operation(one.call).at_ns <= sent_ns);
            let likeness = |request: &&Submission| {
                let has_id = attempt.id.is_some() && request.payload.id == attempt.id;
                let values = request.payload.values();
                let shared = values.iter().filter(|value| attempt.values.contains(**value)).count();
                (shared, has_id, request.payload.tool.is_some())
            };
            let cause = earlier.max_by_key(likeness)?;
            let (shared, has_id, _) = likeness(&cause);
            let is_pending = trial.operation(cause.call).end_ns() >= sent_ns;
            // No request causes a heartbeat.
            if shared == 0 && !has_id && !is_pending && attempt.id.is_none() {
                return None;
            }
            let is_stored = |id: &&str| {
                trial
                    .history
                    .operations
                    .iter()
                    .any(|call| is_stored_write(call) && mentions(call, id))
            };
            let id =
                attempt.id.as_deref().or_else(|| cause.payload.id.as_deref().filter(is_stored));
            Some(Dispatch { attempt, cause, id })
        };
        let attempts =
            trial.attempts.iter().filter(|attempt| attempt.purpose != Purpose::Announcement);
        Self { trial, dispatches: attempts.filter_map(dispatch).collect() }
    }

    fn of_intent(&self, request: &'a Submission) -> impl Iterator<Item = &Dispatch<'a>> {
        self.dispatches.iter().filter(|one| one.cause.payload.has_intent_of(&request.payload))
    }

    fn ids(&self, request: &'a Submission) -> BTreeSet<&'a str> {
        self.of_intent(request).filter_map(|dispatch| dispatch.id).collect()
    }

    /// The time from a request to its response or, if a job does its work, to its first dispatch.
    fn span_ns(&self, request: &'a Submission) -> RangeInclusive<u64> {
        let call = self.trial.operation(request.call);
        let dispatched_ns = self.of_intent(request).next().map_or(0, |first| first.attempt.at_ns);
        call.at_ns..=call.end_ns().max(dispatched_ns)
    }

    /// Each request whose intent is dispatched, with each later one.
    fn pairs(&self) -> impl Iterator<Item = [&'a Submission; 2]> {
        let all = &self.trial.submissions;
        let firsts =
            all.iter().enumerate().filter(|(_, first)| self.of_intent(first).next().is_some());
        firsts.flat_map(|(index, first)| all[index + 1..].iter().map(move |later| [first, later]))
    }

    fn concurrent_pairs(&self) -> impl Iterator<Item = [&'a Submission; 2]> {
        self.pairs().filter(|[first, later]| overlap(&self.span_ns(first), &self.span_ns(later)))
    }

    /// Two different requests that are in progress at once. Those that only a job makes overlap may reuse an id on
    /// purpose, which is the matter of another row.
    fn rivals(&self) -> impl Iterator<Item = [&'a Submission; 2]> {
        self.concurrent_pairs().filter(|[first, later]| {
            let is_reuse = first.payload.id.is_some()
                && first.payload.id == later.payload.id
                && self.trial.operation(first.call).end_ns()
                    < self.trial.operation(later.call).at_ns;
            !first.payload.has_intent_of(&later.payload)
                && !is_reuse
                && self.of_intent(later).next().is_some()
        })
    }

    /// A failure, or else what a broken rule says, or else the result itself.
    fn unless_broken(&self, result: RowResult) -> RowResult {
        if result.status == Status::Fail {
            result
        } else {
            RowResult::of_finding(self.trial).unwrap_or(result)
        }
    }

    fn different_intents(&self) -> Option<RowResult> {
        let results = self.rivals().map(|[first, later]| {
            let [own, other] = [first, later].map(|request| self.ids(request));
            let requests = format!("{} and {}", name(first), name(later));
            match (own.intersection(&other).next(), own.first().zip(other.first())) {
                (Some(id), _) => RowResult::fail(
                    self.trial,
                    format!("Two different requests, {requests}, both have the id `{id}`."),
                ),
                (None, Some((own, other))) => RowResult::pass(
                    self.trial,
                    format!("{requests} ran at once, with the ids `{own}` and `{other}`."),
                ),
                (None, None) => RowResult::unexercised(NO_ID),
            }
        });
        Some(self.unless_broken(RowResult::any(results)?.in_one_run()))
    }

    /// Releases two different requests together, and loses the dispatch of each in turn. Its recovery then looks up an id
    /// that the other may have completed.
    fn races(&self, runs: &mut Runs<'_>) -> Result<Vec<RowResult>, PlanError> {
        let trial = self.trial;
        let Some(pair) = self.rivals().next() else { return Ok(Vec::new()) };
        let environment = runs.environment(trial);
        let mut plans = Vec::new();
        if let Some(Moment { trigger, at_us }) = trial.request(pair[0].call) {
            let server = trial.operation(pair[0].call).peer_name().unwrap_or_default();
            let replicas =
                trial.run.hosts.iter().filter(|host| role_of(&host.name) == role_of(server));
            let pause = |host: &HostFacts| {
                let fault = Fault::Freeze { host: host.name.clone(), for_us: BARRIER_US };
                environment.fit(PlannedFault { trigger: trigger.clone(), fault })
            };
            plans.extend(
                replicas.map(pause).collect::<Option<Vec<_>>>().map(|faults| (faults, at_us)),
            );
        }
        for Dispatch { attempt, .. } in
            pair.iter().filter_map(|request| self.of_intent(request).next())
        {
            let Some(Moment { trigger, at_us }) = trial.request(attempt.call) else { continue };
            let fault = Fault::LoseRequest {
                from: attempt.sender.to_string(),
                to: attempt.destination.to_string(),
            };
            plans.extend(
                environment.fit(PlannedFault { trigger, fault }).map(|loss| (vec![loss], at_us)),
            );
        }
        let mut results = Vec::new();
        for (faults, at_us) in plans {
            if let Some(trial) =
                runs.with_faults(ROWS[0].name, trial, &faults, [at_us, at_us + RECOVERY_US])?
            {
                results.extend(
                    View::of(&trial).different_intents().or_else(|| RowResult::of_finding(&trial)),
                );
            }
        }
        Ok(results)
    }

    /// Two equal requests that their server has in hand at once.
    fn copies(&self) -> impl Iterator<Item = [&'a Submission; 2]> {
        self.pairs().filter(|[first, later]| {
            let [own, other] = [first, later].map(|request| self.trial.operation(request.call));
            first.payload.has_intent_of(&later.payload)
                && first.payload.id == later.payload.id
                && other.delivery.arrived_ns.is_some()
                && (other.at_ns <= own.end_ns() || other.delivery.packet.is_none())
        })
    }

    fn has_overlapping_copies(&self, route: &str) -> bool {
        self.copies().any(|[first, _]| self.of_intent(first).any(|one| one.attempt.route == route))
    }

    fn identical_retries(&self) -> Option<RowResult> {
        let results = self.copies().map(|[first, _]| {
            let request = name(first);
            let routes: BTreeSet<_> = self.of_intent(first).map(|one| &one.attempt.route).collect();
            let mut is_converged = true;
            for route in routes {
                let alike: Vec<_> =
                    self.of_intent(first).filter(|one| one.attempt.route == *route).collect();
                let lead = alike[0].attempt;
                let alike: Vec<_> =
                    alike.into_iter().filter(|one| one.attempt.resource == lead.resource).collect();
                let ids: Vec<_> = alike.iter().filter_map(|one| one.id).collect();
                let landed =
                    alike.iter().filter(|one| one.attempt.outcome == Outcome::Landed).count();
                if let Some(other) = ids.iter().find(|id| **id != ids[0]) {
                    return RowResult::fail(
                        self.trial,
                        format!(
                            "Two equal requests {request} have the ids `{}` and `{other}`.",
                            ids[0]
                        ),
                    );
                } else if landed > 1 && lead.purpose == Purpose::Addition {
                    return RowResult::fail(
                        self.trial,
                        format!("Two equal requests {request} each made `{route}` take effect."),
                    );
                }
                is_converged &= ids.len() == alike.len() || alike.len() == 1;
            }
            if !is_converged {
                return RowResult::unexercised(NO_ID);
            }
            let id = self
                .ids(first)
                .first()
                .map(|id| format!(", with the id `{id}`"))
                .unwrap_or_default();
            RowResult::pass(
                self.trial,
                format!("Two equal requests {request} ran at once, and became one operation{id}."),
            )
        });
        Some(self.unless_broken(RowResult::any(results)?.in_one_run()))
    }

    /// Sends the request of a dispatch twice at once. The copy overtakes the first write of its handler, which may claim
    /// the id, and in another run the dispatch.
    fn double_clicks(
        &self,
        runs: &mut Runs<'_>,
        dispatch: &Dispatch<'_>,
    ) -> Result<Vec<RowResult>, PlanError> {
        let trial = self.trial;
        let request = trial.operation(dispatch.cause.call);
        let Some(server) = request.peer_name().filter(|_| dispatch.cause.payload.line.is_some())
        else {
            return Ok(Vec::new());
        };
        let environment = runs.environment(trial);
        let copy = Fault::from(ProxyFault::new(
            &*request.host.name,
            server,
            ProxyFaultKind::ConcurrentRequest,
        ));
        let is_of_handler = |call: &usize| {
            let call = trial.operation(*call);
            *call.host.name == *server && call.is_write() && call.at_ns <= request.end_ns()
        };
        let first_write = (dispatch.cause.call..dispatch.attempt.call).find(is_of_handler);
        let writes =
            first_write.into_iter().chain(Some(dispatch.attempt.call).filter(is_of_handler));
        let mut plans = Vec::new();
        for write in writes {
            let to = trial.operation(write).peer_name().unwrap_or_default().into();
            let late = Fault::Late { from: server.into(), to, extra_us: OVERTAKING_US };
            plans.push((trial.request(write), vec![copy.clone(), late]));
        }
        if plans.is_empty() {
            plans.push((trial.request(dispatch.cause.call), vec![copy]));
        }
        let mut results = Vec::new();
        for (moment, faults) in plans {
            let Some(Moment { trigger, at_us }) = moment else { continue };
            let fit = |fault| environment.fit(PlannedFault { trigger: trigger.clone(), fault });
            let Some(faults) = faults.into_iter().map(fit).collect::<Option<Vec<_>>>() else {
                continue;
            };
            let trial =
                runs.with_faults(ROWS[1].name, trial, &faults, [at_us, at_us + RECOVERY_US])?;
            results.extend(trial.and_then(|trial| View::of(&trial).identical_retries()));
        }
        Ok(results)
    }

    /// The id that a client has chosen: a field with such a name, or an argument that the dispatch has in its id.
    fn presented_id(&self, request: &'a Submission) -> Option<&'a str> {
        let ids: Vec<_> = self.dispatches.iter().filter_map(|dispatch| dispatch.id).collect();
        let mut arguments = request.payload.fields.values().map(String::as_str);
        request.payload.id.as_deref().or_else(|| {
            arguments.find(|value| {
                value.len() >= ID_BYTES_MIN && ids.iter().any(|id| contains_whole(id, value))
            })
        })
    }

    fn has_succeeded(&self, request: &Submission) -> bool {
        let call = self.trial.operation(request.call);
        let text: String =
            String::from_utf8_lossy(&call.returned.concat()).split_whitespace().collect();
        call.delivery
            .reply
            .as_ref()
            .is_some_and(|reply| !matches!(reply.class, ResponseClass::Error(_)))
            && !["\"isError\":true", "\"error\":{"].iter().any(|sign| text.contains(sign))
    }

    fn changed_payload(&self) -> Option<RowResult> {
        let result = |[first, changed]: [&'a Submission; 2]| {
            let presented = self.presented_id(first);
            let is_same_action = first.payload.action() == changed.payload.action();
            if first.payload.has_intent_of(&changed.payload)
                || presented != self.presented_id(changed)
                || presented.is_none() && !is_same_action
            {
                return None;
            }
            let request = match presented {
                Some(id) => format!(
                    "{} with the id `{id}` of an earlier request and another payload",
                    name(changed)
                ),
                None => format!("A second {} with another payload", name(changed)),
            };
            let [old, new] = [first, changed].map(|request| self.ids(request));
            let is_dispatched = self.of_intent(changed).next().is_some();
            Some(if let Some(id) = old.intersection(&new).next() {
                RowResult::fail(
                    self.trial,
                    format!("{request} was dispatched as the existing operation `{id}`."),
                )
            } else if let Some(id) = new.first() {
                RowResult::pass(
                    self.trial,
                    format!(
                        "{request} was not dispatched as the existing operation. It became `{id}`."
                    ),
                )
            } else if is_dispatched {
                RowResult::unexercised(NO_ID)
            } else if presented.is_none()
                && !(shares_id_field(first, changed) && self.has_succeeded(changed))
                || self.trial.operation(changed.call).delivery.reply.is_none()
            {
                return None;
            } else if !self.has_succeeded(changed) {
                RowResult::pass(
                    self.trial,
                    format!("{request} got an error, and nothing was dispatched for it."),
                )
            } else if is_same_action {
                RowResult::fail(
                    self.trial,
                    format!(
                        "{request} was reported as a success, although nothing was dispatched for it."
                    ),
                )
            } else {
                return None;
            })
        };
        Some(self.unless_broken(RowResult::any(self.pairs().filter_map(result))?.in_one_run()))
    }

    /// Kills the sender of a dispatch just before it.
    fn crash(&self, runs: &mut Runs<'_>, dispatch: &Dispatch<'a>) -> Result<RowResult, PlanError> {
        let attempt = dispatch.attempt;
        let Some(Moment { trigger, at_us }) = self.trial.request(attempt.call) else {
            return Ok(RowResult::unexercised(NO_CRASH));
        };
        let Some(crash) = runs.restart(self.trial, &attempt.sender, &trigger) else {
            return Ok(RowResult::unexercised(NO_CRASH));
        };
        let Some(trial) =
            runs.with_faults(ROWS[3].name, self.trial, &[crash], [at_us, at_us + RECOVERY_US])?
        else {
            return Ok(RowResult::unexercised(NO_CRASH));
        };
        let view = View::of(&trial);
        let result = match dispatch.id {
            _ if !self.is_prepared(dispatch) => RowResult::unexercised(NO_JOURNAL),
            Some(id) => view.recovery(attempt, id, at_us * 1_000),
            None => RowResult::unexercised(NO_ID),
        };
        Ok(view.unless_broken(result))
    }

    /// Whether a server has stored something between a request and its dispatch.
    fn is_prepared(&self, Dispatch { attempt, cause, .. }: &Dispatch<'_>) -> bool {
        let [request, sent] = [cause.call, attempt.call].map(|call| self.trial.operation(call));
        let during_ns = request.at_ns..=sent.at_ns;
        let is_claim = |(at_ns, event): (u64, &Event)| {
            during_ns.contains(&at_ns) && matches!(event, Event::OperationClaimed { .. })
        };
        self.trial.receipts().any(is_claim)
            || self.trial.run.hosts.iter().any(|host| {
                !host.is_client && self.trial.history.has_synced(&host.name, &during_ns)
            })
            || self
                .trial
                .history
                .operations
                .iter()
                .any(|call| is_stored_write(call) && during_ns.contains(&call.at_ns))
    }

    /// Judges the run in which an attempt with this id was never sent.
    fn recovery(&self, prepared: &Attempt, id: &str, crashed_ns: u64) -> RowResult {
        let Attempt { sender, route, .. } = prepared;
        let crash = format!("{sender} crashed just before `{route}`");
        let later: Vec<_> = (self.dispatches.iter())
            .filter(|one| one.attempt.at_ns > crashed_ns && one.attempt.has_intent_of(prepared))
            .collect();
        let is_closed = self.trial.receipts().any(|(_, event)| {
            matches!(
                event,
                Event::StatusChanged { operation_id, to: OperationStatus::NeverSent | OperationStatus::FailedBeforeEffect, .. }
                    if operation_id.as_str() == id
            )
        });
        if later.iter().any(|one| one.id == Some(id)) {
            RowResult::pass(
                self.trial,
                format!("{crash}. Its operation `{id}` was dispatched afterwards."),
            )
        } else if is_closed {
            RowResult::pass(
                self.trial,
                format!("{crash}. Its operation `{id}` was closed as never sent."),
            )
        } else if let Some(other) = later.iter().find_map(|one| one.id) {
            RowResult::fail(
                self.trial,
                format!(
                    "{crash}. Its operation `{id}` was abandoned, and the intent was dispatched as `{other}`."
                ),
            )
        } else {
            RowResult::unexercised(NO_RECOVERY)
        }
    }
}
