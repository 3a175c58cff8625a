//! A program that handles its stop signal is stopped while a dependency is down or slow.
//!
//! A shutdown has code of its own, which flushes a buffer, drains jobs or hands them back. A termination alone lets all
//! of that succeed, and an outage alone never runs it. For example, a server deletes its log after a last flush that
//! has failed. Both faults start at a request next to an effect, because the program certainly has work then.

use super::{Catalogue, Cells, CoreFault, Trouble};
use crate::fault::{Fault, Outage, OutageKind, ProxyFault, ProxyFaultKind};
use crate::search::core_faults::relation::Part;
use crate::system::Depth;
use crate::wire::RequestFault;

/// No other host knows of the work that a host does in the background, so its shutdown must keep that.
const BACKGROUND_RANK: usize = 2;

/// A handler can still return the error to its client.
const HANDLER_RANK: usize = 6;

impl Catalogue {
    pub(super) fn shutdowns(&self, cells: &mut Cells<'_>, to: &str) {
        let occurrence = cells.occurrence;
        let request = &occurrence.site.timed();
        let host = request.host();
        if occurrence.relation.depth != Depth::Effects
            || occurrence.relation.part == Part::Other
            || occurrence.is_push()
            || occurrence.census.clients.contains(host)
            || !occurrence.may_handle_stop()
        {
            return;
        }
        let for_us = self.pauses.long_us;
        let outage = |kind| {
            let mut outage = Outage::typical(kind);
            outage.for_us = for_us;
            Fault::from(ProxyFault::new(host, to, ProxyFaultKind::Outage(outage)))
        };
        let mut troubles = vec![(Trouble::Down, outage(OutageKind::Refusals))];
        if occurrence.relation.part == Part::Effect {
            let timeouts = RequestFault::Outage(Outage::typical(OutageKind::Timeouts));
            // A partition only delays the request, which then hides that its sender has dropped the work.
            let slow = if occurrence
                .exchange
                .is_some_and(|exchange| exchange.faults.contains(&timeouts))
            {
                outage(OutageKind::Timeouts)
            } else {
                Fault::Partition { a: vec![host.into()], b: vec![to.into()], for_us }
            };
            troubles.push((Trouble::Slow, slow));
            let mut links = self.targets.conversations.iter();
            if !occurrence.is_in_handler
                && links.any(|(client, server)| client == host && server != to)
            {
                troubles.push((Trouble::Unreachable, self.targets.isolate(host, for_us)));
            }
        }
        let first_rank = if occurrence.is_in_handler { HANDLER_RANK } else { BACKGROUND_RANK };
        for (rank, (trouble, fault)) in (first_rank..).zip(troubles) {
            cells.add_together(
                CoreFault::Shutdown(trouble),
                rank,
                request,
                vec![fault, self.terminate(host)],
            );
        }
    }
}
