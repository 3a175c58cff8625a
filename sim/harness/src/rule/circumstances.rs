//! What a run knows about an absent receipt, beyond its events.
//!
//! A host loses a receipt if something comes between its commit and its log line. With a store of its own, that takes
//! a fault of its process or disk. With a store on another host, almost any fault will do: even a caller that hangs
//! up can cancel the wait for the commit. Every server that logs no receipts is assumed to be such a store.

use std::collections::BTreeSet;

use holdover_events::event::{Event, EventKind};
use holdover_events::invariant::Doubt;

use crate::fault::Fault;
use crate::wire::role_of;
use crate::world::{FiredFault, Record};

/// The facts of a finished run that can show that a receipt was not merely missing.
#[doc(hidden)]
pub struct Circumstances<'a> {
    /// The number of events before the first fault that could lose a receipt of a kind, if there was one.
    pub(crate) first_loss: &'a dyn Fn(EventKind) -> Option<u64>,
    /// Whether the same workload logs a kind of receipt without faults. The answer costs a run.
    pub(crate) is_usually_logged: &'a dyn Fn(EventKind) -> bool,
}

impl Circumstances<'_> {
    /// For events without their run: a fault may have preceded any of them.
    pub const UNKNOWN: Circumstances<'static> =
        Circumstances { first_loss: &|_| Some(0), is_usually_logged: &|_| false };

    /// Whether a correct system may lack the receipt: it never logs that kind, or a fault has lost it.
    pub fn excuses(&self, doubt: &Doubt) -> bool {
        if doubt.may_be_lost && self.may_have_lost(doubt.missing, doubt.position) {
            return true;
        }
        // Work that stops early never gets to the first receipt of its later steps.
        !doubt.is_kind_logged && !(self.is_usually_logged)(doubt.missing)
    }

    /// Whether a fault may have lost a receipt of this kind before the event with this sequence number.
    pub(super) fn may_have_lost(&self, kind: EventKind, sequence: u64) -> bool {
        (self.first_loss)(kind).is_some_and(|first| first <= sequence)
    }
}

/// The first fault of a run that could have lost a receipt of this kind.
pub(crate) fn first_loss<'a>(
    kind: EventKind,
    faults: &'a [FiredFault],
    records: &[Record],
    servers: &[String],
) -> Option<&'a FiredFault> {
    let mut logging_roles = BTreeSet::new();
    let mut own_roles = BTreeSet::new();
    for record in records {
        let Some(logged) = record.event.known().map(Event::kind) else { continue };
        logging_roles.insert(role_of(&record.host));
        if logged == kind {
            own_roles.insert(role_of(&record.host));
        }
    }
    if servers.iter().any(|server| !logging_roles.contains(role_of(server))) {
        return faults.first();
    }
    // If the only receipt of its kind was lost, any host may have been its source.
    let is_source = |host: &str| own_roles.is_empty() || own_roles.contains(role_of(host));
    faults.iter().find(|fired| {
        !matches!(fired.fault, Fault::ClockStep { .. } | Fault::ClockDrift { .. })
            && matches!(fired.fault.hosts()[..], [host] if is_source(host))
    })
}
