//! The events and fields that each rule needs, and the inventory of those in the logs.

use holdover_logs::logged::FieldSet;
use holdover_model::design::guarantee::Guarantee;
use holdover_model::event::line::Field;
use holdover_model::event::{Event, EventKind as Kind, LeaseEnd};
use holdover_model::invariant::InvariantId as Rule;

use crate::line::Line;

/// An event kind, or one field of it.
pub(crate) type Need = (Kind, Option<Field>);

/// Returns the evidence of which any one piece lets the rule fail.
pub(crate) fn to_fail(rule: Rule) -> Vec<Need> {
    let with = |field| rule.speaks_of().iter().map(|kind| (*kind, field)).collect();
    match rule {
        Rule::OneIntentPerOperation | Rule::OneOperationPerIntent => with(Some(Field::IntentHash)),
        Rule::NoLostUpdate => with(Some(Field::Expected)),
        Rule::SingleHolder => with(Some(Field::GrantedAtNs)),
        Rule::RejectionLeavesNoTrace => with(Some(Field::Version)),
        Rule::ReceiptBindsIntent => [Field::ReceiptIntentHash, Field::ReceiptOperationId]
            .map(|field| (Kind::OperationCompleted, Some(field)))
            .into(),
        _ => with(None),
    }
}

/// Returns the further events without which a violation of the rule could go unnoticed.
pub(crate) fn to_hold(rule: Rule, guarantee: Guarantee) -> Vec<Kind> {
    match rule {
        Rule::NoStaleEffect => {
            let fence = guarantee.fencing_event().filter(|kind| *kind != Kind::EffectCommitted);
            let end = (guarantee.expiry || guarantee.revocation).then_some(Kind::LeaseEnded);
            fence.into_iter().chain(end).collect()
        }
        Rule::NoForgedEpoch => vec![Kind::LeaseGranted],
        Rule::SingleHolder => vec![Kind::LeaseRenewed],
        Rule::ClaimBeforeDispatch => vec![Kind::OperationClaimed],
        Rule::CollisionBlocks => vec![Kind::StatusChanged],
        Rule::ApprovalBound => vec![Kind::ApprovalGranted],
        Rule::ReceiptBindsIntent | Rule::RejectionLeavesNoTrace | Rule::DurableEvidence => {
            vec![Kind::EffectCommitted]
        }
        Rule::UnknownStaysUnknown => {
            vec![
                Kind::StatusChanged,
                Kind::EffectCommitted,
                Kind::OperationCompleted,
                Kind::IntentAnswered,
            ]
        }
        Rule::EveryOperationSettles => {
            vec![
                Kind::IntentRequested,
                Kind::IntentAnswered,
                Kind::OperationClaimed,
                Kind::StatusChanged,
            ]
        }
        _ => Vec::new(),
    }
}

/// Returns whether the rule can fail at all without the events of [`to_hold`].
pub(crate) fn can_fail_alone(rule: Rule) -> bool {
    !matches!(
        rule,
        Rule::ClaimBeforeDispatch
            | Rule::CollisionBlocks
            | Rule::DurableEvidence
            | Rule::RejectionLeavesNoTrace
    )
}

#[derive(Debug, Default)]
struct Entry {
    count: u64,
    fields: FieldSet,
    has_refusals: bool,
    /// The optional fields that rules need.
    wanted: Vec<(Rule, Field)>,
    wanted_set: FieldSet,
}

/// The event kinds and fields seen so far.
#[derive(Debug)]
pub(crate) struct Inventory([Entry; Kind::ALL.len()]);

impl Inventory {
    pub(crate) fn new() -> Self {
        let mut entries: [Entry; Kind::ALL.len()] = Default::default();
        for (rule, kind, field) in Rule::needed_fields() {
            let entry = &mut entries[kind as usize];
            entry.wanted.push((rule, field));
            entry.wanted_set = entry.wanted_set.with(FieldSet::of([field]));
        }
        Self(entries)
    }

    /// Adds a line, and calls `weaken` for each rule that needs a field that the line lacks.
    pub(crate) fn add(&mut self, line: &Line, mut weaken: impl FnMut(Rule, Field)) {
        let (entry, present) = (&mut self.0[line.event.kind() as usize], line.logged.present);
        entry.count += 1;
        entry.fields = entry.fields.with(present);
        if present.with(entry.wanted_set) != present {
            for (rule, field) in entry.wanted.iter().filter(|(_, field)| !present.has(*field)) {
                weaken(*rule, *field);
            }
        }
        // A former holder may have released its successor's lease.
        if matches!(line.event, Event::LeaseEnded { cause: LeaseEnd::Released, .. })
            && !present.has(Field::AskedForEpoch)
        {
            weaken(Rule::SingleHolder, Field::AskedForEpoch);
        }
    }

    pub(crate) fn refuse(&mut self, kind: Kind) {
        self.0[kind as usize].has_refusals = true;
    }

    pub(crate) fn count(&self, kind: Kind) -> u64 {
        self.0[kind as usize].count
    }

    /// Returns whether any line supplies this.
    pub(crate) fn has(&self, (kind, field): Need) -> bool {
        let entry = &self.0[kind as usize];
        entry.count > 0 && field.is_none_or(|field| entry.fields.has(field))
    }

    /// Returns whether the system logs this readably, so that its absence means something.
    pub(crate) fn is_reliable(&self, need: Need) -> bool {
        self.has(need) && !self.0[need.0 as usize].has_refusals
    }
}
