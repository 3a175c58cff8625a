//! Which plans a sweep runs, and in which order.
//!
//! Three sources take turns, each good at what the others miss:
//!
//! * [`Matrix`]: every moment of a few runs with every fault, one at a time and in pairs. No
//!   randomness; finds whatever one or two faults at the right moment do.
//! * [`Swarm`]: a seed's plan, with a random half of the kinds of faults, in one of several
//!   [orders](crate::world::Order).
//! * mutation: plans that reached something new, changed a little. What counts as new is in
//!   [`novelty`]; plans are changed, not bytes, so every mutant means something.
//!
//! How many runs each gets is the [`Mix`]. What a run is does not depend on how many happen at
//! once: mutants are made in rounds, from what all rounds before have reached.
//!
//! What there is to strike in a system, a few quiet runs of it tell ([`Observed`]). Who knows it better
//! is a [`Guide`].
//!
//! ```
//! use holdover::search::Mix;
//!
//! # #[derive(Debug, serde::Serialize)] struct Sold;
//! # let buys = || async { holdover::emit(Sold) };
//! # let shop = holdover::system("shop", move |world| world.client("buyer", buys));
//! // What would be run first, and why, without running it.
//! let search = shop.sweep().mix(Mix { matrix: 1, swarm: 1, mutation: 0 }).search();
//! let origins = [0, 1, 2].map(|run| search.plan(run).0.to_string());
//! assert_eq!(origins, ["cell 0 of the matrix", "seed 0", "cell 1 of the matrix"]);
//! ```

pub mod census;
mod faults;
mod matrix;
mod mix;
mod mutation;
pub mod novelty;
mod profile;
mod swarm;
mod targets;
mod ways;

use std::collections::{BTreeSet, VecDeque};
use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use serde_json::Value;

use crate::plan::Plan;
use crate::random::{Seed, between};
use crate::run::Run;
use crate::run::watchdog::{HANG_AFTER, HungPlan};
use crate::system::{AnySystem, Environment};
use crate::world::{LinkProfile, Order};
use mix::Slot;
use novelty::Feature;

pub use matrix::{Candidate, Matrix, Use};
pub use mix::{Mix, MixError};
pub use profile::{Profile, Style};
pub use swarm::Swarm;
#[cfg(test)]
pub(crate) use swarm::a_swarm;
pub use targets::{Messages, Observed, Targets};
pub use ways::Ways;

/// How many runs there are between two looks at what was reached.
///
/// ```
/// use holdover::search::ROUND;
///
/// # #[derive(Debug, serde::Serialize)] struct Sold;
/// # let buys = || async { holdover::emit(Sold) };
/// # let shop = holdover::system("shop", move |world| world.client("buyer", buys));
/// // The usual sweep changes its mind three times about which plans are worth changing.
/// let sweep = shop.sweep();
/// assert_eq!((sweep.seeds.end - sweep.seeds.start) / ROUND, 3);
/// ```
pub const ROUND: u64 = 256;

/// How many plans that reached something new are kept: the latest.
const KEPT_MAX: usize = 512;

/// The latency of every packet in a plan that leaves nothing to chance.
const QUIET_US: u64 = 2_000;

/// What a search has to know about a system.
///
/// ```
/// # use std::sync::Arc;
/// # use holdover::search::{Guide, Matrix, Profile, Targets};
/// # use holdover::sweep::Sweep;
/// # use holdover::system::Environment;
/// struct Till; // Nothing else is worth striking.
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
    /// What faults can strike.
    ///
    /// ```
    /// use holdover::search::{Guide, Observed};
    ///
    /// # #[derive(Debug, serde::Serialize)] struct Sold;
    /// # let buys = || async { holdover::emit(Sold) };
    /// # let shop = holdover::system("shop", move |world| world.client("buyer", buys));
    /// let guide = Observed::new(&shop.into())?;
    /// assert_eq!(guide.targets().events[0].as_str(), "sold");
    /// # Ok::<(), holdover::plan::PlanError>(())
    /// ```
    fn targets(&self) -> Targets;

    /// What is promised.
    ///
    /// ```
    /// use holdover::search::{Guide, Observed};
    ///
    /// # #[derive(Debug, serde::Serialize)] struct Sold;
    /// # let buys = || async { holdover::emit(Sold) };
    /// # let shop = holdover::system("shop", move |world| world.client("buyer", buys));
    /// let guide = Observed::new(&shop.into())?;
    /// let promised = Guide::environment(&guide).to_string();
    /// assert!(promised.contains("buyer never crashes, for it does the asking"));
    /// # Ok::<(), holdover::plan::PlanError>(())
    /// ```
    fn environment(&self) -> Environment;

    /// Every moment that is worth a run, with what can go wrong at it. It is asked once for a search.
    ///
    /// ```
    /// use holdover::search::{Guide, Observed};
    ///
    /// # #[derive(Debug, serde::Serialize)] struct Sold;
    /// # let buys = || async { holdover::emit(Sold) };
    /// # let shop = holdover::system("shop", move |world| world.client("buyer", buys));
    /// let matrix = Observed::new(&shop.into())?.matrix();
    /// assert!(matrix.plan(0).unwrap().faults.is_empty(), "first the run in which nothing goes wrong");
    /// # Ok::<(), holdover::plan::PlanError>(())
    /// ```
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
}

impl Guide for Observed {
    fn targets(&self) -> Targets {
        self.targets.clone()
    }

    fn environment(&self) -> Environment {
        Observed::environment(self)
    }

    fn matrix(&self) -> Matrix {
        self.every_moment(HANG_AFTER).0
    }

    fn matrix_within(&self, hang_after: Duration) -> (Matrix, Option<HungPlan>) {
        self.every_moment(hang_after)
    }
}

/// The guide for a system that hangs without any fault.
pub(crate) struct HungGuide(pub(crate) Observed, pub(crate) HungPlan);

impl Guide for HungGuide {
    fn targets(&self) -> Targets {
        self.0.targets()
    }

    fn environment(&self) -> Environment {
        self.0.environment()
    }

    fn matrix(&self) -> Matrix {
        Matrix::default()
    }

    fn hung(&self) -> Option<&HungPlan> {
        Some(&self.1)
    }
}

/// A plan in which a work is done, nothing goes wrong and nothing is left to chance: every packet
/// takes as long as every other.
///
/// ```
/// use holdover::run::run;
/// use holdover::search::quiet;
/// use holdover::system::AnySystem;
///
/// # #[derive(Debug, serde::Serialize)] struct Sold;
/// # let buys = || async { holdover::emit(Sold) };
/// # let shop = holdover::system("shop", move |world| world.client("buyer", buys));
/// let system = AnySystem::from(shop);
/// let run = run(&system, &quiet(system.simplest()))?;
/// assert!(run.faults_fired.is_empty() && run.finding.is_none());
/// # Ok::<(), holdover::plan::PlanError>(())
/// ```
pub fn quiet(work: Value) -> Plan {
    Plan {
        seed: Seed(0),
        heal_at_us: Profile::default().heal_at_us(),
        order: Order::Uniform,
        link: LinkProfile { latency_us_min: QUIET_US, latency_us_max: QUIET_US },
        work,
        faults: Vec::new(),
    }
}

/// Where the plan of a run comes from.
///
/// ```
/// use holdover::search::Origin;
///
/// let closed = holdover::system("shop", |world| {
///     world.client("buyer", || async { holdover::ensure!("open", false, "it is closed") });
/// });
/// let failure = closed.sweep().runs(4).first_failure().unwrap();
/// assert_eq!(failure.origin, Origin::Matrix { cell: 0 });
/// ```
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Origin {
    /// The matrix, and which of its cells.
    Matrix {
        /// Its place, from 0.
        cell: u64,
    },
    /// A seed.
    Seed(Seed),
    /// The plan of an earlier run, changed a little, or that of a seed as long as nothing new was
    /// reached.
    Mutant {
        /// What the changes were drawn from.
        seed: Seed,
    },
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

/// A search: what comes next, and what was reached so far.
///
/// ```
/// use holdover::run::run;
/// use holdover::search::features;
///
/// # #[derive(Debug, serde::Serialize)] struct Sold;
/// # let buys = || async { holdover::emit(Sold) };
/// # let shop = holdover::system("shop", move |world| world.client("buyer", buys));
/// // What a sweep does, by hand.
/// let sweep = shop.sweep();
/// let mut search = sweep.search();
/// for number in 0..4 {
///     let (_, plan) = search.plan(number);
///     search.learn(&plan, &features(&run(&sweep.system, &plan)?));
/// }
/// assert!(search.reached() > 1, "a sale after a fault is another than one without");
/// # Ok::<(), holdover::plan::PlanError>(())
/// ```
pub struct Search {
    swarm: Swarm,
    profile: Profile,
    mix: Mix,
    matrix: Matrix,
    first_seed: u64,
    known: BTreeSet<Feature>,
    /// Plans that reached something new, the latest last.
    kept: VecDeque<Plan>,
}

impl Search {
    /// A search that has not begun. Its seeds begin with this one.
    ///
    /// ```
    /// use std::sync::Arc;
    ///
    /// use holdover::search::{Guide, Mix, Observed, Profile, Search};
    /// use holdover::system::AnySystem;
    ///
    /// # #[derive(Debug, serde::Serialize)] struct Sold;
    /// # let buys = || async { holdover::emit(Sold) };
    /// # let shop = holdover::system("shop", move |world| world.client("buyer", buys));
    /// let system = AnySystem::from(shop);
    /// let guide: Arc<dyn Guide> = Arc::new(Observed::new(&system)?);
    /// let search = Search::new(&system, &guide, Profile::default(), Mix::SWARM, 700);
    /// assert_eq!(search.plan(1).0.to_string(), "seed 701");
    /// # Ok::<(), holdover::plan::PlanError>(())
    /// ```
    pub fn new(
        system: &AnySystem,
        guide: &Arc<dyn Guide>,
        profile: Profile,
        mix: Mix,
        first_seed: u64,
    ) -> Self {
        Self::within(system, guide, profile, mix, first_seed, HANG_AFTER).0
    }

    /// Like [`new`](Self::new), and also returns the plan that hung during preparation, if one did.
    pub(crate) fn within(
        system: &AnySystem,
        guide: &Arc<dyn Guide>,
        profile: Profile,
        mix: Mix,
        first_seed: u64,
        hang_after: Duration,
    ) -> (Self, Option<HungPlan>) {
        let (targets, environment) = (guide.targets(), guide.environment());
        let (matrix, hung) = if mix.matrix > 0 {
            guide.matrix_within(hang_after)
        } else {
            (Matrix::default(), None)
        };
        let search = Self {
            swarm: Swarm { system: system.clone(), targets, environment },
            profile,
            mix,
            matrix,
            first_seed,
            known: BTreeSet::new(),
            kept: VecDeque::new(),
        };
        (search, hung.or_else(|| guide.hung().cloned()))
    }

    /// The matrix.
    ///
    /// ```
    /// # #[derive(Debug, serde::Serialize)] struct Sold;
    /// # let buys = || async { holdover::emit(Sold) };
    /// # let shop = holdover::system("shop", move |world| world.client("buyer", buys));
    /// // How many runs it takes to see every single fault at every moment.
    /// let search = shop.sweep().search();
    /// let singles = search.matrix().cells_with(1);
    /// assert!((1..100).contains(&singles), "{singles}");
    /// ```
    pub fn matrix(&self) -> &Matrix {
        &self.matrix
    }

    /// The plan of a run, and where it comes from. It depends on what was [learned](Self::learn)
    /// so far.
    ///
    /// ```
    /// use holdover::random::Seed;
    /// use holdover::search::{Mix, Origin};
    ///
    /// # #[derive(Debug, serde::Serialize)] struct Sold;
    /// # let buys = || async { holdover::emit(Sold) };
    /// # let shop = holdover::system("shop", move |world| world.client("buyer", buys));
    /// let (origin, plan) = shop.sweep().mix(Mix::SWARM).search().plan(3);
    /// assert_eq!((origin, plan.seed), (Origin::Seed(Seed(3)), Seed(3)));
    /// ```
    pub fn plan(&self, run: u64) -> (Origin, Plan) {
        let (slot, number) = self.mix.slot(run);
        let seed = Seed(self.first_seed + number);
        match slot {
            Slot::Matrix => match self.matrix.plan(number) {
                Some(plan) => (Origin::Matrix { cell: number }, plan),
                // All of it was run.
                None => self.mutant(Seed(self.first_seed + run)),
            },
            Slot::Swarm => (Origin::Seed(seed), self.of_seed(seed)),
            Slot::Mutation => self.mutant(seed),
        }
    }

    fn of_seed(&self, seed: Seed) -> Plan {
        self.swarm.plan(seed, &self.profile)
    }

    fn mutant(&self, seed: Seed) -> (Origin, Plan) {
        let mut random = seed.stream("mutation");
        // Of seeds that no other run of the search has.
        let other = self.of_seed(Seed(!seed.0));
        let latest = self.kept.len().saturating_sub(KEPT_MAX / 8);
        // Half of them from the latest: where something new was reached, more may be near.
        let from = if between(&mut random, 0, 1) == 0 { latest } else { 0 };
        let parent = match self.kept.len() {
            0 => self.of_seed(Seed(!seed.0 >> 1)),
            kept => {
                let place = between(&mut random, from as u64, kept as u64 - 1);
                self.kept[usize::try_from(place).expect("it is below a length")].clone()
            }
        };
        let mutant = self.swarm.mutate(parent, &other, seed, &mut random);
        (Origin::Mutant { seed }, mutant)
    }

    /// Takes in what a run has reached. Runs are learned from in their order.
    ///
    /// ```
    /// # use holdover::{run::run, search::features};
    /// # #[derive(Debug, serde::Serialize)] struct Sold;
    /// # let buys = || async { holdover::emit(Sold) };
    /// # let shop = holdover::system("shop", move |world| world.client("buyer", buys));
    /// # let sweep = shop.sweep();
    /// # let mut search = sweep.search();
    /// let (_, plan) = search.plan(0);
    /// let reached = features(&run(&sweep.system, &plan)?);
    /// search.learn(&plan, &reached);
    /// search.learn(&plan, &reached);
    /// assert_eq!(search.reached(), reached.len(), "the same once more is nothing new");
    /// # Ok::<(), holdover::plan::PlanError>(())
    /// ```
    pub fn learn(&mut self, plan: &Plan, reached: &[Feature]) {
        let before = self.known.len();
        self.known.extend(reached.iter().cloned());
        if self.known.len() > before && self.mix.mutation > 0 {
            if self.kept.len() == KEPT_MAX {
                self.kept.pop_front();
            }
            self.kept.push_back(plan.clone());
        }
    }

    /// How many different things were reached so far.
    ///
    /// ```
    /// # #[derive(Debug, serde::Serialize)] struct Sold;
    /// # let buys = || async { holdover::emit(Sold) };
    /// # let shop = holdover::system("shop", move |world| world.client("buyer", buys));
    /// // A sweep has a search of its own: this one has not run anything.
    /// assert_eq!(shop.sweep().search().reached(), 0);
    /// ```
    pub fn reached(&self) -> usize {
        self.known.len()
    }

    /// Whether it wants to know what runs reach.
    ///
    /// ```
    /// use holdover::search::Mix;
    ///
    /// # #[derive(Debug, serde::Serialize)] struct Sold;
    /// # let buys = || async { holdover::emit(Sold) };
    /// # let shop = holdover::system("shop", move |world| world.client("buyer", buys));
    /// let sweep = shop.sweep();
    /// assert!(sweep.search().is_learning());
    /// assert!(!sweep.mix(Mix::SWARM).search().is_learning(), "no mutant would profit");
    /// ```
    pub fn is_learning(&self) -> bool {
        self.mix.mutation > 0
    }
}

/// What a run has reached.
///
/// ```
/// use holdover::run::run;
/// use holdover::search::{features, quiet};
/// use holdover::system::AnySystem;
///
/// # #[derive(Debug, serde::Serialize)] struct Sold;
/// # let buys = || async { holdover::emit(Sold) };
/// # let shop = holdover::system("shop", move |world| world.client("buyer", buys));
/// let system = AnySystem::from(shop);
/// let run = run(&system, &quiet(system.simplest()))?;
/// assert_eq!(features(&run).len(), 1, "there is a sale, and that is all");
/// # Ok::<(), holdover::plan::PlanError>(())
/// ```
pub fn features(run: &Run) -> Vec<Feature> {
    novelty::features(&run.records, &run.faults_fired)
}
