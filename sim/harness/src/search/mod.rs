//! The search strategy: which plans a sweep runs, and in which order.
//!
//! Three sources alternate, in the proportions of a [`Mix`]:
//!
//! * [`Matrix`] tries every trigger with every fault, singly and in pairs, without randomness.
//! * [`Swarm`] generates a random plan from each seed, using half of the fault kinds and one of
//!   several latency [orders](crate::world::Order).
//! * Mutation changes plans that reached new [coverage](novelty). It works in rounds, so the plans
//!   do not depend on the number of jobs.
//!
//! With programs or decoded traffic, the matrix starts with the core faults, nearest to the effects first, and most
//! mutations are follow-ups that repeat an earlier run up to a second fault.
//!
//! Fault targets are [`Observed`] in a few fault-free runs. Implement [`Guide`] to supply them
//! yourself.
//!
//! ```
//! use holdover::search::Mix;
//!
//! # #[derive(Debug, serde::Serialize)] struct Sold;
//! # let buys = || async { holdover::emit(Sold) };
//! # let shop = holdover::system("shop", move |world| world.client("buyer", buys));
//! // List the first plans without running them.
//! let search = shop.sweep().mix(Mix { matrix: 1, swarm: 1, mutation: 0 }).search();
//! let origins = [0, 1, 2].map(|run| search.plan(run).0.to_string());
//! assert_eq!(origins, ["cell 0 of the matrix", "seed 0", "cell 1 of the matrix"]);
//! ```

mod blind_spots;
pub mod census;
mod core_faults;
mod faults;
mod fingerprint;
mod first_run;
mod follow_ups;
mod footprint;
mod hold;
pub(crate) mod in_process;
pub(crate) mod isolation_trial;
mod matrix;
mod mix;
mod mutation;
pub(crate) mod nearby;
pub mod novelty;
pub(crate) mod other_tests;
mod probe;
mod profile;
mod proxy_faults;
mod quiet_run;
mod schedule;
mod scheduler;
mod shard;
mod sites;
pub(crate) mod slow_jobs;
mod suite;
mod survey;
mod surviving_state;
mod swarm;
pub(crate) mod takeover;
mod targets;
pub(crate) mod unused;
mod upgrades;
mod ways;

use std::collections::{BTreeSet, VecDeque};
use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::plan::{Plan, StartUps};
use crate::random::{Seed, between};
use crate::run::Run;
use crate::run::staged::is_takeover;
use crate::run::watchdog::{HANG_AFTER, HungPlan};
use crate::system::{AnySystem, Environment, boots};
use crate::world::World;
use census::Recorder;
use follow_ups::{Parent, Queue};
use mix::Slot;
use novelty::Feature;
use schedule::{PROGRAM_ROUND, Schedule};

pub(crate) use blind_spots::{BlindSpot, UndecodedLink};
pub(crate) use core_faults::listing::{ListedSite, faults_in};
pub(crate) use core_faults::{CoreSize, with_faults};
#[doc(hidden)]
pub use first_run::FirstRun;
pub(crate) use follow_ups::{FollowUp, NewSite};
pub use matrix::{Candidate, Matrix, Use};
pub use mix::{Mix, MixError};
pub use profile::{Profile, Style};
pub(crate) use quiet_run::PROGRAM_WORKLOAD_US;
pub use shard::{Shard, ShardError};
#[doc(hidden)]
pub use suite::Audience;
pub use survey::Survey;
pub use swarm::Swarm;
#[cfg(test)]
pub(crate) use swarm::a_swarm;
pub use targets::{Messages, Observed, Targets};
pub use ways::Ways;

/// The number of runs between updates of the coverage feedback.
pub const ROUND: u64 = 256;

/// The number of recent plans with new coverage that are kept for mutation.
const KEPT_MAX: usize = 512;

/// The search's knowledge of a system.
///
/// ```
/// # use std::sync::Arc;
/// # use holdover_harness::search::{Guide, Matrix, Profile, Targets};
/// # use holdover::sweep::Sweep;
/// # use holdover::system::Environment;
/// struct Till; // Inject faults only on the till.
///
/// impl Guide for Till {
///     fn targets(&self) -> Targets {
///         Targets { others: vec!["till".into()], ..Targets::default() }
///     }
/// #   fn environment(&self) -> Environment {
/// #       Environment::default()
/// #   }
/// #   fn matrix(&self) -> Matrix {
/// #       Matrix::default()
/// #   }
///     // ..
/// }
///
/// # let shop = holdover::system("shop", |world| {
/// #     world.host("till", || async {});
/// #     world.client("buyer", || async {});
/// # });
/// let sweep = Sweep::guided(shop, Arc::new(Till), Profile::default());
/// let faults = (0..20).flat_map(|seed| sweep.plan(holdover::random::Seed(seed)).faults);
/// assert!(faults.map(|planned| planned.fault).all(|fault| fault.hosts() == ["till"]));
/// ```
pub trait Guide: Send + Sync {
    /// The hosts, links and triggers available to faults.
    fn targets(&self) -> Targets;

    /// The fault model.
    fn environment(&self) -> Environment;

    /// Builds the fault matrix. Called once per search.
    fn matrix(&self) -> Matrix;

    /// The matrix, and the plan that hung while it was built, if one did.
    #[doc(hidden)]
    fn matrix_within(&self, _hang_after: Duration) -> (Matrix, Option<HungPlan>) {
        (self.matrix(), None)
    }

    /// The plan that hung while this guide was built, if one did.
    #[doc(hidden)]
    fn hung(&self) -> Option<&HungPlan> {
        None
    }

    /// The default guide's knowledge of timeouts and programs.
    #[doc(hidden)]
    fn survey(&self) -> Option<&Survey> {
        None
    }
}

impl Guide for Observed {
    fn targets(&self) -> Targets {
        self.targets.clone()
    }

    fn environment(&self) -> Environment {
        Observed::environment(self)
    }

    fn matrix(&self) -> Matrix {
        self.every_moment(None, HANG_AFTER).0
    }

    fn matrix_within(&self, hang_after: Duration) -> (Matrix, Option<HungPlan>) {
        self.every_moment(None, hang_after)
    }
}

impl Guide for Survey {
    fn targets(&self) -> Targets {
        self.observed.targets()
    }

    fn environment(&self) -> Environment {
        self.observed.environment()
    }

    fn matrix(&self) -> Matrix {
        self.matrix_within(HANG_AFTER).0
    }

    fn matrix_within(&self, hang_after: Duration) -> (Matrix, Option<HungPlan>) {
        match self.hung {
            Some(_) => (Matrix::default(), None),
            None => self.observed.every_moment(Some(self), hang_after),
        }
    }

    fn hung(&self) -> Option<&HungPlan> {
        self.hung.as_ref()
    }

    fn survey(&self) -> Option<&Survey> {
        Some(self)
    }
}

/// The plan of a random seed.
pub(crate) fn random_plan(swarm: &Swarm, guide: &dyn Guide, seed: Seed, profile: &Profile) -> Plan {
    let mut plan = swarm.plan_near(guide.survey().map(|survey| &survey.baseline), seed, profile);
    if let Some(survey) = guide.survey() {
        survey.aim(&mut plan);
        survey.shorten(&mut plan, profile);
    }
    let shared =
        boots::of_random_seed(seed).map(|boot_seed| boots::with_own_clients(boot_seed, seed));
    swarm.system.set_start_ups(&mut plan, shared.unwrap_or(StartUps::Unshared));
    plan
}

/// A fault-free plan for a workload, with constant latency.
pub fn quiet(work: Value) -> Plan {
    Plan::new(work, Profile::default().heal_at_us())
}

/// The source of a run's plan.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Origin {
    /// A cell of the fault matrix.
    Matrix {
        /// The index of the cell.
        cell: u64,
    },
    /// A random seed.
    Seed(Seed),
    /// A mutation of an earlier plan, or of a random one if none has reached new coverage yet.
    Mutant {
        /// The seed of the mutation.
        seed: Seed,
    },
}

impl Origin {
    /// Its name in reports for people. JSON has the released form of `Display`.
    pub(crate) fn in_words(self) -> String {
        match self {
            Self::Matrix { cell } => format!("plan {cell} of the systematic search"),
            Self::Seed(_) => self.to_string(),
            Self::Mutant { seed } => format!("variation {seed} of an earlier run"),
        }
    }
}

impl fmt::Display for Origin {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Matrix { cell } => write!(f, "cell {cell} of the matrix"),
            Self::Seed(seed) => write!(f, "seed {seed}"),
            Self::Mutant { seed } => write!(f, "mutant {seed}"),
        }
    }
}

/// The state of a search: its sources of plans and the coverage reached.
pub struct Search {
    guide: Arc<dyn Guide>,
    swarm: Swarm,
    profile: Profile,
    mix: Mix,
    matrix: Matrix,
    first_seed: u64,
    shard: Shard,
    /// The sources of the whole sweep's runs, and of this shard's.
    schedule: Schedule,
    own_schedule: Schedule,
    /// In a sweep of chosen sites, the number of this shard's matrix cells. Only follow-ups come later.
    scoped_runs: Option<u64>,
    pub(crate) learned: Learned,
}

/// The feedback from earlier rounds.
#[derive(Clone, Default, Serialize, Deserialize)]
pub(crate) struct Learned {
    known: BTreeSet<Feature>,
    /// The plans that reached new coverage, oldest first.
    kept: VecDeque<Plan>,
    #[serde(rename = "releases")]
    follow_ups: Queue,
}

/// The traffic of a run in progress.
pub(crate) struct Recording(Recorder);

/// The search's knowledge of one finished run.
#[derive(Clone, Default)]
pub(crate) struct Feedback {
    /// The coverage features, if the search uses them.
    pub(crate) features: Vec<Feature>,
    pub(crate) follow_ups: Vec<FollowUp>,
    pub(crate) new_sites: Vec<NewSite>,
    /// The index of the core fault that the run has tried.
    pub(crate) core_fault: Option<u64>,
    pub(crate) is_follow_up: bool,
}

impl Search {
    /// Creates a search whose random seeds start at `first_seed`.
    pub fn new(
        system: &AnySystem,
        guide: &Arc<dyn Guide>,
        profile: Profile,
        mix: Mix,
        first_seed: u64,
    ) -> Self {
        Self::within(system, guide, profile, mix, first_seed, Shard::WHOLE, HANG_AFTER).0
    }

    /// Like [`new`](Self::new), and also returns the plan that hung during preparation, if one did.
    /// Runs are numbered within the shard.
    pub(crate) fn within(
        system: &AnySystem,
        guide: &Arc<dyn Guide>,
        profile: Profile,
        mix: Mix,
        first_seed: u64,
        shard: Shard,
        hang_after: Duration,
    ) -> (Self, Option<HungPlan>) {
        let (targets, environment) = (guide.targets(), guide.environment());
        let scope = &system.settings.scope;
        let is_scoped =
            scope.is_limited() && guide.survey().is_some_and(|one| one.catalogue.is_some());
        let (mut matrix, hung) = if mix.matrix > 0 && !is_scoped {
            guide.matrix_within(hang_after)
        } else {
            (Matrix::default(), None)
        };
        // A system that fails without any fault should be reported that way.
        if guide.survey().is_none_or(|survey| survey.baseline.has_passed) {
            matrix.start_with_fault();
        }
        let mut follow_ups = Queue::default();
        if let Some(survey) = guide.survey()
            && (mix.matrix > 0 || is_scoped)
            && survey.hung.is_none()
        {
            matrix.add_core(&survey.core, scope, first_seed);
        }
        let is_quick = is_scoped && scope.is_quick();
        if !is_quick && let Some(survey) = guide.survey() {
            for index in 0..survey.core.len() {
                follow_ups.note(follow_ups::of_plan(&survey.core.plan(index, first_seed)));
            }
            let ranks = (0..).map(|place| place * follow_ups::SPACING_RUNS);
            // A probe may have paused a host at any site.
            if scope.focus.is_none() {
                let releases = ranks.zip(shard.part_of(&survey.releases).cloned());
                follow_ups.end_round(0, releases.collect(), Vec::new());
            }
        }
        let schedule = guide.survey().map_or(Schedule::plain(mix), |survey| survey.schedule(mix));
        let search = Self {
            scoped_runs: is_scoped.then(|| shard.runs(mix, matrix.cells())),
            own_schedule: schedule.of_shard(shard),
            schedule,
            swarm: Swarm { system: system.clone(), targets, environment },
            profile,
            mix,
            matrix,
            first_seed,
            shard,
            learned: Learned { follow_ups, ..Learned::default() },
            guide: Arc::clone(guide),
        };
        (search, hung.or_else(|| guide.hung().cloned()))
    }

    /// The fault matrix.
    pub fn matrix(&self) -> &Matrix {
        &self.matrix
    }

    /// The source and plan of a run. Mutated plans depend on earlier calls to
    /// [`learn`](Self::learn).
    pub fn plan(&self, run: u64) -> (Origin, Plan) {
        let in_sweep = self.shard.run_in_sweep(self.mix, run);
        let (slot, number) = match self.scoped_runs {
            Some(cells) => (if run < cells { Slot::Matrix } else { Slot::Mutation }, in_sweep),
            None => self.schedule.slot(in_sweep),
        };
        let seed = Seed(self.first_seed + number);
        match slot {
            Slot::Matrix => match self.matrix.plan(number) {
                Some(plan) => (Origin::Matrix { cell: number }, plan),
                // The matrix is exhausted.
                None => self.mutant(Seed(self.first_seed + in_sweep)),
            },
            Slot::Swarm => (Origin::Seed(seed), self.of_seed(seed)),
            Slot::Mutation => match self.follow_up(run) {
                Some(plan) => (Origin::Mutant { seed }, plan.clone()),
                None => self.mutant(seed),
            },
        }
    }

    /// The index of the core fault that a run injects.
    fn core_fault(&self, origin: Origin) -> Option<u64> {
        match origin {
            Origin::Matrix { cell } => self.matrix.core_fault(cell),
            Origin::Seed(_) | Origin::Mutant { .. } => None,
        }
    }

    fn follow_up(&self, run: u64) -> Option<&Plan> {
        self.learned.follow_ups.get(self.mutation_slot(run)?)
    }

    /// The number of a run among this shard's mutations, if it is one.
    fn mutation_slot(&self, run: u64) -> Option<u64> {
        if let Some(cells) = self.scoped_runs {
            return run.checked_sub(cells).map(Queue::slot_of);
        }
        let (slot, number) = self.own_schedule.slot(run);
        (slot == Slot::Mutation).then_some(number)
    }

    fn of_seed(&self, seed: Seed) -> Plan {
        random_plan(&self.swarm, &*self.guide, seed, &self.profile)
    }

    fn mutant(&self, seed: Seed) -> (Origin, Plan) {
        let mut random = seed.stream("mutation");
        // Invert the seed so that no other run uses it.
        let mut other = self.of_seed(Seed(!seed.0));
        let latest = self.learned.kept.len().saturating_sub(KEPT_MAX / 8);
        // Half of the parents are recent, because new coverage tends to lead to more.
        let from = if between(&mut random, 0, 1) == 0 { latest } else { 0 };
        let mut parent = match self.learned.kept.len() {
            0 => self.of_seed(Seed(!seed.0 >> 1)),
            kept => {
                let place = between(&mut random, from as u64, kept as u64 - 1);
                self.learned.kept[usize::try_from(place).expect("an index fits in usize")].clone()
            }
        };
        for plan in [&mut parent, &mut other] {
            let quiet_us = self.guide.survey().and_then(|survey| survey.quiet_us);
            let start_ups = boots::with_own_clients(boots::block_of(seed), Seed(!seed.0));
            self.swarm.system.set_start_ups(plan, start_ups);
            self.swarm.system.set_quiet_us(plan, quiet_us);
        }
        let mutant = self.swarm.mutate(parent, &other, seed, &mut random);
        (Origin::Mutant { seed }, mutant)
    }

    /// Records the coverage of a run. Call this in run order.
    pub fn learn(&mut self, plan: &Plan, reached: &[Feature]) {
        let before = self.learned.known.len();
        self.learned.known.extend(reached.iter().cloned());
        // A takeover is staged only if it is alone, and at a step of a job.
        if self.learned.known.len() > before && self.mix.mutation > 0 && !is_takeover(plan) {
            if self.learned.kept.len() == KEPT_MAX {
                self.learned.kept.pop_front();
            }
            self.learned.kept.push_back(plan.clone());
        }
    }

    /// The survey, if the search derives plans from the traffic of its runs.
    fn learning_survey(&self) -> Option<&Survey> {
        let survey = self.guide.survey()?;
        let has_sites = survey.policy().centres_on_core_faults || survey.catalogue.is_some();
        (has_sites && self.is_learning() && self.quick_runs().is_none()).then_some(survey)
    }

    /// The length of a quick sweep, which has no follow-ups.
    pub(crate) fn quick_runs(&self) -> Option<u64> {
        if self.swarm.system.settings.scope.is_quick() { self.scoped_runs } else { None }
    }

    /// The number of runs in the round that starts at this run. It is 0 once no plan is left.
    pub(crate) fn round_length(&self, first_run: u64) -> u64 {
        let usual =
            self.learning_survey().map_or(ROUND, |_| (first_run / 2).clamp(PROGRAM_ROUND, ROUND));
        match self.scoped_runs {
            Some(cells) if first_run < cells => usual.min(cells - first_run),
            Some(_) => usual.min(self.learned.follow_ups.len()),
            None => usual,
        }
    }

    /// Records a run's traffic, if [`feedback`](Self::feedback) uses it.
    pub(crate) fn observe(
        &self,
        number: u64,
        origin: Origin,
        world: &mut World,
    ) -> Option<Recording> {
        let is_core_fault = self.core_fault(origin).is_some();
        // Decoding would slow down the other runs of Rust hosts.
        let is_used = self.learning_survey()?.policy().centres_on_core_faults
            || is_core_fault
            || self.follow_up(number).is_some();
        is_used.then(|| Recording(Recorder::attach(world)))
    }

    /// Examines the finished run with this number.
    pub(crate) fn feedback(
        &self,
        number: u64,
        (origin, plan): (Origin, &Plan),
        run: &Run,
        recording: Option<Recording>,
    ) -> Feedback {
        let mut feedback = Feedback {
            features: if self.is_learning() { features(run) } else { Vec::new() },
            core_fault: if run.faults_fired.is_empty() { None } else { self.core_fault(origin) },
            is_follow_up: self.follow_up(number).is_some(),
            ..Feedback::default()
        };
        let Some((survey, Recording(recorder))) = self.learning_survey().zip(recording) else {
            return feedback;
        };
        let census = &recorder.finish().after(run);
        feedback.features.extend(novelty::of_traffic(census));
        let is_systematic = matches!(origin, Origin::Matrix { .. }) || feedback.is_follow_up;
        if let Some(catalogue) = survey.catalogue.as_ref().filter(|_| is_systematic) {
            let parent =
                Parent { run: number, plan, census, baseline: &survey.baseline, catalogue };
            feedback.follow_ups = parent.of_hold();
            // The follow-ups of a failure would mostly repeat it.
            if run.finding.is_none() {
                feedback.new_sites = parent.new_sites(&survey.core, &self.learned.follow_ups);
            }
        }
        feedback
    }

    /// Queues the derived plans, for the round that starts at `next_run`.
    pub(crate) fn end_round(&mut self, next_run: u64, new: Vec<FollowUp>, sites: Vec<NewSite>) {
        if !self.is_learning() {
            return;
        }
        if let Some(used) = (next_run..u64::MAX).find_map(|run| self.mutation_slot(run)) {
            self.learned.follow_ups.end_round(used, new, sites);
        }
    }

    /// The number of follow-ups that have been derived in finished rounds.
    pub(crate) fn follow_ups_found(&self) -> u64 {
        if self.is_learning() { self.learned.follow_ups.found } else { 0 }
    }

    /// The number of runs with a fault that preceded the sweep.
    pub(crate) fn probes(&self) -> u64 {
        self.matrix.probes + self.guide.survey().map_or(0, |survey| survey.probes)
    }

    /// The number of distinct features reached so far.
    pub fn reached(&self) -> usize {
        self.learned.known.len()
    }

    /// Whether the search uses coverage feedback.
    pub fn is_learning(&self) -> bool {
        self.mix.mutation > 0 || self.scoped_runs.is_some()
    }
}

/// The coverage features of a run.
pub fn features(run: &Run) -> Vec<Feature> {
    novelty::features(&run.records, &run.faults_fired)
}

#[cfg(test)]
mod tests {

    use super::*;
    use crate::run::run;

    #[test]
    fn seeds_count_from_the_first() -> Result<(), crate::plan::PlanError> {
        #[derive(Debug, serde::Serialize)]
        struct Sold;
        let buys = || async { holdover_engine::emit(Sold) };
        let shop = crate::system("shop", move |world| world.client("buyer", buys));
        let system = AnySystem::from(shop);
        let guide: Arc<dyn Guide> = Arc::new(Observed::new(&system)?);
        let search = Search::new(&system, &guide, Profile::default(), Mix::SWARM, 700);
        assert_eq!(search.plan(1).0.to_string(), "seed 701");
        Ok(())
    }

    #[test]
    fn known_features_are_not_counted_twice() -> Result<(), crate::plan::PlanError> {
        #[derive(Debug, serde::Serialize)]
        struct Sold;
        let buys = || async { holdover_engine::emit(Sold) };
        let shop = crate::system("shop", move |world| world.client("buyer", buys));
        let sweep = shop.sweep();
        let mut search = sweep.search();
        let (_, plan) = search.plan(0);
        let reached = features(&run(&sweep.system, &plan)?);
        search.learn(&plan, &reached);
        search.learn(&plan, &reached);
        assert_eq!(search.reached(), reached.len(), "the same once more is nothing new");
        Ok(())
    }
}
