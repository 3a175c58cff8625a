//! Compact sets of invariants.

use crate::design::guarantee::Guarantee;
use crate::event::Event;
use crate::invariant::InvariantId;

/// A set of invariants, one bit each.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(crate) struct RuleSet(u32);

impl RuleSet {
    pub(crate) fn all() -> Self {
        InvariantId::ALL.iter().copied().collect()
    }

    /// The invariants that apply under `guarantee`.
    pub(crate) fn claimed_by(guarantee: Guarantee) -> Self {
        InvariantId::ALL.iter().copied().filter(|rule| rule.is_claimed_by(guarantee)).collect()
    }

    /// The invariants that check `event`.
    pub(crate) fn checking(event: &Event) -> Self {
        let rules = InvariantId::ALL.iter().copied();
        let rules: Self = rules.filter(|rule| rule.speaks_of().contains(&event.kind())).collect();
        match event {
            Event::EffectCommitted { expected: None, .. } => {
                rules.without(InvariantId::NoLostUpdate)
            }
            _ => rules,
        }
    }

    pub(crate) fn contains(self, rule: InvariantId) -> bool {
        self.0 & 1 << rule as u32 != 0
    }

    pub(crate) fn is_empty(self) -> bool {
        self.0 == 0
    }

    pub(crate) fn without(self, rule: InvariantId) -> Self {
        Self(self.0 & !(1 << rule as u32))
    }

    pub(crate) fn or(self, other: Self) -> Self {
        Self(self.0 | other.0)
    }

    pub(crate) fn and(self, other: Self) -> Self {
        Self(self.0 & other.0)
    }
}

impl FromIterator<InvariantId> for RuleSet {
    fn from_iter<I: IntoIterator<Item = InvariantId>>(rules: I) -> Self {
        Self(rules.into_iter().fold(0, |bits, rule| bits | 1 << rule as u32))
    }
}
