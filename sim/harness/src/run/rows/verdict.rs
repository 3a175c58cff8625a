//! Turns the rows that differ into a failure, questions and notes.

use std::collections::BTreeSet;

use holdover_history::rows::RowWrite;
use holdover_history::rules::Doubt;
use holdover_history::rules::finishes::{self, Ending, Stoppage};
use holdover_history::rules::rows::{Judgement, RowBreach, RowViolation};
use holdover_history::{Baseline, History};

use super::bounds::{CopyOutcome, RowReferences};
use crate::check::store::Databases;
use crate::database::wording::{Compared, RowWording};
use crate::rule::account::StepPlace;
use crate::rule::{Broken, with_remedies};
use crate::run::Execution;
use crate::run::failure_site::FailureSite;
use crate::run::references::{Matched, References};
use crate::run::stoppage::{Deadline, Progress, StoppedWork};
use crate::stand_in::DefaultRule;
use crate::stand_in::facts::{Fact, Facts};
use crate::stand_in::question::Question;
use crate::stand_in::stop_wording::StopWording;

pub(super) struct Verdict<'a> {
    pub(super) execution: &'a Execution,
    pub(super) databases: &'a Databases,
    pub(super) references: &'a References<'a>,
    pub(super) baseline: &'a Baseline,
    pub(super) history: &'a History,
    pub(super) compared: &'a RowReferences,
}

fn rule_of(breach: &RowBreach<'_>) -> DefaultRule {
    match breach {
        RowBreach::Repeated
        | RowBreach::Interleaved
        | RowBreach::Reordered
        | RowBreach::Unexplained => DefaultRule::SameData,
        RowBreach::Unfinished(_) => DefaultRule::WorkFinishes,
        RowBreach::Unrecorded(_) | RowBreach::Unfounded(_) => DefaultRule::EffectRecorded,
    }
}

impl Verdict<'_> {
    pub(super) fn progress(
        &self,
        judgement: Judgement<'_>,
        deadline: Deadline,
        facts: &mut Facts,
    ) -> Progress {
        let Judgement { mut violations, mut recorded, waiting } = judgement;
        violations.retain(|violation| {
            let is_recorded = self.is_recorded(violation);
            if is_recorded {
                recorded.push(violation.table.clone());
            }
            let database = self.databases.of_table(&violation.table.role, &violation.table.path);
            !is_recorded
                && database.is_some_and(|database| database.has_rule(rule_of(&violation.breach)))
        });
        for (tables, fact) in [(recorded, Fact::RecordedRow), (waiting, Fact::WaitingRow)] {
            facts.extend(
                tables.into_iter().map(|table| (table.role.to_string(), table.name, fact.clone())),
            );
        }
        // Waiting would not lower a count of attempts.
        let may_be_mended = |violation: &RowViolation<'_>| {
            self.doubt(violation).is_none() || !matches!(violation.breach, RowBreach::Repeated)
        };
        if deadline == Deadline::Ahead && violations.iter().any(may_be_mended) {
            return Progress::Open;
        }
        let failure = violations.iter().find_map(|violation| self.failure(violation, facts));
        failure.map_or(Progress::Settled, |failure| Progress::Stopped(failure.into()))
    }

    fn doubt(&self, violation: &RowViolation<'_>) -> Option<Doubt> {
        let database = self.databases.of_table(&violation.table.role, &violation.table.path);
        let may_finish_late =
            self.execution.rows.is_cut_short && rule_of(&violation.breach) != DefaultRule::SameData;
        let doubt = violation.doubt.or(may_finish_late.then_some(Doubt::Rows));
        doubt.filter(|_| !database.is_some_and(|database| database.is_exact))
    }

    fn reference(&self, violation: &RowViolation<'_>) -> &Matched {
        let least = self.compared.least.as_ref().filter(|_| violation.is_against_least);
        least.unwrap_or(&self.compared.most)
    }

    /// Where the statements of unfinished work have stopped. `usual` are further fault-free runs.
    fn stoppage(&self, violation: &RowViolation<'_>, usual: &[&History]) -> Option<Stoppage> {
        let RowBreach::Unfinished(writes) = &violation.breach else { return None };
        let goals: Vec<_> = writes.iter().filter_map(|write| write.call).collect();
        let reference = &self.reference(violation).history;
        (!goals.is_empty())
            .then(|| finishes::stoppage(self.history, reference, &goals, self.baseline, usual))
    }

    /// Whether a statement has recorded why the work is unfinished.
    fn is_recorded(&self, violation: &RowViolation<'_>) -> bool {
        let is_recorded = |usual: &[&History]| {
            let stoppage = self.stoppage(violation, usual);
            stoppage.is_some_and(|stoppage| matches!(stoppage.ending, Ending::Recorded(_)))
        };
        // Housekeeping may also start after the references have ended.
        is_recorded(&[])
            && is_recorded(&Vec::from_iter(
                self.execution.lasting_history(self.references).as_deref(),
            ))
    }

    /// The failure, unless it is known, cancelled or doubtful.
    pub(super) fn failure(
        &self,
        violation: &RowViolation<'_>,
        facts: &mut Facts,
    ) -> Option<StoppedWork> {
        let Self { execution, history, references, .. } = *self;
        let RowViolation { table, breach, write, .. } = violation;
        let rule = rule_of(breach);
        let database = self
            .databases
            .of_table(&table.role, &table.path)
            .filter(|database| database.has_rule(rule))?;
        let site = FailureSite::of_table(&table.name);
        if execution.triage.accepts_at(rule.name(), Some(&site)) {
            return None;
        }
        let reference = self.reference(violation);
        let stoppage = self.stoppage(violation, &[]);
        let stop = stoppage.as_ref().and_then(|stoppage| stoppage.stops.first());
        if let Some(request) = stop.and_then(|stop| execution.overtaker(references, history, stop))
        {
            facts.insert((
                database.host.clone(),
                table.name.clone(),
                Fact::OvertakenRow { request },
            ));
            return None;
        }
        let stop = stop.map(|stop| StopWording { stop, history, reference: &reference.history });
        let wording = RowWording {
            violation,
            compared: self.compared(violation),
            host: &database.host,
            interface: references.system.interface(),
            secrets: &execution.world.secrets(),
        };
        let evidence = wording.evidence(stop.as_ref().map(StopWording::numbered_steps));
        if let Some(doubt) = self.doubt(violation) {
            let question = Question {
                doubt,
                rule: rule.name().into(),
                route: None,
                site: Some(site.entry(&BTreeSet::new())),
                faults: execution.faults_in_words(),
                evidence,
            };
            facts.insert((database.host.clone(), wording.entry(), Fact::Question(question.into())));
            return None;
        }
        let advice = wording.advice(stop.as_ref().map(StopWording::remedy));
        let explanation = with_remedies(&evidence, &[&advice]);
        // Under another rule, the write may be missing, and its occurrences belong to other rows.
        let place =
            if rule == DefaultRule::SameData { StepPlace::Occurrences } else { StepPlace::Last };
        let steps = match &stop {
            Some(stop) => stop.steps(),
            None => Vec::from_iter(write.and_then(|write: &RowWrite| Some((write.call?, place)))),
        };
        let broken =
            Broken { rule: rule.name().into(), host: None, explanation, subject: Box::default() };
        let stopped = StoppedWork::new(broken, site, &reference.recipe, &reference.history, &steps);
        Some(StoppedWork { is_of_rows: true, ..stopped })
    }

    fn compared(&self, violation: &RowViolation<'_>) -> Compared {
        if self.compared.copy == CopyOutcome::InSequence {
            Compared::WithCopyInSequence
        } else if violation.is_against_least {
            Compared::WithoutFailedRequests
        } else if self.compared.least.is_some() {
            Compared::WithFailedRequests
        } else {
            Compared::SameRequests
        }
    }
}
