//! The explanation of rows that differ, with a small table of them.

use holdover_events::text::one_line;
use holdover_history::rows::{Column, RowDifference, RowWrite, TableDifference, date_of};
use holdover_history::rules::rows::{RowBreach, RowViolation};
use holdover_wire::field_name;

use crate::evidence::Secrets;
use crate::interface::Interface;
use crate::stand_in::question::{ignore_line, toml_key};

/// The bounds of the table. The columns that differ come first.
const ROWS_SHOWN_MAX: usize = 4;
const COLUMNS_SHOWN_MAX: usize = 5;
const VALUE_CHARS_MAX: usize = 24;

/// A wider table would be wrapped.
const WIDTH_CHARS_MAX: usize = 80;

/// A random value of this length may be a session's id or a token. Its start is enough to tell rows apart.
const TOKEN_CHARS_MIN: usize = 16;
const TOKEN_CHARS_SHOWN: usize = 4;

/// The reference with which a run was compared.
#[derive(Clone, Copy)]
pub(crate) enum Compared {
    SameRequests,
    WithFailedRequests,
    WithoutFailedRequests,
    WithCopyInSequence,
}

pub(crate) struct RowWording<'a> {
    pub(crate) violation: &'a RowViolation<'a>,
    pub(crate) compared: Compared,
    /// The host's name in the system's definition.
    pub(crate) host: &'a str,
    pub(crate) interface: Interface,
    pub(crate) secrets: &'a Secrets,
}

impl RowWording<'_> {
    /// The problem and the rows. `steps` are those of work that has stopped, if they are known.
    pub(crate) fn evidence(&self, steps: Option<String>) -> String {
        let RowViolation { breach, table, write, .. } = self.violation;
        let place = format!("`{}` on {}", one_line(&table.name), self.host);
        let problem = match breach {
            RowBreach::Repeated => {
                format!("{place} ends wrong, because a write to it was repeated")
            }
            RowBreach::Interleaved => {
                format!("{place} ends wrong, because a request and its copy interleaved")
            }
            RowBreach::Unexplained => format!("{place} ends as in no fault-free run"),
            RowBreach::Unfinished(_) => {
                format!("the work on {place} stopped, and nothing reported a failure")
            }
            RowBreach::Unrecorded(effect) => {
                format!(
                    "`{}` took effect on {}, but {place} does not say so",
                    effect.write.operation, effect.host
                )
            }
            RowBreach::Unfounded(effect) => {
                format!(
                    "{place} says that `{}` took effect on {}, but it did not",
                    effect.write.operation, effect.host
                )
            }
        };
        let reference = match self.compared {
            Compared::SameRequests => "has the same requests",
            Compared::WithFailedRequests => {
                "also carries out the requests that the client saw fail"
            }
            Compared::WithoutFailedRequests => "lacks the requests that the client saw fail",
            Compared::WithCopyInSequence => "has the request and its copy in sequence",
        };
        let steps = steps.or(write.map(writer)).unwrap_or_default();
        let rows = self.rows(table);
        format!("{problem}:{rows}{steps}\nThe reference is a fault-free run that {reference}.")
    }

    /// The remedy, unless it depends on the step at which work has stopped, and the line that accepts the rows.
    pub(crate) fn advice(&self, stop_remedy: Option<&str>) -> String {
        let remedy = match self.violation.breach {
            RowBreach::Repeated => {
                "Make the write safe to repeat: store the id of its request or job under a unique key, in the \
                 same transaction. If another worker has taken over, refuse the old one's write."
            }
            RowBreach::Interleaved => {
                "Lock a row that both requests must read and that neither replaces, or let one statement do \
                 the read and the write."
            }
            RowBreach::Unexplained => "Make the result independent of the order in which the writes land.",
            RowBreach::Unfinished(_) => stop_remedy.unwrap_or(
                "Make these writes in one transaction, or store that the rest is due and resume it after a restart.",
            ),
            RowBreach::Unrecorded(_) => {
                "Store the intent before the call, and settle it afterwards by a retry with the same key, or \
                 by asking the API. An error or a timeout does not mean that the call has failed."
            }
            RowBreach::Unfounded(_) => "Record an effect only once the API has confirmed it.",
        };
        let ignore = ignore_line(&self.entry(), self.interface);
        let lines = match self.waiting_line() {
            Some(waiting) => format!("`{waiting}` or `{ignore}`"),
            None => format!("`{ignore}`"),
        };
        let place = if self.interface.is_file() {
            format!("[hosts.{}]", toml_key(self.host))
        } else {
            "its `Database`".into()
        };
        format!("{remedy} If these rows are intended, add {lines} to {place}.")
    }

    /// The narrowest entry of `ignore` that accepts the rows.
    pub(crate) fn entry(&self) -> String {
        let TableDifference { name, rows, .. } = &self.violation.table;
        match &rows[0].columns[..] {
            [column] if rows.iter().all(|row| row.columns == rows[0].columns) => {
                format!("{name}.{column}")
            }
            _ => name.clone(),
        }
    }

    /// The line that declares a state of these rows to wait for a person, if they have one.
    pub(crate) fn waiting_line(&self) -> Option<String> {
        let RowViolation { breach, table, .. } = self.violation;
        if !matches!(breach, RowBreach::Unfinished(_) | RowBreach::Unrecorded(_)) {
            return None;
        }
        let mut values = table.rows.iter().flat_map(|row| {
            row.columns.iter().filter_map(|column| Some((column, row.values_of(column)[0]?)))
        });
        let (column, state) = values.find(|(column, value)| {
            let is_word =
                value.chars().all(|letter| letter.is_ascii_alphabetic() || "_-".contains(letter));
            is_word
                && (2..=VALUE_CHARS_MAX).contains(&value.len())
                && !field_name::is_credential(column, value)
        })?;
        let column = format!("{}.{column}", table.name);
        Some(if self.interface.is_file() {
            format!("needs-operator = {{ {} = [{state:?}] }}", toml::Value::from(column))
        } else {
            format!(".needs_operator({column:?}, [{state:?}])")
        })
    }

    fn rows(&self, table: &TableDifference) -> String {
        let shown = &table.rows[..table.rows.len().min(ROWS_SHOWN_MAX)];
        let columns = shown_columns(shown, |name| {
            let values = shown.iter().flat_map(|row| row.values_of(name));
            values
                .map(|value| self.value(name, value))
                .chain([cut(name)])
                .map(|cell| cell.chars().count())
                .max()
                .unwrap_or(0)
        });
        let mut lines = vec![("", columns.iter().map(|name| cut(name)).collect::<Vec<_>>())];
        for row in shown {
            let values = |side: usize| {
                columns.iter().map(|name| self.value(name, row.values_of(name)[side])).collect()
            };
            match (&row.own, &row.usual) {
                (Some(_), Some(_)) => {
                    lines.extend([("this run", values(0)), ("reference", values(1))]);
                }
                (Some(_), None) if row.is_copy => lines.push(("duplicate", values(0))),
                (Some(_), None) => lines.push(("extra", values(0))),
                (None, _) => lines.push(("missing", values(1))),
            }
        }
        let width =
            |column: usize| lines.iter().map(|(_, cells)| cells[column].chars().count()).max();
        let mut text = String::new();
        for (title, cells) in &lines {
            let padded = cells
                .iter()
                .enumerate()
                .map(|(column, cell)| format!(" | {cell:0$}", width(column).unwrap_or(0)));
            text += format!("\n    {title:9}{}", padded.collect::<String>()).trim_end();
        }
        if let more @ 1.. = table.rows.len() - shown.len() {
            text.extend([format!("\n    and {more} more")]);
        }
        text
    }

    /// A secret is masked before it is cut, or its start would show.
    fn value(&self, column: &str, value: Option<&str>) -> String {
        match value {
            None => "NULL".into(),
            Some(value) if has_credential(column, value) => "<masked>".into(),
            Some(value) if may_be_token(value) => {
                cut(&format!("{:.TOKEN_CHARS_SHOWN$}...", self.secrets.mask(value)))
            }
            Some(value) => cut(&self.secrets.mask(value)),
        }
    }
}

/// Whether a value is a credential, or is a document or a URL with one.
fn has_credential(column: &str, value: &str) -> bool {
    let mut names = value.split(['"', '&', '?', '=']).take_while(|_| value.contains([':', '=']));
    field_name::is_credential(column, value)
        || field_name::is_within_credential(column) && value.len() >= VALUE_CHARS_MAX
        || Secrets::password_in(value).is_some()
        || names.any(field_name::is_credential_setting)
}

fn may_be_token(value: &str) -> bool {
    let is_random = |word: &str| {
        let has = |test: fn(char) -> bool| word.contains(test);
        word.len() >= TOKEN_CHARS_MIN
            && has(char::is_alphabetic)
            && (has(char::is_numeric) || has(char::is_uppercase))
    };
    date_of(value).is_none() && value.split([' ', '@', '/', '"']).any(is_random)
}

fn cut(text: &str) -> String {
    let dots = if text.chars().count() > VALUE_CHARS_MAX { "..." } else { "" };
    one_line(&format!("{text:.VALUE_CHARS_MAX$}{dots}"))
}

/// The columns that differ, then the key, and then the others. They keep their order in the table.
fn shown_columns(rows: &[RowDifference], width_chars: impl Fn(&str) -> usize) -> Vec<&str> {
    let fields = rows.iter().find_map(|row| row.own.as_ref().or(row.usual.as_ref()));
    let mut columns: Vec<_> =
        fields.into_iter().flatten().map(|(column, _)| column).enumerate().collect();
    columns.sort_by_key(|(_, column)| {
        let differs = rows.iter().any(|row| row.columns.contains(&column.name));
        (!differs, !column.is_key, column.is_time)
    });
    columns.truncate(COLUMNS_SHOWN_MAX);
    let cell_chars = |(_, column): &(usize, &Column)| width_chars(&column.name) + " | ".len();
    while columns.len() > 1 && columns.iter().map(cell_chars).sum::<usize>() > WIDTH_CHARS_MAX {
        columns.pop();
    }
    columns.sort_by_key(|(place, _)| *place);
    columns.into_iter().map(|(_, column)| column.name.as_str()).collect()
}

fn writer(write: &RowWrite) -> String {
    let RowWrite { writer, label, store, .. } = write;
    let label = one_line(label);
    match write.call {
        Some(_) => format!("\n  1. The write: {} sends `{label}` to {store}", writer.role),
        None => format!("\n  The write: {} commits `{label}` to its own file", writer.role),
    }
}
