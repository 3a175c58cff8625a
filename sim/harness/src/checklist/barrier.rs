//! Releases two requests in the same clock tick, however far apart the workload sends them.
//!
//! An id may be made by the client or by the server, so there are two steps. The earlier client first waits for the
//! later one. Then the servers stand still until both requests have arrived.

use std::collections::BTreeSet;
use std::ops::RangeInclusive;
use std::rc::Rc;

use holdover_history::Operation;

use super::attempt::Submission;
use super::runs::{Moment, RECOVERY_US, Runs, Trial, Unexercised};
use crate::fault::{Fault, PlannedFault, Trigger};
use crate::plan::role_of;

/// The time for which a barrier stays closed after the last request has been sent.
const CLOSED_US: u64 = 250_000;

/// The longest time between two requests that a barrier bridges. The first waits for less than most timeouts.
const GAP_US_MAX: u64 = 600_000;

/// A client makes its id and connects within this time before its request.
const LEAD_US: u64 = 20_000;

/// A barrier opens at the start of a tick, so that handlers that take some microseconds stay within it.
const TICK_US: u64 = 1_000;

/// Two submissions of a run, by their indices, the earlier first.
#[derive(Clone)]
pub(super) struct Pair {
    pub(super) trial: Rc<Trial>,
    indices: [usize; 2],
}

/// A run with a barrier.
pub(super) struct Release {
    pub(super) trial: Rc<Trial>,
    closed_ns: RangeInclusive<u64>,
}

impl Pair {
    pub(super) fn of(trial: &Rc<Trial>, requests: [&Submission; 2]) -> Self {
        let index = |request: &Submission| {
            trial.submissions.partition_point(|other| other.call < request.call)
        };
        Self { trial: Rc::clone(trial), indices: requests.map(index) }
    }

    pub(super) fn requests(&self) -> [&Submission; 2] {
        self.indices.map(|index| &self.trial.submissions[index])
    }

    fn calls(&self) -> [&Operation; 2] {
        self.requests().map(|request| self.trial.operation(request.call))
    }

    pub(super) fn gap_us(&self) -> u64 {
        let [first, later] = self.calls();
        (later.at_ns - first.at_ns) / 1_000
    }

    /// Whether one client has sent the second after the response to the first, for which it may have waited.
    pub(super) fn is_sequence(&self) -> bool {
        let [first, later] = self.calls();
        first.host.name == later.host.name && first.end_ns() < later.at_ns
    }

    /// Whether either repeats an earlier request, whose id it would only look up.
    pub(super) fn has_retry(&self) -> bool {
        self.requests()
            .into_iter()
            .any(|request| copies(&self.trial, request).any(|copy| copy.call < request.call))
    }

    /// The requests that have the same places among those of their clients in another run.
    pub(super) fn in_run(&self, trial: &Rc<Trial>) -> Option<Self> {
        let counterpart = |index: usize| {
            let client = &self.trial.operation(self.trial.submissions[index].call).host.name;
            let is_own = |run: &Trial, index: usize| {
                run.operation(run.submissions[index].call).host.name == *client
            };
            let place = (0..index).filter(|index| is_own(&self.trial, *index)).count();
            (0..trial.submissions.len()).filter(|index| is_own(trial, *index)).nth(place)
        };
        let mut indices = [counterpart(self.indices[0])?, counterpart(self.indices[1])?];
        indices.sort_unstable();
        Some(Self { trial: Rc::clone(trial), indices })
    }

    /// The pair in a run in which the earlier request is postponed until the later one.
    pub(super) fn aligned(&self, runs: &mut Runs<'_>, row: &str) -> Result<Self, Unexercised> {
        let gap_us = self.gap_us();
        if gap_us == 0 {
            return Ok(self.clone());
        }
        let [first, later] = self.calls();
        let sent = self.trial.request(self.requests()[0].call)?;
        let mut triggers = vec![Trigger::After { at_us: sent.at_us.checked_sub(LEAD_US) }];
        let pauses = if first.host.name == later.host.name {
            // The timers of both tasks fire when the freeze ends.
            vec![Fault::Freeze { host: first.host.name.to_string(), for_us: gap_us + LEAD_US }]
        } else {
            // The client may not have started at the first trigger.
            triggers.push(sent.trigger);
            // Another client with the same request would get its id in the meantime.
            let copies =
                copies(&self.trial, self.requests()[0]).map(|copy| self.trial.operation(copy.call));
            let early =
                copies.filter(|copy| copy.at_ns < later.at_ns && copy.host.name != later.host.name);
            let clients: BTreeSet<_> = early.map(|copy| copy.host.name.to_string()).collect();
            // Their timeouts stand still too.
            clients.into_iter().map(|host| Fault::Suspend { host, for_us: gap_us }).collect()
        };
        let mut problem = Unexercised::from(NOT_TOGETHER);
        for trigger in triggers {
            let planned =
                |fault: &Fault| PlannedFault { trigger: trigger.clone(), fault: fault.clone() };
            let faults: Vec<_> = pauses.iter().map(planned).collect();
            let times_us = [sent.at_us, sent.at_us + gap_us + RECOVERY_US];
            match runs
                .with_faults(row, &self.trial, &faults, times_us)
                .map(|trial| self.in_run(&trial))
            {
                Ok(Some(pair)) if pair.gap_us() <= gap_us.min(GAP_US_MAX) => return Ok(pair),
                Ok(_) => {}
                Err(reason) => problem = reason,
            }
        }
        if gap_us <= GAP_US_MAX { Ok(self.clone()) } else { Err(problem) }
    }

    /// Lets the servers of an [aligned](Self::aligned) pair receive both requests at once.
    pub(super) fn release(&self, runs: &mut Runs<'_>, row: &str) -> Result<Release, Unexercised> {
        let calls = self.calls();
        let barrier = Barrier {
            hosts: calls.iter().filter_map(|call| call.peer_name()).collect(),
            start: self.trial.request(self.requests()[0].call)?,
            last_us: calls[1].at_ns / 1_000,
        };
        barrier.run(runs, row, &self.trial, None)
    }
}

/// The requests of a run that have the intent of this one.
fn copies<'a>(trial: &'a Trial, request: &'a Submission) -> impl Iterator<Item = &'a Submission> {
    trial.submissions.iter().filter(|other| other.payload.has_intent_of(&request.payload))
}

const NOT_TOGETHER: &str = "The requests could not be released in the same clock tick, because one is sent \
    only after the other. Let two independent clients send one each.";

pub(super) struct Barrier<'a> {
    /// The hosts that stand still, with their replicas.
    pub(super) hosts: Vec<&'a str>,
    pub(super) start: Moment,
    /// The time of the last step for which they wait.
    pub(super) last_us: u64,
}

impl Barrier<'_> {
    /// Repeats a run with the barrier, and with another fault at its start.
    pub(super) fn run(
        &self,
        runs: &mut Runs<'_>,
        row: &str,
        base: &Trial,
        also: Option<Fault>,
    ) -> Result<Release, Unexercised> {
        let Moment { trigger, at_us } = &self.start;
        let opens_us = (self.last_us + CLOSED_US).next_multiple_of(TICK_US);
        let for_us =
            (opens_us - at_us).min(runs.environment(base).longest_us().unwrap_or(u64::MAX));
        let replicas = base.run.hosts.iter().filter(|host| {
            !host.is_client
                && !host.is_off
                && self.hosts.iter().any(|own| role_of(own) == role_of(&host.name))
        });
        let freezes = replicas.map(|host| Fault::Freeze { host: host.name.clone(), for_us });
        let faults: Vec<_> = freezes
            .chain(also)
            .map(|fault| PlannedFault { trigger: trigger.clone(), fault })
            .collect();
        let trial = runs.with_faults(row, base, &faults, [*at_us, opens_us + RECOVERY_US])?;
        Ok(Release { trial, closed_ns: at_us * 1_000..=(at_us + for_us) * 1_000 })
    }
}

impl Release {
    /// Two different requests in this run, if both have gone through its barrier.
    pub(super) fn rivals(&self, aligned: &Pair) -> Result<Pair, Unexercised> {
        let released = aligned.in_run(&self.trial).ok_or(NOT_TOGETHER)?;
        let [first, later] = released.requests();
        if !self.has_released(first)
            || !self.has_released(later)
            || first.payload.has_intent_of(&later.payload)
        {
            return Err(NOT_TOGETHER.into());
        }
        Ok(released)
    }

    /// Whether the first request with this intent has waited at the barrier, and was then handled.
    fn has_released(&self, request: &Submission) -> bool {
        let call =
            self.trial.operation(copies(&self.trial, request).next().unwrap_or(request).call);
        call.delivery.arrived_ns.is_some_and(|at_ns| self.closed_ns.contains(&at_ns))
            && call.answered_ns.is_some_and(|at_ns| at_ns >= *self.closed_ns.end())
    }
}
