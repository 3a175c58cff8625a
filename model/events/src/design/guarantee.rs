//! The `[guarantee]` section.

use serde::{Deserialize, Serialize};

use crate::design::DesignError;
use crate::design::refusal::refusal;
use crate::design::vocabulary::{Section, Setting, Value};

/// The guarantees that a design claims. Unclaimed guarantees are not checked.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default, rename_all = "kebab-case")]
#[expect(clippy::struct_excessive_bools, reason = "the claims are independent")]
pub struct Guarantee {
    /// The point in a takeover after which the old holder can no longer write.
    pub fenced_from: FencedFrom,
    /// Whether writes under an expired lease are rejected, even without a successor.
    pub expiry: bool,
    /// Whether writes under a revoked or released lease are rejected, even without a successor.
    pub revocation: bool,
    /// Whether a successor takes over without an operator.
    pub automatic_takeover: bool,
    /// Whether an intent keeps the same operation id across all retries.
    pub stable_identity: bool,
    /// Whether reported outcomes are reliable: only reconciliation resolves an unknown outcome,
    /// success requires a receipt, and a failed operation has no effect.
    pub definite_outcomes: bool,
    /// Whether writes under a forged epoch are rejected.
    pub rejects_invented_epochs: bool,
}

/// Declares a boolean claim that defaults to `true`.
macro_rules! truth {
    ($name:literal: $meaning:literal, true: $if_true:literal, false: $if_false:literal) => {
        Setting {
            name: $name,
            meaning: $meaning,
            values: &[
                Value { name: "true", meaning: $if_true },
                Value { name: "false", meaning: $if_false },
            ],
            listable: &[],
        }
    };
}

impl Guarantee {
    /// The schema of this section.
    pub const SECTION: Section = Section {
        name: "guarantee",
        meaning: "The guarantees that a design claims. Unclaimed guarantees are not checked.",
        settings: &[
            Setting {
                name: "fenced-from",
                meaning: "The point in a takeover after which the old holder can no longer write.",
                values: &[
                    Value { name: "ready", meaning: "When the successor is declared ready." },
                    Value { name: "grant", meaning: "When the authority records the new lease." },
                    Value {
                        name: "first-write",
                        meaning: "When the successor's first effect commits.",
                    },
                    Value { name: "never", meaning: "Never. Operators must prevent stale writes." },
                ],
                listable: &[],
            },
            truth!(
                "expiry": "Whether writes under an expired lease are rejected, even without a successor.",
                true: "An effect under an expired lease is a violation.",
                false: "An expired lease may be used until there is a successor."
            ),
            truth!(
                "revocation":
                    "Whether writes under a revoked or released lease are rejected, even without \
                     a successor.",
                true: "An effect under a revoked or released lease is a violation.",
                false: "A revoked or released lease may be used until there is a successor."
            ),
            truth!(
                "automatic-takeover": "Whether a successor takes over without an operator.",
                true: "The supervisor starts a takeover when it suspects the holder.",
                false: "The holder keeps the resource until an operator intervenes."
            ),
            truth!(
                "stable-identity": "Whether an intent keeps the same operation id across all retries.",
                true: "A second operation id for an intent is a violation.",
                false: "A retry may get a new operation id."
            ),
            truth!(
                "definite-outcomes":
                    "Whether reported outcomes are reliable: only reconciliation resolves an \
                     unknown outcome, success requires a receipt, and a failed operation has no \
                     effect.",
                true: "Inferring an outcome from a timeout is a violation.",
                false: "A timeout may be treated as success or failure."
            ),
            truth!(
                "rejects-invented-epochs": "Whether writes under a forged epoch are rejected.",
                true: "An effect under an epoch that was never issued to its worker is a violation.",
                false: "Workers are trusted not to forge epochs."
            ),
        ],
    };

    /// Returns `true` if these claims imply `other`.
    #[doc(hidden)]
    pub fn includes(self, other: Self) -> bool {
        let each = [
            (self.expiry, other.expiry),
            (self.revocation, other.revocation),
            (self.stable_identity, other.stable_identity),
            (self.definite_outcomes, other.definite_outcomes),
            (self.rejects_invented_epochs, other.rejects_invented_epochs),
        ];
        // Fencing points are not ordered, because a successor may write early.
        (self.fenced_from == other.fenced_from || other.fenced_from == FencedFrom::Never)
            && each.iter().all(|(ours, theirs)| *ours || !theirs)
    }

    /// Overrides one claim, given as `claim=value`.
    ///
    /// # Errors
    ///
    /// Returns an error that lists the accepted names if the claim or value is unknown.
    pub fn demand(self, demand: &str) -> Result<Self, DesignError> {
        let unknown = |problem| DesignError::UnknownSetting { problem };
        let (name, word) = demand.split_once('=').ok_or_else(|| {
            unknown(format!("{demand:?} is not CLAIM=VALUE, such as fenced-from=grant"))
        })?;
        let claim = Self::SECTION.setting(name).ok_or_else(|| {
            let claims = Self::SECTION.settings.iter().map(|claim| claim.name);
            unknown(refusal(name, "a claim", claims))
        })?;
        claim.values.iter().find(|value| value.name == word).ok_or_else(|| {
            let words = claim.values.iter().map(|value| value.name);
            unknown(format!("{name}: {}", refusal(word, "a value", words)))
        })?;
        let mut claims = serde_json::json!(self);
        claims[name] = if claim.is_truth() { (word == "true").into() } else { word.into() };
        Ok(serde_json::from_value(claims).expect("SECTION lists the serialized names"))
    }
}

impl Default for Guarantee {
    fn default() -> Self {
        Self {
            fenced_from: FencedFrom::default(),
            expiry: true,
            revocation: true,
            automatic_takeover: true,
            stable_identity: true,
            definite_outcomes: true,
            rejects_invented_epochs: true,
        }
    }
}

/// The point in a takeover after which the old holder can no longer write.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum FencedFrom {
    /// When the authority records the new lease.
    Grant,
    /// When the successor is declared ready.
    #[default]
    Ready,
    /// When the successor's first effect commits.
    FirstWrite,
    /// Stale writes are never guaranteed to be rejected.
    Never,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn stronger_claims_include_weaker_ones() {
        let all = Guarantee::default();
        for demand in ["fenced-from=never", "expiry=false", "stable-identity=false"] {
            let fewer = all.demand(demand).expect("the demand is valid");
            assert!(all.includes(fewer) && !fewer.includes(all), "{demand}");
            assert!(fewer.includes(fewer), "{demand}");
        }
    }
}
