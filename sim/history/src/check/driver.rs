//! The one place in which an anomaly becomes a failure or a doubt.
//!
//! An anomaly must outlast the waits of its stage, and also show against the run's own seed. The first of these
//! then applies:
//!
//! 1. It is a known failure: the run continues.
//! 2. It has a doubt, or a [further run](Check::cross_check) raises one: the user reviews an [outcome](crate::outcome).
//! 3. Otherwise the run fails.

use std::collections::{BTreeMap, BTreeSet};

use super::anomaly::{Anomaly, Evidence};
use super::look::{Check, LONG_WAIT, Look, Moment, Run, SHORT_WAIT};
use super::not_judged::NotJudged;
use super::outcome::{Halt, Outcome, Remark};
use super::rule::{DefaultRule, RuleId};
use super::table::{self, IfHalted, Setup, Stage};
use super::takeover::Takeover;
use crate::rules::{Doubt, keys};

/// The checks of one run, and what they have found.
pub struct Driver {
    ledgers: Vec<Ledger>,
    /// The index of the check that has failed the run.
    failed: Option<usize>,
    has_finished_jobs: bool,
    has_retried_late: bool,
}

/// One check and its results.
#[expect(clippy::struct_excessive_bools, reason = "each is an independent fact")]
struct Ledger {
    stage: Stage,
    check: Box<dyn Check>,
    /// The results of the latest look. Later work may undo them.
    rules: BTreeMap<RuleId, Result<(), NotJudged>>,
    doubts: Vec<Anomaly>,
    waiting_tables: BTreeSet<String>,
    has_given_up: bool,
    lacks_write: bool,
    is_settled: bool,
    is_refused: bool,
    is_unsure: bool,
    /// The results of all looks.
    has_looked: bool,
    checked_rules: BTreeSet<RuleId>,
    remarks: BTreeSet<Remark>,
}

/// A check that has not settled.
enum Unsettled<'a> {
    /// Its anomalies get more time before they are confirmed.
    Open(Look<'a>, Outcome),
    Failed(Anomaly),
}

impl Driver {
    pub fn new(setup: Setup) -> Self {
        Self::with_checks(table::checks(setup))
    }

    pub(super) fn with_checks(checks: Vec<(Stage, Box<dyn Check>)>) -> Self {
        let ledgers = checks.into_iter().map(|(stage, check)| Ledger::new(stage, check));
        Self {
            ledgers: ledgers.collect(),
            failed: None,
            has_finished_jobs: false,
            has_retried_late: false,
        }
    }

    /// Adds the check of a takeover, which exists only once its experiment is over.
    pub fn add_takeover(&mut self, takeover: Takeover) {
        self.ledgers.push(Ledger::new(Stage::Takeover, Box::new(takeover)));
    }

    fn of_stage(&self, stage: Stage) -> Vec<usize> {
        (0..self.ledgers.len()).filter(|index| self.ledgers[*index].stage == stage).collect()
    }

    /// Gives background jobs the time to recover before the first stage. `is_quiet` if they have already had some.
    pub fn wait_for_jobs(&mut self, run: &dyn Run, is_quiet: bool) -> Result<(), Halt> {
        let mut has_open_job = run.has_open_job();
        let is_blind = has_open_job.is_none() && !self.of_stage(Stage::Inspection).is_empty();
        if is_blind && !is_quiet && run.status().has_faults {
            return run.wait(SHORT_WAIT);
        }
        for wait in [SHORT_WAIT, LONG_WAIT] {
            if has_open_job == Some(true) {
                run.wait(wait)?;
                has_open_job = run.has_open_job();
            }
        }
        self.has_finished_jobs = has_open_job == Some(false);
        Ok(())
    }

    /// Makes the checks of a stage until they settle or their time is over, and returns the first failure.
    pub fn check(&mut self, stage: Stage, run: &dyn Run) -> Result<Option<Anomaly>, Halt> {
        let schedule = stage.schedule();
        let mut waits = schedule.waits.iter();
        loop {
            let wait = waits.next();
            let moment = if wait.is_some() { Moment::Early } else { Moment::Deadline };
            let unsettled = match (self.first_unsettled(stage, run, moment), stage) {
                (Err(Halt::Limit), Stage::Retry | Stage::State) => return Ok(None),
                (other, _) => other?,
            };
            let Some((index, unsettled)) = unsettled else {
                self.withdraw_settled_doubts();
                return Ok(None);
            };
            let is_final =
                matches!(&unsettled, Unsettled::Failed(failure) if !failure.may_be_mended);
            if let Some(wait) = wait
                && !is_final
            {
                match (run.wait(*wait), schedule.if_halted) {
                    (Ok(()), _) => continue,
                    (Err(_), IfHalted::Stands) | (Err(Halt::Limit), IfHalted::StandsAtLimit) => {}
                    (Err(Halt::Limit), IfHalted::NotJudgedAtLimit) => {
                        self.give_up(stage);
                        return Ok(None);
                    }
                    (Err(halt), _) => return Err(halt),
                }
            }
            let failure = match unsettled {
                Unsettled::Failed(failure) => Some(failure),
                Unsettled::Open(look, outcome) => {
                    self.ledgers[index].decide(look, outcome)?.into_iter().next()
                }
            };
            self.failed = failure.is_some().then_some(index);
            return Ok(failure);
        }
    }

    fn look<'a>(&self, index: usize, run: &'a dyn Run, moment: Moment) -> Look<'a> {
        let others = self.ledgers.iter().filter(|other| other.stage != self.ledgers[index].stage);
        let mut look = Look::at(run, moment, self.has_finished_jobs);
        // A doubt about an inspection, an id or a start-up explains no wrong data.
        for other in others.filter(|other| !matches!(other.stage, Stage::Inspection | Stage::Ids)) {
            look.has_doubt |= other.doubts.iter().any(|one| one.doubt != Some(Doubt::StartUp));
            look.has_given_up |= other.has_given_up;
        }
        look
    }

    /// Whether the checks of a stage could judge the run, and have no doubt.
    pub fn has_cleared(&self, stage: Stage) -> bool {
        let mut own = self.ledgers.iter().filter(|ledger| ledger.stage == stage);
        self.has_judged(stage) && own.all(|ledger| ledger.doubts.is_empty())
    }

    pub fn has_judged(&self, stage: Stage) -> bool {
        let mut own = self.ledgers.iter().filter(|ledger| ledger.stage == stage);
        own.all(|ledger| ledger.rules.values().all(Result::is_ok))
    }

    fn first_unsettled<'a>(
        &mut self,
        stage: Stage,
        run: &'a dyn Run,
        moment: Moment,
    ) -> Result<Option<(usize, Unsettled<'a>)>, Halt> {
        let may_wait = moment == Moment::Early && stage.schedule().waits_for_suspects;
        for index in self.of_stage(stage) {
            let before = self.look(index, run, moment);
            self.ledgers[index].check.prepare(&before)?;
            let look = self.look(index, run, moment);
            let ledger = &mut self.ledgers[index];
            let outcome = ledger.judge(&look)?;
            if may_wait && outcome.anomalies.iter().any(|anomaly| anomaly.may_be_mended) {
                return Ok(Some((index, Unsettled::Open(look, outcome))));
            }
            if let Some(failure) = ledger.decide(look, outcome)?.into_iter().next() {
                return Ok(Some((index, Unsettled::Failed(failure))));
            }
        }
        Ok(None)
    }

    /// A row that lagged behind its effect was waiting for a retry, and that has now been judged.
    fn withdraw_settled_doubts(&mut self) {
        if self.ledgers.iter().any(|ledger| ledger.is_settled) {
            for ledger in self.ledgers.iter_mut().filter(|ledger| ledger.stage == Stage::Work) {
                ledger.doubts.retain(|anomaly| anomaly.doubt != Some(Doubt::Lagging));
            }
        }
    }

    fn give_up(&mut self, stage: Stage) {
        for index in self.of_stage(stage) {
            for result in self.ledgers[index].rules.values_mut() {
                *result = Err(NotJudged::OutOfTime);
            }
        }
    }

    /// Makes the checks of a stage once, and returns all failures.
    pub fn check_at(
        &mut self,
        stage: Stage,
        run: &dyn Run,
        moment: Moment,
    ) -> Result<Vec<Anomaly>, Halt> {
        let mut failures = Vec::new();
        for index in self.of_stage(stage) {
            failures.extend(self.failures(index, run, moment)?);
        }
        Ok(failures)
    }

    fn failures(
        &mut self,
        index: usize,
        run: &dyn Run,
        moment: Moment,
    ) -> Result<Vec<Anomaly>, Halt> {
        let look = self.look(index, run, moment);
        let ledger = &mut self.ledgers[index];
        let outcome = ledger.judge(&look)?;
        ledger.decide(look, outcome)
    }

    /// The rejected key that explains why a client has failed or hangs, if there is one.
    pub fn root_cause(&mut self, run: &dyn Run) -> Option<Anomaly> {
        let index = *self.of_stage(Stage::Effects).first()?;
        keys::reuses(&run.history()).next()?;
        let mut failures = self.failures(index, run, Moment::Deadline).ok()?.into_iter();
        failures.find(|failure| failure.rule == DefaultRule::OneIntentPerKey.into())
    }

    /// Whether skipped time has mended the run's failure. A failure stands until a look shows that.
    pub fn has_recovered(&mut self, run: &dyn Run) -> bool {
        self.failed.is_some_and(|index| {
            self.failures(index, run, Moment::Recovery).is_ok_and(|failures| failures.is_empty())
                && self.ledgers[index].rules.values().all(Result::is_ok)
                && !self.ledgers[index].is_unsure
        })
    }

    /// The failure of work that was in doubt, and is still unfinished after skipped time. A write that looked like the
    /// record of a failure may only have postponed the work, and a job may have given up a row that waited for a person.
    pub fn postponed_failure(&mut self, run: &dyn Run) -> Option<Anomaly> {
        let lacking = self.ledgers.iter().position(|ledger| ledger.lacks_write);
        let lost = lacking.and_then(|index| self.failures(index, run, Moment::Recovery).ok());
        lost.into_iter().flatten().next().or_else(|| self.abandoned_row(run))
    }

    /// The row that waited for a person after its effect had landed, and that no longer does. Any other change of it is
    /// left to the outcomes, because rows may have expired by now.
    fn abandoned_row(&mut self, run: &dyn Run) -> Option<Anomaly> {
        let index = self.ledgers.iter().position(|ledger| !ledger.waiting_tables.is_empty())?;
        let look = self.look(index, run, Moment::Recovery);
        let outcome = self.ledgers[index].check.judge(&look, run).ok()?;
        let tables = &self.ledgers[index].waiting_tables;
        outcome.anomalies.into_iter().find(|anomaly| {
            anomaly.doubt.is_none()
                && lags_behind_effect(anomaly)
                && anomaly.evidence.table().is_some_and(|table| tables.contains(table))
                && !run.is_known(anomaly)
        })
    }

    /// Sends each retry that was refused as "in progress" once more, after all the skipped time. Returns the failure of
    /// one that is still refused.
    pub fn lasting_refusal(&mut self, run: &dyn Run) -> Result<Option<Anomaly>, Halt> {
        let Some(index) = self.ledgers.iter().position(|ledger| ledger.is_refused) else {
            return Ok(None);
        };
        let look = self.look(index, run, Moment::Recovery);
        if !self.ledgers[index].check.prepare_last(&look)? {
            return Ok(None);
        }
        self.has_retried_late = true;
        Ok(self.failures(index, run, Moment::Recovery)?.into_iter().next())
    }

    /// The lost work that the run's failure has kept a check from looking for. It becomes the failure, once the first has
    /// been mended. Other differences are left to the late looks, because rows may have expired by now.
    pub fn overlooked_failure(&mut self, run: &dyn Run) -> Option<Anomaly> {
        let is_lost_work = |anomaly: &Anomaly| {
            anomaly.rule == DefaultRule::WorkFinishes.into() || lags_behind_effect(anomaly)
        };
        for index in self.of_stage(Stage::Work) {
            if self.ledgers[index].has_looked {
                continue;
            }
            let failures = self.failures(index, run, Moment::Recovery).ok()?;
            self.ledgers[index].doubts.retain(is_lost_work);
            if let Some(failure) = failures.into_iter().find(is_lost_work) {
                self.failed = Some(index);
                return Some(failure);
            }
        }
        None
    }

    /// The anomalies that have not failed the run.
    pub fn doubts(&self) -> impl Iterator<Item = &Anomaly> {
        self.ledgers.iter().flat_map(|ledger| &ledger.doubts)
    }

    /// Whether a refused retry has been sent again after the skipped time, so that the state has changed since the checks.
    pub fn has_retried_late(&self) -> bool {
        self.has_retried_late
    }

    pub fn remarks(&self) -> impl Iterator<Item = &Remark> {
        self.ledgers.iter().flat_map(|ledger| &ledger.remarks)
    }

    /// The rules that the workload could break.
    pub fn checked_rules(&self) -> impl Iterator<Item = &RuleId> {
        self.ledgers.iter().flat_map(|ledger| &ledger.checked_rules)
    }

    /// Each rule that applies, and whether some check could judge this run by it.
    pub fn judged_rules(&self) -> BTreeMap<&RuleId, bool> {
        let mut judged = BTreeMap::new();
        for (rule, result) in self.ledgers.iter().flat_map(|ledger| &ledger.rules) {
            *judged.entry(rule).or_default() |= result.is_ok();
        }
        judged
    }

    /// Each rule by which some check could not judge this run, with the reason.
    pub fn unjudged_rules(&self) -> impl Iterator<Item = (&RuleId, NotJudged)> {
        let results = self.ledgers.iter().flat_map(|ledger| &ledger.rules);
        results.filter_map(|(rule, result)| Some((rule, result.err()?)))
    }
}

impl Ledger {
    fn new(stage: Stage, check: Box<dyn Check>) -> Self {
        Self {
            stage,
            check,
            rules: BTreeMap::new(),
            doubts: Vec::new(),
            waiting_tables: BTreeSet::new(),
            has_given_up: false,
            lacks_write: false,
            is_settled: false,
            is_refused: false,
            is_unsure: false,
            has_looked: false,
            checked_rules: BTreeSet::new(),
            remarks: BTreeSet::new(),
        }
    }

    fn judge(&mut self, look: &Look<'_>) -> Result<Outcome, Halt> {
        let mut outcome = self.check.judge(look, look.run)?;
        // A late look seeks only new damage, so it takes nothing back.
        if let Moment::Late { .. } = look.moment {
            for anomaly in &mut outcome.anomalies {
                anomaly.is_late = true;
            }
        } else {
            self.has_looked = true;
            self.rules.clear();
            self.doubts.clear();
            self.waiting_tables = std::mem::take(&mut outcome.waiting_tables);
            self.has_given_up = outcome.has_given_up;
            self.lacks_write = outcome.anomalies.iter().any(lacks_write);
            self.is_settled = outcome.is_settled;
            self.is_refused = outcome.is_refused;
            self.is_unsure = outcome.is_unsure;
        }
        // Only a run shows that there are rows or records, and so that their rules exist.
        let has_tables =
            outcome.remarks.iter().any(|remark| matches!(remark, Remark::Tables | Remark::State));
        for (rule, result) in outcome.rules.drain(..) {
            if result.is_ok() || has_tables {
                self.checked_rules.insert(rule.clone());
            }
            let earlier = self.rules.entry(rule).or_insert(result);
            *earlier = earlier.or(result);
        }
        self.remarks.extend(outcome.remarks.drain(..));
        Ok(outcome)
    }

    /// Confirms the anomalies, keeps those that are in doubt, and returns the failures.
    fn decide(&mut self, mut look: Look<'_>, mut outcome: Outcome) -> Result<Vec<Anomaly>, Halt> {
        if let Some(seed) = outcome.confirmation
            && outcome.anomalies.iter().any(Anomaly::is_open)
        {
            look.seed = seed;
            outcome = self.judge(&look)?;
        }
        let mut failures = Vec::new();
        for mut anomaly in outcome.anomalies {
            // The entry for a bug must not also accept a failure that the application has recorded.
            if anomaly.doubt != Some(Doubt::Recorded) && look.run.is_known(&anomaly) {
                continue;
            }
            // Once the run has failed, no doubt is worth another run.
            if anomaly.doubt.is_none() && failures.is_empty() {
                anomaly.doubt = self.check.cross_check(&anomaly, look.run);
            }
            if anomaly.doubt.is_some() {
                self.doubts.push(anomaly);
                continue;
            }
            if let RuleId::Default(_) = anomaly.rule {
                self.checked_rules.insert(anomaly.rule.clone());
            }
            failures.push(anomaly);
        }
        Ok(failures)
    }
}

/// Whether a stand-in lacks a write that the run's requests call for.
fn lacks_write(anomaly: &Anomaly) -> bool {
    let is_owed = anomaly.rule == DefaultRule::WorkFinishes.into()
        && anomaly.doubt != Some(Doubt::OtherResponse);
    is_owed && matches!(anomaly.evidence, Evidence::Missing { .. } | Evidence::Write(_))
}

/// Whether a row that both runs have does not record its effect.
fn lags_behind_effect(anomaly: &Anomaly) -> bool {
    let Evidence::Rows { violation, .. } = &anomaly.evidence else { return false };
    anomaly.rule == DefaultRule::EffectRecorded.into()
        && violation.table.rows.iter().all(|row| row.own.is_some() && row.usual.is_some())
}
