//! The values that record a failure, because the user has declared them or because they are assumed to.

use crate::rows::{Column, RowDifference};
use crate::text::ASSUMED_STATES;

/// Among the declared values of a column, it stands for any but `NULL`.
pub const ANY_VALUE: &str = "*";

/// The declared or assumed state of failure that a value of a column is.
fn failed_state<'a>(column: &'a Column, value: &str) -> Option<&'a str> {
    let mut declared = column.failed_values.iter().map(String::as_str);
    let assumed = || ASSUMED_STATES.into_iter().find(|state| state.eq_ignore_ascii_case(value));
    declared.find(|state| *state == value || *state == ANY_VALUE).or_else(assumed)
}

/// The column in which a row differs by a state of failure, and that state.
pub fn failure_of(row: &RowDifference) -> Option<(&str, &str)> {
    row.differing_fields()
        .find_map(|(column, value)| Some((column.name.as_str(), failed_state(column, value)?)))
}
