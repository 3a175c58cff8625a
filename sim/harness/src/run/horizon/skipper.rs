//! Takes a world through skipped time, and checks its rules on the way.

use std::cell::{Cell, RefCell};
use std::collections::BTreeSet;
use std::rc::Rc;
use std::time::Duration;

use holdover_history::check::{Moment, Stage};

use super::violation::Violation;
use crate::plan::Plan;
use crate::rule::{Broken, Rules};
use crate::run::Finding;
use crate::run::execution::RESPONSE;
use crate::run::routine::Routine;
use crate::run::trial::Trial;
use crate::stand_in::DefaultRule;
use crate::system::AnySystem;
use crate::system::horizon::Action;
use crate::world::{CLIENT_SUCCEEDS, RunEnd, World, nanoseconds};

/// The skips after unusual activity, in seconds. They are short, so that a job keeps its lease.
const SHORT_SKIPS_S: [u64; 9] = [1, 2, 2, 5, 5, 5, 5, 10, 25];

/// The sum of those skips. The state is checked this long after work has begun.
pub(super) const FOLLOWED_FOR: Duration = Duration::from_secs(60);

/// The most series of short skips. Some systems never repeat a message.
const SERIES_MAX: u32 = 10;

/// The longest wait for the hosts to come to rest. It outlasts an aligned start.
const REACTION_MAX: Duration = Duration::from_secs(6);

/// The budgets for skipped time. A program may make up for each missed tick, or exit after each skip.
const STEPS_MAX: u64 = 60_000;
const RESTARTS_MAX: u32 = 48;

/// The findings that say that a program cannot be run any further, rather than that it is wrong.
const OBSTACLES: [&str; 5] =
    [CLIENT_SUCCEEDS, "all-is-simulated", "host-starts", "program-yields", "within-limits"];

/// The reason why a world has not reached its target.
pub(super) enum Stop {
    /// A rule is broken. The world can continue [without it](Skipper::with_events).
    Broken(Broken),
    /// An assertion has failed or a task has panicked.
    Failed(Finding),
    /// The moment of a visit has come.
    Halted(Finding),
    /// A budget or a limit of the simulation was reached.
    Exhausted,
}

impl From<Finding> for Stop {
    fn from(finding: Finding) -> Self {
        match finding {
            Finding::Halted => Self::Halted(finding),
            _ if OBSTACLES.contains(&finding.class()) => Self::Exhausted,
            Finding::Broken(broken) if broken.host.is_none() => Self::Broken(broken),
            Finding::Broken(_) | Finding::Panic { .. } => Self::Failed(finding),
            Finding::OutOfSteps { .. }
            | Finding::OutOfMemory { .. }
            | Finding::Stuck { .. }
            | Finding::Hang { .. } => Self::Exhausted,
        }
    }
}

/// Whether a check of the state includes the inspections. Those of MCP agents may start a server.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Inspections {
    Repeated,
    Omitted,
}

pub(super) struct Skipper<'a, 'b> {
    pub(super) trial: &'a mut Trial<'b>,
    pub(super) system: &'a AnySystem,
    pub(super) plan: &'a Plan,
    pub(super) routine: Rc<RefCell<Routine>>,
    /// The number of series of short skips so far.
    pub(super) series: u32,
    /// The actions that the latest series has followed.
    pub(super) followed: BTreeSet<Action>,
    pub(super) steps_max: u64,
    /// The rules that are no longer checked.
    dropped: BTreeSet<String>,
    /// The time and the number of records before the first skip.
    from_ns: u64,
    pub(super) workload_records: usize,
    /// The number of records whose violations have been dealt with.
    judged_records: usize,
}

impl<'a, 'b> Skipper<'a, 'b> {
    /// Continues a run after its final checks.
    pub(super) fn new(trial: &'a mut Trial<'b>) -> Self {
        let execution = &trial.execution;
        let routine = Rc::clone(&execution.routine);
        let steps_max = execution.world.steps() + STEPS_MAX;
        let judged_records = execution.world.records().len();
        let skipper = Self {
            system: execution.system,
            plan: execution.plan,
            from_ns: nanoseconds(execution.world.now()),
            trial,
            routine,
            series: 0,
            followed: BTreeSet::new(),
            steps_max,
            dropped: BTreeSet::new(),
            workload_records: judged_records,
            judged_records,
        };
        // Rules that have ended must receive no more events.
        skipper.trial.execution.runner.rules.replace(skipper.replayed_rules());
        skipper.trial.execution.runner.muted.replace(Some(BTreeSet::new()));
        skipper
    }

    pub(super) fn now(&self) -> Duration {
        self.trial.execution.world.now()
    }

    fn replayed_rules(&self) -> Rules {
        let mut rules = self.trial.execution.fresh_rules();
        for record in self.trial.execution.world.records().iter() {
            // Earlier violations have been dealt with.
            rules.all_see(record);
        }
        rules
    }

    /// Stops checking a rule.
    pub(super) fn drop_rule(&mut self, rule: &str) {
        self.mute(rule);
        self.dropped.insert(rule.into());
    }

    /// Stops checking the commands that a retry or a read has broken. They have passed before it, and expect only the workload.
    pub(super) fn drop_rules_that_retries_break(&mut self) {
        let execution = &self.trial.execution;
        if (execution.has_retried || execution.has_read_back) && execution.rule_hosts > 0 {
            let violations = self.check_state(Inspections::Repeated).unwrap_or_default();
            for violation in violations {
                if DefaultRule::named(&violation.broken.rule).is_none() {
                    self.drop_rule(&violation.broken.rule);
                }
            }
            // The commands' traffic is no work to follow.
            self.routine.borrow_mut().take_news();
        }
    }

    pub(super) fn is_dropped(&self, rule: &str) -> bool {
        self.dropped.contains(rule)
    }

    /// Lets the world continue after a rule's violations. Returns whether they have stopped it until now.
    fn mute(&self, rule: &str) -> bool {
        self.trial.execution.runner.broken.borrow_mut().take_if(|broken| broken.rule == rule);
        self.trial.execution.runner.muted.borrow_mut().get_or_insert_default().insert(rule.into())
    }

    /// Adds the violations by events since the last call to the result of a step.
    ///
    /// The first one of each rule cuts its step short, which then has no value. Later ones do not, so that a
    /// periodic job cannot keep a run from following other work.
    pub(super) fn with_events<T>(
        &mut self,
        result: Result<T, Stop>,
    ) -> Result<(Option<T>, Vec<Violation>), Stop> {
        let (value, first) = match result {
            Err(Stop::Broken(broken)) if self.mute(&broken.rule) => (None, Some(broken)),
            Err(Stop::Broken(_)) => return Err(Stop::Exhausted),
            other => (Some(other?), None),
        };
        let mut all = Vec::from_iter(first);
        let muted = self.trial.execution.runner.muted.borrow().clone().unwrap_or_default();
        let watched = &muted - &self.dropped;
        let records = self.trial.execution.world.records();
        if !watched.is_empty() && records.len() > self.judged_records {
            let mut rules = self.trial.execution.fresh_rules();
            for (index, record) in records.iter().enumerate() {
                let violations = rules.all_see(record);
                if index >= self.judged_records {
                    all.extend(violations.into_iter().filter(|new| watched.contains(&new.rule)));
                }
            }
            all.dedup();
        }
        self.judged_records = records.len();
        let hosts = self.trial.execution.world.hosts();
        Ok((value, all.into_iter().map(|broken| Violation::of_event(broken, &hosts)).collect()))
    }

    pub(super) fn run(&mut self, run: impl FnOnce(&mut World) -> RunEnd) -> Result<(), Stop> {
        self.check_budgets()?;
        Ok(self.trial.execution.advance(run)?)
    }

    fn check_budgets(&self) -> Result<(), Stop> {
        if self.trial.execution.world.steps() > self.steps_max
            || self.routine.borrow().restarts > RESTARTS_MAX
        {
            return Err(Stop::Exhausted);
        }
        Ok(())
    }

    /// Skips to a time, and follows any work that starts there. Returns whether there was some.
    pub(super) fn advance(&mut self, to: Duration) -> Result<bool, Stop> {
        self.skip(to)?;
        let has_news = !self.routine.borrow().news.is_empty() && self.series < SERIES_MAX;
        if has_news {
            self.series += 1;
            for seconds in SHORT_SKIPS_S {
                self.skip(self.now() + Duration::from_secs(seconds))?;
            }
            self.followed = std::mem::take(&mut self.routine.borrow_mut().news);
        }
        Ok(has_news)
    }

    fn skip(&mut self, to: Duration) -> Result<(), Stop> {
        self.come_to_rest()?;
        self.check_budgets()?;
        self.trial.execution.skip_to(to)?;
        let hop = self.trial.execution.hop();
        self.run(|world| world.wait_for(3 * hop))?;
        self.come_to_rest()
    }

    fn come_to_rest(&mut self) -> Result<(), Stop> {
        let deadline = self.now() + REACTION_MAX;
        while !self.trial.execution.world.is_at_rest() && self.now() < deadline {
            self.run(|world| world.wait_for(RESPONSE))?;
        }
        Ok(())
    }

    /// Repeats the final checks of the rules that are not dropped, and returns the violations.
    pub(super) fn check_state(&mut self, inspections: Inspections) -> Result<Vec<Violation>, Stop> {
        let mut violations = self.check_late(Stage::Effects)?;
        violations.extend(self.check_late(Stage::Work)?);
        let mut rules = self.replayed_rules();
        let programs = rules.final_programs();
        violations
            .extend(self.check_ends(rules, inspections)?.into_iter().map(Violation::of_state));
        for (rule, program) in programs {
            if !self.dropped.contains(&rule) {
                let result = self.trial.check_program(&rule, program);
                violations.extend(violation_of(&rule, result)?.map(Violation::of_state));
            }
        }
        for (index, rule) in self.trial.result_rules().iter().enumerate() {
            if !self.dropped.contains(rule) {
                let result =
                    self.check_late(Stage::Output(index)).map(|new| violations.extend(new));
                violations.extend(violation_of(rule, result)?.map(Violation::of_state));
            }
        }
        violations.retain(|violation| !self.dropped.contains(&violation.broken.rule));
        Ok(violations)
    }

    fn check_late(&mut self, stage: Stage) -> Result<Vec<Violation>, Finding> {
        let failures = self.trial.check_at(stage, Moment::Late { from_ns: self.from_ns })?;
        let describe =
            |failure| Violation::of(failure, &self.trial.execution, self.workload_records);
        Ok(failures.into_iter().map(describe).collect())
    }

    /// Checks what rules in Rust check at the end: their inspections, and their own state.
    fn check_ends(&mut self, all: Rules, inspections: Inspections) -> Result<Vec<Broken>, Stop> {
        let mut names = all.demands();
        names.retain(|demand| !self.dropped.contains(&demand.name));
        let mut violations = Vec::new();
        // A periodic job may always have a goal open.
        for mut rules in all.separate().filter(Rules::are_settled) {
            if rules.want_inspection() {
                let is_checked = names.iter().any(|demand| rules.can_break(&demand.name));
                if inspections == Inspections::Omitted || !is_checked {
                    continue;
                }
                if let Some(broken) = self.inspect(&mut rules)? {
                    violations.push(broken);
                    continue;
                }
            }
            let _watched = self.trial.execution.world.pulse().watch();
            violations.extend(rules.end().err());
        }
        Ok(violations)
    }

    /// Runs the inspection of one judge on a new host.
    fn inspect(&mut self, rules: &mut Rules) -> Result<Option<Broken>, Stop> {
        let Some((rule, inspection)) = rules.inspections().pop() else { return Ok(None) };
        let pending = Cell::new(Some(inspection));
        let complaint = Rc::new(Cell::new(None));
        let outcome = Rc::clone(&complaint);
        let host = self.trial.execution.next_rule_host();
        self.trial.execution.world.client(&host, move || {
            let inspection = pending.take();
            let outcome = Rc::clone(&outcome);
            async move {
                if let Some(inspection) = inspection {
                    outcome.set(inspection.await.err());
                }
            }
        });
        let first_step = self.trial.execution.world.steps();
        let result = self.trial.execution.finish_command(&rule);
        // Its waits take a step for each tick, and must not shorten the horizon.
        self.steps_max += self.trial.execution.world.steps() - first_step;
        if let Some(broken) = violation_of(&rule, result)? {
            return Ok(Some(broken));
        }
        // Its server's start and exit are no work that would call for another inspection.
        self.come_to_rest()?;
        self.routine.borrow_mut().take_news();
        if let Some(explanation) = complaint.take() {
            return Ok(Some(Broken::new(rule, explanation)));
        }
        let execution = &self.trial.execution;
        let mut violations = rules.review(&execution.world).into_iter();
        Ok(violations.find(|broken| !execution.triage.accepts(&broken.rule, None)))
    }
}

/// Separates a violation of the rule that was checked from whatever else has stopped the world.
fn violation_of(rule: &str, result: Result<(), Finding>) -> Result<Option<Broken>, Stop> {
    match result {
        Err(Finding::Broken(broken)) if broken.rule == rule => Ok(Some(broken)),
        other => Ok(other.map(|()| None)?),
    }
}
