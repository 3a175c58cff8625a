//! Model-checking bounds: the size of the system and a budget for each fault.
//!
//! Every verdict includes its bounds. "Safe" means that no interleaving of this many workers,
//! operations and faults violates an invariant.

mod adapt;
mod portfolio;
pub(crate) mod rollout;
mod scope;
mod small;

use std::fmt;
use std::ops::{Index, IndexMut};
use std::str::FromStr;

use serde::{Deserialize, Serialize};

pub use portfolio::{deep_portfolio, portfolio};
pub use scope::Scope;
pub use small::small_portfolio;

use crate::design::Design;
use crate::design::workload::Writes;

macro_rules! budgets {
    ($($(#[doc = $doc:literal])+ $name:ident = $label:literal,)*) => {
        /// A fault or action that can occur a limited number of times in one run.
        #[derive(
            Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize,
        )]
        #[serde(rename_all = "kebab-case")]
        pub enum Budget {
            $($(#[doc = $doc])+ $name,)*
        }

        impl Budget {
            /// Every budget, in the order in which they are printed.
            pub const ALL: &'static [Self] = &[$(Self::$name),*];

            /// Describes the fault or action that this budget limits.
            pub fn meaning(self) -> &'static str {
                match self { $(Self::$name => concat!($($doc),+).trim_start(),)* }
            }

            /// The name in flags and verdicts.
            pub fn as_str(self) -> &'static str {
                match self { $(Self::$name => $label,)* }
            }
        }
    };
}

budgets! {
    /// An agent times out and retries with the next worker.
    Retries = "retries",
    /// The supervisor suspects a worker, which may be healthy.
    Takeovers = "takeovers",
    /// A lease is revoked.
    Revocations = "revocations",
    /// All clocks advance by one lease term.
    Expiries = "expiries",
    /// A worker crashes and restarts.
    WorkerCrashes = "worker-crashes",
    /// The authority crashes and restarts.
    AuthorityCrashes = "authority-crashes",
    /// The ledger crashes and restarts.
    LedgerCrashes = "ledger-crashes",
    /// The destination crashes and restarts.
    DestinationCrashes = "destination-crashes",
    /// An agent crashes and restarts.
    AgentCrashes = "agent-crashes",
    /// The supervisor crashes and restarts.
    SupervisorCrashes = "supervisor-crashes",
    /// The authority is restored from a backup taken at any earlier point.
    Restores = "restores",
    /// A message is lost.
    Losses = "losses",
    /// A message is delivered while a duplicate stays in flight.
    Duplications = "duplications",
    /// An unanswered request is resent. Allow one resend per loss; without losses, a resend only
    /// repeats a message in flight.
    Resends = "resends",
    /// A worker renews its lease.
    Renewals = "renewals",
    /// A worker releases a lease that it no longer needs.
    Idles = "idles",
    /// A worker forges a higher epoch than it was granted.
    InventedEpochs = "invented-epochs",
    /// A third party deletes and recreates a resource.
    Recreations = "recreations",
    /// The destination's fence becomes misconfigured.
    Misconfigurations = "misconfigurations",
    /// An operation's record expires in the ledger or the destination.
    Forgettings = "forgettings",
    /// A caller reuses an operation id for a changed intent.
    ReusedIds = "reused-ids",
    /// The clock of a worker or the authority jumps forward or back by one lease term.
    ClockSteps = "clock-steps",
    /// A job hangs permanently while its process keeps renewing leases.
    StuckJobs = "stuck-jobs",
    /// A worker permanently crashes, freezes or is partitioned. At least one worker remains.
    LossesForGood = "losses-for-good",
}

impl fmt::Display for Budget {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.as_str())
    }
}

impl FromStr for Budget {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        Self::ALL.iter().find(|budget| budget.as_str() == text).copied().ok_or_else(|| {
            let known: Vec<_> = Self::ALL.iter().map(|budget| budget.as_str()).collect();
            format!("unknown budget {text:?}; accepted: {}", known.join(", "))
        })
    }
}

/// The maximum count for each [`Budget`]. All default to zero.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
pub struct Budgets([u8; Budget::ALL.len()]);

impl Budgets {
    /// Returns all-zero budgets.
    pub fn none() -> Self {
        Self::default()
    }

    /// Sets one budget.
    #[must_use]
    pub fn with(mut self, budget: Budget, amount: u8) -> Self {
        self[budget] = amount;
        self
    }

    /// Decrements one budget, or returns `None` if it is zero.
    #[must_use]
    pub fn spend(self, budget: Budget) -> Option<Self> {
        let left = self[budget].checked_sub(1)?;
        Some(self.with(budget, left))
    }
}

impl Index<Budget> for Budgets {
    type Output = u8;

    fn index(&self, budget: Budget) -> &u8 {
        &self.0[budget as usize]
    }
}

impl IndexMut<Budget> for Budgets {
    fn index_mut(&mut self, budget: Budget) -> &mut u8 {
        &mut self.0[budget as usize]
    }
}

impl FromIterator<(Budget, u8)> for Budgets {
    fn from_iter<I: IntoIterator<Item = (Budget, u8)>>(amounts: I) -> Self {
        amounts.into_iter().fold(Self::none(), |budgets, (budget, n)| budgets.with(budget, n))
    }
}

impl Serialize for Budgets {
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let spendable = Budget::ALL.iter().filter(|budget| self[**budget] > 0);
        serializer.collect_map(spendable.map(|budget| (budget, self[*budget])))
    }
}

impl<'de> Deserialize<'de> for Budgets {
    fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let amounts = std::collections::BTreeMap::<Budget, u8>::deserialize(deserializer)?;
        Ok(amounts.into_iter().collect())
    }
}

/// The approvals that agents present.
#[derive(
    Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default, Serialize, Deserialize,
)]
#[serde(rename_all = "kebab-case")]
pub enum Consents {
    /// Each agent has its own approval.
    #[default]
    Own,
    /// All agents share one approval that covers each of their effects.
    Shared,
    /// Each agent presents an approval that was issued for a different action.
    Borrowed,
}

/// The limits of one exhaustive search.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default, rename_all = "kebab-case")]
pub struct Bounds {
    /// The number of workers.
    pub workers: u8,
    /// The number of resources. Operations are assigned to them round-robin.
    pub resources: u8,
    /// The number of operations. Each has its own agent, and all share one run id.
    pub operations: u8,
    /// Whether each write is conditional on the state that its agent read.
    pub is_conditional: bool,
    /// The approvals that agents present.
    pub consents: Consents,
    /// The number of attempts before a worker gives up an operation.
    pub attempts_max: u32,
    /// The maximum count of each fault.
    pub budgets: Budgets,
}

impl Default for Bounds {
    fn default() -> Self {
        Self {
            workers: 2,
            resources: 1,
            operations: 2,
            is_conditional: true,
            consents: Consents::default(),
            attempts_max: 2,
            budgets: Budgets::none(),
        }
    }
}

impl Bounds {
    /// Sets one budget.
    #[must_use]
    pub fn with(mut self, budget: Budget, amount: u8) -> Self {
        self.budgets[budget] = amount;
        self
    }

    /// Makes the operations unconditional if the workload of `design` has no conditional writes.
    #[must_use]
    pub fn for_workload(mut self, design: &Design) -> Self {
        self.is_conditional &= design.workload.writes == Writes::Mixed;
        self
    }

    /// Roughly the logarithm of the number of states, for searching small bounds first.
    pub(crate) fn weight(&self) -> u32 {
        let counted_twice = [Budget::Retries, Budget::Takeovers];
        let faults =
            Budget::ALL.iter().chain(&counted_twice).map(|budget| u32::from(self.budgets[*budget]));
        // With one operation and one attempt, the livelock search takes most of the time.
        let livelocks = u32::from(self.operations == 1 && self.attempts_max == 1);
        (3 * (u32::from(self.operations) + livelocks) + faults.sum::<u32>())
            .saturating_add(self.attempts_max)
    }
}

impl fmt::Display for Bounds {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let count = |n: u8, what: &str| match n {
            1 => format!("1 {what}"),
            _ => format!("{n} {what}s"),
        };
        let kind = if self.is_conditional { "conditional" } else { "unconditional" };
        write!(
            f,
            "{}, {}, {}, {} at most",
            count(self.workers, "worker"),
            count(self.resources, "resource"),
            count(self.operations, &format!("{kind} operation")),
            count(u8::try_from(self.attempts_max).unwrap_or(u8::MAX), "attempt"),
        )?;
        match self.consents {
            Consents::Own => {}
            Consents::Shared => write!(f, ", one shared approval")?,
            Consents::Borrowed => write!(f, ", approvals issued for other actions")?,
        }
        for budget in Budget::ALL.iter().filter(|budget| self.budgets[**budget] > 0) {
            write!(f, ", {budget} {}", self.budgets[*budget])?;
        }
        Ok(())
    }
}
