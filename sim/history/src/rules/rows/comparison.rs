//! Weighs the rows that differ against the counts of the writes that set them.

use holdover_standin::words;
use holdover_wire::Change;

use super::annotation::{is_annotation, is_beside_other_work};
use super::claims::Claims;
use super::{
    Bounds, RowBreach, RowViolation, amounts, differing_tables, failed_states, overlap, token,
    values,
};
use crate::baseline::Baseline;
use crate::diff::entry::MASK;
use crate::history::History;
use crate::rows::id_of;
use crate::rows::kinds::Tally;
use crate::rows::{RowDifference, RowWrite, TableDifference, date_of, kinds};
use crate::rules::attempts;
use crate::rules::inputs::ChangedInputs;
use crate::rules::violation::Doubt;
use crate::text::Words;
use crate::webhook::order::{self, Order};
use crate::work::{Attempt, is_contended};

pub(super) struct Comparison<'a, 'b> {
    pub(super) run: &'b History,
    pub(super) bounds: Bounds<'a>,
    pub(super) baseline: &'b Baseline,
    pub(super) claims: &'b Claims,
    /// The names that only the run has written.
    pub(super) new_names: &'b Words,
    pub(super) inputs: ChangedInputs,
    /// The order of its webhooks, beside that in `bounds.most`.
    pub(super) order: Order,
    /// The counts of its writes, and of those in `bounds.most`.
    pub(super) own_writes: Tally<'b>,
    pub(super) most_writes: Tally<'b>,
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
        let most = self.bounds.most;
        let whole = self.own_writes.count(write).saturating_sub(self.most_writes.count(write));
        let numbers = table
            .rows
            .iter()
            .flat_map(|row| row.columns.iter().filter(move |column| row.differs_in_number(column)));
        let partial =
            numbers.filter(|column| write.call.is_none() && write.assigns(column)).map(|column| {
                let count = |run| {
                    kinds::writes_to(run, table).filter(|other| other.assigns(column)).count()
                };
                count(self.run).saturating_sub(count(most))
            });
        partial.fold(whole, usize::max)
    }

    /// Whether an extra row is the second one of a request that a client has repeated. It equals no other if the first
    /// was edited later. But each of its values is in that request, or in its column of the reference.
    fn is_resent(
        &self,
        row: &RowDifference,
        table: &TableDifference,
        repeated: &[&RowWrite],
    ) -> bool {
        let Self { run, bounds: Bounds { most, .. }, .. } = *self;
        // A row that its task goes on to update may be the rest of a failed attempt.
        let is_finished = |write: &&RowWrite| {
            let later = Attempt::of(most, write).later;
            write.access.change == Change::Add
                && later.iter().all(|other| {
                    other.access.change == Change::Add || !other.goes_to(&table.role, &table.path)
                })
        };
        let compared = || {
            let fields = row.differing_fields();
            fields.filter(|(_, value)| {
                row.values.iter().flatten().any(|own| own != MASK && own == value)
            })
        };
        let is_usual = |column: &str, value: &str| {
            let tables = most.tables.iter().flatten().filter(|own| id_of(own) == table.id());
            tables.flat_map(|own| own.values_of(column)).any(|usual| usual == value)
        };
        let is_source = |request: &crate::request::ClientRequest| {
            let is_sent = |value: &str| {
                let number = value.trim_end_matches(".0").trim_end_matches(".00");
                words::tokens(number).all(|word| request.tokens.contains(word))
            };
            run.requests.iter().filter(|other| other.repeats(request)).count() > 1
                && compared()
                    .any(|(_, value)| value.contains(char::is_alphabetic) && is_sent(value))
                && compared().all(|(column, value)| is_sent(value) || is_usual(&column.name, value))
        };
        repeated.iter().any(is_finished) && run.requests.iter().any(is_source)
    }

    /// Whether a column has the id or the type of a webhook, and is set beside other work. Otherwise it is the handler's result.
    fn names_delivery(&self, row: &RowDifference, column: &str, table: &TableDifference) -> bool {
        let most = self.bounds.most;
        let mut writes = kinds::writes_to(most, table).filter(|write| write.assigns(column));
        row.values_of(column)[0].is_some_and(|own| order::event_names(self.run).contains(own))
            && writes.any(|write| {
                let attempt = Attempt::of(most, write);
                attempt.request.is_some_and(|request| request.webhook.is_some())
                    && is_beside_other_work(write, row, column, most, self.claims)
            })
    }

    /// Whether the same writes have reached a table one at a time, and only in the order of independent events.
    fn has_only_other_order(&self, table: &TableDifference) -> bool {
        let Self { run, bounds: Bounds { most, .. }, .. } = *self;
        let is_usual = |write: &RowWrite| {
            self.own_writes.statement_count(write) == self.most_writes.statement_count(write)
        };
        self.order == Order::Independent
            && kinds::writes_to(most, table).all(is_usual)
            && kinds::writes_to(run, table)
                .all(|write| is_usual(write) && !is_contended(run, write))
    }

    /// The violation that the values of a table show, among `all` that differ. If work is `unfinished`, its counts of writes
    /// say little, so only a second copy of a row or of an amount is one.
    pub(super) fn wrong_values(
        &self,
        table: &TableDifference,
        all: &[TableDifference],
        is_unfinished: bool,
    ) -> Option<RowViolation> {
        let Self { run, bounds: Bounds { most, .. }, baseline, .. } = *self;
        let repeated = self.repeated_writes(table);
        let write = self.write_behind(table, &repeated);
        let is_result = || !is_annotation(table, all, most);
        let mut breach = None;
        if is_unfinished {
            // One work's missing row offsets another's copy in the counts of the writes.
            let may_be_repeated =
                !repeated.is_empty() || table.rows.iter().any(|row| row.own.is_none());
            let has_copy = may_be_repeated
                && !self.claims.is_queue(table)
                && table.rows.iter().any(|row| row.is_copy && row.has_content());
            if has_copy
                || table.rows.iter().any(|row| amounts::is_added_again(row, table, [run, most]))
            {
                breach = is_result().then_some(RowBreach::Repeated);
            }
        } else {
            if is_result() {
                breach = self.read_values(table, &repeated);
            }
            if breach.is_none()
                && !self.has_only_other_order(table)
                && overlap::has_lost_update(table, [run, most], baseline)
            {
                breach = Some(RowBreach::LostUpdate);
            }
        }
        Some(RowViolation {
            breach: breach?,
            table: table.clone(),
            write,
            is_against_least: false,
            doubt: None,
        })
    }

    /// The write of the reference that is likeliest to have set the rows that differ.
    fn write_behind(&self, table: &TableDifference, repeated: &[&RowWrite]) -> Option<RowWrite> {
        let most = self.bounds.most;
        let sets_a_column = |write: &&RowWrite| {
            table.rows.iter().flat_map(|row| &row.columns).any(|column| write.assigns(column))
        };
        let guilt =
            |write: &&RowWrite| (sets_a_column(write), write.access.change != Change::Delete);
        let start_ns = most.start_ns();
        let of_workload = kinds::writes_to(most, table).filter(|write| write.at_ns >= start_ns);
        repeated
            .iter()
            .copied()
            .max_by_key(guilt)
            .or_else(|| of_workload.max_by_key(guilt))
            .cloned()
    }

    /// The doubt about a table that differs without direct evidence. `None` if each of its rows has a declared state.
    pub(super) fn in_doubt(
        &self,
        mut table: TableDifference,
        has_ended_row: bool,
        is_unfinished: bool,
    ) -> Option<RowViolation> {
        table.rows.retain(|row| !failed_states::is_declared(row));
        if table.rows.is_empty() {
            return None;
        }
        let repeated = self.repeated_writes(&table);
        let is_of_attempt = |row: &RowDifference| {
            values::has_word(row, self.new_names)
                || row.usual.is_none() && repeated.is_empty() && self.run.has_failed_attempt()
        };
        let doubt = if has_ended_row || !is_unfinished && table.rows.iter().all(is_of_attempt) {
            Doubt::Recorded
        } else if is_unfinished {
            Doubt::Missing
        } else {
            Doubt::Rows
        };
        let is_repeated = |row: &RowDifference| {
            let sets = |write: &RowWrite| row.columns.iter().any(|column| write.assigns(column));
            repeated.iter().any(|write| row.columns.is_empty() || sets(write))
        };
        let breach = if is_unfinished
            && table.rows.iter().any(|row| values::has_new_state(row, self.new_names))
        {
            RowBreach::GivenUp
        } else if is_unfinished || !table.rows.iter().any(is_repeated) {
            RowBreach::Unexplained
        } else {
            RowBreach::Repeated
        };
        Some(RowViolation {
            breach,
            write: self.write_behind(&table, &repeated),
            table,
            is_against_least: is_unfinished && self.bounds.least.is_some(),
            doubt: Some(doubt),
        })
    }

    fn read_values(&self, table: &TableDifference, repeated: &[&RowWrite]) -> Option<RowBreach> {
        let Self { run, bounds: Bounds { most, has_copy, .. }, baseline, .. } = *self;
        let further_writes: usize =
            repeated.iter().map(|write| self.repetitions(write, table)).sum();
        let file_write_count = |history: &History| {
            let writes = history.row_writes.iter().filter(|write| write.call.is_none());
            writes.filter(|write| write.goes_to(&table.role, &table.path)).count()
        };
        let evidence = values::Evidence {
            repeated,
            further_writes,
            further_updates: file_write_count(run).saturating_sub(file_write_count(most)),
            steps_max: attempts::at_steady_site(run, most, baseline).max(further_writes),
            may_count: &|write, row, column| {
                is_beside_other_work(write, row, column, most, self.claims)
            },
            is_claim: &|write| self.claims.include(write),
            further_tokens: &|write, usual| token::further_requests(usual, write, run, most),
            is_resent: &|row| self.is_resent(row, table, repeated),
            names_delivery: &|row, column| self.names_delivery(row, column, table),
            has_new_statement: kinds::writes_to(run, table)
                .any(|write| self.most_writes.statement_count(write) == 0),
            has_copy,
            is_reordered: self.order == Order::Changed,
            is_learned: &|column, usual| {
                let is_text = usual
                    .is_some_and(|usual| usual.parse::<f64>().is_err() && date_of(usual).is_none());
                baseline.has_value(&table.id(), column, |value| !is_text || usual == Some(value))
            },
            has_failed_attempt: run.has_failed_attempt(),
            is_queue: self.claims.is_queue(table),
            new_names: self.new_names,
            inputs: &self.inputs,
            sent: &amounts::sent(run),
        };
        values::breach(&table.rows, &evidence)
    }
}
