//! Weighs the rows that differ against the counts of the writes that set them.

use holdover_standin::words;
use holdover_wire::Change;

use super::annotation::{is_annotation, is_beside_other_work, logs_failure};
use super::claims::Claims;
use super::given_up::Marks;
use super::uncovered::Suspects;
use super::values::{self, Reading};
use super::{Bounds, Judgement, RowBreach, RowViolation, differing_tables, lease, overlap, token};
use crate::baseline::Baseline;
use crate::history::History;
use crate::operation::HostKind;
use crate::rows::mask::{MASK, id_of};
use crate::rows::{RowDifference, RowWrite, TableDifference, date_of, kinds};
use crate::rules::attempts;
use crate::rules::inputs::ChangedInputs;
use crate::rules::missing::Experiment;
use crate::rules::tally::Tally;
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
    /// Repeats `bounds.most` without some requests.
    pub(super) experiment: Experiment<'b>,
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
                    || table
                        .rows
                        .iter()
                        .any(|row| values::lacks_word(row, &write.names, &self.inputs))
                        && overlap::requests(self.run, table).next().is_none()
            };
            let writes = kinds::writes_to(reference, table).filter(|write| {
                write.writer.kind == HostKind::Server
                    && kinds.is_steady(write)
                    && kinds.count(self.run, write) < kinds.count(reference, write)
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

    /// Whether a table lacks only the entries about states that a late webhook has rightly skipped. Each has the values
    /// that its task has also written to another table, and that one ends right.
    pub(super) fn lacks_only_skipped_states(
        &self,
        table: &TableDifference,
        all: &[TableDifference],
    ) -> bool {
        let reference = self.bounds.most;
        let is_entry = |write: &RowWrite| {
            let is_noted = |state: &RowWrite| {
                write.names.is_subset(&state.names)
                    && all.iter().all(|table| !state.goes_to(&table.role, &table.path))
            };
            let attempt = Attempt::of(reference, write);
            write.access.change == Change::Add
                && !write.names.is_empty()
                && attempt.request.is_some_and(|request| request.webhook.is_some())
                && attempt.other_writes().any(is_noted)
        };
        let is_passed_state = |row: &RowDifference| {
            let others =
                self.run.tables.iter().flatten().filter(|other| id_of(other) != table.id());
            let mut kept = others.flat_map(|other| &other.rows).flatten().flatten();
            row.own.is_none()
                && !super::annotation::has_amount(row, reference)
                && !kept.any(|value| row.values.iter().flatten().any(|own| own == value))
        };
        self.order == Order::Changed
            && table.rows.iter().all(is_passed_state)
            && kinds::writes_to(reference, table).all(is_entry)
    }

    pub(super) fn add_unfinished(
        &self,
        lacking: Vec<&'a RowWrite>,
        tables: &[TableDifference],
        marks: &Marks<'_>,
        judgement: &mut Judgement,
    ) {
        let reference = self.bounds.least.unwrap_or(self.bounds.most);
        let causes = tables.iter().filter_map(|table| {
            let writes = kinds::select_writes_to(reference, table, &lacking);
            let write = *writes.first()?;
            // A row that was not cleaned up is often harmless.
            let is_minor = table.rows.iter().all(|row| row.usual.is_none())
                || is_annotation(table, tables, reference)
                || lease::lacks_only_releases(table, &writes, [self.run, reference]);
            Some((is_minor, write, table))
        });
        let Some((is_minor, write, table)) =
            causes.min_by_key(|(is_minor, write, _)| (*is_minor, write.at_ns))
        else {
            return;
        };
        if marks.has_ended_row() {
            return;
        }
        let has_new_word = |table: &TableDifference| {
            table.rows.iter().any(|row| values::has_word(row, self.new_names))
        };
        if write.call.is_none() && has_new_word(table) {
            return judgement.recorded.push(table.clone());
        }
        // Without statements, nothing shows whether a later request has cancelled the work, or whether a row of
        // another table is about it.
        let is_record = |other: &TableDifference| {
            has_new_word(other) && !super::annotation::is_log(self.run, &other.role, &other.path)
        };
        let is_unclear = write.call.is_none()
            && (reference.is_overtakable(write.at_ns) || tables.iter().any(is_record));
        let breach = if self.run.lost_writes.iter().any(|lost| lost.shape == write.shape) {
            RowBreach::LostCommit
        } else {
            RowBreach::Unfinished(lacking.into_iter().cloned().collect())
        };
        judgement.violations.push(RowViolation {
            breach,
            table: table.clone(),
            write: Some(write.clone()),
            is_against_least: self.bounds.least.is_some(),
            doubt: (is_minor || is_unclear || self.has_skipped(write, table, reference))
                .then_some(Doubt::Rows),
        });
    }

    /// The rows that are missing or behind because of the `lacking` writes, as they are reported beside another work's failure.
    pub(super) fn stopped_rows(
        &self,
        lacking: &[&RowWrite],
        tables: &[TableDifference],
    ) -> Vec<RowViolation> {
        let reference = self.bounds.least.unwrap_or(self.bounds.most);
        let mut all = Vec::new();
        for table in tables {
            let writes = kinds::select_writes_to(reference, table, lacking);
            let Some(&write) = writes.first() else { continue };
            let is_unset = |column: &String| writes.iter().any(|write| write.may_assign(column));
            let mut stopped = table.clone();
            stopped.rows.retain(|row| row.own.is_none() || row.columns.iter().any(is_unset));
            let is_doubtful = is_annotation(table, tables, reference)
                || lease::lacks_only_releases(table, &writes, [self.run, reference])
                || self.has_skipped(write, &stopped, reference);
            all.push(RowViolation {
                breach: RowBreach::Bystander,
                table: stopped,
                write: Some(write.clone()),
                is_against_least: self.bounds.least.is_some(),
                doubt: (is_doubtful || reference.is_cancellable(write.at_ns))
                    .then_some(Doubt::Rows),
            });
        }
        all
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
            kinds::statement_count(run, write) == kinds::statement_count(most, write)
        };
        self.order == Order::Independent
            && kinds::writes_to(most, table).all(is_usual)
            && kinds::writes_to(run, table)
                .all(|write| is_usual(write) && !is_contended(run, write))
    }

    /// Adds what the values of a table show, among `all` that differ. If work is `unfinished`, only a repetition is
    /// another finding.
    pub(super) fn read_values(
        &self,
        table: &TableDifference,
        all: &[TableDifference],
        is_unfinished: bool,
        judgement: &mut Judgement,
    ) {
        let Self { run, bounds: Bounds { most, .. }, baseline, .. } = *self;
        let repeated = self.repeated_writes(table);
        // One work's missing row offsets another's copy in the counts of the writes.
        let may_be_repeated =
            !repeated.is_empty() || table.rows.iter().any(|row| row.own.is_none());
        if is_unfinished && !(may_be_repeated && table.rows.iter().any(|row| row.is_copy)) {
            return;
        }
        let sets_a_column = |write: &&RowWrite| {
            table.rows.iter().flat_map(|row| &row.columns).any(|column| write.assigns(column))
        };
        let guilt =
            |write: &&RowWrite| (sets_a_column(write), write.access.change != Change::Delete);
        let write = repeated.iter().copied().max_by_key(guilt);
        let start_ns = most.start_ns();
        let of_workload = kinds::writes_to(most, table).filter(|write| write.at_ns >= start_ns);
        let write = write.or_else(|| of_workload.max_by_key(guilt));
        let reading = self.with_evidence(table, all, &repeated, |mut evidence| {
            if is_unfinished {
                evidence.repeated.clear();
                evidence.is_resent = &|_| false;
            }
            values::read(&table.rows, &evidence)
        });
        let (breach, doubt) = match reading {
            Reading::Recorded => return judgement.recorded.push(table.clone()),
            Reading::Unexplained if self.has_only_other_order(table) => {
                return judgement.reordered.push(table.clone());
            }
            Reading::Unexplained if overlap::has_lost_update(table, [run, most], baseline) => {
                (RowBreach::LostUpdate, None)
            }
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

    /// The rows of a table that are not among the `stopped` ones, and would be reported if all work had finished.
    pub(super) fn suspects(
        &self,
        table: &TableDifference,
        all: &[TableDifference],
        stopped: &[RowViolation],
    ) -> Suspects {
        let own = stopped.iter().find(|other| other.table.id() == table.id());
        let mut rows = table.rows.clone();
        rows.retain(|row| !row.is_copy && own.is_none_or(|own| !own.table.rows.contains(row)));
        // A value that is only inserted may follow from the missing rows, as the number of an invoice does.
        let is_updated = |column: &String| {
            kinds::writes_to(self.bounds.most, table).any(|write| write.assigns(column))
        };
        let mut repeated = Vec::new();
        if !rows.is_empty() {
            self.with_evidence(table, all, &self.repeated_writes(table), |evidence| {
                rows.retain(|row| match values::read(std::slice::from_ref(row), &evidence) {
                    Reading::Recorded => false,
                    Reading::Unexplained => row.columns.iter().any(is_updated),
                    Reading::MayBeRepeated | Reading::Reordered | Reading::Interleaved => true,
                    Reading::Repeated => {
                        repeated.push(row.clone());
                        true
                    }
                });
            });
        }
        repeated.extend(self.repeated_despite_counts(&rows, &repeated, table, all));
        Suspects {
            table: TableDifference { rows, ..table.clone() },
            repeated,
            is_against_least: self.bounds.least.is_some(),
        }
    }

    /// The changed `rows`, apart from the `known` ones, that show a write which one work repeats and another lacks.
    fn repeated_despite_counts(
        &self,
        rows: &[RowDifference],
        known: &[RowDifference],
        table: &TableDifference,
        all: &[TableDifference],
    ) -> Vec<RowDifference> {
        let mut rows = rows.to_vec();
        rows.retain(|row| !row.columns.is_empty() && !known.contains(row));
        if rows.is_empty() {
            return rows;
        }
        let kinds = &self.baseline.write_kinds;
        let most = self.bounds.most;
        let tally = Tally::of_row_writes([self.run, most], self.baseline, |write| {
            write.goes_to(&table.role, &table.path) && kinds.is_steady(write)
        });
        if !tally.has_offset(most) {
            return Vec::new();
        }
        let places = tally.further.iter().filter_map(|pair| most.acts()[pair.usual].row_write);
        let writes = kinds.last_of_each(places.map(|place| &most.row_writes[place]));
        self.with_evidence(table, all, &writes, |mut evidence| {
            evidence.further_writes = tally.further.len();
            evidence.steps_max = evidence.steps_max.max(tally.further.len());
            rows.retain(|row| {
                matches!(values::read(std::slice::from_ref(row), &evidence), Reading::Repeated)
            });
        });
        rows
    }

    fn with_evidence<T>(
        &self,
        table: &TableDifference,
        all: &[TableDifference],
        repeated: &[&RowWrite],
        read: impl FnOnce(values::Evidence<'_>) -> T,
    ) -> T {
        let Self { run, bounds: Bounds { most, has_copy, .. }, baseline, .. } = *self;
        let further_writes: usize =
            repeated.iter().map(|write| self.repetitions(write, table)).sum();
        let file_write_count = |history: &History| {
            let writes = history.row_writes.iter().filter(|write| write.call.is_none());
            writes.filter(|write| write.goes_to(&table.role, &table.path)).count()
        };
        let sent = &super::amounts::sent(run);
        read(values::Evidence {
            repeated: repeated.to_vec(),
            further_writes,
            further_updates: file_write_count(run).saturating_sub(file_write_count(most)),
            logs_failure: &|row| logs_failure(row, table, [run, most]),
            steps_max: attempts::at_steady_site(run, most, baseline).max(further_writes),
            may_count: &|write, row, column| {
                is_beside_other_work(write, row, column, most, self.claims)
            },
            may_back_off: &|write, row, column| {
                self.claims.include(write)
                    && super::back_off::may_be_back_off(write, row, column, sent, [run, most])
            },
            is_lease: &|row, column| lease::held_columns(row, table, [run, most]).contains(column),
            further_tokens: &|write, usual| token::further_requests(usual, write, run, most),
            is_resent: &|row| self.is_resent(row, table, repeated),
            is_annotation: is_annotation(table, all, most),
            names_delivery: &|row, column| self.names_delivery(row, column, table),
            has_new_statement: kinds::writes_to(run, table)
                .any(|write| kinds::statement_count(most, write) == 0),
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
            sent,
        })
    }
}
