//! Reads servers in turn from a new host of the simulation, after the faults have healed.
//!
//! The name of that host and the order of its reads enter a run's digest.

use std::cell::RefCell;
use std::rc::Rc;
use std::time::Duration;

use super::{Found, Source, Unread};
use crate::time::{sleep, timeout};
use crate::wire::ROW_READER;
use crate::world::{RunEnd, World, nanoseconds};

/// A server that has just restarted may refuse connections for a while.
const ATTEMPTS: u32 = 5;
const ATTEMPT_GAP: Duration = Duration::from_secs(3);
const ATTEMPT_TIMEOUT: Duration = Duration::from_secs(10);

/// The longest time that [`with_retries`] takes.
pub(super) const READ_TIMEOUT: Duration =
    ATTEMPT_GAP.saturating_add(ATTEMPT_TIMEOUT).saturating_mul(ATTEMPTS);

/// A read of the servers that is under way.
pub(crate) struct Reader {
    pub(super) started_ns: u64,
    count: usize,
    found: Rc<RefCell<Vec<Found>>>,
}

impl Reader {
    pub(super) fn start(world: &mut World, servers: Vec<Source>) -> Self {
        let reader = Self {
            started_ns: nanoseconds(world.now()),
            count: servers.len(),
            found: Rc::default(),
        };
        if !servers.is_empty() {
            let found = Rc::clone(&reader.found);
            let name = format!("{ROW_READER}{}", world.hosts().len());
            world.built_in_host(&name, move || read_all(servers.clone(), Rc::clone(&found)));
        }
        reader
    }

    pub(crate) fn wait(&self, world: &mut World) -> RunEnd {
        let deadline = world.now() + READ_TIMEOUT * u32::try_from(self.count).unwrap_or(1);
        world.run_until_true(deadline, |_| self.is_done())
    }

    pub(super) fn is_done(&self) -> bool {
        self.found.borrow().len() == self.count
    }

    pub(super) fn take(&self) -> Vec<Found> {
        self.found.take()
    }
}

async fn read_all(servers: Vec<Source>, found: Rc<RefCell<Vec<Found>>>) {
    for source in servers {
        let tables = with_retries(|| source.store.tables(&source)).await;
        found.borrow_mut().push(Found { source, tables });
    }
    std::future::pending::<()>().await;
}

pub(super) async fn with_retries<T, F: Future<Output = Result<T, Unread>>>(
    read: impl Fn() -> F,
) -> Result<T, Unread> {
    let mut reason = String::new();
    for _ in 0..ATTEMPTS {
        reason = match timeout(ATTEMPT_TIMEOUT, read()).await {
            Ok(Err(Unread::Failed(reason))) => reason,
            Ok(result) => return result,
            Err(_) => "it did not respond".into(),
        };
        sleep(ATTEMPT_GAP).await;
    }
    Err(Unread::Failed(reason))
}
