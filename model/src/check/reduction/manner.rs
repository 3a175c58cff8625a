//! The selection of reductions that are sound for a design and bound.

use serde::Serialize;

use crate::check::bounds::{Bounds, Budget, Consents};
use crate::design::Design;
use crate::design::fence::{Advance, EnforcedAt, FenceSettings};
use crate::design::identity::IdentitySettings;
use crate::design::recovery::{OnTimeout, RecoverySettings, Resend};

/// State-space reductions, which skip states without missing a violation.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize)]
#[serde(rename_all = "kebab-case")]
pub struct Reductions {
    /// Discard messages that can no longer have an effect.
    pub dead_messages: bool,
    /// Explore only one of the states that differ by a permutation of operations.
    pub symmetry: bool,
    /// Explore only one ordering of commuting steps.
    pub partial_order: bool,
}

impl Reductions {
    /// Disables every reduction.
    pub fn none() -> Self {
        Self { dead_messages: false, symmetry: false, partial_order: false }
    }

    /// Enables every reduction.
    pub fn all() -> Self {
        Self { dead_messages: true, symmetry: true, partial_order: true }
    }
}

impl Default for Reductions {
    fn default() -> Self {
        Self::all()
    }
}

/// How a space is looked at: with which reductions, and by which of their rules.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Manner {
    pub(crate) reductions: Reductions,
    pub(crate) rules: Rules,
}

impl Manner {
    /// As few states as a design within a bound allows, of the reductions that are wanted.
    pub(crate) fn of(design: &Design, bounds: &Bounds, wanted: Reductions) -> Self {
        let reductions = Reductions {
            dead_messages: wanted.dead_messages && dead_messages_are_argued_for(design, bounds),
            partial_order: wanted.partial_order && partial_order_is_argued_for(design, bounds),
            ..wanted
        };
        Self { reductions, rules: Rules::of(design, bounds) }
    }

    /// What both allow.
    #[must_use]
    pub(crate) fn and(self, other: Self) -> Self {
        let (a, b) = (self.reductions, other.reductions);
        let reductions = Reductions {
            dead_messages: a.dead_messages && b.dead_messages,
            symmetry: a.symmetry && b.symmetry,
            partial_order: a.partial_order && b.partial_order,
        };
        Self { reductions, rules: self.rules.and(other.rules) }
    }
}

/// Which rules a design and a bound allow.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[expect(clippy::struct_excessive_bools, reason = "each is a condition of its own")]
pub(crate) struct Rules {
    /// One entry in the ledger for each intent, and its count of tries never goes back.
    pub(crate) ledger_is_sole: bool,
    /// The jobs of a worker have nothing to do with each other but for the lease that it
    /// holds: they make up no ids, and none waits for a word, or sends anything again after one,
    /// that another one asked for.
    pub(crate) jobs_are_apart: bool,
    /// An epoch that has gone never comes back.
    pub(crate) epochs_are_new: bool,
    /// The fence's answer reaches the authority, which does not forget it.
    pub(crate) fence_is_heard: bool,
    /// A worker neither renews a lease nor gives it back before its jobs are done.
    pub(crate) leases_stay: bool,
}

impl Rules {
    /// The rules for a design within a bound.
    pub(crate) fn of(design: &Design, bounds: &Bounds) -> Self {
        let budgets = &bounds.budgets;
        let is_argued = dead_messages_are_argued_for(design, bounds);
        let epochs_are_new = is_argued && budgets[Budget::Restores] == 0;
        let ledger_is_sole = is_argued && design.identity == IdentitySettings::default();
        Self {
            leases_stay: budgets[Budget::Renewals] == 0 && budgets[Budget::Idles] == 0,
            ledger_is_sole,
            jobs_are_apart: ledger_is_sole
                && design.fence.enforced_at != EnforcedAt::Adapter
                && design.recovery.resend == Resend::OnePlace,
            epochs_are_new,
            fence_is_heard: epochs_are_new
                && budgets[Budget::Losses] == 0
                && budgets[Budget::AuthorityCrashes] == 0,
        }
    }

    /// The rules that are in both.
    #[must_use]
    pub(crate) fn and(self, other: Self) -> Self {
        Self {
            ledger_is_sole: self.ledger_is_sole && other.ledger_is_sole,
            jobs_are_apart: self.jobs_are_apart && other.jobs_are_apart,
            epochs_are_new: self.epochs_are_new && other.epochs_are_new,
            fence_is_heard: self.fence_is_heard && other.fence_is_heard,
            leases_stay: self.leases_stay && other.leases_stay,
        }
    }
}

/// Whether the arguments for removing [dead messages](super::dead_message) were made for a design:
/// they are about how roles behave that differ from the safe ones in these settings only, where
/// nobody else touches what the destination keeps.
///
/// Where a try is sent again by a second path, that is done while it is in flight: its fate is
/// dead no sooner and no later.
fn dead_messages_are_argued_for(design: &Design, bounds: &Bounds) -> bool {
    let safe = Design::default();
    let fence = FenceSettings {
        enforced_at: design.fence.enforced_at,
        check: design.fence.check,
        advance: match design.fence.advance {
            // In one store a fence cannot be late, and there are fewer messages.
            own @ (Advance::WithGrant | Advance::OnFirstWrite) => own,
            _ => safe.fence.advance,
        },
        ..safe.fence
    };
    let identity = IdentitySettings {
        allocated_by: design.identity.allocated_by,
        on_mismatch: design.identity.on_mismatch,
        ..safe.identity
    };
    let recovery = RecoverySettings {
        on_timeout: match design.recovery.on_timeout {
            OnTimeout::AssumeFailed => OnTimeout::AssumeFailed,
            _ => safe.recovery.on_timeout,
        },
        resend: design.recovery.resend,
        ..safe.recovery
    };
    let is_undisturbed = [
        Budget::Recreations,
        Budget::Misconfigurations,
        Budget::Forgettings,
        Budget::InventedEpochs,
        Budget::ReusedIds,
    ]
    .iter()
    .all(|budget| bounds.budgets[*budget] == 0);
    // A consent that several operations share ties them together in the ledger.
    is_undisturbed
        && bounds.consents != Consents::Shared
        && design.fence == fence
        && design.identity == identity
        && design.recovery == recovery
        && design.authority == safe.authority
        && design.lease == safe.lease
        && design.destination == safe.destination
}

/// Whether the arguments for [partial order](super::partial_order) were made for a design.
fn partial_order_is_argued_for(design: &Design, bounds: &Bounds) -> bool {
    // Who never comes back has to be able to stop before any step.
    let all_come_back = [Budget::StuckJobs, Budget::LossesForGood]
        .iter()
        .all(|budget| bounds.budgets[*budget] == 0);
    all_come_back
        && dead_messages_are_argued_for(design, bounds)
        && design.recovery.resend == Resend::OnePlace
}

#[cfg(test)]
mod tests {
    use super::*;

    fn rules(with: [bool; 5]) -> Rules {
        let [ledger_is_sole, jobs_are_apart, epochs_are_new, fence_is_heard, leases_stay] = with;
        Rules { ledger_is_sole, jobs_are_apart, epochs_are_new, fence_is_heard, leases_stay }
    }

    fn reductions(with: [bool; 3]) -> Reductions {
        let [dead_messages, symmetry, partial_order] = with;
        Reductions { dead_messages, symmetry, partial_order }
    }

    #[test]
    fn two_allow_what_each_of_them_allows() {
        let all = Manner { reductions: reductions([true; 3]), rules: rules([true; 5]) };
        for place in 0..5 {
            let without = rules(std::array::from_fn(|other| other != place));
            assert_eq!(all.rules.and(without), without);
            assert_eq!(without.and(all.rules), without);
        }
        for place in 0..3 {
            let without = reductions(std::array::from_fn(|other| other != place));
            let without = Manner { reductions: without, ..all };
            assert_eq!((all.and(without), without.and(all)), (without, without));
        }
    }

    /// Whether dead messages are looked for when one setting of the safe design is another.
    fn is_argued(change: &str) -> bool {
        let design = Design::from_toml("changed", change).unwrap();
        dead_messages_are_argued_for(&design, &Bounds::default())
    }

    #[test]
    fn the_arguments_are_made_for_some_settings() {
        for argued in [
            "",
            "fence.enforced-at = \"adapter\"",
            "fence.check = \"any-higher\"",
            "fence.advance = \"on-first-write\"",
            "fence.advance = \"with-grant\"",
            "identity.on-mismatch = \"record-only\"",
            "recovery.on-timeout = \"assume-failed\"",
            "recovery.resend = \"second-path\"",
            "identity.allocated-by = \"run-and-millisecond\"",
        ] {
            assert!(is_argued(argued), "{argued}");
        }
        assert!(!is_argued("identity.carried = \"dropped-at-proxy\""));
    }

    #[test]
    fn the_arguments_are_made_where_nobody_else_takes_part_and_all_come_back() {
        let one = |budget| Bounds::default().with(budget, 1);
        let shared = Bounds { consents: Consents::Shared, ..Bounds::default() };
        for (bounds, dead_messages, partial_order) in [
            (Bounds::default(), true, true),
            (one(Budget::Takeovers), true, true),
            (one(Budget::StuckJobs), true, false),
            (one(Budget::Recreations), false, false),
            (shared, false, false),
        ] {
            let found = Manner::of(&Design::default(), &bounds, Reductions::all()).reductions;
            assert_eq!(found, reductions([dead_messages, true, partial_order]), "{bounds}");
        }
    }

    #[test]
    fn each_rule_rests_on_what_may_happen() {
        let safe = Design::default();
        let of = |budget| Rules::of(&safe, &Bounds::default().with(budget, 1));
        let all = Rules::of(&safe, &Bounds::default());
        assert_eq!(all, rules([true; 5]));
        for budget in [Budget::Renewals, Budget::Idles] {
            assert_eq!(of(budget), Rules { leases_stay: false, ..all }, "{budget}");
        }
        for budget in [Budget::Losses, Budget::AuthorityCrashes] {
            assert_eq!(of(budget), Rules { fence_is_heard: false, ..all }, "{budget}");
        }
        let adapter = Design::from_toml("ours", "fence.enforced-at = \"adapter\"").unwrap();
        let twice = Design::from_toml("ours", "recovery.resend = \"second-path\"").unwrap();
        for design in [adapter, twice] {
            assert!(!Rules::of(&design, &Bounds::default()).jobs_are_apart, "{design:?}");
        }
    }
}
