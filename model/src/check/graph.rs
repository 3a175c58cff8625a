//! The state graph of a search, for drawing.
//!
//! The graph comes from a second exploration without symmetry or partial-order reduction, so that
//! readers see every step and each operation keeps its name. It can therefore have more states than
//! the verdict reports.

use std::collections::BTreeMap;

use crate::check::action::Action;
use crate::check::bounds::Bounds;
use crate::check::cache::SpaceCache;
use crate::check::counterexample::Counterexample;
use crate::check::in_flight::InFlight;
use crate::check::moment::moment;
use crate::check::reduction::premises::ReductionSet;
use crate::check::rule_set::RuleSet;
use crate::check::space::Space;
use crate::check::successors::Successors;
use crate::check::system::System;
use crate::check::verdict::Verdict;
use crate::check::{Assumptions, Reductions};
use crate::design::Design;
use crate::event::Event;
use crate::invariant::Violation;

/// States, and the steps between them.
///
/// ```
/// use holdover_model::check::{Bounds, Graph, Options, check};
/// use holdover_model::design::Design;
///
/// let (design, bounds) = (Design::default(), Bounds { operations: 1, ..Bounds::default() });
/// let verdict = check(&design, &[bounds], Options::default());
/// let graph = Graph::of(&design, &verdict, 300).expect("the graph fits the limit");
/// assert!(graph.is_whole);
/// assert_eq!(graph.steps[0].to_string(), "agent-1 begins");
/// ```
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Graph {
    /// The bounds that were explored.
    pub bounds: Bounds,
    /// Whether the graph contains every explored state. Otherwise it contains the counterexample
    /// and the alternatives to each of its steps.
    pub is_whole: bool,
    /// The states, starting with the initial one.
    pub states: Vec<State>,
    /// The steps from state to state.
    pub steps: Vec<Step>,
}

/// A state.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct State {
    /// The number of steps from the initial state.
    pub depth: usize,
    /// The kind of successors that it has.
    pub outlook: Outlook,
}

/// The kind of successors that a state has.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Outlook {
    /// It has outgoing steps.
    Steps,
    /// It is terminal.
    Nothing,
    /// Its successors were not explored.
    Unknown,
    /// The step into this state violated an invariant.
    Broken(Violation),
    /// Liveness is violated from this state.
    Stuck(Violation),
}

/// A step from one state to another.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Step {
    /// The index of the source state.
    pub from: usize,
    /// The index of the target state.
    pub to: usize,
    /// The acting role, or `clock` when time advances.
    pub actor: String,
    /// A description of the step.
    pub action: String,
    /// The events that it emits.
    pub events: Vec<Event>,
    /// Whether the counterexample takes it.
    pub is_taken: bool,
}

impl std::fmt::Display for Step {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{} {}", self.actor, self.action)
    }
}

impl Graph {
    /// Builds the graph of the bound with the violation, or else of the first bound. The graph is
    /// complete if it fits the state limit. Returns `None` if it does not fit and there is no
    /// counterexample.
    pub fn of(design: &Design, verdict: &Verdict, states_max: usize) -> Option<Self> {
        let found = verdict.counterexample.as_ref();
        let report = if found.is_some() { verdict.bounds.last() } else { verdict.bounds.first() };
        let bounds = &report?.bounds;
        let watched = found.map_or_else(RuleSet::all, |found| found.refutation.watched);
        let space = space(
            System::new(design, bounds).watching(watched),
            verdict.reductions,
            verdict.assumptions,
        );
        let mut explorer = Explorer::new(&space)?;
        let is_whole = explorer.explore(states_max);
        if !is_whole {
            explorer = Explorer::new(&space)?;
        }
        match found {
            Some(found) => explorer.follow(found),
            None if !is_whole => return None,
            None => {}
        }
        if !is_whole {
            explorer.look_ahead();
        }
        let Explorer { states, steps, .. } = explorer;
        Some(Self { bounds: bounds.clone(), is_whole, states, steps })
    }

    /// Returns `true` if `step` leads one level deeper, rather than to a state that has a shorter
    /// path.
    pub fn leads_down(&self, step: &Step) -> bool {
        self.states[step.to].depth == self.states[step.from].depth + 1
    }

    /// Returns the number of states reached without a violation.
    pub fn states_unbroken(&self) -> usize {
        self.states.iter().filter(|state| !matches!(state.outlook, Outlook::Broken(_))).count()
    }
}

fn space(system: System, reductions: Reductions, assumptions: Assumptions) -> Space {
    let readable = Reductions { symmetry: false, partial_order: false, ..reductions };
    let reduction_set = ReductionSet::of(system.design(), system.bounds(), readable);
    Space::with_reductions(system, reduction_set, assumptions)
}

struct Explorer<'a> {
    cache: SpaceCache<'a>,
    indices: BTreeMap<Vec<u32>, usize>,
    /// The packed form of each state. Empty for states outside the search.
    packed: Vec<Vec<u32>>,
    states: Vec<State>,
    steps: Vec<Step>,
    /// The search's action for each step.
    actions: Vec<Option<Action>>,
}

impl<'a> Explorer<'a> {
    /// Returns `None` if the initial state violates an invariant.
    fn new(space: &'a Space) -> Option<Self> {
        let mut cache = SpaceCache::new(space);
        let initial = cache.initial().ok()?;
        let mut explorer = Self {
            cache,
            indices: BTreeMap::new(),
            packed: Vec::new(),
            states: Vec::new(),
            steps: Vec::new(),
            actions: Vec::new(),
        };
        explorer.intern(initial, 0);
        Some(explorer)
    }

    /// Explores breadth first, to the end of the first level with a violation. Returns `false` if
    /// that exceeds `states_max`.
    fn explore(&mut self, states_max: usize) -> bool {
        let mut index = 0;
        let mut depth_max = usize::MAX;
        while index < self.states.len() && self.states[index].depth <= depth_max {
            if self.states.len() > states_max {
                return false;
            }
            for step in self.expand(index) {
                if matches!(self.states[self.steps[step].to].outlook, Outlook::Broken(_)) {
                    depth_max = self.states[index].depth;
                }
            }
            index += 1;
        }
        self.states.len() <= states_max
    }

    /// Marks the steps of a counterexample, and adds the alternatives to each.
    fn follow(&mut self, found: &Counterexample) {
        let space = self.cache.space;
        let mut in_flight = InFlight::default();
        in_flight.send(space, &self.packed[0][space.head()..], None);
        let mut path = vec![0];
        let mut taken = Vec::new();
        let mut successors = Successors::default();
        for (number, step) in found.steps.iter().enumerate() {
            let at = path[number];
            let state = self.packed[at].clone();
            successors.clear();
            if !state.is_empty() {
                self.cache.expand(&state, &mut successors);
            }
            let same = successors.iter().find_map(|(action, next)| {
                let mut in_flight = in_flight.clone();
                let is_same =
                    moment(&mut self.cache, &mut in_flight, &state, action, number) == *step;
                is_same.then(|| (action, next.map(<[u32]>::to_vec), in_flight))
            });
            let depth = self.states[at].depth + 1;
            if let Some((action, next, after)) = same {
                in_flight = after;
                taken.push((at, action));
                path.extend(next.map(|next| self.intern(next, depth)));
                continue;
            }
            // The remaining steps are the fault-free continuation, which is outside the search.
            let to = match found.repeats_from {
                Some(first) if number + 1 == found.steps.len() => path[first],
                _ => self.add(State { depth, outlook: Outlook::Steps }, Vec::new()),
            };
            let (actor, action) = (step.actor.clone(), step.action.clone());
            let events = step.events.clone();
            self.steps.push(Step { from: at, to, actor, action, events, is_taken: true });
            self.actions.push(None);
            path.push(to);
        }
        for (at, action) in taken {
            self.expand(at);
            let is_match =
                |step: usize| self.steps[step].from == at && self.actions[step] == Some(action);
            let step = (0..self.steps.len())
                .find(|step| is_match(*step))
                .expect("the counterexample's step is enabled");
            self.steps[step].is_taken = true;
        }
        // If the last step has a target state, the violation is one of liveness.
        if path.len() > found.steps.len() {
            let stuck = path[found.repeats_from.unwrap_or(found.steps.len())];
            self.states[stuck].outlook = Outlook::Stuck(found.violation.clone());
        }
    }

    /// Adds the violating steps of unexpanded states.
    fn look_ahead(&mut self) {
        let mut successors = Successors::default();
        for index in 0..self.states.len() {
            if self.states[index].outlook != Outlook::Unknown {
                continue;
            }
            let state = self.packed[index].clone();
            self.cache.expand(&state, &mut successors);
            for (action, _) in successors.iter().filter(|(_, next)| next.is_none()) {
                self.step(index, &state, action, None);
            }
        }
    }

    /// Adds the steps of a state unless it is already expanded, and returns their indices.
    fn expand(&mut self, index: usize) -> std::ops::Range<usize> {
        let first = self.steps.len();
        if self.states[index].outlook == Outlook::Unknown {
            let state = self.packed[index].clone();
            let mut successors = Successors::default();
            self.cache.expand(&state, &mut successors);
            for (action, next) in successors.iter() {
                self.step(index, &state, action, next);
            }
            let is_end = successors.is_empty();
            self.states[index].outlook = if is_end { Outlook::Nothing } else { Outlook::Steps };
        }
        first..self.steps.len()
    }

    fn step(&mut self, from: usize, state: &[u32], action: Action, next: Option<&[u32]>) {
        let space = self.cache.space;
        let outcome = self.cache.outcome_of(state, action);
        let events = outcome.map_or_else(Vec::new, |result| space.events(result.events).to_vec());
        let depth = self.states[from].depth + 1;
        let to = if let Some(next) = next {
            self.intern(next.to_vec(), depth)
        } else {
            let mut monitor = space.monitor_of(state).as_ref().clone();
            let violation = space
                .system
                .observe(&mut monitor, &events)
                .expect("a step without a target is a violation");
            self.add(State { depth, outlook: Outlook::Broken(violation) }, Vec::new())
        };
        let actor = action.actor(space).map_or("clock", |actor| actor.name()).to_owned();
        let description = action.describe(space);
        self.steps.push(Step { from, to, actor, action: description, events, is_taken: false });
        self.actions.push(Some(action));
    }

    /// Returns the index of a state, adding it if it is new.
    fn intern(&mut self, packed: Vec<u32>, depth: usize) -> usize {
        if let Some(index) = self.indices.get(&packed) {
            return *index;
        }
        self.indices.insert(packed.clone(), self.states.len());
        self.add(State { depth, outlook: Outlook::Unknown }, packed)
    }

    fn add(&mut self, state: State, packed: Vec<u32>) -> usize {
        self.states.push(state);
        self.packed.push(packed);
        self.states.len() - 1
    }
}
