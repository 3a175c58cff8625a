//! Checks of every named design against its expected verdict.

mod strategy;

use std::sync::atomic::AtomicBool;

use holdover_model::check::{Judgement, Options, Verdict, check, small_portfolio};
use holdover_model::design::{Design, NAMED};
use holdover_model::invariant::InvariantId;
use holdover_model::parallel;
use serde::Serialize;

pub use strategy::{any_design, random_design};

/// One design's actual and expected verdict.
#[derive(Clone, PartialEq, Debug, Serialize)]
pub struct Specimen {
    /// The name of the design.
    pub design: String,
    /// The expected violations, starting with that of the shortest counterexample. Empty for a safe
    /// design.
    pub expected: Vec<InvariantId>,
    /// The invariant that broke first, `safe`, or `not-exhausted`.
    pub found: String,
    /// Whether the verdict is the expected one.
    pub agrees: bool,
    /// The length of the shortest counterexample.
    pub counterexample_steps: Option<usize>,
    /// The number of distinct states explored.
    pub unique_states: u64,
    /// The duration of the check.
    pub seconds: f64,
}

impl Specimen {
    /// Compares `verdict` with the design's expectation.
    pub fn new(design: &Design, verdict: &Verdict) -> Self {
        let found = match verdict.invariant() {
            Some(invariant) => invariant.as_str(),
            None => verdict.verdict.as_str(),
        };
        let agrees = verdict.invariant() == design.expect.first().copied()
            && verdict.verdict != Judgement::NotExhausted;
        Self {
            design: design.name.clone(),
            expected: design.expect.clone(),
            found: found.to_owned(),
            agrees,
            counterexample_steps: verdict.counterexample.as_ref().map(|found| found.steps.len()),
            unique_states: verdict.unique_states(),
            seconds: verdict.seconds(),
        }
    }
}

/// Checks every named design within its [small bounds](small_portfolio), in parallel and in name
/// order.
///
/// Calls `seen` as each design finishes. Once `stop` is set, the remaining designs are reported as
/// not exhausted.
pub fn check_all(
    threads: usize,
    stop: Option<&AtomicBool>,
    seen: &(dyn Fn(&Specimen) + Sync),
) -> Vec<Specimen> {
    let names: Vec<_> = NAMED.iter().map(|(name, _)| *name).collect();
    check_each(&names, threads, stop, seen)
}

/// Like [`check_all`], for the given designs.
///
/// # Panics
///
/// Panics if a name is unknown.
pub fn check_each(
    names: &[&str],
    threads: usize,
    stop: Option<&AtomicBool>,
    seen: &(dyn Fn(&Specimen) + Sync),
) -> Vec<Specimen> {
    parallel::map(threads, names, |name| {
        let design = Design::named(name).expect("a named design is well formed");
        let options = Options { threads: 1, stop, ..Options::default() };
        let verdict = check(&design, &small_portfolio(&design), options);
        let specimen = Specimen::new(&design, &verdict);
        seen(&specimen);
        specimen
    })
}

#[cfg(test)]
mod tests {
    use holdover_model::check::{Bounds, Budget};

    use super::*;

    fn specimen(name: &str, bounds: &Bounds, expect: &[InvariantId]) -> Specimen {
        let design = Design { expect: expect.to_vec(), ..Design::named(name).unwrap() };
        Specimen::new(&design, &check(&design, std::slice::from_ref(bounds), Options::default()))
    }

    #[test]
    fn only_the_expected_verdict_agrees() {
        let quiet = Bounds { operations: 1, ..Bounds::default() };
        let takeover = quiet.clone().with(Budget::Takeovers, 1);
        let stale = InvariantId::NoStaleEffect;

        let broken = specimen("highest-seen", &takeover, &[stale]);
        assert!(broken.agrees && broken.found == "no-stale-effect", "{broken:?}");
        assert!(broken.counterexample_steps.unwrap() > 5);
        let other = specimen("highest-seen", &takeover, &[InvariantId::EpochMonotonic]);
        assert!(!other.agrees, "another invariant broke: {other:?}");
        assert!(!specimen("highest-seen", &takeover, &[]).agrees, "it was expected to be safe");

        let safe = specimen("highest-seen", &quiet, &[]);
        assert!(safe.agrees && safe.found == "safe", "{safe:?}");
        assert!(!specimen("highest-seen", &quiet, &[stale]).agrees, "nothing was found");
    }
}
