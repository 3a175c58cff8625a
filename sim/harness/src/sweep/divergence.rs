//! Detection of nondeterminism by comparing two runs of one plan.
//!
//! The engine depends only on the seed, so a difference comes from the code under test: hash map
//! order, a real clock, real randomness or another thread. These vary even within one process, so a
//! second run exposes any that affect behaviour.

use std::fmt;

use crate::plan::Plan;
use crate::random::Seed;
use crate::run::{Run, run_with};
use crate::system::AnySystem;
use crate::world::{Moment, World, machine};

/// The most reruns used to reproduce an intermittent difference.
const TRIES: usize = 8;

/// A seed whose runs differ.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Divergence {
    /// The seed.
    pub seed: Seed,
    /// The first difference; `None` if it could not be reproduced.
    pub first: Option<Difference>,
}

/// The first moment at which two runs differ.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Difference {
    /// The number of identical moments before it.
    pub same_before: usize,
    /// The moment in the first run; `None` if that run had ended.
    pub one: Option<Moment>,
    /// The moment in the second run; `None` if that run had ended.
    pub other: Option<Moment>,
}

impl Difference {
    /// Compares two runs moment by moment.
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
    /// Reruns a plan until two runs differ. The first one uses no boot images.
    pub(super) fn locate(
        system: &AnySystem,
        plan: &Plan,
        prepare: impl Fn(&mut World) + Sync,
    ) -> Self {
        let traced = |system: &AnySystem| {
            let run = || {
                run_with(system, plan, |world| {
                    world.record_trace();
                    prepare(world);
                })
            };
            machine::on_its_own(run).map(|run| run.trace).unwrap_or_default()
        };
        let one = traced(&system.uncached());
        let first = (0..TRIES).find_map(|_| Difference::between(&one, &traced(system)));
        Self { seed: plan.seed, first }
    }
}

/// A sentence for the report of a divergence that boot images may have caused.
pub(crate) fn advice(system: &AnySystem) -> Option<String> {
    system.has_restored().then(|| {
        let switch = system.boot_images_switch();
        format!("Only one of the runs could use boot images; to rule them out, use {switch}")
    })
}

/// Whether two runs have the same digest and finding.
pub(super) fn are_same(one: &Run, other: &Run) -> bool {
    one.digest == other.digest && one.finding == other.finding
}

impl fmt::Display for Divergence {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "seed {} is nondeterministic", self.seed)?;
        match &self.first {
            None => write!(f, "; the difference did not recur in {TRIES} more runs"),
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
                write!(f, "{only}; the other run had ended")
            }
            (None, None) => f.write_str("the end"),
        }
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn the_first_difference_is_located() {
        let shop = crate::system("shop", |world| {
            world.client("buyer", || async {
                holdover_engine::emit("comes");
                holdover_engine::emit(format!("pays at {:?}", std::time::Instant::now()));
            });
        });
        // The buyer comes, and then pays at the time of the machine's clock.
        let outcome = shop.sweep().seeds(7..8).check_determinism().run();
        let first = outcome.divergences[0].first.as_ref().unwrap();
        assert_eq!(first.same_before, 1);
        assert!(first.one.as_ref().unwrap().to_string().contains("pays at"));
    }
}
