//! The reason why a rule has no witness, and what would give it one.

use holdover_events::event::EventKind;
use holdover_events::invariant::Need;

use super::near_miss::{Mismatch, NearMiss};
use crate::interface::{Interface, Setting};

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Gap<'a> {
    /// The guarantee leaves the rule out.
    Unclaimed,
    /// A receipt that the rule reads is logged wrongly.
    NearMiss(&'a NearMiss),
    /// A fence is claimed, and no resource with effects has the receipt that marks it.
    NoFence(Need, Option<&'a Mismatch>),
    /// No run has met this need.
    Unmet(Need, Option<&'a Mismatch>),
}

impl Gap<'_> {
    /// Whether the receipts are at fault, rather than the faults or the workload.
    pub(crate) fn is_defect(self) -> bool {
        match self {
            Self::NearMiss(_) | Self::NoFence(..) => true,
            Self::Unclaimed | Self::Unmet(..) => false,
        }
    }

    /// Whether a rule that the user has selected may have this gap, which then only withholds `HOLDS`.
    pub(crate) fn is_tolerated(self) -> bool {
        matches!(self, Self::Unclaimed | Self::Unmet(Need::Expiry | Need::Revocation, _))
    }

    /// Continues "not checked, because".
    pub(crate) fn reason(self, interface: Interface) -> String {
        match self {
            Self::Unclaimed => "the guarantee does not claim it".into(),
            Self::NearMiss(near_miss) => near_miss.to_string(),
            Self::NoFence(need, Some(mismatch)) => {
                format!("{}. {mismatch}. Use one name in both", absence(need))
            }
            Self::NoFence(need, None) => format!("{}. {}", absence(need), fence_remedy(interface)),
            Self::Unmet(need, Some(mismatch)) => {
                format!("{}. For example, {mismatch}", absence(need))
            }
            Self::Unmet(need, None) => match remedy(need, interface) {
                Some(remedy) => format!("{}. {remedy}", absence(need)),
                None => absence(need),
            },
        }
    }
}

fn absence(need: Need) -> String {
    match need {
        Need::Receipt(kind) => format!("no `{kind}` was logged"),
        Need::BesideEffect(kind, link) => {
            format!("no {} has both `{kind}` and `effect-committed`", link.field())
        }
        Need::Takeover(kind) => {
            format!("no resource with effects was taken over: no `{kind}` is that of a successor")
        }
        Need::Expiry => {
            "no resource with effects has a `lease-ended` with the cause `expired`".into()
        }
        Need::Revocation => {
            "no resource with effects has a `lease-ended` with the cause `released` or `revoked`"
                .into()
        }
        Need::Settlement => "no `intent-answered` or final `status-changed` was logged".into(),
        Need::SecondGrant => "no resource has a second `lease-granted`".into(),
        Need::ConditionalEffect => "no `effect-committed` has an `expected` version".into(),
    }
}

/// The next step, unless it is only to log the missing receipt.
fn remedy(need: Need, interface: Interface) -> Option<String> {
    let disclaim = |claim| format!("Log it, or set {}", interface.name_of(claim));
    match need {
        Need::BesideEffect(EventKind::TakeoverComplete, _) => Some(fence_remedy(interface)),
        Need::BesideEffect(EventKind::LeaseEnded, _) => Some(end_remedy(interface)),
        Need::Takeover(_) => Some(
            "That needs a second worker, a fault that outlasts the lease, and receipts of both holders".into(),
        ),
        Need::Expiry => Some(disclaim(Setting::NoExpiry)),
        Need::Revocation => Some(disclaim(Setting::NoRevocation)),
        Need::Receipt(_) | Need::BesideEffect(..) | Need::SecondGrant | Need::ConditionalEffect | Need::Settlement => {
            None
        }
    }
}

fn fence_remedy(interface: Interface) -> String {
    format!(
        "Log the former for each new holder. If only a successor's write fences, or nothing does, set {}",
        interface.name_of(Setting::WeakerFence)
    )
}

fn end_remedy(interface: Interface) -> String {
    format!(
        "Log the former when a lease ends, or set {} and {}",
        interface.name_of(Setting::NoExpiry),
        interface.name_of(Setting::NoRevocation)
    )
}
