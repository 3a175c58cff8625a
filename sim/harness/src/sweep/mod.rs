//! Thousands of seeds, in parallel.
//!
//! Every seed is a run of its own with a plan of its own; runs share nothing, so the result
//! does not depend on how many of them happen at once.
//!
//! In a test:
//!
//! ```
//! use holdover::sweep::Sweep;
//!
//! let walk = holdover::system("walk", |world| {
//!     world.client("walker", || async {
//!         for _ in 0..10 {
//!             holdover::point("before-step").await;
//!         }
//!     });
//! });
//! Sweep::new(walk).runs(20).assert_holds();
//! ```

mod caveats;
mod collector;
mod corpus;
mod divergence;
mod example;
mod into_sweep;
mod outcome;
mod round;
mod seeds;
mod shown;
mod strikes;
mod tally;

use std::collections::BTreeSet;
use std::fmt;
use std::ops::Range;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use holdover_events::parallel;

pub use corpus::{Corpus, Replayed, Standing, SystemOf};
pub use divergence::{Difference, Divergence};
pub use example::Example;
pub use into_sweep::IntoSweep;
pub use outcome::{Failure, Outcome};
pub(crate) use seeds::from_environment;
pub use seeds::{Asked, SeedsError, parse_seeds};
pub use shown::{Shown, replay, replay_with, save};
pub use strikes::{Strikes, Tried};
pub use tally::{Reached, Tally};

use crate::plan::{Plan, PlanError};
use crate::random::Seed;
use crate::run::{Finding, Run, run_with, watchdog};
use crate::search::{self, Guide, HungGuide, Mix, Observed, Origin, Profile, Search, Swarm};
use crate::situation::{Lookout, Situation};
use crate::system::{AnySystem, Closure};
use crate::world::{World, machine};
use collector::{Collector, Summary};

/// A sweep that is to be done.
///
/// ```
/// let shop = holdover::system("shop", |world| world.client("buyer", || async {}));
/// let sweep = shop.sweep().runs(5).check_determinism();
/// let outcome = sweep.run();
/// assert!(outcome.holds());
/// assert_eq!((outcome.runs, outcome.divergences.len()), (5, 0));
/// ```
#[derive(Clone)]
pub struct Sweep {
    /// The system that is run.
    pub system: AnySystem,
    /// What the search knows about it.
    pub guide: Arc<dyn Guide>,
    /// The seeds, and as many runs. With a mix of several sources not all of them are of seeds.
    pub seeds: Range<u64>,
    /// Where the plans come from.
    pub mix: Mix,
    /// How many runs happen at once.
    pub jobs: usize,
    /// From which knobs plans are drawn.
    pub profile: Profile,
    /// Whether every seed is run twice, and the two runs have to be the same.
    pub checks_determinism: bool,
    /// After how long a run that does not come back counts as hung, in real time.
    pub hang_after: Duration,
    /// What is enough, so that it ends before all runs are done.
    pub ends_at: EndsAt,
    /// Puts more hosts into each world, beside those of the system.
    pub hosts: Install,
    /// The situations that are counted.
    pub situations: Vec<Situation>,
    /// The names of those that have to be reached.
    pub required: BTreeSet<String>,
    /// Where plans are that failed once, if any.
    pub corpus: Option<PathBuf>,
    /// Once this is true no run begins any more.
    pub stop: Option<Arc<AtomicBool>>,
}

/// When a sweep ends. All runs before the one that was enough are done, so that one is the same on any number of
/// threads; which others there are is not.
///
/// ```
/// use holdover::sweep::{EndsAt, Sweep};
///
/// let shop = holdover::system("shop", |world| world.client("buyer", || async { Err("no money") }));
/// let sweep = Sweep { ends_at: EndsAt::Finding("client-succeeds".into()), ..shop.sweep().jobs(1) };
/// assert_eq!(sweep.run().runs, 1);
/// ```
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum EndsAt {
    /// When all runs are done.
    LastRun,
    /// When one has failed.
    Failure,
    /// When one has broken this rule.
    Finding(String),
}

impl EndsAt {
    /// Whether this is enough.
    pub(crate) fn is_at(&self, finding: &Finding) -> bool {
        match self {
            Self::LastRun => false,
            Self::Failure => true,
            Self::Finding(rule) => finding.class() == rule,
        }
    }
}

/// Adds hosts to the world of a plan.
///
/// ```
/// use holdover::sweep::Install;
///
/// # let shop = holdover::system("shop", |world| world.client("buyer", || async {}));
/// let guard: Install = |world, _plan| world.host("guard", || async {});
/// let run = shop.sweep().hosts(guard).run_seed(holdover::random::Seed(0));
/// assert!(run.hosts.iter().any(|host| host.name == "guard"));
/// ```
pub type Install = fn(&mut World, &Plan);

/// How far a sweep has come.
///
/// ```
/// # use holdover::sweep::Progress;
/// let shop = holdover::system("shop", |world| world.client("buyer", || async { Err("no money") }));
/// let mut last = Progress { runs: 0, failures: 0 };
/// shop.sweep().runs(10).run_with(|progress| last = progress);
/// assert_eq!((last.runs, last.failures), (10, 10));
/// ```
#[derive(Clone, Copy, Debug)]
pub struct Progress {
    /// How many runs are over.
    pub runs: u64,
    /// How many of them failed.
    pub failures: usize,
}

impl Sweep {
    /// A sweep of 1000 runs with the default [`Mix`] on all cores. The system is run a few times with
    /// nothing going wrong, to see what there is to strike.
    ///
    /// ```
    /// # use holdover::sweep::Sweep;
    /// # let shop = holdover::system("shop", |world| world.client("buyer", || async {}));
    /// let sweep = Sweep::new(shop);
    /// assert_eq!(sweep.seeds, 0..1000);
    /// ```
    ///
    /// # Panics
    ///
    /// When it cannot be run at all: see [`try_new`](Self::try_new).
    pub fn new<Marker>(system: impl IntoSweep<Marker>) -> Self {
        system.into_sweep()
    }

    /// The same.
    ///
    /// ```
    /// # use holdover::sweep::Sweep;
    /// let shop = holdover::system("shop", |world| world.host("till", || async {}));
    /// let error = Sweep::try_new(shop).unwrap_err();
    /// assert!(error.to_string().starts_with("nobody asks anything of `shop`"));
    /// ```
    ///
    /// # Errors
    ///
    /// When the system cannot be run: it has no clients, or does not admit what its own strategy draws.
    pub fn try_new(system: impl Into<AnySystem>) -> Result<Self, PlanError> {
        let system = system.into();
        let (guide, profile) = observe(&system, watchdog::HANG_AFTER)?;
        Ok(Self::guided(system, guide, profile))
    }

    /// The same for a system about which somebody knows more than can be seen.
    ///
    /// ```
    /// # use std::sync::Arc;
    /// # use holdover::sweep::Sweep;
    /// # use holdover::system::AnySystem;
    /// use holdover::search::{Observed, Profile};
    ///
    /// # let shop = holdover::system("shop", |world| {
    /// #     world.host("till", || async {});
    /// #     world.client("buyer", || async {
    /// #         holdover::time::sleep(std::time::Duration::from_millis(100)).await;
    /// #     });
    /// # });
    /// let shop = AnySystem::from(shop);
    /// let mut known = Observed::new(&shop)?;
    /// known.targets.others = vec!["guard".into()]; // He comes with the sweep, so nobody has seen him.
    /// let sweep = Sweep::guided(shop, Arc::new(known), Profile::default()).seeds(0..10);
    /// let outcome = sweep.hosts(|world, _plan| world.host("guard", || async {})).run();
    /// assert!(outcome.struck > 0);
    /// # Ok::<(), holdover::plan::PlanError>(())
    /// ```
    pub fn guided(system: impl Into<AnySystem>, guide: Arc<dyn Guide>, profile: Profile) -> Self {
        let system = system.into();
        Self {
            situations: system.situations(),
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
    }

    /// The same with exactly these seeds, and nothing else.
    ///
    /// ```
    /// # let shop = holdover::system("shop", |world| world.client("buyer", || async {}));
    /// let outcome = shop.sweep().seeds(40..45).run();
    /// assert_eq!((outcome.runs, outcome.seeds_drawn), (5, 5));
    /// ```
    #[must_use]
    pub fn seeds(self, seeds: Range<u64>) -> Self {
        Self { seeds, mix: Mix::SWARM, ..self }
    }

    /// The same with so many runs. Where their plans come from is up to the mix.
    ///
    /// ```
    /// # let shop = holdover::system("shop", |world| world.client("buyer", || async {}));
    /// let outcome = shop.sweep().runs(12).run();
    /// assert_eq!(outcome.runs, 12);
    /// ```
    #[must_use]
    pub fn runs(self, runs: u64) -> Self {
        Self { seeds: self.seeds.start..self.seeds.start + runs, ..self }
    }

    /// The same with other seeds, from this one on.
    ///
    /// ```
    /// # let shop = holdover::system("shop", |world| world.client("buyer", || async {}));
    /// let tonight = shop.sweep().runs(500).from_seed(2_000); // Last night ended there.
    /// assert_eq!(tonight.seeds, 2_000..2_500);
    /// ```
    #[must_use]
    pub fn from_seed(self, first: u64) -> Self {
        Self { seeds: first..first + (self.seeds.end - self.seeds.start), ..self }
    }

    /// The same with what was asked for: so many runs, or exactly these seeds.
    ///
    /// ```
    /// use holdover::sweep::Asked;
    ///
    /// # let shop = holdover::system("shop", |world| world.client("buyer", || async {}));
    /// let asked = Asked::parse("--seeds", "5..9")?;
    /// assert_eq!(shop.sweep().asked(asked).run().seeds_drawn, 4);
    /// # Ok::<(), holdover::sweep::SeedsError>(())
    /// ```
    #[must_use]
    pub fn asked(self, asked: Asked) -> Self {
        match asked {
            Asked::Runs(runs) => self.runs(runs),
            Asked::Seeds(seeds) => self.seeds(seeds),
        }
    }

    /// The same with other knobs.
    ///
    /// ```
    /// use holdover::search::Profile;
    ///
    /// # let shop = holdover::system("shop", |world| {
    /// #     world.host("till", || async {});
    /// #     world.client("buyer", || async {
    /// #         holdover::time::sleep(std::time::Duration::from_millis(100)).await;
    /// #     });
    /// # });
    /// let one_at_a_time = Profile { faults_max: 1, ..Profile::default() };
    /// let sweep = shop.sweep().profile(one_at_a_time).seeds(0..10);
    /// let faults = |seed| sweep.plan(holdover::random::Seed(seed)).faults.len();
    /// assert_eq!((0..10).map(faults).max(), Some(1));
    /// ```
    #[must_use]
    pub fn profile(self, profile: Profile) -> Self {
        Self { profile, ..self }
    }

    /// The same with plans from other sources.
    ///
    /// ```
    /// use holdover::search::Mix;
    ///
    /// # let shop = holdover::system("shop", |world| world.client("buyer", || async {}));
    /// let half = Mix { matrix: 1, swarm: 1, mutation: 0 };
    /// assert_eq!(shop.sweep().mix(half).runs(10).run().seeds_drawn, 5);
    /// ```
    #[must_use]
    pub fn mix(self, mix: Mix) -> Self {
        Self { mix, ..self }
    }

    /// The same with so many runs at once.
    ///
    /// ```
    /// # let shop = holdover::system("shop", |world| {
    /// #     world.host("till", || async {});
    /// #     world.client("buyer", || async {
    /// #         holdover::time::sleep(std::time::Duration::from_millis(100)).await;
    /// #     });
    /// # });
    /// let sweep = shop.sweep().runs(6);
    /// let (one, three) = (sweep.clone().jobs(1), sweep.jobs(3));
    /// assert_eq!(one.run().digest, three.run().digest);
    /// ```
    #[must_use]
    pub fn jobs(self, jobs: usize) -> Self {
        Self { jobs: jobs.max(1), ..self }
    }

    /// The same, but every seed is run twice and the two runs are compared.
    ///
    /// ```
    /// let shop = holdover::system("shop", |world| {
    ///     world.client("buyer", || async {
    ///         // That is the machine's clock, and not the world's.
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

    /// The same, but a run counts as hung after this much real time without a sign of life.
    ///
    /// ```
    /// # use std::time::Duration;
    /// # let shop = holdover::system("shop", |world| world.client("buyer", || async {}));
    /// // Its code hashes passwords, and that takes a while.
    /// let sweep = shop.sweep().hang_after(Duration::from_secs(120));
    /// assert_eq!(sweep.hang_after.as_secs(), 120);
    /// ```
    #[must_use]
    pub fn hang_after(self, hang_after: Duration) -> Self {
        // The fault-free runs were made under the default limit, and may only have been slow.
        if self.guide.hung().is_some_and(|hung| hung.after < hang_after)
            && let Ok((guide, profile)) = observe(&self.system, hang_after)
        {
            return Self { guide, profile, hang_after, ..self };
        }
        Self { hang_after, ..self }
    }

    /// The same with more hosts in each world.
    ///
    /// ```
    /// # let shop = holdover::system("shop", |world| world.client("buyer", || async {}));
    /// let sweep = shop.sweep().hosts(|world, _plan| {
    ///     world.client("thief", || async { Err("caught") });
    /// });
    /// let failure = sweep.first_failure().unwrap();
    /// assert_eq!(failure.finding.host(), Some("thief"));
    /// ```
    #[must_use]
    pub fn hosts(self, hosts: Install) -> Self {
        Self { hosts, ..self }
    }

    /// The same, but these situations are counted, too.
    ///
    /// ```
    /// use holdover::situation::Situation;
    ///
    /// # let shop = holdover::system("shop", |world| world.client("buyer", || async { holdover::emit(5) }));
    /// let pays = Situation::on::<i32>("pays", "Somebody pays.");
    /// let outcome = shop.sweep().situations([pays]).runs(5).run();
    /// assert_eq!(outcome.reached("pays"), 5);
    /// ```
    #[must_use]
    pub fn situations(mut self, more: impl IntoIterator<Item = Situation>) -> Self {
        self.situations.extend(more);
        self
    }

    /// The same, but it does not [hold](Outcome::holds) unless the situations with these names
    /// are reached. A name that no situation has is never reached.
    ///
    /// ```
    /// # let shop = holdover::system("shop", |world| world.client("buyer", || async {}));
    /// let outcome = shop.sweep().require(["refund"]).runs(5).run();
    /// assert!(outcome.found_nothing() && !outcome.holds());
    /// assert_eq!(outcome.missing(), ["refund"]);
    /// ```
    #[must_use]
    pub fn require<N: Into<String>>(mut self, names: impl IntoIterator<Item = N>) -> Self {
        self.required.extend(names.into_iter().map(Into::into));
        self
    }

    /// The same, but every situation that is counted so far has to be reached.
    ///
    /// ```
    /// # use holdover::situation::Situation;
    /// # let shop = holdover::system("shop", |world| world.client("buyer", || async {}));
    /// let shop = shop.situation(Situation::on::<i32>("pays", "Somebody pays."));
    /// let outcome = shop.sweep().require_all().runs(5).run();
    /// assert_eq!(outcome.missing(), ["pays"]);
    /// ```
    #[must_use]
    pub fn require_all(self) -> Self {
        let names: Vec<_> = self.situations.iter().map(|one| one.name().to_owned()).collect();
        self.require(names)
    }

    /// The same, but what failed once is tried first: the plans that were saved in a folder of a system
    /// of the same name.
    ///
    /// ```
    /// # let shop = holdover::system("shop", |world| world.client("buyer", || async {}));
    /// # let folder = tempfile::tempdir()?;
    /// # let folder = folder.path().join("seeds");
    /// let sweep = shop.sweep().corpus(&folder).runs(5); // In a test: `.corpus("seeds")`.
    /// sweep.assert_holds();
    /// assert!(!folder.exists(), "nothing has failed yet");
    /// # Ok::<(), std::io::Error>(())
    /// ```
    #[must_use]
    pub fn corpus(self, folder: impl Into<PathBuf>) -> Self {
        Self { corpus: Some(folder.into()), ..self }
    }

    /// The same until `stop` is true: then no run begins any more, nothing is made smaller, and what is
    /// known is said. A sweep that was stopped never [holds](Outcome::holds).
    ///
    /// ```
    /// use std::sync::Arc;
    /// use std::sync::atomic::AtomicBool;
    ///
    /// # let shop = holdover::system("shop", |world| world.client("buyer", || async {}));
    /// let outcome = shop.sweep().stopped_by(Arc::new(AtomicBool::new(true))).run();
    /// assert!(outcome.was_stopped() && outcome.runs == 0 && !outcome.holds());
    /// ```
    #[must_use]
    pub fn stopped_by(self, stop: Arc<AtomicBool>) -> Self {
        Self { stop: Some(stop), ..self }
    }

    /// Whether it is to stop.
    pub(crate) fn is_stopped(&self) -> bool {
        self.stop.as_ref().is_some_and(|stop| stop.load(Ordering::Relaxed))
    }

    /// Runs the plans of its corpus, with the system as it is now.
    ///
    /// ```
    /// # use holdover::random::Seed;
    /// # use holdover::sweep::Shown;
    /// let shop = holdover::system("shop", |world| world.client("buyer", || async { Err("no money") }));
    /// # let folder = tempfile::tempdir()?;
    /// # let folder = folder.path();
    /// let sweep = shop.sweep().corpus(folder);
    /// Shown::of_seed(&sweep, Seed(7)).saved.save(folder)?;
    /// let replayed = sweep.replay_corpus()?;
    /// assert!(replayed.len() == 1 && replayed[0].has_failed());
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    ///
    /// # Errors
    ///
    /// When a file there cannot be read, is not a saved plan, or names a host that does not exist.
    pub fn replay_corpus(&self) -> Result<Vec<Replayed>, PlanError> {
        let Some(folder) = &self.corpus else { return Ok(Vec::new()) };
        let corpus = Corpus::load(folder)?.of(&self.system);
        corpus.replay_with(&|_| Ok(self.system.clone()), self.hosts, self.hang_after)
    }

    /// The plan of one of its seeds.
    ///
    /// ```
    /// # use holdover::random::Seed;
    /// # let shop = holdover::system("shop", |world| {
    /// #     world.host("till", || async {});
    /// #     world.client("buyer", || async {
    /// #         holdover::time::sleep(std::time::Duration::from_millis(100)).await;
    /// #     });
    /// # });
    /// let sweep = shop.sweep();
    /// assert_eq!(sweep.plan(Seed(7)), sweep.plan(Seed(7)));
    /// assert_ne!(sweep.plan(Seed(7)), sweep.plan(Seed(8)));
    /// ```
    pub fn plan(&self, seed: Seed) -> Plan {
        let (targets, environment) = (self.guide.targets(), self.guide.environment());
        Swarm { system: self.system.clone(), targets, environment }.plan(seed, &self.profile)
    }

    /// Runs one of its seeds, without a watchdog.
    ///
    /// ```
    /// # use holdover::random::Seed;
    /// let shop = holdover::system("shop", |world| world.client("buyer", || async { Err("no money") }));
    /// let run = shop.sweep().run_seed(Seed(7));
    /// assert!(run.finding.unwrap().explanation().ends_with("no money"));
    /// ```
    pub fn run_seed(&self, seed: Seed) -> Run {
        machine::on_its_own(|| self.run_plan(&self.plan(seed), |_| ()).0)
    }

    /// Runs a plan; gives the places of the situations that were reached, too.
    fn run_plan(&self, plan: &Plan, prepare: impl FnOnce(&mut World)) -> (Run, Vec<usize>) {
        let lookout = Lookout::new(&self.situations);
        let run = run_with(&self.system, plan, |world| {
            prepare(world);
            (self.hosts)(world, plan);
            lookout.watch(world);
        });
        let run =
            run.unwrap_or_else(|error| panic!("a plan that was made for this system: {error}"));
        (run, lookout.reached())
    }

    /// Runs all seeds.
    ///
    /// ```
    /// # let shop = holdover::system("shop", |world| world.client("buyer", || async {}));
    /// let outcome = shop.sweep().runs(10).run();
    /// assert!(outcome.holds());
    /// ```
    pub fn run(&self) -> Outcome {
        self.run_with(|_| ())
    }

    /// The first run that fails, if one does. Nobody counts situations then.
    ///
    /// ```
    /// let shop = holdover::system("shop", |world| world.client("buyer", || async { Err("no money") }));
    /// let failure = shop.sweep().first_failure().expect("nobody has money");
    /// assert_eq!(failure.run, 0);
    /// ```
    pub fn first_failure(self) -> Option<Failure> {
        let sweep = Self { ends_at: EndsAt::Failure, situations: Vec::new(), ..self };
        sweep.run().failures.into_iter().next()
    }

    /// Runs all seeds and tells `progress` now and then how far it is.
    ///
    /// ```
    /// # let shop = holdover::system("shop", |world| world.client("buyer", || async {}));
    /// let mut over = 0;
    /// shop.sweep().runs(10).run_with(|progress| over = progress.runs);
    /// assert_eq!(over, 10);
    /// ```
    pub fn run_with(&self, mut progress: impl FnMut(Progress)) -> Outcome {
        let began = Instant::now();
        let total = self.seeds.end.saturating_sub(self.seeds.start);
        let (search, hung) = Search::within(
            &self.system,
            &self.guide,
            self.profile,
            self.mix,
            self.seeds.start,
            self.hang_after,
        );
        let mut search = Arc::new(search);
        let round = if search.is_learning() { search::ROUND } else { total.max(1) };
        let mut collector = Collector::new(self);
        if let Some(watchdog::HungPlan { plan, host, after }) = hung {
            collector.add(0, Summary::hung(Origin::Matrix { cell: 0 }, plan, host, after));
            return collector.finish(self, 0, began.elapsed());
        }
        let mut from = 0;
        while from < total {
            let runs = from..total.min(from + round);
            from = runs.end;
            if !round::run(self, &search, runs, &mut collector, &mut progress) || self.is_stopped()
            {
                break;
            }
            let search = Arc::get_mut(&mut search).expect("the threads of a round have ended");
            collector.teach(search);
        }
        collector.finish(self, search.matrix().cells(), began.elapsed())
    }

    /// The search from which the plans come.
    ///
    /// ```
    /// let shop = holdover::system("shop", |world| world.client("buyer", || async { Err("no money") }));
    /// let sweep = shop.sweep();
    /// let (origin, plan) = sweep.search().plan(0);
    /// let failure = sweep.first_failure().unwrap();
    /// assert_eq!((failure.origin, failure.plan), (origin, plan));
    /// ```
    pub fn search(&self) -> Search {
        Search::new(&self.system, &self.guide, self.profile, self.mix, self.seeds.start)
    }
}

/// Runs a system without faults to find its fault targets.
fn observe(
    system: &AnySystem,
    hang_after: Duration,
) -> Result<(Arc<dyn Guide>, Profile), PlanError> {
    let (observed, hung) = Observed::within(system, hang_after)?;
    let profile = observed.profile();
    Ok(match hung {
        Some(hung) => (Arc::new(HungGuide(observed, hung)), profile),
        None => (Arc::new(observed), profile),
    })
}

impl fmt::Debug for Sweep {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { system, seeds, mix, jobs, profile, .. } = self;
        write!(f, "sweep of {system:?}: seeds {seeds:?}, {mix}, {jobs} at once, {profile}")
    }
}

impl Closure {
    /// A [sweep](Sweep::new) of the system.
    ///
    /// ```
    /// let shop = holdover::system("shop", |world| world.client("buyer", || async {}));
    /// assert!(shop.sweep().runs(10).run().holds());
    /// ```
    ///
    /// # Panics
    ///
    /// When it cannot be run at all.
    pub fn sweep(self) -> Sweep {
        Sweep::new(self)
    }
}
