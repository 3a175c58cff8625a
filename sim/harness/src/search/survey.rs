//! The default guide's knowledge of a system: its fault targets and its longest timeout.

use std::collections::BTreeSet;
use std::time::Duration;

use serde_json::Value;

use super::census::{Census, Moment};
use super::first_run::FirstRun;
use super::probe::Prober;
use super::profile::Profile;
use super::targets::{Observed, WAIT_US_MAX};
use super::ways::Ways;
use super::{sites, upgrades};
use crate::fault::{ExecutionUnit, Fault, PlannedFault, Trigger};
use crate::plan::{Plan, PlanError};
use crate::random::{between, choose};
use crate::run::watchdog::HungPlan;
use crate::system::AnySystem;
use crate::world::machine;

/// Faults on programs outlast this common lease duration even if no probe observes a lease.
const ASSUMED_LEASE_US: u64 = 30_000_000;

/// A timer counts only if waiting for it takes at most this many steps, far below a run's limit.
const WAIT_STEPS_MAX: u64 = 200_000;

/// One random fault in this many keeps a trigger that may fire during a program's startup.
const UNAIMED_ONE_IN: u64 = 16;

/// One random freeze in this many affects a single thread, on hosts that have several.
const PARTIAL_ONE_IN: u64 = 3;

/// The results of a system's fault-free runs and probes.
#[doc(hidden)]
pub struct Survey {
    pub(super) observed: Observed,
    /// The fault-free run of the simplest workload.
    pub(super) baseline: Census,
    /// The fault-free runs of a system file's other workloads.
    pub(super) drawn: Vec<(Value, Census)>,
    /// The time without any activity after which a run with programs may end, if a probe has shown it.
    pub(super) quiet_us: Option<u64>,
    /// The longest timeout of unmodified code, if the faults of `observed` would not outlast it.
    timeout_us: Option<u64>,
    /// See `Environment::longest_fault`.
    longest_us: Option<u64>,
    /// Plans derived from the probes.
    pub(super) releases: Vec<Plan>,
    /// The moments during a program's workload.
    busy_moments: Vec<Moment>,
    pub(super) hung: Option<HungPlan>,
}

impl Survey {
    pub(crate) fn of(
        system: &AnySystem,
        hang_after: Duration,
        first: Option<FirstRun>,
    ) -> Result<Self, PlanError> {
        let (observed, mut drawn, hung) = Observed::within(&system.cached(), hang_after, first)?;
        let censuses = || drawn.iter().map(|(_, census)| census);
        let mut timeout_us = censuses().filter_map(longest_wait_us).max();
        let is_healthy = censuses().all(|census| census.has_passed);
        let last_change_us = censuses().map(last_change_us).max();
        let (_, baseline) = drawn.remove(0);
        drawn.retain(|_| system.is_from_file() && is_healthy);
        let mut survey = Self {
            observed,
            baseline,
            drawn,
            quiet_us: None,
            timeout_us: None,
            longest_us: system.environment().longest_us(),
            releases: Vec::new(),
            busy_moments: Vec::new(),
            hung,
        };
        let needs_timeout = is_healthy && survey.longest_us.is_none();
        let mut recovery_us = None;
        if needs_timeout && (machine::is_interposed() || !survey.baseline.guests.is_empty()) {
            recovery_us = survey.probe(hang_after);
            timeout_us = timeout_us.max(recovery_us);
        }
        // A cache that was made for the runs above must not outlive them.
        survey.observed.system = system.clone();
        if survey.has_programs() {
            timeout_us = timeout_us.max(Some(ASSUMED_LEASE_US));
            // Without a measured takeover, the length of a lease is only an assumption.
            if recovery_us > Some(2 * survey.baseline.busy_until_us) {
                let longest_us = timeout_us.max(last_change_us);
                survey.quiet_us = longest_us.map(|us| (us + us / 8).next_multiple_of(1_000_000));
            }
            let sites = sites::of(&survey.baseline).into_iter();
            let busy = sites.filter(|site| site.rank < sites::OUTSIDE_WORKLOAD);
            survey.busy_moments = busy.map(|site| site.moment.clone()).collect();
        }
        survey.timeout_us =
            timeout_us.filter(|us| *us > survey.observed.ways().long_us || survey.has_programs());
        if survey.timeout_us.is_none() {
            survey.releases.clear();
        }
        let heal_at_us = survey.profile().heal_at_us() + survey.backoff_us();
        for plan in &mut survey.releases {
            plan.heal_at_us = heal_at_us;
            system.set_quiet_us(&mut plan.work, survey.quiet_us);
        }
        Ok(survey)
    }

    /// Returns the time that the system takes to replace a host, if a probe reveals it.
    fn probe(&mut self, hang_after: Duration) -> Option<u64> {
        let prober = Prober { observed: &self.observed, baseline: &self.baseline, hang_after };
        let recovery = prober.recovery().map_err(|hung| self.hung = Some(*hung)).ok()??;
        self.releases = recovery.releases;
        Some(recovery.took_us)
    }

    /// Whether any host is a separate program, which makes runs about a thousand times as expensive.
    pub(crate) fn has_programs(&self) -> bool {
        self.baseline.has_programs()
    }

    /// The configured longest fault, or else whole seconds that outlast the longest timeout of
    /// unmodified code.
    pub(super) fn hold_us(&self) -> Option<u64> {
        let derived_us = self.timeout_us.map(|us| (us + us / 2).next_multiple_of(1_000_000));
        self.longest_us.or(derived_us)
    }

    pub(crate) fn profile(&self) -> Profile {
        let profile = self.observed.profile();
        // A program's run may last until the heal, so a margin after the workload would be expensive.
        let fault_within_us = if self.has_programs() {
            self.observed.lasts_us.max(profile.fault_us_min)
        } else {
            profile.fault_within_us
        };
        Profile {
            fault_within_us,
            fault_us_max: profile.fault_us_max.max(self.hold_us().unwrap_or(0)),
            ..profile
        }
    }

    /// Extra time before the heal, since an exponential backoff can double the effect of a long fault.
    /// Programs get a longer settle time instead, because their runs may last until the heal.
    pub(super) fn backoff_us(&self) -> u64 {
        self.hold_us().filter(|_| !self.has_programs()).unwrap_or(0)
    }

    /// In-process runs are cheap, so their matrix has holds in addition to its usual durations.
    pub(super) fn ways(&self) -> Ways {
        match self.hold_us().filter(|_| self.has_programs()) {
            Some(long_us) => Ways { middle_us: long_us / 10, long_us, ..Ways::default() },
            None => self.observed.ways(),
        }
    }

    /// Moves a random plan's faults into the workload, narrows some freezes to one thread, and adds
    /// upgrades.
    pub(super) fn aim(&self, plan: &mut Plan) {
        plan.heal_at_us += self.backoff_us();
        self.observed.system.set_quiet_us(&mut plan.work, self.quiet_us);
        let mut random = plan.seed.stream("aim");
        for planned in &mut plan.faults {
            let triggers = self
                .busy_moments
                .iter()
                .filter_map(|moment| self.move_to(moment, &planned.trigger));
            let triggers: Vec<_> = triggers.collect();
            if !triggers.is_empty() && between(&mut random, 1, UNAIMED_ONE_IN) > 1 {
                planned.trigger = choose(&mut random, &triggers).clone();
            }
            if let Fault::Freeze { host, for_us } = planned.fault.clone()
                && self.baseline.threaded.contains(&host)
                && between(&mut random, 1, PARTIAL_ONE_IN) == 1
            {
                let fault =
                    Fault::FreezeOne { host, unit: ExecutionUnit::Thread, nth: None, for_us };
                let partial = PlannedFault { trigger: planned.trigger.clone(), fault };
                if let Some(partial) = self.observed.environment().fit(partial) {
                    *planned = partial;
                }
            }
        }
        let deployments =
            upgrades::random(plan.seed, &self.baseline.upgradable, &self.busy_moments);
        plan.faults
            .extend(deployments.into_iter().filter_map(|one| self.observed.environment().fit(one)));
    }

    /// A trigger like `original` that fires at this moment, if there is one.
    fn move_to(&self, moment: &Moment, original: &Trigger) -> Option<Trigger> {
        let trigger = moment.trigger();
        let is_alike = match (original, &trigger) {
            (Trigger::At { at_us }, _) => {
                let is_early = *at_us < self.baseline.times_us[self.busy_moments.first()?];
                return is_early.then(|| Trigger::At { at_us: self.baseline.times_us[moment] });
            }
            (Trigger::BeforePacket { .. }, Trigger::BeforePacket { .. }) => true,
            (Trigger::Point { name, .. }, Trigger::Point { name: other, .. }) => name == other,
            _ => false,
        };
        (is_alike && original.hosts() == trigger.hosts()).then_some(trigger)
    }
}

/// The time of a fault-free run's last event, sync or new kind of message. The rest is polling.
fn last_change_us(census: &Census) -> u64 {
    let mut seen = BTreeSet::new();
    let changes = census.moments.iter().filter(|moment| {
        seen.insert(census.likeness(moment)) || !matches!(moment, Moment::Packet { .. })
    });
    changes.map(|moment| census.times_us[moment]).fold(census.busy_until_us, u64::max)
}

/// The longest relevant wait of unmodified code in a fault-free run.
fn longest_wait_us(census: &Census) -> Option<u64> {
    let sites = sites::of(census);
    let active: BTreeSet<_> =
        sites.iter().filter(|site| site.is_step()).map(|site| site.moment.host()).collect();
    // A program that only responds is a database, whose timers are for housekeeping.
    let is_relevant = |host: &str| !census.programs.contains(host) || active.contains(host);
    let affordable_us = (census.simulated_us / census.steps.max(1)).saturating_mul(WAIT_STEPS_MAX);
    let waits = census.native_waits_us.iter().filter(|(host, _)| is_relevant(host));
    waits.map(|(_, us)| *us).filter(|us| *us <= WAIT_US_MAX.min(affordable_us)).max()
}
