//! The premises of the reductions, and the designs and bounds that meet them.

use serde::Serialize;

use crate::check::bounds::{Bounds, Budget, Consents};
use crate::check::deployment::Tiers;
use crate::design::Design;
use crate::design::authority::{Durability, EpochIssue, Release, Renew, Restore, Takeover, Time};
use crate::design::destination::{Dedupe, ReceiptKept, RejectedWrite};
use crate::design::fence::{Advance, Completion, EnforcedAt};
use crate::design::handover::{Cache, Counter, Token};
use crate::design::identity::{AllocatedBy, Carried, Claim, Claimed};
use crate::design::lease::{ExpiryJudgedBy, OnLateGrant, OnRelease, ProofAfterReconnect};
use crate::design::recovery::{OnRefused, OnTimeout, ReconcileBy, Resend, StoredOutcome};
use crate::design::request::{Key, Replies};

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

/// The reductions that a search applies, and the premises that their rules may assume.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct ReductionSet {
    pub(crate) reductions: Reductions,
    pub(crate) premises: Premises,
}

impl ReductionSet {
    /// The `wanted` reductions that are sound for a design and bound.
    pub(crate) fn of(design: &Design, bounds: &Bounds, wanted: Reductions) -> Self {
        let reductions = Reductions {
            dead_messages: wanted.dead_messages && allows_dead_message_removal(design, bounds),
            partial_order: wanted.partial_order && allows_partial_order(design, bounds),
            ..wanted
        };
        Self { reductions, premises: Premises::of(design, bounds) }
    }

    /// The reductions that are sound while `switching` tiers restart with either design.
    pub(crate) fn of_mix(
        [old, new]: [&Design; 2],
        switching: Tiers,
        bounds: &Bounds,
        wanted: Reductions,
    ) -> Self {
        let bounds = Bounds { budgets: switching.as_crashes(bounds.budgets), ..bounds.clone() };
        let mut reduction_set = Self::of(old, &bounds, wanted).and(Self::of(new, &bounds, wanted));
        if old.request.key != new.request.key || old.identity.binds != new.identity.binds {
            // The two designs can create separate entries for one intent.
            (
                reduction_set.premises.one_entry_per_intent,
                reduction_set.premises.jobs_are_independent,
            ) = (false, false);
        }
        // A write can advance the fence if only one side expects it to be pushed.
        reduction_set.premises.fence_acks_arrive &=
            old.fence.asked().is_pushed() == new.fence.asked().is_pushed();
        reduction_set
    }

    /// The intersection of two sets.
    #[must_use]
    pub(crate) fn and(self, other: Self) -> Self {
        let (a, b) = (self.reductions, other.reductions);
        let reductions = Reductions {
            dead_messages: a.dead_messages && b.dead_messages,
            symmetry: a.symmetry && b.symmetry,
            partial_order: a.partial_order && b.partial_order,
        };
        Self { reductions, premises: self.premises.and(other.premises) }
    }
}

/// Properties of a design and bound on which individual reduction rules rely.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[expect(clippy::struct_excessive_bools, reason = "the conditions are independent")]
pub(crate) struct Premises {
    /// The ledger has one entry per intent, and its attempt number never decreases.
    pub(crate) one_entry_per_intent: bool,
    /// A worker's jobs share only its lease. They share no id counter or cache, and no job waits
    /// for, or resends after, a response to another.
    pub(crate) jobs_are_independent: bool,
    /// A superseded epoch never becomes current again.
    pub(crate) epochs_are_unique: bool,
    /// Fence acknowledgements are not lost, and the authority does not forget them.
    pub(crate) fence_acks_arrive: bool,
    /// A worker neither renews a lease nor releases it before its jobs finish.
    pub(crate) leases_are_stable: bool,
    /// A committed operation or closed attempt never changes the destination again.
    pub(crate) outcomes_are_final: bool,
}

impl Premises {
    pub(crate) fn of(design: &Design, bounds: &Bounds) -> Self {
        let budgets = &bounds.budgets;
        let removes_dead_messages = allows_dead_message_removal(design, bounds);
        let epochs_are_unique = removes_dead_messages
            && budgets[Budget::Restores] == 0
            && compares_epochs(design, bounds);
        let one_entry_per_intent = removes_dead_messages
            && follows_ledger(design, bounds)
            && has_one_id_per_intent(design, bounds);
        let uses_own_token = design.handover.token == Token::FromGrant;
        // A late reconcile returns the receipt of a later attempt, with which a worker that retries
        // blindly settles that attempt. Such a worker reconciles from its second attempt on.
        let uses_late_receipts =
            design.recovery.on_timeout == OnTimeout::RetryBlindly && bounds.attempts_max > 2;
        Self {
            leases_are_stable: budgets[Budget::Renewals] == 0
                && budgets[Budget::Idles] == 0
                && design.lease.on_late_grant == OnLateGrant::Keep,
            outcomes_are_final: removes_dead_messages
                && closes_attempts(design)
                && design.destination.dedupe == Dedupe::OperationId
                && !uses_late_receipts,
            one_entry_per_intent,
            jobs_are_independent: one_entry_per_intent
                && design.fence.enforced_at != EnforcedAt::Adapter
                && design.recovery.resend == Resend::OnePlace
                && uses_own_token
                && (design.handover.cache == Cache::PerLease
                    || bounds.clone().for_workload(design).is_conditional),
            epochs_are_unique,
            fence_acks_arrive: epochs_are_unique
                && uses_own_token
                && budgets[Budget::Losses] == 0
                && budgets[Budget::AuthorityCrashes] == 0,
        }
    }

    /// The premises that hold in both.
    #[must_use]
    pub(crate) fn and(self, other: Self) -> Self {
        Self {
            one_entry_per_intent: self.one_entry_per_intent && other.one_entry_per_intent,
            jobs_are_independent: self.jobs_are_independent && other.jobs_are_independent,
            epochs_are_unique: self.epochs_are_unique && other.epochs_are_unique,
            fence_acks_arrive: self.fence_acks_arrive && other.fence_acks_arrive,
            leases_are_stable: self.leases_are_stable && other.leases_are_stable,
            outcomes_are_final: self.outcomes_are_final && other.outcomes_are_final,
        }
    }
}

/// Whether the authority issues each epoch once, and ignores requests that name an earlier one.
fn compares_epochs(design: &Design, bounds: &Bounds) -> bool {
    let authority = &design.authority;
    let never = |budget| bounds.budgets[budget] == 0;
    authority.epoch == EpochIssue::PerAcquisition
        && design.handover.counter == Counter::Kept
        && authority.takeover != Takeover::StaleSnapshot
        && authority.release == Release::CompareEpoch
        && (authority.renew == Renew::CompareEpoch || never(Budget::Renewals))
        && (authority.restore == Restore::NewIncarnation || never(Budget::Restores))
        && (authority.durability == Durability::BeforeReply
            || never(Budget::AuthorityCrashes) && never(Budget::Restores))
}

/// Whether the ledger permits each attempt once, only the destination's reply to that attempt can
/// commit it, and workers respond only when the ledger has closed the operation.
fn follows_ledger(design: &Design, bounds: &Bounds) -> bool {
    let Design { identity, recovery, .. } = design;
    identity.claim == Claim::UniqueInsert
        && identity.claimed == Claimed::BeforeDispatch
        && design.fence.completion == Completion::Fenced
        && recovery.on_timeout != OnTimeout::AssumeSucceeded
        && recovery.on_refused == OnRefused::Stop
        && recovery.reconcile_by == ReconcileBy::OperationId
        && recovery.stored_outcome == StoredOutcome::ByClass
        && (bounds.operations == 1 || !design.asked().has_ambiguous_numbers())
}

/// Whether intents and operation ids correspond one to one. Operations differ in their step id,
/// except that different resources can share a client key.
fn has_one_id_per_intent(design: &Design, bounds: &Bounds) -> bool {
    match design.request.key {
        Key::PerEndpoint => true,
        Key::Global => bounds.resources == 1,
        Key::None => {
            design.identity.allocated_by == AllocatedBy::Ledger
                && (bounds.operations == 1
                    || design.identity.binds.names().any(|field| field == "step-id"))
        }
    }
}

/// Whether the only effect of a rejection is that the destination closes the attempt.
fn closes_attempts(design: &Design) -> bool {
    design.identity.carried == Carried::ToDestination
        && design.destination.rejected_write == RejectedWrite::LeavesNoTrace
}

/// Whether any [dead messages](super::dead_message) can be removed; [`Premises`] decides which.
///
/// Every rule assumes that only the protocol changes the stores, that a reply without a job is
/// ignored, and that an ignored message changes nothing. Reused connections break the second
/// assumption. Late records break the third, because any step makes them durable.
fn allows_dead_message_removal(design: &Design, bounds: &Bounds) -> bool {
    let is_undisturbed = [
        Budget::Recreations,
        Budget::Misconfigurations,
        Budget::Forgettings,
        Budget::InventedEpochs,
        Budget::ReusedIds,
    ]
    .iter()
    .all(|budget| bounds.budgets[*budget] == 0);
    // A shared approval makes the ledger entries of different operations dependent.
    is_undisturbed
        && bounds.consents != Consents::Shared
        && design.authority.durability != Durability::AfterReply
        && design.destination.receipt == ReceiptKept::WithEffect
        && design.request.replies != Replies::InOrderReused
}

/// Whether a design and bound meet the premises of the [partial-order](super::partial_order) rules.
/// Each condition excludes a dependency that the rules do not check:
///
/// * Stuck jobs and permanent losses stop a worker before any step. An eager step would skip the
///   state that deadlocks.
/// * Without the dead-message premises, third parties change the stores and ignored messages have
///   effects, so no response is final.
/// * Unless the authority compares epochs, a delayed takeover or release differs from a prompt one.
/// * Unless workers follow the ledger, a job can act on responses other than the one it awaits.
/// * Unless rejections only close attempts, a `Reconcile` has no final response.
/// * `authority.time`: a lease request that carries the worker's time depends on when it is sent.
/// * `fence.advance`: a destination that consults the authority adds messages that no rule covers.
/// * `lease.expiry-judged-by`: a worker's own timer can remove its lease between a job's steps, or
///   a denial changes the next lease request.
/// * `lease.on-late-grant`: a grant has a different effect before a job arrives than after.
/// * `lease.on-release`: a finished job keeps renewing its lease.
/// * `lease.proof-after-reconnect`: a lease survives a crash, so its delivery and the crash do not
///   commute.
/// * `recovery.resend`: a new lease resends the attempt in flight, so it does not commute with that
///   attempt's outcome.
fn allows_partial_order(design: &Design, bounds: &Bounds) -> bool {
    let no_permanent_faults = [Budget::StuckJobs, Budget::LossesForGood]
        .iter()
        .all(|budget| bounds.budgets[*budget] == 0);
    let lease = &design.lease;
    no_permanent_faults
        && allows_dead_message_removal(design, bounds)
        && compares_epochs(design, bounds)
        && follows_ledger(design, bounds)
        && closes_attempts(design)
        && design.authority.time == Time::AuthorityAtCommit
        && design.fence.advance != Advance::ConsultedSeparately
        && lease.expiry_judged_by == ExpiryJudgedBy::Authority
        && lease.on_late_grant == OnLateGrant::Keep
        && lease.on_release == OnRelease::StopRenewing
        && (lease.proof_after_reconnect == ProofAfterReconnect::Discarded
            || bounds.budgets[Budget::WorkerCrashes] == 0)
        && design.recovery.resend == Resend::OnePlace
}

#[cfg(test)]
mod tests {
    use super::*;

    fn premises(with: [bool; 6]) -> Premises {
        let [
            one_entry_per_intent,
            jobs_are_independent,
            epochs_are_unique,
            fence_acks_arrive,
            leases_are_stable,
            outcomes_are_final,
        ] = with;
        Premises {
            one_entry_per_intent,
            jobs_are_independent,
            epochs_are_unique,
            fence_acks_arrive,
            leases_are_stable,
            outcomes_are_final,
        }
    }

    fn reductions(with: [bool; 3]) -> Reductions {
        let [dead_messages, symmetry, partial_order] = with;
        Reductions { dead_messages, symmetry, partial_order }
    }

    #[test]
    fn and_is_the_intersection() {
        let all = ReductionSet { reductions: reductions([true; 3]), premises: premises([true; 6]) };
        for index in 0..6 {
            let without = premises(std::array::from_fn(|other| other != index));
            assert_eq!(all.premises.and(without), without);
            assert_eq!(without.and(all.premises), without);
        }
        for index in 0..3 {
            let without = reductions(std::array::from_fn(|other| other != index));
            let without = ReductionSet { reductions: without, ..all };
            assert_eq!((all.and(without), without.and(all)), (without, without));
        }
    }

    /// Whether dead messages are removed after one change to the default design.
    fn removes_dead_messages(change: &str) -> bool {
        let design = Design::from_toml("changed", change).unwrap();
        allows_dead_message_removal(&design, &Bounds::default())
    }

    #[test]
    fn dead_message_removal_depends_on_settings() {
        for change in [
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
            assert!(removes_dead_messages(change), "{change}");
        }
        assert!(!removes_dead_messages("destination.receipt = \"after-effect\""));
        assert!(!removes_dead_messages("request.replies = \"in-order-reused\""));
    }

    #[test]
    fn third_parties_and_permanent_faults_disable_reductions() {
        let one = |budget| Bounds::default().with(budget, 1);
        let shared = Bounds { consents: Consents::Shared, ..Bounds::default() };
        for (bounds, dead_messages, partial_order) in [
            (Bounds::default(), true, true),
            (one(Budget::Takeovers), true, true),
            (one(Budget::StuckJobs), true, false),
            (one(Budget::Recreations), false, false),
            (shared, false, false),
        ] {
            let found = ReductionSet::of(&Design::default(), &bounds, Reductions::all()).reductions;
            assert_eq!(found, reductions([dead_messages, true, partial_order]), "{bounds}");
        }
    }

    #[test]
    fn each_premise_depends_on_budgets_and_settings() {
        let safe = Design::default();
        let of = |budget| Premises::of(&safe, &Bounds::default().with(budget, 1));
        let all = Premises::of(&safe, &Bounds::default());
        assert_eq!(all, premises([true; 6]));
        for budget in [Budget::Renewals, Budget::Idles] {
            assert_eq!(of(budget), Premises { leases_are_stable: false, ..all }, "{budget}");
        }
        for budget in [Budget::Losses, Budget::AuthorityCrashes] {
            assert_eq!(of(budget), Premises { fence_acks_arrive: false, ..all }, "{budget}");
        }
        let adapter = Design::from_toml("ours", "fence.enforced-at = \"adapter\"").unwrap();
        let twice = Design::from_toml("ours", "recovery.resend = \"second-path\"").unwrap();
        for design in [adapter, twice] {
            assert!(!Premises::of(&design, &Bounds::default()).jobs_are_independent, "{design:?}");
        }
    }
}
