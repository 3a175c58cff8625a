//! The links between the steps of a fault-free run: who served whom, on which thread, with which values.

use std::collections::BTreeMap;

use super::values::{self, Values};
use crate::rule::fields_of;
use crate::search::census::Census;
use crate::search::core_faults::site::Occurrence;
use crate::wire::{AFTER_RESPONSE_US, Handling};

/// Steps of one host that are at most this far apart follow from each other. It exceeds the round trip
/// of every scenario.
pub(super) const BURST_US: u64 = 50_000;

/// A site is periodic if it occurs this often, over this long a time, and into the run's last third.
const PERIODIC_COUNT_MIN: usize = 3;
const PERIODIC_SPAN_US_MIN: u64 = 10_000_000;

/// The reason why a step occurs, as far as its site's other occurrences show.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Rhythm {
    /// A poll or heartbeat, which occurs without any work too.
    Periodic,
    /// A poll or blocking read that has returned work, or a delivery.
    Claim,
    Occasional,
}

pub(super) struct Step<'a> {
    pub(super) one: &'a Occurrence<'a>,
    pub(super) host: &'a str,
    pub(super) peer: Option<&'a str>,
    pub(super) thread: Option<u64>,
    pub(super) at_us: u64,
    /// The time of the response's last packet, or else of the step itself.
    pub(super) end_us: u64,
    /// The thread that sent that packet.
    responder: Option<u64>,
    pub(super) rhythm: Rhythm,
    pub(super) values: Values,
    /// The request that the host was handling.
    pub(super) parent: Option<usize>,
}

impl Step<'_> {
    pub(super) fn shares_value(&self, other: &Self) -> bool {
        !self.values.is_disjoint(&other.values)
    }

    /// Whether both address one table, key prefix or route.
    pub(super) fn shares_target(&self, other: &Self) -> bool {
        let requests = self.one.key.request().zip(other.one.key.request());
        requests.is_some_and(|(own, other)| !own.target.is_empty() && own.target == other.target)
    }

    pub(super) fn is_write(&self) -> bool {
        self.one.is_work() && self.one.writes()
    }

    /// Whether `later`, a step of this request's recipient, occurs while the request is handled.
    fn spans(&self, later: &Self) -> bool {
        let is_event = later.one.site.is_event();
        let slack_us = match self.one.responses.first() {
            None => BURST_US,
            Some(_) if is_event => AFTER_RESPONSE_US,
            Some(_) => 0,
        };
        // A client that polls for a result does not cause the work that it waits for.
        let is_poll = self.rhythm == Rhythm::Periodic && !self.one.writes();
        later.at_us <= self.end_us + slack_us && (is_event || !is_poll)
    }
}

/// The step of each occurrence.
pub(super) fn steps<'a>(all: &'a [Occurrence<'a>], census: &'a Census) -> Vec<Step<'a>> {
    let mut steps: Vec<_> = all.iter().map(|one| step(one, census)).collect();
    find_rhythms(&mut steps, census);
    drop_constants(&mut steps);
    let mut open = BTreeMap::<_, Vec<usize>>::new();
    for index in 0..steps.len() {
        let step = &steps[index];
        let requests = open.entry(step.host).or_default();
        requests.retain(|request| step.at_us <= steps[*request].end_us + BURST_US);
        let handled = requests.iter().copied().filter(|request| steps[*request].spans(step));
        let parent = handled.max_by_key(|request| {
            let request = &steps[*request];
            Handling {
                shares_thread: request.responder.is_some() && request.responder == step.thread,
                shares_value: request.shares_value(step),
                is_pending: request.end_us >= step.at_us,
                writes: request.one.writes(),
            }
        });
        if let Some(peer) = step.peer.filter(|_| !step.one.is_push()) {
            open.entry(peer).or_default().push(index);
        }
        steps[index].parent = parent;
    }
    steps
}

fn step<'a>(one: &'a Occurrence<'a>, census: &Census) -> Step<'a> {
    let (moment, last) = (one.site.moment, one.responses.last());
    let packets = one.exchange.filter(|exchange| exchange.tls.is_none()).map(|all| &all.data);
    let mut values: Values =
        packets.into_iter().flatten().flat_map(|data| values::of(data)).collect();
    if let Some(record) = census.records.get(moment) {
        values.extend(values::of(fields_of(record).to_string().as_bytes()));
    }
    // A push is a step of its recipient, like the response to a blocking read.
    let (host, peer, thread) = match moment.hosts().get(1).copied() {
        Some(recipient) if one.is_push() => (recipient, Some(moment.host()), None),
        peer => (moment.host(), peer, census.threads.get(moment).copied()),
    };
    Step {
        one,
        host,
        peer,
        thread,
        at_us: one.site.at_us,
        end_us: one.end_us(),
        responder: last.and_then(|last| census.threads.get(&last.moment).copied()),
        rhythm: Rhythm::Occasional,
        values,
        parent: None,
    }
}

fn find_rhythms(steps: &mut [Step<'_>], census: &Census) {
    let mut by_site = BTreeMap::<_, Vec<_>>::new();
    for step in steps {
        by_site.entry(&step.one.key).or_default().push(step);
    }
    for alike in by_site.into_values() {
        let (first_us, last_us) = (alike[0].at_us, alike[alike.len() - 1].at_us);
        let is_periodic = alike.len() >= PERIODIC_COUNT_MIN
            && last_us - first_us >= PERIODIC_SPAN_US_MIN
            && last_us >= census.injectable_until_us / 3 * 2;
        let is_fruitless = |step: &Step<'_>| {
            step.one.is_idle() || step.one.exchange.is_some_and(|one| one.response_nths.is_empty())
        };
        // A worker ends a fault-free run by polling in vain, or blocked in a read.
        let is_poll = if is_periodic {
            alike.iter().rev().take(2).all(|step| is_fruitless(step))
        } else {
            let last = &alike[alike.len() - 1];
            last.one.key.request().is_some()
                && last.one.responses.is_empty()
                && !alike[0].one.responses.is_empty()
        };
        for step in alike {
            step.rhythm = match (is_poll, is_periodic) {
                (true, _) if !is_fruitless(step) => Rhythm::Claim,
                (false, false) if step.one.is_push() && step.one.is_work() => Rhythm::Claim,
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
    let latest: BTreeMap<_, _> = periodic.map(|step| ((step.host, &step.one.key), step)).collect();
    let constants: Values = latest.values().flat_map(|step| step.values.clone()).collect();
    for step in steps {
        step.values.retain(|value| !constants.contains(value));
    }
}
