//! The requests that a server sends to stand-ins during a fault-free run.

use std::fmt;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use holdover::stand_in::{Answered, Fate, Write};
use holdover::world::{Record, Sight, UnknownName, World};
use holdover_history::OutsideWrite;

use crate::placeholder::CallId;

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
}

impl Traffic {
    pub(crate) fn attach(self, world: &mut World) {
        world.watch(move |sight| match *sight {
            Sight::Event(record) => {
                self.log()
                    .writes
                    .extend(write_of(record).filter(|one| one.write.fate != Fate::Refused));
            }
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
