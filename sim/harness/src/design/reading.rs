//! The values of each setting that a behaviour leaves possible.

use std::collections::BTreeMap;

use holdover_model::design::change::SettingValue;
use holdover_model::design::setting::SettingId;

#[allow(clippy::enum_glob_use, reason = "the table names every behaviour")]
use crate::checklist::behaviour::Behaviour::{self, *};

/// A behaviour, and the values with which a system can have it, the likeliest first. None of them means that the
/// behaviour makes the later ones misleading.
type Sign = (Behaviour, &'static [&'static str]);

const COLLIDING_IDS: &[&str] =
    &["run-and-millisecond", "process-counter", "truncated-hash", "request-id"];

/// The first sign that the system shows decides, so the weaker behaviours come first.
const SIGNS: &[(&str, &[Sign])] = &[
    (
        "authority.epoch",
        &[(SameEpoch, &[]), (HigherEpoch, &["per-acquisition", "per-owner-change"])],
    ),
    (
        "authority.durability",
        &[
            (SameEpoch, &[]),
            (EpochReissuedAfterRestart, &["memory", "after-reply"]),
            (EpochSurvivesRestart, &["before-reply", "after-reply"]),
        ],
    ),
    (
        "fence.enforced-at",
        &[
            (SameEpoch, &[]),
            (LateWriteAccepted, &["nowhere", "adapter"]),
            (LateWriteRejected, &["destination", "proxy"]),
            // The late write got a stored result, which a destination may look up before it checks its fence.
            (EarlyWriteAccepted, &["nowhere", "adapter", "destination", "proxy"]),
            (EarlyWriteRejected, &["destination", "proxy"]),
        ],
    ),
    (
        "fence.advance",
        &[
            (SameEpoch, &[]),
            (LateWriteAccepted, &[]),
            (EarlyWriteAccepted, &["on-first-write"]),
            (FenceConsulted, &["consulted-separately", "with-grant"]),
            (FenceAnnounced, &["before-ready"]),
            // One transaction is not enough if it reads the lease without a lock.
            (FenceInLeaseStore, &["with-grant", "consulted-separately", "before-ready"]),
            (EarlyWriteRejected, &["before-ready", "with-grant", "consulted-separately"]),
        ],
    ),
    (
        "fence.completion",
        &[(TokenReadBack, &[]), (RejectionHarms, &["by-operation-id-only", "fenced"])],
    ),
    (
        "identity.allocated-by",
        &[
            (SharedId, COLLIDING_IDS),
            (NewId, &["per-attempt", "process-counter", "run-and-millisecond", "request-id"]),
            (
                KeptId,
                &[
                    "ledger",
                    "run-and-millisecond",
                    "process-counter",
                    "truncated-hash",
                    "request-id",
                ],
            ),
        ],
    ),
    (
        "identity.claim",
        &[
            (NewId, &[]),
            (CopiesDiverge, &["lookup-then-insert"]),
            // One server may have handled them in turn.
            (CopiesConverge, &["unique-insert", "lookup-then-insert"]),
        ],
    ),
    (
        "identity.on-mismatch",
        &[
            (ChangeAccepted, &["return-stored", "newest-wins", "record-only"]),
            (SharedId, &["return-stored", "newest-wins", "record-only", "block"]),
            (ChangeRefused, &["block"]),
        ],
    ),
    (
        "identity.carried",
        &[
            (RepeatedEffect, &[]),
            (Deduplicated, &["to-destination"]),
            (LookupById, &["to-destination"]),
        ],
    ),
    (
        "recovery.on-timeout",
        &[
            (BlindRetry, &["retry-blindly", "assume-failed"]),
            (RetryAfterLookup, &["retry-blindly", "assume-failed", "reconcile"]),
            // The write itself may have ended the job, so that nothing was left to do.
            (NoRetry, &[]),
            (LookupByState, &["reconcile", "assume-failed", "assume-succeeded"]),
            (LookupById, &["reconcile"]),
        ],
    ),
    ("recovery.orphans", &[(Abandonment, &["abandoned"]), (Succession, &["asked-again"])]),
    (
        "recovery.reconcile-by",
        &[(LookupByState, &["resource-state", "operation-id"]), (LookupById, &["operation-id"])],
    ),
    ("destination.dedupe", &[(RepeatedEffect, &["none"]), (Deduplicated, &["operation-id"])]),
    ("handover.counter", &[(SameEpoch, &["reset-on-reclaim"]), (HigherEpoch, &["kept"])]),
    ("handover.token", &[(TokenReadBack, &["read-back"])]),
    (
        "handover.attempt",
        &[
            (RejectionHarms, &["open", "ends-with-lease"]),
            (RejectionEndsAttempt, &["ends-with-lease", "open"]),
        ],
    ),
    // A test may use only some of a system's writes.
    (
        "workload.writes",
        &[
            (ConditionalWrite, &["mixed", "unconditional"]),
            (UnconditionalWrite, &["unconditional", "mixed"]),
        ],
    ),
];

/// What the experiments say about one setting.
pub(super) struct Reading<'a> {
    pub(super) likeliest: SettingValue,
    /// The further values that would look the same.
    pub(super) others: Vec<SettingValue>,
    pub(super) evidence: &'a str,
}

impl<'a> Reading<'a> {
    pub(super) fn of(
        setting: SettingId,
        behaviours: &'a BTreeMap<Behaviour, String>,
    ) -> Option<Self> {
        let name = setting.to_string();
        let (_, signs) = SIGNS.iter().find(|(known, _)| *known == name)?;
        let (evidence, words) = signs
            .iter()
            .find_map(|(behaviour, words)| Some((behaviours.get(behaviour)?, *words)))?;
        let mut values = words.iter().map(|word| SettingValue::Word(word));
        Some(Self { likeliest: values.next()?, others: values.collect(), evidence })
    }

    pub(super) fn values(&self) -> impl Iterator<Item = SettingValue> {
        [self.likeliest].into_iter().chain(self.others.iter().copied())
    }
}

/// Such as `"nowhere" or "adapter"`.
pub(super) fn alternatives(values: impl IntoIterator<Item = SettingValue>) -> String {
    let mut words: Vec<_> = values.into_iter().map(|value| value.to_string()).collect();
    let last = words.pop().unwrap_or_default();
    if words.is_empty() { last } else { format!("{} or {last}", words.join(", ")) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_sign_names_values_of_its_setting() {
        for (name, signs) in SIGNS {
            let known = SettingId::named(name).unwrap().setting().values;
            for word in signs.iter().flat_map(|(_, words)| *words) {
                assert!(known.iter().any(|value| value.name == *word), "{name} = {word}");
            }
        }
    }
}
