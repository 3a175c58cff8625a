//! The committed writes to tables. Those to a server are its statements, and those to a file are the differences
//! between its versions.

use std::sync::Arc;

use holdover_standin::words;
use holdover_wire::{Access, Cell, Cells, Change};

use super::table::{Column, Extent, Row, Table, bare_name, date_of, names_table};
use crate::operation::{Host, Operation};
use crate::text::{Words, is_name, surplus, words_of};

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
    /// For a write to a file: the columns whose times it has changed, which its access omits.
    changed_times: Vec<String>,
    /// The writer's thread, if that is known.
    pub(crate) thread: Option<u64>,
}

impl RowWrite {
    /// Whether it may set this column of an existing row.
    pub(crate) fn assigns(&self, column: &str) -> bool {
        self.access.fields.iter().any(|field| field.eq_ignore_ascii_case(column))
    }

    /// Whether it assigns this column, or may do so indirectly.
    pub(crate) fn may_assign(&self, column: &str) -> bool {
        self.assigns(column) || self.is_indirect()
    }

    /// Whether it [may assign](Self::may_assign) this column, or has changed its time in a file.
    pub(crate) fn may_set(&self, column: &str) -> bool {
        self.may_assign(column) || self.changed_times.iter().any(|time| time == column)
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
    let mut writes = Vec::new();
    for (index, call) in operations.iter().enumerate() {
        let (Some(request), Some(access)) = (&call.request, &call.access) else { continue };
        if !call.is_write() || call.is_idle || !is_committed(index) {
            continue;
        }
        // Only the first execution of a prepared statement has its text.
        let syntax: Words = words::tokens(&request.shape).map(str::to_lowercase).collect();
        let mut names = words_of(&call.sent);
        names.retain(|word| is_name(word) && !syntax.contains(&word.to_lowercase()));
        writes.push(RowWrite {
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
            changed_times: Vec::new(),
            thread: call.thread,
        });
    }
    writes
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
        if earlier == table.rows {
            continue;
        }
        let mut removed = surplus(earlier, &table.rows, |row| *row);
        let mut add = |verb: &str,
                       change,
                       fields: Vec<String>,
                       values: Vec<&String>,
                       cells,
                       changed_times| {
            let access = Access {
                store: Arc::clone(&table.role),
                collection: table.path.clone(),
                change,
                fields,
                mentions: Words::new(),
            };
            let tokens = values.into_iter().flat_map(|value| words::tokens(value));
            found.push(RowWrite {
                writer: writer.clone(),
                store: Arc::clone(&table.role),
                table: table.path.clone(),
                call: None,
                label: format!("{verb} {}", table.name),
                at_ns,
                shape: access.fields.join(", "),
                access: access.into(),
                names: tokens.filter(|word| is_name(word)).map(String::from).collect(),
                cells: Some(cells),
                changed_times,
                thread,
            });
        };
        for row in surplus(&table.rows, earlier, |row| *row) {
            if let Some(place) = removed.iter().position(|old| has_same_key(table, old, row)) {
                let cells = row_cells(table, Some(removed[place]), Some(row));
                let values = table.columns.iter().zip(row).zip(removed.remove(place));
                let changed = values.filter(|((_, new), old)| new != old);
                // Whether a time changes depends on the timing.
                let (times, changed): (Vec<_>, Vec<_>) = changed.partition(|((column, new), _)| {
                    column.is_time || new.as_deref().and_then(date_of).is_some()
                });
                let times = times.iter().map(|((column, _), _)| column.name.clone()).collect();
                let (columns, values): (Vec<_>, Vec<_>) = changed
                    .into_iter()
                    .map(|((column, new), _)| (column.name.clone(), new))
                    .unzip();
                add(
                    "UPDATE",
                    Change::Set,
                    columns,
                    values.into_iter().flatten().collect(),
                    cells,
                    times,
                );
            } else {
                let cells = row_cells(table, None, Some(row));
                add(
                    "INSERT",
                    Change::Add,
                    Vec::new(),
                    row.iter().flatten().collect(),
                    cells,
                    Vec::new(),
                );
            }
        }
        for row in removed {
            add(
                "DELETE",
                Change::Delete,
                Vec::new(),
                Vec::new(),
                row_cells(table, Some(row), None),
                Vec::new(),
            );
        }
    }
    found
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
fn has_same_key(table: &Table, old: &Row, new: &Row) -> bool {
    let mut values = table.columns.iter().zip(old.iter().zip(new));
    values.all(|(column, (old, new))| !column.is_key || old == new)
}
