//! Two runs of one plan that were not the same, and where they parted.
//!
//! The engine itself draws from the seed alone. What differs between two runs comes from the
//! code on the hosts: the order of a `HashMap`, the machine's clock, its randomness, another
//! thread. All of these differ from run to run also within one process, so a second run
//! shows what changes the run. What does not change it, such as a map that is only looked up
//! in, does no harm.

use std::fmt;

use crate::plan::Plan;
use crate::random::Seed;
use crate::run::{Run, run_with};
use crate::system::AnySystem;
use crate::world::{Moment, World, machine};

/// How often a plan is run in search of a difference: what differs only sometimes needs more
/// than one try.
const TRIES: usize = 8;

/// A seed whose runs are not the same.
///
/// ```
/// let shop = holdover::system("shop", |world| {
///     world.client("buyer", || async {
///         holdover::emit(format!("pays at {:?}", std::time::Instant::now()));
///     });
/// });
/// let outcome = shop.sweep().seeds(7..8).check_determinism().run();
/// assert!(outcome.divergences[0].to_string().starts_with("seed 7 gives another run each time"));
/// ```
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Divergence {
    /// The seed.
    pub seed: Seed,
    /// The first moment that differs; `None` if it did not differ again when it was looked
    /// for.
    pub first: Option<Difference>,
}

/// The first moment at which two runs differ.
///
/// ```
/// # let shop = holdover::system("shop", |world| {
/// #     world.client("buyer", || async {
/// #         holdover::emit("comes");
/// #         holdover::emit(format!("pays at {:?}", std::time::Instant::now()));
/// #     });
/// # });
/// // The buyer comes, and then pays at the time of the machine's clock.
/// let outcome = shop.sweep().seeds(7..8).check_determinism().run();
/// let first = outcome.divergences[0].first.as_ref().unwrap();
/// assert_eq!(first.same_before, 1);
/// assert!(first.one.as_ref().unwrap().to_string().contains("pays at"));
/// ```
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Difference {
    /// How many moments were the same before.
    pub same_before: usize,
    /// What happened in one run; `None` if it was over.
    pub one: Option<Moment>,
    /// What happened in the other.
    pub other: Option<Moment>,
}

impl Difference {
    /// Compares two runs moment by moment.
    ///
    /// ```
    /// # use holdover::random::Seed;
    /// # use holdover::run::run_with;
    /// # use holdover::sweep::Difference;
    /// # let shop = holdover::system("shop", |world| {
    /// #     world.client("buyer", || async {
    /// #         use rand_core::Rng as _;
    /// #         holdover::emit(holdover::world::random("price").next_u64());
    /// #     });
    /// # });
    /// # let sweep = shop.sweep();
    /// let trace = |seed| {
    ///     run_with(&sweep.system, &sweep.plan(seed), |world| world.record_trace()).unwrap().trace
    /// };
    /// assert_eq!(Difference::between(&trace(Seed(1)), &trace(Seed(1))), None);
    /// assert!(Difference::between(&trace(Seed(1)), &trace(Seed(2))).is_some());
    /// ```
    pub fn between(one: &[Moment], other: &[Moment]) -> Option<Self> {
        let same_before = one.iter().zip(other).take_while(|(one, other)| one == other).count();
        let (one, other) = (one.get(same_before), other.get(same_before));
        (one.is_some() || other.is_some()).then(|| Self {
            same_before,
            one: one.cloned(),
            other: other.cloned(),
        })
    }
}

impl Divergence {
    /// Runs a plan again and again until two runs differ.
    pub(super) fn locate(
        system: &AnySystem,
        plan: &Plan,
        prepare: impl Fn(&mut World) + Sync,
    ) -> Self {
        let traced = || {
            let run = || {
                run_with(system, plan, |world| {
                    world.record_trace();
                    prepare(world);
                })
            };
            machine::on_its_own(run).map(|run| run.trace).unwrap_or_default()
        };
        let one = traced();
        let first = (0..TRIES).find_map(|_| Difference::between(&one, &traced()));
        Self { seed: plan.seed, first }
    }
}

/// Whether two runs can be told apart.
pub(super) fn are_same(one: &Run, other: &Run) -> bool {
    one.digest == other.digest && one.finding == other.finding
}

impl fmt::Display for Divergence {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "seed {} gives another run each time", self.seed)?;
        match &self.first {
            None => write!(f, "; in {TRIES} more runs the difference did not show again"),
            Some(first) => write!(f, "; {first}"),
        }
    }
}

impl fmt::Display for Difference {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "the first difference, after {} equal moments, is at ", self.same_before)?;
        match (&self.one, &self.other) {
            (Some(one), Some(other)) => f.write_str(&one.difference(other)),
            (Some(only), None) | (None, Some(only)) => {
                write!(f, "{only}; the other time, nothing happened any more")
            }
            (None, None) => f.write_str("the end"),
        }
    }
}
