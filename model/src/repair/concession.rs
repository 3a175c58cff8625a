//! The claims that must be dropped when no repair meets all of them.
//!
//! The search starts with no optional claims and adds them back one at a time, outcomes and
//! identity first. A claim is retained if some repair meets it together with those retained before
//! it.

use crate::design::Design;
use crate::design::change::{Change, SettingValue};
use crate::design::setting::{SettingId, SettingSet};
use crate::invariant::Violation;
use crate::repair::candidate::Domain;
use crate::repair::search::RepairSearch;
use crate::repair::{Concession, Impossible, Repair};

/// This claim also changes behaviour and determines which others are attainable, so it is not in
/// [`CLAIMS`].
const AUTOMATIC_TAKEOVER: SettingId = SettingId::of("guarantee", "automatic-takeover");

/// The claims in the order in which they are restored, each with its values from strongest to
/// weakest.
const CLAIMS: &[(SettingId, &[SettingValue])] = &[
    (SettingId::of("guarantee", "definite-outcomes"), TRUTH),
    (SettingId::of("guarantee", "stable-identity"), TRUTH),
    (
        SettingId::of("guarantee", "fenced-from"),
        &[
            SettingValue::Word("grant"),
            SettingValue::Word("ready"),
            SettingValue::Word("first-write"),
            SettingValue::Word("never"),
        ],
    ),
    (SettingId::of("guarantee", "expiry"), TRUTH),
    (SettingId::of("guarantee", "revocation"), TRUTH),
    (SettingId::of("guarantee", "rejects-invented-epochs"), TRUTH),
];

const TRUTH: &[SettingValue] = &[SettingValue::Truth(true), SettingValue::Truth(false)];

/// Explains why a design has no repair, and finds a safe fallback.
pub(super) fn impossible(
    search: &mut RepairSearch<'_>,
    domain: &Domain,
    violation: &Violation,
    is_proved: bool,
) -> Impossible {
    let claimed = &domain.design;
    let unmet = attainable_claims(search, domain, claimed)
        .map_or_else(Vec::new, |kept| concessions(claimed, &kept));
    let manual_takeover =
        claimed.with(Change { setting: AUTOMATIC_TAKEOVER, to: SettingValue::Truth(false) });
    let safe_answer = attainable_claims(search, domain, &manual_takeover).map(|kept| {
        let given_up = concessions(claimed, &kept).into_iter().map(|claim| claim.change);
        let changes = given_up.chain(kept.repair.changes).collect();
        Repair { changes, ..kept.repair }
    });
    let because = blocking_settings(search, claimed);
    Impossible { is_proved, unmet, violation: violation.clone(), because, safe_answer }
}

/// The strongest attainable claims.
struct Attainable {
    /// The design with only those claims.
    claiming: Design,
    repair: Repair,
    /// The claims for which a stronger value was not ruled out.
    undecided: SettingSet,
}

/// The claims that `kept` weakens.
fn concessions(claimed: &Design, kept: &Attainable) -> Vec<Concession> {
    let differences = claimed.differences(&kept.claiming).into_iter();
    differences
        .filter(|change| change.setting.is_claim())
        .map(|change| Concession { change, is_proved: !kept.undecided.contains(change.setting) })
        .collect()
}

/// Restores as many claims as a repair can meet. Returns `None` if even the weakest claims have no
/// repair.
fn attainable_claims(
    search: &mut RepairSearch<'_>,
    domain: &Domain,
    claimed: &Design,
) -> Option<Attainable> {
    let weakest = |(setting, values): &(SettingId, &[SettingValue])| Change {
        setting: *setting,
        to: values[values.len() - 1],
    };
    let mut claiming = claimed.with_all(CLAIMS.iter().map(weakest));
    let mut repair_for =
        |design: &Design| search.run("attainable claims", &domain.claiming(design), 1);
    let mut repair = repair_for(&claiming).repairs.pop()?;
    let mut undecided = SettingSet::default();
    for (setting, values) in CLAIMS {
        let claim = claimed.value(*setting);
        let no_stronger = values.iter().skip_while(|value| **value != claim);
        for to in no_stronger.filter(|value| **value != claiming.value(*setting)) {
            let wanted = claiming.with(Change { setting: *setting, to: *to });
            let mut attempt = repair_for(&wanted);
            if let Some(found) = attempt.repairs.pop() {
                (claiming, repair) = (wanted, found);
                break;
            }
            if !attempt.is_exhausted {
                undecided = undecided.with(*setting);
            }
        }
    }
    Some(Attainable { claiming, repair, undecided })
}

/// The fixed settings that prevent a repair.
fn blocking_settings(search: &mut RepairSearch<'_>, claimed: &Design) -> Vec<Change> {
    let current = |setting| Change { setting, to: claimed.value(setting) };
    let alone = claimed.fixed.iter().filter(|setting| {
        let freed = Design { fixed: claimed.fixed.without(*setting), ..claimed.clone() };
        !search.run("blocking settings", &Domain::new(&freed), 1).repairs.is_empty()
    });
    let blocking_settings: Vec<_> = alone.map(current).collect();
    if blocking_settings.is_empty() {
        return claimed.fixed.iter().map(current).collect();
    }
    blocking_settings
}
