//! The calls that occur whatever the workload does: polls, heartbeats and the set-up of servers.
//!
//! A request is periodic if its host keeps sending it into the last third of the run. A run ends idle, so the last
//! response to it is taken for the one that means "nothing to do".

use std::collections::BTreeMap;

use crate::run::Run;
use crate::wire::Call;
use crate::world::nanoseconds;

/// A shorter series may be the workload itself.
const PERIODIC_COUNT_MIN: usize = 3;
const PERIODIC_SPAN_NS_MIN: u64 = 10_000_000_000;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Habit {
    /// A periodic request with its idle response.
    Heartbeat,
    /// A periodic request with another response, such as a job.
    FruitfulPoll,
    /// A server sent it before any client had sent anything.
    SetUp,
}

/// The habit of each call, if it has one.
pub(super) struct Routine(Vec<Option<Habit>>);

impl Routine {
    pub(super) fn of(calls: &[Call], run: &Run) -> Self {
        let is_of_client =
            |call: &&Call| run.hosts.iter().any(|host| host.is_client && host.name == *call.client);
        let workload_ns = calls.iter().find(is_of_client).map_or(0, |call| call.sent_ns);
        let mut habits: Vec<_> =
            calls.iter().map(|call| (call.sent_ns < workload_ns).then_some(Habit::SetUp)).collect();
        let mut by_request = BTreeMap::<_, Vec<_>>::new();
        for (index, call) in calls.iter().enumerate() {
            by_request.entry((&call.client, &call.server, &call.request)).or_default().push(index);
        }
        let kind = |index: &usize| calls[*index].response.as_ref().map(|response| &response.kind);
        for alike in by_request.into_values().filter(|alike| alike.len() >= PERIODIC_COUNT_MIN) {
            let [first_ns, last_ns] = [0, alike.len() - 1].map(|place| calls[alike[place]].sent_ns);
            if last_ns - first_ns < PERIODIC_SPAN_NS_MIN
                || last_ns < nanoseconds(run.simulated) / 3 * 2
            {
                continue;
            }
            let idle = alike.iter().rev().find_map(kind);
            for index in &alike {
                habits[*index] =
                    Some(if kind(index) == idle { Habit::Heartbeat } else { Habit::FruitfulPoll });
            }
        }
        Self(habits)
    }

    pub(super) fn habit(&self, index: usize) -> Option<Habit> {
        self.0[index]
    }
}
