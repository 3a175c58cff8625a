//! The values of SQL calls. Unlike a label, they are compared but never shown.

/// A call keeps this many written rows, and as many returned ones.
const ROWS_MAX: usize = 10_000;

/// A longer value is left out.
const VALUE_BYTES_MAX: usize = 64 << 10;

/// A call's later cells are left out once the earlier ones take this much memory.
pub(crate) const CALL_BYTES_MAX: usize = 4 << 20;

/// Decodes one connection, and returns an entry for each call.
///
/// Pipelined calls share packets, so the server's bytes are one stream, from its first byte on.
pub type DecodeCells = fn(calls: &[&[u8]], from_server: &[u8]) -> Vec<Cells>;

/// A value other than `NULL`.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Cell {
    /// Its column in lower case, without a table or quotes, if that is known.
    pub column: Option<String>,
    /// Its text, as the server would print it.
    pub value: String,
}

impl Cell {
    /// Creates a cell, with its column in lower case.
    pub fn new(column: Option<&str>, value: &str) -> Self {
        Self { column: column.map(str::to_lowercase), value: value.into() }
    }
}

/// The values of the statements of one call.
#[derive(Default, Clone, PartialEq, Eq, Debug)]
pub struct Cells {
    /// The values that are not written, except those of `LIMIT` and `OFFSET`. One has a column if a `WHERE` or
    /// `ON` compares them with `=`, `IN` or `= ANY`.
    pub conditions: Vec<Cell>,
    /// Each row of an `INSERT`, or the `SET` of an `UPDATE`. A part of an expression has no column.
    pub written: Vec<Vec<Cell>>,
    /// The rows of the response. MySQL's last insert id is a row of one cell without a column.
    pub returned: Vec<Vec<Cell>>,
}

/// Collects the cells of a call, within the limits.
#[derive(Default)]
pub(crate) struct BoundedCells {
    pub(crate) cells: Cells,
    bytes: usize,
}

impl BoundedCells {
    pub(crate) fn add_condition(&mut self, column: Option<&str>, value: &str) {
        let cell = self.admit(column, value);
        self.cells.conditions.extend(cell);
    }

    /// Returns the index of a new written row, which does not exist if there are too many.
    pub(crate) fn start_written(&mut self) -> usize {
        let row = self.cells.written.len();
        if row < ROWS_MAX {
            self.cells.written.push(Vec::new());
        }
        row
    }

    pub(crate) fn add_written(&mut self, row: usize, column: Option<&str>, value: &str) {
        if row < self.cells.written.len() {
            let cell = self.admit(column, value);
            self.cells.written[row].extend(cell);
        }
    }

    pub(crate) fn add_returned<'a>(
        &mut self,
        row: impl IntoIterator<Item = (Option<&'a str>, Option<String>)>,
    ) {
        if self.cells.returned.len() < ROWS_MAX && !self.is_full() {
            let row = row.into_iter().filter_map(|(column, value)| self.admit(column, &value?));
            let row = row.collect();
            self.cells.returned.push(row);
        }
    }

    pub(crate) fn is_full(&self) -> bool {
        self.bytes >= CALL_BYTES_MAX
    }

    fn admit(&mut self, column: Option<&str>, value: &str) -> Option<Cell> {
        if value.len() > VALUE_BYTES_MAX || self.is_full() {
            return None;
        }
        self.bytes += size_of::<Cell>() + column.map_or(0, str::len) + value.len();
        Some(Cell::new(column, value))
    }
}

/// The text of a value, unless it is binary data.
pub(crate) fn utf8(bytes: &[u8]) -> Option<String> {
    str::from_utf8(bytes).ok().map(String::from)
}
