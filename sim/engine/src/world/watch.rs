//! The planned faults, and the counting of their triggers.

use std::sync::Arc;

use super::tap::SentPacket;
use crate::evidence::EventName;
use crate::fault::{PlannedFault, Trigger};

/// The faults planned for a run, and those whose triggers have yet to fire.
#[derive(Default)]
pub(super) struct Plans {
    pub(super) planned: Vec<PlannedFault>,
    armed: Vec<Armed>,
    /// The number of planned faults at the latest heal.
    cancelled: usize,
    /// The earliest time for the next manually injected fault.
    next_manual_us: u64,
}

/// A fault that waits for an action of the system under test.
struct Armed {
    plan_index: usize,
    action: Action,
    /// The number of occurrences until the fault is injected.
    left: u64,
    /// Restricts the packets that count.
    filter: Option<PacketFilter>,
}

/// Receives the data packets of a link, in both directions, and selects some of them.
pub(super) type PacketFilter = Box<dyn FnMut(&SentPacket) -> bool>;

/// The action that a trigger counts.
#[derive(PartialEq, Eq)]
enum Action {
    Point { host: usize, name: Arc<str> },
    Packet { from: usize, to: usize },
    Event { kind: EventName, host: Option<usize> },
}

impl Plans {
    /// Adds a fault and returns its index. The caller schedules time triggers.
    pub(super) fn add(&mut self, planned: PlannedFault, host_of: impl Fn(&str) -> usize) -> usize {
        let plan_index = self.planned.len();
        let waits_for = match &planned.trigger {
            // The harness turns the last two into other triggers.
            Trigger::At { .. }
            | Trigger::After { .. }
            | Trigger::Site { .. }
            | Trigger::Written { .. } => None,
            Trigger::Point { host, name, nth } => {
                Some((Action::Point { host: host_of(host), name: name.as_str().into() }, *nth))
            }
            Trigger::BeforePacket { from, to, nth } => {
                Some((Action::Packet { from: host_of(from), to: host_of(to) }, *nth))
            }
            Trigger::Event { kind, nth, host } | Trigger::BlockingEvent { kind, nth, host } => {
                let host = host.as_deref().map(host_of);
                Some((Action::Event { kind: kind.clone(), host }, *nth))
            }
        };
        self.planned.push(planned);
        if let Some((action, nth)) = waits_for {
            self.armed.push(Armed { plan_index, action, left: nth.max(1), filter: None });
        }
        plan_index
    }

    /// Restricts the packets that count for a fault with a packet trigger.
    pub(super) fn filter_packets(&mut self, plan_index: usize, filter: PacketFilter) {
        if let Some(armed) = self.armed.iter_mut().find(|armed| armed.plan_index == plan_index) {
            armed.filter = Some(filter);
        }
    }

    /// Whether the fault has the trigger of a manual injection between runs.
    pub(super) fn is_by_hand(&self, plan_index: usize) -> bool {
        matches!(self.planned[plan_index].trigger, Trigger::After { .. })
    }

    /// Whether a fault still waits for a packet from or to a host.
    pub(super) fn awaits_packet(&self, host: usize) -> bool {
        self.armed.iter().any(|Armed { action, .. }| {
matches!(*action, Action::Packet { from, to } if from == host || to == host)
})
    }

    /// Returns the next whole microsecond without a manual fault, and reserves it for one.
    pub(super) fn reserve_manual_us(&mut self, now_ns: u64) -> u64 {
        let at_us = now_ns.div_ceil(1_000).max(self.next_manual_us);
        self.next_manual_us = at_us + 1;
        at_us
    }

    /// Stops counting failpoints, packets and events.
    pub(super) fn disarm(&mut self) {
        self.armed.clear();
    }

    /// Cancels every fault that has not been injected, including those planned for a time.
    pub(super) fn cancel_all(&mut self) {
        self.disarm();
        self.cancelled = self.planned.len();
    }

    pub(super) fn is_cancelled(&self, plan_index: usize) -> bool {
        plan_index < self.cancelled
    }

    /// Counts a failpoint, and returns the faults that are due.
    pub(super) fn at_point(&mut self, at: usize, reached: &str) -> Vec<usize> {
        self.count(|Armed { action, .. }| {
            matches!(action, Action::Point { host, name } if *host == at && **name == *reached)
        })
    }

    /// Counts a data packet that is about to leave, and returns the faults that are due.
    pub(super) fn at_packet(
        &mut self,
        (from, to): (usize, usize),
        packet: impl Fn() -> SentPacket,
    ) -> Vec<usize> {
        self.count(|Armed { action, filter, .. }| {
            let is_outbound = *action == Action::Packet { from, to };
            let Some(filter) = filter else { return is_outbound };
            let is_on_link = is_outbound || *action == Action::Packet { from: to, to: from };
            is_on_link && filter(&packet()) && is_outbound
        })
    }

    /// Counts an event, and returns the faults that are due.
    pub(super) fn at_event(&mut self, at: usize, emitted: &EventName) -> Vec<usize> {
        self.count(|Armed { action, .. }| {
            matches!(action, Action::Event { kind, host }
                if kind == emitted && host.is_none_or(|host| host == at))
        })
    }

    fn count(&mut self, mut is_match: impl FnMut(&mut Armed) -> bool) -> Vec<usize> {
        let mut due = Vec::new();
        self.armed.retain_mut(|armed| {
            if is_match(armed) {
                armed.left -= 1;
                if armed.left == 0 {
                    due.push(armed.plan_index);
                    return false;
                }
            }
            true
        });
        due
    }
}
