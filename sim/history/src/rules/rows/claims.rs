//! The writes with which workers take jobs. What they set is bookkeeping.

use std::collections::BTreeSet;

use holdover_standin::words;
use holdover_wire::Change;

use super::token::names_of;
use crate::cause::Rhythm;
use crate::history::History;
use crate::operation::{HostKind, Kind};
use crate::rows::days::day_of;
use crate::rows::{RowWrite, TableDifference};
use crate::text::{Words, is_name};
use crate::work::{Attempt, logged_claims};

/// The claims of a reference.
pub(in crate::rules) struct Claims {
    after_polls: Vec<RowWrite>,
    /// Those in files, whose polls are not seen.
    in_files: Vec<RowWrite>,
}

impl Claims {
    /// A claim is a poll that has returned work, or else the next write to the table that the poll has read. The log
    /// shows those of a worker that never polls while it is idle.
    pub(in crate::rules) fn of(reference: &History) -> Self {
        let steps = reference.steps();
        let polls = steps.iter().enumerate().filter(|(_, step)| step.rhythm == Rhythm::Claim);
        let claims = polls.filter_map(|(index, poll)| {
            reference.row_writes.iter().find(|write| {
                write.writer.name == poll.host.name
                    && write
                        .call
                        .is_some_and(|call| call >= index && steps[call].shares_target(poll))
            })
        });
        let in_files = reference.row_writes.iter().filter(|write| is_file_claim(write, reference));
        let logged: BTreeSet<_> =
            logged_claims::of(reference).iter().map(|claim| Some(claim.write)).collect();
        let logged = reference.row_writes.iter().filter(|write| logged.contains(&write.call));
        Self {
            after_polls: claims.chain(logged).cloned().collect(),
            in_files: in_files.cloned().collect(),
        }
    }

    fn of_table<'a>(&'a self, table: &'a TableDifference) -> impl Iterator<Item = &'a RowWrite> {
        self.after_polls.iter().filter(|claim| claim.goes_to(&table.role, &table.path))
    }

    pub(in crate::rules) fn is_queue(&self, table: &TableDifference) -> bool {
        self.of_table(table).next().is_some()
    }

    /// Whether a write has the statement of a claim.
    pub(super) fn include(&self, write: &RowWrite) -> bool {
        let mut all = self.after_polls.iter().chain(&self.in_files);
        all.any(|claim| claim.shares_table(write) && claim.shape == write.shape)
    }

    /// Whether a write goes to a table from which workers claim.
    pub(super) fn is_of_queue(&self, write: &RowWrite) -> bool {
        self.after_polls
            .iter()
            .any(|claim| claim.store == write.store && claim.table == write.table)
    }

    /// Whether a claim sets a column, and its values differ only as an attempt's number or its worker does. A state is
    /// a word, and so differs. So does a number that has moved by more than the claims of both `runs` could count.
    pub(super) fn explain(
        &self,
        table: &TableDifference,
        column: &str,
        [own, usual]: [Option<&str>; 2],
        runs: [&History; 2],
    ) -> bool {
        let names = |value: Option<&str>| -> Words {
            let tokens = words::tokens(value.unwrap_or_default());
            tokens.filter(|word| is_name(word)).map(String::from).collect()
        };
        let number = |value: Option<&str>| value?.parse::<i64>().ok();
        let steps = number(own).zip(number(usual)).map(|(own, usual)| own.abs_diff(usual));
        let can_count = |claim: &RowWrite| {
            let calls = runs.iter().flat_map(|run| &run.operations);
            let count = calls.filter(|call| !call.is_idle && call.label() == claim.label).count();
            let writes = runs.iter().flat_map(|run| &run.row_writes);
            let file_count =
                writes.filter(|write| write.call.is_none() && write.shape == claim.shape).count();
            steps.is_none_or(|steps| steps <= (count + file_count) as u64)
        };
        let in_files = self.in_files.iter().filter(|claim| claim.goes_to(&table.role, &table.path));
        let mut claims = self.of_table(table).chain(in_files);
        names(own) == names(usual) && claims.any(|claim| claim.assigns(column) && can_count(claim))
            || steps.is_some_and(|steps| is_granted(column, [own, usual], steps, runs))
    }
}

/// Whether a column has a number that polls set and return under its name, as a fence keeps the number of an attempt.
/// The poll may be a statement, or a request whose handler makes one. The two numbers are `steps` apart.
fn is_granted(column: &str, numbers: [Option<&str>; 2], steps: u64, runs: [&History; 2]) -> bool {
    let grants = runs.map(|run| {
        let rhythms = run.steps();
        let acts = run.acts().iter().enumerate();
        let sets = acts.filter(|(_, act)| {
            act.row_write.is_some_and(|write| run.row_writes[write].assigns(column))
        });
        let calls = sets.map(|(act, _)| run.works().handled[act].unwrap_or(act));
        let is_poll = |call: &usize| {
            rhythms.get(*call).is_some_and(|step| {
                step.rhythm != Rhythm::Occasional && step.host.kind == HostKind::Server
            })
        };
        calls.filter(is_poll).collect::<Vec<_>>()
    });
    let has_number = |side: usize| {
        let run = runs[side];
        let number = numbers[side].unwrap_or_default();
        grants[side].iter().any(|call| match &run.cells()[*call] {
            Some(cells) => {
                let mut returned = cells.returned.iter().flatten();
                returned.any(|cell| cell.column.as_deref() == Some(column) && cell.value == number)
            }
            None => names_of(number, &run.operations[*call].returned).contains(column),
        })
    };
    steps <= grants[0].len() as u64 && has_number(0) && has_number(1)
}

/// Whether a background task updates more than a number in a row, calls another host, and then changes that row in another
/// way. The more is a state or the end of a lease.
fn is_file_claim(write: &RowWrite, reference: &History) -> bool {
    if write.call.is_some() || write.access.change != Change::Set {
        return false;
    }
    let tables = reference.tables.iter().flatten().filter(|table| table.path == write.table);
    let sets_time = tables.into_iter().any(|table| {
        write
            .access
            .fields
            .iter()
            .any(|field| table.values_of(field).any(|value| day_of(value).is_some()))
    });
    let is_release = |later: &&RowWrite| {
        later.at_ns > write.at_ns
            && later.writer.name == write.writer.name
            && later
                .changes
                .iter()
                .any(|change| write.changes.iter().any(|claimed| claimed.is_of_same_item(change)))
    };
    let follows_call = |release: &RowWrite| {
        reference.operations.iter().any(|call| {
            call.kind == Kind::Call
                && call.host.name == write.writer.name
                && (write.at_ns..release.at_ns).contains(&call.at_ns)
        })
    };
    (sets_time || !write.names.is_empty())
        && (reference.row_writes.iter().find(is_release))
            .is_some_and(|release| release.shape != write.shape && follows_call(release))
        && Attempt::of(reference, write).request.is_none()
}
