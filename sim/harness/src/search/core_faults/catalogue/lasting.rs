//! Outages, and the few faults of a site's other occurrences.

use super::{Catalogue, Cell, Cells, CoreFault, Place, restart_us};
use crate::fault::{DiskFault, Fault, Outage, OutageKind, ProxyFault, ProxyFaultKind};
use crate::search::census::Moment;
use crate::search::core_faults::site::{Occurrence, Position};
use crate::system::Depth;
use crate::wire::RequestFault;

/// Each unanswered attempt takes a whole timeout, so such an outage lasts this many long pauses.
const PAUSES_OF_TIMEOUTS: u64 = 4;

/// The rank of the first fault at another occurrence.
const OTHER_OCCURRENCE_RANK: usize = 3;

impl Catalogue {
    /// An outage makes a long run, so only errors are tried far from an effect.
    pub(super) fn outages(&self, cells: &mut Cells<'_>, to: &str) {
        let occurrence = cells.occurrence;
        let request = &occurrence.site.timed();
        let is_near = occurrence.relation.depth == Depth::Effects;
        let commits = occurrence.is_work() && occurrence.writes() && !occurrence.is_uncommitted();
        for &kind in OutageKind::ALL {
            let mut outage = Outage::typical(kind);
            let fault = RequestFault::Outage(outage);
            let is_http = occurrence.exchange.is_some_and(|one| one.faults.contains(&fault));
            let (applies, pauses) = match kind {
                OutageKind::Refusals => {
                    (is_near && (is_http || commits) && !occurrence.is_push(), 1)
                }
                OutageKind::Timeouts | OutageKind::TimeoutsAfter => {
                    (is_near && is_http, PAUSES_OF_TIMEOUTS)
                }
                _ => (is_http, 1),
            };
            if applies && (commits || !kind.delivers_first()) {
                outage.for_us = self.pauses.long_us.saturating_mul(pauses);
                let planned = ProxyFault::new(request.host(), to, ProxyFaultKind::Outage(outage));
                cells.add(CoreFault::Outage(kind), fault.rank(), request, planned.into());
            }
        }
    }

    /// The faults that leave a series of requests half done, or make it start again.
    pub(in crate::search::core_faults) fn cells_of_other(
        &self,
        (position, occurrence): (Position, &Occurrence<'_>),
    ) -> impl Iterator<Item = Cell> {
        let mut cells = self.cells(occurrence, Place::default());
        if let Moment::Sync { host, .. } = occurrence.site.moment {
            // A file that is rewritten in place is then empty, and a series of commits is half made.
            let fault = DiskFault::PowerLoss {
                host: host.clone(),
                survivors: 0,
                restart_after_us: restart_us(),
            };
            let mut own =
                Cells { environment: &self.environment, occurrence, rank: 0, all: Vec::new() };
            own.add(CoreFault::PowerLoss, 0, &occurrence.site.timed(), Fault::Disk(fault));
            cells.retain(|cell| cell.kind != CoreFault::PowerLoss);
            cells.extend(own.all);
        }
        // Each list is in order of preference, because the fault model or the protocol may lack a fault.
        let choices: [&[_]; 4] = [
            &[CoreFault::Outage(OutageKind::Errors), CoreFault::ErrorBefore(503)],
            &[CoreFault::LoseRequest],
            if occurrence.writes() { &[CoreFault::LoseResponse] } else { &[] },
            &[CoreFault::PowerLoss, CoreFault::KillAfter, CoreFault::KillBefore],
        ];
        choices.into_iter().enumerate().filter_map(move |(index, kinds)| {
            let found = |kind: &CoreFault| cells.iter().position(|cell| cell.kind == *kind);
            let place = kinds.iter().find_map(found)?;
            let (kind, rank) =
                (CoreFault::Elsewhere(position, index), OTHER_OCCURRENCE_RANK + index);
            Some(Cell { kind, rank, leads: false, ..cells.swap_remove(place) })
        })
    }
}
