//! A second design in the transition system, and the order in which components may switch to it.

use std::fmt;
use std::sync::Mutex;

use serde::Serialize;

use crate::check::bounds::{Budget, Budgets};
use crate::design::Design;
use crate::design::setting::SettingSet;
use crate::role::Actor;

/// The description of a switch to the new design.
pub(crate) const UPGRADES: &str = "restarts with the new design";

/// The description of a switch back to the old design.
pub(crate) const ROLLS_BACK: &str = "restarts with the old design";

/// The components that run one role.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum Tier {
    /// The destination, unless it shares the authority's store.
    Destination,
    /// The ledger.
    Ledger,
    /// The authority.
    Authority,
    /// The supervisor.
    Supervisor,
    /// The workers.
    Workers,
    /// The agents, which are the system's clients.
    Agents,
}

impl Tier {
    /// Every tier, services before their callers.
    pub const ALL: &[Self] = &[
        Self::Destination,
        Self::Ledger,
        Self::Authority,
        Self::Supervisor,
        Self::Workers,
        Self::Agents,
    ];

    /// Returns the name used in flags and reports.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Destination => "destination",
            Self::Ledger => "ledger",
            Self::Authority => "authority",
            Self::Supervisor => "supervisor",
            Self::Workers => "workers",
            Self::Agents => "agents",
        }
    }

    pub(crate) fn of(actor: &Actor) -> Self {
        match actor {
            Actor::Destination => Self::Destination,
            Actor::Ledger => Self::Ledger,
            Actor::Authority => Self::Authority,
            Actor::Supervisor => Self::Supervisor,
            Actor::Worker(_) => Self::Workers,
            Actor::Agent(_) => Self::Agents,
        }
    }

    pub(crate) fn crash_budget(self) -> Budget {
        match self {
            Self::Destination => Budget::DestinationCrashes,
            Self::Ledger => Budget::LedgerCrashes,
            Self::Authority => Budget::AuthorityCrashes,
            Self::Supervisor => Budget::SupervisorCrashes,
            Self::Workers => Budget::WorkerCrashes,
            Self::Agents => Budget::AgentCrashes,
        }
    }
}

impl fmt::Display for Tier {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.as_str())
    }
}

/// A set of tiers.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub(crate) struct Tiers(u8);

impl Tiers {
    pub(crate) fn is_empty(self) -> bool {
        self.0 == 0
    }

    pub(crate) fn contains(self, tier: Tier) -> bool {
        self.0 & 1 << tier as u8 != 0
    }

    pub(crate) fn with(self, tier: Tier) -> Self {
        Self(self.0 | 1 << tier as u8)
    }

    pub(crate) fn or(self, other: Self) -> Self {
        Self(self.0 | other.0)
    }

    pub(crate) fn iter(self) -> impl Iterator<Item = Tier> {
        Tier::ALL.iter().copied().filter(move |tier| self.contains(*tier))
    }

    /// Allows a crash of each of these tiers. A switch is a restart, so the reductions must treat
    /// it as one.
    pub(crate) fn as_crashes(self, budgets: Budgets) -> Budgets {
        if self.is_empty() {
            return budgets;
        }
        self.iter().fold(budgets, |budgets, tier| budgets.with(tier.crash_budget(), 1))
    }
}

/// A position in a [`Schedule`].
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub(crate) struct Phase {
    index: u32,
    /// The tiers that can still switch, now or later.
    pub(crate) pending: Tiers,
}

/// The restart of any one component of a tier with the design that it is not running.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Switch {
    pub(crate) tier: Tier,
    pub(crate) to_new: bool,
    pub(crate) next: Phase,
}

/// The permitted sequences of switches, as an acyclic automaton. The default permits none.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(crate) struct Schedule {
    pub(crate) start: Phase,
    switches: Vec<Vec<Switch>>,
}

impl Schedule {
    /// Adds a phase in which any of `switches` can happen.
    pub(crate) fn add(&mut self, switches: Vec<Switch>) -> Phase {
        if switches.is_empty() {
            return Phase::default();
        }
        let each = switches.iter().map(|switch| switch.next.pending.with(switch.tier));
        let pending = each.fold(Tiers::default(), Tiers::or);
        let index = u32::try_from(self.switches.len()).expect("a rollout has few steps");
        self.switches.push(switches);
        Phase { index, pending }
    }

    pub(crate) fn switches(&self, phase: Phase) -> &[Switch] {
        if phase.pending.is_empty() { &[] } else { &self.switches[phase.index as usize] }
    }
}

/// The explored steps that differ between two designs.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(crate) struct Impact {
    /// The tiers that take such a step.
    pub(crate) tiers: Tiers,
    /// The changed settings that those steps read.
    pub(crate) settings: SettingSet,
}

/// The design to which a system's components switch.
#[derive(Debug)]
pub(crate) struct Deployment {
    pub(crate) new: Design,
    pub(crate) schedule: Schedule,
    changed: SettingSet,
    impact: Mutex<Impact>,
}

impl Deployment {
    pub(crate) fn new(old: &Design, new: &Design, schedule: Schedule, known: Impact) -> Self {
        Self { new: new.clone(), schedule, changed: old.differing(new), impact: Mutex::new(known) }
    }

    pub(crate) fn impact(&self) -> Impact {
        *self.impact.lock().expect("lock is not poisoned")
    }

    /// Records a step that read `asked`. `differs` repeats it under the other design, and is called
    /// only if the result could add to the impact.
    pub(crate) fn compare(&self, tier: Tier, asked: SettingSet, differs: impl FnOnce() -> bool) {
        if !asked.meets(self.changed) {
            return;
        }
        let read = asked.iter().filter(|setting| self.changed.contains(*setting)).collect();
        let widened = |known: Impact| Impact {
            tiers: known.tiers.with(tier),
            settings: known.settings.or(read),
        };
        let known = self.impact();
        if widened(known) != known && differs() {
            let mut impact = self.impact.lock().expect("lock is not poisoned");
            *impact = widened(*impact);
        }
    }
}
