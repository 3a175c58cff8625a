//! CSV, TSV and other delimited tables, recognised by their header row.

use csv_core::{ReadFieldResult, Reader, ReaderBuilder};
use holdover_events::event::EventKind;
use holdover_events::event::line::Field;

use crate::mapping::Mapping;
use crate::names::{self, Role};
use crate::node::{Member, Node};
use crate::problem::{LINE_BYTES_MAX, Problem};
use crate::text::starts_like_json;

/// Columns that suggest that not every row is a committed effect.
const STATUS_COLUMNS: [&str; 13] = [
    "status",
    "state",
    "outcome",
    "result",
    "reason",
    "decision",
    "error",
    "committed",
    "accepted",
    "rejected",
    "success",
    "type",
    "kind",
];

#[derive(Debug)]
pub(crate) struct Table {
    delimiter: char,
    reader: Reader,
    columns: Vec<String>,
    /// Whether the header has known names. Other tables are only read to suggest a mapping.
    pub(crate) is_recognised: bool,
    /// Whether this is a plain receipts table, with one committed effect per row.
    lists_effects: bool,
    cells: Vec<String>,
    cell: Vec<u8>,
    /// The first line and the size so far of a row with an open quote.
    pub(crate) open_row: Option<(u64, usize)>,
}

impl Table {
    /// Starts a table if `line` is a header. An unknown header only counts if `accepts_unknown`.
    pub(crate) fn from_header(
        line: &str,
        mapping: &Mapping,
        accepts_unknown: bool,
    ) -> Option<Self> {
        const HEADER_BYTES_MAX: usize = 16 << 10;
        if line.len() > HEADER_BYTES_MAX || line.contains(['{', '=']) {
            return None;
        }
        let delimiter = b"|;,\t"
            .iter()
            .copied()
            .max_by_key(|delimiter| line.matches(char::from(*delimiter)).count())?;
        let names = || line.split(char::from(delimiter));
        let has = |field| names().any(|name| mapping.column(name) == Some(field));
        let has_role = |wanted: fn(Role) -> bool| names().map(names::role).any(wanted);
        let known = names().filter(|name| mapping.column(name).is_some()).count();
        let is_export = has_role(|role| matches!(role, Role::Message | Role::Container))
            && has_role(|role| matches!(role, Role::Time(_) | Role::Event));
        // A data row may hold words such as "worker" and "committed", but it also holds numbers.
        let has_number = names().any(|name| name.trim_matches([' ', '"']).parse::<u64>().is_ok());
        let is_recognised = !has_number
            && (is_export
                || known >= 2
                    && [Field::Event, Field::Epoch, Field::OperationId].into_iter().any(has));
        let is_name = |name: &str| name.trim_matches([' ', '"']).starts_with(char::is_alphabetic);
        if !(is_recognised || accepts_unknown && names().count() >= 3 && names().all(is_name)) {
            return None;
        }
        let lists_effects = mapping.default_event.is_none()
            && [Field::OperationId, Field::Resource, Field::Epoch].into_iter().all(has)
            && !has(Field::Event)
            && !has_role(|role| matches!(role, Role::Message | Role::Type))
            && !names().any(|name| {
                STATUS_COLUMNS
                    .iter()
                    .any(|status| name.trim_matches([' ', '"']).to_lowercase().ends_with(status))
            });
        let mut table = Self {
            delimiter: delimiter.into(),
            reader: ReaderBuilder::new().delimiter(delimiter).build(),
            columns: Vec::new(),
            is_recognised,
            lists_effects,
            cells: Vec::new(),
            cell: Vec::new(),
            open_row: None,
        };
        table.push(0, line).ok()??;
        table.columns = table.cells.iter().map(|name| name.trim().to_owned()).collect();
        Some(table)
    }

    /// Returns whether `line` is a row, rather than a rule, a footer or a line in another format.
    pub(crate) fn has_row(&self, line: &str) -> bool {
        let Some((first, _)) = line.split_once(self.delimiter) else {
            return line.starts_with('"') && self.is_recognised;
        };
        let has_pairs = if self.is_recognised { first } else { line }.contains(['{', '=']);
        line.contains(char::is_alphanumeric)
            && (!has_pairs || self.is_recognised && first.starts_with('"'))
            && (self.is_recognised || line.matches('"').count().is_multiple_of(2))
    }

    /// Adds a line to the current row. Returns the row's first line once the row is complete.
    pub(crate) fn push(&mut self, number: u64, line: &str) -> Result<Option<u64>, Problem> {
        let (first_line, bytes) = self.open_row.take().unwrap_or_else(|| {
            self.reader.reset();
            self.cells.clear();
            self.cell.clear();
            (number, 0)
        });
        let bytes = bytes + line.len() + 1;
        if bytes > LINE_BYTES_MAX {
            return Err(Problem::TooLong(bytes as u64));
        }
        let mut buffer = [0; 256];
        for mut input in [line.as_bytes(), b"\n"] {
            while !input.is_empty() {
                let (result, read, written) = self.reader.read_field(input, &mut buffer);
                input = &input[read..];
                self.cell.extend_from_slice(&buffer[..written]);
                if let ReadFieldResult::Field { record_end } = result {
                    self.cells.push(String::from_utf8_lossy(&self.cell).into_owned());
                    self.cell.clear();
                    if record_end {
                        return Ok(Some(first_line));
                    }
                }
            }
        }
        self.open_row = Some((first_line, bytes));
        Ok(None)
    }

    /// Returns the completed row as an object. Empty cells at its end may be omitted.
    pub(crate) fn row(&self) -> Result<Node<'_>, Problem> {
        let (cells, columns) = (self.cells.len(), self.columns.len());
        if self.is_recognised && self.cells.iter().skip(columns).any(|cell| !cell.trim().is_empty())
        {
            return Err(Problem::Unreadable(format!(
                "the row has {cells} cells, but the header has {columns}"
            )));
        }
        let members = self.columns.iter().zip(&self.cells).map(|(column, cell)| {
            let json = starts_like_json(cell).then(|| serde_json::from_str(cell).ok()).flatten();
            Member::new(column.as_str(), json.unwrap_or_else(|| Node::untyped(cell)))
        });
        let mut members: Vec<_> = members.collect();
        // A row with a single value is a title or a footer.
        if self.lists_effects
            && members.iter().filter_map(|member| member.value.value()).count() > 1
        {
            members
                .push(Member::new("event", Node::Text(EventKind::EffectCommitted.as_str().into())));
        }
        Ok(Node::Object(members))
    }
}
