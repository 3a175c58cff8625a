//! The small portfolio, for checking many designs: the zoo, or every variant of one design.
//!
//! Budgets multiply the state space, so each bound combines only faults that occur together in
//! public bug reports. The full [portfolio](super::portfolio) covers more.

use crate::check::bounds::Budget::{
    AgentCrashes, AuthorityCrashes, ClockSteps, DestinationCrashes, Duplications, Expiries,
    Forgettings, Idles, InventedEpochs, LedgerCrashes, Losses, LossesForGood, Misconfigurations,
    Recreations, Renewals, Resends, Restores, Retries, ReusedIds, Revocations, StuckJobs,
    Takeovers, WorkerCrashes,
};
use crate::check::bounds::adapt::adapt;
use crate::check::bounds::{Bounds, Budget, Consents};
use crate::design::Design;
use crate::design::guarantee::FencedFrom;

/// Returns small bounds for `design`, in search order. They depend on its claims and not on its
/// expected verdict, so safe and broken designs get the same scrutiny.
pub fn small_portfolio(design: &Design) -> Vec<Bounds> {
    let one = |budgets| small(1, 2, budgets);
    let two = |budgets| small(2, 1, budgets);
    let unconditional = |bounds| Bounds { is_conditional: false, ..bounds };
    let two_resources = |bounds| Bounds { resources: 2, ..bounds };
    let mut bounds = vec![
        // Ownership: leases that move, end or are forgotten.
        one(&[(Takeovers, 1)]),
        one(&[(Expiries, 1)]),
        one(&[(Revocations, 1)]),
        one(&[(Expiries, 1), (Renewals, 1)]),
        one(&[(Takeovers, 1), (Renewals, 1)]),
        one(&[(Takeovers, 1), (AuthorityCrashes, 1)]),
        one(&[(Takeovers, 1), (Restores, 1)]),
        one(&[(Takeovers, 1), (Misconfigurations, 1)]),
        one(&[(Expiries, 1), (Revocations, 1), (Misconfigurations, 1)]),
        // Operation identity.
        two(&[]),
        // Attempts: late or lost responses, and retries.
        one(&[(Retries, 1)]),
        one(&[(Retries, 1), (WorkerCrashes, 1)]),
        one(&[(Retries, 1), (AuthorityCrashes, 1)]),
        one(&[(Retries, 1), (DestinationCrashes, 1)]),
        one(&[(Retries, 1), (LedgerCrashes, 1)]),
        one(&[(Retries, 1), (AgentCrashes, 1)]),
        one(&[(Retries, 1), (Forgettings, 1)]),
        one(&[(Recreations, 1)]),
        one(&[(Duplications, 1)]),
        one(&[(Losses, 1), (Resends, 1)]),
        unconditional(one(&[(Retries, 1), (Duplications, 1)])),
        one(&[(Retries, 1), (ClockSteps, 1)]),
        one(&[(Retries, 1), (ReusedIds, 1)]),
        // Permanent failures.
        one(&[(StuckJobs, 1)]),
        one(&[(LossesForGood, 1)]),
        unconditional(two(&[(Losses, 1), (Idles, 1)])),
        // Approvals.
        Bounds { consents: Consents::Borrowed, ..one(&[]) },
        Bounds { consents: Consents::Shared, ..two(&[]) },
        // Two workers on the same operation.
        unconditional(small(1, 1, &[(Takeovers, 1), (Retries, 1)])),
        // Two concurrent operations, with a retry.
        two(&[(Retries, 1)]),
        two_resources(two(&[(Retries, 1)])),
        unconditional(two(&[(Retries, 1)])),
        // One worker writes both before and after its crash.
        unconditional(two(&[(WorkerCrashes, 1)])),
        // Takeovers combined with the above.
        two(&[(Takeovers, 1)]),
        two_resources(two(&[(Takeovers, 1)])),
        one(&[(Takeovers, 1), (Retries, 1)]),
    ];
    if design.guarantee.fenced_from == FencedFrom::FirstWrite {
        // The successor must write another operation before the old holder does.
        bounds.push(two(&[(Takeovers, 1), (Retries, 1)]));
    }
    if design.guarantee.rejects_invented_epochs {
        bounds.push(one(&[(InventedEpochs, 1)]));
    }
    adapt(bounds, design)
}

fn small(operations: u8, attempts_max: u32, budgets: &[(Budget, u8)]) -> Bounds {
    let budgets = budgets.iter().copied().collect();
    Bounds { operations, attempts_max, budgets, ..Bounds::default() }
}
