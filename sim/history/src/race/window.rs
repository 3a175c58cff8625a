//! The places at which a rival can change what a contender has read from a table. [`conflict`](super::conflict) has the others.
//!
//! Statements do not say which rows they touch. So two contenders conflict if they use one table, and the values that
//! their statements share rank the conflicts.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use holdover_wire::Change;

use super::contender::Contender;
use super::disorder::{Disorder, cause_of};
use super::touch::Touch;
use crate::cause::Rhythm;
use crate::history::History;
use crate::operation::{HostKind, Operation};
use crate::rows::RowWrite;
use crate::rows::table::bare_name;
use crate::text::{Words, words_of};

/// The gap between a contender's read and its next write.
#[derive(Clone, Debug)]
pub struct Window {
    /// The index of the write. For a file, it is that of the request.
    pub write: usize,
    /// The index of the call that waits: the write, its commit, or the read at a stand-in before it.
    pub held: usize,
    /// The index of the rival's first call that uses the same data.
    pub rival_call: Option<usize>,
    /// The number of values that those calls or requests share.
    pub shared_count: usize,
    /// Whether the data looks like a session or a rate limit, which even reads write.
    pub is_unlikely: bool,
    /// Whether the contender had changed the table before its read. It then often has a lock, so other windows come first.
    pub follows_own_change: bool,
}

impl Window {
    pub(super) fn at(write: usize, rival_call: Option<usize>, shared_count: usize) -> Self {
        Self {
            write,
            held: write,
            rival_call,
            shared_count,
            is_unlikely: false,
            follows_own_change: false,
        }
    }
}

/// One statement, with the names in its text and its values.
struct Statement {
    call: usize,
    names: Words,
    values: Words,
    /// Whether it returns rows on which later steps may depend.
    is_read: bool,
}

/// What a contender reads and writes.
pub struct Footprint<'a> {
    /// Its contender.
    pub contender: Contender<'a>,
    statements: Vec<Statement>,
    /// The compared tables that it writes or tries to, each with the index of the statement.
    written: Vec<(String, usize)>,
    /// The compared tables that its queries address.
    read_tables: Words,
    /// The compared tables of files that it has changed.
    pub(super) file_tables: Words,
    pub(super) request_values: Words,
    /// Its uses of compared data, in any store.
    pub(super) touches: Vec<Touch>,
    /// Whether it is a read that its server answers from memory at other times.
    pub(super) is_remembered: bool,
}

/// A query that calls a function also counts as a write, but its result decides the next step.
fn changes_data(call: &Operation) -> bool {
    call.request.as_ref().is_some_and(|request| request.writes) && call.change() != Change::Read
}

/// Whether the same request also succeeds without any call to the store that this one uses last.
fn is_remembered(read: &Contender<'_>) -> bool {
    let History { operations, outcomes, .. } = read.history;
    let Some(last) = read.calls.last() else { return false };
    operations.iter().enumerate().any(|(index, other)| {
        let mut during = operations[index..].iter().take_while(|call| call.at_ns <= other.end_ns());
        other.sent == read.start().sent
            && outcomes[index].is_applied
            && during.all(|call| call.peer_name() != operations[*last].peer_name())
    })
}

/// Whether some server polls or waits for work.
pub fn has_worker(history: &History) -> bool {
    history.steps().iter().any(|step| {
        step.host.kind == HostKind::Server && step.is_work && step.rhythm != Rhythm::Occasional
    })
}

/// The names in the statements that workers send without any request.
pub fn polled_names(history: &History) -> Words {
    let steps = history.steps();
    let mut seen = BTreeSet::new();
    let polls = steps.iter().filter(|step| step.rhythm != Rhythm::Occasional);
    let workers: BTreeSet<_> = polls.map(|step| &step.host.name).collect();
    let own = steps.iter().filter(|step| {
        step.host.kind == HostKind::Server
            && step.parent.is_none()
            && workers.contains(&step.host.name)
            && step.request.is_some()
            && seen.insert(step.site)
    });
    own.flat_map(|step| &step.access).flat_map(|access| access.mentions.clone()).collect()
}

impl<'a> Footprint<'a> {
    /// `is_compared` takes the role of a store and the name of a table, which is empty for other data.
    pub fn of(contender: Contender<'a>, is_compared: &dyn Fn(&str, &str) -> bool) -> Self {
        let History { operations, row_writes, .. } = contender.history;
        let mut statements = Vec::new();
        let mut written = Vec::new();
        let mut read_tables = Words::new();
        for &call in &contender.calls {
            let statement = &operations[call];
            let (Some(request), Some(access)) = (&statement.request, &statement.access) else {
                continue;
            };
            let names = access.mentions.clone();
            let mut values = words_of(&statement.sent);
            let text = request.shape.to_lowercase();
            values.retain(|value| !text.contains(&value.to_lowercase()));
            let is_read = contender.is_claim(call) || !changes_data(statement);
            statements.push(Statement { call, names, values, is_read });
            if access.collection.is_empty() || !is_compared(&access.store, &access.collection) {
                continue;
            }
            if request.writes {
                written.push((bare_name(&access.collection), call));
            } else {
                read_tables.insert(bare_name(&access.collection));
            }
        }
        let start = contender.start();
        let is_own = |write: &&RowWrite| {
            write.call.is_none()
                && start.peer_name() == Some(&write.writer.name)
                && (start.at_ns..=start.end_ns()).contains(&write.at_ns)
                && is_compared(&write.store, &write.table)
        };
        let file_tables = row_writes.iter().filter(is_own).map(|write| write.table.clone());
        let mut touches = contender.touches();
        touches.retain(|touch| {
            let access = operations[touch.call].access.as_ref();
            is_compared(&touch.store, access.map_or("", |access| &access.collection))
        });
        Self {
            is_remembered: contender.is_read() && is_remembered(&contender),
            touches,
            statements,
            written,
            read_tables,
            file_tables: file_tables.collect(),
            request_values: words_of(&start.sent),
            contender,
        }
    }

    /// Whether it changes existing rows of a table with one of these names, as a cancellation does.
    pub fn updates_any(&self, names: &Words) -> bool {
        let operations = &self.contender.history.operations;
        let mut updates =
            self.written.iter().filter(|(_, call)| operations[*call].change() != Change::Add);
        updates.any(|(table, _)| names.contains(table))
    }

    /// The windows in which a rival could make this contender's write stale. The likelier ones come first.
    pub fn table_windows(&self, rival: &Footprint<'_>) -> Vec<Window> {
        let mut tables: BTreeSet<_> = rival.written.iter().map(|(table, _)| table).collect();
        // A rival that was refused has only read what this one wrote. At another time, it might write any table that this one reads.
        let is_read =
            |table: &&String| rival.statements.iter().any(|one| one.names.contains(*table));
        if !rival.has_changed_rows() && self.written.iter().any(|(table, _)| is_read(&table)) {
            tables.extend(self.written.iter().map(|(table, _)| table).chain(&self.read_tables));
        }
        let mut windows = Vec::new();
        for table in tables {
            windows.extend(self.windows_of(table, rival));
        }
        windows.sort_by_key(|window| {
            (window.held, window.follows_own_change, Reverse(window.shared_count))
        });
        windows.dedup_by_key(|window| window.held);
        windows.extend(self.file_window(rival));
        windows.splice(..0, self.disorder_window(rival));
        windows.sort_by_key(|window| window.follows_own_change);
        windows
    }

    /// The place at which a webhook leaves its order, if the two use one table.
    fn disorder_window(&self, rival: &Footprint<'_>) -> Option<Window> {
        let early = cause_of(&rival.contender, &self.contender);
        let held = early.unwrap_or(self.contender.first);
        Disorder::of(&self.contender, held, &rival.contender)?;
        let writes_for = |one: &Footprint<'_>, other: &Footprint<'_>| {
            one.written
                .iter()
                .any(|(table, _)| other.statements.iter().any(|own| own.names.contains(table)))
                || !one.file_tables.is_disjoint(&other.file_tables)
        };
        let shared_count = self.request_values.intersection(&rival.request_values).count();
        let shared_count = shared_count + usize::from(early.is_some());
        (early.is_some() || writes_for(self, rival) || writes_for(rival, self))
            .then(|| Window::at(held, None, shared_count))
    }

    fn has_changed_rows(&self) -> bool {
        let writes = &self.contender.history.row_writes;
        writes.iter().any(|write| self.written.iter().any(|(_, call)| write.call == Some(*call)))
    }

    /// The windows after the reads of a table. Before the contender changes it, the last or the first read may be the one
    /// that decides. A later read can be stale too, as a sum is that has the contender's new row and lacks the rival's.
    fn windows_of(&self, table: &str, rival: &Footprint<'_>) -> Vec<Window> {
        let operations = &self.contender.history.operations;
        let mut changes = self.written.iter().filter(|(own, call)| {
            own == table && !operations[*call].is_idle && !self.contender.is_claim(*call)
        });
        let changed_at = changes.next().map_or(usize::MAX, |(_, call)| *call);
        let reads = self.statements.iter().filter(|one| one.is_read && one.names.contains(table));
        let before: Vec<_> = reads.clone().filter(|read| read.call < changed_at).collect();
        let after = reads.filter(|read| read.call > changed_at);
        let deciding = [before.last(), before.first()].into_iter().flatten().copied().chain(after);
        let windows = deciding.filter_map(|read| {
            let follows_own_change = read.call > changed_at;
            Some(Window { follows_own_change, ..self.window(read, table, rival)? })
        });
        windows.collect()
    }

    /// The first write after a read is held, because it has not locked the rival out of any row yet.
    fn window(&self, read: &Statement, table: &str, rival: &Footprint<'_>) -> Option<Window> {
        let operations = &self.contender.history.operations;
        let mut later = self.contender.calls.iter().copied().filter(|call| *call > read.call);
        let held =
            later.find(|call| changes_data(&operations[*call]) && !operations[*call].is_idle)?;
        let others = || rival.statements.iter().filter(|one| one.names.contains(table));
        let is_written = |one: &&Statement| rival.written.iter().any(|(_, call)| *call == one.call);
        let rival_call = others().find(is_written).or(others().next()).map(|one| one.call);
        let shared = others().map(|other| other.values.intersection(&read.values).count());
        Some(Window::at(held, rival_call, shared.max().unwrap_or(0)))
    }

    /// The rival reads while this contender commits.
    fn file_window(&self, rival: &Footprint<'_>) -> Option<Window> {
        let [own, other] = [self.contender.start(), rival.contender.start()];
        let conflicts = !self.file_tables.is_empty()
            && !rival.contender.is_job
            && own.peer_name() == other.peer_name()
            && (rival.file_tables.is_empty() || !self.file_tables.is_disjoint(&rival.file_tables));
        let shared_count = self.request_values.intersection(&rival.request_values).count();
        conflicts.then(|| Window::at(self.contender.first, None, shared_count))
    }
}
