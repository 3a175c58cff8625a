//! The jobs that are less than a request's whole work, or that no request has started.
//!
//! For example, `POST /billing` updates orders 701 and 702 one at a time. Each is a job, so the failure of 701 does not
//! excuse 702. Rows with a common parent stay one work, as the steps of a workflow do.

use std::collections::{BTreeMap, BTreeSet};

use holdover_wire::Change;

use super::facts::{Facts, Stretch};
use super::handlers::in_order;
use super::model::{Origin, Owner, Work, WorkId, Works};
use super::touch::RowId;
use crate::cause::Rhythm;
use crate::history::History;
use crate::text::{Words, group};

/// Adds the jobs to the works of the requests, and gives each its acts.
pub(super) fn split(
    works: &mut Works,
    history: &History,
    facts: &Facts<'_>,
    stretches: &[Stretch],
) {
    // The outer `None` is an act of several requests, which stays theirs.
    let parents: Vec<_> = works
        .owners
        .iter()
        .map(|owner| match owner.known() {
            Some(known) => (known.len() == 1).then(|| known.first().copied()),
            None => Some(None),
        })
        .collect();
    let order = in_order(history.acts());
    let families = group(order.into_iter().filter(|act| parents[*act].is_some()), |act| {
        parents[*act].flatten()
    });
    for (parent, acts) in families {
        let rows = match parent {
            Some(_) => batch(&acts, facts),
            None => prepared(works, facts, stretches),
        };
        let first = works.all.len();
        let jobs: BTreeMap<_, _> = rows.iter().copied().zip(first..).collect();
        let links = jobs
            .iter()
            .flat_map(|(row, job)| facts.parents(row).into_iter().map(move |link| (link, *job)));
        let children = group(links, |(link, _)| link.clone());
        for row in &rows {
            let related = facts.parents(row).into_iter().flat_map(|link| &children[&link]);
            works.all.push(Work {
                origin: Origin::Job(facts.table_name(row).into()),
                start_ns: 0,
                calls: Vec::new(),
                parent,
                prerequisites: related.map(|(_, job)| *job).collect(),
                given: facts.ids_of_row(row),
                returned: Words::new(),
            });
        }
        if !jobs.is_empty() {
            assign(works, &jobs, &acts, facts);
        }
    }
    for stretch in stretches.iter().filter(|stretch| stretch.has_claim) {
        let owners = stretch.acts.iter().filter_map(|act| works.owners[*act].known()).flatten();
        let jobs: BTreeSet<_> =
            owners.copied().filter(|work| works.all[*work].calls.is_empty()).collect();
        if jobs.len() == 1 {
            for act in &stretch.acts {
                works.owners[*act] = Owner::Known(jobs.clone());
            }
        }
    }
}

/// The one row that an act claims or updates.
fn taken_row<'a>(act: usize, facts: &'a Facts<'_>) -> Option<&'a RowId> {
    let own = &facts.acts[act];
    match own.rhythm {
        Rhythm::Claim => own.only_row(),
        Rhythm::Occasional if own.change == Change::Set => own.only_row(),
        Rhythm::Occasional | Rhythm::Periodic => None,
    }
}

/// The rows of the first table in which a request's `acts` take several, of which no two have a common parent.
fn batch<'a>(acts: &[usize], facts: &'a Facts<'_>) -> Vec<&'a RowId> {
    let taken = distinct(acts.iter().filter_map(|act| taken_row(*act, facts)));
    let tables = group(taken.iter().copied(), |row| row.table);
    let is_batch = |rows: &&Vec<&RowId>| {
        let mut seen = Words::new();
        rows.len() > 1
            && rows.iter().flat_map(|row| facts.parents(row)).all(|parent| seen.insert(parent))
    };
    let in_order = distinct(taken.iter().map(|row| row.table));
    in_order.iter().map(|table| &tables[table]).find(is_batch).cloned().unwrap_or_default()
}

/// The rows that workers take, although no request is known to have written them. A thread's further tables, such as
/// that of the stock, have no jobs.
fn prepared<'a>(works: &Works, facts: &'a Facts<'_>, stretches: &[Stretch]) -> Vec<&'a RowId> {
    let is_unowned = |act: &usize| works.owners[*act].known().is_none();
    let is_prepared = |row: &&RowId| {
        works
            .writers(row)
            .iter()
            .all(|act| is_unowned(act) && facts.acts[*act].change != Change::Add)
    };
    let rows = stretches.iter().flat_map(|stretch| {
        let taken = || stretch.acts.iter().filter_map(|act| Some((act, taken_row(*act, facts)?)));
        let table = taken().next().map(|(_, row)| row.table);
        taken()
            .filter(move |(act, row)| Some(row.table) == table && is_unowned(act))
            .map(|(_, row)| row)
    });
    distinct(rows.filter(is_prepared))
}

fn distinct<T: Ord + Copy>(items: impl Iterator<Item = T>) -> Vec<T> {
    let mut seen = BTreeSet::new();
    items.filter(|item| seen.insert(*item)).collect()
}

/// Gives each job those of `acts` that have its row, or an id that tells it from the others.
fn assign(works: &mut Works, jobs: &BTreeMap<&RowId, WorkId>, acts: &[usize], facts: &Facts<'_>) {
    let Works { all, owners, holders, .. } = works;
    let ids = jobs.values().flat_map(|job| all[*job].given.iter().map(move |id| (id, *job)));
    let mut ids = group(ids, |(id, _)| *id);
    ids.retain(|id, own| own.len() == 1 && (jobs.len() > 1 || id.contains(char::is_numeric)));
    for (id, job) in ids.values().flatten() {
        let own = holders.entry(String::clone(id)).or_default();
        own.retain(|work| Some(*work) != all[*job].parent);
        own.insert(*job);
    }
    for act in acts {
        let own = &facts.acts[*act];
        let mut named: BTreeSet<_> =
            own.rows.iter().filter_map(|row| jobs.get(row).copied()).collect();
        // An update of another row is about that row, whatever its values say.
        if named.is_empty() && (own.rows.is_empty() || own.change == Change::Add) {
            named = own.ids.iter().filter_map(|id| Some(ids.get(id)?[0].1)).collect();
        }
        if named.len() == 1 {
            owners[*act] = Owner::Known(named);
        }
    }
}
