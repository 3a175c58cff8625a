//! Compact ids and sets of settings.
//!
//! Sets record the settings that a run read ([`Asked`](crate::design::asked::Asked)), that are
//! fixed, or that a repair changes. Ids follow the [order of sections](super::sections).

/// The id of a setting or claim.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct SettingId(u8);

impl SettingId {
    pub(super) const FIRST: Self = Self(0);

    pub(super) const fn plus(self, offset: u8) -> Self {
        Self(self.0 + offset)
    }

    pub(super) fn index(self) -> usize {
        self.0.into()
    }
}

/// A set of settings.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default)]
pub struct SettingSet {
    /// One bit per setting.
    bits: u64,
}

impl SettingSet {
    /// Returns `true` if the set contains `id`.
    pub fn contains(self, id: SettingId) -> bool {
        self.bits & 1 << id.0 != 0
    }

    /// Returns `true` if the set is empty.
    pub fn is_empty(self) -> bool {
        self.bits == 0
    }

    /// Returns `true` if the sets intersect.
    pub fn meets(self, other: Self) -> bool {
        self.bits & other.bits != 0
    }

    /// Returns the set with `id` added.
    #[must_use]
    pub fn with(self, id: SettingId) -> Self {
        Self { bits: self.bits | 1 << id.0 }
    }

    /// Returns the set with `id` removed.
    #[must_use]
    pub fn without(self, id: SettingId) -> Self {
        Self { bits: self.bits & !(1 << id.0) }
    }

    /// Returns the union of two sets.
    #[must_use]
    pub fn or(self, other: Self) -> Self {
        Self { bits: self.bits | other.bits }
    }

    /// Returns the settings in file order.
    pub fn iter(self) -> impl Iterator<Item = SettingId> {
        (0..64).map(SettingId).filter(move |id| self.contains(*id))
    }
}

impl FromIterator<SettingId> for SettingSet {
    fn from_iter<I: IntoIterator<Item = SettingId>>(ids: I) -> Self {
        ids.into_iter().fold(Self::default(), Self::with)
    }
}
