//! The core fault in which a host loses a session's lock, such as that of `pg_advisory_lock`, while it computes.
//!
//! Its connection is reset between two requests, so no statement fails, and a pool may replace the connection in
//! silence. The host also pauses, which gives a rival the time to take the lock.

use super::catalogue::{Catalogue, Cell, CoreFault};
use super::site::{Occurrence, SiteKey};
use super::timing::link;
use crate::fault::{Fault, PlannedFault, Trigger};
use crate::search::ways::freeze;
use crate::system::Depth;

/// A response has arrived by this time after it was sent, in every scenario.
const ARRIVAL_US: u64 = 10_000;

/// The cell of each role's first work under such a lock, among `all` the occurrences of a run.
pub(super) fn cells(all: &[Occurrence<'_>], catalogue: &Catalogue) -> Vec<(SiteKey, Cell)> {
    let mut cells = Vec::<(SiteKey, Cell)>::new();
    for (index, step) in all.iter().enumerate() {
        // A failed attempt to take the lock is followed by another.
        if !step.holds_session_lock
            || step.takes_session_lock()
            || !step.is_work()
            || step.is_idle()
            || cells.iter().any(|(key, _)| key.role == step.key.role)
        {
            continue;
        }
        let later = all[index + 1..].iter().filter(|next| next.site.moment.host() == link(step).0);
        let is_on_link = |next: &Occurrence<'_>| next.key.peer == step.key.peer;
        let mut locked =
            later.clone().take_while(|next| next.holds_session_lock || !is_on_link(next));
        let write = locked.find(|next| next.relation.depth == Depth::Effects && next.writes());
        let next = later.clone().find(|next| is_on_link(next));
        if let Some((write, next)) = write.zip(next) {
            cells.extend(cell(step, next, catalogue).map(|cell| (write.key.clone(), cell)));
        }
    }
    cells
}

/// The loss of the session between two of its requests, or at the second if they leave no gap.
fn cell(step: &Occurrence<'_>, next: &Occurrence<'_>, catalogue: &Catalogue) -> Option<Cell> {
    let (host, store) = link(step);
    let at_us = next.site.at_us.min(step.end_us() + ARRIVAL_US);
    let trigger =
        if at_us < next.site.at_us { Trigger::At { at_us } } else { next.site.moment.trigger() };
    let fit = |fault| catalogue.environment.fit(PlannedFault { trigger: trigger.clone(), fault });
    let mut faults = vec![fit(Fault::Reset { a: host.into(), b: store.into() })?];
    faults.extend(fit(freeze(host, catalogue.pauses.short_us)));
    Some(Cell {
        kind: CoreFault::LoseSession,
        rank: 0,
        faults,
        at_us,
        depth: Depth::Effects,
        leads: true,
        only_fails_client: false,
    })
}
