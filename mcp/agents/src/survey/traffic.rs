//! The requests that a server sends to stand-ins during a fault-free run.

use std::collections::BTreeSet;
use std::fmt;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use holdover::stand_in::{Answered, Fate, Write};
use holdover::world::{Record, Sight, UnknownName, World};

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

#[derive(Clone)]
pub(crate) struct OutsideWrite {
    pub(crate) operation: Operation,
    /// The calls whose unique strings it carries. Unlike times and nonces, they are the same in every run.
    pub(crate) calls: BTreeSet<CallId>,
    pub(crate) write: Write,
}

impl OutsideWrite {
    pub(crate) fn of(record: &Record) -> Option<Self> {
        let write = record.event.get::<Write>()?.clone();
        let operation =
            Operation { api: record.host.to_string(), request: write.operation.clone() };
        let calls = CallId::mentioned_in(&format!("{} {:?}", write.path, write.parameters));
        Some(Self { operation, calls, write })
    }

    /// Whether both have the same intent, in this run or another.
    pub(crate) fn is_like(&self, other: &Self) -> bool {
        self.operation == other.operation && self.calls == other.calls
    }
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
                    .extend(OutsideWrite::of(record).filter(|one| one.write.fate != Fate::Refused));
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
