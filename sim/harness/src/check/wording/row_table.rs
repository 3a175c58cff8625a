//! A small table of the rows that differ, without their credentials.

use holdover_events::text::one_line;
use holdover_history::rows::{Column, RowDifference, TableDifference, date_of};

use super::contrast::Contrast;
use super::credential;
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

pub(super) const MASKED: &str = "<masked>";

pub(super) fn rows(table: &TableDifference, secrets: &Secrets) -> String {
    let shown = &table.rows[..table.rows.len().min(ROWS_SHOWN_MAX)];
    let cells_of = |row: &RowDifference, name: &str| {
        let values = row.values_of(name);
        if credential::is_in_cell(&table.name, row, name) {
            values.map(|value| value.map_or("NULL", |_| MASKED).to_owned())
        } else {
            cells(name, row.documents_of(name).unwrap_or(values), secrets)
        }
    };
    let columns = shown_columns(shown, |name| {
        let values = shown.iter().flat_map(|row| cells_of(row, name));
        values.chain([cut(name)]).map(|cell| cell.chars().count()).max().unwrap_or(0)
    });
    let mut lines = vec![("", columns.iter().map(|name| cut(name)).collect::<Vec<_>>())];
    for row in shown {
        let values =
            |side: usize| columns.iter().map(|name| cells_of(row, name)[side].clone()).collect();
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

/// The run's value and the reference's. If they would be cut, the part in which they differ.
pub(super) fn cells(column: &str, values: [Option<&str>; 2], secrets: &Secrets) -> [String; 2] {
    let whole = values.map(|value| shown_value(column, value, secrets));
    let [Some(own), Some(usual)] = values else { return whole };
    let is_cut = whole.iter().any(|cell| cell.ends_with("..."));
    if !is_cut {
        return whole;
    }
    let contrast = Contrast::of([&secrets.mask(own), &secrets.mask(usual)], may_be_token);
    let Some(Contrast { field, parts }) = contrast else { return whole };
    parts.map(|part| {
        let name = field.as_deref().unwrap_or(column);
        let part = part.map(|part| shown_value(name, Some(&part), secrets));
        // A key may be an id, too.
        let field = field.as_deref().map(|field| shown_value("", Some(field), secrets));
        match (field, part) {
            (Some(field), Some(part)) => format!("{field}: {part}"),
            (Some(field), None) => format!("no {field}"),
            (None, Some(part)) => format!("...{part}"),
            (None, None) => "...(ends here)".into(),
        }
    })
}

/// A secret is masked before it is cut, or its start would show.
pub(super) fn shown_value(column: &str, value: Option<&str>, secrets: &Secrets) -> String {
    match value {
        None => "NULL".into(),
        Some(value) if credential::is_in_value(column, value) => MASKED.into(),
        Some(value) if may_be_token(value) => {
            cut(&format!("{:.TOKEN_CHARS_SHOWN$}...", secrets.mask(value)))
        }
        Some(value) => cut(&secrets.mask(value)),
    }
}

pub(super) fn may_be_token(value: &str) -> bool {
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

#[cfg(test)]
mod tests {
    use super::*;

    fn shown(own: &str, usual: &str) -> [String; 2] {
        cells("data", [Some(own), Some(usual)], &Secrets::default())
    }

    #[test]
    fn long_values_show_the_part_that_differs() {
        let order =
            |id: &str, rest: &str| format!(r#"{{"id": "{id}", "order": {{"lines": [1]{rest}}}}}"#);
        let paid = order("5f0c2a9e41d7b3c8aa", r#", "state": "paid""#);
        let open = order("77e1d0b2c4f6a8390b", r#", "state": "open""#);
        assert_eq!(shown(&open, &paid), ["order.state: open", "order.state: paid"]);
        assert_eq!(
            shown(&order("5f0c2a9e41d7b3c8aa", ""), &paid),
            ["no order.state", "order.state: paid"]
        );
        let note = |end: &str| format!("Thank you for your order of {end}");
        assert_eq!(shown(&note("2 books"), &note("1 book")), ["...2 books", "...1 book"]);
        assert_eq!(shown("open", "paid"), ["open", "paid"]);
    }

    #[test]
    fn the_part_that_differs_reveals_no_credential() {
        let document = |name: &str, value: &str| {
            format!(r#"{{"kind": "a long document", "{name}": "{value}"}}"#)
        };
        assert_eq!(
            shown(&document("password", "one"), &document("password", "two")),
            ["<masked>"; 2]
        );
        let [own, usual] =
            ["5f0c2a9e41d7b3c8aa", "77e1d0b2c4f6a8390b"].map(|id| document("link", id));
        assert_eq!(shown(&own, &usual), ["link: 5f0c...", "link: 77e1..."]);
    }
}
