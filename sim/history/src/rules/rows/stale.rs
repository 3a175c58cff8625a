//! Finds the rows in which an older write has landed last.
//!
//! Such a row ends with a [superseded](crate::rules::superseded) value, although the newer request was acknowledged and no
//! write is missing. It does not matter whether the client saw the older request fail: neither outcome leaves its value.
//!
//! Both requests must name the row, because values also match by chance. Webhooks have [their own order](crate::webhook::order).

use holdover_standin::words;

use super::values::has_word;
use crate::history::History;
use crate::operation::Operation;
use crate::request::ClientRequest;
use crate::rows::id_of;
use crate::rows::{RowDifference, TableDifference, kinds};
use crate::rules::superseded::Versions;
use crate::text::{Words, request_line};

/// A shorter number counts as a column's value only in a request that names the column.
const TELLING_DIGITS_MIN: usize = 3;

/// The stale rows of a table, if it has any. Only the run has written `new_names`.
pub(super) fn rows(
    table: &TableDifference,
    run: &History,
    reference: &History,
    new_names: &Words,
) -> Option<TableDifference> {
    if kinds::writes_to(run, table).count() < kinds::writes_to(reference, table).count() {
        return None;
    }
    let mut stale = table.clone();
    stale.rows.retain(|row| {
        // A job that records its failure may restore the old value.
        !has_word(row, new_names)
            && row.columns.iter().any(|column| is_stale(column, row, table, run, reference))
    });
    (!stale.rows.is_empty()).then_some(stale)
}

fn is_stale(
    column: &str,
    row: &RowDifference,
    table: &TableDifference,
    run: &History,
    reference: &History,
) -> bool {
    let values = row.documents_of(column).unwrap_or_else(|| row.values_of(column));
    let [own, usual] = values.map(|value| words_in(value.unwrap_or_default()));
    // Two jobs in the other order may have changed places.
    let has_moved = table.rows.iter().any(|other| other.values_of(column)[0] == values[1]);
    if has_moved || own.is_subset(&usual) || usual.is_subset(&own) {
        return false;
    }
    let is_telling = own
        .symmetric_difference(&usual)
        .any(|word| word.len() >= TELLING_DIGITS_MIN || word.contains(char::is_alphabetic));
    let column_name = words_in(column);
    let names = RowNames::of(row, table, run);
    let versions = Versions {
        own: &own - &usual,
        usual: &usual - &own,
        is_about_record: &|request, call| {
            call.webhook.is_none()
                && names.are_in(request, call)
                && (is_telling || column_name.is_subset(&request.tokens))
        },
    };
    versions.newer_request(run, reference).is_some_and(|newer| {
        let writes_newer_value = |history| {
            kinds::writes_to(history, table).any(|write| !write.names.is_disjoint(&versions.usual))
        };
        let later_writes = kinds::writes_to(run, table).filter(|write| {
            let arrived_ns = write.call.and_then(|call| run.operations[call].delivery.arrived_ns);
            arrived_ns.unwrap_or(write.at_ns) >= newer.sending.sent_ns
        });
        run.outcomes[newer.call].is_confirmed
            && later_writes.count() > 1
            && (writes_newer_value(run) || !writes_newer_value(reference))
    })
}

/// The ways in which a request can name a row.
struct RowNames {
    /// The words of each unchanged value that no other row has, in the run and in the reference.
    values: Vec<Words>,
    /// An update such as `PUT /settings` need not name the only row.
    is_only_row: bool,
}

impl RowNames {
    fn of(row: &RowDifference, table: &TableDifference, run: &History) -> Self {
        let replicas: Vec<_> =
            run.tables.iter().flatten().filter(|own| id_of(own) == table.id()).collect();
        let mut values = Vec::new();
        for (column, value) in row.own.iter().flatten() {
            let is_unique = replicas.iter().all(|replica| {
                replica
                    .values_of(&column.name)
                    .filter(|other| Some(*other) == value.as_deref())
                    .count()
                    <= 1
            });
            if is_unique && !row.columns.contains(&column.name) {
                values.extend(row.values_of(&column.name).into_iter().flatten().map(words_in));
            }
        }
        values.retain(|words| !words.is_empty());
        Self { values, is_only_row: replicas.iter().all(|replica| replica.rows.len() == 1) }
    }

    fn are_in(&self, request: &ClientRequest, call: &Operation) -> bool {
        self.values.iter().any(|words| words.is_subset(&request.tokens))
            || self.is_only_row && matches!(request_line(&call.sent), Some(("PUT" | "PATCH", _)))
    }
}

fn words_in(value: &str) -> Words {
    words::tokens(value).map(String::from).collect()
}
