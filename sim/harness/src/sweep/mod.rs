//! Sweeps: many runs of a system under different faults, in parallel.
//!
//! Each run has its own plan and world, so the result does not depend on the number of jobs.
//!
//! ```
//! use holdover::sweep::Sweep;
//!
//! let walk = holdover::system("walk", |world| {
//!     world.client("walker", || async {
//!         for step in 0..10 {
//!             holdover::point("before-step").await;
//!             holdover::emit(step);
//!         }
//!     });
//! });
//! Sweep::new(walk).runs(20).assert_holds();
//! ```

pub(crate) mod causes;
mod caveats;
mod collector;
mod completion;
mod confirmation;
mod corpus;
mod counts;
mod cut_off;
pub(crate) mod depths;
#[cfg(feature = "model")]
mod design;
mod digests;
pub(crate) mod divergence;
mod examination;
mod example;
mod execution;
mod gaps;
mod injection;
mod into_sweep;
mod observations;
mod once;
mod outcome;
pub(crate) mod records;
mod remarks;
pub(crate) mod results;
pub(crate) mod review;
mod review_files;
mod round;
mod scope;
mod seeds;
#[doc(hidden)]
pub mod shard;
mod shown;
mod skipped;
mod strict;
mod strikes;
mod tally;
mod unshrunk;
pub(crate) mod verdict;
mod witnesses;

use std::collections::BTreeSet;
use std::fmt;
use std::ops::{ControlFlow, Range};
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use holdover_events::parallel;

pub(crate) use caveats::{process_caveats, system_caveats};
pub use corpus::{Corpus, Replayed, Standing, SystemOf};
pub use divergence::{Difference, Divergence};
pub use examination::{Examination, PlanStatus};
pub use example::Example;
#[doc(hidden)]
pub use execution::{Checkpoint, Execution, Status};
pub use into_sweep::IntoSweep;
pub(crate) use observations::Observations;
#[doc(hidden)]
pub use once::Once;
pub use outcome::{Failure, Outcome};
#[doc(hidden)]
pub use records::{ClassRecord, ReplayRecord};
#[doc(hidden)]
pub use results::Results;
pub(crate) use seeds::from_environment;
pub use seeds::{Asked, SeedsError, parse_seeds};
#[doc(hidden)]
pub use shown::completed;
pub(crate) use shown::is_unheard;
pub use shown::{Shown, replay, replay_with, save};
#[doc(hidden)]
pub use skipped::SkippedPlans;
pub use strikes::{Strikes, Tried};
pub use tally::{Reached, Tally};
#[doc(hidden)]
pub use unshrunk::UnshrunkPlans;

#[cfg(feature = "model")]
#[doc(hidden)]
pub use crate::design::{Agreement, ObservedDesign};
use crate::plan::{Plan, PlanError};
use crate::policy::Policy;
use crate::random::Seed;
use crate::run::{Activity, Finding, Run, run_with_activity, watchdog};
use crate::search::{self, CoreSize, FirstRun, Guide, Mix, Profile, Search, Survey, Swarm};
use crate::situation::{Lookout, Situation};
use crate::system::{AnySystem, SystemBuilder};
use crate::test_output::TestProgress;
use crate::world::{World, machine};

/// The least default number of runs with programs, which take about a second each.
const PROGRAM_RUNS: u64 = 300;

/// The configuration of a sweep.
///
/// In a test, finish with [`assert_holds`](Self::assert_holds). Use [`run`](Self::run) to inspect
/// the [`Outcome`] instead.
///
/// ```
/// let shop = holdover::system("shop", |world| {
///     world.client("buyer", || async { holdover::emit("order") });
/// });
/// let sweep = shop.sweep().runs(5).check_determinism();
/// let outcome = sweep.run();
/// assert!(outcome.holds());
/// assert_eq!((outcome.runs, outcome.divergences.len()), (5, 0));
/// ```
#[derive(Clone)]
pub struct Sweep {
    /// The system under test.
    pub system: AnySystem,
    /// The search's knowledge of the system.
    pub guide: Arc<dyn Guide>,
    /// The first seed and, by its length, the number of runs. The mix determines how many of them
    /// use a random seed.
    pub seeds: Range<u64>,
    /// The sources of plans.
    pub mix: Mix,
    /// The number of parallel runs.
    pub jobs: usize,
    /// The parameters for random plans.
    pub profile: Profile,
    /// Whether each plan is run twice and the runs are compared.
    pub checks_determinism: bool,
    /// The real time without progress after which a run counts as hung.
    pub hang_after: Duration,
    /// The condition that ends the sweep.
    pub ends_at: EndsAt,
    /// Adds extra hosts to each world.
    pub hosts: Install,
    /// The situations that are counted.
    pub situations: Vec<Situation>,
    /// The names of the situations that must be reached.
    pub required: BTreeSet<String>,
    /// The directory of saved failing plans, if any.
    pub corpus: Option<PathBuf>,
    /// A flag that stops the sweep when set.
    pub stop: Option<Arc<AtomicBool>>,
}

/// The condition that ends a sweep.
///
/// All earlier runs complete, so the first matching run is the same for any number of jobs. Some
/// later runs may also complete.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum EndsAt {
    /// After the last run.
    LastRun,
    /// At the first failure.
    Failure,
    /// At the first violation of this rule.
    Finding(String),
}

impl EndsAt {
    /// Whether this finding ends the sweep.
    pub(crate) fn is_at(&self, finding: &Finding) -> bool {
        match self {
            Self::LastRun => false,
            Self::Failure => true,
            Self::Finding(rule) => finding.class() == rule,
        }
    }
}

/// Adds hosts to the world of a plan.
pub type Install = fn(&mut World, &Plan);

/// The progress of a sweep.
#[derive(Clone, Copy, Debug)]
pub struct Progress {
    /// The number of runs completed.
    pub runs: u64,
    /// The number of failures so far.
    pub failures: usize,
}

impl Sweep {
    /// Creates a sweep of 1,000 runs with the default [`Mix`] on all cores. The system is run a few
    /// times without faults to discover fault targets. With programs, the default is 300 runs. Either
    /// number is raised until every core fault is tried.
    ///
    /// # Panics
    ///
    /// Panics if [`try_new`](Self::try_new) would fail.
    pub fn new<Marker>(system: impl IntoSweep<Marker>) -> Self {
        system.into_sweep()
    }

    /// Like [`new`](Self::new), but returns an error instead of panicking.
    ///
    /// # Errors
    ///
    /// Fails if the system has no client, names an unknown destination, or rejects a workload from its own
    /// strategy.
    pub fn try_new(system: impl Into<AnySystem>) -> Result<Self, PlanError> {
        Self::try_after(system.into(), None)
    }

    /// Like [`try_new`](Self::try_new), with a fault-free run that has already been made.
    #[doc(hidden)]
    pub fn try_after(system: AnySystem, first: Option<FirstRun>) -> Result<Self, PlanError> {
        let (guide, profile) = observe(&system, watchdog::HANG_AFTER, first)?;
        let sweep = Self::guided(system, guide, profile);
        Ok(if sweep.policy().centres_on_core_faults {
            sweep.mix(Mix::PROGRAMS).runs(PROGRAM_RUNS).all_core_faults()
        } else {
            sweep.all_core_faults()
        })
    }

    /// Raises the number of runs until the current mix tries every core fault. Only systems with
    /// programs or decoded traffic have core faults, and only a mix with a share of the matrix tries them.
    #[must_use]
    pub fn all_core_faults(self) -> Self {
        let needed = self.core_size().filter(|_| self.mix.matrix > 0).map_or(0, |core| core.runs);
        let runs = needed.max(self.run_count());
        self.runs(runs)
    }

    fn core_size(&self) -> Option<CoreSize> {
        self.guide.survey()?.core_size(self.mix, &self.system.settings.scope)
    }

    /// Whether the search tells the system's requests apart, so that it has depths and can be focused.
    #[doc(hidden)]
    pub fn has_sites(&self) -> bool {
        self.has_programs() || self.core_size().is_some()
    }

    /// Whether any host is a separate program. Such runs are expensive, so sweeps make fewer of them.
    pub fn has_programs(&self) -> bool {
        self.policy() == Policy::PROGRAMS
    }

    pub(crate) fn policy(&self) -> Policy {
        self.guide.survey().map_or(Policy::RUST_HOSTS, Survey::policy)
    }

    /// Creates a sweep with a custom guide and profile.
    pub fn guided(system: impl Into<AnySystem>, guide: Arc<dyn Guide>, profile: Profile) -> Self {
        let system = system.into();
        let situations = system.situations();
        Self {
            situations: Vec::new(),
            system,
            guide,
            seeds: 0..1000,
            mix: Mix::default(),
            jobs: parallel::cores(),
            profile,
            checks_determinism: false,
            hang_after: watchdog::HANG_AFTER,
            ends_at: EndsAt::LastRun,
            hosts: |_, _| (),
            required: BTreeSet::new(),
            corpus: None,
            stop: None,
        }
        .situations(situations)
    }

    /// Runs exactly these random seeds, without the matrix or mutation.
    #[must_use]
    pub fn seeds(self, seeds: Range<u64>) -> Self {
        Self { seeds, mix: Mix::SWARM, ..self }
    }

    /// Sets the number of runs.
    #[must_use]
    pub fn runs(self, runs: u64) -> Self {
        Self { seeds: self.seeds.start..self.seeds.start + runs, ..self }
    }

    /// Sets the first seed, keeping the number of runs.
    #[must_use]
    pub fn from_seed(self, first: u64) -> Self {
        Self { seeds: first..first + (self.seeds.end - self.seeds.start), ..self }
    }

    /// Applies a parsed run count or seed range.
    #[must_use]
    pub fn asked(self, asked: Asked) -> Self {
        match asked {
            Asked::Runs(runs) => self.runs(runs),
            Asked::Seeds(seeds) => self.seeds(seeds),
        }
    }

    /// Sets the parameters for random plans.
    #[must_use]
    pub fn profile(self, profile: Profile) -> Self {
        Self { profile, ..self }
    }

    /// Sets the proportions of matrix cells, random seeds and mutated plans.
    #[must_use]
    pub fn mix(self, mix: Mix) -> Self {
        Self { mix, ..self }
    }

    /// Sets the number of parallel runs.
    #[must_use]
    pub fn jobs(self, jobs: usize) -> Self {
        Self { jobs: jobs.max(1), ..self }
    }

    /// Runs each plan twice and fails if the runs differ. The second run uses no boot images.
    ///
    /// ```
    /// let shop = holdover::system("shop", |world| {
    ///     world.client("buyer", || async {
    ///         // This reads the real clock instead of the simulated one.
    ///         holdover::emit(format!("pays at {:?}", std::time::Instant::now()));
    ///     });
    /// });
    /// let outcome = shop.sweep().runs(1).check_determinism().run();
    /// assert!(outcome.divergences[0].to_string().contains("pays at"));
    /// ```
    #[must_use]
    pub fn check_determinism(self) -> Self {
        Self { checks_determinism: true, ..self }
    }

    /// Boots every program instead of restoring it from a boot image. No plan or digest changes.
    ///
    /// [`new`](Self::new) has already made a few runs. To include them, use
    /// [`AnySystem::without_boot_images`].
    #[must_use]
    pub fn without_boot_images(self) -> Self {
        Self { system: self.system.without_boot_images(), ..self }
    }

    /// This sweep with a cache of boots, for all runs until the result is dropped.
    #[doc(hidden)]
    #[must_use]
    pub fn cached(self) -> Self {
        Self { system: self.system.cached(), ..self }
    }

    /// Sets the real time without progress after which a run counts as hung. The default is 30
    /// seconds.
    #[must_use]
    pub fn hang_after(self, hang_after: Duration) -> Self {
        // The fault-free runs were made under the default limit, and may only have been slow.
        if self.guide.hung().is_some_and(|hung| hung.after < hang_after)
            && let Ok((guide, profile)) = observe(&self.system, hang_after, None)
        {
            return Self { guide, profile, hang_after, ..self };
        }
        Self { hang_after, ..self }
    }

    /// Adds extra hosts to each world.
    #[must_use]
    pub fn hosts(self, hosts: Install) -> Self {
        Self { hosts, ..self }
    }

    /// Adds situations to count.
    #[must_use]
    pub fn situations(mut self, more: impl IntoIterator<Item = Situation>) -> Self {
        for situation in more {
            self.required.extend(situation.is_required.then(|| situation.name().to_owned()));
            self.situations.push(situation);
        }
        self
    }

    /// Fails the sweep unless each named situation is reached. An unknown name is never reached.
    #[must_use]
    pub fn require<N: Into<String>>(mut self, names: impl IntoIterator<Item = N>) -> Self {
        self.required.extend(names.into_iter().map(Into::into));
        self
    }

    /// Requires every situation added so far.
    #[must_use]
    pub fn require_all(self) -> Self {
        let names: Vec<_> = self.situations.iter().map(|one| one.name().to_owned()).collect();
        self.require(names)
    }

    /// Sets the directory for failing plans. [`assert_holds`](Self::assert_holds) first replays
    /// those saved for a system of the same name, as regression tests.
    ///
    /// If the directory is named `seeds` and the project has its own files there, plans are saved in
    /// `holdover-seeds` beside it.
    #[must_use]
    pub fn corpus(self, directory: impl Into<PathBuf>) -> Self {
        Self { corpus: Some(directory.into()), ..self }
    }

    /// Stops starting runs and shrinking once `stop` is set. A stopped sweep reports partial
    /// results and never [holds](Outcome::holds).
    #[must_use]
    pub fn stopped_by(self, stop: Arc<AtomicBool>) -> Self {
        Self { stop: Some(stop), ..self }
    }

    /// Whether the stop flag is set.
    #[doc(hidden)]
    pub fn is_stopped(&self) -> bool {
        self.stop.as_ref().is_some_and(|stop| stop.load(Ordering::Relaxed))
    }

    /// Whether the signal that stopped the sweep may also have reached its programs. Slurm and systemd
    /// signal every process of a job, so work that ends after that cannot be trusted.
    #[doc(hidden)]
    pub fn may_be_disturbed(&self) -> bool {
        self.is_stopped() && self.has_programs()
    }

    /// Replays the corpus against the current system.
    ///
    /// # Errors
    ///
    /// Fails if a file is unreadable, is not a saved plan, or names an unknown host.
    pub fn replay_corpus(&self) -> Result<Vec<Replayed>, PlanError> {
        let Some(directory) = &self.corpus else { return Ok(Vec::new()) };
        let corpus = Corpus::load(directory)?.of(&self.system);
        let cached = self.system.cached_for_one_seed();
        let system = |_: &_| Ok(cached.clone());
        let replayed = corpus.replay_in_jobs(&system, self.hosts, self.hang_after, Some(self.jobs));
        replayed.map_err(|error| match &error {
            PlanError::InFile { file, .. } => {
                let command = crate::plan::directory::retire_command(file.as_ref());
                PlanError::Inapplicable { error: error.into(), command }
            }
            _ => error,
        })
    }

    /// Like [`replay_corpus`](Self::replay_corpus), but only the first shard replays anything.
    #[doc(hidden)]
    pub fn replay_corpus_in(
        &self,
        shard: Option<search::Shard>,
    ) -> Result<Vec<Replayed>, PlanError> {
        if is_first(shard) { self.replay_corpus() } else { Ok(Vec::new()) }
    }

    /// Generates the plan of a random seed.
    pub fn plan(&self, seed: Seed) -> Plan {
        let (targets, environment) = (self.guide.targets(), self.guide.environment());
        let swarm = Swarm { system: self.system.clone(), targets, environment };
        search::random_plan(&swarm, &*self.guide, seed, &self.profile)
    }

    /// Runs one of its seeds, without a watchdog.
    pub fn run_seed(&self, seed: Seed) -> Run {
        machine::on_its_own(|| self.run_plan(&self.system, &self.plan(seed), |_| ()).0)
    }

    /// Runs a plan, and also returns the indices of the situations reached and the hosts' activity.
    fn run_plan(
        &self,
        system: &AnySystem,
        plan: &Plan,
        prepare: impl FnOnce(&mut World),
    ) -> (Run, Vec<usize>, Activity) {
        let lookout = Lookout::new(&self.situations);
        let run = run_with_activity(system, plan, |world| {
            prepare(world);
            (self.hosts)(world, plan);
            lookout.watch(world);
        });
        let (run, activity) =
            run.unwrap_or_else(|error| panic!("the search generated an invalid plan: {error}"));
        (run, lookout.occurrences(), activity)
    }

    /// Runs the sweep, without replaying the corpus.
    pub fn run(&self) -> Outcome {
        self.run_with(|_| ())
    }

    /// Runs until the first failure and returns it. Situations are not counted.
    pub fn first_failure(self) -> Option<Failure> {
        let sweep = Self { ends_at: EndsAt::Failure, situations: Vec::new(), ..self };
        sweep.run().failures.into_iter().next()
    }

    /// Like [`run`](Self::run), and calls `progress` periodically.
    pub fn run_with(&self, mut progress: impl FnMut(Progress)) -> Outcome {
        let mut execution = Execution::new(self, None);
        execution.run(&mut |status| {
            progress(status.progress);
            ControlFlow::Continue(())
        });
        execution.into_outcome()
    }

    pub(crate) fn run_count(&self) -> u64 {
        self.seeds.end.saturating_sub(self.seeds.start)
    }

    /// Creates the search that generates this sweep's plans.
    pub fn search(&self) -> Search {
        Search::new(&self.system, &self.guide, self.profile, self.mix, self.seeds.start)
    }
}

fn is_first(shard: Option<search::Shard>) -> bool {
    shard.is_none_or(|shard| shard.index() == 1)
}

/// Runs a system without faults to find its fault targets.
fn observe(
    system: &AnySystem,
    hang_after: Duration,
    first: Option<FirstRun>,
) -> Result<(Arc<dyn Guide>, Profile), PlanError> {
    let _progress = TestProgress::start(system.name(), "preparing: finding the sites of faults");
    let survey = Survey::of(system, hang_after, first)?;
    let profile = survey.profile();
    Ok((Arc::new(survey), profile))
}

impl fmt::Debug for Sweep {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { system, seeds, mix, jobs, profile, .. } = self;
        write!(f, "sweep of {system:?}: seeds {seeds:?}, {mix}, {jobs} jobs, {profile}")
    }
}

impl SystemBuilder {
    /// Creates a [`Sweep`] of this system.
    ///
    /// # Panics
    ///
    /// Panics if the system has no client.
    pub fn sweep(self) -> Sweep {
        Sweep::new(self)
    }
}

#[cfg(test)]
mod tests {

    use super::*;

    #[test]
    fn a_sweep_can_end_at_a_finding() {
        let shop =
            crate::system("shop", |world| world.client("buyer", || async { Err("no money") }));
        let sweep =
            Sweep { ends_at: EndsAt::Finding("client-succeeds".into()), ..shop.sweep().jobs(1) };
        assert_eq!(sweep.run().runs, 1);
    }

    #[test]
    fn progress_counts_runs_and_failures() {
        let shop =
            crate::system("shop", |world| world.client("buyer", || async { Err("no money") }));
        let mut last = Progress { runs: 0, failures: 0 };
        shop.sweep().runs(10).run_with(|progress| last = progress);
        assert_eq!((last.runs, last.failures), (10, 10));
    }

    #[test]
    fn a_guide_can_target_extra_hosts() -> Result<(), crate::plan::PlanError> {
        let shop = crate::system("shop", |world| {
            world.host("till", || async {});
            world.client("buyer", || async {
                crate::time::sleep(std::time::Duration::from_millis(100)).await;
            });
        });
        let shop = AnySystem::from(shop);
        let mut known = search::Observed::new(&shop)?;
        known.targets.others = vec!["guard".into()]; // Not in the fault-free runs.
        let sweep = Sweep::guided(shop, Arc::new(known), Profile::default()).seeds(0..10);
        let outcome = sweep.hosts(|world, _plan| world.host("guard", || async {})).run();
        assert!(outcome.struck > 0);
        Ok(())
    }

    #[test]
    fn from_seed_keeps_the_number_of_runs() {
        let shop = crate::system("shop", |world| world.client("buyer", || async {}));
        let tonight = shop.sweep().runs(500).from_seed(2_000); // Continues an earlier sweep.
        assert_eq!(tonight.seeds, 2_000..2_500);
    }

    #[test]
    fn the_result_does_not_depend_on_jobs() {
        let shop = crate::system("shop", |world| {
            world.host("till", || async {});
            world.client("buyer", || async {
                crate::time::sleep(std::time::Duration::from_millis(100)).await;
            });
        });
        let sweep = shop.sweep().runs(6);
        let (one, three) = (sweep.clone().jobs(1), sweep.jobs(3));
        assert_eq!(one.run().digest, three.run().digest);
    }

    #[test]
    fn require_all_includes_the_systems_situations() {
        let shop = crate::system("shop", |world| world.client("buyer", || async {}));
        let shop = shop.situation(Situation::on::<i32>("pays", "A buyer pays."));
        let outcome = shop.sweep().require_all().runs(5).run();
        assert_eq!(outcome.missing(), ["pays"]);
    }

    #[test]
    fn a_stopped_sweep_does_not_pass() {
        let shop = crate::system("shop", |world| world.client("buyer", || async {}));
        let outcome = shop.sweep().stopped_by(Arc::new(AtomicBool::new(true))).run();
        assert!(outcome.was_stopped() && outcome.runs == 0 && !outcome.holds());
    }
}
