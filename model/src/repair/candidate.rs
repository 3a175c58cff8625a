//! Repair candidates, and the changes that they may contain.

use crate::design::change::{Change, SettingValue};
use crate::design::request::{Key, Replies};
use crate::design::setting::{SettingId, SettingSet};
use crate::design::{Design, NAMED};

/// The settings that a repair may change, and their permitted values.
#[derive(Clone, Debug)]
pub(super) struct Domain {
    /// The original design.
    pub(super) design: Design,
    /// Each changeable setting with its permitted values, starting with the original one.
    values: Vec<(SettingId, Vec<SettingValue>)>,
}

impl Domain {
    /// Permits changes to every safeguard that is not fixed.
    ///
    /// A setting may take its default, or its value in a safe named design. Other values can pass
    /// by doing no work, for example by giving two operations one id so that both are blocked.
    pub(super) fn new(design: &Design) -> Self {
        let good: Vec<_> = NAMED
            .iter()
            .map(|(name, _)| Design::named(name).expect("named designs are valid"))
            .filter(|named| named.expect.is_empty() && named.guarantee.automatic_takeover)
            .chain([Design::default()])
            .collect();
        let settings = SettingId::safeguards().filter(|setting| !design.is_fixed(*setting));
        let values = settings.map(|setting| {
            let is_good = |change: &Change| {
                good.iter().any(|good| good.value(setting) == change.to)
                    || is_direct_fix(design, *change)
            };
            let others = design.alternatives(setting).into_iter().filter(is_good);
            let own = design.value(setting);
            (setting, std::iter::once(own).chain(others.map(|change| change.to)).collect())
        });
        Self { design: design.clone(), values: values.collect() }
    }

    /// Permits every value of every safeguard.
    #[cfg(test)]
    pub(super) fn of_every_value(design: &Design) -> Self {
        let values = SettingId::safeguards().map(|setting| {
            let others = design.alternatives(setting).into_iter().map(|change| change.to);
            (setting, std::iter::once(design.value(setting)).chain(others).collect())
        });
        Self { design: design.clone(), values: values.collect() }
    }

    /// The same domain with the claims of another design.
    pub(super) fn claiming(&self, claims: &Design) -> Self {
        let design = Design { guarantee: claims.guarantee, ..self.design.clone() };
        Self { design, values: self.values.clone() }
    }

    /// The permitted values of a setting. Empty if it cannot change.
    pub(super) fn values(&self, setting: SettingId) -> &[SettingValue] {
        let found = self.values.iter().find(|(known, _)| *known == setting);
        found.map_or(&[], |(_, values)| values)
    }
}

/// Whether `change` fixes a request mechanism in place, where the default would replace it.
fn is_direct_fix(design: &Design, change: Change) -> bool {
    let (from, to) = (design.request, design.with(change).request);
    (from.key, to.key) == (Key::Global, Key::PerEndpoint)
        || (from.replies, to.replies) == (Replies::InOrderReused, Replies::InOrder)
}

/// A set of changes. The derived order is the order in which candidates are tried.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
pub(super) struct Candidate {
    size: usize,
    cost: u32,
    /// The sum of its values' positions in their declarations. Safe values come first, so this
    /// breaks ties in favour of conventional values.
    depth: usize,
    /// In file order, with at most one per setting.
    changes: Vec<Change>,
}

impl Candidate {
    pub(super) fn changes(&self) -> &[Change] {
        &self.changes
    }

    /// The number of changes.
    pub(super) fn size(&self) -> usize {
        self.size
    }

    pub(super) fn cost(&self) -> u32 {
        self.cost
    }

    /// The settings that it changes.
    pub(super) fn changed(&self) -> SettingSet {
        self.changes.iter().map(|change| change.setting).collect()
    }

    pub(super) fn with(&self, change: Change, domain: &Domain) -> Self {
        let mut changes = self.changes.clone();
        changes.push(change);
        changes.sort();
        let cost = self.cost + u32::from(domain.design.cost(change.setting).get());
        let mut values = change.setting.setting().values.iter();
        let position = values.position(|value| SettingValue::Word(value.name) == change.to);
        let depth = self.depth + position.unwrap_or(0);
        Self { size: changes.len(), cost, depth, changes }
    }

    /// The design with these changes.
    pub(super) fn design(&self, domain: &Domain) -> Design {
        domain.design.with_all(self.changes.iter().copied())
    }

    /// Whether it includes every change of `other`.
    pub(super) fn contains(&self, other: &Self) -> bool {
        other.changes.iter().all(|change| self.changes.contains(change))
    }
}
