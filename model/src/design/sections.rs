//! The ordered list of sections, which assigns each setting its id.

use std::fmt;
use std::str::FromStr;

use serde::{Serialize, Serializer};

use crate::design::DesignError;
use crate::design::approval::ApprovalSettings;
use crate::design::authority::AuthoritySettings;
use crate::design::destination::DestinationSettings;
use crate::design::fence::FenceSettings;
use crate::design::guarantee::Guarantee;
use crate::design::handover::HandoverSettings;
use crate::design::identity::IdentitySettings;
use crate::design::lease::LeaseSettings;
use crate::design::recovery::RecoverySettings;
use crate::design::refusal::refusal;
use crate::design::request::RequestSettings;
use crate::design::setting::{SettingId, SettingSet};
use crate::design::vocabulary::{Section, Setting, is_same};
use crate::design::workload::WorkloadSettings;

/// The claims, followed by the safeguards and the workload.
const ALL: &[Section] = &[
    Guarantee::SECTION,
    AuthoritySettings::SECTION,
    LeaseSettings::SECTION,
    FenceSettings::SECTION,
    IdentitySettings::SECTION,
    RecoverySettings::SECTION,
    DestinationSettings::SECTION,
    ApprovalSettings::SECTION,
    RequestSettings::SECTION,
    HandoverSettings::SECTION,
    WorkloadSettings::SECTION,
];

/// Every section of a design file except `[guarantee]`, in order.
pub const SECTIONS: &[Section] = ALL.split_at(1).1;

/// Returns every section of a design file, in order.
pub fn sections() -> impl Iterator<Item = &'static Section> {
    ALL.iter()
}

/// Returns the named section and the id of its first setting.
const fn find(name: &str) -> (&'static Section, SettingId) {
    let (mut index, mut first) = (0, 0);
    while index < ALL.len() {
        let section = &ALL[index];
        let after = first + section.settings.len();
        assert!(after <= u64::BITS as usize, "a set of settings has 64 bits");
        if is_same(section.name, name) {
            #[expect(clippy::cast_possible_truncation, reason = "there are at most 64 settings")]
            return (section, SettingId::FIRST.plus(first as u8));
        }
        first = after;
        index += 1;
    }
    panic!("unknown section")
}

impl SettingId {
    /// Looks up a setting. In a constant, an unknown name fails to compile.
    ///
    /// # Panics
    ///
    /// Panics if there is no such setting.
    pub(crate) const fn of(section: &str, setting: &str) -> Self {
        let (section, first) = find(section);
        first.plus(section.place(setting))
    }

    /// Returns the id of a section's first setting.
    ///
    /// # Panics
    ///
    /// Panics if there is no such section.
    pub(super) const fn first_of(section: &str) -> Self {
        find(section).1
    }

    /// Returns every claim and setting, in file order.
    pub fn all() -> impl Iterator<Item = Self> {
        let settings = ALL.iter().flat_map(|section| section.settings);
        settings.scan(Self::FIRST, |next, _| Some(std::mem::replace(next, next.plus(1))))
    }

    /// Every setting except the claims and the workload, in file order.
    pub fn safeguards() -> impl Iterator<Item = Self> {
        Self::all().filter(|setting| {
            !setting.is_claim() && setting.section().name != WorkloadSettings::SECTION.name
        })
    }

    /// Looks up `section.setting`. An unambiguous name can omit the section.
    ///
    /// # Errors
    ///
    /// Returns an error that lists the accepted names if `name` is unknown or ambiguous.
    pub fn named(name: &str) -> Result<Self, DesignError> {
        let is_match = |id: &Self| name == id.setting().name || name == id.to_string();
        let mut matching = Self::all().filter(is_match);
        let problem = match (matching.next(), matching.next()) {
            (Some(id), None) => return Ok(id),
            (Some(_), Some(_)) => candidates(name, "a setting of several sections", is_match),
            (None, _) if Self::all().any(|id| id.section().name == name) => {
                candidates(name, "a section", |id| id.section().name == name)
            }
            (None, _) => {
                let known: Vec<_> = Self::all().map(|id| id.to_string()).collect();
                refusal(name, "a setting", known.iter().map(String::as_str))
            }
        };
        Err(DesignError::UnknownSetting { problem })
    }

    /// Returns the section that contains the setting.
    pub fn section(self) -> &'static Section {
        self.entry().0
    }

    /// Returns the setting's declaration.
    pub fn setting(self) -> &'static Setting {
        self.entry().1
    }

    /// Returns `true` if the setting belongs to `[guarantee]`.
    pub fn is_claim(self) -> bool {
        self.section().name == Guarantee::SECTION.name
    }

    fn entry(self) -> (&'static Section, &'static Setting) {
        ALL.iter()
            .flat_map(|section| section.settings.iter().map(move |setting| (section, setting)))
            .nth(self.index())
            .expect("setting ids are in range")
    }
}

fn candidates(name: &str, what: &str, is_one: impl Fn(&SettingId) -> bool) -> String {
    let accepted: Vec<_> = SettingId::all().filter(is_one).map(|id| id.to_string()).collect();
    format!("{name:?} is {what}; accepted: {}", accepted.join(", "))
}

impl fmt::Display for SettingId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (section, setting) = self.entry();
        f.pad(&format!("{}.{}", section.name, setting.name))
    }
}

impl fmt::Debug for SettingId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{self}")
    }
}

impl FromStr for SettingId {
    type Err = DesignError;

    fn from_str(name: &str) -> Result<Self, DesignError> {
        Self::named(name)
    }
}

impl Serialize for SettingId {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

impl fmt::Debug for SettingSet {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_set().entries(self.iter()).finish()
    }
}

impl Serialize for SettingSet {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        // Collect first, because some formats need the length up front.
        serializer.collect_seq(self.iter().collect::<Vec<_>>())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_setting_has_a_unique_id_and_name() {
        let all: Vec<_> = SettingId::all().collect();
        for id in &all {
            assert_eq!(SettingId::named(&id.to_string()).unwrap(), *id);
            assert_eq!(SettingId::of(id.section().name, id.setting().name), *id);
        }
        let set: SettingSet = all.iter().copied().collect();
        assert_eq!(set.iter().collect::<Vec<_>>(), all);
        assert!(!set.without(all[3]).contains(all[3]));
    }

    #[test]
    fn lookup_errors_list_qualified_names() {
        let problem = SettingId::named("durabilty").unwrap_err().to_string();
        assert!(problem.contains("authority.durability"), "{problem}");
        let problem = SettingId::named("fence").unwrap_err().to_string();
        assert!(problem.contains("fence.check"), "{problem}");
    }
}
