//! Counts the writes to tables by their kind.
//!
//! A write's *kind* is its role, its statement and its constant words. An ORM sets `paid` and `failed` with one
//! statement, so the statement alone would not do.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use super::difference::TableDifference;
use super::write::RowWrite;
use crate::history::History;
use crate::text::{Words, common, group};

pub(crate) type Kind = (Arc<str>, String, String, Words);

/// What the writes of fault-free runs have in common.
#[derive(Default)]
pub(crate) struct WriteKinds {
    /// The names that every run writes.
    constants: Words,
    /// The names that any run writes, or that its clients send.
    known: Words,
    /// The kinds whose number varies, such as a heartbeat.
    erratic: BTreeSet<Kind>,
}

impl WriteKinds {
    pub(crate) fn learn(runs: &[Arc<History>]) -> Self {
        let names = |run: &Arc<History>| -> Words {
            run.row_writes.iter().flat_map(|write| write.names.iter().cloned()).collect()
        };
        let mut kinds = Self {
            constants: common(runs.iter().map(names)),
            known: runs.iter().flat_map(|run| &names(run) | &run.sent_words()).collect(),
            erratic: BTreeSet::new(),
        };
        let counts = runs.iter().map(|run| {
            let alike = group(&run.row_writes, |write| kinds.kind(write)).into_iter();
            alike.map(|(kind, writes)| (kind, writes.len())).collect::<BTreeMap<_, _>>()
        });
        let counts: Vec<_> = counts.collect();
        let varies = |kind: &&Kind| counts.iter().any(|run| run.get(*kind) != counts[0].get(*kind));
        kinds.erratic = counts.iter().flat_map(BTreeMap::keys).filter(varies).cloned().collect();
        kinds
    }

    pub(crate) fn kind(&self, write: &RowWrite) -> Kind {
        let role = Arc::clone(&write.writer.role);
        (role, write.label.clone(), write.shape.clone(), &write.names & &self.constants)
    }

    pub(crate) fn are_alike(&self, write: &RowWrite, other: &RowWrite) -> bool {
        self.kind(write) == self.kind(other)
    }

    pub(crate) fn is_steady(&self, write: &RowWrite) -> bool {
        !self.erratic.contains(&self.kind(write))
    }

    pub(crate) fn tally<'a>(&'a self, run: &'a History) -> Tally<'a> {
        let mut tally =
            Tally { kinds: self, by_kind: BTreeMap::new(), by_statement: BTreeMap::new() };
        for write in &run.row_writes {
            tally.by_kind.entry(self.kind(write)).or_default().add(write);
            tally.by_statement.entry((&write.label, &write.shape)).or_default().add(write);
        }
        tally
    }

    pub(crate) fn last_of_each<'a>(
        &self,
        writes: impl Iterator<Item = &'a RowWrite>,
    ) -> Vec<&'a RowWrite> {
        let last: BTreeMap<_, _> = writes.map(|write| (self.kind(write), write)).collect();
        last.into_values().collect()
    }

    /// The names that a run's writes of this kind are the first to have, such as `paid`. No client has sent them.
    pub(crate) fn introduced_names(&self, run: &History, model: &RowWrite) -> Words {
        let earlier = run.row_writes.iter().take_while(|write| !self.are_alike(write, model));
        let own = earlier.filter(|write| write.table == model.table);
        let known: Words = own.flat_map(|write| write.names.iter().cloned()).collect();
        &(&model.names - &known) - &run.sent_words()
    }

    /// The names that a run writes, and that neither fault-free runs nor its clients have, such as `failed`.
    pub(crate) fn new_names(&self, run: &History) -> Words {
        let written: Words =
            run.row_writes.iter().flat_map(|write| write.names.iter().cloned()).collect();
        &(&written - &self.known) - &run.sent_words()
    }
}

/// The counts of one run's writes.
pub(crate) struct Tally<'a> {
    kinds: &'a WriteKinds,
    by_kind: BTreeMap<Kind, Parts<'a>>,
    by_statement: BTreeMap<(&'a str, &'a str), Parts<'a>>,
}

impl Tally<'_> {
    /// The number of writes that are of this one's kind.
    pub(crate) fn count(&self, model: &RowWrite) -> usize {
        self.by_kind.get(&self.kinds.kind(model)).map_or(0, |parts| parts.count(model))
    }

    /// The number of writes that have this one's statement, whatever their values.
    pub(crate) fn statement_count(&self, model: &RowWrite) -> usize {
        let parts = self.by_statement.get(&(&*model.label, &*model.shape));
        parts.map_or(0, |parts| parts.count(model))
    }
}

/// The writes of one statement, as the first and the number of those that [`RowWrite::is_same_part_as`] treats alike.
#[derive(Default)]
struct Parts<'a>(BTreeMap<(&'a str, bool, bool), (&'a RowWrite, usize)>);

impl<'a> Parts<'a> {
    fn add(&mut self, write: &'a RowWrite) {
        let part = (&*write.table, write.changes.is_empty(), write.is_secondary);
        self.0.entry(part).or_insert((write, 0)).1 += 1;
    }

    fn count(&self, model: &RowWrite) -> usize {
        let alike = self.0.values().filter(|(first, _)| first.is_same_part_as(model));
        alike.map(|(_, count)| count).sum()
    }
}

pub(crate) fn with_statement<'a>(
    run: &'a History,
    model: &'a RowWrite,
) -> impl Iterator<Item = &'a RowWrite> {
    run.row_writes.iter().filter(|write| write.is_same_part_as(model))
}

/// The update of a file shows only the columns that have changed. Returns whether the run has made one as often as the
/// reference, if those count that have changed further columns too.
pub(crate) fn is_within_wider_writes(model: &RowWrite, sides: [&History; 2]) -> bool {
    if model.call.is_some() || model.access.fields.is_empty() {
        return false;
    }
    let includes_model = |write: &&RowWrite| {
        write.label == model.label
            && write.shares_table(model)
            && model.names == write.names
            && model.access.fields.iter().all(|column| write.assigns(column))
    };
    let [own, usual] =
        sides.map(|history| history.row_writes.iter().filter(includes_model).count());
    own >= usual
}

/// The writes of a run that name a table or, if there are none, those that may change it through a function.
pub(crate) fn writes_to<'a, 'b>(
    run: &'a History,
    table: &'b TableDifference,
) -> impl Iterator<Item = &'a RowWrite> + use<'a, 'b> {
    let is_direct = |write: &RowWrite| write.goes_to(&table.role, &table.path);
    let has_direct_write = run.row_writes.iter().any(is_direct);
    run.row_writes.iter().filter(move |write| {
        // A trigger or a cascade makes any statement indirect.
        if has_direct_write { is_direct(write) } else { write.store == table.role }
    })
}

/// Those of some `writes` of a run that are among its [writes to a table](writes_to).
pub(crate) fn select_writes_to<'a>(
    run: &History,
    table: &TableDifference,
    writes: &[&'a RowWrite],
) -> Vec<&'a RowWrite> {
    let is_to_table =
        |write: &&RowWrite| writes_to(run, table).any(|own| std::ptr::eq(own, *write));
    writes.iter().copied().filter(is_to_table).collect()
}
