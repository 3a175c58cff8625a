//! The rule `work-finishes`, for rows.
//!
//! Work is unfinished if a write of the reference never happened, and the rows lack what it would have left. For example,
//! a job stays `running` instead of `done`. What is merely left over, such as a lease that was not released, raises a doubt.

use holdover_wire::Change;

use super::annotation::{has_amount, is_annotation, is_log};
use super::comparison::Comparison;
use super::{RowBreach, RowViolation, overlap, values};
use crate::history::History;
use crate::operation::HostKind;
use crate::rows::{RowDifference, RowWrite, TableDifference, date_of, kinds};
use crate::rules::violation::Doubt;
use crate::webhook::order::Order;
use crate::work::Attempt;

impl<'a> Comparison<'a, '_> {
    /// The last write of each kind that servers make less often than in the reference, in order.
    pub(super) fn lacking_writes(
        &self,
        reference: &'a History,
        tables: &[TableDifference],
    ) -> Vec<&'a RowWrite> {
        let kinds = &self.baseline.write_kinds;
        let (own, usual) = (&self.own_writes, kinds.tally(reference));
        let mut lacking = Vec::new();
        for table in tables {
            // A late job may write newer values with the same statement, and those are then right.
            let is_needed = |write: &RowWrite| {
                own.statement_count(write) < usual.statement_count(write)
                    || table
                        .rows
                        .iter()
                        .any(|row| values::lacks_word(row, &write.names, &self.inputs))
                        && overlap::requests(self.run, table).next().is_none()
            };
            let writes = kinds::writes_to(reference, table).filter(|write| {
                write.writer.kind == HostKind::Server
                    && kinds.is_steady(write)
                    && own.count(write) < usual.count(write)
                    && is_needed(write)
                    && !kinds::is_within_wider_writes(write, [self.run, reference])
                    && !self.is_made_by_another(write, table, reference)
            });
            lacking.extend(kinds.last_of_each(writes));
        }
        lacking.sort_by_key(|write| write.at_ns);
        lacking
    }

    /// Whether another part of the system has made a write in its own words, as a reconciler writes `paid` by
    /// `reconciler` instead of `checkout`. Each row that differs then has a word which that write introduces.
    fn is_made_by_another(
        &self,
        write: &RowWrite,
        table: &TableDifference,
        reference: &History,
    ) -> bool {
        let kinds = &self.baseline.write_kinds;
        let own_words = kinds.introduced_names(reference, write);
        let actor = |history, write: &RowWrite| {
            let request = Attempt::of(history, write).request;
            (write.writer.role.clone(), request.map(crate::Operation::site_name))
        };
        let is_substitute = |other: &RowWrite| {
            !kinds.are_alike(other, write)
                && !other.names.is_disjoint(&own_words)
                && actor(self.run, other) != actor(reference, write)
        };
        table
            .rows
            .iter()
            .all(|row| values::has_word(row, self.new_names) && values::keeps_word(row, &own_words))
            && kinds::writes_to(self.run, table).any(is_substitute)
    }

    /// The first table whose work has stopped. `None` if a row has a state of its own in the place of the usual one.
    pub(super) fn unfinished(
        &self,
        lacking: &[&RowWrite],
        tables: &[TableDifference],
    ) -> Option<RowViolation> {
        if tables
            .iter()
            .flat_map(|table| &table.rows)
            .any(|row| values::has_new_state(row, self.new_names))
        {
            return None;
        }
        let reference = self.bounds.least.unwrap_or(self.bounds.most);
        let causes = tables.iter().filter_map(|table| {
            let writes = kinds::select_writes_to(reference, table, lacking);
            let write = *writes.first()?;
            let is_owed = table.rows.iter().any(|row| lacks_result(row, &writes))
                && !is_annotation(table, tables, reference)
                && !self.may_skip_late_event(table, write);
            Some((!is_owed, write, table))
        });
        let (is_minor, write, table) =
            causes.min_by_key(|(is_minor, write, _)| (*is_minor, write.at_ns))?;
        // Without statements, nothing shows whether a later request has cancelled the work, or whether a new word is about it.
        let is_record = |other: &TableDifference| {
            other.rows.iter().any(|row| values::has_word(row, self.new_names))
                && (other.id() == table.id() || !is_log(self.run, &other.role, &other.path))
        };
        let is_unclear = write.call.is_none()
            && (reference.is_overtakable(write.at_ns) || tables.iter().any(is_record));
        let breach = if self.run.lost_writes.iter().any(|lost| lost.shape == write.shape) {
            RowBreach::LostCommit
        } else {
            RowBreach::Unfinished(lacking.iter().copied().cloned().collect())
        };
        Some(RowViolation {
            breach,
            table: table.clone(),
            write: Some(write.clone()),
            is_against_least: self.bounds.least.is_some(),
            doubt: (is_minor || is_unclear || self.has_skipped(write, table, reference))
                .then_some(Doubt::Rows),
        })
    }

    /// Whether a table may lack only the entries about states that a late webhook has rightly skipped.
    fn may_skip_late_event(&self, table: &TableDifference, write: &RowWrite) -> bool {
        let reference = self.bounds.least.unwrap_or(self.bounds.most);
        let attempt = Attempt::of(reference, write);
        self.order == Order::Changed
            && table.rows.iter().all(|row| row.own.is_none() && !has_amount(row, reference))
            && attempt.request.is_some_and(|request| request.webhook.is_some())
            && attempt
                .other_writes()
                .any(|state| !write.names.is_empty() && write.names.is_subset(&state.names))
    }

    /// Whether the work may have taken a shorter way to its end, as a task does that need not wait for its child. Every
    /// row exists, and has the state that a later write sets.
    fn has_skipped(
        &self,
        lacking: &RowWrite,
        table: &TableDifference,
        reference: &History,
    ) -> bool {
        let usual = self.baseline.write_kinds.tally(reference);
        let mut later = kinds::writes_to(reference, table).filter(|write| {
            write.at_ns > lacking.at_ns && self.own_writes.count(write) >= usual.count(write)
        });
        later.any(|write| {
            table.rows.iter().all(|row| {
                let mut equal = row
                    .own
                    .iter()
                    .flatten()
                    .map(|(column, _)| &column.name)
                    .filter(|name| !row.columns.contains(name));
                row.usual.is_some()
                    && equal.any(|name| write.assigns(name) && lacking.assigns(name))
            })
        })
    }
}

/// Whether a row is missing, or lacks a value that one of the `lacking` writes gives it. Another id is no such value, because
/// a counter in memory starts again with its process.
fn lacks_result(row: &RowDifference, lacking: &[&RowWrite]) -> bool {
    let is_result = |column: &String| {
        let usual = row.values_of(column)[1];
        let is_date = usual.and_then(date_of).is_some();
        let is_other_id = row.differs_in_number(column) && row.may_have_id_in(column);
        !(values::is_blank(usual) || values::has_near_times(row, column) || is_other_id)
            && lacking.iter().any(|write| {
                write.access.change != Change::Set || write.may_change(column, is_date)
            })
    };
    row.own.is_none() || row.columns.iter().any(is_result)
}
