//! Checks many designs together, smallest bounds first, and skips those that are already broken.

use std::sync::atomic::{AtomicBool, Ordering};

use holdover_model::check::{Bounds, Judge, Judged, Scope, deep_portfolio};
use holdover_model::design::Design;
use holdover_model::invariant::InvariantId;
use holdover_model::parallel;

/// The checker's verdict on a design.
#[derive(Clone, Debug)]
pub(super) enum Explored {
    Holds,
    Breaks {
        invariant: InvariantId,
        /// The first bounds in which the violation was found.
        within: Bounds,
    },
    NotExhausted,
}

/// Explores designs within a scope, one bound per thread. The searches within one bound share their results.
pub(super) fn explore(
    designs: &[&Design],
    scope: &Scope,
    judge: &Judge<'_>,
    threads: usize,
    progress: &(dyn Fn(&str) + Sync),
) -> Vec<Explored> {
    let scopes: Vec<_> = designs.iter().map(|design| scope.bounds(design)).collect();
    let mut all: Vec<&Bounds> = Vec::new();
    for bounds in scopes.iter().flatten() {
        if !all.contains(&bounds) {
            all.push(bounds);
        }
    }
    // The deep bounds are by far the largest, so they run last.
    let deep = deep_portfolio();
    all.sort_by_key(|bounds| deep.contains(bounds));

    let broken: Vec<_> = designs.iter().map(|_| AtomicBool::new(false)).collect();
    let judged = parallel::map(threads, &all, |bounds| {
        let is_open = |index: &usize| {
            !broken[*index].load(Ordering::Relaxed) && scopes[*index].contains(bounds)
        };
        let open: Vec<_> = (0..designs.len()).filter(is_open).collect();
        if !open.is_empty() {
            progress(&format!("{} designs within {bounds}", open.len()));
        }
        let each: Vec<_> = open.iter().map(|index| designs[*index]).collect();
        let judged = judge.each_within(&each, bounds);
        for (index, judged) in open.iter().zip(&judged) {
            if matches!(judged, Judged::Breaks(_)) {
                broken[*index].store(true, Ordering::Relaxed);
            }
        }
        open.into_iter().zip(judged).collect::<Vec<_>>()
    });

    let mut explored = vec![Explored::Holds; designs.len()];
    for (bounds, judged) in all.into_iter().zip(judged) {
        for (index, judged) in judged {
            match (judged, &explored[index]) {
                (Judged::Holds { .. }, _) | (_, Explored::Breaks { .. }) => {}
                (Judged::Breaks(found), _) => {
                    let (invariant, within) = (found.violation.invariant, bounds.clone());
                    explored[index] = Explored::Breaks { invariant, within };
                }
                (Judged::NotExhausted, _) => explored[index] = Explored::NotExhausted,
            }
        }
    }
    explored
}
