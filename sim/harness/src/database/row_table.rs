//! A small table of the rows that differ, without their credentials.

use holdover_events::text::one_line;
use holdover_history::rows::{Column, RowDifference, TableDifference, date_of};
use holdover_wire::field_name;

use crate::evidence::Secrets;

/// The bounds of the table. The columns that differ come first.
const ROWS_SHOWN_MAX: usize = 4;
const COLUMNS_SHOWN_MAX: usize = 5;
pub(super) const VALUE_CHARS_MAX: usize = 24;

/// A wider table would be wrapped.
const WIDTH_CHARS_MAX: usize = 80;

/// A random value of this length may be a session's id or a token. Its start is enough to tell rows apart.
const TOKEN_CHARS_MIN: usize = 16;
const TOKEN_CHARS_SHOWN: usize = 4;

pub(super) fn rows(table: &TableDifference, secrets: &Secrets) -> String {
    let shown = &table.rows[..table.rows.len().min(ROWS_SHOWN_MAX)];
    let columns = shown_columns(shown, |name| {
        let values = shown.iter().flat_map(|row| row.values_of(name));
        values
            .map(|value| shown_value(name, value, secrets))
            .chain([cut(name)])
            .map(|cell| cell.chars().count())
            .max()
            .unwrap_or(0)
    });
    let mut lines = vec![("", columns.iter().map(|name| cut(name)).collect::<Vec<_>>())];
    for row in shown {
        let values = |side: usize| {
            columns
                .iter()
                .map(|name| shown_value(name, row.values_of(name)[side], secrets))
                .collect()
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
    let width = |column: usize| lines.iter().map(|(_, cells)| cells[column].chars().count()).max();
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
fn shown_value(column: &str, value: Option<&str>, secrets: &Secrets) -> String {
    match value {
        None => "NULL".into(),
        Some(value) if has_credential(column, value) => "<masked>".into(),
        Some(value) if may_be_token(value) => {
            cut(&format!("{:.TOKEN_CHARS_SHOWN$}...", secrets.mask(value)))
        }
        Some(value) => cut(&secrets.mask(value)),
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

/// The columns that differ, then the key, and then those with content. They keep their order in the table.
fn shown_columns(rows: &[RowDifference], width_chars: impl Fn(&str) -> usize) -> Vec<&str> {
    let fields = rows.iter().find_map(|row| row.own.as_ref().or(row.usual.as_ref()));
    let mut columns: Vec<_> =
        fields.into_iter().flatten().map(|(column, _)| column).enumerate().collect();
    columns.sort_by_key(|(_, column)| {
        let differs = rows.iter().any(|row| row.columns.contains(&column.name));
        let is_null = rows.iter().all(|row| row.values_of(&column.name) == [None, None]);
        (!differs, !column.is_key, is_null || column.is_time, column.may_refer())
    });
    columns.truncate(COLUMNS_SHOWN_MAX);
    let cell_chars = |(_, column): &(usize, &Column)| width_chars(&column.name) + " | ".len();
    while columns.len() > 1 && columns.iter().map(cell_chars).sum::<usize>() > WIDTH_CHARS_MAX {
        columns.pop();
    }
    columns.sort_by_key(|(place, _)| *place);
    columns.into_iter().map(|(_, column)| column.name.as_str()).collect()
}
