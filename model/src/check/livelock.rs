//! Livelock detection: fair cycles in which an operation never completes.
//!
//! A settled state can stay reachable (see `settle`) without ever being reached. For example, two
//! workers can abort each other's attempts forever.
//!
//! Each state of the search is continued without faults or attempt limits, over ordered links.
//! Steps have a [`StepPriority`]: messages and admitted effects come first, and timers fire only when
//! there are none. The continuations form a graph of [shapes](super::shape), in which an infinite
//! run stays within one strongly connected component. The run is weakly fair if it takes every step
//! that stays enabled. A component of unsettled states with such a run is a livelock.
//!
//! Timers also fire during an endless exchange of messages, so a component's starved steps are
//! added before it is judged.
//!
//! Shapes can merge states that behave differently, so a cycle is replayed on concrete states
//! before it is reported.

use std::collections::BTreeSet;
use std::fmt;

use serde::Serialize;

use crate::check::action::Action;
use crate::check::bounds::Bounds;
use crate::check::cache::SpaceCache;
use crate::check::in_flight::InFlight;
use crate::check::intern::QuickMap;
use crate::check::moment::{Moment, moment};
use crate::check::reduction::premises::ReductionSet;
use crate::check::settle::Start;
use crate::check::shape::Shapes;
use crate::check::space::{NONE, Queue, Space, link};
use crate::check::successors::Successors;
use crate::check::{Assumptions, Reductions};
use crate::design::setting::SettingSet;
use crate::role::Signal;

/// The search is abandoned if the graph exceeds this many states.
const STATES_MAX: usize = 300_000;

/// The search is abandoned if a run exceeds this length without ending or repeating, which suggests
/// that its state grows without bound.
const STEPS_MAX: usize = 300;

/// With more start states than this, only runs with equal latencies are searched.
const STARTS_MAX: usize = 500;

/// The number of times that a cycle is replayed to confirm it.
const ROUNDS: usize = 3;

/// Whether a bound gets the livelock search. One operation is enough for two workers to conflict,
/// and one attempt is enough because the continuation has no attempt limit.
pub(crate) fn applies_to(bounds: &Bounds) -> bool {
    bounds.operations == 1 && bounds.attempts_max == 1
}

/// An infinite run, as a prefix and a cycle.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Livelock {
    /// The fingerprint of the state in the main search from which it starts.
    pub(crate) origin: u64,
    /// The prefix, followed by one round of the cycle.
    pub(crate) steps: Vec<Moment>,
    /// The index of the cycle's first step.
    pub(crate) repeats_from: usize,
}

/// The strength of a liveness result: the runs in which every operation is known to settle.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Settling {
    /// At least one run from each state.
    SomeRun,
    /// The run from each state in which all messages have the same latency.
    EvenRun,
    /// Every fair run.
    EveryFairRun,
}

impl fmt::Display for Settling {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(match self {
            Self::SomeRun => "no deadlock",
            Self::EvenRun => "no deadlock, and no livelock if all latencies are equal",
            Self::EveryFairRun => "no deadlock, and no livelock in any fair run",
        })
    }
}

/// The result of a livelock search.
pub(crate) struct LivelockResult {
    pub(crate) livelock: Option<Livelock>,
    pub(crate) settling: Settling,
    /// The settings that any step read.
    pub(crate) asked: SettingSet,
}

/// Searches for a livelock from `starts`.
///
/// The first pass gives all messages the same latency, which leaves one run per state and favours
/// workers that conflict in lockstep. If there are few starts, a second pass covers every fair run.
/// Unless `are_all` is set, the search can find a livelock but cannot rule one out.
pub(crate) fn search(space: &Space, starts: &[Start], are_all: bool) -> LivelockResult {
    let mut result = LivelockResult {
        livelock: None,
        settling: Settling::SomeRun,
        asked: SettingSet::default(),
    };
    for settling in [Settling::EvenRun, Settling::EveryFairRun] {
        let is_even = settling == Settling::EvenRun;
        if !is_even && starts.len() > STARTS_MAX {
            break;
        }
        let queue = if is_even { Queue::All } else { Queue::EachLink };
        let reduction_set =
            ReductionSet { reductions: Reductions::none(), premises: space.premises };
        let mut fault_free =
            Space::with_reductions(space.system.clone(), reduction_set, Assumptions::none());
        (fault_free.marks_held_back, fault_free.queue) = (true, queue);
        // A run that keeps repeating an effect never returns to the same shape.
        fault_free.settles_past_violations = false;
        let mut graph = Graph::new(&fault_free, is_even);
        for (number, (state, _)) in starts.iter().enumerate() {
            let state = carry_over(space, &fault_free, state);
            graph.intern(state, Predecessor::Start(number));
        }
        let is_exhausted = graph.explore();
        let cycle = graph.fair_cycle();
        result.livelock = cycle.and_then(|cycle| graph.replay(starts, &cycle));
        result.asked = result.asked.or(graph.cache.asked);
        if result.livelock.is_some() || !is_exhausted || !are_all {
            break;
        }
        result.settling = settling;
    }
    result
}

/// Copies a state into the livelock search's space, removing the attempt limit.
fn carry_over(from: &Space, to: &Space, state: &[u32]) -> Vec<u32> {
    let slots = from.slots();
    let component =
        |number: &u32| to.components.number(from.components.value(*number).without_giving_up());
    let mut carried: Vec<u32> = state[..slots].iter().map(component).collect();
    carried.push(to.monitors.number(from.monitor_of(state).as_ref().clone()));
    carried.push(to.remaining_budgets.number(from.remaining_of(state)));
    carried.push(NONE);
    let letter = |number: &u32| to.letter_number(from.letter(*number).as_ref().clone());
    let mut letters: Vec<u32> = state[from.head()..].iter().map(letter).collect();
    letters.sort_by_key(|letter| link(*letter));
    carried.extend(letters);
    carried
}

/// The origin of a node's first visit.
#[derive(Clone, Copy, Debug)]
enum Predecessor {
    Start(usize),
    Step(usize),
}

/// A step. Its label identifies the action independently of counter values.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
struct Edge {
    label: u64,
    to: usize,
}

/// The order in which enabled steps are taken, earliest first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
enum StepPriority {
    /// A message arrives, or an admitted write commits.
    Immediate,
    /// A delayed message is sent.
    HeldBack,
    /// A request times out.
    Timeout,
    /// A lease timer fires, or the clock advances.
    LeaseTimer,
    /// An agent starts or times out.
    AgentTimer,
}

struct Node {
    state: Vec<u32>,
    before: Predecessor,
    /// The distance from its start state.
    steps: usize,
    edges: Vec<Edge>,
    /// The labels of all enabled steps, of any priority.
    enabled: Vec<u64>,
    is_settled: bool,
}

struct Graph<'a> {
    /// Whether latencies are equal, so that only the oldest step of a priority is taken.
    is_even: bool,
    cache: SpaceCache<'a>,
    shapes: Shapes<'a>,
    nodes: Vec<Node>,
    /// The number of nodes expanded so far.
    expanded: usize,
    known: QuickMap<u64, usize>,
    successors: Successors,
}

/// A closed walk from the node `first`.
struct Cycle {
    first: usize,
    edges: Vec<Edge>,
}

impl<'a> Graph<'a> {
    fn new(space: &'a Space, is_even: bool) -> Self {
        Self {
            is_even,
            cache: SpaceCache::new(space),
            shapes: Shapes::new(space),
            nodes: Vec::new(),
            expanded: 0,
            known: QuickMap::default(),
            successors: Successors::default(),
        }
    }

    /// Returns the node for a state's shape, adding it if it is new.
    fn intern(&mut self, state: Vec<u32>, before: Predecessor) -> usize {
        let is_settled = self.cache.is_settled(&state);
        let shape = self.shapes.of(&state) ^ u64::from(is_settled);
        if let Some(known) = self.known.get(&shape) {
            return *known;
        }
        self.known.insert(shape, self.nodes.len());
        let (edges, enabled) = (Vec::new(), Vec::new());
        let steps = match before {
            Predecessor::Start(_) => 0,
            Predecessor::Step(node) => self.nodes[node].steps + 1,
        };
        self.nodes.push(Node { state, before, steps, edges, enabled, is_settled });
        self.nodes.len() - 1
    }

    /// The enabled steps of a state, with their labels, priorities and targets.
    fn steps(&mut self, state: &[u32]) -> Vec<(Action, u64, StepPriority, Vec<u32>)> {
        let frame = self.shapes.frame(state);
        let mut successors = std::mem::take(&mut self.successors);
        self.cache.expand_fault_free(state, &mut successors);
        let steps = successors.iter().filter_map(|(action, next)| {
            let next = next?.to_vec();
            let (label, priority) = match action {
                Action::Deliver(letter) => {
                    let is_held_back = self.cache.space.letter(letter).is_held_back;
                    let priority =
                        if is_held_back { StepPriority::HeldBack } else { StepPriority::Immediate };
                    (self.shapes.of_letter(letter, frame), priority)
                }
                Action::Signal(slot, signal) => {
                    let label = self.shapes.of_signal(signal, frame) ^ u64::from(slot);
                    let priority = match *self.cache.space.signal(signal) {
                        Signal::Effect(..) | Signal::Insert(..) => StepPriority::Immediate,
                        Signal::JobTimeout(..) | Signal::FenceResend(..) => StepPriority::Timeout,
                        Signal::Begin(_) | Signal::TaskTimeout(..) => StepPriority::AgentTimer,
                        _ => StepPriority::LeaseTimer,
                    };
                    (label, priority)
                }
                _ => (0, StepPriority::LeaseTimer),
            };
            Some((action, label, priority, next))
        });
        let steps = steps.collect();
        self.successors = successors;
        steps
    }

    /// Adds a node's steps of the earliest priority.
    fn expand(&mut self, node: usize) {
        let state = self.nodes[node].state.clone();
        let steps = self.steps(&state);
        let Some(earliest) = steps.iter().map(|(_, _, priority, _)| *priority).min() else {
            return;
        };
        self.nodes[node].enabled = steps.iter().map(|(_, label, ..)| *label).collect();
        let earliest = steps.into_iter().filter(|(_, _, priority, _)| *priority == earliest);
        for (_, label, _, next) in earliest.take(if self.is_even { 1 } else { usize::MAX }) {
            let to = self.intern(next, Predecessor::Step(node));
            self.nodes[node].edges.push(Edge { label, to });
        }
    }

    /// Adds a node's starved steps.
    fn expand_starved(&mut self, node: usize, starved: &[u64]) {
        let state = self.nodes[node].state.clone();
        for (_, label, _, next) in self.steps(&state) {
            if starved.contains(&label) && self.edge(node, label).is_none() {
                let to = self.intern(next, Predecessor::Step(node));
                self.nodes[node].edges.push(Edge { label, to });
            }
        }
    }

    /// Builds the graph. Returns `false` if it exceeds a limit.
    fn explore(&mut self) -> bool {
        let mut known = BTreeSet::new();
        loop {
            if !self.expand_pending() {
                return false;
            }
            // Fairness: a step that a cycle starves is eventually taken.
            let mut is_done = true;
            for cycle in self.cyclic_components() {
                let starved = self.starved(&cycle);
                if self.is_even {
                    // There is one run from each state, so one exit from each cycle is enough.
                    if known.insert(cycle.iter().min().copied()) {
                        is_done = false;
                        self.expand_starved(cycle[0], &starved);
                    }
                } else if !starved.is_empty() {
                    is_done = false;
                    for node in &cycle {
                        self.expand_starved(*node, &starved);
                    }
                }
            }
            if is_done {
                return true;
            }
        }
    }

    /// Expands all pending nodes. Returns `false` if that exceeds a limit.
    fn expand_pending(&mut self) -> bool {
        while self.expanded < self.nodes.len() {
            if self.nodes.len() > STATES_MAX || self.nodes[self.expanded].steps > STEPS_MAX {
                return false;
            }
            if !self.nodes[self.expanded].is_settled {
                self.expand(self.expanded);
            }
            self.expanded += 1;
        }
        true
    }

    /// The steps that are enabled throughout a component but never taken in it.
    fn starved(&self, cycle: &[usize]) -> Vec<u64> {
        let is_taken = |label: &u64| cycle.iter().any(|node| self.edge(*node, *label).is_some());
        let mut starved = self.always_enabled(cycle);
        starved.retain(|label| !is_taken(label));
        starved
    }

    /// The steps that are enabled throughout a component.
    fn always_enabled(&self, cycle: &[usize]) -> Vec<u64> {
        let mut always_enabled = self.nodes[cycle[0]].enabled.clone();
        always_enabled
            .retain(|label| cycle.iter().all(|node| self.nodes[*node].enabled.contains(label)));
        always_enabled.sort_unstable();
        always_enabled.dedup();
        always_enabled
    }

    fn edge(&self, node: usize, label: u64) -> Option<&Edge> {
        self.nodes[node].edges.iter().find(|edge| edge.label == label)
    }

    /// The strongly connected components that contain a cycle, by Tarjan's algorithm.
    fn cyclic_components(&self) -> Vec<Vec<usize>> {
        const UNSEEN: usize = usize::MAX;
        let count = self.nodes.len();
        let (mut index, mut low) = (vec![UNSEEN; count], vec![0; count]);
        let (mut is_open, mut open, mut seen) = (vec![false; count], Vec::new(), 0);
        let mut cyclic_components = Vec::new();
        for root in 0..count {
            let mut calls = if index[root] == UNSEEN { vec![(root, 0)] } else { Vec::new() };
            while let Some((node, edge)) = calls.pop() {
                if edge == 0 {
                    (index[node], low[node]) = (seen, seen);
                    seen += 1;
                    open.push(node);
                    is_open[node] = true;
                }
                if let Some(Edge { to, .. }) = self.nodes[node].edges.get(edge) {
                    calls.push((node, edge + 1));
                    if index[*to] == UNSEEN {
                        calls.push((*to, 0));
                    } else if is_open[*to] {
                        low[node] = low[node].min(index[*to]);
                    }
                    continue;
                }
                if let Some((caller, _)) = calls.last() {
                    low[*caller] = low[*caller].min(low[node]);
                }
                if low[node] == index[node] {
                    let from = open
                        .iter()
                        .rposition(|open| *open == node)
                        .expect("the root is on the stack");
                    let component = open.split_off(from);
                    for node in &component {
                        is_open[*node] = false;
                    }
                    let has_cycle = component.len() > 1
                        || self.nodes[node].edges.iter().any(|edge| edge.to == node);
                    cyclic_components.extend(has_cycle.then_some(component));
                }
            }
        }
        cyclic_components
    }

    /// Finds a cycle that takes every continuously enabled step.
    fn fair_cycle(&self) -> Option<Cycle> {
        self.cyclic_components().into_iter().find_map(|mut component| {
            component.sort_unstable();
            let is_inside = |edge: &Edge| component.binary_search(&edge.to).is_ok();
            let first = component[0];
            let mut cycle = Cycle { first, edges: Vec::new() };
            let mut at = first;
            for label in self.always_enabled(&component) {
                let happens = |node: &usize| {
                    let mut edges = self.nodes[*node].edges.iter();
                    edges
                        .find(|edge| edge.label == label && is_inside(edge))
                        .map(|edge| (*node, *edge))
                };
                let (from, edge) = component.iter().find_map(happens)?;
                if cycle.edges.contains(&edge) {
                    continue;
                }
                cycle.edges.extend(self.path(at, from, &component));
                cycle.edges.push(edge);
                at = edge.to;
            }
            if cycle.edges.is_empty() {
                let edge = *self.nodes[at].edges.iter().find(|edge| is_inside(edge))?;
                cycle.edges.push(edge);
                at = edge.to;
            }
            cycle.edges.extend(self.path(at, first, &component));
            Some(cycle)
        })
    }

    /// The shortest path between two nodes of a component.
    fn path(&self, from: usize, to: usize, component: &[usize]) -> Vec<Edge> {
        let mut before: QuickMap<usize, (usize, Edge)> = QuickMap::default();
        let mut reached = vec![from];
        let mut next = 0;
        while from != to && !before.contains_key(&to) && next < reached.len() {
            let node = reached[next];
            next += 1;
            for edge in &self.nodes[node].edges {
                let is_new = edge.to != from && !before.contains_key(&edge.to);
                if is_new && component.binary_search(&edge.to).is_ok() {
                    before.insert(edge.to, (node, *edge));
                    reached.push(edge.to);
                }
            }
        }
        let mut path = Vec::new();
        let mut at = to;
        while at != from {
            let (node, edge) = before[&at];
            path.push(edge);
            at = node;
        }
        path.reverse();
        path
    }

    /// Replays the path to a cycle and [`ROUNDS`] rounds of it on concrete states. Returns `None`
    /// if the cycle is spurious.
    fn replay(&mut self, starts: &[Start], cycle: &Cycle) -> Option<Livelock> {
        let mut path = Vec::new();
        let mut at = cycle.first;
        let start = loop {
            match self.nodes[at].before {
                Predecessor::Start(start) => break start,
                Predecessor::Step(node) => {
                    let edge = self.nodes[node].edges.iter().find(|edge| edge.to == at)?;
                    path.push(*edge);
                    at = node;
                }
            }
        };
        path.reverse();
        let mut state = self.nodes[at].state.clone();
        let mut in_flight = InFlight::default();
        in_flight.send(self.cache.space, &state[self.cache.space.head()..], None);
        let mut steps = Vec::new();
        let once = path.len() + cycle.edges.len();
        let rounds = cycle.edges.iter().cycle().take(ROUNDS * cycle.edges.len());
        for (number, edge) in path.iter().chain(rounds).enumerate() {
            let enabled = self.steps(&state);
            let (action, next) = enabled.into_iter().find_map(|(action, label, _, next)| {
                let is_match = label == edge.label
                    && self.intern(next.clone(), Predecessor::Step(edge.to)) == edge.to;
                is_match.then_some((action, next))
            })?;
            let step = moment(&mut self.cache, &mut in_flight, &state, action, number);
            if number < once {
                steps.push(step);
            }
            state = next;
        }
        Some(Livelock { origin: starts[start].1, steps, repeats_from: path.len() })
    }
}
