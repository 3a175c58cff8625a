//! The rule `work-finishes`, for the writes to stand-ins.
//!
//! A server must make each write that it makes in a reference with the same acknowledged requests, unless it
//! records that the work has failed. A client's own write is not owed, because the client sees it fail.
//!
//! For example, a worker claims a job and is killed. Nothing claims the job again, so its report is never
//! sent. The reference shows the request, the claim and the report, and the run has only the first two.
//!
//! Writes are counted by route, because a retry may change their parameters. Batching and coalescing change
//! the number of requests, so a list counts as its items, and an update only if no later one replaces it.

use std::collections::{BTreeMap, BTreeSet};

use holdover_standin::{Change, Role};

use crate::baseline::Baseline;
use crate::history::History;
use crate::operation::HostKind;
use crate::outside::{OutsideWrite, list_item};
use crate::text::{Words, common, group};

/// The writes of servers that have landed, by route. A repeated update counts once.
fn landed(history: &History) -> BTreeMap<&str, Vec<&OutsideWrite>> {
    let mut updates = BTreeSet::new();
    let writes = of_servers(history)
        .filter(|write| write.write.role == Role::Effect || updates.insert(&write.timeless));
    group(writes, |write| write.route())
}

fn of_servers(history: &History) -> impl Iterator<Item = &OutsideWrite> {
    let landed = history.writes.iter().filter(|write| write.write.has_landed());
    landed.filter(|write| write.sending.kind != Some(HostKind::Client))
}

fn item_count(writes: &[&OutsideWrite]) -> usize {
    let size = |write: &&OutsideWrite| {
        if write.write.updated_object().is_some() { 1 } else { write.item_count() }
    };
    writes.iter().map(size).sum()
}

/// The routes to which every fault-free run sends as much.
fn steady_routes(baseline: &Baseline) -> BTreeSet<&str> {
    let counts = baseline.runs.iter().map(|run| {
        let routes = landed(run).into_iter();
        routes.map(|(route, writes)| (route, item_count(&writes))).collect::<BTreeSet<_>>()
    });
    let shared = counts.reduce(|one, other| &one & &other).unwrap_or_default();
    shared.into_iter().map(|(route, _)| route).collect()
}

/// Whether the rule could have failed at a stand-in that `is_checked`.
pub fn applies(baseline: &Baseline, is_checked: impl Fn(&str) -> bool) -> bool {
    let steady = steady_routes(baseline);
    let mut writes = baseline.runs.iter().take(1).flat_map(|run| &run.writes);
    writes.any(|write| is_checked(&write.host) && steady.contains(write.route()))
}

/// For each route, the first write of `reference` that a run lacks, in the order of their arrival.
pub fn missing<'a>(
    history: &History,
    reference: &'a History,
    baseline: &Baseline,
) -> Vec<&'a OutsideWrite> {
    let steady = steady_routes(baseline);
    let own = landed(history);
    let mut missing = Vec::new();
    for (route, usual) in landed(reference) {
        let own = own.get(route).map_or(&[][..], Vec::as_slice);
        let is_short =
            item_count(own) < item_count(&usual) || has_shorter_list(route, own, &usual, baseline);
        if !steady.contains(route) || !is_short {
            continue;
        }
        let mut unpaired = unpaired(own, &usual, baseline);
        if !is_merged(own, &usual, &unpaired, baseline) && !has_same_total(own, &usual) {
            unpaired.retain(|write| !is_superseded(write, reference));
            missing.extend(unpaired.first());
        }
    }
    for update in &reference.writes {
        if steady.contains(update.route())
            && missing.iter().all(|other: &&OutsideWrite| other.route() != update.route())
            && is_lost_return(update, history, reference)
        {
            missing.push(update);
        }
    }
    missing.sort_by_key(|write: &&OutsideWrite| write.at_ns);
    missing
}

/// How many fewer items a run has sent to a route than its reference.
pub(crate) fn shortfall(history: &History, reference: &History, route: &str) -> usize {
    let count = |run| landed(run).get(route).map_or(0, |writes| item_count(writes));
    count(reference).saturating_sub(count(history))
}

/// The number of items in each list of some effects.
fn list_sizes<'a>(writes: &[&'a OutsideWrite]) -> BTreeMap<&'a str, usize> {
    let mut sizes = BTreeMap::new();
    let effects = writes.iter().filter(|write| write.write.updated_object().is_none());
    for (list, items) in effects.flat_map(|write| write.lists()) {
        *sizes.entry(list).or_default() += items.len();
    }
    sizes
}

/// Whether as many writes have fewer items in a list of steady size. A longer list, of tags for example, hides
/// that from the item count.
fn has_shorter_list(
    route: &str,
    own: &[&OutsideWrite],
    usual: &[&OutsideWrite],
    baseline: &Baseline,
) -> bool {
    let is_steady = |list: &str| {
        let sizes = baseline.runs.iter().map(|run| {
            landed(run).get(route).and_then(|writes| list_sizes(writes).get(list).copied())
        });
        sizes.collect::<BTreeSet<_>>().len() == 1
    };
    own.len() == usual.len() && shorter_lists(own, usual).into_iter().any(is_steady)
}

/// The lists that both have, and of which `own` has fewer items.
fn shorter_lists<'a>(own: &[&OutsideWrite], usual: &[&'a OutsideWrite]) -> Vec<&'a str> {
    let own = list_sizes(own);
    let mut sizes = list_sizes(usual);
    sizes.retain(|list, size| own.get(*list).is_some_and(|own_size| *own_size < *size));
    sizes.into_keys().collect()
}

/// Whether an update sets an earlier value again, as in `on`, `off`, `on`, and the run has stopped before it.
fn is_lost_return(update: &OutsideWrite, history: &History, reference: &History) -> bool {
    let Some(object) = update.write.updated_object() else { return false };
    let count = |run: &History| {
        let landed = run.writes.iter().filter(|write| write.write.has_landed());
        landed.filter(|write| write.timeless == update.timeless).count()
    };
    let overlaps = |other: &&OutsideWrite| {
        other.host == update.host
            && other.write.updated_object() == Some(object)
            && (other.write.change != Change::Merges
                || update.write.change != Change::Merges
                || update
                    .write
                    .parameters
                    .keys()
                    .any(|name| other.write.parameters.contains_key(name)))
    };
    update.sending.kind != Some(HostKind::Client)
        && (1..count(reference)).contains(&count(history))
        && !is_superseded(update, reference)
        && history
            .writes
            .iter()
            .rfind(overlaps)
            .is_some_and(|last| last.timeless != update.timeless)
}

/// The usual writes that are left once each of the run's has taken the most similar one. A batch that has lost
/// items is left too.
fn unpaired<'a>(
    own: &[&OutsideWrite],
    usual: &[&'a OutsideWrite],
    baseline: &Baseline,
) -> Vec<&'a OutsideWrite> {
    let constant_fields = |write: &OutsideWrite| -> BTreeSet<_> {
        write
            .row
            .iter()
            .map(|(name, value)| {
                // An item may have another place in another batch.
                let name = list_item(name)
                    .map_or_else(|| name.clone(), |(list, _, rest)| format!("{list}..{rest}"));
                (name, baseline.effects.constant_part(value))
            })
            .collect()
    };
    let usual_fields: Vec<_> = usual.iter().map(|write| constant_fields(write)).collect();
    let mut pairs = Vec::new();
    for (own_place, write) in own.iter().enumerate() {
        let fields = constant_fields(write);
        for (place, other) in usual_fields.iter().enumerate() {
            pairs.push((fields.symmetric_difference(other).count(), place, own_place));
        }
    }
    pairs.sort_unstable();
    let mut partners = vec![None; usual.len()];
    let mut taken = BTreeSet::new();
    for (_, place, own_place) in pairs {
        if partners[place].is_none() && taken.insert(own_place) {
            partners[place] = Some(own[own_place]);
        }
    }
    let left = usual.iter().zip(partners).filter(|(write, partner)| {
        partner.is_none_or(|partner| {
            item_count(&[partner]) < item_count(&[write])
                || !shorter_lists(&[partner], &[write]).is_empty()
        })
    });
    left.map(|(write, _)| *write).collect()
}

/// Whether the run's writes have absorbed the others, as a digest does: they are longer, and have each constant
/// word that sets the others apart.
fn is_merged(
    own: &[&OutsideWrite],
    usual: &[&OutsideWrite],
    unpaired: &[&OutsideWrite],
    baseline: &Baseline,
) -> bool {
    let all_words = |writes: &[&OutsideWrite]| -> Words {
        writes.iter().flat_map(|write| write.words()).collect()
    };
    let longest = |writes: &[&OutsideWrite]| writes.iter().map(|write| write.words().len()).max();
    let constants = common(baseline.runs.iter().map(|run| all_words(&Vec::from_iter(&run.writes))));
    let shared = common(usual.iter().map(|write| write.words()));
    let distinctive = &(&all_words(unpaired) & &constants) - &shared;
    longest(own) > longest(usual)
        && !distinctive.is_empty()
        && distinctive.is_subset(&all_words(own))
}

/// Whether fewer writes add up to the same positive amounts, as reports of usage do.
fn has_same_total(own: &[&OutsideWrite], usual: &[&OutsideWrite]) -> bool {
    let total = |writes: &[&OutsideWrite], name: &str| -> Option<u128> {
        let amount = |write: &&OutsideWrite| write.write.parameters.get(name)?.parse::<u64>().ok();
        writes.iter().map(|write| amount(write).filter(|amount| *amount > 0).map(u128::from)).sum()
    };
    let mut names = own.iter().take(1).flat_map(|write| write.write.parameters.keys());
    own.len() < usual.len()
        && names.any(|name| total(own, name).is_some_and(|sum| total(usual, name) == Some(sum)))
}

/// Whether later updates replace all that an update has set.
fn is_superseded(update: &OutsideWrite, reference: &History) -> bool {
    let Some(object) = update.write.updated_object() else { return false };
    let later: Vec<_> = reference
        .writes
        .iter()
        .filter(|other| {
            other.at_ns > update.at_ns
                && other.host == update.host
                && other.write.updated_object() == Some(object)
        })
        .collect();
    let is_set_again = |name| later.iter().any(|other| other.write.parameters.contains_key(name));
    later.iter().any(|other| other.write.change != Change::Merges)
        || !later.is_empty() && update.write.parameters.keys().all(is_set_again)
}
