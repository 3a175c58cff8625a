//! The portfolio: the default bounds of `holdover check`.
//!
//! These can take minutes for one design. To check many designs, use the
//! [small](super::small_portfolio) bounds.

use crate::check::bounds::Budget::{
    AgentCrashes, AuthorityCrashes, ClockSteps, DestinationCrashes, Duplications, Expiries,
    Forgettings, Idles, InventedEpochs, LedgerCrashes, Losses, LossesForGood, Misconfigurations,
    Recreations, Renewals, Resends, Restores, Retries, ReusedIds, Revocations, StuckJobs,
    SupervisorCrashes, Takeovers, WorkerCrashes,
};
use crate::check::bounds::adapt::adapt;
use crate::check::bounds::{Bounds, Consents};
use crate::design::Design;
use crate::design::fence::{Advance, EnforcedAt};
use crate::design::recovery::OnTimeout;

/// Returns the default bounds for checking `design`.
///
/// Budgets multiply the state space, so the portfolio tests each fault alone with a retry, and then
/// the combinations known to matter. Message losses are included only where they affect liveness:
/// for safety, an undelivered message is equivalent to a lost one.
///
/// The [deep](deep_portfolio) bounds come last, for designs close to the default. For other
/// designs they can take minutes or hours, and must be requested explicitly.
///
/// No bound has more than three operations, or more than two attempts per operation.
pub fn portfolio(design: &Design) -> Vec<Bounds> {
    let two = Bounds::default();
    let one = Bounds { operations: 1, ..Bounds::default() };
    let mut portfolio = vec![
        // Cheap bounds first, starting with two workers on the same operation.
        Bounds { is_conditional: false, attempts_max: 1, ..one.clone() }
            .with(Retries, 1)
            .with(Takeovers, 1),
        one.clone().with(StuckJobs, 1),
        one.clone().with(LossesForGood, 1),
        one.clone().with(Retries, 1).with(ReusedIds, 1),
        one.clone().with(Retries, 1).with(ClockSteps, 1),
        // A renewal that arrives after a takeover.
        one.clone().with(Takeovers, 1).with(Renewals, 1),
        // A release that is lost while another worker needs the resource.
        Bounds { is_conditional: false, attempts_max: 1, ..two.clone() }
            .with(Losses, 1)
            .with(Idles, 1),
        // The common case, which has short counterexamples.
        two.clone().with(Takeovers, 1),
        Bounds { is_conditional: false, ..two.clone() }.with(Takeovers, 1),
    ];
    let faults = [
        Takeovers,
        Revocations,
        Expiries,
        WorkerCrashes,
        AuthorityCrashes,
        LedgerCrashes,
        DestinationCrashes,
        AgentCrashes,
        SupervisorCrashes,
        Duplications,
        Renewals,
        Idles,
        Recreations,
        Misconfigurations,
        Forgettings,
    ];
    portfolio.extend(faults.map(|fault| one.clone().with(Retries, 1).with(fault, 1)));
    portfolio.push(one.clone().with(Retries, 1).with(Losses, 1).with(Resends, 1));
    // A repeated request for a lease. There are few enough states to search every fair run.
    portfolio
        .push(Bounds { is_conditional: false, attempts_max: 1, ..one.clone() }.with(Resends, 1));
    // A design with late or no fencing can still claim expiry and revocation.
    let ends = one.clone().with(Expiries, 1).with(Revocations, 1);
    portfolio.push(ends.with(Misconfigurations, 1));
    portfolio.extend([
        Bounds { is_conditional: false, ..one.clone() }
            .with(Retries, 1)
            .with(Takeovers, 1)
            .with(WorkerCrashes, 1),
        // One worker writes both before and after its crash.
        Bounds { is_conditional: false, ..two.clone() }.with(WorkerCrashes, 1),
        Bounds { workers: 3, ..one.clone() }.with(Takeovers, 2),
        Bounds { resources: 2, ..two }.with(Takeovers, 1),
    ]);
    if design.guarantee.rejects_invented_epochs {
        portfolio.push(one.clone().with(InventedEpochs, 1));
    }
    portfolio.push(Bounds { consents: Consents::Borrowed, ..one.clone() });
    portfolio.push(Bounds { consents: Consents::Shared, attempts_max: 1, ..Bounds::default() });
    if can_be_restored(design) {
        portfolio.push(one.with(Restores, 1).with(Takeovers, 1));
    }
    if affords_deep_bounds(design) {
        portfolio.extend(deep_portfolio());
    }
    adapt(portfolio, design)
}

/// Returns larger bounds, which combine faults that the rest of the [`portfolio`] tests separately:
///
/// * three operations;
/// * three workers with two operations;
/// * two faults with a retry;
/// * two operations on one resource, with worker and authority crashes, expiry and takeover;
/// * two operations on one resource, with a retry, a worker crash and a takeover.
pub fn deep_portfolio() -> Vec<Bounds> {
    let with = |bounds: Bounds, budget| bounds.with(budget, 1);
    let one = Bounds { operations: 1, ..Bounds::default() }.with(Retries, 1);
    let pairs = [
        [Takeovers, Revocations],
        [Takeovers, Expiries],
        [Takeovers, AuthorityCrashes],
        [Takeovers, DestinationCrashes],
        [Expiries, WorkerCrashes],
        [WorkerCrashes, AuthorityCrashes],
        [WorkerCrashes, DestinationCrashes],
        [WorkerCrashes, AgentCrashes],
        [WorkerCrashes, Duplications],
        [LedgerCrashes, DestinationCrashes],
    ];
    let mut bounds = vec![
        Bounds { operations: 3, ..Bounds::default() }.with(Takeovers, 1),
        Bounds { workers: 3, ..Bounds::default() }.with(Takeovers, 2),
    ];
    bounds.extend(pairs.map(|pair| pair.into_iter().fold(one.clone(), with)));
    let faults = [WorkerCrashes, AuthorityCrashes, Expiries, Takeovers];
    bounds.push(faults.into_iter().fold(Bounds::default(), with));
    bounds.push([Retries, Takeovers, WorkerCrashes].into_iter().fold(Bounds::default(), with));
    bounds
}

/// Whether the authority has its own backup. A co-located store is never partly restored.
fn can_be_restored(design: &Design) -> bool {
    !design.fence.asked().is_co_located()
}

/// Whether the design differs from the default only in ways that keep the deep bounds small.
fn affords_deep_bounds(design: &Design) -> bool {
    design.differing(&Design::default()).iter().all(|id| {
        match (id.section().name, id.setting().name) {
            ("guarantee" | "approval", _) | ("fence", "check") => true,
            ("fence", "enforced-at") => design.fence.enforced_at != EnforcedAt::Adapter,
            ("fence", "advance") => design.fence.advance != Advance::ConsultedSeparately,
            ("recovery", "on-timeout") => design.recovery.on_timeout == OnTimeout::AssumeFailed,
            _ => false,
        }
    })
}
