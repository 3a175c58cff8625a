//! Finds the ownership service, from a run in which worker B has taken over from worker A.
//!
//! The first of these that names a host decides:
//!
//! 1. The host logs `lease-granted`, and is no worker.
//! 2. Its response has told A the epoch of its write.
//! 3. It refused a write of B while A had the job, and accepted it afterwards, as Redis does with `SET NX`.
//! 4. A's job has written to it.
//!
//! The last two are guesses, so the other hosts to which the job has written are then restarted too.

use std::collections::BTreeSet;
use std::sync::Arc;

use holdover_events::event::Event;
use holdover_history::cause::{self, Job, Step};
use holdover_history::{HostKind, Operation};

use super::attempt::Attempt;
use super::behaviour::Behaviour;
use super::payload::Payload;
use super::runs::{Runs, Trial, Unexercised};
use super::verdict::RowResult;
use crate::checklist::status::Status;
use crate::plan::role_of;
use crate::wire::ResponseClass;

/// The time from the start of a hold to the restart of the ownership service, within which few stores save a snapshot.
pub(super) const RESTART_AFTER_US: u64 = 100_000;

const NO_AUTHORITY: &str = "No host was seen to grant the job, apart from the workers and stand-ins. Keep leases on a \
    host of the system, and let it log the receipt `lease-granted`.";

type Hosts = BTreeSet<Arc<str>>;

pub(super) struct Authority {
    /// The hosts that grant ownership.
    services: Hosts,
    /// The other hosts that may keep leases or epochs, such as the database of a service.
    stores: Hosts,
}

impl Authority {
    /// `write` is A's in `base`, and `successor` is B's in `takeover`.
    pub(super) fn find(
        base: &Trial,
        write: &Attempt,
        takeover: &Trial,
        successor: &Attempt,
    ) -> Self {
        let operations = &base.history.operations;
        let steps = cause::steps(operations, operations.last().map_or(0, |last| last.at_ns));
        let job = Job::around(&steps, write.call);
        let writes = job.before.iter().filter(|index| operations[**index].is_write());
        let mut written = servers(job.claim.iter().chain(writes).map(|index| &operations[*index]));
        // A worker that advances the fence writes to the destination, which grants nothing.
        if written.len() > 1 {
            written.remove(&write.destination);
        }
        let refusers = refusers(takeover, successor, operations[write.call].at_ns);
        let mut stores = refusers.clone();
        let mut services = loggers(base, [write, successor]);
        if services.is_empty() {
            services = servers(epoch_source(operations, write));
        }
        if services.is_empty() {
            stores.extend(written.clone());
            services = if refusers.is_empty() { written } else { refusers };
        }
        stores.extend(backends(&steps[..write.call], &write.sender, &services));
        stores.retain(|host| {
            !services.contains(host) && ![&write.destination, &write.sender].contains(&host)
        });
        Self { services, stores }
    }

    /// The host that has granted a successor's `claim` in a staged takeover.
    pub(super) fn of_claim(base: &Trial, claim: &Operation) -> Self {
        let steps = cause::steps(&base.history.operations, base.history.end_ns());
        let services = servers([claim]);
        let stores = &backends(&steps, &claim.host.name, &services) - &services;
        Self { services, stores }
    }

    pub(super) fn includes(&self, host: &str) -> bool {
        self.services.contains(host) || self.stores.contains(host)
    }

    /// The fifth row, from the result of each host's `restart`.
    pub(super) fn restarts(
        &self,
        runs: &mut Runs<'_>,
        restart: impl Fn(&mut Runs<'_>, &str) -> Result<RowResult, Unexercised>,
    ) -> RowResult {
        let mut results = Vec::new();
        for host in self.services.iter().chain(&self.stores) {
            let result = restart(runs, host).unwrap_or_else(Into::into);
            if result.status == Status::NotExercised && self.stores.contains(host) {
                let reason = result.masked_summary();
                runs.notes.insert(format!("{host} may also keep leases or epochs, and its restart was not judged. {reason}"));
            } else {
                results.push(result);
            }
        }
        match RowResult::all(results) {
            Some(row) if row.status == Status::Pass => row.showing(Behaviour::EpochSurvivesRestart),
            row => row.unwrap_or_else(|| RowResult::unexercised(NO_AUTHORITY)),
        }
    }
}

fn servers<'a>(calls: impl IntoIterator<Item = &'a Operation>) -> Hosts {
    let peers = calls.into_iter().filter_map(|call| call.peer.as_ref());
    peers.filter(|peer| peer.kind == HostKind::Server).map(|peer| Arc::clone(&peer.name)).collect()
}

/// A worker that takes its lease from a database logs the grant itself.
fn loggers(base: &Trial, writes: [&Attempt; 2]) -> Hosts {
    let grants = base.run.records.iter().filter(|record| {
        matches!(record.event.known(), Some(Event::LeaseGranted { .. }))
            && writes.iter().all(|write| role_of(&write.sender) != role_of(&record.host))
            && !base
                .attempts
                .iter()
                .any(|other| other.sender == record.host && other.route == writes[0].route)
    });
    grants.map(|record| Arc::clone(&record.host)).collect()
}

/// The last write with which the worker has obtained the epoch, without knowing it before.
fn epoch_source<'a>(operations: &'a [Operation], write: &Attempt) -> Option<&'a Operation> {
    let epoch = write.epoch?;
    operations[..write.call].iter().rfind(|call| {
        call.host.name == write.sender
            && call.is_write()
            && Payload::of_response(call).epoch() == Some(epoch)
            && Payload::of_request(call).epoch() != Some(epoch)
    })
}

fn refusers(takeover: &Trial, successor: &Attempt, held_ns: u64) -> Hosts {
    let writes = takeover.history.operations[..successor.call].iter().filter(|call| {
        call.host.name == successor.sender && call.is_write() && call.at_ns >= held_ns
    });
    let mut refused = BTreeSet::new();
    let mut granted = Vec::new();
    for call in writes {
        if call.delivery.served != Some(ResponseClass::Success) {
            refused.insert(call.site);
        } else if refused.contains(&call.site) {
            granted.push(call);
        }
    }
    servers(granted)
}

/// The hosts to which the services write, directly or not, while they handle the worker's writes.
fn backends(steps: &[Step<'_>], worker: &str, services: &Hosts) -> Hosts {
    let writes = steps.iter().filter(|step| {
        let mut causes = std::iter::successors(step.parent, |index| steps[*index].parent);
        step.is_write()
            && causes.any(|index| {
                let cause = &steps[index];
                role_of(&cause.host.name) == role_of(worker)
                    && cause.peer_name().is_some_and(|peer| services.contains(peer))
            })
    });
    servers(writes.map(|step| &**step))
}
