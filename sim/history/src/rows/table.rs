//! A table, as it was read from a database.

use std::sync::Arc;

use holdover_standin::words;
use holdover_wire::field_name;
use jiff::civil::Date;

use crate::comparison::{is_generated, replace_words};

/// Among the declared values of a column, it stands for any but `NULL`.
pub const ANY_VALUE: &str = "*";

/// The most rows that are read from one table.
pub const ROWS_MAX: usize = 10_000;

/// The last words in the names of tables that describe other work.
const LOG_TABLES: &str = "session sessions log logs audit audits history attempt attempts lock locks lease leases \
    heartbeat heartbeats token tokens cache runs executions version versions revision revisions journal aud events \
    deliveries";

/// The words that end as `nodeid` does, but name an amount or a flag.
const NO_IDS: &str = "paid unpaid prepaid repaid valid invalid void bid";

/// The values of a row, as text. `None` is `NULL`.
pub type Row = Vec<Option<String>>;

/// The role that has a table, and its path without generated parts. Replicas share it.
pub type TableId = (Arc<str>, String);

pub(crate) fn id_of(table: &Table) -> TableId {
    (Arc::clone(&table.role), replace_words(&table.path, is_generated))
}

/// One column of a table.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct Column {
    /// Its name.
    pub name: String,
    /// Whether it is a part of the primary key.
    pub is_key: bool,
    /// Whether the database numbers it. A rollback leaves a gap.
    pub is_serial: bool,
    /// The table that its foreign key refers to.
    pub parent: Option<String>,
    /// Whether its type is a date or a time.
    pub is_time: bool,
    /// The values that the user has declared to wait for a person.
    pub waiting_values: Vec<String>,
    /// The values that the user has declared to record a failure.
    pub failed_values: Vec<String>,
}

impl Column {
    /// Whether its foreign key or its name says that it has the id of something.
    pub fn may_refer(&self) -> bool {
        let is_named = |word: &String| {
            word == "parent" || word.ends_with("id") && !words::is_among(word, NO_IDS)
        };
        self.parent.is_some() || field_name::split(&self.name).last().is_some_and(is_named)
    }
}

/// The part of a table that was read.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Extent {
    /// All rows.
    Whole,
    /// The rows that the run has inserted or updated.
    Changed,
    /// None, because there are more than [`ROWS_MAX`].
    TooLarge,
    /// None, because the server hides some or all of them from its reader.
    Forbidden,
    /// None, because a module of SQLite keeps them in a format of its own.
    Virtual,
}

/// The committed rows of one table.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Table {
    /// The role of the host that has it.
    pub role: Arc<str>,
    /// Its database, schema and name, or its file and name, joined by dots.
    pub path: String,
    /// Its name in reports, which has a schema or database only if that is not the default.
    pub name: String,
    /// The paths of its partitions, which a statement may name instead.
    pub partitions: Vec<String>,
    /// Its columns.
    pub columns: Vec<Column>,
    /// Its rows, in any order.
    pub rows: Vec<Row>,
    /// The rows that were read.
    pub extent: Extent,
}

impl Table {
    /// A table without columns or rows.
    pub fn empty(role: &Arc<str>, path: String, name: String, extent: Extent) -> Self {
        let role = Arc::clone(role);
        Self {
            role,
            path,
            name,
            partitions: Vec::new(),
            columns: Vec::new(),
            rows: Vec::new(),
            extent,
        }
    }

    /// Whether any of its rows were.
    pub(crate) fn is_read(&self) -> bool {
        matches!(self.extent, Extent::Whole | Extent::Changed)
    }

    pub(crate) fn place_of(&self, column: &str) -> Option<usize> {
        self.columns.iter().position(|own| own.name == column)
    }

    /// The values of a column that are not `NULL`.
    pub(crate) fn values_of(&self, column: &str) -> impl Iterator<Item = &str> + use<'_> {
        let place = self.place_of(column);
        self.rows.iter().filter_map(move |row| row.get(place?)?.as_deref())
    }

    /// Removes the columns that are not selected.
    pub fn retain_columns(&mut self, is_selected: impl Fn(&str) -> bool) {
        let selection: Vec<_> =
            self.columns.iter().map(|column| is_selected(&column.name)).collect();
        self.columns.retain(|column| is_selected(&column.name));
        for row in &mut self.rows {
            let mut is_kept = selection.iter();
            row.retain(|_| is_kept.next() == Some(&true));
        }
    }
}

/// The date of a value that is a date or a time, and nothing else.
pub fn date_of(value: &str) -> Option<Date> {
    /// The length of `2026-01-01 00:00:00.000000000+00:00`.
    const TIME_CHARS_MAX: usize = 35;
    let (date, rest) = value.split_at_checked(10)?;
    let is_time = match rest.as_bytes() {
        [] => true,
        [b' ' | b'T', _, _, b':', clock @ ..] => {
            clock.iter().all(|byte| byte.is_ascii_digit() || b":.+- ZUTC".contains(byte))
        }
        _ => false,
    };
    if is_time && date.as_bytes()[4] == b'-' && value.len() <= TIME_CHARS_MAX {
        date.parse().ok()
    } else {
        None
    }
}

/// Whether `name` ends a dotted path, as `orders` and `public.orders` end `shop.public.orders`. As in SQL, case
/// and quotes do not matter.
pub fn names_table(name: &str, path: &str) -> bool {
    let plain = |text: &str| text.replace(['"', '`'], "").to_lowercase();
    let path = plain(path);
    let rest = path.strip_suffix(&plain(name));
    rest.is_some_and(|rest| rest.is_empty() || rest.ends_with('.'))
}

/// A table's name without its schema and quotes.
pub(crate) fn bare_name(table: &str) -> String {
    table.rsplit('.').next().unwrap_or_default().replace(['"', '`'], "").to_lowercase()
}

/// Whether a table is named as if it only described other work, as `audit_log` and `wp_postmeta` are.
///
/// This guess orders the search. By itself it changes no verdict, and with other evidence it only raises a doubt.
pub fn suggests_log(table: &str) -> bool {
    let name = table.rsplit('.').next().unwrap_or_default();
    // Some libraries join the words of a name.
    field_name::split(name).last().is_some_and(|word| {
        words::is_among(word, LOG_TABLES) || word.ends_with("meta") || word.starts_with("webhooke")
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_matches_whole_parts_at_the_end_of_a_path() {
        for name in ["orders", "public.orders", "\"Orders\"", "shop.public.orders"] {
            assert!(names_table(name, "shop.public.orders"), "{name}");
        }
        for name in ["ders", "public", "other.orders"] {
            assert!(!names_table(name, "shop.public.orders"), "{name}");
        }
    }

    #[test]
    fn a_date_counts_only_without_other_data() {
        for time in ["2026-01-31", "2026-01-31T09:30Z", "2026-01-31 09:30:00.25+01"] {
            assert_eq!(date_of(time), Some(Date::constant(2026, 1, 31)), "{time}");
        }
        for line in ["2026-01-31,ann,500", "2026-01-31 500", "2026-01-31 09:30 paid"] {
            assert_eq!(date_of(line), None, "{line}");
        }
    }

    #[test]
    fn only_the_last_word_suggests_a_log() {
        for name in
            ["django_session", "app.AuditLog", "wp_postmeta", "djstripe_webhookeventtrigger"]
        {
            assert!(suggests_log(name), "{name}");
        }
        for name in ["catalog", "session_bookings", "token_ledger", "webhooks", "log.orders"] {
            assert!(!suggests_log(name), "{name}");
        }
    }
}
