//! The committed writes to tables. Those to a server are its statements, as its [stream](crate::changes) corrects them,
//! and those to a file are the differences between its versions.

use std::sync::Arc;

use holdover_standin::words;
use holdover_wire::{Access, Cell, Cells, Change};

use super::table::{Column, Extent, Row, Table, bare_name, date_of, names_table};
use crate::changes::change::{Author, ItemId, StoreChange, Values, version_of_row};
use crate::operation::{Host, Operation};
use crate::text::{Words, group, is_name, surplus, words_of};

/// A write that has changed rows.
#[derive(Clone, Debug)]
pub struct RowWrite {
    /// The host that made it.
    pub writer: Host,
    /// The role of the host that has the table.
    pub store: Arc<str>,
    /// The collection of its access or, if that is a partition, its table.
    pub table: String,
    /// The index of its statement. A write to a file has none.
    pub call: Option<usize>,
    /// Such as `UPDATE orders`.
    pub label: String,
    /// The time at which it was made.
    pub at_ns: u64,
    /// What its codec or its file says that it does.
    pub(crate) access: Arc<Access>,
    /// Tells it from other writes with the same label.
    pub(crate) shape: String,
    /// The values that look written rather than generated, such as `paid`.
    pub(crate) names: Words,
    /// For a write to a file: the row's key or else its old values as conditions, and the whole new row.
    pub(crate) cells: Option<Cells>,
    /// The writer's thread, if that is known.
    pub(crate) thread: Option<u64>,
    /// What its store says that it has written, even with equal values. Empty if only its text is known.
    pub(crate) changes: Vec<Arc<StoreChange>>,
    /// Whether the previous write has the same statement, and another table.
    pub(crate) is_secondary: bool,
    /// Whether its statement writes another table and does not name this one, as with a trigger or a cascade.
    pub(crate) is_triggered: bool,
}

impl RowWrite {
    /// The write that the text of a statement suggests.
    pub(crate) fn of_statement(index: usize, call: &Operation) -> Option<Self> {
        let (request, access) = call.request.as_ref().zip(call.access.as_ref())?;
        // Only the first execution of a prepared statement has its text.
        let syntax: Words = words::tokens(&request.shape).map(str::to_lowercase).collect();
        let mut names = words_of(&call.sent);
        names.retain(|word| is_name(word) && !syntax.contains(&word.to_lowercase()));
        Some(Self {
            writer: call.host.clone(),
            store: Arc::clone(&access.store),
            table: access.collection.clone(),
            call: Some(index),
            label: request.text.clone(),
            at_ns: call.at_ns,
            access: Arc::clone(access),
            shape: request.shape.clone(),
            names,
            cells: None,
            thread: call.thread,
            changes: Vec::new(),
            is_secondary: false,
            is_triggered: false,
        })
    }

    /// Whether both have one statement and, as far as their stores say, one table.
    pub(crate) fn is_same_part_as(&self, model: &Self) -> bool {
        if self.shape != model.shape || self.label != model.label {
            return false;
        }
        match (self.changes.is_empty(), model.changes.is_empty()) {
            (false, false) => self.table.rsplit('.').next() == model.table.rsplit('.').next(),
            (false, true) => !self.is_secondary,
            (true, _) => true,
        }
    }

    /// Whether it may set this column of an existing row.
    pub(crate) fn assigns(&self, column: &str) -> bool {
        self.access.fields.iter().any(|field| field.eq_ignore_ascii_case(column))
    }

    /// Whether it assigns this column, or may do so indirectly.
    pub(crate) fn may_assign(&self, column: &str) -> bool {
        self.assigns(column) || self.is_indirect()
    }

    /// Whether it may account for a difference in this column. The access of a write to a file omits its times.
    pub(crate) fn may_change(&self, column: &str, is_time: bool) -> bool {
        self.may_assign(column) || is_time && self.call.is_none()
    }

    /// Whether it may set a column that another write sets.
    pub(crate) fn overwrites(&self, other: &Self) -> bool {
        self.shares_table(other) && other.access.fields.iter().any(|field| self.assigns(field))
    }

    pub(crate) fn shares_table(&self, other: &Self) -> bool {
        self.store == other.store && self.table == other.table
    }

    /// Whether it may write any table, as a function or a procedure does.
    pub(crate) fn is_indirect(&self) -> bool {
        !self.access.change.is_direct()
    }

    /// Whether it names the table with this role and path.
    pub fn goes_to(&self, role: &str, path: &str) -> bool {
        *self.store == *role && names_table(&self.table, path)
    }

    /// Whether it may insert into the table with this path, as any part of a `WITH` query can.
    pub(crate) fn inserts_into(&self, path: &str) -> bool {
        self.access.mentions.contains("into") && self.access.mentions.contains(&bare_name(path))
    }
}

/// The statements that have changed rows. `is_committed` takes the index of an operation.
pub(crate) fn statements(
    operations: &[Operation],
    is_committed: impl Fn(usize) -> bool,
) -> Vec<RowWrite> {
    let calls = operations.iter().enumerate();
    let writes =
        calls.filter(|(index, call)| call.is_write() && !call.is_idle && is_committed(*index));
    writes.filter_map(|(index, call)| RowWrite::of_statement(index, call)).collect()
}

/// The writes that turn one version of a host's file into the next.
pub fn changes(
    writer: &Host,
    thread: Option<u64>,
    before: &[Table],
    after: &[Table],
    at_ns: u64,
) -> Vec<RowWrite> {
    let mut found = Vec::new();
    for table in after.iter().filter(|table| table.extent == Extent::Whole) {
        let earlier = before.iter().find(|earlier| earlier.path == table.path);
        let earlier = earlier.map_or(&[][..], |earlier| &earlier.rows);
        let write = |old, new| file_write(Commit { writer, thread, at_ns }, table, old, new);
        let mut removed =
            group(surplus(earlier, &table.rows, |row| *row).into_iter().rev(), |row| {
                key_of(table, row)
            });
        for row in surplus(&table.rows, earlier, |row| *row) {
            let old = removed.get_mut(&key_of(table, row)).and_then(Vec::pop);
            found.push(write(old, Some(row)));
        }
        found.extend(removed.into_values().flatten().map(|row| write(Some(row), None)));
    }
    found
}

/// A commit to a file.
#[derive(Clone, Copy)]
struct Commit<'a> {
    writer: &'a Host,
    thread: Option<u64>,
    at_ns: u64,
}

fn file_write(commit: Commit<'_>, table: &Table, old: Option<&Row>, new: Option<&Row>) -> RowWrite {
    let (verb, change) = match (old, new) {
        (None, _) => ("INSERT", Change::Add),
        (_, None) => ("DELETE", Change::Delete),
        _ => ("UPDATE", Change::Set),
    };
    let (mut fields, mut names) = (Vec::new(), Words::new());
    for (place, (column, value)) in table.columns.iter().zip(new.into_iter().flatten()).enumerate()
    {
        if let Some(old) = old {
            if old.get(place) == Some(value) {
                continue;
            }
            // Whether a time changes depends on the timing.
            if column.is_time || value.as_deref().and_then(date_of).is_some() {
                continue;
            }
            fields.push(column.name.clone());
        }
        let tokens = value.iter().flat_map(|value| words::tokens(value));
        names.extend(tokens.filter(|word| is_name(word)).map(String::from));
    }
    let label = format!("{verb} {}", table.name);
    let values = |row: &Row| {
        version_of_row(table.columns.iter().map(|column| column.name.clone()).zip(row.clone()))
    };
    let logged = StoreChange {
        store: Arc::clone(&table.role),
        collection: table.path.as_str().into(),
        item: ItemId::Row(new.or(old).map_or_default(|row| key_of(table, row))),
        before: old.map(values),
        after: new.map(values),
        at_ns: commit.at_ns,
        by: Some(Author {
            host: commit.writer.clone(),
            thread: commit.thread,
            label: Some(label.clone()),
            call: None,
            request: None,
        }),
        is_expiry: false,
    };
    let store = Arc::clone(&table.role);
    let access =
        Access { store, collection: table.path.clone(), change, fields, mentions: Words::new() };
    RowWrite {
        writer: commit.writer.clone(),
        store: Arc::clone(&table.role),
        table: table.path.clone(),
        call: None,
        label,
        at_ns: commit.at_ns,
        shape: access.fields.join(", "),
        access: access.into(),
        names,
        cells: Some(row_cells(table, old, new)),
        thread: commit.thread,
        changes: vec![logged.into()],
        is_secondary: false,
        is_triggered: false,
    }
}

fn row_cells(table: &Table, old: Option<&Row>, new: Option<&Row>) -> Cells {
    let cells = |row: &Row, is_wanted: fn(&Column) -> bool| -> Vec<Cell> {
        let values = table.columns.iter().zip(row).filter(|(column, _)| is_wanted(column));
        values
            .filter_map(|(column, value)| Some(Cell::new(Some(&column.name), value.as_ref()?)))
            .collect()
    };
    let whole = |row| cells(row, |_| true);
    let conditions = if table.columns.iter().any(|column| column.is_key) {
        old.or(new).map(|row| cells(row, |column| column.is_key))
    } else {
        old.map(whole)
    };
    let written = new.map(whole).into_iter().collect();
    Cells { conditions: conditions.unwrap_or_default(), written, returned: Vec::new() }
}

/// In a table without a key, any row may be a version of any other.
fn key_of(table: &Table, row: &Row) -> Values {
    let keys = table.columns.iter().zip(row).filter(|(column, _)| column.is_key);
    keys.map(|(column, value)| (column.name.clone(), value.clone())).collect()
}
