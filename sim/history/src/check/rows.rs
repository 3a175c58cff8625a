//! The check of the rules for rows.
//!
//! A table counts only if it differs at every look, and if time alone does not change it. After skipped time, only a
//! doubled change is new damage, or the missing record of an effect that was overdue.

use std::cell::LazyCell;
use std::collections::BTreeSet;
use std::sync::Arc;

use super::ageing::ageing;
use super::anomaly::{Anomaly, Compared, Evidence, Excuse, Stopped};
use super::look::{Check, Look, Moment, Place, ReadRows, Run};
use super::not_judged::NotJudged;
use super::outcome::{Halt, Outcome, Remark};
use super::references::{Reference, References, Seed, cancellation, stoppage, without};
use super::retry_references::with_second_requests;
use super::row_references::RowReferences;
use super::rule::DefaultRule;
use crate::alignment::Alignment;
use crate::baseline::Baseline;
use crate::changes::RowVersions;
use crate::history::History;
use crate::operation::HostKind;
use crate::rows::{RowWrite, TableDifference, TableId, layout};
use crate::rules::Doubt;
use crate::rules::missing::{Item, Judge, Notice};
use crate::rules::rows::given_up::Trace;
use crate::rules::rows::uncovered::{self, Doubled, Suspects};
use crate::rules::rows::{self, Bounds, Judgement, RowBreach, RowViolation, given_up, times};
use crate::rules::stoppage::{self, Ending, Stoppage};

#[derive(Default)]
pub(super) struct Rows {
    /// The rules that could fail. `None` before the first look.
    rules: Option<Vec<DefaultRule>>,
    /// The tables that have differed at every look. `None` before the first.
    suspects: Option<BTreeSet<TableId>>,
}

impl Check for Rows {
    fn judge(&mut self, look: &Look<'_>, references: &dyn References) -> Result<Outcome, Halt> {
        if !look.status.has_rows {
            return Ok(Outcome::default());
        }
        let baseline = references.baseline();
        let mut remarks = Vec::new();
        let mut rules = Vec::new();
        let is_compared = if let Moment::Late { from_ns } = look.moment {
            let run = look.run.history();
            rows::has_late_repetition(&run, from_ns, &baseline)
                || self.has_not_looked()
                    && run.writes.last().is_some_and(|write| write.at_ns >= from_ns)
        } else {
            remarks.push(Remark::Tables);
            rules.clone_from(self.rules.get_or_insert_with(|| applicable_rules(look, &baseline)));
            look.is_compared() && !rules.is_empty()
        };
        let anomalies =
            if is_compared { self.compare(look, references, &mut remarks) } else { Ok(Vec::new()) };
        // An early look yields only doubts, and late damage is confirmed by runs that skip less time.
        let is_final = matches!(look.moment, Moment::Deadline | Moment::Recovery);
        let confirmation = is_final.then_some(Seed::Own { until: None });
        Ok(Outcome { remarks, confirmation, ..Outcome::of(rules, anomalies) })
    }

    fn excuse(&self, anomaly: &Anomaly, references: &dyn Run) -> Option<Excuse> {
        let Evidence::Rows { stopped, .. } = &anomaly.evidence else { return None };
        cancellation(stopped.as_ref()?, references)
    }
}

impl Rows {
    /// Whether the run had failed before its rows were compared, and may have recovered since.
    fn has_not_looked(&self) -> bool {
        self.rules.is_none()
    }

    fn compare(
        &mut self,
        look: &Look<'_>,
        references: &dyn References,
        remarks: &mut Vec<Remark>,
    ) -> Result<Vec<Anomaly>, NotJudged> {
        let baseline = &references.baseline();
        let read = look.rows()?;
        let run = &*read.history;
        let is_late = matches!(look.moment, Moment::Late { .. });
        let compared =
            RowReferences::of(run, look.seed, references).ok_or(NotJudged::NoReference)?;
        remarks.extend(compared.remark.clone());
        let mut tables = compared.differing_tables(run, baseline).ok_or(NotJudged::UnreadRows)?;
        if let Some(suspects) = &self.suspects
            && !is_late
        {
            tables.retain(|table| suspects.contains(table));
        }
        if look.moment == Moment::Deadline && !tables.is_empty() {
            let drifting = &drifting_tables(references).unwrap_or_default() & &tables;
            tables = &tables - &drifting;
            remarks.extend(drifting.into_iter().map(Remark::DriftingTable));
            if !tables.is_empty()
                && let Some(aged) =
                    compared.all().find_map(|plain| ageing(run, plain, look.moment, references))
            {
                remarks.extend(aged);
                tables.clear();
            }
        }
        let mut judgement = judge(run, &compared, &tables, references)?;
        if !look.moment.follows_skip() {
            self.suspects = Some(tables);
            judgement.absent = absences(run, compared.bounds(), look.moment, references);
            if let Bounds { most, least: None, .. } = compared.bounds() {
                judgement.violations.extend(times::extended(
                    run,
                    most,
                    baseline,
                    look.run.clocks(),
                ));
            }
        }
        let comparison = Comparison { look, references, read, compared };
        if let Moment::Late { from_ns } = look.moment {
            let Judgement { mut violations, owed, .. } = judgement;
            // A retry may have rightly doubled a table before the skip, or have left that to a later job.
            let beyond_retries = LazyCell::new(|| {
                let twice = with_second_requests(run, comparison.compared.most().0, references)?;
                rows::differing_tables(run, &twice, baseline)
            });
            let is_new = |table: &TableDifference| {
                run.retries.is_empty()
                    || rows::is_written_since(table, run, from_ns)
                        && beyond_retries.as_ref().is_none_or(|all| all.contains(&table.id()))
            };
            violations.retain(|violation| match violation.breach {
                RowBreach::Repeated => is_new(&violation.table),
                RowBreach::Unrecorded(_) => self.has_not_looked(),
                _ => false,
            });
            let mut anomalies =
                comparison.anomalies(Judgement { violations, ..Judgement::default() });
            if owed.is_empty() {
                return Ok(anomalies);
            }
            let doubled =
                comparison.with_judge(&[], &owed, |judge| comparison.doubled(&owed, judge));
            let doubled = doubled.flatten().filter(|doubled| {
                doubled.violation.doubt.is_none() && is_new(&doubled.violation.table)
            });
            anomalies.extend(doubled.map(|doubled| comparison.anomaly_of_doubled(doubled)));
            return Ok(anomalies);
        }
        Ok(comparison.anomalies(judgement))
    }
}

/// The anomalies of some tables, beside references that the caller has chosen.
pub(super) fn anomalies(
    look: &Look<'_>,
    references: &dyn References,
    compared: RowReferences,
    tables: &BTreeSet<TableId>,
) -> Result<Vec<Anomaly>, NotJudged> {
    let read = look.rows()?;
    let judgement = judge(&read.history, &compared, tables, references)?;
    Ok(Comparison { look, references, read, compared }.anomalies(judgement))
}

fn judge(
    run: &History,
    compared: &RowReferences,
    tables: &BTreeSet<TableId>,
    references: &dyn References,
) -> Result<Judgement, NotJudged> {
    let experiment = |calls: &[usize]| without(compared.most().0, calls, references);
    rows::judge(run, compared.bounds(), &references.baseline(), tables, &experiment)
        .ok_or(NotJudged::UnreadRows)
}

/// The doubts about rows that every fault-free run has, in tables where others depend on the order of the clients.
fn absences(
    run: &History,
    bounds: Bounds<'_>,
    moment: Moment,
    references: &dyn References,
) -> Vec<RowViolation> {
    let layout = &references.baseline().layout;
    let reference = bounds.least.unwrap_or(bounds.most);
    let mut tables = layout::absent_rows(run, reference, layout);
    if moment == Moment::Deadline
        && !tables.is_empty()
        && let Some(long) = references.get(Reference::Prolonged)
    {
        let expired = layout::absent_rows(&long, reference, layout);
        tables.retain(|table| !expired.contains(table));
    }
    let violations = tables.into_iter().map(|table| RowViolation {
        breach: RowBreach::Unexplained,
        table,
        write: None,
        is_against_least: bounds.least.is_some(),
        doubt: Some(Doubt::Rows),
    });
    violations.collect()
}

/// The tables that a fault-free run changes if it lasts as long as this one.
pub(super) fn drifting_tables(references: &dyn References) -> Option<BTreeSet<TableId>> {
    let short = references.get(Reference::Whole(Seed::Shared))?;
    let long = references.get(Reference::Prolonged)?;
    rows::differing_tables(&long, &short, &references.baseline())
}

fn applicable_rules(look: &Look<'_>, baseline: &Baseline) -> Vec<DefaultRule> {
    let applies = |rule: &DefaultRule| {
        let mut writes = rows::compared_writes(baseline).filter(|write| {
            look.settings.has_rule(*rule, Place::Table(&write.store, &write.table))
        });
        match rule {
            DefaultRule::EffectRecorded => writes.next().is_some() && rows::has_records(baseline),
            DefaultRule::WorkFinishes => writes.any(|write| write.writer.kind == HostKind::Server),
            _ => writes.next().is_some(),
        }
    };
    DefaultRule::OF_ROWS.into_iter().filter(applies).collect()
}

fn rule_of(breach: &RowBreach) -> DefaultRule {
    match breach {
        RowBreach::Repeated
        | RowBreach::Interleaved
        | RowBreach::LostUpdate
        | RowBreach::Reordered
        | RowBreach::Stale
        | RowBreach::Revoked
        | RowBreach::Renumbered
        | RowBreach::HalfMade
        | RowBreach::Unexplained => DefaultRule::SameData,
        RowBreach::Unfinished(_)
        | RowBreach::LostCommit
        | RowBreach::Bystander
        | RowBreach::GivenUp => DefaultRule::WorkFinishes,
        RowBreach::Unrecorded(_) | RowBreach::Unfounded(_) | RowBreach::Uncompensated(_) => {
            DefaultRule::EffectRecorded
        }
    }
}

struct Comparison<'a> {
    look: &'a Look<'a>,
    references: &'a dyn References,
    read: &'a ReadRows,
    compared: RowReferences,
}

impl Comparison<'_> {
    fn anomalies(&self, judgement: Judgement) -> Vec<Anomaly> {
        let Judgement {
            mut violations,
            recorded,
            failed,
            has_marked_row,
            reordered,
            waiting,
            mut stopped,
            suspects,
            owed,
            absent,
        } = judgement;
        let mut anomalies = Vec::new();
        let given_up =
            violations.iter().filter(|violation| matches!(violation.breach, RowBreach::GivenUp));
        let marked = failed.iter().chain(given_up.map(|violation| &violation.table));
        let marked: BTreeSet<_> = marked.map(|table| table.name.clone()).collect();
        for table in failed {
            let state = table.rows.iter().find_map(given_up::failure_of);
            let excuse = state.map_or(Excuse::RecordedState, |(column, state)| {
                Excuse::FailedState { column: column.into(), state: state.into() }
            });
            anomalies.push(self.excused(table, &excuse));
        }
        for table in recorded {
            let notices = self.notices(&table, self.compared.most().0);
            let unclear = || notices().into_iter().map(Notice::into_unclear).collect();
            anomalies.push(self.excused(table, &Excuse::RecordedState).with_notices(unclear));
        }
        for (tables, excuse) in [(reordered, Excuse::OtherOrder), (waiting, Excuse::Declared)] {
            anomalies.extend(tables.into_iter().map(|table| self.excused(table, &excuse)));
        }
        if violations.is_empty() && absent.is_empty() && anomalies.is_empty() {
            anomalies.extend(self.excused_by_response());
        }
        violations.retain(|violation| self.has_rule(violation));
        anomalies.extend(
            violations.into_iter().map(|violation| self.anomaly(violation, has_marked_row)),
        );
        let is_about_stop = |anomaly: &Anomaly| {
            matches!(&anomaly.evidence,
            Evidence::Rows { violation, .. } if matches!(violation.breach, RowBreach::Unfinished(_)))
        };
        // A failure or a doubt about the stopped work needs no second one.
        let is_reported = anomalies.iter().any(|anomaly| {
            anomaly.excuse.is_none() || anomaly.is_suspect() && is_about_stop(anomaly)
        });
        stopped.retain(|violation| !is_reported && self.has_rule(violation));
        let suspects = if is_reported { Vec::new() } else { suspects };
        anomalies.extend(self.beside_failure(&stopped, &suspects, &owed, absent));
        // A table whose state has an anomaly of its own needs no general note.
        anomalies.retain(|anomaly| {
            anomaly.excuse != Some(Excuse::RecordedState)
                || anomaly.evidence.table().is_none_or(|table| !marked.contains(table))
        });
        anomalies
    }

    fn has_rule(&self, RowViolation { breach, table, .. }: &RowViolation) -> bool {
        self.look.settings.has_rule(rule_of(breach), Place::Table(&table.role, &table.path))
    }

    /// What the work that has given up does not cover: the `absent` rows, and the gravest of the doubled numbers, the
    /// `stopped` rows and the `suspects`.
    fn beside_failure(
        &self,
        stopped: &[RowViolation],
        suspects: &[Suspects],
        owed: &[TableDifference],
        mut absent: Vec<RowViolation>,
    ) -> Vec<Anomaly> {
        absent.retain(|violation| self.has_rule(violation));
        if owed.is_empty() && absent.is_empty() {
            return Vec::new();
        }
        let gravest = self.with_judge(stopped, owed, |judge| {
            let rest = |violation: &RowViolation| uncovered::rest_of(violation.clone(), judge);
            absent = absent.iter().filter_map(rest).collect();
            let doubled = self.doubled(owed, judge).map(|doubled| self.anomaly_of_doubled(doubled));
            let others = suspects.iter().filter_map(|rows| rows.rest(judge));
            let others = others.filter(|violation| self.has_rule(violation));
            let bystander = stopped.iter().filter_map(rest).chain(others).min_by_key(|violation| {
                (violation.doubt, violation.write.as_ref().map(|write| write.at_ns))
            });
            let bystander = bystander.or_else(|| self.hidden_text(stopped, judge));
            let bystander = bystander.map(|violation| self.anomaly(violation, true));
            let all = doubled.into_iter().chain(bystander);
            all.min_by_key(|anomaly| (!anomaly.is_suspect(), anomaly.excuse.is_some()))
        });
        let absent = absent.into_iter().map(|violation| self.anomaly(violation, true));
        absent.chain(gravest.flatten()).collect()
    }

    /// Consults the judge of what the run lacks. `None` unless one of the `owed` rows, or a write after the `stopped` ones,
    /// says that some work has given up.
    fn with_judge<T>(
        &self,
        stopped: &[RowViolation],
        owed: &[TableDifference],
        consult: impl FnOnce(&Judge<'_>) -> T,
    ) -> Option<T> {
        let run = &self.read.history;
        let baseline = &self.references.baseline();
        let reference = self.compared.least();
        let mut notices = if owed.is_empty() {
            // No doubt is raised about an unknown state unless work has stopped, so that excuses nothing.
            let (notices, has_ended_row) = given_up::notices(run, reference, baseline);
            if has_ended_row { notices } else { Vec::new() }
        } else {
            given_up::notices_in(owed, run, self.compared.most().0, baseline).0
        };
        let writes = stopped.iter().filter_map(|violation| violation.write.as_ref());
        let goals: Vec<_> = writes.filter_map(|write| write.call).collect();
        if !goals.is_empty() {
            notices.extend(
                self.stoppage(reference, &goals).ending.notices([run, reference], baseline),
            );
        }
        if notices.is_empty() {
            return None;
        }
        let experiment = |calls: &[usize]| without(reference, calls, self.references);
        Some(consult(&Judge::new([run, reference], baseline, &notices, &experiment)))
    }

    /// A request with an unknown outcome may rightly have made any write to the number.
    fn doubled(&self, owed: &[TableDifference], judge: &Judge<'_>) -> Option<Doubled> {
        if owed.is_empty() || self.compared.bounds().least.is_some() {
            return None;
        }
        let doubled = uncovered::doubled(owed, judge, &self.references.baseline());
        doubled.filter(|doubled| self.has_rule(&doubled.violation))
    }

    fn hidden_text(&self, stopped: &[RowViolation], judge: &Judge<'_>) -> Option<RowViolation> {
        if stopped.is_empty() || self.compared.bounds().least.is_some() {
            return None;
        }
        let doubts = uncovered::hidden_texts(stopped, judge, &self.references.baseline());
        doubts.into_iter().find(|violation| self.has_rule(violation))
    }

    fn anomaly_of_doubled(&self, doubled: Doubled) -> Anomaly {
        let mut anomaly = self.anomaly(doubled.violation, true);
        if doubled.is_against_experiment
            && let Evidence::Rows { compared, .. } = &mut anomaly.evidence
        {
            *compared = Compared::WithoutFailedWork;
        }
        anomaly
    }

    fn stoppage(&self, reference: &History, goals: &[usize]) -> Stoppage {
        let baseline = self.references.baseline();
        stoppage(self.references, |usual| {
            stoppage::stoppage(&self.read.history, reference, goals, &baseline, usual)
        })
    }

    /// The tables that may differ because a request has succeeded with an unusual response.
    fn excused_by_response(&self) -> Vec<Anomaly> {
        let Bounds { most, least: Some(_), .. } = self.compared.bounds() else { return Vec::new() };
        let baseline = &self.references.baseline();
        let run = &self.read.history;
        let Some(request) = Alignment::of(run, most, baseline).reworded().next() else {
            return Vec::new();
        };
        let excuse = Excuse::OtherResponse(most.operations[request].label().into());
        let tables = layout::differences(run, most, &baseline.layout).unwrap_or_default();
        tables.into_iter().map(|table| self.excused(table, &excuse)).collect()
    }

    fn excused(&self, table: TableDifference, excuse: &Excuse) -> Anomaly {
        let breach = RowBreach::Unexplained;
        let violation =
            RowViolation { breach, table, write: None, is_against_least: false, doubt: None };
        Anomaly { excuse: Some(excuse.clone()), ..self.anomaly(violation, true) }
    }

    /// If the run `has_marked_row`, that row has an anomaly of its own.
    fn anomaly(&self, mut violation: RowViolation, has_marked_row: bool) -> Anomaly {
        let rule = rule_of(&violation.breach);
        let run = &self.read.history;
        let (reference, compared) = self.compared.behind(&violation);
        let mut excuse = self.doubt(&violation).map(Excuse::Guess);
        let mut stopped = None;
        if let RowBreach::Unfinished(writes) = &violation.breach
            && writes.iter().any(|write| write.call.is_some())
        {
            let goals: Vec<_> = writes.iter().filter_map(|write| write.call).collect();
            let baseline = self.references.baseline();
            let stoppage = self.stoppage(reference, &goals);
            if let Ending::Recorded(records) = &stoppage.ending
                && stoppage.ending.trace([run, reference], &baseline) == Some(Trace::Kept)
            {
                excuse = Some(Excuse::RecordedState);
                // The state may be a number, which looks like any other.
                let table = &violation.table;
                let is_record = |write: &RowWrite| {
                    write.call == Some(records[0].call) && write.goes_to(&table.role, &table.path)
                };
                let has_state =
                    table.rows.iter().any(|row| row.differing_fields().next().is_some());
                if !has_marked_row && has_state && run.row_writes.iter().any(is_record) {
                    violation.breach = RowBreach::GivenUp;
                    violation.doubt = Some(Doubt::FailedState);
                    excuse = self.doubt(&violation).map(Excuse::Guess);
                }
            }
            stopped = stoppage.stops.into_iter().next().map(|stop| Stopped {
                stop,
                run: Arc::clone(run),
                reference: Arc::clone(reference),
            });
        }
        // Waiting would not lower a count of attempts.
        let may_be_mended = excuse.is_none() || !matches!(violation.breach, RowBreach::Repeated);
        let notices = self.notices(&violation.table, reference);
        let reference = Arc::clone(reference);
        let versions = RowVersions::of(run, &violation.table);
        let evidence =
            Evidence::Rows { violation: violation.into(), reference, compared, stopped, versions };
        Anomaly { may_be_mended, ..Anomaly::new(rule, evidence, excuse) }.with_notices(notices)
    }

    /// Finds the works of some rows, when that is asked for.
    fn notices(
        &self,
        table: &TableDifference,
        reference: &Arc<History>,
    ) -> impl FnOnce() -> Vec<Notice> + use<> {
        let baseline = self.references.baseline();
        let run = Arc::clone(&self.read.history);
        let reference = Arc::clone(reference);
        let table = table.clone();
        move || {
            let notices = table.rows.iter().filter_map(|row| {
                let missing = || {
                    let item = Item::row(&table, row.usual.as_ref()?);
                    Some(Notice::of_item(&item, None, &reference, &baseline))
                };
                Notice::of_row(&table, row, &run, &baseline).or_else(missing)
            });
            notices.collect()
        }
    }

    fn doubt(&self, violation: &RowViolation) -> Option<Doubt> {
        if self.look.settings.is_exact(Place::Table(&violation.table.role, &violation.table.path)) {
            return None;
        }
        let may_finish_late =
            self.read.is_cut_short && rule_of(&violation.breach) != DefaultRule::SameData;
        violation.doubt.or(may_finish_late.then_some(Doubt::Rows))
    }
}
