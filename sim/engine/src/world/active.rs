//! The state of faults that are in effect, or armed and waiting for a target.

use std::task::Waker;
use std::time::Duration;

use crate::fault::Fault;

/// A fault that is in effect.
pub(super) struct Active {
    pub(super) id: u64,
    pub(super) fault: Fault,
    pub(super) state: State,
    pub(super) cause: Cause,
    pub(super) since_ns: u64,
}

/// The origin of a fault.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Cause {
    /// The planned fault with this index.
    Plan(usize),
    /// Code on this host injected it manually.
    Host(usize),
    /// It results from another fault or from a process's own action.
    Other,
}

/// State specific to the kind of an active fault.
pub(super) enum State {
    Plain,
    /// A stall, with the waker of the task that it blocks.
    Stall {
        host: usize,
        task: Option<Waker>,
    },
    /// A crash loop whose host is up between two crashes.
    BetweenCrashes,
}

/// Injected faults that wait for a task or message. The network keeps those that wait for a packet.
#[derive(Default)]
pub(super) struct Waiting {
    pub(super) stalls: Vec<WaitingStall>,
    pub(super) messages: Vec<MessageFault>,
}

/// A stall that waits for a task to reach its failpoint.
pub(super) struct WaitingStall {
    pub(super) host: usize,
    pub(super) point: String,
    pub(super) fault: Fault,
}

/// A fault that waits for messages of its kind.
pub(super) struct MessageFault {
    pub(super) from: usize,
    pub(super) to: usize,
    pub(super) kind: String,
    /// The number of messages still to be affected.
    pub(super) left: u32,
    pub(super) delivery: Delivery,
}

/// The way in which the sender must deliver a [message](crate::message).
#[derive(Clone, Copy, PartialEq, Eq, Debug, serde::Serialize, serde::Deserialize)]
#[must_use = "the sender must act on the delivery"]
pub enum Delivery {
    /// Send it.
    Once,
    /// Drop it, and continue as if it had been sent.
    Never,
    /// Send it, and send it again after this delay.
    AgainAfter(Duration),
}
