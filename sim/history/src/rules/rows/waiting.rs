//! The rows that wait for a person or record a failure, and the missing writes that they excuse.
//!
//! A row excuses only its own job. For example, order 701 waits for a review, and order 702 says `shipped`. The missing
//! shipment of 701 is excused, but that of 702 is not. A write belongs to a row if it has a word that no other row of the
//! table has. One that belongs to no row may be the waiting job's.

use std::collections::BTreeMap;

use holdover_standin::words;

use super::given_up::{NAME_CHARS_MIN, failed_state, failure_of};
use super::values;
use crate::baseline::Baseline;
use crate::history::History;
use crate::outside::OutsideWrite;
use crate::rows::layout;
use crate::rows::mask::id_of;

/// The writes among `missing` that no row excuses. `None` if no row that differs from the reference waits or has failed.
pub fn unexcused<'a>(
    run: &History,
    reference: &History,
    baseline: &Baseline,
    mut missing: Vec<&'a OutsideWrite>,
) -> Option<Vec<&'a OutsideWrite>> {
    let mut waiting = layout::differences(run, reference, &baseline.layout)?;
    waiting.retain(|table| {
        table.rows.iter().any(values::row_waits)
            || table.rows.iter().any(|row| row.usual.is_some() && failure_of(row).is_some())
    });
    if waiting.is_empty() {
        return None;
    }
    // A state that no reference writes raises a question of its own.
    let new_names = baseline.write_kinds.new_names(run);
    // For each word, whether each row that has it waits.
    let mut holders = BTreeMap::<_, Vec<bool>>::new();
    let tables = run.tables.iter().flatten();
    for table in tables.filter(|table| waiting.iter().any(|other| other.id() == id_of(table))) {
        for row in &table.rows {
            let waits = table.columns.iter().zip(row).any(|(column, value)| {
                column.waits_with(value.as_ref())
                    || value.as_ref().is_some_and(|value| {
                        failed_state(column, value).is_some() || new_names.contains(value)
                    })
            });
            for word in row.iter().flatten().flat_map(|value| words::tokens(value)) {
                holders.entry(word).or_default().push(waits);
            }
        }
    }
    missing.retain(|write| {
        let words = || write.row.iter().flat_map(|(_, value)| words::tokens(value));
        let is_only_in =
            |word: &str, waits: bool| holders.get(word).is_some_and(|rows| !rows.contains(&!waits));
        // A word that the route's other writes have too, such as `shipped`, names no job.
        let is_own = |word: &str| {
            let others = reference.writes.iter().filter(|other| other.route() == write.route());
            others
                .filter(|other| {
                    other.row.iter().any(|(_, value)| words::contains_whole(value, word))
                })
                .count()
                == 1
        };
        words().any(|word| word.len() >= NAME_CHARS_MIN && is_only_in(word, false) && is_own(word))
            && !words().any(|word| is_only_in(word, true))
    });
    Some(missing)
}
