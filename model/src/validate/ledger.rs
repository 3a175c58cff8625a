//! Validation of the ledger's events for one operation.
//!
//! The events reveal the operation's status and its intent hash, which stands in for the intent.
//! They do not reveal claims, workers' reports or deleted entries.

use super::normalize::{normalize, placeholder_receipt};
use super::play::{Clock, Input, play};
use super::search::Search;
use super::worker_outputs::Cause;
use crate::design::fence::Completion;
use crate::design::identity::{AllocatedBy, Claim, OnMismatch, Retention};
use crate::design::recovery::{OnTimeout, StoredOutcome};
use crate::event::{Event, EventKind, OperationStatus};
use crate::identity::{ApprovalId, AttemptId, OperationId, WorkerId};
use crate::intent::{IntentHash, SealedIntent};
use crate::receipt::Receipt;
use crate::role::ledger::{Entry, Ledger, Record};
use crate::role::{Actor, Consent, Message, Signal};

/// The id that a replayed step generates. Generated ids are not compared.
pub(super) const FRESH: &str = "op_0000000000000000";

/// An intent hash that matches no operation.
const OTHER: IntentHash = IntentHash::standing_for([1; 32]);

/// Whether an approval was used for an operation.
#[derive(Clone, PartialEq, Eq, Debug)]
enum Approval {
    Unused,
    Used(ApprovalId),
    /// The operation began before the log, or its entry was deleted.
    Unknown,
}

/// The tracked state of one operation.
#[derive(Clone, Debug)]
pub(super) struct State {
    intent: SealedIntent,
    status: OperationStatus,
    /// The latest attempt.
    attempt_id: AttemptId,
    approval: Approval,
}

/// The tracked state that is relevant to an event.
pub(super) struct Known<'a> {
    pub(super) state: Option<&'a State>,
    /// Another operation that was claimed for the same intent.
    pub(super) duplicate: Option<(&'a OperationId, &'a State)>,
    /// Another operation that used the same approval.
    pub(super) used_by: Option<&'a OperationId>,
}

type Scenario = Vec<Input<Ledger>>;

impl State {
    pub(super) fn status(&self) -> OperationStatus {
        self.status
    }

    pub(super) fn intent_hash(&self) -> IntentHash {
        self.intent.hash()
    }

    /// The state to assume before the first event about an operation.
    fn presumed(event: &Event) -> Self {
        let (intent_hash, status) = match event {
            Event::StatusChanged { from, .. } => (IntentHash::UNKNOWN, *from),
            Event::IdentityCollision { receipt } => {
                (receipt.first_intent_hash, OperationStatus::Prepared)
            }
            _ => (event.intent_hash().unwrap_or(IntentHash::UNKNOWN), OperationStatus::Prepared),
        };
        let intent = SealedIntent::known_by(intent_hash);
        Self { intent, status, attempt_id: AttemptId(1), approval: Approval::Unknown }
    }

    /// The state after the unlogged change that this event continues. No change undoes a commit or
    /// a dispatch.
    fn caught_up(&self, event: &Event) -> Option<Self> {
        let Event::StatusChanged { from, .. } = event else { return None };
        let is_ahead =
            self.status != OperationStatus::Committed && *from != OperationStatus::Prepared;
        is_ahead.then(|| Self { intent: self.intent.clone(), ..Self::presumed(event) })
    }

    /// Whether a worker could have reported this status for the latest attempt.
    fn reports(
        &self,
        search: &Search<'_>,
        id: &OperationId,
        status: OperationStatus,
        has_receipt: bool,
    ) -> bool {
        let design = search.design;
        let Some(history) = search.history else {
            return search.worker_outputs.reports(status, has_receipt, |_| true);
        };
        let fate = history.fate(id);
        // If identities are not compared, a response to another request also counts.
        let is_loose = !design.identity().compares_hashes()
            || design.fence().completion() == Completion::ByOperationIdOnly;
        let retries_blindly = design.recovery().on_timeout() == OnTimeout::RetryBlindly;
        search.worker_outputs.reports(status, has_receipt, |cause| match cause {
            Cause::Effect if retries_blindly => is_loose || fate.effected > AttemptId(0),
            Cause::Effect => is_loose || fate.effected >= self.attempt_id,
            Cause::Refusal => is_loose || fate.refused >= self.attempt_id,
            Cause::Conflict => is_loose || fate.conflicted >= self.attempt_id,
            Cause::Timeout => is_loose || fate.unanswered >= self.attempt_id,
            Cause::NeverSent => retries_blindly || fate.sent < self.attempt_id,
            Cause::Other => true,
        })
    }

    /// Whether the ledger could have permitted this attempt.
    pub(super) fn allows_dispatch(
        &self,
        search: &Search<'_>,
        operation_id: &OperationId,
        attempt_id: AttemptId,
    ) -> bool {
        if attempt_id <= self.attempt_id {
            return true;
        }
        // Some designs permit the next attempt without emitting an event.
        let inputs = [
            Input::Record(Record::Used("".into(), operation_id.clone())),
            Input::Record(Record::Entry(
                operation_id.clone(),
                Some(self.entry("".into(), self.intent.hash())),
            )),
            Input::Message(
                Actor::Worker(WorkerId::new("a worker")),
                Message::Dispatch {
                    operation_id: operation_id.clone(),
                    intent_hash: self.intent.hash(),
                    after: self.attempt_id,
                },
            ),
        ];
        let (_, output) = play(search.design, Ledger::new(), Clock::Early, inputs);
        let is_permitted = matches!(output.sends.first(), Some((_, Message::MayDispatch { .. })));
        is_permitted && output.events.is_empty()
    }

    /// The ledger entry, with an approval issued for `intent_hash`.
    fn entry(&self, approval_id: ApprovalId, intent_hash: IntentHash) -> Entry {
        Entry {
            intent: self.intent.clone(),
            consent: Consent { approval_id, intent_hash, request_number: 1 },
            request_number: Some(if intent_hash == self.intent.hash() { 1 } else { 2 }),
            status: self.status,
            attempt_id: self.attempt_id,
            receipt: None,
            collisions: Vec::new(),
            is_closed: false,
        }
    }
}

/// Returns the state after this event, or `None` if the ledger cannot emit it. The inner value is
/// `None` if the step deletes the entry.
#[expect(clippy::option_option, reason = "a valid event can delete the state")]
pub(super) fn explain(
    search: &mut Search<'_>,
    known: &Known<'_>,
    observed: &Event,
) -> Option<Option<State>> {
    let event = &normalize(observed);
    if let Event::OperationClaimed { operation_id, intent_hash, .. } = event {
        if let Some(state) = known.state
            && search.allows_gap
            && known.duplicate.is_none()
            && [*intent_hash, IntentHash::UNKNOWN].contains(&state.intent_hash())
        {
            // A retry has logged the claim again, or for the first time.
            return Some(Some(State {
                intent: SealedIntent::known_by(*intent_hash),
                ..state.clone()
            }));
        }
        return claimed(search, known, operation_id, *intent_hash, event).then(|| {
            let state = State::presumed(event);
            let is_remembered = known.state.is_none()
                && search.design.identity().allocated_by() == AllocatedBy::Ledger;
            let approval = if is_remembered { Approval::Unused } else { Approval::Unknown };
            Some(State { approval, attempt_id: AttemptId(0), ..state })
        });
    }
    let operation_id = event.operation_id()?;
    let presumed;
    let state = match known.state {
        Some(state) if search.allows_gap => {
            search.missing = Some(EventKind::StatusChanged);
            presumed = state.caught_up(event)?;
            &presumed
        }
        Some(state) => state,
        None if search.history.is_some() => return None,
        None => {
            presumed = State::presumed(event);
            &presumed
        }
    };
    // A log can record the approval after the status change that it permitted.
    let is_logged_late = search.history.is_none()
        && matches!(event, Event::ApprovalUsed { .. })
        && state.approval == Approval::Unused;
    let before = if is_logged_late {
        &State { status: OperationStatus::Prepared, ..state.clone() }
    } else {
        state
    };
    for inputs in scenarios(search, known.used_by, before, operation_id, event) {
        if let Some(role) = search.try_inputs(Ledger::new(), Clock::Early, inputs, event) {
            let Some(entry) = role.entry(operation_id) else { return Some(None) };
            let approval = match event {
                Event::ApprovalUsed { approval_id, .. } => Approval::Used(approval_id.clone()),
                _ => state.approval.clone(),
            };
            if is_logged_late && state.status != OperationStatus::Prepared {
                search.pending.clear();
                return Some(Some(State { approval, ..state.clone() }));
            }
            let Entry { intent, status, attempt_id, .. } = entry.clone();
            return Some(Some(State { intent, status, attempt_id, approval }));
        }
    }
    None
}

/// Whether the design deletes entries, which restarts their attempt numbers.
pub(super) fn is_forgetful(search: &Search<'_>) -> bool {
    search.design.identity().retention() == Retention::ShorterThenNew
        || search.design.recovery().stored_outcome() == StoredOutcome::SuccessOnly
}

/// Whether the ledger can claim this operation now.
fn claimed(
    search: &mut Search<'_>,
    known: &Known<'_>,
    operation_id: &OperationId,
    intent_hash: IntentHash,
    event: &Event,
) -> bool {
    let identity = search.design.identity();
    let is_allocated = identity.allocated_by() == AllocatedBy::Ledger;
    let is_forgetful = is_forgetful(search);
    if is_allocated && known.state.is_some() && !is_forgetful {
        return false;
    }
    let worker = WorkerId::new("a worker");
    let intent = SealedIntent::known_by(intent_hash);
    let consent = Consent { approval_id: "".into(), intent_hash, request_number: 1 };
    let proposal = (!is_allocated).then(|| operation_id.clone());
    let claim = Input::Message(
        Actor::Worker(worker.clone()),
        Message::Claim { intent, proposal, consent, request_number: 1 },
    );
    let entries = || {
        let own = known.state.map(|state| (operation_id, state));
        own.into_iter().chain(known.duplicate).map(|(id, state)| {
            let entry = state.entry("".into(), state.intent.hash());
            Input::Record(Record::Entry(id.clone(), Some(entry)))
        })
    };
    let mut event = event.clone();
    if let Event::OperationClaimed { operation_id, .. } = &mut event
        && is_allocated
    {
        *operation_id = OperationId::new(FRESH);
    }
    let mut cases: Vec<Scenario> = Vec::new();
    cases.push(entries().chain([claim.clone()]).collect());
    if identity.claim() == Claim::LookupThenInsert {
        let insertion = Input::Signal(Signal::Insert(intent_hash, worker));
        cases.push([claim.clone()].into_iter().chain(entries()).chain([insertion]).collect());
    }
    if is_forgetful {
        cases.push(vec![claim]);
    }
    cases
        .into_iter()
        .any(|inputs| search.try_inputs(Ledger::new(), Clock::Early, inputs, &event).is_some())
}

/// The inputs that could have caused this event.
fn scenarios(
    search: &Search<'_>,
    used_by: Option<&OperationId>,
    state: &State,
    operation_id: &OperationId,
    event: &Event,
) -> Vec<Scenario> {
    let intent_hash = state.intent.hash();
    let worker = || Actor::Worker(WorkerId::new("a worker"));
    let stored = |entry| Input::Record(Record::Entry(operation_id.clone(), Some(entry)));
    let used = |approval_id: &ApprovalId, by: &OperationId| {
        Input::Record(Record::Used(approval_id.clone(), by.clone()))
    };
    let operation_id = || operation_id.clone();
    let dispatch = || {
        let message = Message::Dispatch {
            operation_id: operation_id(),
            intent_hash,
            after: state.attempt_id,
        };
        Input::Message(worker(), message)
    };
    let no_id = ApprovalId::new("");
    match event {
        Event::ApprovalUsed { approval_id, intent_hash: used_for, .. } => {
            let mut state = state.clone();
            if search.design.identity().on_mismatch() == OnMismatch::NewestWins
                || intent_hash == IntentHash::UNKNOWN
            {
                state.intent = SealedIntent::known_by(*used_for);
            }
            let granted = search.history.is_none_or(|past| past.consented(approval_id, *used_for));
            let given_for = if granted { state.intent.hash() } else { OTHER };
            let mut entry = state.entry(approval_id.clone(), given_for);
            // Events omit the request number, so it is assumed to match.
            entry.request_number = Some(entry.consent.request_number);
            let mut inputs = vec![stored(entry)];
            inputs.extend(used_by.map(|other| used(approval_id, other)));
            inputs.push(Input::Message(
                worker(),
                Message::Dispatch {
                    operation_id: operation_id(),
                    intent_hash: state.intent.hash(),
                    after: state.attempt_id,
                },
            ));
            vec![inputs]
        }
        Event::IdentityCollision { receipt } => {
            let intent = SealedIntent::known_by(receipt.second_intent_hash);
            let consent = Consent { approval_id: no_id.clone(), intent_hash, request_number: 1 };
            let proposal = Some(operation_id());
            let claim = Message::Claim { intent, proposal, consent, request_number: 1 };
            vec![vec![stored(state.entry(no_id, intent_hash)), Input::Message(worker(), claim)]]
        }
        Event::StatusChanged { to, .. } => {
            let approval_id = match &state.approval {
                Approval::Used(approval_id) => approval_id.clone(),
                Approval::Unused | Approval::Unknown => no_id.clone(),
            };
            let entry = || stored(state.entry(approval_id.clone(), intent_hash));
            let settle = |receipt| {
                let message = Message::Settle {
                    operation_id: operation_id(),
                    intent_hash,
                    attempt_id: state.attempt_id,
                    status: *to,
                    receipt,
                };
                vec![entry(), Input::Message(worker(), message)]
            };
            let mut cases = Vec::new();
            match to {
                OperationStatus::Dispatched => {
                    let mut inputs = vec![entry()];
                    if state.approval != Approval::Unused {
                        inputs.push(used(&approval_id, &operation_id()));
                    }
                    inputs.push(dispatch());
                    cases.push(inputs);
                }
                OperationStatus::NeverSent => {
                    let close = Message::Close {
                        operation_id: operation_id(),
                        intent_hash,
                        attempt_id: state.attempt_id,
                    };
                    cases.push(vec![entry(), Input::Message(worker(), close)]);
                }
                OperationStatus::Blocked => {
                    // The entry expired, or the approval was already used or issued for another
                    // intent.
                    let elsewhere = OperationId::new("another operation");
                    cases.push(vec![entry(), Input::Signal(Signal::Forget(operation_id()))]);
                    cases.push(vec![entry(), used(&approval_id, &elsewhere), dispatch()]);
                    cases.push(vec![stored(state.entry(no_id.clone(), OTHER)), dispatch()]);
                }
                _ => {}
            }
            let reports = |has_receipt| state.reports(search, &operation_id(), *to, has_receipt);
            let receipts = [
                reports(true).then(|| Some(placeholder_receipt(operation_id(), intent_hash))),
                reports(false).then_some(None),
            ];
            let reported = receipts.into_iter().flatten().map(settle);
            reported.chain(cases).collect()
        }
        _ => Vec::new(),
    }
}

/// Whether the ledger would accept a commit with this receipt, or without one.
pub(super) fn holds(
    search: &Search<'_>,
    operation_id: &OperationId,
    intent_hash: IntentHash,
    receipt: Option<&Receipt>,
) -> bool {
    let intent = SealedIntent::known_by(intent_hash);
    let status = OperationStatus::Dispatched;
    let state = State { intent, status, attempt_id: AttemptId(1), approval: Approval::Unknown };
    let settle = Message::Settle {
        operation_id: operation_id.clone(),
        intent_hash,
        attempt_id: AttemptId(1),
        status: OperationStatus::Committed,
        receipt: receipt.cloned(),
    };
    let inputs = [
        Input::Record(Record::Entry(
            operation_id.clone(),
            Some(state.entry("".into(), intent_hash)),
        )),
        Input::Message(Actor::Worker(WorkerId::new("a worker")), settle),
    ];
    let (ledger, _) = play(search.design, Ledger::new(), Clock::Early, inputs);
    ledger.entry(operation_id).is_some_and(|entry| entry.status == OperationStatus::Committed)
}
