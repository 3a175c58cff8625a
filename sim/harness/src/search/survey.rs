//! The default guide's knowledge of a system: its fault targets, timeouts and core faults.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use serde_json::Value;

use super::blind_spots::{self, BlindSpot};
use super::census::{Census, Moment, TimedMoment};
use super::core_faults::catalogue::Catalogue;
use super::core_faults::listing::{self, ListedSite};
use super::core_faults::pauses::{ASSUMED_LEASE_US, Pauses};
use super::core_faults::rehearsal::Rehearser;
use super::core_faults::{CoreFaults, CoreSize, scenarios};
use super::first_run::FirstRun;
use super::mix::Mix;
use super::other_tests::FirstRuns;
use super::probe::Prober;
use super::profile::Profile;
use super::quiet_run::{PROGRAM_WORKLOAD_US, QuietRun};
use super::schedule::{PROGRAM_ROUND, Schedule};
use super::suite::{Audience, Suite};
use super::surviving_state::{Repeats, SurvivingState};
use super::targets::{Observation, Observed, WAIT_US_MAX};
use super::ways::Ways;
use super::{census, isolation_trial, quiet, sites, slow_jobs, upgrades};
use crate::fault::{ExecutionUnit, Fault, PlannedFault, Trigger};
use crate::plan::{Plan, PlanError};
use crate::policy::Policy;
use crate::random::{between, choose};
use crate::run::watchdog::HungPlan;
use crate::system::isolation::EarlierStatics;
use crate::system::{AnySystem, Scope};
use crate::wire::is_named;
use crate::world::machine;

/// A timer counts only if waiting for it takes at most this many steps, far below a run's limit.
const WAIT_STEPS_MAX: u64 = 200_000;

/// One random fault in this many keeps a trigger that may fire during a program's startup.
const UNAIMED_ONE_IN: u64 = 16;

/// One random freeze in this many affects a single thread, on hosts that have several.
const PARTIAL_ONE_IN: u64 = 3;

/// One random seed in this many keeps faults that last far longer than a takeover.
const LONG_FAULTS_ONE_IN: u64 = 8;

/// A sweep without programs runs at most this many core faults before its other plans get their share.
const RUST_OPENING_CELLS: u64 = 32;

/// The results of a system's fault-free runs and probes.
#[doc(hidden)]
pub struct Survey {
    pub(super) observed: Observed,
    /// The fault-free run of the simplest workload.
    pub(super) baseline: Census,
    /// The fault-free runs of other workloads: those of a system file, and any that failed.
    pub(super) drawn: Vec<(Value, Census)>,
    /// The time without any activity after which a run with programs may end, if a probe has shown it.
    pub(super) quiet_us: Option<u64>,
    /// The longest timeout of unmodified code, if the faults of `observed` would not outlast it.
    timeout_us: Option<u64>,
    /// See `Environment::longest_fault`.
    longest_us: Option<u64>,
    /// The time that the system has taken to replace a host in a probe.
    takeover_us: Option<u64>,
    /// Plans derived from the probes.
    pub(super) releases: Vec<Plan>,
    /// The number of probes.
    pub(super) probes: u64,
    /// Both exist if the system has programs or decoded traffic, and passes without faults.
    pub(super) catalogue: Option<Catalogue>,
    pub(super) core: Arc<CoreFaults>,
    /// The moments during a program's workload.
    busy_moments: Vec<TimedMoment>,
    pub(super) hung: Option<HungPlan>,
    /// The real time of a fault-free run with programs.
    pub(crate) run_time: Duration,
    pub(crate) blind_spots: Vec<BlindSpot>,
    /// Whether a lease or timeout may be longer than every fault.
    pub(crate) may_miss_timeout: bool,
}

impl Survey {
    pub(crate) fn of(
        system: &AnySystem,
        hang_after: Duration,
        first: Option<FirstRun>,
    ) -> Result<Self, PlanError> {
        let cached = system.cached();
        let first_runs = FirstRuns::begin();
        let suite = match &first {
            Some(first) => first.suite.clone(),
            None => Suite::survey(&cached, hang_after, &Audience::none())?.map(Arc::new),
        };
        let first = first.map(|FirstRun { plan, run, census, .. }| QuietRun { plan, run, census });
        let Observation { observed, censuses: mut drawn, hung, repeats, busiest } =
            Observed::within(&cached, hang_after, first, suite.as_deref())?;
        check_destinations(&observed)?;
        let state =
            if hung.is_none() { unchecked_state(repeats, &cached, hang_after) } else { None };
        drop(first_runs);
        let busiest = || hung.is_none().then_some(busiest);
        let earlier = isolation_trial::compare_with_fresh_statics(system, busiest, hang_after);
        // Runs in this process then lack some requests, which would get no faults.
        if (earlier == EarlierStatics::Isolated || system.is_process_spoiled())
            && let Some(isolated) = isolation_trial::isolated_system(system, hang_after)
        {
            return Self::of(&isolated, hang_after, None);
        }
        let censuses = || drawn.iter().map(|(_, census)| census);
        let mut timeout_us = censuses().filter_map(longest_wait_us).max();
        // With programs, another workload that fails is reported from the first cells of the matrix.
        let is_healthy = if drawn[0].1.policy().centres_on_core_faults {
            drawn[0].1.has_passed && hung.is_none()
        } else {
            censuses().all(|census| census.has_passed)
        };
        let last_change_us = censuses().map(last_change_us).max();
        let is_decoded = censuses().any(Census::has_decoded_request);
        let (_, baseline) = drawn.remove(0);
        let mut has_core_faults = is_healthy;
        let mut varied = Vec::new();
        if !baseline.policy().centres_on_core_faults {
            has_core_faults &=
                system.has_core_faults() && (is_decoded || !system.destinations().is_empty());
            // A strategy's simplest workload often lacks most requests.
            let simplest = system.simplest();
            let others = drawn.extract_if(.., |(work, _)| has_core_faults && *work != simplest);
            varied.extend(others.map(|(work, census)| (quiet(work), census)));
        }
        drawn.retain(|(_, census)| {
            is_healthy && (system.interface().is_file() || suite.is_some() || !census.has_passed)
        });
        let mut survey = Self {
            observed,
            baseline,
            drawn,
            quiet_us: None,
            timeout_us: None,
            longest_us: system.environment().longest_us(),
            takeover_us: None,
            releases: Vec::new(),
            probes: 0,
            catalogue: None,
            core: Arc::default(),
            busy_moments: Vec::new(),
            hung,
            run_time: Duration::ZERO,
            blind_spots: suite.as_deref().map_or_default(BlindSpot::of_suite),
            may_miss_timeout: true,
        };
        survey.blind_spots.extend(state.map(BlindSpot::SurvivingState));
        survey
            .blind_spots
            .extend((earlier == EarlierStatics::Unchecked).then_some(BlindSpot::EarlierStatics));
        let needs_timeout = is_healthy && survey.longest_us.is_none() && !system.skips_probes();
        let mut recovery_us = None;
        if needs_timeout && survey.has_unmodified_code() {
            recovery_us = survey.probe(hang_after);
            timeout_us = timeout_us.max(recovery_us);
            // A shorter time may be just the other hosts working through the backlog.
            survey.takeover_us = recovery_us.filter(|us| *us > 2 * survey.baseline.busy_until_us);
        }
        if has_core_faults && survey.hung.is_none() {
            survey.add_scenarios(&mut varied, hang_after);
        }
        // A cache that was made for these runs must not outlive them.
        survey.observed.system = system.clone();
        if survey.policy().assumes_lease {
            timeout_us = timeout_us.max(Some(ASSUMED_LEASE_US));
            // Without a measured takeover, the length of a lease is only an assumption.
            if survey.takeover_us.is_some() {
                let longest_us = timeout_us.max(last_change_us);
                survey.quiet_us = longest_us.map(|us| (us + us / 8).next_multiple_of(1_000_000));
            }
            let sites = sites::of(&survey.baseline).into_iter();
            let busy = sites.filter(|site| site.rank < sites::OUTSIDE_WORKLOAD);
            survey.busy_moments = busy.map(|site| site.timed()).collect();
        }
        survey.timeout_us = timeout_us
            .filter(|us| *us > survey.observed.ways().long_us || survey.policy().assumes_lease);
        if survey.timeout_us.is_none() {
            survey.releases.clear();
        }
        let heal_at_us = survey.profile().heal_at_us() + survey.backoff_us();
        for plan in &mut survey.releases {
            plan.heal_at_us = heal_at_us;
            system.set_quiet_us(plan, survey.quiet_us);
        }
        if has_core_faults {
            survey.list_core_faults(&varied, recovery_us, &Rehearser::new(&cached, hang_after));
        }
        Ok(survey)
    }

    fn add_scenarios(&mut self, varied: &mut Vec<(Plan, Census)>, hang_after: Duration) {
        match scenarios::run(&self.observed.system, &self.baseline, hang_after) {
            Ok(scenarios) => {
                varied.extend(scenarios);
                let slow = self.run_slow_jobs(varied, hang_after);
                varied.extend(slow);
            }
            Err(hung) => self.hung = Some(*hung),
        }
    }

    /// The scenarios for the slow jobs of the workload that has the most kinds of step.
    fn run_slow_jobs(
        &mut self,
        varied: &[(Plan, Census)],
        hang_after: Duration,
    ) -> Vec<(Plan, Census)> {
        let system = &self.observed.system;
        let simplest = system.simplest();
        let drawn = self.drawn.iter().map(|(work, census)| (work, census));
        let varied = varied.iter().map(|(plan, census)| (&plan.work, census));
        let all = [(&simplest, &self.baseline)].into_iter().chain(drawn).chain(varied);
        let breadth = |census: &Census| {
            census.moments.iter().map(|one| census.likeness(one)).collect::<BTreeSet<_>>().len()
        };
        let broadest = all.rev().max_by_key(|(_, census)| (census.has_passed, breadth(census)));
        let Some((work, usual)) = broadest else { return Vec::new() };
        let mut scenarios = Vec::new();
        for plan in slow_jobs::scenarios(system, &quiet(work.clone()), usual, hang_after) {
            let Ok((run, census)) = census::within(system, &plan, hang_after) else { break };
            if let Some(finding) = run.finding {
                // Time alone may break a rule, as when a key expires.
                let after_s = plan.fast_forwarded().as_secs();
                self.blind_spots.push(BlindSpot::SlowJob { after_s, rule: finding.class().into() });
                break;
            }
            scenarios.push((plan, census));
        }
        scenarios
    }

    fn list_core_faults(
        &mut self,
        varied: &[(Plan, Census)],
        recovery_us: Option<u64>,
        rehearser: &Rehearser,
    ) {
        let system = &self.observed.system;
        let heal_at_us = self.profile().heal_at_us() + self.backoff_us();
        let scenario = |mut plan: Plan, census: &Census| {
            if census.has_passed {
                plan.heal_at_us = heal_at_us + plan.waits_us();
                system.set_quiet_us(&mut plan, self.quiet_us);
            }
            plan
        };
        let drawn = self.drawn.iter().map(|(work, census)| {
            (Plan { heal_at_us: PROGRAM_WORKLOAD_US, ..quiet(work.clone()) }, census)
        });
        let all = [(quiet(system.simplest()), &self.baseline)].into_iter().chain(drawn);
        let all = all.chain(varied.iter().map(|(plan, census)| (plan.clone(), census)));
        let all: Vec<_> = all.map(|(plan, census)| (scenario(plan, census), census)).collect();

        let long_us = self.long_pause_us();
        let measured_us = self.takeover_us.unwrap_or(u64::MAX);
        let short_us = (measured_us.min(ASSUMED_LEASE_US).min(long_us) / 4).next_multiple_of(1_000);
        // Without tests, the first scenario has all that the others have.
        let typical = if system.has_accepted_tests() { &all[..] } else { &all[..1] };
        let waits_us =
            typical.iter().flat_map(|(_, census)| relevant_us(census, &census.timeouts_us));
        let leases_us: Vec<_> = recovery_us.into_iter().chain([ASSUMED_LEASE_US]).collect();
        let catalogue = Catalogue {
            environment: self.observed.environment(),
            targets: self.observed.targets.clone(),
            pauses: Pauses::new(waits_us, &leases_us, short_us, long_us),
            grace_us: self.grace_us(),
        };
        let mut core = CoreFaults::new(system, &catalogue, &all, rehearser);
        if !self.policy().centres_on_core_faults {
            core.uninterrupted = core.uninterrupted.min(RUST_OPENING_CELLS);
        }
        self.probes += rehearser.runs();
        core.first.extend(system.first_plans().map(|plan| Plan { heal_at_us, ..plan.clone() }));
        // The first run also fills the caches.
        self.run_time = all.iter().map(|(_, census)| census.wall).min().unwrap_or_default();
        let mut titles = BTreeSet::new();
        for (_, census) in typical {
            let mut spots = blind_spots::of(census, &core, &catalogue.environment);
            spots.extend(super::in_process::blind_spots(census, &system.stand_ins()));
            self.blind_spots.extend(spots.into_iter().filter(|spot| titles.insert(spot.title())));
        }
        self.may_miss_timeout = measured_us >= long_us && self.has_rivals();
        let unwritten = core.unwritten_destinations.iter().cloned();
        self.blind_spots.extend(unwritten.map(|host| BlindSpot::UnwrittenDestination { host }));
        self.core = Arc::new(core);
        self.catalogue = Some(catalogue);
    }

    fn has_unmodified_code(&self) -> bool {
        machine::is_interposed() || !self.baseline.guests.is_empty()
    }

    /// The length of the core faults that outlast every timeout. Unmodified Rust is assumed to have a lease, as
    /// programs are. That does not enter `hold_us`, which would make each of its many random seeds longer.
    fn long_pause_us(&self) -> u64 {
        let known_us = self.hold_us().unwrap_or(self.observed.ways().long_us);
        let is_lease_unknown = self.longest_us.is_none() && self.takeover_us.is_none();
        if is_lease_unknown && self.has_unmodified_code() {
            known_us.max(ASSUMED_LEASE_US + ASSUMED_LEASE_US / 2)
        } else {
            known_us
        }
    }

    /// Whether two hosts or processes use one server, so that one could take over the other's work.
    fn has_rivals(&self) -> bool {
        let Census { clients, threaded, .. } = &self.baseline;
        let links = &self.observed.targets.conversations;
        links.iter().any(|(host, server)| {
            (threaded.contains(host) && !clients.contains(host))
                || links.iter().any(|(other, same)| other != host && same == server)
        })
    }

    /// A grace period that outlasts the workload, so that a slow shutdown meets the lease's expiry.
    pub(super) fn grace_us(&self) -> u64 {
        self.profile().heal_at_us().next_multiple_of(1_000_000)
    }

    /// The size of the list of core faults, if the system has one, for a sweep with this mix.
    pub(crate) fn core_size(&self, mix: Mix, scope: &Scope) -> Option<CoreSize> {
        self.catalogue.as_ref().map(|_| CoreSize {
            sites: self.core.listed.len() as u64,
            total: self.core.len(),
            equivalent: self.core.equivalent.len() as u64,
            runs: self.runs_with_faults(mix, scope, self.count_in(scope)),
        })
    }

    pub(crate) fn sites(&self) -> Arc<[ListedSite]> {
        Arc::clone(&self.core.listed)
    }

    fn count_in(&self, scope: &Scope) -> u64 {
        listing::faults_in(&self.core.listed, scope).len() as u64
    }

    /// The number of runs that include a sweep's first `count` core faults.
    fn runs_with_faults(&self, mix: Mix, scope: &Scope, count: u64) -> u64 {
        if scope.is_limited() {
            return self.core.first.len() as u64 + count;
        }
        let mix = if mix.matrix > 0 { mix } else { self.default_mix() };
        self.schedule(mix).runs_with_cells(self.core.matrix_cells(count))
    }

    /// The number of runs that include the first plans of every effect.
    pub(crate) fn runs_with_first_plans(&self, mix: Mix) -> u64 {
        self.runs_with_faults(mix, &Scope::default(), self.core.count_with_leading())
    }

    /// The default length of a sweep of chosen sites: their core faults, and half as many follow-ups unless it is quick.
    pub(crate) fn runs_in(&self, scope: &Scope) -> u64 {
        let count = self.count_in(scope);
        let follow_ups = if scope.is_quick() { 0 } else { (count / 2).max(PROGRAM_ROUND) };
        (self.runs_with_faults(self.default_mix(), scope, count) + follow_ups).max(1)
    }

    /// A mix that the user has chosen applies from the first run.
    pub(super) fn schedule(&self, mix: Mix) -> Schedule {
        if mix != self.default_mix() {
            return Schedule::plain(mix);
        }
        let count = if self.policy().centres_on_core_faults {
            self.core.count_at_effects()
        } else {
            self.core.uninterrupted
        };
        Schedule::opening_with(mix, self.core.matrix_cells(count), self.releases.len() as u64)
    }

    fn default_mix(&self) -> Mix {
        if self.policy().centres_on_core_faults { Mix::PROGRAMS } else { Mix::default() }
    }

    /// Returns the time that the system takes to replace a host, if a probe reveals it. Of several tests, the first in
    /// which one role writes to another is probed too.
    fn probe(&mut self, hang_after: Duration) -> Option<u64> {
        let observed = &self.observed;
        let simplest = observed.system.simplest();
        let mut subjects = vec![(&simplest, &self.baseline)];
        let mut roles = self.baseline.working_roles();
        let tests = if observed.system.has_accepted_tests() { &self.drawn[..] } else { &[] };
        for (work, census) in tests {
            let own = census.working_roles();
            if !own.is_subset(&roles) {
                subjects.push((work, census));
                roles.extend(own);
            }
        }
        let mut longest_us = None;
        for (work, baseline) in subjects {
            let prober = Prober { observed, work, baseline, hang_after };
            let result = prober.recovery(&mut self.probes);
            if let Some(recovery) = result.map_err(|hung| self.hung = Some(*hung)).ok()? {
                self.releases.extend(recovery.releases);
                longest_us = longest_us.max(Some(recovery.took_us));
            }
        }
        longest_us
    }

    pub(crate) fn policy(&self) -> Policy {
        self.baseline.policy()
    }

    /// The configured longest fault, or else whole seconds that outlast the longest timeout of
    /// unmodified code.
    pub(super) fn hold_us(&self) -> Option<u64> {
        self.longest_us.or(self.timeout_us.map(outlasting_us))
    }

    pub(crate) fn profile(&self) -> Profile {
        let profile = self.observed.profile();
        // A program's run may last until the heal, so a margin after the workload would be expensive.
        let fault_within_us = if self.policy().outlasts_clients {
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
        self.hold_us().filter(|_| !self.policy().outlasts_clients).unwrap_or(0)
    }

    /// In-process runs are cheap, so their matrix has holds in addition to its usual durations.
    pub(super) fn ways(&self) -> Ways {
        match self.hold_us().filter(|_| self.policy().saves_runs) {
            Some(long_us) => Ways { middle_us: long_us / 10, long_us, ..Ways::default() },
            None => self.observed.ways(),
        }
    }

    /// Moves a random plan's faults into the workload, narrows some freezes to one thread, and adds
    /// upgrades.
    pub(super) fn aim(&self, plan: &mut Plan) {
        plan.heal_at_us += self.backoff_us();
        self.observed.system.set_quiet_us(plan, self.quiet_us);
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

    /// Ends the faults of most random plans soon after a takeover. The longest timer is often that of an idle pool,
    /// and waiting for it only adds polls. A user's own profile is left as it is.
    pub(super) fn shorten(&self, plan: &mut Plan, profile: &Profile) {
        let Some(takeover_us) = self.takeover_us else { return };
        let is_long = between(&mut plan.seed.stream("long faults"), 1, LONG_FAULTS_ONE_IN) == 1;
        if is_long || Some(profile.fault_us_max) != self.hold_us() {
            return;
        }
        let longest = Duration::from_micros(outlasting_us(takeover_us));
        let environment = self.observed.environment().longest_fault(longest);
        for planned in &mut plan.faults {
            if let Some(shorter) = environment.fit(planned.clone()) {
                *planned = shorter;
            }
        }
    }

    /// A trigger like `original` that fires at this moment, if there is one.
    fn move_to(&self, moment: &TimedMoment, original: &Trigger) -> Option<Trigger> {
        let trigger = moment.trigger();
        let is_alike = match (original, &trigger) {
            (Trigger::At { at_us }, _) => {
                let is_early = *at_us < self.busy_moments.first()?.at_us;
                return is_early.then_some(Trigger::At { at_us: moment.at_us });
            }
            (Trigger::BeforePacket { .. }, Trigger::BeforePacket { .. }) => true,
            (Trigger::Point { name, .. }, Trigger::Point { name: other, .. }) => name == other,
            _ => false,
        };
        (is_alike && original.hosts() == trigger.hosts()).then_some(trigger)
    }
}

/// Whole seconds that are safely longer than a timeout.
fn outlasting_us(timeout_us: u64) -> u64 {
    (timeout_us + timeout_us / 2).next_multiple_of(1_000_000)
}

/// The state that outlives a run, unless isolated runs will check it.
fn unchecked_state(
    repeats: Vec<Repeats>,
    system: &AnySystem,
    hang_after: Duration,
) -> Option<SurvivingState> {
    let state = repeats.into_iter().find_map(|runs| runs.surviving_state(system, hang_after))?;
    if isolation_trial::note_statics(system, hang_after).covers_all_hosts() {
        None
    } else {
        Some(state)
    }
}

fn check_destinations(observed: &Observed) -> Result<(), PlanError> {
    let hosts = &observed.targets.hosts;
    // A run that has hung shows no hosts.
    let is_unknown =
        |name: &String| !hosts.is_empty() && !hosts.iter().any(|host| is_named(host, name));
    match observed.system.destinations().into_iter().find(is_unknown) {
        Some(name) => Err(PlanError::Invalid {
            subject: format!("destination `{name}`"),
            problem: format!("no such host; expected one of: {}", hosts.join(", ")),
        }),
        None => Ok(()),
    }
}

/// The time of a fault-free run's last event, sync or new kind of message. The rest is polling.
fn last_change_us(census: &Census) -> u64 {
    let mut seen = BTreeSet::new();
    let changes = census.timeline().filter(|(moment, at_us)| match moment {
        Moment::Packet { .. } => seen.insert(census.likeness(moment)),
        // Reading a server's changes may make it sync.
        Moment::Sync { .. } => {
            census.inspected_at_us.is_none_or(|inspected_us| *at_us < inspected_us)
        }
        _ => true,
    });
    changes.map(|(_, at_us)| at_us).fold(census.busy_until_us, u64::max)
}

/// The longest relevant wait of unmodified code in a fault-free run.
fn longest_wait_us(census: &Census) -> Option<u64> {
    relevant_us(census, &census.native_waits_us).max()
}

/// The waits that a fault should outlast.
fn relevant_us<'a>(
    census: &'a Census,
    waits_us: &'a BTreeSet<(String, u64)>,
) -> impl Iterator<Item = u64> + 'a {
    let sites = sites::of(census);
    let active: BTreeSet<_> =
        sites.iter().filter(|site| site.is_step()).map(|site| site.moment.host()).collect();
    // A program that only responds is a database, whose timers are for housekeeping.
    let is_relevant = move |host: &str| !census.programs.contains(host) || active.contains(host);
    let affordable_us = (census.simulated_us / census.steps.max(1)).saturating_mul(WAIT_STEPS_MAX);
    let waits = waits_us.iter().filter(move |(host, _)| is_relevant(host));
    waits.map(|(_, us)| *us).filter(move |us| *us <= WAIT_US_MAX.min(affordable_us))
}
