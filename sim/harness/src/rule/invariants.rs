//! The built-in invariants as rules, for any system that emits built-in events.

use holdover_events::design::guarantee::Guarantee;
use holdover_events::event::{Event, EventKind};
use holdover_events::invariant::{Doubt, InvariantId, PartialMonitor, Subject, Violation};

use super::{Absence, Broken, Circumstances, Claim, Demand, Judge, Subscription};
use crate::evidence::{EVIDENCE_IS_WHOLE, Unsaid};
use crate::world::Record;

/// The built-in [invariants](holdover_events::invariant) as rules.
///
/// An invariant holds only if some run gave it something to compare, such as a takeover of a
/// resource that also has effects. Otherwise the report lists it as not checked. The sweep then
/// fails in these cases:
///
/// * No invariant was checked, or a claimed one that [`only`](Self::only) selects was not.
/// * The guarantee claims a fence, and no resource with effects has the receipt that marks it.
/// * A receipt has the wrong target or level, or spells a name differently than others do.
///
/// A missing receipt is an unknown outcome. If a fault may have lost it, or the system never logs
/// its kind, the run passes. Unless a later receipt proves the step, the sweep then names the
/// receipt, and does not say that its rules hold.
///
/// ```
/// use holdover::rule::{Invariants, Rules};
/// use holdover_events::invariant::InvariantId;
///
/// # let shop = holdover::system("shop", |world| world.client("buyer", || async {}));
/// let rules = || {
///     let all = Invariants::claiming(Default::default());
///     Rules::none().with(all.only(&[InvariantId::AtMostOneEffect]))
/// };
/// let outcome = shop.rule(rules).sweep().runs(1).run();
/// assert_eq!(outcome.unheard, ["at-most-one-effect: effect-committed"], "nothing was bought");
/// ```
#[derive(Clone, Debug)]
pub struct Invariants {
    guarantee: Guarantee,
    monitor: PartialMonitor,
    has_complete_receipts: bool,
    /// The selected invariants; `None` selects all.
    asked: Option<Vec<InvariantId>>,
    /// The expected number of requests, if known.
    requests: Option<usize>,
    seen: Vec<EventKind>,
    /// The doubts that remained when the run ended.
    excused: Vec<Doubt>,
}

impl Invariants {
    /// Checks the invariants that follow from the system's guarantees.
    pub fn claiming(guarantee: Guarantee) -> Self {
        Self {
            guarantee,
            monitor: PartialMonitor::new(guarantee),
            has_complete_receipts: false,
            asked: None,
            requests: None,
            seen: Vec::new(),
            excused: Vec::new(),
        }
    }

    /// Declares that no receipt can be missing, as if each is part of its commit. An absent receipt
    /// then proves that its step did not happen.
    #[must_use]
    pub fn with_complete_receipts(self) -> Self {
        Self { has_complete_receipts: true, ..self }
    }

    /// Checks only these invariants.
    #[must_use]
    pub fn only(self, asked: &[InvariantId]) -> Self {
        Self { asked: Some(asked.to_vec()), ..self }
    }

    /// Sets the number of intents that clients will request. The run continues until all of them
    /// are answered.
    #[must_use]
    pub fn with_requests(self, requests: usize) -> Self {
        Self { requests: Some(requests), ..self }
    }

    fn is_asked(&self, invariant: InvariantId) -> bool {
        self.asked.as_ref().is_none_or(|asked| asked.contains(&invariant))
    }

    /// Describes a missing field that a selected invariant needs.
    fn misses(&self, kind: EventKind, unsaid: &Unsaid) -> Option<String> {
        let (invariant, _, field) =
            InvariantId::needed_fields().find(|(invariant, of, field)| {
                *of == kind && unsaid.fields.contains(field) && self.is_asked(*invariant)
            })?;
        let (field, source) = (field.as_str(), &unsaid.source);
        Some(format!("{kind} lacks `{field}`, which {invariant} requires ({source})"))
    }

    /// The doubts that remained when the run ended, and that no later receipt has settled.
    fn open_doubts(&self) -> impl Iterator<Item = &Doubt> {
        self.excused.iter().filter(|doubt| !doubt.is_settled)
    }

    /// Each invariant that the run has left unknown, with the kind of receipt that it lacks.
    pub(super) fn missing(&self) -> impl Iterator<Item = (InvariantId, EventKind)> {
        let doubts = self.open_doubts().map(|doubt| (doubt.violation.invariant, doubt.missing));
        let undecided = self.monitor.undecided().into_iter().filter(|rule| self.is_asked(*rule));
        doubts.chain(undecided.map(|invariant| (invariant, EventKind::EffectCommitted)))
    }

    fn judge(&mut self, sequence: u64, event: &Event) -> Result<(), Broken> {
        let violations = if self.has_complete_receipts {
            self.monitor.observe_complete(event)
        } else {
            self.monitor.observe(sequence, event)
        };
        self.first_asked(violations)
    }

    fn first_asked(&self, violations: Vec<Violation>) -> Result<(), Broken> {
        let first = violations.into_iter().find(|violation| self.is_asked(violation.invariant));
        first.map_or(Ok(()), |violation| Err(violation.into()))
    }

    /// The violation at the end of a run that has too few answers.
    fn unanswered(&self) -> Option<Violation> {
        let requests = self.requests?;
        let answered = self.monitor.complete().answered();
        (answered < requests).then(|| Violation {
            invariant: InvariantId::EveryOperationSettles,
            explanation: format!("only {answered} of {requests} tasks were answered"),
            subject: Subject::default(),
        })
    }
}

/// The kind of receipt against which an invariant checks its events, if it cannot do without.
fn counterpart(invariant: InvariantId) -> Option<EventKind> {
    match invariant {
        InvariantId::NoForgedEpoch => Some(EventKind::LeaseGranted),
        InvariantId::SingleHolder => Some(EventKind::LeaseEnded),
        InvariantId::ReceiptBindsIntent => Some(EventKind::EffectCommitted),
        InvariantId::ClaimBeforeDispatch => Some(EventKind::OperationClaimed),
        InvariantId::ApprovalBound => Some(EventKind::ApprovalGranted),
        InvariantId::EveryOperationSettles => Some(EventKind::StatusChanged),
        _ => None,
    }
}

impl Judge for Invariants {
    fn sees(&mut self, record: &Record) -> Result<(), Broken> {
        let Some(event) = record.event.known() else { return Ok(()) };
        let kind = event.kind();
        if !self.seen.contains(&kind) {
            self.seen.push(kind);
        }
        let lacking = event
            .lacks()
            .map(|lacking| format!("{} emitted {kind} without {lacking}", record.host));
        let unsaid = record.unsaid.as_ref().and_then(|unsaid| self.misses(kind, unsaid));
        if let Some(explanation) = lacking.or(unsaid) {
            let host = Some(record.host.to_string());
            return Err(Broken { host, ..Broken::new(EVIDENCE_IS_WHOLE, explanation) });
        }
        self.judge(record.sequence, event)
    }

    fn ends(&mut self) -> Result<(), Broken> {
        let mut violations = Vec::new();
        self.excused.clear();
        for doubt in self.monitor.doubts() {
            if self.has_complete_receipts || !Circumstances::UNKNOWN.excuses(&doubt) {
                violations.push(doubt.violation);
            } else if self.is_asked(doubt.violation.invariant) {
                self.excused.push(doubt);
            }
        }
        violations.extend(self.unanswered());
        self.first_asked(violations)
    }

    fn awaits_receipt(&self) -> bool {
        let settles = InvariantId::EveryOperationSettles;
        // In a system that logs no statuses, an operation's outcome is its last receipt.
        let is_awaited = |doubt: &Doubt| {
            doubt.violation.invariant == settles && (doubt.is_kind_logged || !doubt.may_be_lost)
        };
        // With a number of requests, the run has waited for a liveness goal.
        self.requests.is_none()
            && !self.has_complete_receipts
            && self.is_asked(settles)
            && self.monitor.doubts().iter().any(is_awaited)
    }

    fn check_absences(&self, circumstances: &Circumstances<'_>) -> Result<(), Broken> {
        let unexplained = self.excused.iter().find(|doubt| !circumstances.excuses(doubt));
        unexplained.map_or(Ok(()), |doubt| Err(doubt.violation.clone().into()))
    }

    fn is_settled(&self) -> Option<bool> {
        let is_answered = self.monitor.complete().answered() == self.requests?;
        Some(is_answered && self.monitor.complete().is_settled())
    }

    fn heard(&self) -> Vec<(Subscription, bool)> {
        let asked = InvariantId::ALL.iter().filter(|invariant| self.is_asked(**invariant));
        let of_one = |invariant: &InvariantId| {
            let needed_kinds = invariant.speaks_of();
            let was_received = needed_kinds.iter().any(|kind| self.seen.contains(kind));
            let names: Vec<_> = needed_kinds.iter().map(|kind| kind.as_str()).collect();
            let mut events = names.join(" or ");
            if let Some(kind) = counterpart(*invariant)
                && !self.has_complete_receipts
            {
                events = format!("{events} (with {kind})");
            }
            let is_in_doubt =
                self.open_doubts().any(|doubt| doubt.violation.invariant == *invariant);
            (Subscription::event(invariant.as_str(), events), was_received && !is_in_doubt)
        };
        let missing = self
            .missing()
            .map(|(rule, kind)| (Subscription::missing_receipt(rule.as_str(), kind), false));
        asked.map(of_one).chain(missing).collect()
    }

    fn claims(&self) -> Vec<(&'static str, Claim)> {
        let asked = InvariantId::ALL.iter().filter(|invariant| self.is_asked(**invariant));
        let claim = |invariant: &InvariantId| {
            let mut claim = Claim::of(*invariant, self.guarantee);
            if self.has_complete_receipts {
                claim = claim.with_complete_receipts();
            }
            (invariant.as_str(), claim)
        };
        asked.map(claim).collect()
    }

    fn guarantee(&self) -> Option<Guarantee> {
        Some(self.guarantee)
    }

    fn absence(&self) -> Absence {
        if self.asked.is_some() { Absence::Fails } else { Absence::FailsIfTotal }
    }

    fn demands(&self) -> Vec<Demand> {
        let asked = InvariantId::ALL.iter().filter(|invariant| self.is_asked(**invariant));
        let demand = |invariant: &InvariantId| Demand {
            name: invariant.as_str().into(),
            meaning: invariant.holds_when().into(),
        };
        asked.map(demand).collect()
    }

    fn can_break(&mut self, rule: &str) -> bool {
        let asked = InvariantId::ALL.iter().find(|invariant| invariant.as_str() == rule);
        let asked = asked.filter(|invariant| self.is_asked(**invariant)).copied();
        self.asked = Some(asked.into_iter().collect());
        asked.is_some() || rule == EVIDENCE_IS_WHOLE
    }
}

impl From<Violation> for Broken {
    fn from(Violation { invariant, explanation, subject }: Violation) -> Self {
        Self { subject: Box::new(subject), ..Self::new(invariant.as_str(), explanation) }
    }
}

#[cfg(test)]
mod tests {

    use holdover_events::invariant::InvariantId::OneOperationPerIntent;

    use super::*;

    #[test]
    fn only_claimed_guarantees_are_checked() {
        let intent_hash = serde_json::from_str(&format!("\"sha256:{}\"", "0".repeat(64))).unwrap();
        let claimed = move |id: &str| Event::OperationClaimed {
            operation_id: id.into(),
            intent_hash,
            resource: "till".into(),
        };
        let shop = crate::system("shop", move |world| {
            world.client("buyer", move || async move {
                holdover_engine::emit(claimed("op-1"));
                holdover_engine::emit(claimed("op-2"));
            });
        });
        // One payment gets two operation ids, which violates a claim of stable identity.
        let fails = |stable_identity| {
            let claims = Guarantee { stable_identity, ..Guarantee::default() };
            let rule = move || Invariants::claiming(claims).only(&[OneOperationPerIntent]);
            !shop.clone().rule(rule).sweep().runs(1).run().failures.is_empty()
        };
        assert_eq!((fails(true), fails(false)), (true, false));
    }

    #[test]
    fn unselected_invariants_are_ignored() {
        let shop = crate::system("shop", |world| {
            world.client("buyer", || async {
                let intent_hash =
                    serde_json::from_str(&format!("\"sha256:{}\"", "0".repeat(64))).unwrap();
                holdover_engine::emit(Event::IntentRequested {
                    intent_hash,
                    resource: "till".into(),
                });
            });
        });
        let shop = shop.settles_within(std::time::Duration::from_secs(1));
        // The request is never answered.
        let all = || Invariants::claiming(Guarantee::default()).with_complete_receipts();
        let one = move || all().only(&[InvariantId::AtMostOneEffect]);
        assert!(shop.clone().rule(all).sweep().runs(1).first_failure().is_some());
        assert!(shop.rule(one).sweep().runs(1).first_failure().is_none());
    }

    #[test]
    fn unanswered_requests_fail() {
        let shop = crate::system("shop", |world| world.client("buyer", || async {}));
        let shop = shop.settles_within(std::time::Duration::from_secs(1));
        // Two requests are expected, but none is made.
        let two = || Invariants::claiming(Guarantee::default()).with_requests(2);
        let failure = shop.rule(two).sweep().runs(1).first_failure().unwrap();
        assert_eq!(failure.finding.explanation(), "only 0 of 2 tasks were answered");
    }
}
