//! An output as rows of cells. A row is a line of text or a JSON record.

use serde_json::{Map, Value};

use super::value::{Kind, time_length, uuid_length};

/// The names of columns whose consecutive numbers come from a sequence.
const SERIAL_NAMES: [&str; 3] = ["id", "rowid", "pk"];

/// The characters that join the parts of a word, as in `order-7`.
const JOINERS: &str = "_-+/.@";

/// The number of times that a cell can be divided.
const DEPTH_MAX: u8 = 6;

#[derive(Clone, Default, Debug)]
pub(super) struct Cell {
    /// The punctuation and field name before the value.
    pub(super) before: String,
    pub(super) value: String,
    /// The index of the undivided cell that this one is a part of.
    pub(super) origin: usize,
    /// 0 for a field, 1 for a word, and more for a part of a word.
    depth: u8,
    pub(super) is_named_id: bool,
}

/// The last cell has no value, and holds the closing punctuation.
pub(super) type Row = Vec<Cell>;

/// A row without its values.
pub(super) fn shape(cells: &[Cell]) -> String {
    cells
        .iter()
        .flat_map(|cell| [&*cell.before, if cell.is_named_id { "\n#" } else { "\n." }])
        .collect()
}

pub(super) fn text(cells: &[Cell]) -> String {
    cells.iter().flat_map(|cell| [&*cell.before, &cell.value]).collect()
}

impl Cell {
    pub(super) fn new(before: impl Into<String>, value: impl Into<String>, depth: u8) -> Self {
        Self { before: before.into(), value: value.into(), depth, ..Self::default() }
    }

    /// The words of a field, or the first part of a word and its rest. Like a row, they end with an
    /// empty cell. A value that cannot be divided has no parts.
    pub(super) fn parts(&self) -> Vec<Self> {
        if self.depth == DEPTH_MAX || Kind::of(&self.value) != Kind::Text {
            return Vec::new();
        }
        let (value, depth) = (&self.value, self.depth + 1);
        let mut parts = if self.depth == 0 { words(value) } else { Vec::new() };
        if parts.len() <= 2 {
            // Quotes are not part of a word.
            let (before, word, after) = match &parts[..] {
                [word, end] => (&*word.before, &*word.value, &*end.before),
                _ => ("", &**value, ""),
            };
            let start = uuid_length(word).or_else(|| time_length(word)).unwrap_or(0);
            let Some(at) = word[start..].find(|c| JOINERS.contains(c)).map(|at| start + at) else {
                return Vec::new();
            };
            parts = vec![
                Self::new(before, &word[..at], depth),
                Self::new(&word[at..=at], &word[at + 1..], depth),
                Self::new(after, "", depth),
            ];
        }
        parts[0].before.insert_str(0, &self.before);
        parts
            .into_iter()
            .map(|part| Self { origin: self.origin, is_named_id: false, ..part })
            .collect()
    }
}

/// Reads one JSON document, or else lines of JSON or text.
pub(super) fn parse(output: &str) -> Vec<Row> {
    let json = |text| serde_json::from_str(text).ok().filter(is_collection);
    let mut rows = Vec::new();
    if let Some(document) = json(output) {
        flatten(&document, &[], "", true, &mut rows);
    } else {
        let mut header = Row::new();
        for line in output.lines() {
            match json(line) {
                Some(record) => flatten(&record, &[], "", false, &mut rows),
                None => rows.extend(line_of_text(line, &mut header)),
            }
        }
    }
    for row in &mut rows {
        row.iter_mut().enumerate().for_each(|(index, cell)| cell.origin = index);
    }
    rows
}

fn is_collection(value: &Value) -> bool {
    value.is_array() || value.is_object()
}

fn is_serial_name(name: &str) -> bool {
    SERIAL_NAMES.iter().any(|serial| serial.eq_ignore_ascii_case(name))
}

/// `header` is the latest line that can name the columns of a table.
fn line_of_text(line: &str, header: &mut Row) -> Option<Row> {
    let line = line.trim_matches(' ');
    // The width of a table's ruler depends on its values.
    if line.len() != 1 && line.chars().all(|c| "-+=| ".contains(c)) {
        return None;
    }
    let mut row = if line.contains(['|', '\t']) {
        let fields = line.split(['|', '\t']).enumerate();
        let field = |(index, field): (usize, &str)| {
            Cell::new(if index == 0 { "" } else { " | " }, field.trim(), 0)
        };
        fields.map(field).chain([Cell::default()]).collect()
    } else {
        words(line)
    };
    if row.len() > 1 && !line.contains(char::is_numeric) {
        header.clone_from(&row);
    } else if header.len() == row.len() {
        for (cell, name) in row.iter_mut().zip(header) {
            cell.is_named_id |= is_serial_name(&name.value);
        }
    }
    Some(row)
}

/// Divides text into words and times. The name in `name=value` or `name: value` is not a cell.
fn words(mut text: &str) -> Row {
    let (mut cells, mut before, mut name) = (Row::new(), String::new(), "");
    while let Some(first) = text.chars().next() {
        let is_in_word = |c: char| c.is_alphanumeric() || JOINERS.contains(c);
        let word_length = text.find(|c| !is_in_word(c)).unwrap_or(text.len());
        let length = time_length(text).unwrap_or(0).max(word_length);
        let (token, rest) = text.split_at(length.max(first.len_utf8()));
        let next = rest.trim_start_matches(['"', '\'']);
        let is_name = !token.contains(char::is_numeric)
            && (next.starts_with(':') || next.starts_with('=') && !next.starts_with("=="));
        if length > 0 && !is_name {
            let cell = Cell::new(std::mem::take(&mut before), token, 1);
            cells.push(Cell { is_named_id: is_serial_name(name), ..cell });
        } else if token != " " || !before.ends_with(' ') {
            before.push_str(token);
        }
        if length > 0 {
            name = token;
        }
        text = rest;
    }
    cells.push(Cell::new(before, "", 1));
    cells
}

/// Adds a row for each record in `value`. A nested record repeats the fields of its `parent`, so that
/// it cannot move to another one unnoticed. The root of a document has no other to be confused with.
fn flatten(value: &Value, parent: &[Cell], path: &str, is_root: bool, rows: &mut Vec<Row>) {
    let with = |cell| [parent, &[cell]].concat();
    match value {
        Value::Array(items)
            if !items.is_empty() && !is_root && path.is_empty() && parent.is_empty() =>
        {
            tuple(items, parent, path, rows);
        }
        Value::Array(items) if !items.is_empty() => {
            for item in items {
                match item {
                    Value::Array(fields) if !fields.is_empty() => tuple(fields, parent, path, rows),
                    _ => flatten(item, parent, path, false, rows),
                }
            }
        }
        Value::Object(entries) if is_keyed_by_values(entries) => {
            for (key, entry) in sorted(entries) {
                let parent = with(Cell::new(path, Value::from(key).to_string(), 0));
                flatten(entry, &parent, ": ", false, rows);
            }
        }
        Value::Object(fields) if !fields.is_empty() => {
            let (mut row, mut nested) = (parent.to_vec(), Vec::new());
            add_fields(fields, "", &mut row, &mut nested);
            let has_fields = row.len() > parent.len();
            if let Some(first) = row.get_mut(parent.len()) {
                first.before.replace_range(..2, &format!("{path}{{"));
                rows.push([&row[..], &[Cell::new("}", "", 0)]].concat());
            }
            let (parent, path) =
                if has_fields && !is_root { (&row[..], "} ") } else { (parent, path) };
            for (name, collection) in nested {
                flatten(collection, parent, &format!("{path}{name}: "), false, rows);
            }
        }
        _ => {
            let cell = Cell::new(path, value.to_string(), 0);
            rows.push([with(cell), vec![Cell::default()]].concat());
        }
    }
}

fn tuple(fields: &[Value], parent: &[Cell], path: &str, rows: &mut Vec<Row>) {
    let cells = fields.iter().enumerate().map(|(index, field)| {
        Cell::new(if index == 0 { format!("{path}[") } else { ", ".into() }, field.to_string(), 0)
    });
    rows.push(parent.iter().cloned().chain(cells).chain([Cell::new("]", "", 0)]).collect());
}

/// Adds the fields of a record, and those of the records in it, to `row`.
fn add_fields<'a>(
    fields: &'a Map<String, Value>,
    prefix: &str,
    row: &mut Row,
    nested: &mut Vec<(String, &'a Value)>,
) {
    for (key, value) in sorted(fields) {
        let name = format!("{prefix}{}", key.escape_debug());
        match value {
            Value::Array(items) if !items.is_empty() => nested.push((name, value)),
            Value::Object(entries) if is_keyed_by_values(entries) => nested.push((name, value)),
            Value::Object(inner) if !inner.is_empty() => {
                add_fields(inner, &(name + "."), row, nested);
            }
            _ => {
                let cell = Cell::new(format!(", {name}: "), value.to_string(), 0);
                row.push(Cell { is_named_id: is_serial_name(key), ..cell });
            }
        }
    }
}

/// Whether an object's keys are data, such as ids, rather than the names of fields.
fn is_keyed_by_values(entries: &Map<String, Value>) -> bool {
    !entries.is_empty() && entries.keys().all(|key| key.contains(char::is_numeric))
}

/// The order of a `Map` depends on a feature of `serde_json` that any crate can enable.
fn sorted(entries: &Map<String, Value>) -> Vec<(&str, &Value)> {
    let mut entries: Vec<_> = entries.iter().map(|(key, value)| (key.as_str(), value)).collect();
    entries.sort_by_key(|(key, _)| *key);
    entries
}
