//! The writes with which workers take jobs. What they set is bookkeeping.

use holdover_standin::words;

use crate::cause::{self, Rhythm};
use crate::history::History;
use crate::rows::{RowWrite, TableDifference};
use crate::text::{Words, is_name};

/// The claims of a reference.
pub(super) struct Claims(Vec<RowWrite>);

impl Claims {
    /// A claim is a poll that has returned work, or else the next write to the table that the poll has read.
    pub(super) fn of(reference: &History) -> Self {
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

    pub(super) fn is_queue(&self, table: &TableDifference) -> bool {
        self.of_table(table).next().is_some()
    }

    /// Removes the differences in what a claim sets, such as an attempt's number or its worker. A state is a word,
    /// and stays.
    pub(super) fn drop_bookkeeping(&self, table: &mut TableDifference) {
        let claimed: Words =
            self.of_table(table).flat_map(|claim| assigned(&claim.shape)).collect();
        let names = |value: Option<&str>| -> Words {
            let tokens = words::tokens(value.unwrap_or_default());
            tokens.filter(|word| is_name(word)).map(String::from).collect()
        };
        table.rows.retain_mut(|row| {
            let mut columns = row.columns.clone();
            columns.retain(|column| {
                let [own, usual] = row.values_of(column);
                !claimed.contains(&column.to_lowercase()) || names(own) != names(usual)
            });
            row.columns = columns;
            row.own.is_none() || row.usual.is_none() || !row.columns.is_empty()
        });
    }
}

/// The words between a statement's `SET` and its `WHERE`, in lower case.
fn assigned(shape: &str) -> Words {
    let shape = shape.to_lowercase();
    let parts = shape.split(|letter: char| !letter.is_alphanumeric() && letter != '_');
    let assignments = parts.skip_while(|word| *word != "set").take_while(|word| *word != "where");
    assignments.map(String::from).collect()
}
