//! Changes to single settings, and differences between designs.
//!
//! Roles read settings as typed fields. Ablation and repair iterate over all settings, so this
//! module also exposes them as data.
//!
//! ```
//! use holdover_model::design::Design;
//!
//! let broken = Design::named("fence-without-drain").unwrap();
//! let check = "fence.in-flight-writes".parse().unwrap();
//! let changes = broken.alternatives(check);
//! assert_eq!(changes[0].to_string(), "fence.in-flight-writes = \"drained\"");
//! let repaired = broken.with(changes[0]);
//! assert_eq!(broken.differences(&repaired), changes);
//! ```

use std::fmt;

use serde::Serialize;

pub use crate::design::value::SettingValue;

use crate::design::Design;
use crate::design::setting::{SettingId, SettingSet};
use crate::design::value::Settings;

/// A new value for one setting.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize)]
pub struct Change {
    /// The setting or claim.
    pub setting: SettingId,
    /// The new value, which must be valid for the setting.
    pub to: SettingValue,
}

impl Design {
    /// Returns the value of a setting or claim.
    pub fn value(&self, setting: SettingId) -> SettingValue {
        self.part(setting.section().name).value(setting.setting().name)
    }

    /// Returns a copy of this design with `change` applied.
    ///
    /// # Panics
    ///
    /// Panics if the value is invalid for the setting.
    #[must_use]
    pub fn with(&self, change: Change) -> Self {
        let mut changed = self.clone();
        let Change { setting, to } = change;
        let is_set = changed.part_mut(setting.section().name).set(setting.setting().name, to);
        assert!(is_set, "{setting} cannot be {to}");
        changed
    }

    /// Returns a copy of this design with `changes` applied in order.
    ///
    /// # Panics
    ///
    /// Panics if a value is invalid for its setting.
    #[must_use]
    pub fn with_all(&self, changes: impl IntoIterator<Item = Change>) -> Self {
        changes.into_iter().fold(self.clone(), |design, change| design.with(change))
    }

    /// Returns a change for every other value of a setting or claim, in declaration order. For
    /// `identity.binds`, these are the full set and the sets with one field more or less.
    pub fn alternatives(&self, setting: SettingId) -> Vec<Change> {
        let present = self.value(setting);
        let values: Vec<_> = match present {
            SettingValue::Fields(binds) => {
                binds.alternatives().into_iter().map(SettingValue::Fields).collect()
            }
            SettingValue::Word(_) | SettingValue::Truth(_) => {
                let words = setting.setting().values.iter();
                words
                    .filter_map(|word| SettingValue::of_word(setting.setting(), word.name))
                    .collect()
            }
        };
        let others = values.into_iter().filter(|value| *value != present);
        others.map(|to| Change { setting, to }).collect()
    }

    /// Returns the settings and claims in which two designs differ.
    pub fn differing(&self, other: &Self) -> SettingSet {
        let (ours, theirs) = (self.asked(), other.asked());
        [
            ours.guarantee().differing(theirs.guarantee()),
            ours.authority().differing(theirs.authority()),
            ours.lease().differing(theirs.lease()),
            ours.fence().differing(theirs.fence()),
            ours.identity().differing(theirs.identity()),
            ours.recovery().differing(theirs.recovery()),
            ours.destination().differing(theirs.destination()),
            ours.approval().differing(theirs.approval()),
            ours.request().differing(theirs.request()),
            ours.handover().differing(theirs.handover()),
            ours.workload().differing(theirs.workload()),
        ]
        .into_iter()
        .fold(SettingSet::default(), SettingSet::or)
    }

    /// Returns the changes that turn this design into `other`.
    pub fn differences(&self, other: &Self) -> Vec<Change> {
        SettingId::all()
            .map(|setting| Change { setting, to: other.value(setting) })
            .filter(|change| self.value(change.setting) != change.to)
            .collect()
    }
}

macro_rules! parts {
    ($($section:ident)+) => {
        impl Design {
            fn part(&self, section: &str) -> &dyn Settings {
                match section {
                    $(stringify!($section) => &self.$section,)+
                    _ => unreachable!("unknown section"),
                }
            }

            fn part_mut(&mut self, section: &str) -> &mut dyn Settings {
                match section {
                    $(stringify!($section) => &mut self.$section,)+
                    _ => unreachable!("unknown section"),
                }
            }
        }
    };
}

parts! {
    guarantee authority lease fence identity recovery destination approval request handover workload
}

impl fmt::Display for Change {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} = {}", self.setting, self.to)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::design::binds::Binds;
    use crate::design::{NAMED, sections};

    /// The default design, and one in which every setting differs from it.
    fn starts() -> Vec<Design> {
        let safe = Design::default();
        let other = SettingId::all().fold(safe.clone(), |design, setting| {
            design.with(*design.alternatives(setting).last().unwrap())
        });
        vec![safe, other]
    }

    #[test]
    fn every_change_can_be_applied_and_parsed() {
        for start in starts() {
            for setting in SettingId::all() {
                for change in start.alternatives(setting) {
                    assert_ne!(start.value(setting), change.to);
                    let changed = start.with(change);
                    assert_eq!(changed.value(setting), change.to);
                    assert_eq!(start.differences(&changed), [change]);
                    assert_eq!(start, changed.with(Change { setting, to: start.value(setting) }));
                    let read = Design::from_toml("one line", &change.to_string()).unwrap();
                    assert_eq!(read, Design::default().with(change));
                }
            }
        }
    }

    #[test]
    fn alternatives_exclude_only_the_current_value() {
        for start in starts() {
            for (section, setting) in
                sections().flat_map(|section| section.settings.iter().map(move |s| (section, s)))
            {
                let id = SettingId::of(section.name, setting.name);
                if setting.listable.is_empty() {
                    let known = setting
                        .values
                        .iter()
                        .map(|word| SettingValue::of_word(setting, word.name).unwrap());
                    let others: Vec<_> = known.filter(|value| *value != start.value(id)).collect();
                    let offered: Vec<_> = start.alternatives(id).iter().map(|one| one.to).collect();
                    assert_eq!(offered, others, "{id}");
                    assert_eq!(offered.len(), setting.values.len() - 1, "{id}");
                }
            }
        }
    }

    #[test]
    fn binds_alternatives_are_the_full_set_then_additions_then_removals() {
        let offered = |line: &str| -> Vec<String> {
            let design = Design::from_toml("binds", line).unwrap();
            let changes = design.alternatives(SettingId::of("identity", "binds"));
            changes.iter().map(|change| change.to.to_string()).collect()
        };
        let every = offered("");
        assert_eq!(every.len(), Binds::FIELDS.len(), "{every:?}");
        assert!(every.iter().all(|set| set.matches('"').count() == 2 * (Binds::FIELDS.len() - 1)));

        let two = offered("identity.binds = [\"run-id\", \"step-id\"]");
        assert_eq!(two[0], "\"every-field\"");
        assert_eq!(two[1], "[\"run-id\", \"step-id\", \"principal\"]");
        assert_eq!(two[two.len() - 2..], ["[\"step-id\"]", "[\"run-id\"]"]);
        assert_eq!(two.len(), 1 + (Binds::FIELDS.len() - 2) + 2);

        let one = offered("identity.binds = [\"method\"]");
        assert_eq!(one.len(), 1 + (Binds::FIELDS.len() - 1), "never the empty set: {one:?}");

        let but_one = format!("identity.binds = {:?}", &Binds::FIELDS[1..]);
        let whole = offered(&but_one).iter().filter(|set| *set == "\"every-field\"").count();
        assert_eq!(whole, 1);
    }

    #[test]
    fn differences_turn_one_design_into_another() {
        let designs: Vec<_> =
            NAMED.iter().map(|(name, text)| Design::from_toml(name, text).unwrap()).collect();
        for (from, to) in designs.iter().flat_map(|a| designs.iter().map(move |b| (a, b))) {
            let differences = from.differences(to);
            assert_eq!(from.differing(to).iter().count(), differences.len());
            let arrived = from.with_all(differences);
            assert!(arrived.differences(to).is_empty());
            assert_eq!(arrived.name, from.name, "the name is not a setting");
        }
    }

    #[test]
    fn a_change_serializes_as_setting_and_value() {
        let design = Design::default();
        let written = |name: &str| {
            let change = *design.alternatives(SettingId::named(name).unwrap()).last().unwrap();
            serde_json::to_string(&change).unwrap()
        };
        assert_eq!(written("fence.check"), r#"{"setting":"fence.check","to":"any-higher"}"#);
        assert_eq!(written("guarantee.expiry"), r#"{"setting":"guarantee.expiry","to":false}"#);
        assert!(written("identity.binds").ends_with(r#""to":["run-id","step-id","principal","target","method","payload-hash","expected-version","approval-id"]}"#));
    }

    #[test]
    #[should_panic(expected = "fence.check cannot be \"drained\"")]
    fn a_value_of_another_setting_panics() {
        let setting = SettingId::of("fence", "check");
        let _ = Design::default().with(Change { setting, to: SettingValue::Word("drained") });
    }
}
