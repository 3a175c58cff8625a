//! Differential testing of the model checker against the simulator.
//!
//! Both run the same roles against the same invariants. The checker covers every interleaving of a
//! few operations; the simulator samples interleavings of many. A design that only the simulator
//! breaks reveals a gap in the checker's bounds. The reverse can be legitimate, and
//! [`Agreement::explained`] gives the reason.
//!
//! Cheap checks run first: small bounds, then a sweep. Only designs that pass both are explored
//! with the full portfolio, sharing one search among designs with identical steps.

use holdover::sweep::Failure;
use holdover_model::check::{self, Bounds, Judge, Scope, check};
use holdover_model::design::Design;
use holdover_model::invariant::InvariantId;
use holdover_model::parallel;
use holdover_reference::directed::{self, NotShown};
use proptest::strategy::ValueTree;

use super::explore::{Explored, explore};

/// The run limit for a design that the checker has already broken. The default mix finds half of the known bugs within
/// four runs.
const RUNS_IF_BROKEN_MAX: u64 = 300;

/// The budget for a comparison.
pub(super) struct Options<'a> {
    /// The number of runs that a design must pass.
    pub(super) runs: u64,
    /// The bounds for designs that pass the sweep. Designs that fail it always get the full
    /// portfolio.
    pub(super) scope: Scope,
    /// The number of designs checked in parallel.
    pub(super) threads: usize,
    /// Receives progress messages.
    pub(super) progress: &'a (dyn Fn(&str) + Sync),
}

impl Default for Options<'_> {
    fn default() -> Self {
        Self { runs: 1_500, scope: Scope::Portfolio, threads: parallel::cores(), progress: &|_| () }
    }
}

/// The combined verdict of the checker and the simulator.
#[derive(Clone, Debug)]
pub(super) enum Agreement {
    /// Neither finds a violation.
    Safe,
    /// Both find a violation.
    Broken,
    /// Only the checker finds a violation.
    CheckerOnly {
        /// The violated invariant.
        invariant: InvariantId,
        /// The bounds that contain the violation.
        within: Box<Bounds>,
        /// The reason that simulation did not reproduce it. Set by [`explained`](Self::explained).
        why_not: Option<NotShown>,
    },
    /// A simulated run fails, but the checker finds the design safe.
    WorldOnly(Box<Failure>),
    /// The checker found no violation, but a search was incomplete.
    NotExhausted,
}

impl Agreement {
    /// Tries to reproduce a checker-only violation from its counterexample. Returns `Broken` on
    /// success, and otherwise records the reason.
    pub(super) fn explained(self, design: &Design) -> Self {
        let Self::CheckerOnly { invariant, within, .. } = self else { return self };
        let options = check::Options { threads: 1, ..check::Options::default() };
        let verdict = check(design, std::slice::from_ref(&within), options);
        match directed::replay(design, &verdict, &mut |_| ()) {
            Ok(_) => Self::Broken,
            Err(why_not) => Self::CheckerOnly { invariant, within, why_not: Some(why_not) },
        }
    }
}

/// Checks and simulates each design.
pub(super) fn compare(
    designs: &[Design],
    judge: &Judge<'_>,
    options: &Options<'_>,
) -> Vec<Agreement> {
    let first = if let Scope::Own(_) = options.scope { &options.scope } else { &Scope::Small };
    let all: Vec<_> = designs.iter().collect();
    let mut explored = explore(&all, first, judge, options.threads, options.progress);

    (options.progress)("the world");
    let indexes: Vec<_> = (0..designs.len()).collect();
    let failures = parallel::map(options.threads, &indexes, |index| {
        let is_broken = matches!(explored[*index], Explored::Breaks { .. });
        let runs = if is_broken { options.runs.min(RUNS_IF_BROKEN_MAX) } else { options.runs };
        holdover_reference::sweep(designs[*index].clone()).runs(runs).jobs(1).first_failure()
    });

    let is_wanted = |index: &usize| options.scope == Scope::Portfolio || failures[*index].is_some();
    for scope in [Scope::Small, Scope::Portfolio].iter().filter(|scope| *scope != first) {
        let is_open = |index: &usize| !matches!(explored[*index], Explored::Breaks { .. });
        let open: Vec<_> = indexes.iter().copied().filter(is_open).filter(is_wanted).collect();
        let left: Vec<_> = open.iter().map(|index| &designs[*index]).collect();
        let found = explore(&left, scope, judge, options.threads, options.progress);
        open.into_iter().zip(found).for_each(|(index, found)| explored[index] = found);
    }

    let both = explored.into_iter().zip(failures);
    both.map(|(explored, failure)| match (explored, failure) {
        (Explored::Holds, None) => Agreement::Safe,
        (Explored::Holds, Some(failure)) => Agreement::WorldOnly(Box::new(failure)),
        (Explored::Breaks { .. }, Some(_)) => Agreement::Broken,
        (Explored::Breaks { invariant, within }, None) => {
            Agreement::CheckerOnly { invariant, within: Box::new(within), why_not: None }
        }
        (Explored::NotExhausted, _) => Agreement::NotExhausted,
    })
    .collect()
}

/// Shrinks a design that only the simulator breaks. Returns `None` if the initial design is not
/// such a case.
pub(super) fn smallest(
    mut design: impl ValueTree<Value = Design>,
    judge: &Judge<'_>,
    runs: u64,
) -> Option<(Design, Failure)> {
    let options = Options { runs, scope: Scope::Small, ..Options::default() };
    let mut smallest = None;
    loop {
        let current = design.current();
        let found = compare(std::slice::from_ref(&current), judge, &options).pop();
        let can_continue = if let Some(Agreement::WorldOnly(failure)) = found {
            smallest = Some((current, *failure));
            design.simplify()
        } else {
            design.complicate()
        };
        if !can_continue {
            return smallest;
        }
    }
}
