//! The items whose keys mean the same in both runs.
//!
//! Items are usually compared whatever their keys, because jobs in another order swap their ids. But if a lost transfer
//! leaves `balance:1` at 10 and `balance:2` at 0 instead of the reverse, only the keys show it. So an item is *pinned* to its
//! key if the fault-free runs agree on each key, and
//!
//! * it is a row that was there before the run, or
//! * clients have sent the ids in its name, and have made the same writes in the same order in both runs.

use std::collections::{BTreeMap, BTreeSet};

use holdover_standin::words;
use holdover_wire::Change;

use super::entry::{Entry, Fields};
use crate::comparison::is_generated;
use crate::history::History;
use crate::rows::table::Table;
use crate::snapshot::changed_row_key;
use crate::text::{Words, group, has_digit};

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

/// Keeps the `keys` of the rows that a run has not inserted.
pub(super) fn retain_prepared(keys: &mut Words, table: &Table, run: &History) {
    let has_unlogged_insert = run.row_writes.iter().any(|write| {
        write.access.change == Change::Add
            && write.changes.is_empty()
            && write.goes_to(&table.role, &table.path)
    });
    if has_unlogged_insert {
        keys.clear();
    }
    for change in run.changes.iter().filter(|change| change.before.is_none()) {
        let mut paths = table.partitions.iter().chain([&table.path]);
        if change.store == table.role && paths.any(|path| **path == *change.collection) {
            keys.remove(&changed_row_key(table, change));
        }
    }
}

/// Whether two sides have the same keys, so that no gap has moved any.
pub(super) fn have_same_keys(own: &[Entry], usual: &[Entry]) -> bool {
    let [own, usual] = [own, usual]
        .map(|side| -> BTreeSet<_> { side.iter().map(|entry| &entry.item.key).collect() });
    own == usual
}

/// The words that clients have sent, unless their successful writes differ between two runs.
pub(super) fn shared_sent_words(runs: [&History; 2]) -> Words {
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
    if own == usual { runs[0].sent_words() } else { Words::new() }
}

/// Whether a name has ids, and each is among the `sent` words.
pub(super) fn has_sent_ids(name: &str, sent: &Words) -> bool {
    let mut ids = words::tokens(name).filter(|word| has_digit(word)).peekable();
    ids.peek().is_some() && ids.all(|id| sent.contains(id))
}
