//! The effects of a start-up, which count once for each boot.
//!
//! For example, a server tells a chat that it has started. After a kill it rightly says so again. An experiment tells that
//! from repeated work: the host is restarted in a fault-free run whose work is over.

use std::collections::BTreeMap;
use std::time::Duration;

use super::references::{Reference, References, Seed};
use crate::history::History;
use crate::operation::HostKind;
use crate::outside::{OutsideWrite, effects};
use crate::purpose::Purpose;
use crate::rules::is_declared_effect;

/// Whether restarts explain all that a write's route has received more often than without faults.
///
/// Without faults, the write must precede each call of a client. It is then no request's work, which a faulty recovery
/// could repeat at each start too. Neither may it look like a payment, or be declared as an effect.
pub(super) fn is_once_per_boot(
    write: &OutsideWrite,
    run: &History,
    references: &dyn References,
) -> bool {
    if Purpose::of(write) == Purpose::Payment || is_declared_effect(write) {
        return false;
    }
    let host = &write.sending.client;
    let restarts = run.stops_ns.get(host).map_or(0, Vec::len);
    let whole = (restarts > 0).then(|| references.get(Reference::Whole(Seed::Shared)));
    let Some(whole) = whole.flatten() else { return false };
    let first_call = whole.operations.iter().find(|call| {
        call.host.kind == HostKind::Client && call.is_work && call.goes_to(HostKind::Server)
    });
    let mut alike = effects(&whole.writes).filter(|usual| usual.outline == write.outline);
    if !first_call.is_some_and(|call| alike.all(|usual| usual.at_ns < call.at_ns)) {
        return false;
    }
    let end = Duration::from_nanos(whole.end_ns);
    let Some(restarted) = references.get(Reference::Restarted { host, end }) else { return false };
    let [own, usual, again] = [run, &whole, &restarted].map(|history| counts(history, write));
    own.iter().all(|(outline, count)| {
        let [usual, again] = [&usual, &again].map(|all| all.get(outline).copied().unwrap_or(0));
        let per_boot = if *outline == write.outline { again.saturating_sub(usual) } else { 0 };
        *count <= usual + per_boot * restarts
    })
}

/// The number of each kind of effect on the route of a write.
fn counts<'a>(history: &'a History, write: &OutsideWrite) -> BTreeMap<&'a str, usize> {
    let mut counts = BTreeMap::new();
    for effect in effects(&history.writes).filter(|effect| effect.route() == write.route()) {
        *counts.entry(effect.outline.as_str()).or_default() += 1;
    }
    counts
}
