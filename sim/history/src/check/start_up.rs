//! The effects that each start of a host makes.
//!
//! For example, a server tells a chat that it has started. After a kill it rightly says so again. Experiments tell that from
//! the repeated work of a request, but not from stored work that is never marked as done. So it is a doubt, and no pass.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use super::references::{Reference, References, Seed};
use crate::history::History;
use crate::operation::HostKind;
use crate::outside::{OutsideWrite, effects};
use crate::purpose::Purpose;
use crate::rules::is_declared_effect;

/// Whether restarts explain all that a write's route has received more often than without faults.
///
/// A write that looks like a payment, or is declared as an effect, is never repeated rightly.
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
    if !is_unprompted(write, &whole, references) {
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

/// Whether a write is no request's work: it precedes the clients' calls, or also occurs if the servers receive none of them.
/// In a system without such calls, all work comes from stored data.
fn is_unprompted(write: &OutsideWrite, whole: &Arc<History>, references: &dyn References) -> bool {
    let first_call = whole.operations.iter().find(|call| {
        call.host.kind == HostKind::Client && call.is_work && call.goes_to(HostKind::Server)
    });
    let Some(first_call) = first_call else { return false };
    let mut alike = effects(&whole.writes).filter(|usual| usual.outline == write.outline);
    if alike.all(|usual| usual.at_ns < first_call.at_ns) {
        return true;
    }
    let denied: Vec<_> = whole.requests.iter().map(|request| request.call).collect();
    let count = |history: &History| counts(history, write).get(&*write.outline).copied();
    !denied.is_empty()
        && references
            .get(Reference::Until { plain: whole, denied: &denied })
            .is_some_and(|idle| count(&idle) == count(whole))
}

/// The number of each kind of effect on the route of a write.
fn counts<'a>(history: &'a History, write: &OutsideWrite) -> BTreeMap<&'a str, usize> {
    let mut counts = BTreeMap::new();
    for effect in effects(&history.writes).filter(|effect| effect.route() == write.route()) {
        *counts.entry(effect.outline.as_str()).or_default() += 1;
    }
    counts
}
