//! What a design claims. Only claims are checked.

use serde::{Deserialize, Serialize};

use crate::design::DesignError;
use crate::design::refusal::refusal;
use crate::design::vocabulary::{Section, Setting, Value};

/// What a design claims.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default, rename_all = "kebab-case")]
#[expect(clippy::struct_excessive_bools, reason = "a claim is made or not")]
pub struct Guarantee {
    /// From which moment on the old holder cannot change the resource any more.
    pub fenced_from: FencedFrom,
    /// Whether an expired lease admits no effect, even if nobody succeeds to it.
    pub expiry: bool,
    /// Whether a revoked or released lease admits no effect, even if nobody succeeds to it.
    pub revocation: bool,
    /// Whether a successor takes over without a person.
    pub automatic_takeover: bool,
    /// Whether an intent keeps one operation id, whoever retries it.
    pub stable_identity: bool,
    /// Whether outcomes are definite: unknown leaves only by a reconcile, nothing completes
    /// without a receipt, and what counts as failed has no effect.
    pub definite_outcomes: bool,
    /// Whether an epoch that a worker made up admits no effect.
    pub rejects_invented_epochs: bool,
}

/// A claim that is made, if nothing is said, or is not.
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
    /// The section as data.
    pub const SECTION: Section = Section {
        name: "guarantee",
        meaning: "What a design claims. Only claims are checked.",
        settings: &[
            Setting {
                name: "fenced-from",
                meaning: "From which moment on the old holder cannot change the resource any more.",
                values: &[
                    Value {
                        name: "ready",
                        meaning: "The moment the successor is told that it is ready.",
                    },
                    Value {
                        name: "grant",
                        meaning: "The moment the authority records the new lease.",
                    },
                    Value {
                        name: "first-write",
                        meaning: "The moment the successor's first effect commits.",
                    },
                    Value {
                        name: "never",
                        meaning: "Nothing keeps an old write from landing: people have to.",
                    },
                ],
                listable: &[],
            },
            truth!(
                "expiry": "Whether an expired lease admits no effect, even if nobody succeeds to it.",
                true: "An effect under an expired lease is a violation.",
                false: "An expired lease may be used until somebody succeeds to it."
            ),
            truth!(
                "revocation":
                    "Whether a revoked or released lease admits no effect, even if nobody succeeds to it.",
                true: "An effect under a revoked or released lease is a violation.",
                false: "A revoked or released lease may be used until somebody succeeds to it."
            ),
            truth!(
                "automatic-takeover": "Whether a successor takes over without a person.",
                true: "A supervisor's suspicion is enough.",
                false: "Whoever holds the resource keeps it until a person decides."
            ),
            truth!(
                "stable-identity": "Whether an intent keeps one operation id, whoever retries it.",
                true: "A second operation id for an intent is a violation.",
                false: "A retry may be an operation of its own."
            ),
            truth!(
                "definite-outcomes":
                    "Whether outcomes are definite: unknown leaves only by a reconcile, nothing \
                     completes without a receipt, and what counts as failed has no effect.",
                true: "An outcome that is concluded from silence is a violation.",
                false: "Silence may be taken for an answer."
            ),
            truth!(
                "rejects-invented-epochs": "Whether an epoch that a worker made up admits no effect.",
                true: "An effect under an epoch that was never issued to its worker is a violation.",
                false: "Workers are taken to be honest about their epochs."
            ),
        ],
    };

    /// Whether a design that keeps these claims keeps the others, too.
    #[doc(hidden)]
    pub fn includes(self, other: Self) -> bool {
        let each = [
            (self.expiry, other.expiry),
            (self.revocation, other.revocation),
            (self.stable_identity, other.stable_identity),
            (self.definite_outcomes, other.definite_outcomes),
            (self.rejects_invented_epochs, other.rejects_invented_epochs),
        ];
        // From when on an old holder is fenced is not compared: a successor may write early.
        (self.fenced_from == other.fenced_from || other.fenced_from == FencedFrom::Never)
            && each.iter().all(|(ours, theirs)| *ours || !theirs)
    }

    /// These claims with another value for one of them, given as `claim=value`.
    ///
    /// # Errors
    ///
    /// When there is no such claim or value: one line with what would be accepted.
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

/// From which moment on the old holder cannot change the resource any more.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum FencedFrom {
    /// The moment the authority records the new lease.
    Grant,
    /// The moment the successor is told that it is ready.
    #[default]
    Ready,
    /// The moment the successor's first effect commits.
    FirstWrite,
    /// No moment: nothing keeps an old write from landing.
    Never,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn who_keeps_more_keeps_less() {
        let all = Guarantee::default();
        for demand in ["fenced-from=never", "expiry=false", "stable-identity=false"] {
            let fewer = all.demand(demand).expect("it is a claim");
            assert!(all.includes(fewer) && !fewer.includes(all), "{demand}");
            assert!(fewer.includes(fewer), "{demand}");
        }
    }
}
