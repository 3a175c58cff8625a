//! The check of the rules for rows.
//!
//! A table counts only if it differs at every look, and if time alone does not change it. After skipped time, only a
//! doubled change is new damage, or the missing record of an effect that was overdue.

use std::cell::LazyCell;
use std::collections::BTreeSet;
use std::sync::Arc;

use super::ageing::ageing;
use super::anomaly::{Anomaly, Evidence, Stopped};
use super::look::{Check, Look, Moment, Place, ReadRows, Run};
use super::not_judged::NotJudged;
use super::outcome::{Halt, Outcome, Remark};
use super::references::{Reference, References, Seed, cancellation, stoppage};
use super::retry_references::with_second_requests;
use super::row_references::RowReferences;
use super::rule::DefaultRule;
use crate::alignment::Alignment;
use crate::baseline::Baseline;
use crate::changes::RowVersions;
use crate::history::History;
use crate::operation::HostKind;
use crate::rows::{TableDifference, TableId, evidence};
use crate::rules::Doubt;
use crate::rules::rows::{self, Bounds, Judgement, RowBreach, RowViolation, times};
use crate::rules::stoppage::{self, Ending, Trace};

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
        let mut outcome = Outcome { remarks, ..Outcome::default() };
        let anomalies =
            if is_compared { self.compare(look, references, &mut outcome) } else { Ok(Vec::new()) };
        // An early look yields only doubts, and late damage is confirmed by runs that skip less time.
        let is_final = matches!(look.moment, Moment::Deadline | Moment::Recovery);
        let confirmation = is_final.then_some(Seed::Own { until: None });
        let Outcome { rules, anomalies, .. } = Outcome::of(rules, anomalies);
        Ok(Outcome { rules, anomalies, confirmation, ..outcome })
    }

    fn cross_check(&self, anomaly: &Anomaly, references: &dyn Run) -> Option<Doubt> {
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
        outcome: &mut Outcome,
    ) -> Result<Vec<Anomaly>, NotJudged> {
        let remarks = &mut outcome.remarks;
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
        let Judgement { mut violations, has_given_up, waiting_tables } =
            judge(run, &compared, &tables, references)?;
        outcome.has_given_up = has_given_up;
        outcome.waiting_tables = waiting_tables;
        if !look.moment.follows_skip() {
            self.suspects = Some(tables);
            if let Bounds { most, least: None, .. } = compared.bounds() {
                violations.extend(times::extended(run, most, baseline, look.run.clocks()));
            }
        }
        let comparison = Comparison { look, references, read, compared };
        if let Moment::Late { from_ns } = look.moment {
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
        } else if violations.is_empty() {
            violations.extend(comparison.after_other_response());
        }
        Ok(comparison.anomalies(violations))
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
    Ok(Comparison { look, references, read, compared }.anomalies(judgement.violations))
}

fn judge(
    run: &History,
    compared: &RowReferences,
    tables: &BTreeSet<TableId>,
    references: &dyn References,
) -> Result<Judgement, NotJudged> {
    rows::judge(run, compared.bounds(), &references.baseline(), tables).ok_or(NotJudged::UnreadRows)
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
        | RowBreach::HalfMade
        | RowBreach::Unexplained => DefaultRule::SameData,
        RowBreach::Unfinished(_) | RowBreach::LostCommit | RowBreach::GivenUp => {
            DefaultRule::WorkFinishes
        }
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
    fn anomalies(&self, violations: Vec<RowViolation>) -> Vec<Anomaly> {
        let has_rule = |RowViolation { breach, table, .. }: &RowViolation| {
            self.look.settings.has_rule(rule_of(breach), Place::Table(&table.role, &table.path))
        };
        violations.into_iter().filter(has_rule).map(|violation| self.anomaly(violation)).collect()
    }

    /// The first table that lacks the work of a request which has succeeded with an unusual response.
    fn after_other_response(&self) -> Option<RowViolation> {
        let Bounds { most, least: Some(_), .. } = self.compared.bounds() else { return None };
        let baseline = &self.references.baseline();
        let run = &self.read.history;
        Alignment::of(run, most, baseline).reworded().next()?;
        Some(RowViolation {
            breach: RowBreach::Unexplained,
            table: evidence::differences(run, most, &baseline.layout)?.into_iter().next()?,
            write: None,
            is_against_least: false,
            doubt: Some(Doubt::OtherResponse),
        })
    }

    fn anomaly(&self, violation: RowViolation) -> Anomaly {
        let rule = rule_of(&violation.breach);
        let run = &self.read.history;
        let (reference, compared) = self.compared.behind(&violation);
        let mut doubt = self.doubt(&violation);
        let mut stopped = None;
        if let RowBreach::Unfinished(writes) = &violation.breach
            && writes.iter().any(|write| write.call.is_some())
        {
            let goals: Vec<_> = writes.iter().filter_map(|write| write.call).collect();
            let baseline = &self.references.baseline();
            let stoppage = stoppage(self.references, |usual| {
                stoppage::stoppage(run, reference, &goals, baseline, usual)
            });
            if matches!(stoppage.ending, Ending::Recorded(_))
                && stoppage.ending.trace([run, reference], baseline) == Some(Trace::Kept)
            {
                doubt = Some(Doubt::Recorded);
            }
            stopped = stoppage.stops.into_iter().next().map(|stop| Stopped {
                stop,
                run: Arc::clone(run),
                reference: Arc::clone(reference),
            });
        }
        // Waiting would not lower a count of attempts.
        let is_final = doubt.is_some() && matches!(violation.breach, RowBreach::Repeated);
        let reference = Arc::clone(reference);
        let versions = RowVersions::of(run, &violation.table);
        let evidence =
            Evidence::Rows { violation: violation.into(), reference, compared, stopped, versions };
        let mut anomaly = Anomaly::new(rule, evidence, doubt);
        anomaly.may_be_mended &= !is_final;
        anomaly
    }

    fn doubt(&self, RowViolation { breach, table, doubt, .. }: &RowViolation) -> Option<Doubt> {
        if matches!(doubt, Some(Doubt::Recorded | Doubt::OtherResponse)) {
            return *doubt;
        }
        if self.look.settings.is_exact(Place::Table(&table.role, &table.path)) {
            return None;
        }
        let may_finish_late = self.read.is_cut_short && rule_of(breach) != DefaultRule::SameData;
        doubt.or(may_finish_late.then_some(Doubt::Rows))
    }
}
