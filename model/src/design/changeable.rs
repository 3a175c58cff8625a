//! Constraints on repairs: fixed settings and custom costs.
//!
//! A repair is useless if it changes a third-party destination or proxy. A design file can
//! therefore fix a setting or a whole section, or override the cost of changing it.
//!
//! ```
//! use holdover_model::design::Design;
//!
//! let design = Design::from_toml("ours.toml", r#"
//!     fixed = ["fence.enforced-at", "destination"]
//!     [cost]
//!     "identity" = 10
//!     "identity.retention" = 2
//! "#).unwrap();
//! let setting = |name: &str| name.parse().unwrap();
//! assert!(design.is_fixed(setting("destination.dedupe")));
//! assert!(!design.is_fixed(setting("fence.check")));
//! assert_eq!(design.cost(setting("identity.claim")).get(), 10);
//! assert_eq!(design.cost(setting("identity.retention")).get(), 2);
//! ```

use std::collections::BTreeMap;
use std::fmt;

use serde::de::Error;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use crate::design::cost::{Cost, effort};
use crate::design::guarantee::Guarantee;
use crate::design::refusal::refusal;
use crate::design::setting::{SettingId, SettingSet};
use crate::design::{DesignError, SECTIONS};

/// The `[cost]` table. An entry for a setting overrides the entry for its section.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Costs {
    entries: BTreeMap<Part, Cost>,
}

impl Costs {
    /// Returns the setting's cost, falling back to its section's and then to the
    /// [default](super::cost).
    ///
    /// # Panics
    ///
    /// Panics if `setting` is a claim.
    pub(super) fn of(&self, setting: SettingId) -> Cost {
        let of_section = || self.entries.get(&Part::Section(setting.section().name));
        let declared = self.entries.get(&Part::Setting(setting)).or_else(of_section);
        declared.copied().unwrap_or_else(|| {
            let (effort, _) = effort(setting).expect("a claim has no cost");
            effort.cost()
        })
    }

    /// Sets the cost of a setting, or of each setting in a section.
    ///
    /// # Errors
    ///
    /// Returns an error if the name is unknown, is a claim, or already has a cost.
    pub(super) fn insert(&mut self, name: &str, cost: Cost) -> Result<(), DesignError> {
        let part = Part::named(name)?;
        match self.entries.insert(part, cost) {
            None => Ok(()),
            Some(_) => Err(unknown(format!("the cost of {part} is given twice"))),
        }
    }
}

/// The target of a `fixed` or `[cost]` entry.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Part {
    /// A whole section.
    Section(&'static str),
    /// A single setting.
    Setting(SettingId),
}

impl Part {
    /// Parses a section name, `section.setting`, or an unambiguous setting name.
    ///
    /// # Errors
    ///
    /// Returns an error if the name is unknown or is a claim.
    pub(super) fn named(name: &str) -> Result<Self, DesignError> {
        if let Some(section) = SECTIONS.iter().find(|section| section.name == name) {
            return Ok(Self::Section(section.name));
        }
        let is_claim = |id: SettingId| id.is_claim();
        match SettingId::named(name) {
            Ok(setting) if !setting.is_claim() => Ok(Self::Setting(setting)),
            _ if name == Guarantee::SECTION.name || SettingId::named(name).is_ok_and(is_claim) => {
                Err(unknown(format!(
                    "{name:?} is a claim, so it cannot be fixed or given a cost; use --demand to \
                     check a different claim"
                )))
            }
            _ => {
                let settings = SettingId::safeguards();
                let settings: Vec<_> = settings.map(|id| id.to_string()).collect();
                let known = SECTIONS.iter().map(|section| section.name);
                let known = known.chain(settings.iter().map(String::as_str));
                Err(unknown(refusal(name, "a setting or a section", known)))
            }
        }
    }

    pub(super) fn settings(self) -> SettingSet {
        let is_in = |id: &SettingId| match self {
            Self::Section(name) => id.section().name == name,
            Self::Setting(setting) => *id == setting,
        };
        SettingId::all().filter(is_in).collect()
    }
}

fn unknown(problem: String) -> DesignError {
    DesignError::UnknownSetting { problem }
}

impl fmt::Display for Part {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Section(name) => f.pad(name),
            Self::Setting(setting) => setting.fmt(f),
        }
    }
}

/// Reads a list of settings and sections.
pub(super) fn fixed<'de, D: Deserializer<'de>>(deserializer: D) -> Result<SettingSet, D::Error> {
    let names = Vec::<String>::deserialize(deserializer)?;
    names.iter().try_fold(SettingSet::default(), |fixed, name| {
        let part =
            Part::named(name).map_err(|problem| D::Error::custom(format!("fixed: {problem}")))?;
        Ok(fixed.or(part.settings()))
    })
}

/// Returns `true` for a default value, which is not serialized.
pub(super) fn is_default<T: Default + PartialEq>(value: &T) -> bool {
    *value == T::default()
}

impl Serialize for Costs {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_map(self.entries.iter().map(|(part, cost)| (part.to_string(), cost)))
    }
}

impl<'de> Deserialize<'de> for Costs {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let mut costs = Self::default();
        for (name, cost) in BTreeMap::<String, Cost>::deserialize(deserializer)? {
            costs
                .insert(&name, cost)
                .map_err(|problem| D::Error::custom(format!("cost: {problem}")))?;
        }
        Ok(costs)
    }
}
