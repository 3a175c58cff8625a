//! The versions of a row that ends wrong, each with its writer, and without credentials.

use std::sync::Arc;

use holdover_events::text::one_line;
use holdover_history::changes::{RowVersions, StoreChange, Values};

use super::credential;
use super::row_table::{MASKED, shown_value};
use crate::evidence::Secrets;
use crate::wire::Request;

/// Of more versions, the first and the latest ones are shown.
const VERSIONS_MAX: usize = 6;
const COLUMNS_MAX: usize = 3;

/// The lines for one row.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct VersionLines {
    /// Such as ``the row `7` of `orders` ``.
    pub(crate) row: String,
    pub(crate) lines: Vec<VersionLine>,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct VersionLine {
    pub(crate) text: String,
    /// Its statement, after the role that has sent it.
    pub(crate) request: Option<(Arc<str>, Arc<Request>)>,
}

pub(crate) fn lines(versions: &RowVersions, secrets: &Secrets) -> VersionLines {
    let wording = Wording { versions, secrets };
    let mut lines = Vec::new();
    let skipped = 1..(versions.changes.len() + 1).saturating_sub(VERSIONS_MAX);
    for (place, change) in versions.changes.iter().enumerate() {
        if skipped.len() < 2 || !skipped.contains(&place) {
            lines.push(wording.line(change));
        } else if place == skipped.start {
            lines.push(VersionLine {
                text: format!("({} more versions)", skipped.len()),
                request: None,
            });
        }
    }
    let last = &versions.changes[versions.changes.len() - 1];
    let row = last.after.as_ref().or(last.before.as_ref()).unwrap_or(&last.key);
    let key: Vec<_> = last.key.keys().map(|column| wording.value(row, column)).collect();
    let table = one_line(&secrets.mask(&versions.table));
    VersionLines { row: format!("the row `{}` of `{table}`", key.join(", ")), lines }
}

struct Wording<'a> {
    versions: &'a RowVersions,
    secrets: &'a Secrets,
}

impl Wording<'_> {
    fn line(&self, change: &StoreChange) -> VersionLine {
        let writer = match &change.by {
            Some(by) => one_line(&self.secrets.mask(&format!("{}'s `{}`", by.host.name, by.label))),
            None => format!("{} itself", change.store),
        };
        let deed = match (&change.before, &change.after) {
            (Some(before), Some(after)) => {
                let updated: Vec<_> = change.updated_columns().collect();
                let cells = self.cells(
                    |column| updated.contains(&column),
                    |column| {
                        let new = self.value(after, column);
                        if before.contains_key(column) {
                            format!("from {} to {new}", self.value(before, column))
                        } else {
                            format!("to {new}")
                        }
                    },
                );
                if cells.is_empty() {
                    "changed an ignored column".into()
                } else {
                    format!("set {cells}")
                }
            }
            (None, Some(after)) => {
                let has_value = |column: &String| {
                    !change.key.contains_key(column)
                        && after.get(column).is_some_and(Option::is_some)
                };
                let cells =
                    self.cells(has_value, |column| format!("= {}", self.value(after, column)));
                if cells.is_empty() { "added it".into() } else { format!("added it with {cells}") }
            }
            (_, None) => "removed it".into(),
        };
        let at_ms = change.at_ns / 1_000_000;
        let text = format!("at {}.{:03} s, {writer} {deed}", at_ms / 1_000, at_ms % 1_000);
        let request = change
            .by
            .as_ref()
            .and_then(|by| Some((Arc::clone(&by.host.role), by.request.clone()?)));
        VersionLine { text, request }
    }

    /// The columns that end wrong come first, and times last.
    fn cells(
        &self,
        is_wanted: impl Fn(&String) -> bool,
        describe: impl Fn(&str) -> String,
    ) -> String {
        let RowVersions { columns, differing_columns, .. } = self.versions;
        let mut wanted: Vec<_> = columns.iter().filter(|column| is_wanted(&column.name)).collect();
        wanted.sort_by_key(|column| (!differing_columns.contains(&column.name), column.is_time));
        let cells = wanted.iter().take(COLUMNS_MAX).map(|column| {
            format!("{} {}", one_line(&self.secrets.mask(&column.name)), describe(&column.name))
        });
        let more =
            wanted.len().checked_sub(COLUMNS_MAX + 1).map(|more| format!("and {} more", more + 1));
        cells.chain(more).collect::<Vec<_>>().join(", ")
    }

    /// A cell that is a credential in one version is masked in all.
    fn value(&self, row: &Values, column: &str) -> String {
        let value = row.get(column).and_then(Option::as_deref);
        let changes = self.versions.changes.iter();
        let mut rows = changes.flat_map(|change| change.before.iter().chain(&change.after));
        let is_credential = |row: &Values| {
            credential::is_in_field(&self.versions.table, &self.versions.fields(row), column)
        };
        if value.is_some() && rows.any(is_credential) {
            MASKED.into()
        } else {
            shown_value(column, value, self.secrets)
        }
    }
}
