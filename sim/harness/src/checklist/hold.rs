//! The ways to hold a worker at its write, so that the write still reaches the destination after a takeover.
//!
//! The step of a job is staged as in a sweep. The other ways hold it for a fixed time. They serve a system that logs
//! receipts, whose rules do not expect skipped time, and the write of a request's handler.
//!
//! A frozen worker wakes up with its timeout overdue and hangs up, and many servers then discard its request. That
//! says nothing about their fence, so the checklist goes on to a way in which the connection stays open.

use std::collections::BTreeSet;

use holdover_history::HostKind;

use super::attempt::Attempt;
use super::runs::Trial;
use crate::fault::{Fault, PlannedFault, Successor};
use crate::plan::role_of;
use crate::run::staged::stall_fault;
use crate::search::takeover::{Hold, outlast_timeout};
use crate::system::Environment;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Way {
    /// The staged takeover of a sweep, which waits for the successor and so has no duration.
    Staged(Successor),
    Plain(Hold),
    /// The worker's timeouts stand still with it, as if it had stalled before it started them.
    Suspended,
    /// A proxy keeps the request for as long as its sender pauses.
    Proxied(Hold),
}

impl Way {
    /// The timed ways to try for a write, in order.
    pub(super) fn all(base: &Trial, write: &Attempt) -> Vec<Self> {
        let of_host = [Self::Plain(Hold::Host), Self::Suspended, Self::Proxied(Hold::Host)];
        let of_request = [Hold::Request, Hold::Proxy].map(Self::Plain);
        let of_thread = [Self::Plain(Hold::Thread), Self::Proxied(Hold::Thread)];
        if has_replica(base, &write.sender) {
            [&of_host[..], &of_request, &of_thread].concat()
        } else {
            [&of_request[..], &of_thread, &of_host].concat()
        }
    }

    /// What stands still. Either all ways with one subject lead to a takeover, or none does.
    pub(super) fn subject(self) -> Hold {
        match self {
            Self::Plain(Hold::Proxy) => Hold::Request,
            Self::Plain(hold) | Self::Proxied(hold) => hold,
            Self::Suspended | Self::Staged(_) => Hold::Host,
        }
    }

    /// The fault that keeps a write from its destination.
    pub(super) fn fault(self, write: &Attempt, for_us: u64) -> Fault {
        match self {
            Self::Plain(hold) | Self::Proxied(hold) => {
                hold.fault(&write.sender, &write.destination, for_us)
            }
            Self::Staged(successor) => stall_fault(&write.sender, &write.destination, successor),
            Self::Suspended => Fault::Suspend { host: write.sender.to_string(), for_us },
        }
    }

    /// Completes a plan that starts with that fault.
    pub(super) fn completed(
        self,
        mut faults: Vec<PlannedFault>,
        environment: &Environment,
    ) -> Vec<PlannedFault> {
        if let Self::Proxied(_) = self {
            outlast_timeout(&mut faults, environment);
        }
        faults
    }
}

/// Whether another server has the worker's role, or makes one of its requests, as `standby` does for `primary`.
pub(super) fn has_replica(base: &Trial, worker: &str) -> bool {
    let requests = |is_own: bool| -> BTreeSet<_> {
        let calls = base.history.operations.iter().filter(|call| {
            call.host.kind == HostKind::Server
                && call.is_work
                && (*call.host.name == *worker) == is_own
        });
        calls.filter_map(|call| Some((call.peer_name()?, call.request.as_ref()?))).collect()
    };
    base.run.hosts.iter().any(|host| host.name != worker && role_of(&host.name) == role_of(worker))
        || !requests(true).is_disjoint(&requests(false))
}
