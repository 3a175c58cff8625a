//! The writes with which workers take jobs. What they set is bookkeeping.

use holdover_standin::words;

use crate::cause::{self, Rhythm};
use crate::history::History;
use crate::rows::{RowWrite, TableDifference};
use crate::rules::data::COUNTER_STEPS_MAX;
use crate::text::{Words, is_name};

/// The claims of a reference.
pub(in crate::rules) struct Claims(Vec<RowWrite>);

impl Claims {
    /// A claim is a poll that has returned work, or else the next write to the table that the poll has read.
    pub(in crate::rules) fn of(reference: &History) -> Self {
        let steps = cause::steps(&reference.operations, reference.end_ns);
        let polls = steps.iter().enumerate().filter(|(_, step)| step.rhythm == Rhythm::Claim);
        let claims = polls.filter_map(|(index, poll)| {
            reference.row_writes.iter().find(|write| {
                write.writer.name == poll.host.name
                    && write
                        .call
                        .is_some_and(|call| call >= index && steps[call].shares_target(poll))
            })
        });
        Self(claims.cloned().collect())
    }

    fn of_table<'a>(&'a self, table: &'a TableDifference) -> impl Iterator<Item = &'a RowWrite> {
        self.0.iter().filter(|claim| claim.goes_to(&table.role, &table.path))
    }

    pub(in crate::rules) fn is_queue(&self, table: &TableDifference) -> bool {
        self.of_table(table).next().is_some()
    }

    /// Removes the differences in what a claim sets, such as an attempt's number or its worker. A state is a word,
    /// and stays. So does an amount.
    pub(in crate::rules) fn drop_bookkeeping(&self, table: &mut TableDifference) {
        let claims: Vec<_> = self.of_table(table).cloned().collect();
        let names = |value: Option<&str>| -> Words {
            let tokens = words::tokens(value.unwrap_or_default());
            tokens.filter(|word| is_name(word)).map(String::from).collect()
        };
        let is_bookkeeping = |column: &str, [own, usual]: [Option<&str>; 2]| {
            let number = |value: Option<&str>| value?.parse::<i64>().ok();
            let steps = number(own).zip(number(usual)).map(|(own, usual)| own.abs_diff(usual));
            claims.iter().any(|claim| claim.assigns(column))
                && names(own) == names(usual)
                && steps.is_none_or(|steps| steps <= COUNTER_STEPS_MAX.unsigned_abs())
        };
        table.rows.retain_mut(|row| {
            let mut columns = row.columns.clone();
            columns.retain(|column| !is_bookkeeping(column, row.values_of(column)));
            row.columns = columns;
            row.own.is_none() || row.usual.is_none() || !row.columns.is_empty()
        });
    }
}
