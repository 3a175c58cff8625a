//! What each invariant needs, beyond the events that it [speaks of](InvariantId::speaks_of), before a pass
//! means anything.
//!
//! A run that meets a need is its *witness*. For example, `no-stale-effect` compares the epoch of an effect with
//! that of a takeover. If takeovers are logged for `job/1` and effects for `job-1`, it receives both kinds of event
//! and still cannot fail.

use serde::{Deserialize, Serialize};

use super::InvariantId;
use crate::design::guarantee::{FencedFrom, Guarantee};
use crate::event::{Event, EventKind, LeaseEnd};
use crate::lease::Epoch;
use crate::receipt::Receipt;

/// The field by which an invariant relates two events.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Link {
    /// Both name one resource.
    Resource,
    /// Both name one operation.
    Operation,
    /// Both name one holder of a lease.
    Worker,
}

impl Link {
    /// The name of the field.
    pub fn field(self) -> &'static str {
        match self {
            Self::Resource => "resource",
            Self::Operation => "operation_id",
            Self::Worker => "worker",
        }
    }

    /// The value of the field, if the event has it.
    pub fn value(self, event: &Event) -> Option<&str> {
        Some(match self {
            Self::Resource => event.resource()?.as_str(),
            Self::Operation => event.operation_id()?.as_str(),
            Self::Worker => holder(event)?.0,
        })
    }
}

/// Something that must occur within one run. The more basic needs come first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Need {
    /// An event of this kind.
    Receipt(EventKind),
    /// An event of this kind about the resource or operation of an effect.
    BesideEffect(EventKind, Link),
    /// An event of this kind for a resource with effects, which also had a lower epoch.
    Takeover(EventKind),
    /// The expiry of a lease on a resource with effects.
    Expiry,
    /// The revocation or release of a lease on a resource with effects.
    Revocation,
    /// Two grants of one resource.
    SecondGrant,
    /// An effect that expected a version.
    ConditionalEffect,
    /// A final status of an operation, or an answer to a request.
    Settlement,
}

impl Need {
    /// The kind of event that the need is about.
    pub fn kind(self) -> EventKind {
        match self {
            Self::Receipt(kind) | Self::BesideEffect(kind, _) | Self::Takeover(kind) => kind,
            Self::Expiry | Self::Revocation => EventKind::LeaseEnded,
            Self::Settlement => EventKind::StatusChanged,
            Self::SecondGrant => EventKind::LeaseGranted,
            Self::ConditionalEffect => EventKind::EffectCommitted,
        }
    }

    /// Whether the events of one run are a witness. Their order does not matter, because a bug may change it.
    pub fn is_met_by(self, events: &[&Event]) -> bool {
        let of_kind = |kind| events.iter().copied().filter(move |event| event.kind() == kind);
        let mut own = of_kind(self.kind());
        let beside_effects = |link: Link| {
            let mut values: Vec<_> =
                of_kind(EventKind::EffectCommitted).map(|effect| link.value(effect)).collect();
            values.sort_unstable();
            of_kind(self.kind())
                .filter(move |event| values.binary_search(&link.value(event)).is_ok())
        };
        let has_end = |causes: &[LeaseEnd]| {
            beside_effects(Link::Resource)
                .any(|end| matches!(end, Event::LeaseEnded { cause, .. } if causes.contains(cause)))
        };
        match self {
            Self::Receipt(_) => own.next().is_some(),
            Self::Settlement => {
                own.any(
                    |status| matches!(status, Event::StatusChanged { to, .. } if to.is_settled()),
                ) || of_kind(EventKind::IntentAnswered).next().is_some()
            }
            Self::BesideEffect(_, link) => beside_effects(link).next().is_some(),
            Self::Takeover(_) => {
                let mut tenures: Vec<_> = events.iter().copied().filter_map(tenure).collect();
                tenures.sort_unstable();
                tenures.dedup_by_key(|(resource, _)| *resource);
                // Only the first tenure of each resource is left.
                beside_effects(Link::Resource).any(|fence| {
                    tenure(fence).is_some_and(|own| tenures.binary_search(&own).is_err())
                        && !is_ungranted_effect(fence, events)
                })
            }
            Self::Expiry => has_end(&[LeaseEnd::Expired]),
            Self::Revocation => has_end(&[LeaseEnd::Revoked, LeaseEnd::Released]),
            Self::SecondGrant => {
                let mut resources: Vec<_> = own.map(Event::resource).collect();
                resources.sort_unstable();
                resources.windows(2).any(|pair| pair[0] == pair[1])
            }
            Self::ConditionalEffect => {
                own.any(|effect| matches!(effect, Event::EffectCommitted { expected: Some(_), .. }))
            }
        }
    }
}

/// The worker that holds or has held a lease, with its epoch.
fn holder(event: &Event) -> Option<(&str, Epoch)> {
    match event {
        Event::LeaseGranted { lease, .. } | Event::LeaseRenewed { lease } => {
            Some((lease.worker.as_str(), lease.epoch))
        }
        Event::LeaseEnded { holder, .. }
        | Event::TakeoverComplete { holder, .. }
        | Event::Dispatched { holder, .. }
        | Event::EffectRejected { holder, .. }
        | Event::EffectCommitted { receipt: Receipt { holder, .. }, .. } => {
            Some((holder.worker.as_str(), holder.epoch))
        }
        _ => None,
    }
}

/// The resource of that lease, with its epoch.
fn tenure(event: &Event) -> Option<(&str, Epoch)> {
    Some((event.resource()?.as_str(), holder(event)?.1))
}

/// Whether this is an effect whose holder is in none of its resource's grants. Such an effect raises no fence.
fn is_ungranted_effect(event: &Event, events: &[&Event]) -> bool {
    let is_own_grant = |other: &&&Event| {
        other.kind() == EventKind::LeaseGranted && other.resource() == event.resource()
    };
    let mut grants = events.iter().filter(is_own_grant).peekable();
    event.kind() == EventKind::EffectCommitted
        && grants.peek().is_some()
        && grants.all(|grant| holder(grant) != holder(event))
}

impl Guarantee {
    /// The kind of event from which a predecessor may no longer write, if the design fences it at all.
    #[doc(hidden)]
    pub fn fencing_event(self) -> Option<EventKind> {
        match self.fenced_from {
            FencedFrom::Grant => Some(EventKind::LeaseGranted),
            FencedFrom::Ready => Some(EventKind::TakeoverComplete),
            FencedFrom::FirstWrite => Some(EventKind::EffectCommitted),
            FencedFrom::Never => None,
        }
    }
}

impl InvariantId {
    /// Whether a design with this guarantee can break the invariant.
    #[doc(hidden)]
    pub fn is_claimed_by(self, guarantee: Guarantee) -> bool {
        match self {
            Self::NoStaleEffect => {
                guarantee.fencing_event().is_some() || guarantee.expiry || guarantee.revocation
            }
            Self::NoForgedEpoch => guarantee.rejects_invented_epochs,
            Self::OneOperationPerIntent => guarantee.stable_identity,
            Self::UnknownStaysUnknown => guarantee.definite_outcomes,
            _ => true,
        }
    }

    /// The needs of a claimed invariant. Each may have its witness in another run.
    #[doc(hidden)]
    pub fn needs(self, guarantee: Guarantee) -> Vec<Need> {
        let of_resource = |kind| Need::BesideEffect(kind, Link::Resource);
        let of_operation = |kind| Need::BesideEffect(kind, Link::Operation);
        match self {
            Self::NoStaleEffect => {
                let mut needs = match guarantee.fencing_event() {
                    Some(kind) => vec![of_resource(kind), Need::Takeover(kind)],
                    None => vec![of_resource(EventKind::LeaseEnded)],
                };
                needs.push(Need::Receipt(EventKind::EffectCommitted));
                needs.extend(guarantee.expiry.then_some(Need::Expiry));
                needs.extend(guarantee.revocation.then_some(Need::Revocation));
                needs
            }
            Self::NoForgedEpoch => vec![of_resource(EventKind::LeaseGranted)],
            Self::EpochMonotonic | Self::SingleHolder => vec![Need::SecondGrant],
            Self::OneIntentPerOperation | Self::ClaimBeforeDispatch => {
                vec![Need::Receipt(EventKind::OperationClaimed)]
            }
            Self::ReceiptBindsIntent => vec![of_operation(EventKind::OperationCompleted)],
            Self::CollisionBlocks => vec![Need::Receipt(EventKind::StatusChanged)],
            Self::UnknownStaysUnknown => vec![of_operation(EventKind::StatusChanged)],
            Self::NoLostUpdate => vec![Need::ConditionalEffect],
            Self::RejectionLeavesNoTrace => vec![of_resource(EventKind::EffectRejected)],
            Self::DurableEvidence => vec![of_operation(EventKind::Reconciled)],
            Self::ApprovalBound => vec![Need::Receipt(EventKind::ApprovalGranted)],
            Self::OneOperationPerIntent | Self::AtMostOneEffect | Self::NoPayloadInEvidence => {
                Vec::new()
            }
            Self::EveryOperationSettles => vec![Need::Settlement],
        }
    }
}
