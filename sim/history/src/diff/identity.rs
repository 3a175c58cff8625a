//! The items whose keys mean the same in both runs.
//!
//! Items are usually compared whatever their keys, because jobs in another order swap their ids. But if a lost transfer
//! leaves `balance:1` at 10 and `balance:2` at 0 instead of the reverse, only the keys show it. So an item is *pinned* to its
//! key if the fault-free runs agree on each key, and
//!
//! * it is a row that was there before the first request, or
//! * clients have sent the ids in its name, and have made the same writes in the same order in both runs.

use std::collections::{BTreeMap, BTreeSet};

use holdover_standin::words;
use holdover_wire::Change;

use super::entry::{Entry, Fields};
use super::gaps::renumbered;
use super::moved::MovedIds;
use crate::comparison::is_generated;
use crate::history::History;
use crate::rows::table::Table;
use crate::rows::write::RowWrite;
use crate::snapshot::changed_row_key;
use crate::text::{Words, common, group, has_digit};

/// Whether all runs have the same entry under each key.
pub(super) fn agree_on_keys(runs: &[Vec<Entry>]) -> bool {
    fn by_key(run: &[Entry]) -> BTreeMap<&String, &Fields> {
        run.iter().map(|entry| (&entry.item.key, &entry.fields)).collect()
    }
    runs.iter().skip(1).all(|run| by_key(run) == by_key(&runs[0]))
}

/// The keys that each side has once, and with other values.
pub(super) fn differing_keys(own: &[Entry], usual: &[Entry]) -> Words {
    let [own, usual] = [own, usual].map(|side| group(side, |entry| &entry.item.key));
    let differing = own.iter().filter(|(key, own)| {
        matches!((&own[..], usual.get(*key).map(Vec::as_slice)), ([own], Some([usual])) if own.fields != usual.fields)
    });
    differing.map(|(key, _)| (*key).clone()).collect()
}

/// Keeps the `keys` of the rows that a run has not inserted since its clients began.
pub(super) fn retain_prepared(keys: &mut Words, table: &Table, run: &History) {
    let changes = run.changes.iter().filter(|change| {
        let mut paths = table.partitions.iter().chain([&table.path]);
        change.store == table.role && paths.any(|path| **path == *change.collection)
    });
    let is_insert = |write: &RowWrite| {
        write.access.change == Change::Add
            && write.at_ns >= run.start_ns()
            && write.goes_to(&table.role, &table.path)
    };
    // Only a log says which rows are new.
    if changes.clone().next().is_none() && run.row_writes.iter().any(is_insert) {
        keys.clear();
    }
    for change in changes.filter(|change| change.before.is_none() && change.at_ns >= run.start_ns())
    {
        keys.remove(&changed_row_key(table, change));
    }
}

/// The keys of the items that differ from the reference's, or that the run has under another key, if clients have chosen
/// those. `name_of` leaves out the part of a key that only says where the project is.
pub(super) fn chosen_keys<'a>(
    own: &'a [Entry],
    usual: &'a [Entry],
    name_of: impl Fn(&'a str) -> &'a str,
    runs: [&History; 2],
    moved: &MovedIds,
) -> Words {
    let [own_keys, usual_keys] = [own, usual]
        .map(|side| -> BTreeSet<_> { side.iter().map(|entry| entry.item.key.as_str()).collect() });
    let mut keys = differing_keys(own, usual);
    if !own_keys.is_subset(&usual_keys) {
        keys.extend(usual_keys.difference(&own_keys).map(|key| (*key).to_owned()));
    }
    if keys.is_empty() {
        return keys;
    }
    let sent = shared_sent_words(runs);
    let names =
        [&own_keys, &usual_keys].map(|side| Vec::from_iter(side.iter().map(|key| name_of(key))));
    // After a gap, a key means another item in each run.
    let [higher, _] = renumbered(names.clone());
    let is_gap = |id: String| {
        let mut new_keys = own_keys.difference(&usual_keys);
        !sent.contains(&id)
            || moved.include(None, &id)
            || new_keys.any(|key| words::contains_whole(key, &id) && is_made_up(&id, key, runs[0]))
    };
    if higher.iter().map(i64::to_string).any(is_gap) {
        return Words::new();
    }
    let ids_of = |name: &str| -> Words {
        words::tokens(name).filter(|word| has_digit(word)).map(String::from).collect()
    };
    // All names may start with a version such as `v2`.
    let constant = common(names.iter().flatten().map(|name| ids_of(name)));
    let chosen = usual_keys.into_iter().filter(|key| {
        let ids = &ids_of(name_of(key)) - &constant;
        keys.contains(*key) && !ids.is_empty() && ids.is_subset(&sent)
    });
    chosen.map(String::from).collect()
}

/// Whether the request before the first write to a key of Redis lacks an id. Another may have that number by chance.
fn is_made_up(id: &str, key: &str, run: &History) -> bool {
    run.writers_of_key(key).first().is_some_and(|write| {
        let request = run.requests.iter().rfind(|request| request.call < *write);
        request.is_none_or(|request| !request.tokens.contains(id))
    })
}

/// The words that clients have sent in both runs, unless their successful writes differ.
fn shared_sent_words(runs: [&History; 2]) -> Words {
    let [own, usual] = runs.map(|run| {
        let confirmed =
            run.requests.iter().filter(|request| run.outcomes[request.call].is_confirmed);
        let writes = confirmed.map(|request| {
            let tokens = request.tokens.iter().filter(|word| !is_generated(word));
            (&request.sending.client, Vec::from_iter(tokens))
        });
        let mut writes: Vec<_> = writes.collect();
        writes.dedup();
        writes
    });
    if own == usual { common(runs.map(History::sent_words)) } else { Words::new() }
}
