//! The versions of a row, key, file or object that ends wrong, each with its writer, and without credentials.

use std::sync::Arc;

use holdover_events::text::one_line;
use holdover_history::changes::{
    ItemId, RecordVersions, RowVersions, StoreChange, Version, Versions, version_of_row,
};
use holdover_history::state::PRESENCE;

use super::credential;
use super::row_table::{MASKED, shown_value};
use super::state::{shown_field, shown_record};
use crate::evidence::{Secrets, announces_credential};
use crate::wire::Request;

/// Of more versions, the first and the latest ones are shown.
const VERSIONS_MAX: usize = 6;
const COLUMNS_MAX: usize = 3;

/// The lines for one item.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct VersionLines {
    /// Such as ``the row `7` of `orders` ``.
    pub(crate) subject: String,
    pub(crate) lines: Vec<VersionLine>,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct VersionLine {
    pub(crate) text: String,
    /// Its statement, after the role that has sent it.
    pub(crate) request: Option<(Arc<str>, Arc<Request>)>,
}

pub(crate) fn lines(versions: &Versions, secrets: &Secrets) -> VersionLines {
    match versions {
        Versions::Row(versions) => RowWording { versions, secrets }.lines(),
        Versions::Record(versions) => RecordWording::new(versions, secrets).lines(),
    }
}

fn shown_lines<T>(changes: &[T], line: impl Fn(&T) -> VersionLine) -> Vec<VersionLine> {
    let mut lines = Vec::new();
    let skipped = 1..(changes.len() + 1).saturating_sub(VERSIONS_MAX);
    for (place, change) in changes.iter().enumerate() {
        if skipped.len() < 2 || !skipped.contains(&place) {
            lines.push(line(change));
        } else if place == skipped.start {
            lines.push(VersionLine {
                text: format!("({} more versions)", skipped.len()),
                request: None,
            });
        }
    }
    lines
}

fn line(change: &StoreChange, deed: &str, secrets: &Secrets) -> VersionLine {
    let (at_ns, by) = (change.at_ns, change.by.as_ref());
    let is_file = matches!(change.item, ItemId::File { .. });
    let writer = match by.map(|by| (&by.host.name, &by.label)) {
        Some((host, Some(label))) if is_file => format!("{host}, handling `{label}`,"),
        Some((host, Some(label))) => format!("{host}'s `{label}`"),
        Some((host, None)) => host.to_string(),
        None if is_file => "a crash".into(),
        None => "the server".into(),
    };
    let writer = one_line(&secrets.mask(&writer));
    let millis = at_ns / 1_000_000;
    VersionLine {
        text: format!("at {}.{:03} s, {writer} {deed}", millis / 1_000, millis % 1_000),
        request: by.and_then(|by| Some((Arc::clone(&by.host.role), by.request.clone()?))),
    }
}

/// The first few of `count` parts.
fn listed(parts: impl Iterator<Item = String>, count: usize) -> String {
    let more = (count > COLUMNS_MAX).then(|| format!("and {} more", count - COLUMNS_MAX));
    parts.take(COLUMNS_MAX).chain(more).collect::<Vec<_>>().join(", ")
}

struct RecordWording<'a> {
    versions: &'a RecordVersions,
    secrets: &'a Secrets,
    /// Such as `key`.
    kind: &'static str,
    name: &'a str,
    /// Its name without ids.
    pattern: &'a str,
    /// Whether a value is the name of a credential, as in a list of settings.
    names_credential: bool,
}

impl<'a> RecordWording<'a> {
    fn new(versions: &'a RecordVersions, secrets: &'a Secrets) -> Self {
        let StoreChange { item, collection: pattern, .. } = &versions.changes[0];
        let (kind, name) = match item {
            ItemId::Key { name, .. } => ("key", &**name),
            ItemId::File { path } => ("file", &**path),
            ItemId::Object { path } => ("object", &**path),
            ItemId::Row(_) | ItemId::Effect { .. } => ("item", &**pattern),
        };
        let names_credential = versions.names_credential
            || versions.values().any(|(_, value)| announces_credential(value));
        Self { versions, secrets, kind, name, pattern, names_credential }
    }

    fn lines(&self) -> VersionLines {
        let name = shown_record(self.name, self.pattern, self.secrets);
        VersionLines {
            subject: format!("the {} `{name}`", self.kind),
            lines: shown_lines(&self.versions.changes, |one| {
                line(one, &self.deed(one), self.secrets)
            }),
        }
    }

    fn deed(&self, change: &StoreChange) -> String {
        match (&change.after, change.is_expiry, &change.by) {
            (None, true, Some(_)) => return "made it expire".into(),
            (None, true, None) => return "let it expire".into(),
            (None, false, _) => return "removed it".into(),
            (Some(_), ..) => {}
        }
        let is_new = change.before.is_none();
        let mut parts = Vec::new();
        let mut differences = change.differences();
        differences.retain(|path, _| {
            *path != PRESENCE && self.versions.differing_fields.iter().any(|own| own == path)
        });
        for (path, [lost, gained]) in differences {
            let field = shown_field(self.pattern, path, self.secrets);
            if let ([old], [new]) = (&lost[..], &gained[..]) {
                parts.push(("set", field, path, Some(*old), *new));
                continue;
            }
            parts.extend(lost.into_iter().map(|old| ("removed", field.clone(), path, None, old)));
            parts.extend(gained.into_iter().map(|new| ("added", field.clone(), path, None, new)));
        }
        let texts = parts.iter().map(|(verb, field, path, old, value)| {
            let value = self.value(path, value);
            let text = match old {
                Some(old) => format!("{field} from {} to {value}", self.value(path, old)),
                None if *path == "[]" => format!("the member {value}"),
                None if *path == "lines[]" => format!("the line {value}"),
                None => format!("{field} = {value}"),
            };
            if is_new { text } else { format!("{verb} {text}") }
        });
        let text = listed(texts, parts.len());
        match (is_new, text.is_empty()) {
            (true, true) => "added it".into(),
            (true, false) => format!("added it with {text}"),
            (false, true) => "changed none of the fields that differ".into(),
            (false, false) => text,
        }
    }

    /// A field that is a credential in one version is masked in all.
    fn value(&self, path: &str, value: &str) -> String {
        let is_credential = |(field, value): (&str, &str)| {
            field == path && credential::is_in_record(self.name, path, value, self.names_credential)
        };
        if self.versions.values().any(is_credential) {
            MASKED.into()
        } else {
            shown_value("", Some(value), self.secrets)
        }
    }
}

struct RowWording<'a> {
    versions: &'a RowVersions,
    secrets: &'a Secrets,
}

impl RowWording<'_> {
    fn lines(&self) -> VersionLines {
        let RowVersions { table, changes, .. } = self.versions;
        let last = &changes[changes.len() - 1];
        let row = version_of_row(last.item.primary_key().clone());
        let key: Vec<_> = row.keys().map(|column| self.value(&row, column)).collect();
        let table = one_line(&self.secrets.mask(table));
        VersionLines {
            subject: format!("the row `{}` of `{table}`", key.join(", ")),
            lines: shown_lines(changes, |one| line(one, &self.deed(one), self.secrets)),
        }
    }

    fn deed(&self, change: &StoreChange) -> String {
        match (&change.before, &change.after) {
            (Some(before), Some(after)) => {
                let updated: Vec<_> = change.updated_fields().collect();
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
                    !change.item.primary_key().contains_key(column)
                        && after.get(column).is_some_and(|values| !values.is_empty())
                };
                let cells =
                    self.cells(has_value, |column| format!("= {}", self.value(after, column)));
                if cells.is_empty() { "added it".into() } else { format!("added it with {cells}") }
            }
            (_, None) => "removed it".into(),
        }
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
        let cells = wanted.iter().map(|column| {
            format!("{} {}", one_line(&self.secrets.mask(&column.name)), describe(&column.name))
        });
        listed(cells, wanted.len())
    }

    /// A cell that is a credential in one version is masked in all.
    fn value(&self, row: &Version, column: &str) -> String {
        let value = row.get(column).and_then(|values| values.first()).map(String::as_str);
        let changes = self.versions.changes.iter();
        let mut rows = changes.flat_map(|change| change.before.iter().chain(&change.after));
        let is_credential = |row: &Version| {
            credential::is_in_field(&self.versions.table, &self.versions.fields(row), column)
        };
        if value.is_some() && rows.any(is_credential) {
            MASKED.into()
        } else {
            shown_value(column, value, self.secrets)
        }
    }
}
