//! The state of faults that are in effect, or armed and waiting for a target.

use std::collections::BTreeMap;
use std::task::Waker;
use std::time::Duration;

use crate::fault::Fault;

/// The injected faults that have not ended. The network keeps those that wait for a packet.
#[derive(Default)]
pub(super) struct Faults {
    pub(super) active: Vec<Active>,
    /// The time of the latest heal.
    pub(super) healed_ns: Option<u64>,
    /// The latest retry that an exponential backoff may make after a fault that has ended.
    pub(super) retried_by_ns: u64,
    /// For each active fault of a link, a name server or a disk, by its id, the traffic there before it began.
    pub(super) earlier_traffic: BTreeMap<u64, u64>,
    next_id: u64,
    stalls: Vec<ArmedStall>,
    messages: Vec<MessageFault>,
}

impl Faults {
    /// The id that the next active fault will get.
    pub(super) fn next_id(&self) -> u64 {
        self.next_id
    }

    /// Registers an active fault without scheduling its end, and returns its id.
    pub(super) fn activate(
        &mut self,
        fault: Fault,
        state: State,
        cause: Cause,
        now_ns: u64,
    ) -> u64 {
        let id = self.next_id;
        self.next_id += 1;
        self.active.push(Active { id, fault, state, cause, since_ns: now_ns });
        id
    }

    /// Removes a fault, if it is still active.
    pub(super) fn deactivate(&mut self, id: u64, now_ns: u64) -> Option<Active> {
        let active = self.active.remove(self.active.iter().position(|active| active.id == id)?);
        let retry_ns = now_ns.saturating_add(now_ns - active.since_ns);
        self.retried_by_ns = self.retried_by_ns.max(retry_ns);
        Some(active)
    }

    pub(super) fn arm_stall(&mut self, host: usize, point: &str, fault: Fault) {
        self.stalls.push(ArmedStall { host, point: point.into(), fault });
    }

    pub(super) fn take_stall(&mut self, host: usize, point: &str) -> Option<Fault> {
        let index = self.stalls.iter().position(|stall| stall.host == host && stall.point == point);
        Some(self.stalls.remove(index?).fault)
    }

    pub(super) fn arm_message(&mut self, fault: MessageFault) {
        self.messages.push(fault);
    }

    /// Counts a message against the first matching fault, and returns how to deliver it.
    pub(super) fn take_delivery(&mut self, is_match: impl Fn(&MessageFault) -> bool) -> Delivery {
        let Some(index) = self.messages.iter().position(is_match) else { return Delivery::Once };
        let fault = &mut self.messages[index];
        fault.unused = None;
        fault.left -= 1;
        if fault.left == 0 { self.messages.remove(index).delivery } else { fault.delivery }
    }

    /// Whether no fault is active or armed.
    pub(super) fn is_empty(&self) -> bool {
        self.active.is_empty() && self.stalls.is_empty() && self.messages.is_empty()
    }

    /// The armed faults that have met no failpoint or message.
    pub(super) fn unused(&self) -> impl Iterator<Item = &Fault> {
        let messages = self.messages.iter().filter_map(|message| message.unused.as_ref());
        self.stalls.iter().map(|stall| &stall.fault).chain(messages)
    }

    /// Cancels the armed faults, as part of a heal.
    pub(super) fn disarm(&mut self, now_ns: u64) {
        self.healed_ns = Some(now_ns);
        self.stalls.clear();
        self.messages.clear();
    }
}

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
    /// The fault needs no state.
    Plain,
    /// A stall, with the waker of the task that it blocks.
    Stall { host: usize, task: Option<Waker> },
    /// A crash loop whose host is up between two crashes.
    BetweenCrashes,
}

/// A stall that waits for a task to reach its failpoint.
struct ArmedStall {
    host: usize,
    point: String,
    fault: Fault,
}

/// A fault that waits for messages of its kind.
pub(super) struct MessageFault {
    pub(super) from: usize,
    pub(super) to: usize,
    pub(super) kind: String,
    /// The number of messages still to be affected.
    pub(super) left: u32,
    /// The fault, until it has affected one.
    pub(super) unused: Option<Fault>,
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
