//! Weighs the rows that differ against the counts of the writes that set them.

use holdover_wire::Change;

use super::claims::Claims;
use super::values::{self, Reading};
use super::{Bounds, Judgement, RowBreach, RowViolation, differing_tables};
use crate::baseline::Baseline;
use crate::history::History;
use crate::operation::HostKind;
use crate::rows::table::is_webhook_log;
use crate::rows::{RowWrite, TableDifference, date_of, is_bookkeeping_table, kinds};
use crate::rules::violation::Doubt;
use crate::text::Words;
use crate::webhook;

pub(super) struct Comparison<'a, 'b> {
    pub(super) run: &'b History,
    pub(super) bounds: Bounds<'a>,
    pub(super) baseline: &'b Baseline,
    pub(super) claims: &'b Claims,
    /// The names that only the run has written.
    pub(super) new_names: &'b Words,
}

impl<'a> Comparison<'a, '_> {
    /// The differences that no outcome of the uncertain requests explains.
    pub(super) fn beyond_both(
        &self,
        against_most: &[TableDifference],
        against_least: Vec<TableDifference>,
        least: &History,
    ) -> Vec<TableDifference> {
        let most = self.bounds.most;
        let affected = differing_tables(most, least, self.baseline).unwrap_or_default();
        let mut owed = Vec::new();
        for table in against_least {
            let Some(other) = against_most.iter().find(|other| other.id() == table.id()) else {
                continue;
            };
            let count = |reference| kinds::writes_to(reference, &table).count();
            if !affected.contains(&table.id()) && count(most) == count(least) {
                owed.push(table);
            } else if !self.repeated_writes(other).is_empty() {
                let mut doubled = other.clone();
                doubled.rows.retain(|row| values::exceeds_both(row, &table));
                owed.extend(Some(doubled).filter(|doubled| !doubled.rows.is_empty()));
            }
        }
        owed
    }

    /// The reference's writes to a table that the run has made more often.
    fn repeated_writes(&self, table: &TableDifference) -> Vec<&'a RowWrite> {
        let kinds = &self.baseline.write_kinds;
        let most = self.bounds.most;
        let mut writes = kinds.last_of_each(kinds::writes_to(most, table));
        writes.retain(|write| kinds.is_steady(write) && self.repetitions(write, table) > 0);
        writes
    }

    /// How many times more the run has made a write of the reference. The write to a file shows only the columns that
    /// have changed, so its repetition may show just a number that it adds to.
    fn repetitions(&self, write: &RowWrite, table: &TableDifference) -> usize {
        let kinds = &self.baseline.write_kinds;
        let most = self.bounds.most;
        let whole = kinds.count(self.run, write).saturating_sub(kinds.count(most, write));
        let numbers = table.rows.iter().flat_map(|row| {
            let is_number =
                |value: Option<&str>| value.is_some_and(|value| value.parse::<f64>().is_ok());
            row.columns
                .iter()
                .filter(move |column| row.values_of(column).into_iter().all(is_number))
        });
        let partial =
            numbers.filter(|column| write.call.is_none() && write.assigns(column)).map(|column| {
                let count = |run| {
                    kinds::writes_to(run, table).filter(|other| other.assigns(column)).count()
                };
                count(self.run).saturating_sub(count(most))
            });
        partial.fold(whole, usize::max)
    }

    /// The last write of each kind that servers make less often than in the reference, in order.
    pub(super) fn lacking_writes(
        &self,
        reference: &'a History,
        tables: &[TableDifference],
    ) -> Vec<&'a RowWrite> {
        let kinds = &self.baseline.write_kinds;
        let mut lacking = Vec::new();
        for table in tables {
            // A late job may write newer values with the same statement, and those are then right.
            let is_needed = |write: &RowWrite| {
                kinds::statement_count(self.run, write) < kinds::statement_count(reference, write)
                    || table.rows.iter().any(|row| values::lacks_word(row, &write.names))
            };
            let writes = kinds::writes_to(reference, table).filter(|write| {
                write.writer.kind == HostKind::Server
                    && kinds.is_steady(write)
                    && kinds.count(self.run, write) < kinds.count(reference, write)
                    && is_needed(write)
            });
            lacking.extend(kinds.last_of_each(writes));
        }
        lacking.sort_by_key(|write| write.at_ns);
        lacking
    }

    pub(super) fn add_unfinished(
        &self,
        lacking: Vec<&'a RowWrite>,
        tables: &[TableDifference],
        judgement: &mut Judgement,
    ) {
        let reference = self.bounds.least.unwrap_or(self.bounds.most);
        let causes = tables.iter().filter_map(|table| {
            let is_own = |write: &RowWrite| {
                kinds::writes_to(reference, table).any(|own| std::ptr::eq(own, write))
            };
            let write = lacking.iter().copied().find(|write| is_own(write))?;
            // A row that was not cleaned up is often harmless.
            let is_minor = is_bookkeeping_table(&table.name)
                || is_webhook_log(&table.name)
                || table.rows.iter().all(|row| row.usual.is_none());
            Some((is_minor, write, table))
        });
        let Some((is_minor, write, table)) =
            causes.min_by_key(|(is_minor, write, _)| (*is_minor, write.at_ns))
        else {
            return;
        };
        let has_new_word = |table: &TableDifference| {
            table.rows.iter().any(|row| values::has_word(row, self.new_names))
        };
        if write.call.is_none() && has_new_word(table) {
            return judgement.recorded.push(table.clone());
        }
        // Without statements, nothing shows whether a later request has cancelled the work, or whether a row of
        // another table is about it.
        let is_unclear = write.call.is_none()
            && (reference.is_overtakable(write.at_ns)
                || tables
                    .iter()
                    .any(|other| has_new_word(other) && !is_bookkeeping_table(&other.name)));
        judgement.violations.push(RowViolation {
            breach: RowBreach::Unfinished(lacking.into_iter().cloned().collect()),
            table: table.clone(),
            write: Some(write.clone()),
            is_against_least: self.bounds.least.is_some(),
            doubt: (is_minor || is_unclear || self.has_skipped(write, table, reference))
                .then_some(Doubt::Rows),
        });
    }

    /// Whether the work may have taken a shorter way to its end, as a task does that need not wait for its child. Every
    /// row exists, and has the state that a later write sets.
    fn has_skipped(
        &self,
        lacking: &RowWrite,
        table: &TableDifference,
        reference: &History,
    ) -> bool {
        let kinds = &self.baseline.write_kinds;
        let mut later = kinds::writes_to(reference, table).filter(|write| {
            write.at_ns > lacking.at_ns
                && kinds.count(self.run, write) >= kinds.count(reference, write)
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

    /// Adds what the values of a table show. If work is `unfinished`, only a repetition is another finding.
    pub(super) fn read_values(
        &self,
        table: &TableDifference,
        is_unfinished: bool,
        judgement: &mut Judgement,
    ) {
        let Self { run, bounds: Bounds { most, has_copy, .. }, baseline, .. } = *self;
        let repeated = self.repeated_writes(table);
        if is_unfinished && (repeated.is_empty() || !table.rows.iter().any(|row| row.is_copy)) {
            return;
        }
        let further_writes = repeated.iter().map(|write| self.repetitions(write, table)).sum();
        let sets_a_column = |write: &&RowWrite| {
            table.rows.iter().flat_map(|row| &row.columns).any(|column| write.assigns(column))
        };
        let guilt =
            |write: &&RowWrite| (sets_a_column(write), write.access.change != Change::Delete);
        let write = repeated.iter().copied().max_by_key(guilt);
        let write = write.or_else(|| kinds::writes_to(most, table).max_by_key(guilt));
        let evidence = values::Evidence {
            repeated: if is_unfinished { Vec::new() } else { repeated },
            further_writes,
            has_new_statement: kinds::writes_to(run, table)
                .any(|write| kinds::statement_count(most, write) == 0),
            has_copy,
            is_reordered: webhook::is_reordered(run, most),
            is_learned: &|column, usual| {
                let is_text = usual
                    .is_some_and(|usual| usual.parse::<f64>().is_err() && date_of(usual).is_none());
                baseline.has_value(&table.id(), column, |value| !is_text || usual == Some(value))
            },
            has_failed_attempt: run.has_failed_attempt(),
            is_queue: self.claims.is_queue(table),
            new_names: self.new_names,
            sent: &super::amounts::sent(run),
        };
        let (breach, doubt) = match values::read(table, &evidence) {
            Reading::Recorded => return judgement.recorded.push(table.clone()),
            Reading::Unexplained => (RowBreach::Unexplained, Some(Doubt::Rows)),
            Reading::MayBeRepeated => (RowBreach::Repeated, Some(Doubt::Rows)),
            Reading::Repeated => (RowBreach::Repeated, None),
            Reading::Reordered => (RowBreach::Reordered, None),
            Reading::Interleaved => (RowBreach::Interleaved, None),
        };
        let table = table.clone();
        judgement.violations.push(RowViolation {
            breach,
            table,
            write: write.cloned(),
            is_against_least: false,
            doubt,
        });
    }
}
