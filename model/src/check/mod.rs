//! A bounded, explicit-state model checker for designs.
//!
//! The checker runs the same [roles](crate::role) as the simulator, but explores every choice that
//! the simulator samples: which message is delivered next, whether a timer fires before a response
//! arrives, and when a worker is suspected or crashes. The search is breadth-first, so it reports a
//! shortest counterexample.
//!
//! ```
//! use holdover_model::check::{Bounds, Budget, Judgement, Options, check};
//! use holdover_model::design::Design;
//!
//! let design = Design::named("highest-seen")?;
//! let bounds = Bounds::default().with(Budget::Takeovers, 1);
//! let verdict = check(&design, &[bounds], Options::default());
//! assert_eq!(verdict.verdict, Judgement::Violated);
//! println!("{verdict}");
//! # Ok::<(), holdover_model::design::DesignError>(())
//! ```
//!
//! # Implementation
//!
//! | Modules | Purpose |
//! | --- | --- |
//! | `system` | The participants and their steps, on plain values |
//! | `space`, `cache` | Interned values, and each thread's cache of results |
//! | `step`, `transition` | One role's step, and its effect on the global state |
//! | `reduction`, `expand` | The transitions that can be skipped, and the remaining successors |
//! | `search`, `settle`, `livelock` | Safety and liveness searches |
//! | `rules`, `rule_verdict` | Repeated searches that give each invariant its own verdict |
//! | `deployment`, `rollout` | Two designs side by side, and the safe orders of switching |
//! | `counterexample`, `refutation`, `graph` | The failing run, the other designs that it refutes, and its alternatives |

pub mod bounds;
pub mod component;
pub mod rollout;
pub mod system;

mod action;
mod assumptions;
mod cache;
mod counterexample;
mod deployment;
mod expand;
mod facts;
mod graph;
mod in_flight;
mod intern;
mod judge;
mod kind;
mod livelock;
mod moment;
mod neighbour;
mod reduction;
mod refutation;
mod rule_set;
mod rule_verdict;
mod rules;
mod search;
mod settle;
mod shape;
mod space;
mod step;
mod successors;
mod transition;
mod verdict;
mod visited;

use std::sync::atomic::AtomicBool;
use std::time::Instant;

pub use assumptions::Assumptions;
pub use bounds::{
    Bounds, Budget, Budgets, Consents, Scope, deep_portfolio, portfolio, small_portfolio,
};
pub use counterexample::Counterexample;
pub use graph::{Graph, Outlook, State, Step};
pub use in_flight::{Happening, Post};
pub use judge::{Judge, Judged};
pub use livelock::Settling;
pub use moment::Moment;
pub use reduction::premises::Reductions;
pub use rule_verdict::{Failure, RuleStatus, RuleVerdict, RuleVerdicts, Unchecked};
pub use rules::{RuleOptions, check_rules, is_claimed};
pub use search::Progress;
pub use verdict::{BoundReport, Judgement, Verdict};

use crate::design::Design;
use crate::design::setting::SettingSet;
use crate::invariant::InvariantId;
use crate::parallel;
use cache::SpaceCache;
use livelock::Livelock;
use reduction::premises::ReductionSet;
use rule_set::RuleSet;
use search::{Deadlocks, End, Found, Limits, search, search_with_cache};
use space::Space;
use system::System;

/// The default memory limit of a search.
pub const DEFAULT_MEMORY_MIB: usize = 4096;

/// Options for [`check`].
pub struct Options<'a> {
    /// The number of search threads.
    pub threads: usize,
    /// The memory limit. A search that exceeds it ends with [`Judgement::NotExhausted`].
    pub memory_mib_max: usize,
    /// The state-space reductions to apply.
    pub reductions: Reductions,
    /// Assumptions that exclude some behaviour.
    pub assumptions: Assumptions,
    /// Whether to check that every operation can still complete from every state.
    pub checks_settling: bool,
    /// Whether to check that every operation completes in every fair run. This applies to bounds
    /// with one operation and one attempt, whose states are then continued with unlimited retries.
    pub checks_livelocks: bool,
    /// Whether to keep exploring non-violating states after a violation, to compare state counts.
    pub explores_past_violations: bool,
    /// Set this flag to stop the search. Unfinished bounds are reported as not exhausted.
    pub stop: Option<&'a AtomicBool>,
    /// A callback for periodic progress reports.
    pub progress: Option<&'a mut dyn FnMut(Progress<'_>)>,
}

impl Default for Options<'_> {
    fn default() -> Self {
        Self {
            threads: parallel::cores(),
            memory_mib_max: DEFAULT_MEMORY_MIB,
            reductions: Reductions::all(),
            assumptions: Assumptions::none(),
            checks_settling: true,
            checks_livelocks: true,
            explores_past_violations: false,
            stop: None,
            progress: None,
        }
    }
}

/// Explores every interleaving within each of `bounds` in order, stopping at the first violation.
pub fn check(design: &Design, bounds: &[Bounds], mut options: Options<'_>) -> Verdict {
    let mut verdict = Verdict::new(&design.name, options.reductions, options.assumptions);
    for bounds in bounds {
        let query = Query {
            settings_to_test: verdict.not_exercised(),
            ..Query::new(design, bounds, options.reductions)
        };
        let Explored { report, counterexample, .. } = explore(query, &mut options, &mut |_| ());
        verdict.add(report, counterexample);
        if verdict.verdict == Judgement::Violated {
            break;
        }
    }
    verdict
}

/// The subject of one search.
#[derive(Clone)]
pub(crate) struct Query {
    system: System,
    /// The reductions, which must be sound for the system.
    reduction_set: ReductionSet,
    /// The settings to test for an effect on any step, if there is no violation.
    settings_to_test: SettingSet,
    /// The number of states after which the search ends as not exhausted.
    states_max: Option<u64>,
}

impl Query {
    fn new(design: &Design, bounds: &Bounds, reductions: Reductions) -> Self {
        Self {
            system: System::new(design, bounds),
            reduction_set: ReductionSet::of(design, bounds, reductions),
            settings_to_test: SettingSet::default(),
            states_max: None,
        }
    }
}

/// The result of one search.
pub(crate) struct Explored {
    report: BoundReport,
    counterexample: Option<Counterexample>,
    /// The invariants that checked an event.
    checked: RuleSet,
}

/// Explores one bound. A single-threaded search without a violation passes every step to `examine`.
pub(crate) fn explore(
    query: Query,
    options: &mut Options<'_>,
    examine: &mut dyn FnMut(&SpaceCache<'_>),
) -> Explored {
    let began = Instant::now();
    let Query { system, mut reduction_set, settings_to_test, states_max } = query;
    // On ordered links, an eager delivery could overtake earlier messages, or block later ones.
    reduction_set.reductions.partial_order &= !options.assumptions.ordered_links;
    let bounds = system.bounds();
    let checks_livelocks = options.checks_livelocks && livelock::applies_to(bounds);
    let checks_settling =
        options.checks_settling && system.watched.contains(InvariantId::EveryOperationSettles);
    let limits = Limits {
        threads: options.threads.max(1),
        memory_bytes_max: options.memory_mib_max.saturating_mul(1 << 20),
        depth_max: None,
        states_max,
        deadlocks: if checks_settling { Deadlocks::Any } else { Deadlocks::Ignored },
        checks_livelocks,
        explores_past_violations: options.explores_past_violations,
        settings_to_test,
        stop: options.stop,
    };
    let mut silent = |_: Progress<'_>| ();
    let (space, found) = loop {
        let progress = options.progress.as_deref_mut().unwrap_or(&mut silent);
        let space = Space::with_reductions(system.clone(), reduction_set, options.assumptions);
        let mut cache = SpaceCache::new(&space);
        let found = search_with_cache(&mut cache, limits, progress);
        if found.end == End::Exhausted && limits.threads == 1 {
            examine(&cache);
        }
        drop(cache);
        if found.end != End::Asymmetric {
            break (space, found);
        }
        reduction_set.reductions.symmetry = false;
    };
    let counterexample = match &found.end {
        End::Violated(path) | End::Deadlocked(path) => {
            // The path can depend on thread scheduling. Partial-order reduction can hide a shorter
            // violation, and deferred checks an earlier deadlock. A second search fixes all three.
            let first = counterexample::follow(&space, path);
            let is_deadlock = matches!(found.end, End::Deadlocked(_));
            let mut reduction_set = reduction_set;
            reduction_set.reductions.partial_order &= is_deadlock;
            let limits = Limits {
                threads: 1,
                depth_max: Some(first.steps.len()),
                states_max: None,
                deadlocks: if is_deadlock { Deadlocks::Nearest } else { Deadlocks::Ignored },
                checks_livelocks: false,
                explores_past_violations: false,
                settings_to_test: SettingSet::default(),
                ..limits
            };
            let again = Space::with_reductions(system.clone(), reduction_set, options.assumptions);
            let progress = options.progress.as_deref_mut().unwrap_or(&mut silent);
            Some(match search(&again, limits, progress).end {
                End::Violated(path) | End::Deadlocked(path) => {
                    counterexample::follow(&again, &path)
                }
                _ => first,
            })
        }
        End::Livelocked(path, livelock) => {
            let prefix = counterexample::follow(&space, path);
            Some(prefix.with_cycle(Livelock::clone(livelock)))
        }
        _ => None,
    };
    let Found { end, unique_states, generated_states, depth, peak_bytes, .. } = found;
    #[expect(clippy::cast_precision_loss, reason = "only for display")]
    let peak_memory_mib = peak_bytes as f64 / f64::from(1 << 20);
    let report = BoundReport {
        bounds: bounds.clone(),
        unique_states,
        generated_states,
        depth,
        seconds: began.elapsed().as_secs_f64(),
        peak_memory_mib,
        exhausted: match end {
            End::Exhausted | End::Deadlocked(_) | End::Livelocked(..) => !found.is_cut_short,
            End::Violated(_) => limits.explores_past_violations,
            End::Stopped | End::Asymmetric => false,
        },
        symmetric: reduction_set.reductions.symmetry,
        settling: found.settling,
        asked: found.asked,
        exercised: found.exercised,
    };
    Explored { report, counterexample, checked: found.checked }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::check::action::Action;
    use crate::check::successors::Successors;

    /// The only successor of `state` by a matching action.
    fn after(
        cache: &mut SpaceCache<'_>,
        state: &[u32],
        predicate: impl Fn(Action) -> bool,
    ) -> Vec<u32> {
        let mut successors = Successors::default();
        cache.expand(state, &mut successors);
        let mut matching = successors.iter().filter(|(action, _)| predicate(*action));
        let (_, next) = matching.next().expect("the action is enabled");
        assert!(matching.next().is_none(), "several actions match");
        next.expect("no invariant is violated").to_vec()
    }

    #[test]
    fn deferred_checks_find_a_deadlock_wherever_checking_every_state_does() {
        let one = Bounds { operations: 1, ..Bounds::default() };
        let mut deadlocks_found = 0;
        for name in ["push-before-ready", "renewal-thread", "grant-nobody-waits-for"] {
            let design = Design::named(name).unwrap();
            for fault in [Budget::StuckJobs, Budget::LossesForGood, Budget::Takeovers] {
                let system = System::new(&design, &one.clone().with(fault, 1));
                let has_deadlock = |deadlocks, depth_max| {
                    let space = Space::new(system.clone(), Reductions::all(), Assumptions::none());
                    let limits = Limits {
                        threads: 1,
                        memory_bytes_max: usize::MAX,
                        depth_max,
                        states_max: None,
                        deadlocks,
                        checks_livelocks: false,
                        explores_past_violations: false,
                        settings_to_test: SettingSet::default(),
                        stop: None,
                    };
                    match search(&space, limits, &mut |_| ()).end {
                        End::Deadlocked(path) => Some(path.len() - 1),
                        _ => None,
                    }
                };
                let nearest = has_deadlock(Deadlocks::Nearest, None);
                // The search also ends at that depth, before the states that it defers to.
                let deferred = has_deadlock(Deadlocks::Any, nearest);
                assert_eq!(deferred.is_some(), nearest.is_some(), "{name} with {fault:?}");
                deadlocks_found += usize::from(nearest.is_some());
            }
        }
        assert!(deadlocks_found > 0);
    }

    /// An agent sends a read and crashes. It would ignore the response until it starts again.
    #[test]
    fn unawaited_replies_are_dropped_only_under_the_assumption() {
        let bounds = Bounds { operations: 1, ..Bounds::default() }.with(Budget::AgentCrashes, 1);
        for vanishes in [false, true] {
            let assumptions =
                Assumptions { unawaited_replies_vanish: vanishes, ..Assumptions::none() };
            let system = System::new(&Design::default(), &bounds);
            let space = Space::new(system, Reductions::none(), assumptions);
            let mut cache = SpaceCache::new(&space);
            let mut state = cache.initial().unwrap();
            state = after(&mut cache, &state, |action| matches!(action, Action::Signal(0, _)));
            state = after(&mut cache, &state, |action| matches!(action, Action::Crash(0)));
            state = after(&mut cache, &state, |action| matches!(action, Action::Deliver(_)));
            let replies = state.len() - space.head();
            assert_eq!(replies, usize::from(!vanishes));
        }
    }
}
