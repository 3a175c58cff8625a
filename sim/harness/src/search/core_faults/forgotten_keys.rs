//! The core fault in which a host restarts between two effects with idempotency keys.
//!
//! A key from a counter in memory then repeats that of an earlier intent. A site's other kills meet its first effect,
//! whose retry gets the same number again, so they cannot show that.

use std::collections::BTreeMap;

use holdover_standin::expects_redelivery;

use super::catalogue::{Catalogue, Cell, CoreFault, kill};
use super::relation::Part;
use super::site::{Occurrence, SiteKey};
use super::timing::link;
use crate::fault::PlannedFault;
use crate::stand_in::StandIn;
use crate::system::Depth;

/// This fault follows the first plans of each effect.
const RANK: usize = 3;

/// For each site among `all` the occurrences of a run, kills a host before the first effect of its second job there.
/// Where jobs cannot be told apart, the second effect stands for that.
///
/// Tests rarely leave time for a restart between their requests. After this kill, the user's retry or the job's next
/// delivery makes that effect instead.
pub(super) fn cells(
    all: &[Occurrence<'_>],
    stand_ins: &[StandIn],
    catalogue: &Catalogue,
) -> Vec<(SiteKey, Cell)> {
    let mut first_series = BTreeMap::new();
    let mut later = Vec::new();
    for effect in all.iter().filter(|step| is_keyed_effect(step, stand_ins)) {
        let sender = (&effect.key, link(effect).0);
        match first_series.get(&sender) {
            Some(series) => {
                later.push((effect, effect.series.is_some() && effect.series == *series));
            }
            None => _ = first_series.insert(sender, effect.series),
        }
    }
    later.sort_by_key(|(effect, is_of_first_job)| (&effect.key, *is_of_first_job));
    later.dedup_by_key(|(effect, _)| &effect.key);
    let cells = later
        .into_iter()
        .filter_map(|(effect, _)| Some((effect.key.clone(), cell(effect, catalogue)?)));
    cells.collect()
}

fn cell(effect: &Occurrence<'_>, catalogue: &Catalogue) -> Option<Cell> {
    let planned =
        PlannedFault { trigger: effect.site.moment.trigger(), fault: kill(link(effect).0) };
    Some(Cell {
        kind: CoreFault::KillBetweenKeys,
        rank: RANK,
        faults: vec![catalogue.environment.fit(planned)?],
        at_us: effect.site.at_us,
        depth: Depth::Effects,
        leads: false,
        only_fails_client: false,
    })
}

/// A stand-in's key may have any name, so all of its effects count if it has keys. So do the writes to one of the system's
/// own services, which may tell a retry by any field.
fn is_keyed_effect(step: &Occurrence<'_>, stand_ins: &[StandIn]) -> bool {
    let Some(exchange) = step.exchange else { return false };
    if !exchange.is_service_call || step.webhook.is_some() {
        return false;
    }
    let (sender, receiver) = link(step);
    let is_effect = step.relation.part == Part::Effect;
    if is_effect && expects_redelivery(exchange.data.iter().map(|packet| &**packet)) {
        return true;
    }
    match stand_ins.iter().find(|api| api.name() == receiver) {
        Some(api) => is_effect && api.has_idempotency_keys(),
        None => {
            (is_effect || step.is_in_handler)
                && step.key.request().is_some_and(|request| request.writes)
                && !step.census.clients.contains(sender)
        }
    }
}
