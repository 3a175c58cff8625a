//! Default costs of changing a setting.
//!
//! Real costs depend on the system, so the defaults measure only the reach of a change: one person
//! can set a flag, but every participant must adopt a new protocol. A design file can override them
//! under `[cost]` (see [`changeable`](super::changeable)).

use std::fmt;

use serde::{Deserialize, Deserializer, Serialize};

use crate::design::setting::SettingId;

use Effort::{Component, Configuration, Elsewhere, Protocol, Stored};

/// The cost of a change, from 1 (a line of configuration) to 100.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize)]
pub struct Cost(u8);

impl Cost {
    /// The highest valid cost.
    pub const MAX: u8 = 100;

    /// Returns `None` unless `cost` is between 1 and [`MAX`](Self::MAX).
    pub fn new(cost: u8) -> Option<Self> {
        (1..=Self::MAX).contains(&cost).then_some(Self(cost))
    }

    /// Returns the cost as a number.
    pub fn get(self) -> u8 {
        self.0
    }
}

impl fmt::Display for Cost {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(&self.0.to_string())
    }
}

impl<'de> Deserialize<'de> for Cost {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let cost = u8::deserialize(deserializer)?;
        Self::new(cost).ok_or_else(|| {
            serde::de::Error::custom(format!("a cost must be from 1 to {}, not {cost}", Self::MAX))
        })
    }
}

/// The reach of a change.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Effort {
    /// A configuration value or flag.
    Configuration,
    /// The code of one component.
    Component,
    /// A component's storage format or schema, including existing data.
    Stored,
    /// A protocol between components with different owners.
    Protocol,
    /// A new capability in another service.
    Elsewhere,
}

impl Effort {
    /// Every level, cheapest first.
    pub const ALL: [Self; 5] = [Configuration, Component, Stored, Protocol, Elsewhere];

    /// Returns the default cost. A protocol change equals two component changes and a flag, and is
    /// cheaper than three component changes.
    pub fn cost(self) -> Cost {
        Cost(match self {
            Configuration => 1,
            Component => 2,
            Stored => 3,
            Protocol => 5,
            Elsewhere => 8,
        })
    }

    /// Returns a short description.
    pub fn meaning(self) -> &'static str {
        match self {
            Configuration => "a configuration value or flag",
            Component => "the code of one component",
            Stored => "a component's storage format and existing data",
            Protocol => "a protocol between components with different owners",
            Elsewhere => "a new capability in another service",
        }
    }
}

/// Returns the reach of a change and the reason for it, or `None` for a claim.
pub(super) fn effort(setting: SettingId) -> Option<(Effort, &'static str)> {
    let found = EFFORTS.iter().find(|(known, ..)| *known == setting);
    found.map(|(_, effort, reason)| (*effort, *reason))
}

macro_rules! efforts {
    ($($section:literal { $($setting:literal: $effort:ident, $reason:literal;)+ })+) => {
        const EFFORTS: &[(SettingId, Effort, &str)] =
            &[$($((SettingId::of($section, $setting), $effort, $reason),)+)+];
    };
}

efforts! {
    "authority" {
        "epoch": Stored, "A counter is stored beside the lease, and outlives it.";
        "durability": Component, "The authority writes and syncs before it replies.";
        "restore": Component, "The authority raises its epochs when it starts from a backup.";
        "time": Component, "The authority uses its own clock instead of a request field.";
        "reacquire": Component, "The authority distinguishes the holder's requests from other workers'.";
        "takeover": Component, "The authority checks the epoch that the supervisor already reads.";
        "renew": Component, "The authority checks the epoch that it issued with the lease.";
        "release": Component, "The authority checks the epoch that it issued with the lease.";
    }
    "lease" {
        "expiry-judged-by": Protocol,
            "The authority, workers and challengers must agree on which of them decides expiry.";
        "renewal": Component, "The worker's renewal call moves, or takes a different flag.";
        "on-late-grant": Component, "The worker releases a lease that it has stopped waiting for.";
        "on-release": Component, "The worker stops its renewal thread before it releases.";
        "proof-after-reconnect": Component, "The worker discards its lease when it reconnects.";
    }
    "fence" {
        "enforced-at": Elsewhere, "The enforcing service needs support for leases.";
        "check": Component, "One comparison changes in the existing fence.";
        "advance": Protocol,
            "The authority must update the destination and await confirmation before each \
             takeover.";
        "in-flight-writes": Component, "The destination aborts writes that it has already admitted.";
        "completion": Protocol, "Workers report their attempt number, and the ledger checks it.";
        "misconfigured": Configuration, "Startup fails if the mode is unknown.";
    }
    "identity" {
        "allocated-by": Protocol, "Callers request ids instead of generating them.";
        "claim": Stored, "It needs a unique index, which existing rows may violate.";
        "claimed": Component, "Two steps in one component are reordered.";
        "on-mismatch": Stored, "Each id is stored with its intent, for comparison.";
        "retention": Configuration, "The retention period changes.";
        "carried": Protocol, "Every hop to the destination must forward the id.";
        "answers-matched-by": Component, "The table of pending calls uses a different key.";
        "binds": Stored, "Existing fingerprints cover different fields from new ones.";
    }
    "recovery" {
        "on-timeout": Component, "The worker's timeout handler changes.";
        "on-refused": Component, "The worker checks how many rows its claim updated.";
        "orphans": Component, "The client adds a timeout to its request.";
        "reconcile-by": Protocol, "The destination must support lookups by operation id.";
        "stored-outcome": Stored, "Each entry records its class of outcome.";
        "resend": Configuration, "Transport-level retries are disabled.";
        "conflict-after-unknown": Component, "The worker handles a conflict on a retry differently.";
    }
    "destination" {
        "dedupe": Stored, "The destination stores an id with each effect, and a receipt.";
        "version": Stored, "The resource gets a column that changes when it is recreated.";
        "receipt": Component, "Effect and receipt go into one transaction.";
        "conditions": Component, "The destination evaluates the conditions that it already accepts.";
        "rejected-write": Component, "The check moves before the write, and payloads are not logged.";
    }
    "approval" {
        "bound-to": Protocol, "The requester and the verifier must hash the same intent.";
        "use": Stored, "Each use of an approval is persisted.";
    }
    "request" {
        "key": Stored, "Existing records are stored under keys of the old scope.";
        "numbers": Component, "The connection assigns the numbers instead of its callers.";
        "replies": Component, "The connection pool discards a connection after a timeout.";
    }
    "handover" {
        "counter": Component, "The reclaim leaves the counter unchanged.";
        "token": Component, "The worker keeps the token that its acquisition returned.";
        "cache": Component, "The worker clears its cache when it acquires a lease.";
        "attempt": Component, "A worker that is rejected as stale leaves the outcome to its successor.";
    }
    "workload" {
        "writes": Protocol, "Clients must read a version and send it with each write.";
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_settings_have_a_cost_and_a_reason() {
        for setting in SettingId::all() {
            let entries = EFFORTS.iter().filter(|(known, ..)| *known == setting).count();
            assert_eq!(entries, usize::from(!setting.is_claim()), "{setting}");
            if let Some((_, reason)) = effort(setting) {
                assert!(reason.ends_with('.') && reason.len() > 10, "{setting}: {reason:?}");
            }
        }
    }

    #[test]
    fn costs_increase_with_effort_and_stay_in_range() {
        assert!(Effort::ALL.is_sorted_by(|a, b| a < b && a.cost() < b.cost()));
        assert!(Effort::ALL.iter().all(|effort| EFFORTS.iter().any(|(_, used, _)| used == effort)));
        assert_eq!(Cost::new(0), None);
        assert_eq!(Cost::new(100).map(Cost::get), Some(100));
        assert_eq!(Cost::new(101), None);
    }
}
