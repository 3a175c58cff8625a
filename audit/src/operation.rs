//! The claims, attempts, effects and outcomes of each operation.
//!
//! Operations, intents and approvals that refer to each other form one case. A [`Sketch`] clears
//! ordinary cases with a few comparisons per line, and only the rest go to the invariants. A
//! settled operation is kept for a while, because slower hosts may still add lines. After its
//! eviction, only its identity is remembered.

mod brief;
mod past;
mod sketch;

use std::collections::VecDeque;

use holdover_model::event::line::Field;
use holdover_model::event::{Event, EventKind};
use holdover_model::invariant::{InvariantId, Violation};

use crate::case::{Case, Rest};
use crate::findings::{Findings, as_logged};
use crate::judge::{may_have_settled, unsettled};
use crate::line::Line;
use crate::report::{Report, Unfinished, Unknown, Verdict};

use brief::Brief;
use past::{Identity, Known, Name, Names};
use sketch::Sketch;

/// The invariants that are about operations.
const ASKED: &[InvariantId] = &[
    InvariantId::ApprovalBound,
    InvariantId::AtMostOneEffect,
    InvariantId::ClaimBeforeDispatch,
    InvariantId::CollisionBlocks,
    InvariantId::DurableEvidence,
    InvariantId::NoPayloadInEvidence,
    InvariantId::OneIntentPerOperation,
    InvariantId::OneOperationPerIntent,
    InvariantId::ReceiptBindsIntent,
    InvariantId::UnknownStaysUnknown,
];

/// The number of settled operations that keep their lines, because more may follow.
const SETTLED_MAX: usize = 10_000;
/// The same for complete operations: as many as fit in a CPU cache.
const COMPLETE_MAX: usize = 500;
/// The most lines kept for one operation.
const LINES_MAX: usize = 512;

#[derive(Debug, Default)]
struct Operation {
    sketch: Sketch,
    /// The lines, while the operation is ordinary.
    brief: Vec<Line<Brief>>,
    /// The lines, once the invariants have needed them.
    case: Case,
    /// Whether the operation is queued for eviction.
    is_settled: bool,
}

impl Operation {
    /// Resets the slot for another operation.
    fn clear(&mut self) {
        *self = Self { case: std::mem::take(&mut self.case).emptied(), ..Self::default() };
    }

    /// Returns the case, with all lines rebuilt.
    fn case(&mut self) -> &mut Case {
        let brief = self.brief.drain(..).map(|line| line.whole(&self.sketch));
        self.case.lines.extend(brief);
        &mut self.case
    }

    /// Adds a line and returns the number of lines.
    fn push(&mut self, line: &Line, is_plain: bool) -> usize {
        if is_plain && self.case.lines.is_empty() {
            // An operation waits with three lines and finishes with five more. A small buffer for the
            // wait saves memory and cache misses.
            if self.brief.len() == self.brief.capacity() {
                self.brief.reserve_exact(if self.brief.is_empty() { 3 } else { 5 });
            }
            self.brief.push(line.with(Brief::of(&line.event)));
            return self.brief.len();
        }
        let lines = &mut self.case().lines;
        lines.push(line.clone());
        lines.len()
    }

    /// Returns whether `line` is known to come after an event that it should precede.
    fn is_too_late(&self, line: &Line) -> bool {
        let Some(kind) = self.sketch.premature(&line.event) else { return false };
        self.brief.iter().any(|own| own.kind() == kind && own.is_before(line) == Some(true))
            || self
                .case
                .lines
                .iter()
                .any(|own| own.event.kind() == kind && own.is_before(line) == Some(true))
    }

    /// Returns whether `line` happened before the line that was read last.
    fn is_out_of_order(&self, line: &Line) -> bool {
        self.brief.last().is_some_and(|last| line.is_before(last) == Some(true))
            || self.case.lines.last().is_some_and(|last| line.is_before(last) == Some(true))
    }

    fn last_line(&self) -> Option<u64> {
        let last = self.case.lines.last().map(|line| line.place);
        last.or(self.brief.last().map(|line| line.place)).map(|place| place.line)
    }

    /// Returns the line since which the outcome is unknown.
    fn unknown(&mut self) -> Option<&Line> {
        let lines = if self.sketch.is_unknown { &self.case().lines[..] } else { &[] };
        lines.iter().rfind(|line| line.event.kind() == EventKind::OutcomeUnknown)
    }

    fn is_unfinished(&self, findings: &Findings) -> bool {
        let is_logged = |kind| findings.inventory.has((kind, None));
        // The sketch cannot tell several operations in one case apart, or follow late lines.
        if self.sketch.is_odd
            && [EventKind::IntentAnswered, EventKind::StatusChanged, EventKind::OperationClaimed]
                .into_iter()
                .all(is_logged)
        {
            return unsettled(&self.case.lines, findings.claims).is_some();
        }
        self.sketch.is_open(&findings.inventory)
    }

    fn unfinished(&mut self, findings: &Findings) -> Violation {
        self.case();
        let exact =
            self.sketch.is_odd.then(|| unsettled(&self.case.lines, findings.claims)).flatten();
        exact.unwrap_or_else(|| {
            let (explanation, subject) = self.sketch.explanation();
            Violation { invariant: InvariantId::EveryOperationSettles, explanation, subject }
        })
    }

    fn close(&mut self, rest: Rest, findings: &mut Findings) {
        if !self.sketch.is_plain(Rest::Later) {
            self.case().close(ASKED, rest, findings);
        }
    }

    /// Passes on the lines by which the operation is remembered: its effects, or else the first
    /// line that names an intent.
    fn identities(&mut self, mut remember: impl FnMut(Line<Identity>)) {
        fn identity<T>(line: &Line<T>, event: &Event) -> Option<Line<Identity>> {
            let (operation_id, intent_hash) = (event.operation_id()?.clone(), event.intent_hash()?);
            Some(line.with(Identity { kind: event.kind(), operation_id, intent_hash }))
        }
        let is_effect = |event: &Event| event.kind() == EventKind::EffectCommitted;
        let brief = self.brief.iter().filter_map(|line| match &line.event {
            Brief::Whole(event) if is_effect(event) => identity(line, event),
            _ => None,
        });
        let whole = self.case.lines.iter().filter(|line| is_effect(&line.event));
        let mut has_effect = false;
        for effect in brief.chain(whole.filter_map(|line| identity(line, &line.event))) {
            has_effect = true;
            remember(effect);
        }
        if !has_effect {
            let kinds = InvariantId::OneIntentPerOperation.speaks_of();
            let first = self
                .case()
                .lines
                .iter()
                .find(|line| kinds.contains(&line.event.kind()) && line.has(Field::IntentHash));
            first.and_then(|line| identity(line, &line.event)).into_iter().for_each(remember);
        }
    }
}

/// The open and recently settled operations.
#[derive(Debug, Default)]
pub(crate) struct Operations {
    all: Vec<Operation>,
    free: Vec<u32>,
    names: Names,
    /// The operation of the last line, which is usually that of the next.
    last: u32,
    settled: VecDeque<u32>,
    /// A buffer for [`prefetch`](Self::prefetch).
    upcoming: Vec<u64>,
}

impl Operations {
    /// Looks up the names of upcoming lines in one tight loop, so that the cache misses overlap.
    pub(crate) fn prefetch<'a>(&mut self, lines: impl Iterator<Item = &'a Line>) {
        for Line { event, .. } in lines {
            // These lines usually start an operation, or resume it after a long wait.
            let intent = match event {
                Event::IntentRequested { intent_hash, .. } => Some(*intent_hash),
                Event::EffectCommitted { receipt, .. } => Some(receipt.intent_hash),
                Event::OperationClaimed { .. } | Event::Dispatched { .. } => None,
                _ => continue,
            };
            self.upcoming.extend(intent.map(|hash| self.names.key(Name::Intent(hash))));
            self.upcoming
                .extend(event.operation_id().map(|id| self.names.key(Name::Operation(id))));
        }
        for key in self.upcoming.drain(..) {
            std::hint::black_box(self.names.get(key));
        }
    }

    pub(crate) fn take(&mut self, line: &Line, rest: Rest, findings: &mut Findings) {
        let place = self.place(&line.event);
        let operation = &mut self.all[place as usize];
        operation.sketch.is_odd |= operation.is_too_late(line) || operation.is_out_of_order(line);
        operation.sketch.note(&line.event);
        let is_plain = operation.sketch.is_plain(rest);
        let count = operation.push(line, is_plain);
        // A large case is not checked again for every line.
        let is_time = count < 64 || count.is_power_of_two();
        if is_time && !is_plain {
            operation.case().judge(ASKED, rest, findings);
        }
        if count > LINES_MAX {
            operation.case().close(ASKED, rest, findings);
            operation.case.retain(|place, _| place >= LINES_MAX / 2);
        }
        if operation.sketch.is_complete() {
            operation.brief.retain(|line| match &line.event {
                Brief::Whole(event) => can_be_contradicted(event),
                brief => matches!(brief, Brief::Claimed),
            });
            operation.case.retain(|_, line| can_be_contradicted(&line.event));
        }
        let is_open = operation.sketch.is_open(&findings.inventory);
        if !is_open && !operation.is_settled {
            operation.is_settled = true;
            self.settled.push_back(place);
            if self.should_evict() {
                self.evict_oldest(rest, findings);
            }
        }
    }

    /// Returns the index of an event's operation, merging cases that the event links.
    fn place(&mut self, event: &Event) -> u32 {
        let (mut place, mut recalled) = (None, Vec::new());
        let mut unknown = [None; NAMES_MAX];
        for (name, unknown) in names(event).zip(&mut unknown) {
            let likely = place.unwrap_or(self.last);
            if self.all.get(likely as usize).is_some_and(|one| one.sketch.has(name)) {
                place = Some(likely);
                continue;
            }
            let key = self.names.key(name);
            match (place, self.names.get(key)) {
                (Some(place), Some(Known::Here(known))) if place != known => {
                    self.join(known, place);
                }
                (Some(_), Some(Known::Here(_))) => {}
                (None, Some(Known::Here(known))) => place = Some(known),
                (_, known) => {
                    *unknown = Some(key);
                    if let Some(Known::Gone(gone)) = known
                        && !recalled.contains(&gone)
                    {
                        recalled.push(gone);
                    }
                }
            }
        }
        let place = place.unwrap_or_else(|| {
            self.free.pop().unwrap_or_else(|| {
                self.all.push(Operation::default());
                u32::try_from(self.all.len() - 1).expect("fewer than 2^32 operations fit in memory")
            })
        });
        for key in unknown.into_iter().flatten() {
            self.names.set(key, Known::Here(place));
        }
        self.last = place;
        for line in recalled.into_iter().filter_map(|gone| self.names.recall(gone)) {
            let operation = &mut self.all[place as usize];
            operation.case().recall(&line, ASKED);
            operation.sketch.note(&line.event);
            operation.sketch.is_odd = true;
        }
        place
    }

    /// Merges two cases.
    fn join(&mut self, from: u32, to: u32) {
        let mut joined = std::mem::take(&mut self.all[from as usize]);
        let is_settled = joined.is_settled;
        joined.case();
        let case = joined.case;
        // A queued slot is freed when the queue reaches it.
        self.all[from as usize].is_settled = is_settled;
        if !is_settled {
            self.free.push(from);
        }
        for line in &case.lines {
            for name in names(&line.event) {
                let key = self.names.key(name);
                self.names.set(key, Known::Here(to));
            }
        }
        let operation = &mut self.all[to as usize];
        operation.case().absorb(case);
        let is_odd = operation.sketch.is_odd || joined.sketch.is_odd;
        operation.sketch = Sketch::of(&operation.case.lines);
        operation.sketch.is_odd |= is_odd;
    }

    /// Returns whether the oldest settled operation is due for eviction.
    fn should_evict(&self) -> bool {
        let is_complete = |place: &u32| self.all[*place as usize].sketch.is_complete();
        let count = self.settled.len();
        count > SETTLED_MAX || count > COMPLETE_MAX && self.settled.front().is_some_and(is_complete)
    }

    fn evict_oldest(&mut self, rest: Rest, findings: &mut Findings) {
        let Some(place) = self.settled.pop_front() else { return };
        let operation = &mut self.all[place as usize];
        operation.is_settled = false;
        if operation.is_unfinished(findings) {
            return;
        }
        operation.close(rest, findings);
        let mut has_identity = false;
        operation.identities(|line| {
            has_identity = true;
            self.names.remember(line);
        });
        // Remembered names already point to the evicted operation.
        let is_remembered = |name: &Name<'_>| {
            has_identity && !operation.sketch.is_odd && !matches!(name, Name::Approval(_))
        };
        let others = operation.case.lines.iter().flat_map(|line| names(&line.event));
        let all = operation.sketch.names().chain(others);
        for name in all.filter(|name| !is_remembered(name)) {
            let key = self.names.key(name);
            self.names.forget(key, Known::Here(place));
        }
        operation.clear();
        self.free.push(place);
    }

    /// Returns whether some operations were too far apart to be compared.
    pub(crate) fn exceeds_window(&self) -> bool {
        self.names.has_forgotten()
    }

    /// Reports the remaining violations, unfinished operations and unknown outcomes.
    pub(crate) fn close(mut self, rest: Rest, findings: &mut Findings) {
        let (mut unfinished, mut unknown) = (Vec::new(), Vec::new());
        for (place, operation) in self.all.iter_mut().enumerate() {
            let Some(last) = operation.last_line() else { continue };
            operation.close(rest, findings);
            if operation.is_unfinished(findings) {
                unfinished.push((last, place));
            }
            unknown.extend(operation.unknown().map(|since| (since.place.line, place)));
        }
        unfinished.sort_unstable();
        unknown.sort_unstable();
        let answers = (EventKind::IntentAnswered, None);
        if findings.claims.is_at_rest
            && findings.inventory.has((EventKind::IntentRequested, None))
            && !findings.inventory.has(answers)
        {
            findings.weaken(InvariantId::EveryOperationSettles, answers, None);
        }
        for (_, place) in unfinished {
            report_unfinished(&mut self.all[place], findings);
        }
        findings.report.unknown_count = unknown.len() as u64;
        for (_, place) in unknown.into_iter().take(Report::FINDINGS_MAX) {
            let Some(line) = self.all[place].unknown() else { continue };
            let Event::OutcomeUnknown { operation_id, attempt_id } = line.event.clone() else {
                continue;
            };
            let ((lines_since, age_ns), since) = (findings.since(line), findings.witness(line));
            findings.report.unknown.push(Unknown {
                operation_id,
                attempt_id,
                since,
                lines_since,
                age_ns,
            });
        }
    }
}

fn report_unfinished(operation: &mut Operation, findings: &mut Findings) {
    if findings.claims.is_at_rest {
        // The operation may have ended with an event that the system does not log.
        let is_logged = |kind| findings.inventory.is_reliable((kind, None));
        let is_broken = is_logged(EventKind::StatusChanged)
            || operation.sketch.is_unanswered() && is_logged(EventKind::IntentAnswered);
        let is_broken = is_broken && !may_have_settled(&operation.case().lines, findings.claims);
        if !is_broken {
            findings.weaken(
                InvariantId::EveryOperationSettles,
                (EventKind::StatusChanged, None),
                None,
            );
        }
        if findings.count(InvariantId::EveryOperationSettles, is_broken) {
            let verdict =
                if is_broken { Verdict::Broken } else { Verdict::Undetermined { unordered: None } };
            findings.add(operation.unfinished(findings), verdict, &operation.case.lines);
        }
        return;
    }
    findings.report.unfinished_count += 1;
    if findings.report.unfinished.len() < Report::FINDINGS_MAX {
        let Violation { explanation, subject, .. } =
            as_logged(operation.unfinished(findings), &operation.case.lines);
        let last = findings.witness(operation.case.lines.last().expect("the operation has a line"));
        findings.report.unfinished.push(Unfinished { explanation, subject, last });
    }
}

/// Returns whether a later line could conflict with this event of a complete operation.
fn can_be_contradicted(event: &Event) -> bool {
    matches!(
        event.kind(),
        EventKind::OperationClaimed
            | EventKind::EffectCommitted
            | EventKind::ApprovalGranted
            | EventKind::ApprovalUsed
    )
}

/// The most names that an event has.
const NAMES_MAX: usize = 3;

/// Returns the names that link an event to its operation.
fn names(event: &Event) -> impl Iterator<Item = Name<'_>> {
    let (intent, other) = match event {
        Event::IdentityCollision { receipt } => {
            (Some(receipt.first_intent_hash), Some(Name::Intent(receipt.second_intent_hash)))
        }
        Event::ApprovalGranted { approval_id, .. } | Event::ApprovalUsed { approval_id, .. } => {
            (event.intent_hash(), Some(Name::Approval(approval_id)))
        }
        event => (event.intent_hash(), None),
    };
    let operation = event.operation_id().map(Name::Operation);
    let all: [_; NAMES_MAX] = [operation, intent.map(Name::Intent), other];
    all.into_iter().flatten()
}
