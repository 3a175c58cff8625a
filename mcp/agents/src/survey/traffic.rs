//! The requests that a server sends to stand-ins during a fault-free run.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use holdover::time::sleep;
use holdover_engine::world::{Record, Sight, UnknownName, World};
use holdover_harness::stand_in::{Answered, Fate, Write};
use holdover_history::OutsideWrite;

use crate::discovery::Listing;
use crate::placeholder::CallId;

/// The time within which a job must make its writes, if there are no faults.
pub(crate) const JOB_TIME_MAX: Duration = Duration::from_secs(60);

/// A request without its values, and its stand-in.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Operation {
    pub(crate) api: String,
    pub(crate) request: String,
}

impl fmt::Display for Operation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} at {}", self.request, self.api)
    }
}

impl Operation {
    pub(crate) fn of(write: &OutsideWrite) -> Self {
        Self { api: write.host.to_string(), request: write.write.operation.clone() }
    }
}

/// The write that an event reports, if it is a stand-in's.
pub(crate) fn write_of(record: &Record) -> Option<OutsideWrite> {
    let write = record.event.get::<Write>()?.clone();
    Some(OutsideWrite::new(write, Arc::clone(&record.host), record.at_ns, &[]))
}

/// Shared by the world's watcher and the client that makes the calls.
#[derive(Clone, Default)]
pub(crate) struct Traffic(Arc<Mutex<Log>>);

#[derive(Default)]
pub(crate) struct Log {
    pub(crate) requests: Vec<(Operation, Answered)>,
    /// Also those that an idempotency key has stopped.
    pub(crate) writes: Vec<OutsideWrite>,
    pub(crate) unknown_names: Vec<UnknownName>,
    /// The resources that receipts have named.
    pub(crate) resources: Vec<String>,
    /// The number of packets between hosts other than the agent.
    pub(crate) inner_packets: u64,
    /// The number of syncs of each host.
    pub(crate) syncs: BTreeMap<String, u64>,
}

impl Traffic {
    pub(crate) fn attach(self, world: &mut World) {
        world.watch(move |sight| match *sight {
            Sight::Event(record) => {
                self.log()
                    .writes
                    .extend(write_of(record).filter(|one| one.write.fate != Fate::Refused));
                let resource = record.event.known().and_then(|event| event.resource());
                self.log().resources.extend(resource.map(|name| name.as_str().to_owned()));
            }
            Sight::Leaves { host, to, .. }
                if host != to && ![host, to].contains(&Listing::CLIENT) =>
            {
                self.log().inner_packets += 1;
            }
            Sight::Syncs { host, .. } => *self.log().syncs.entry(host.into()).or_default() += 1,
            Sight::Shown { host, what, .. } => {
                if let Some(answered) = what.downcast_ref::<Answered>() {
                    let operation =
                        Operation { api: host.into(), request: answered.operation.clone() };
                    self.log().requests.push((operation, answered.clone()));
                }
                self.log()
                    .unknown_names
                    .extend(what.downcast_ref().filter(|name| is_api(name)).cloned());
            }
            _ => {}
        });
    }

    pub(crate) fn log(&self) -> MutexGuard<'_, Log> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Waits for one `pause`, and then until the log has `count` writes or a job's time is over.
    pub(crate) async fn await_writes(&self, pause: Duration, count: usize) {
        let mut waited = Duration::ZERO;
        while waited.is_zero() || waited < JOB_TIME_MAX && self.log().writes.len() < count {
            sleep(pause).await;
            waited += pause;
        }
    }

    /// Returns the result of `work`, and the writes that arrived meanwhile.
    pub(crate) async fn writes_during<T>(
        &self,
        work: impl Future<Output = T>,
    ) -> (T, Vec<OutsideWrite>) {
        let start = self.log().writes.len();
        let result = work.await;
        (result, self.log().writes[start..].into())
    }
}

/// Whether a name is that of an outside API, rather than a generated argument or an SDK's test for a cloud.
#[doc(hidden)]
pub fn is_api(unknown: &UnknownName) -> bool {
    (unknown.is_outside() || unknown.name.starts_with("<env:"))
        && !CallId::is_any_in(&unknown.name)
        && unknown.name != "metadata.google.internal"
}
