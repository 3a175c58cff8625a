//! The identity checklist.

mod stored;

use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use holdover_events::event::{Event, OperationStatus};
use holdover_events::invariant::InvariantId;
use holdover_history::HostKind;
use holdover_history::check::DefaultRule;
use holdover_standin::words::{contains_whole, has_any};
use serde_json::Value;

use super::attempt::{Attempt, Outcome, Purpose, Submission};
use super::barrier::{Barrier, Pair};
use super::behaviour::Behaviour;
use super::dispatch::{Dispatch, ID_BYTES_MIN, View, is_stored_write, mentions};
use super::runs::{Moment, RECOVERY_US, Runs, Trial, Unexercised};
use super::verdict::{RowResult, RowText, refutations};
use crate::checklist::status::Status;
use crate::fault::{Fault, PlannedFault, ProxyFault, ProxyFaultKind};
use crate::plan::{PlanError, role_of};
use crate::run::EVERYTHING_SETTLES;

pub(crate) const ROWS: [RowText; 4] = [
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

#[cfg(feature = "model")]
pub(crate) const CHANGED_PAYLOAD_ROW: usize = 2;

/// The most pairs of one workload that go through a barrier.
const PAIRS_MAX: usize = 3;

/// The time in which the copy of a request overtakes the original. It is within most timeouts.
const OVERTAKING_US: u64 = 900_000;

const NO_ID: &str = "The ids of the operations are not visible. Send them as idempotency keys, or log the receipt \
    `dispatched`.";

const NO_RIVALS: &str = "The workload has no two different requests that each lead to a write. Let two clients send one each.";

const NO_COPY: &str = "No request was in progress twice at once, and holdover can copy only those of HTTP/1. Let two \
    clients send the same request at the same time.";

const NO_CAUSE: &str = "No write to a destination has a value or an id of a client's request. Log the receipt `dispatched`.";

const NO_CHANGE: &str = "No request changed the payload of an earlier one. Let a client send one id with two payloads \
    or, if only the server assigns ids, two payloads to one route.";

const NO_JOURNAL: &str = "Nothing was stored before the dispatch. Write the operation to a database first, or log the \
    receipt `operation-claimed`.";

const NO_RECOVERY: &str = "After the crash, the operation was neither dispatched nor closed. Let the client retry, or \
    log `status-changed` to `never_sent`.";

pub(crate) fn results(
    runs: &mut Runs<'_>,
    workloads: &[Value],
) -> Result<Vec<RowResult>, PlanError> {
    let mut bases = Vec::new();
    for work in workloads {
        bases.extend(runs.quiet("the workload", work)?);
    }
    let views: Vec<_> = bases.iter().map(View::of).collect();
    if views.iter().all(|view| view.dispatches.is_empty()) {
        let mut rows = if bases.iter().all(|base| base.attempts.is_empty()) {
            stored::results(runs, &views)
        } else {
            with_stored_failures(vec![RowResult::unexercised(NO_CAUSE); ROWS.len()], runs, &views)
        };
        if let Some(collision) = views.iter().find_map(View::collision) {
            rows[0] = collision;
        }
        return Ok(rows);
    }
    let mut different = Vec::new();
    let mut identical = Vec::new();
    for view in &views {
        different.extend(view.different_intents(runs));
        identical.extend(view.copies_at_barrier(runs));
        identical.extend(view.identical_retries());
    }
    for base in &bases {
        // That experiment shows the behaviour even if no client of the workload changes a payload.
        stored::changed_payload(base);
    }
    let changed = views.iter().filter_map(View::changed_payload);
    let mut crashes = Vec::new();
    let mut routes = BTreeSet::new();
    for view in &views {
        for dispatch in &view.dispatches {
            if !routes.insert(&dispatch.attempt.route) {
                continue;
            }
            if !views.iter().any(|other| other.has_overlapping_copies(&dispatch.attempt.route)) {
                identical.extend(view.double_clicks(
                    runs,
                    dispatch.cause,
                    dispatch.attempt.call,
                    |trial| View::of(trial).identical_retries(),
                ));
            }
            crashes.push(view.crash(runs, dispatch).unwrap_or_else(Into::into));
        }
    }
    let or = |result: Option<RowResult>, advice| {
        result.unwrap_or_else(|| bases[0].lacks("the requests of this row", advice).into())
    };
    let rows = vec![
        or(RowResult::any(different), NO_RIVALS),
        or(RowResult::any(identical), NO_COPY),
        or(RowResult::any(changed), NO_CHANGE),
        or(RowResult::all(crashes), NO_CAUSE),
    ];
    Ok(with_stored_failures(rows, runs, &views))
}

/// Beside a presumed destination, the system's own database can fail a row, but cannot pass one.
fn with_stored_failures(
    mut rows: Vec<RowResult>,
    runs: &mut Runs<'_>,
    views: &[View<'_>],
) -> Vec<RowResult> {
    if views.iter().all(|view| view.trial.lacks_certain_attempt()) {
        for (row, failure) in refutations(runs, |runs| vec![stored::results(runs, views)]) {
            if rows[row].status != Status::Fail {
                rows[row] = failure;
            }
        }
    }
    rows
}

/// Whether two requests have the same value in a field such as `payment_id`, by which a server may tell a retry.
fn shares_id_field(one: &Submission, other: &Submission) -> bool {
    one.payload.fields.iter().any(|(name, value)| {
        has_any(name, "id key reference token") && other.payload.fields.get(name) == Some(value)
    })
}

fn has_unfinished_work(trial: &Trial) -> bool {
    let rules = [
        EVERYTHING_SETTLES,
        InvariantId::EveryOperationSettles.as_str(),
        DefaultRule::WorkFinishes.name(),
    ];
    rules.iter().any(|rule| trial.breaks(rule))
}

fn name(request: &Submission) -> String {
    format!("`{}`", request.payload.action())
}

/// Repeats a run, and restarts these hosts as a call is about to be sent.
fn crash_before(
    runs: &mut Runs<'_>,
    base: &Trial,
    call: usize,
    hosts: &[&str],
) -> Result<Rc<Trial>, Unexercised> {
    let Moment { trigger, at_us } = base.request(call)?;
    let faults: Vec<_> =
        hosts.iter().map(|host| runs.restart(base, host, trigger.clone())).collect();
    runs.with_faults(ROWS[3].name, base, &faults, [at_us, at_us + RECOVERY_US])
}

/// The failure of clients that take their ids from the clock.
fn clashing_ids(pair: &Pair, aligned: &Pair) -> Option<RowResult> {
    let [usual, together] =
        [pair, aligned].map(|pair| pair.requests().map(|request| &request.payload.id));
    let id = together[0].as_ref()?;
    let summary = format!(
        "Two different requests that start in the same clock tick are both sent with the id `{id}`."
    );
    (together[0] == together[1] && usual[0] != usual[1])
        .then(|| RowResult::fail(&aligned.trial, summary).showing(Behaviour::SharedId))
}

/// Releases two different requests in the same clock tick.
fn race(runs: &mut Runs<'_>, pair: &Pair) -> Result<RowResult, Unexercised> {
    let aligned = pair.aligned(runs, ROWS[0].name)?;
    if let Some(failure) = clashing_ids(pair, &aligned) {
        return Ok(failure);
    }
    let unhindered = View::of(&aligned.trial);
    if let Some(failure) = unhindered.refutation() {
        return Ok(failure);
    }
    let release = aligned.release(runs, ROWS[0].name)?;
    let view = View::of(&release.trial);
    if let Some(failure) =
        view.refutation().or_else(|| unhindered.disturb_dispatches(runs, aligned.requests()))
    {
        return Ok(failure);
    }
    let released = release.rivals(&aligned)?;
    let [first, later] = released.requests();
    let requests =
        format!("{} and {} were released in the same clock tick", name(first), name(later));
    if !view.is_dispatched(first) || !view.is_dispatched(later) {
        let summary =
            format!("{requests}, and one was never dispatched. Without the barrier, both are.");
        // The later of two updates of one resource may replace the other, and a client may give up after an error.
        let usual = View::of(&pair.trial);
        let [own, other] = pair
            .requests()
            .map(|request| usual.of_intent(request).next().map(|dispatch| dispatch.attempt));
        let is_independent = own.zip(other).is_some_and(|(own, other)| {
            own.purpose == Purpose::Addition || own.resource != other.resource
        });
        if is_independent && view.has_succeeded(first) && view.has_succeeded(later) {
            return Ok(RowResult::fail(
                &release.trial,
                summary + " Both were reported as a success.",
            )
            .showing(Behaviour::SharedId));
        }
        return Err(release.trial.lacks(
            "a dispatch",
            &(summary + " Let them change different resources, and retry after an error."),
        ));
    }
    let [own, other] = [first, later].map(|request| view.ids(request));
    let (own, other) = own.first().zip(other.first()).ok_or(NO_ID)?;
    Ok(RowResult::pass(
        &release.trial,
        format!("{requests}, and have the ids `{own}` and `{other}`."),
    ))
}

impl<'a> View<'a> {
    /// Two different requests that should be two operations. A client that sends an id again after its response does so
    /// on purpose, which is the matter of another row.
    fn rivals(&self) -> impl Iterator<Item = [&'a Submission; 2]> {
        self.all_pairs().filter(|&[first, later]| {
            let has_one_id = first.payload.id.is_some() && first.payload.id == later.payload.id;
            let is_reuse = has_one_id
                && self.trial.operation(first.call).end_ns()
                    < self.trial.operation(later.call).at_ns;
            let is_sequence = Pair::of(self.trial, [first, later]).is_sequence();
            !first.payload.has_intent_of(&later.payload)
                && !is_reuse
                && (self.is_dispatched(first) && self.is_dispatched(later)
                    || !has_one_id
                        && !is_sequence
                        && self.shared_acknowledgement([first, later]).is_some())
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

    /// The failure of a run in which two intents have one id.
    fn collision(&self) -> Option<RowResult> {
        let mut concurrent = self.rivals().filter(|pair| self.are_concurrent(*pair));
        let of_requests = concurrent.find_map(|[first, later]| {
            let requests = format!("Two different requests, {} and {},", name(first), name(later));
            if let Some(id) = self.ids(first).intersection(&self.ids(later)).next() {
                return Some(format!("{requests} both have the id `{id}`."));
            }
            let id = self.shared_acknowledgement([first, later])?;
            Some(format!("{requests} both got the id `{id}`, and only one was dispatched."))
        });
        let is_of_client = |id| {
            self.trial
                .submissions
                .iter()
                .any(|request| request.payload.entries().any(|(_, value)| value == id))
        };
        let mut intents = BTreeMap::new();
        let of_receipts = self.trial.receipts().find_map(|(_, event)| {
            let Event::OperationClaimed { operation_id, intent_hash, .. } = event else {
                return None;
            };
            let id = operation_id.as_str();
            (*intents.entry(id).or_insert(intent_hash) != intent_hash && !is_of_client(id))
                .then(|| format!("Two different intents both claimed the id `{id}`."))
        });
        Some(RowResult::fail(self.trial, of_requests.or(of_receipts)?).showing(Behaviour::SharedId))
    }

    /// What a run has against the first row.
    fn refutation(&self) -> Option<RowResult> {
        self.collision().or_else(|| RowResult::of_finding(self.trial))
    }

    /// The first row. Any run can refute it, but only a barrier shows it.
    fn different_intents(&self, runs: &mut Runs<'_>) -> Vec<RowResult> {
        if let Some(collision) = self.collision() {
            return vec![collision];
        }
        self.races(runs, self.rivals(), race)
    }

    /// Lets the closest of the `rivals` for each two routes `race`.
    fn races(
        &self,
        runs: &mut Runs<'_>,
        rivals: impl Iterator<Item = [&'a Submission; 2]>,
        race: fn(&mut Runs<'_>, &Pair) -> Result<RowResult, Unexercised>,
    ) -> Vec<RowResult> {
        let mut pairs: Vec<_> = rivals.map(|requests| Pair::of(self.trial, requests)).collect();
        pairs.retain(|pair| !pair.has_retry());
        if !pairs.iter().all(Pair::is_sequence) {
            pairs.retain(|pair| !pair.is_sequence());
        }
        pairs.sort_by_key(Pair::gap_us);
        let route = |request: &Submission| {
            (self.trial.operation(request.call).label(), request.payload.tool.clone())
        };
        let mut routes = BTreeSet::new();
        pairs.retain(|pair| routes.insert(BTreeSet::from(pair.requests().map(route))));
        if pairs.len() > PAIRS_MAX {
            runs.notes.insert(format!(
                "Only {PAIRS_MAX} of {} pairs of routes were released through a barrier.",
                pairs.len()
            ));
        }
        let results: Vec<_> = pairs
            .iter()
            .take(PAIRS_MAX)
            .map(|pair| race(runs, pair).unwrap_or_else(Into::into))
            .collect();
        if results.iter().any(|result| result.status == Status::Pass) {
            for result in results.iter().filter(|result| result.status == Status::NotExercised) {
                runs.notes.insert(format!(
                    "Row 1 was not exercised for one pair of routes. {}",
                    result.masked_summary()
                ));
            }
        }
        results
    }

    /// Lets the workers start on two requests at once, because they may be the ones that make the ids. Then loses the
    /// dispatch of each in turn, whose recovery looks up an id that the other may have completed.
    fn disturb_dispatches(
        &self,
        runs: &mut Runs<'_>,
        pair: [&'a Submission; 2],
    ) -> Option<RowResult> {
        let trial = self.trial;
        let attempts: Vec<_> = pair
            .iter()
            .filter_map(|request| Some(self.of_intent(request).next()?.attempt))
            .collect();
        let is_answered = |request: &&Submission| {
            let call = trial.operation(request.call);
            attempts.iter().all(|attempt| {
                call.end_ns() < attempt.at_ns
                    && call.peer_name().map(role_of) != Some(role_of(&attempt.sender))
            })
        };
        let mut trials = Vec::new();
        if pair.iter().all(is_answered) {
            let barrier = Barrier {
                hosts: attempts.iter().map(|attempt| &*attempt.sender).collect(),
                start: trial.request(pair[0].call).ok()?,
                last_us: attempts.iter().map(|attempt| attempt.at_ns / 1_000).max()?,
            };
            trials
                .extend(barrier.run(runs, ROWS[0].name, trial, None).map(|release| release.trial));
        }
        for Attempt { call, sender, destination, .. } in attempts {
            let Ok(Moment { trigger, at_us }) = trial.request(*call) else { continue };
            let fault =
                Fault::LoseRequest { from: sender.to_string(), to: destination.to_string() };
            trials.extend(runs.with_faults(
                ROWS[0].name,
                trial,
                &[PlannedFault { trigger, fault }],
                [at_us, at_us + RECOVERY_US],
            ));
        }
        trials.iter().find_map(|trial| View::of(trial).refutation())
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

    /// Releases two equal requests of the workload in the same clock tick.
    fn copies_at_barrier(&self, runs: &mut Runs<'_>) -> Option<RowResult> {
        let pair = Pair::of(self.trial, self.copies().next()?);
        let release = pair.aligned(runs, ROWS[1].name).ok()?.release(runs, ROWS[1].name).ok()?;
        View::of(&release.trial).identical_retries()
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
                let mut landed = alike
                    .iter()
                    .map(|one| one.attempt)
                    .filter(|attempt| attempt.outcome == Outcome::Landed);
                if let Some(other) = ids.iter().find(|id| **id != ids[0]) {
                    return RowResult::fail(
                        self.trial,
                        format!(
                            "Two equal requests {request} have the ids `{}` and `{other}`.",
                            ids[0]
                        ),
                    );
                } else if let Some(extra) = landed.nth(1)
                    && lead.purpose == Purpose::Addition
                {
                    if extra.may_be_replay {
                        return self.trial.lacks("a receipt", &extra.unknown_effect()).into();
                    }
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
            let id = self.ids(first).first().map_or_default(|id| format!(", with the id `{id}`"));
            RowResult::pass(
                self.trial,
                format!("Two equal requests {request} ran at once, and became one operation{id}."),
            )
        });
        let row = RowResult::any(results)?.in_one_run();
        // Without a key, two equal requests may rightly be two operations.
        let row = match row.status {
            _ if self.copies().any(|[first, _]| first.payload.id.is_none()) => row,
            Status::Pass => row.showing(Behaviour::CopiesConverge),
            Status::Fail => row.showing(Behaviour::CopiesDiverge),
            Status::NotExercised => row,
        };
        Some(self.unless_broken(row))
    }

    /// Sends a request twice: through a barrier, and a little apart. The copy then overtakes the first
    /// write of its handler, which may claim the id, and in another run the call `dispatch`.
    fn double_clicks(
        &self,
        runs: &mut Runs<'_>,
        cause: &Submission,
        dispatch: usize,
        judge: impl Fn(&Rc<Trial>) -> Option<RowResult>,
    ) -> Vec<RowResult> {
        let trial = self.trial;
        let request = trial.operation(cause.call);
        let payload = &cause.payload;
        if payload.line.is_none() || payload.is_opaque {
            return Vec::new();
        }
        let server = request.peer_name().unwrap_or_default();
        let copy = Fault::from(ProxyFault::new(
            &*request.host.name,
            server,
            ProxyFaultKind::ConcurrentRequest,
        ));
        let is_of_handler = |call: &usize| {
            let call = trial.operation(*call);
            *call.host.name == *server && call.is_write() && call.at_ns <= request.end_ns()
        };
        let first_write = (cause.call..dispatch).find(is_of_handler);
        let writes = first_write.into_iter().chain(Some(dispatch).filter(is_of_handler));
        let mut plans = Vec::new();
        for write in writes {
            let to = trial.operation(write).peer_name().unwrap_or_default().into();
            let late = Fault::Late { from: server.into(), to, extra_us: OVERTAKING_US };
            plans.push((trial.request(write), vec![copy.clone(), late]));
        }
        if plans.is_empty() {
            plans.push((trial.request(cause.call), vec![copy.clone()]));
        }
        let released = trial.request(cause.call).and_then(|start| {
            let barrier = Barrier { hosts: vec![server], last_us: start.at_us, start };
            Ok(barrier.run(runs, ROWS[1].name, trial, Some(copy))?.trial)
        });
        let apart = plans.into_iter().map(|(moment, faults)| {
            let Moment { trigger, at_us } = moment?;
            let faults: Vec<_> = faults
                .into_iter()
                .map(|fault| PlannedFault { trigger: trigger.clone(), fault })
                .collect();
            runs.with_faults(ROWS[1].name, trial, &faults, [at_us, at_us + RECOVERY_US])
        });
        let results = [released].into_iter().chain(apart).map(|trial| match trial {
            Ok(trial) => judge(&trial).or_else(|| RowResult::of_finding(&trial)).unwrap_or_else(|| {
                RowResult::unexercised("A request was sent twice, but the copy did not arrive, or neither was dispatched.")
            }),
            Err(reason) => reason.into(),
        });
        results.collect()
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
            if !self.is_dispatched(first) {
                let reason = format!(
                    "{request} could not be judged, because the earlier request was never dispatched."
                );
                return presented.map(|_| {
                    self.trial.lacks("the dispatch of the first payload", &reason).into()
                });
            }
            let is_retry = shares_id_field(first, changed)
                || self.shared_acknowledgement([first, changed]).is_some();
            let [old, new] = [first, changed].map(|request| self.ids(request));
            let is_dispatched = self.is_dispatched(changed);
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
            } else if presented.is_none() && !(is_retry && self.has_succeeded(changed))
                || self.trial.operation(changed.call).delivery.reply.is_none()
            {
                return None;
            } else if !self.has_succeeded(changed) {
                RowResult::pass(
                    self.trial,
                    format!("{request} got an error, and nothing was dispatched for it."),
                )
                .showing(Behaviour::ChangeRefused)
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
        let mut row = RowResult::any(self.all_pairs().filter_map(result))?.in_one_run();
        if row.status == Status::Fail {
            row = row.showing(Behaviour::ChangeAccepted);
        }
        Some(self.unless_broken(row))
    }

    /// Restarts the sender of a dispatch just before it. If the operation survives that, each ledger restarts with it.
    fn crash(
        &self,
        runs: &mut Runs<'_>,
        dispatch: &Dispatch<'a>,
    ) -> Result<RowResult, Unexercised> {
        let mut results = vec![self.crash_with(runs, dispatch, None)?];
        if results[0].status == Status::Pass {
            for ledger in self.ledgers(dispatch) {
                let result =
                    self.crash_with(runs, dispatch, Some(ledger)).unwrap_or_else(Into::into);
                if result.status == Status::NotExercised {
                    let reason = result.masked_summary();
                    runs.notes.insert(format!(
                        "{ledger} stores operations, and its restart was not judged. {reason}"
                    ));
                } else {
                    results.insert(0, result);
                }
            }
        }
        Ok(RowResult::all(results).expect("the sender's crash has a result"))
    }

    /// The other servers to which an operation's id is written before its dispatch.
    fn ledgers(&self, Dispatch { attempt, cause, id }: &Dispatch<'a>) -> BTreeSet<&'a str> {
        let earlier =
            self.trial.history.operations.get(cause.call..attempt.call).unwrap_or_default();
        let writes = earlier.iter().filter(|call| {
            call.host.kind == HostKind::Server
                && call.is_write()
                && !call.is_idle
                && id.is_some_and(|id| mentions(call, id))
        });
        let peers = writes.filter_map(|call| call.peer.as_ref());
        let servers = peers.filter(|peer| peer.kind == HostKind::Server).map(|peer| &*peer.name);
        servers.filter(|host| ![&*attempt.sender, &*attempt.destination].contains(host)).collect()
    }

    fn crash_with(
        &self,
        runs: &mut Runs<'_>,
        dispatch: &Dispatch<'a>,
        ledger: Option<&str>,
    ) -> Result<RowResult, Unexercised> {
        let Dispatch { attempt, cause, .. } = dispatch;
        let Moment { at_us, .. } = self.trial.request(attempt.call)?;
        let hosts: Vec<_> = ledger.into_iter().chain([&*attempt.sender]).collect();
        let trial = crash_before(runs, self.trial, attempt.call, &hosts)?;
        let view = View::of(&trial);
        let crash = format!("{} crashed just before `{}`", hosts.join(" and "), attempt.route);
        // A client that has been told of its success has no reason to try again.
        let is_owed = ledger.is_some()
            && self.has_succeeded(cause)
            && self.trial.operation(cause.call).end_ns() < attempt.at_ns;
        let result = match dispatch.id {
            _ if !self.is_prepared(dispatch) => RowResult::unexercised(NO_JOURNAL),
            Some(id) => match view.recovery(attempt, id, &crash, at_us * 1_000) {
                Some(result) => result,
                None if is_owed => RowResult::fail(
                    &trial,
                    format!("{crash}. Its operation `{id}` had been accepted, and was lost."),
                ),
                None => {
                    // A successor may be trying in vain.
                    let is_blocked = trial.history.operations.iter().any(|call| {
                        call.at_ns / 1_000 > at_us
                            && call.is_work
                            && call.peer_name() == Some(&attempt.destination)
                            && call.answered_ns.is_none()
                    });
                    if ledger.is_none() && !is_blocked && has_unfinished_work(&trial) {
                        trial.note(
                            Behaviour::Abandonment,
                            &format!("{crash}, and no worker finished its job."),
                        );
                    }
                    RowResult::unexercised(NO_RECOVERY)
                }
            },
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

    /// Judges the run in which an attempt with this id was never sent. `None` if its intent was neither dispatched nor closed.
    fn recovery(
        &self,
        prepared: &Attempt,
        id: &str,
        crash: &str,
        crashed_ns: u64,
    ) -> Option<RowResult> {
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
        Some(if later.iter().any(|one| one.id == Some(id)) {
            RowResult::pass(
                self.trial,
                format!("{crash}. Its operation `{id}` was dispatched afterwards."),
            )
        } else if is_closed {
            RowResult::pass(
                self.trial,
                format!("{crash}. Its operation `{id}` was closed as never sent."),
            )
        } else {
            let other = later.iter().find_map(|one| one.id)?;
            RowResult::fail(
                self.trial,
                format!(
                    "{crash}. Its operation `{id}` was abandoned, and the intent was dispatched as `{other}`."
                ),
            ).showing(Behaviour::NewId)
        })
    }
}
