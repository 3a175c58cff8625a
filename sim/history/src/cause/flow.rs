//! The links between the operations of a run: who served whom, on which thread, with which values.

use std::collections::BTreeMap;
use std::ops::Deref;
use std::sync::Arc;

use super::handling::{AFTER_RESPONSE_NS, Handling};
use super::values::{self, Values};
use crate::operation::{Kind, Operation};

/// Steps of one host that are at most this far apart follow from each other. It exceeds the round trip
/// of every scenario.
pub(super) const BURST_NS: u64 = 50_000_000;

/// A site is periodic if it occurs this often, over this long a time, and into the run's last third.
const PERIODIC_COUNT_MIN: usize = 3;
const PERIODIC_SPAN_NS_MIN: u64 = 10_000_000_000;

/// The reason why a step occurs, as far as its site's other occurrences show.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Rhythm {
    /// A poll or heartbeat, which occurs without any work too.
    Periodic,
    /// A poll or blocking read that has returned work, or a delivery.
    Claim,
    /// Any other step.
    Occasional,
}

/// An operation with its cause.
pub struct Step<'a> {
    operation: &'a Operation,
    /// Whether it recurs by itself.
    pub rhythm: Rhythm,
    pub(super) values: Arc<Values>,
    /// The index of the request that the host was handling.
    pub parent: Option<usize>,
}

/// A step without its operation, as a history keeps it.
pub(crate) struct Cause {
    rhythm: Rhythm,
    values: Arc<Values>,
    parent: Option<usize>,
}

impl Cause {
    pub(crate) fn of(Step { rhythm, values, parent, .. }: Step<'_>) -> Self {
        Self { rhythm, values, parent }
    }

    pub(crate) fn with<'a>(&self, operation: &'a Operation) -> Step<'a> {
        Step {
            operation,
            rhythm: self.rhythm,
            values: Arc::clone(&self.values),
            parent: self.parent,
        }
    }
}

impl Deref for Step<'_> {
    type Target = Operation;

    fn deref(&self) -> &Operation {
        self.operation
    }
}

impl Step<'_> {
    pub(crate) fn shares_value(&self, other: &Self) -> bool {
        !self.values.is_disjoint(&other.values)
    }

    /// The ids that its response has revealed to its host.
    pub(crate) fn received_values(&self) -> Values {
        let sent: Values = self.sent.iter().flat_map(|data| values::of(data)).collect();
        &*self.values - &sent
    }

    /// Whether `later`, a step of this request's recipient, occurs while the request is handled.
    fn spans(&self, later: &Self) -> bool {
        let is_event = later.kind == Kind::Event;
        let slack_ns = match self.answered_ns {
            None => BURST_NS,
            Some(_) if is_event => AFTER_RESPONSE_NS,
            Some(_) => 0,
        };
        // A client that polls for a result does not cause the work that it waits for.
        let is_poll = self.rhythm == Rhythm::Periodic && !self.writes;
        later.at_ns <= self.end_ns() + slack_ns && (is_event || !is_poll)
    }
}

/// The step of each operation of a run that has lasted until `end_ns`.
pub fn steps(operations: &[Operation], end_ns: u64) -> Vec<Step<'_>> {
    let mut steps: Vec<_> = operations.iter().map(step).collect();
    find_rhythms(&mut steps, end_ns);
    drop_constants(&mut steps);
    let mut open = BTreeMap::<&str, Vec<usize>>::new();
    for (index, operation) in operations.iter().enumerate() {
        let step = &steps[index];
        let requests = open.entry(&operation.host.name).or_default();
        requests.retain(|request| step.at_ns <= steps[*request].end_ns() + BURST_NS);
        let handled = requests.iter().copied().filter(|request| steps[*request].spans(step));
        let parent = handled.max_by_key(|request| {
            let request = &steps[*request];
            Handling {
                shares_thread: request.responder.is_some() && request.responder == step.thread,
                shares_value: request.shares_value(step),
                is_pending: request.end_ns() >= step.at_ns,
                writes: request.writes,
            }
        });
        if let Some(peer) = operation.peer_name().filter(|_| operation.kind != Kind::Push) {
            open.entry(peer).or_default().push(index);
        }
        steps[index].parent = parent;
    }
    steps
}

fn step(operation: &Operation) -> Step<'_> {
    let packets = operation.sent.iter().chain(&operation.returned);
    let values = Arc::new(packets.flat_map(|data| values::of(data)).collect());
    Step { operation, rhythm: Rhythm::Occasional, values, parent: None }
}

fn find_rhythms(steps: &mut [Step<'_>], end_ns: u64) {
    let mut by_site = BTreeMap::<_, Vec<_>>::new();
    for step in steps {
        by_site.entry(step.site).or_default().push(step);
    }
    for alike in by_site.into_values() {
        let first = alike[0].operation;
        let last = alike[alike.len() - 1].operation;
        let is_periodic = alike.len() >= PERIODIC_COUNT_MIN
            && last.at_ns - first.at_ns >= PERIODIC_SPAN_NS_MIN
            && last.at_ns >= end_ns / 3 * 2;
        let is_fruitless = |step: &Step<'_>| {
            step.is_idle
                || matches!(step.kind, Kind::Call | Kind::Push) && step.answered_ns.is_none()
        };
        // A worker ends a fault-free run by polling in vain, or blocked in a read.
        let is_poll = if is_periodic {
            alike.iter().rev().take(2).all(|step| is_fruitless(step))
        } else {
            last.request.is_some() && last.answered_ns.is_none() && first.answered_ns.is_some()
        };
        for step in alike {
            step.rhythm = match (is_poll, is_periodic) {
                (true, _) if !is_fruitless(step) => Rhythm::Claim,
                (false, false) if step.kind == Kind::Push && step.is_work => Rhythm::Claim,
                (false, false) => Rhythm::Occasional,
                _ => Rhythm::Periodic,
            };
        }
    }
}

/// Removes the values that identify a worker, a script or a version rather than a job. Those are still
/// sent when the system is idle.
fn drop_constants(steps: &mut [Step<'_>]) {
    let periodic = steps.iter().filter(|step| step.rhythm == Rhythm::Periodic);
    let latest: BTreeMap<_, _> =
        periodic.map(|step| ((&step.host.name, step.site), step)).collect();
    let constants: Values = latest.values().flat_map(|step| Values::clone(&step.values)).collect();
    for step in steps {
        Arc::make_mut(&mut step.values).retain(|value| !constants.contains(value));
    }
}
