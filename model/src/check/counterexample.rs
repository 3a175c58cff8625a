//! Reconstruction of a counterexample from a path of state fingerprints.

use std::fmt;

use crate::check::action::Action;
use crate::check::cache::SpaceCache;
use crate::check::in_flight::{Happening, InFlight, Post};
use crate::check::livelock::Livelock;
use crate::check::moment::{Moment, moment};
use crate::check::refutation::Refutation;
use crate::check::settle::SettlingStates;
use crate::check::space::Space;
use crate::check::successors::Successors;
use crate::design::setting::SettingId;
use crate::invariant::Violation;

/// A run that violates an invariant.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Counterexample {
    /// The steps in order. The last one violates the invariant.
    pub steps: Vec<Moment>,
    /// The violated invariant and an explanation.
    pub violation: Violation,
    /// Undelivered messages, including those discarded as irrelevant.
    pub under_way: Vec<Post>,
    /// For a livelock, the index of the first step of the cycle.
    pub repeats_from: Option<usize>,
    /// The schedule, in a form that can be replayed against other designs.
    pub(crate) refutation: Refutation,
}

impl Counterexample {
    /// The messages that were delivered or lost, with repeats, and then the undelivered ones.
    #[doc(hidden)]
    pub fn posts(&self) -> impl Iterator<Item = &Post> {
        let moved = self.steps.iter().filter_map(|step| match &step.happening {
            Happening::Delivery { post, .. } | Happening::Loss(post) => Some(post),
            _ => None,
        });
        moved.chain(&self.under_way)
    }

    /// Appends a livelock cycle to this run.
    pub(crate) fn with_cycle(mut self, livelock: Livelock) -> Self {
        self.repeats_from = Some(self.steps.len() + livelock.repeats_from);
        self.steps.extend(livelock.steps);
        self.violation.explanation.push_str(
            "; this is a livelock that persists although every message arrives and every timer \
             fires",
        );
        self
    }
}

impl fmt::Display for Counterexample {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let width = self.steps.iter().map(|step| step.actor.len()).max().unwrap_or(0);
        for (index, step) in self.steps.iter().enumerate() {
            if self.repeats_from == Some(index) {
                writeln!(f, "      {:width$}  the following steps repeat forever:", "")?;
            }
            writeln!(f, "{:>4}  {:width$}  {}", index + 1, step.actor, step.action)?;
            for event in &step.events {
                writeln!(f, "      {:width$}    * {event}", "")?;
            }
        }
        write!(f, "      {:width$}  => {}", "", self.violation)
    }
}

/// Replays a path of fingerprints from the initial state, and appends the violating step. A
/// deadlock has no such step.
pub(crate) fn follow(space: &Space, path: &[u64]) -> Counterexample {
    let mut cache = SpaceCache::new(space);
    let mut successors = Successors::default();
    let mut steps = Vec::new();
    let mut state = match cache.initial() {
        Ok(state) => state,
        Err(violation) => {
            let refutation = Refutation::new(&space.system, &steps, None);
            return Counterexample {
                steps,
                violation: *violation,
                under_way: Vec::new(),
                repeats_from: None,
                refutation,
            };
        }
    };
    let mut in_flight = InFlight::default();
    in_flight.send(space, &state[space.head()..], None);
    for next in &path[1..] {
        cache.expand_reduced(&state, &mut successors);
        let chosen: Vec<_> = successors
            .iter()
            .filter_map(|(action, successor)| Some((action, successor?.to_vec())))
            .collect();
        let (merged_steps, last) = chosen
            .into_iter()
            .find_map(|(action, successor)| {
                let merged_steps = merged_steps(&mut cache, action, successor)?;
                (cache.fingerprint(&merged_steps.1) == *next).then_some(merged_steps)
            })
            .expect("each state on the path is a successor of the last");
        for (action, reached) in merged_steps {
            let step = moment(&mut cache, &mut in_flight, &state, action, steps.len());
            steps.push(step);
            state = reached;
        }
        assert_eq!(state, last);
    }
    cache.expand_reduced(&state, &mut successors);
    let broken = find_violation(&mut cache, &in_flight, &successors, &state, &mut steps);
    let deadlock_settings = broken.is_none().then(|| {
        let is_deadlocked = !SettlingStates::new().settles(&mut cache, &state);
        // If this check does not reproduce the deadlock, any setting may be involved.
        if is_deadlocked { cache.asked } else { SettingId::all().collect() }
    });
    let violation = broken.unwrap_or_else(|| {
        *space.monitor_of(&state).finish().expect_err("a deadlocked state is not settled")
    });
    let refutation = Refutation::new(&space.system, &steps, deadlock_settings);
    Counterexample {
        steps,
        violation,
        under_way: in_flight.into_posts(),
        repeats_from: None,
        refutation,
    }
}

/// Actions, each with the state after it.
type MergedSteps = Vec<(Action, Vec<u32>)>;

/// Returns a step and the eager steps that follow it, or `None` if they violate an invariant.
fn merged_steps(
    cache: &mut SpaceCache<'_>,
    action: Action,
    state: Vec<u32>,
) -> Option<(MergedSteps, Vec<u32>)> {
    let mut successors = Successors::default();
    let mut merged_steps = vec![(action, state.clone())];
    let mut last = state;
    while cache.space.reductions.partial_order && cache.eager_step(&last, &mut successors) {
        let (action, next) = successors.iter().next().expect("an eager step has one successor");
        last = next?.to_vec();
        merged_steps.push((action, last.clone()));
    }
    Some((merged_steps, last))
}

/// Appends the steps from `state` to a safety violation. Returns `None` if there is none, which
/// means that the state is deadlocked.
fn find_violation(
    cache: &mut SpaceCache<'_>,
    in_flight: &InFlight,
    successors: &Successors,
    state: &[u32],
    steps: &mut Vec<Moment>,
) -> Option<Violation> {
    let space = cache.space;
    let mut monitor = space.monitor_of(state).as_ref().clone();
    let mut ahead = Successors::default();
    for (action, successor) in successors.iter() {
        let before = steps.len();
        let mut in_flight = in_flight.clone();
        let step = moment(cache, &mut in_flight, state, action, before);
        steps.push(step);
        let Some(successor) = successor else {
            let step = &steps[before];
            return space.system.observe(&mut monitor, &step.events);
        };
        let mut current = successor.to_vec();
        while space.reductions.partial_order && cache.eager_step(&current, &mut ahead) {
            let (action, next) = ahead.iter().next().expect("an eager step has one successor");
            let step = moment(cache, &mut in_flight, &current, action, steps.len());
            steps.push(step);
            let Some(next) = next else {
                let mut monitor = space.monitor_of(&current).as_ref().clone();
                let events = &steps.last().expect("a step was just pushed").events;
                return space.system.observe(&mut monitor, events);
            };
            current = next.to_vec();
        }
        steps.truncate(before);
    }
    None
}
