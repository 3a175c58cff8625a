//! The effects that agents can request.

use holdover_model::identity::{ApprovalId, StepId};
use holdover_model::intent::{Payload, Target};
use holdover_model::resource::{Incarnation, ResourceId, ResourceVersion, Version};
use holdover_model::role::agent::Task;
use serde::{Deserialize, Serialize};

/// A kind of effect.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Effect {
    /// Changes a staging routing rule.
    RoutingRule,
    /// Raises a billing limit.
    BillingLimit,
    /// Rotates a webhook destination.
    WebhookDestination,
    /// Issues an invoice. It has no version precondition, so only its operation id prevents a
    /// duplicate.
    Invoice,
}

impl Effect {
    /// Every kind of effect.
    pub const ALL: &'static [Self] =
        &[Self::RoutingRule, Self::BillingLimit, Self::WebhookDestination, Self::Invoice];

    /// Returns the resource that the effect changes.
    pub fn target(self) -> Target {
        let (system, environment, resource) = match self {
            Self::RoutingRule => ("gateway", "staging", "routing-rule/checkout"),
            Self::BillingLimit => ("payments", "production", "billing/account-418/limit"),
            Self::WebhookDestination => ("payments", "production", "webhook/account-418"),
            Self::Invoice => ("payments", "production", "invoices/account-418"),
        };
        Target { system: system.into(), environment: environment.into(), resource: resource.into() }
    }

    fn method(self) -> &'static str {
        match self {
            Self::RoutingRule => "update_rule",
            Self::BillingLimit => "update_limit",
            Self::WebhookDestination => "update_destination",
            Self::Invoice => "issue",
        }
    }

    /// Returns the step id of a plan's `number`-th task.
    pub fn step_id(self, number: usize) -> StepId {
        StepId::new(format!("{}-{number}", self.method()))
    }

    /// Builds a plan's `number`-th task with this effect.
    pub fn task(self, number: usize) -> Task {
        Task {
            step_id: self.step_id(number),
            target: self.target(),
            method: self.method().into(),
            payload: Payload::new(format!("payload of task {number}")),
            approval_id: approval_of(number),
            is_conditional: self != Self::Invoice,
            is_approved: true,
        }
    }
}

/// The approval for a plan's `number`-th task.
pub(crate) fn approval_of(number: usize) -> ApprovalId {
    ApprovalId::new(format!("approval-{}", 552 + number))
}

/// Returns the destination's resources with their initial versions.
pub fn resources() -> impl Iterator<Item = (ResourceId, ResourceVersion)> {
    let version = ResourceVersion { incarnation: Incarnation(1), version: Version(26) };
    Effect::ALL.iter().map(move |effect| (effect.target().resource_id(), version))
}
