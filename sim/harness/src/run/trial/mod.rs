//! The phases of a run, from its faults to its last check.

mod earlier;
mod ending;
mod results;
mod view;

use std::time::Duration;

use holdover_history::check::{
    Anomaly, DefaultRule, Driver, Halt, Ids, Moment, NotJudged, Remark, Setup, Stage,
};

use super::absences::check_absences;
use super::diagnosis::Diagnosis;
use super::execution::{Execution, Recovery};
use super::races::Race;
use super::reference_plan::ReferencePlan;
use super::references::Collected;
use super::takeovers::Takeover;
use super::{Activity, Finding, Purpose, crash_loop};
use crate::plan::{Plan, PlanError};
use crate::rule::{AddClient, Broken, ResultCommand};
use crate::stand_in::rules::of_stand_ins;
use crate::system::AnySystem;
use crate::wire;
use crate::world::World;
pub(super) use view::Failure;
use view::{LastingHistory, Staged, View};

/// A run in progress, with its checks. Each phase returns a finding as its error.
pub(super) struct Trial<'a> {
    pub(super) execution: Execution<'a>,
    driver: Driver,
    /// The command of each `same-result` rule.
    commands: Vec<(String, ResultCommand)>,
    /// The race that the plan's only fault names, or the reason why it cannot be judged.
    race: Option<Race>,
    race_remark: Option<Remark>,
    takeover: Option<Takeover>,
    /// Whether its takeover has passed, and the run has gone on like any other.
    is_past_takeover: bool,
    /// See [`Purpose::Isolate`].
    is_isolated: bool,
    lasting_history: LastingHistory,
    /// The activity until the final checks began.
    activity: Option<Activity>,
    pub(super) diagnosis: Option<Box<Diagnosis>>,
}

impl<'a> Trial<'a> {
    pub(super) fn new(
        system: &'a AnySystem,
        plan: &'a Plan,
        prepare: impl FnOnce(&mut World),
        lasting_history: LastingHistory,
    ) -> Result<Self, PlanError> {
        let mut race = Ok(None);
        let mut takeover = None;
        let execution = Execution::new(system, plan, prepare, |world| {
            race = Race::of(system, plan, world);
            takeover = Takeover::of(system, plan, world);
            for planned in &plan.faults {
                system.leaves_another(planned, world)?;
                match &race {
                    Ok(Some(race)) => race.schedule(world, &planned.fault)?,
                    _ => wire::schedule(world, planned)?,
                };
            }
            Ok(())
        })?;
        let race_remark = race.as_ref().err().cloned();
        let race = race.unwrap_or(None);
        let commands = execution.runner.rules.borrow_mut().result_commands();
        let has_inspections = execution.runner.rules.borrow().want_inspection();
        let mut setup = Setup { has_inspections, ..Setup::default() };
        if !system.skips_verdict() {
            setup.stand_in_rules = of_stand_ins(&execution.settings.stand_ins);
        }
        if system.skips_comparisons() {
            setup.stand_in_rules.retain(|rule| *rule == DefaultRule::EffectOnce);
        } else if !system.skips_verdict() {
            setup.has_stores = execution.settings.databases.is_some();
            setup.has_state = execution.settings.has_state();
            setup.has_retries = !execution.settings.retried_clients.is_empty();
            if !execution.settings.is_empty() && !system.has_agents() {
                setup.ids = Some(Ids { has_destination: system.refuses_changed_payloads() });
            }
            setup.result_rules = commands.iter().map(|(rule, _)| rule.clone()).collect();
            setup.race = race.as_ref().map(|race| race.check.clone());
        }
        let driver = Driver::new(setup);
        Ok(Self {
            execution,
            driver,
            commands,
            race,
            race_remark,
            takeover,
            is_past_takeover: false,
            is_isolated: false,
            lasting_history,
            activity: None,
            diagnosis: None,
        })
    }

    pub(super) fn execute(&mut self, purpose: Purpose<'_>) -> Result<(), Finding> {
        let Execution { system, plan, settings, world, .. } = &mut self.execution;
        let is_only_observed = system.skips_verdict() && system.boot_seed(plan).is_some();
        if matches!(purpose, Purpose::Refer { .. } | Purpose::Serve(_)) || !system.skips_verdict() {
            settings.watch_files(world);
        }
        if matches!(purpose, Purpose::Refer { .. } | Purpose::Serve(_)) {
            self.execution.skip_looking_for_jobs();
        }
        self.is_isolated = matches!(purpose, Purpose::Isolate);
        match purpose {
            Purpose::Refer { recipe, collected } => {
                let result = self.execute_reference(recipe, collected);
                // As in any run, the reads follow the commands of rules.
                self.execution.collect_state(recipe, &mut collected.observation);
                result
            }
            Purpose::Serve(conduct) => {
                conduct(&mut self.execution);
                Ok(())
            }
            _ if self.is_takeover() => self.execute_takeover(),
            _ if self.race.is_some() => self.execute_race(),
            _ => self.execute_workload(is_only_observed),
        }
    }

    fn execute_workload(&mut self, is_only_observed: bool) -> Result<(), Finding> {
        let recovery = self.execution.inject_faults(false)?;
        self.execution.recover(&recovery, false)?;
        if is_only_observed {
            return self.execution.watch_briefly(&recovery);
        }
        self.check_all(&recovery)
    }

    fn check_all(&mut self, recovery: &Recovery) -> Result<(), Finding> {
        self.check_state(recovery)?;
        for index in 0..self.commands.len() {
            self.check(Stage::Output(index))?;
        }
        self.check_work(recovery)
    }

    fn execute_reference(
        &mut self,
        recipe: &ReferencePlan,
        collected: &mut Collected,
    ) -> Result<(), Finding> {
        if let Some(timetable) = &recipe.timetable {
            self.execution.follow(timetable)?;
            self.execution.retry_for(recipe)?;
            return self.execution.collect(recipe, &mut collected.observation);
        }
        let recovery = self.execution.inject_faults(true)?;
        self.execution.recover(&recovery, true)?;
        self.execution.retry_for(recipe)?;
        self.execution.collect(recipe, &mut collected.observation)?;
        if recipe.has_outputs && !self.commands.is_empty() {
            self.check_state(&recovery)?;
            for (rule, command) in &self.commands {
                collected.outputs.insert(rule.clone(), self.execution.output(rule, command)?);
            }
        }
        Ok(())
    }

    fn execute_race(&mut self) -> Result<(), Finding> {
        let Self { execution, race: Some(race), .. } = self else { return Ok(()) };
        let references = execution.references();
        let result = execution.follow(&race.timetable()).and_then(|()| {
            if race.check.disorder.is_some() {
                execution.redeliver()?;
            }
            execution.advance(|world| world.wait_for(references.wait))
        });
        execution.settled_at = Duration::from_nanos(race.check.span_ns[1]);
        // The references may use up their steps too.
        if let Ok(()) | Err(Finding::OutOfSteps { .. }) = result {
            self.check(Stage::Race)?;
            if self.driver.has_cleared(Stage::Race) {
                let rules = self.execution.runner.rules.take();
                let result = self.check(Stage::State);
                self.execution.runner.rules.replace(rules);
                return result;
            }
            return Ok(());
        }
        let passes = |first| references.observe(&race.serial(first, 0)).failure.is_none();
        self.race_remark = race.check.excuse_own_rule(passes);
        if self.race_remark.is_some() { Ok(()) } else { result }
    }

    /// Whether the run is a staged takeover.
    fn is_takeover(&self) -> bool {
        self.takeover.as_ref().is_some_and(|takeover| takeover.obstacle().is_none())
    }

    /// A stale write is the likeliest cause of any other damage, so the takeover's own check comes first.
    fn execute_takeover(&mut self) -> Result<(), Finding> {
        let Some(takeover) = &self.takeover else { return Ok(()) };
        let fallible_clients = self.execution.world.fallible_clients();
        let check = takeover.perform(&mut self.execution)?;
        self.execution.settled_at = self.execution.world.now();
        if self.execution.system.skips_verdict() {
            return Ok(());
        }
        let is_out_of_time =
            check.as_ref().is_some_and(|check| matches!(check.verdict, Err(NotJudged::OutOfTime)));
        if let Some(check) = check {
            self.driver.add_takeover(check);
        }
        let sends_rival = takeover.sends_rival();
        let stale_write = self.check(Stage::Takeover);
        let own_rules = self.execution.resume_rules(&fallible_clients);
        stale_write.and(own_rules)?;
        if is_out_of_time || sends_rival {
            return Ok(());
        }
        self.is_past_takeover = true;
        let recovery = self.execution.heal()?;
        self.execution.recover(&recovery, false)?;
        self.check_all(&recovery)
    }

    /// Waits for delayed work, and checks the effects and the system's own rules.
    fn check_state(&mut self, recovery: &Recovery) -> Result<(), Finding> {
        let programs = self.execution.runner.rules.borrow_mut().final_programs();
        self.execution.watch(recovery, !programs.is_empty() || !self.commands.is_empty())?;
        if !self.execution.system.skips_verdict() && self.execution.has_jobs() {
            self.drive(|driver, view| driver.wait_for_jobs(view, recovery.is_quiet))?;
        }
        self.execution.wait_for_receipts(recovery)?;
        self.activity = Some(self.take_activity());
        self.check(Stage::Effects)?;
        self.check(Stage::Inspection)?;
        let watched = self.execution.world.pulse().watch();
        self.execution.runner.rules.borrow_mut().end().map_err(Finding::Broken)?;
        drop(watched);
        check_absences(&self.execution)?;
        programs.into_iter().try_for_each(|(rule, add)| self.check_program(&rule, add))
    }

    /// This comes last, because the system's own rules say more about lost work, and so does a crash loop. They know
    /// nothing of the retries either.
    fn check_work(&mut self, recovery: &Recovery) -> Result<(), Finding> {
        // Rules that have ended must receive no more events.
        let rules = self.execution.runner.rules.take();
        let within = self.execution.settles_within;
        let result =
            self.execution.advance(|world| crash_loop::watch(world, recovery.healed_at, within));
        // A wrong id explains the rows that are missing or doubled because of it.
        let result = result.and_then(|()| match self.check(Stage::Work) {
            work @ (Ok(()) | Err(Finding::Broken(_))) => self.check(Stage::Ids).and(work),
            halt => halt,
        });
        let result = result.and_then(|()| self.check(Stage::Retry));
        let result = result.and_then(|()| self.check(Stage::State));
        self.execution.runner.rules.replace(rules);
        result
    }

    pub(super) fn check_program(&mut self, rule: &str, add: AddClient) -> Result<(), Finding> {
        let result = self.execution.run_program(rule, add);
        self.execution.triage.sift(rule, result)
    }

    fn check(&mut self, stage: Stage) -> Result<(), Finding> {
        let broken = self.fail_with(|driver, view| driver.check(stage, view))?;
        broken.map_or(Ok(()), |broken| Err(Finding::Broken(broken)))
    }

    /// See [`Driver::check_at`].
    pub(super) fn check_at(
        &mut self,
        stage: Stage,
        moment: Moment,
    ) -> Result<Vec<Failure>, Finding> {
        self.drive(|driver, view| {
            let anomalies = driver.check_at(stage, view, moment)?;
            Ok(anomalies.into_iter().map(|anomaly| view.failure(anomaly)).collect())
        })
    }

    /// A client that fails or hangs may be only the symptom.
    pub(super) fn root_cause(&mut self, finding: Finding) -> Finding {
        if !finding.aborts_run() && !finding.is_stuck() {
            return finding;
        }
        if let Ok(Some(cause)) = self.fail_with(|driver, view| Ok(driver.root_cause(view))) {
            return Finding::Broken(cause);
        }
        self.check(Stage::Ids).err().unwrap_or(finding)
    }

    /// The runs of a race are compared at one time, and no late retry takes back the stale write of a takeover.
    pub(super) fn looks_ahead(&self) -> bool {
        self.execution.policy.looks_ahead
            && self.race.is_none()
            && (self.is_past_takeover || !self.is_takeover())
    }

    pub(super) fn has_recovered(&mut self) -> bool {
        self.drive(|driver, view| Ok(driver.has_recovered(view))) == Ok(true)
    }

    pub(super) fn postponed_failure(&mut self) -> Option<Broken> {
        self.fail_with(|driver, view| Ok(driver.postponed_failure(view))).ok()?
    }

    pub(super) fn overlooked_failure(&mut self) -> Option<Broken> {
        self.fail_with(|driver, view| Ok(driver.overlooked_failure(view))).ok()?
    }

    /// See [`Driver::lasting_refusal`]. The system's own rules know nothing of the retry.
    pub(super) fn lasting_refusal(&mut self) -> Option<Broken> {
        let rules = self.execution.runner.rules.take();
        let failure = self.fail_with(|driver, view| driver.lasting_refusal(view));
        self.execution.runner.rules.replace(rules);
        failure.ok()?
    }

    pub(super) fn result_rules(&self) -> Vec<String> {
        self.commands.iter().map(|(rule, _)| rule.clone()).collect()
    }

    /// Makes the anomaly that `find` returns the run's failure.
    fn fail_with(
        &mut self,
        find: impl FnOnce(&mut Driver, &View<'_, '_>) -> Result<Option<Anomaly>, Halt>,
    ) -> Result<Option<Broken>, Finding> {
        let failure =
            self.drive(|driver, view| Ok(find(driver, view)?.map(|found| view.failure(found))))?;
        let Some(Failure { broken, diagnosis, .. }) = failure else { return Ok(None) };
        self.diagnosis = diagnosis;
        Ok(Some(broken))
    }

    /// Lends the run to the driver.
    fn drive<T>(
        &mut self,
        ask: impl FnOnce(&mut Driver, &View<'_, '_>) -> Result<T, Halt>,
    ) -> Result<T, Finding> {
        let staged = Staged {
            race: self.race.as_ref(),
            scene: self.takeover.as_ref().and_then(Takeover::scene),
        };
        let view = View::new(
            &mut self.execution,
            &self.commands,
            staged,
            self.is_isolated,
            self.lasting_history,
        );
        ask(&mut self.driver, &view).map_err(|_| view.into_halt())
    }
}
