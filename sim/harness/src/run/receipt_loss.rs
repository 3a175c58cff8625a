//! Whether a run could have lost a receipt: something must have come between a commit and its log line.
//!
//! That is possible on a host in three cases:
//!
//! * A fault has hit its process or disk.
//! * A caller has hung up, which may have cancelled a handler that was awaiting its commit.
//! * It calls a host that logs no receipts. That is assumed to be its store, where any fault may hide a commit.

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::rc::Rc;
use std::sync::Arc;

use holdover_events::event::{Event, EventKind};

use crate::fault::Fault;
use crate::wire::role_of;
use crate::world::{ArrivedPacket, FiredFault, Record, Tapped, World};

/// The facts of a run's traffic that can explain a lost receipt.
#[derive(Default)]
pub(super) struct Calls {
    /// Each client with its server.
    links: BTreeSet<(Arc<str>, Arc<str>)>,
    /// The connections whose server has sent nothing since it last received data.
    unanswered: BTreeSet<(SocketAddr, SocketAddr, u32)>,
    /// The servers on which a caller has hung up before their response.
    abandoned: BTreeSet<Arc<str>>,
}

impl Calls {
    pub(super) fn watch(calls: &Rc<RefCell<Self>>, world: &mut World) {
        let own = Rc::clone(calls);
        world.tap_arrivals(move |arrived| own.borrow_mut().note_arrival(arrived));
        let own = Rc::clone(calls);
        world.tap(move |tapped| {
            if let Tapped::Packet(packet) = tapped
                && let Some(connection) = packet.connection
                && !packet.is_from_client
            {
                own.borrow_mut().unanswered.remove(&connection);
            }
        });
    }

    fn note_arrival(&mut self, ArrivedPacket { packet, end }: &ArrivedPacket) {
        let Some(connection) = packet.connection else { return };
        if !packet.is_from_client {
            return;
        }
        if !packet.data.is_empty() {
            self.links.insert((Arc::clone(&packet.from), Arc::clone(&packet.to)));
            self.unanswered.insert(connection);
        }
        let is_closed_early = end.is_some() && self.unanswered.contains(&connection);
        if is_closed_early || holdover_wire::cancels_stream(&packet.data) {
            self.abandoned.insert(Arc::clone(&packet.to));
        }
    }
}

/// The first fault that could have lost a receipt of this kind. Without `calls`, that is any fault.
pub(super) fn first_loss<'a>(
    kind: EventKind,
    faults: &'a [FiredFault],
    records: &[Record],
    calls: Option<&Calls>,
) -> Option<&'a FiredFault> {
    let Some(calls) = calls else { return faults.first() };
    let mut logging_roles = BTreeSet::new();
    let mut source_roles = BTreeSet::new();
    for record in records {
        let Some(logged) = record.event.known().map(Event::kind) else { continue };
        logging_roles.insert(role_of(&record.host));
        if logged == kind {
            source_roles.insert(role_of(&record.host));
        }
    }
    // If the only receipt of its kind was lost, any host may have been its source.
    let is_source = |host: &str| source_roles.is_empty() || source_roles.contains(role_of(host));
    let has_remote_store = calls
        .links
        .iter()
        .any(|(client, server)| is_source(client) && !logging_roles.contains(role_of(server)));
    if has_remote_store || calls.abandoned.iter().any(|server| is_source(server)) {
        return faults.first();
    }
    faults.iter().find(|fired| {
        !matches!(fired.fault, Fault::ClockStep { .. } | Fault::ClockDrift { .. })
            && matches!(fired.fault.hosts()[..], [host] if is_source(host))
    })
}
