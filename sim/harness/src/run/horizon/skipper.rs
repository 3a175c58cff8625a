//! Takes a world through skipped time, and checks its rules on the way.

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::rc::Rc;
use std::time::Duration;

use super::routine::Routine;
use crate::plan::Plan;
use crate::rule::{Broken, Rules};
use crate::run::{Course, Finding};
use crate::system::AnySystem;
use crate::world::{CLIENT_SUCCEEDS, RunEnd, World};

/// The skips after unusual activity, in seconds. They are short, so that a job keeps its lease.
const SHORT_SKIPS_S: [u64; 9] = [1, 2, 2, 5, 5, 5, 5, 10, 25];

/// The most series of short skips. Some systems never repeat a message.
const SERIES_MAX: u32 = 10;

/// The time that a host needs to respond when it wakes.
const RESPONSE: Duration = Duration::from_millis(5);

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
    /// A rule is broken. The world can continue once that is [muted](Skipper::mute).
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
            _ if finding.host() == Some("") => Self::Halted(finding),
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

pub(super) struct Skipper<'a> {
    pub(super) course: &'a mut Course,
    pub(super) system: &'a AnySystem,
    pub(super) plan: &'a Plan,
    pub(super) routine: Rc<RefCell<Routine>>,
    /// The number of series of short skips so far.
    pub(super) series: u32,
    pub(super) steps_max: u64,
}

impl<'a> Skipper<'a> {
    /// Continues a run after its final checks.
    pub(super) fn new(course: &'a mut Course, system: &'a AnySystem, plan: &'a Plan) -> Self {
        let routine = Rc::clone(&course.routine);
        let steps_max = course.world.steps() + STEPS_MAX;
        let skipper = Self { course, system, plan, routine, series: 0, steps_max };
        // Rules that have ended must receive no more events.
        skipper.course.runner.rules.replace(skipper.replayed_rules());
        skipper.course.runner.muted.replace(Some(BTreeSet::new()));
        skipper
    }

    pub(super) fn now(&self) -> Duration {
        self.course.world.now()
    }

    pub(super) fn rules(&self) -> Rules {
        let rules = self.system.rules(&self.plan.work).unwrap_or_default();
        self.course.triage.apply(rules, self.system, &self.plan.work)
    }

    fn replayed_rules(&self) -> Rules {
        let mut rules = self.rules();
        for record in self.course.world.records().iter() {
            // Earlier violations have been dealt with.
            let _ = rules.sees_except(record, |_| true);
        }
        rules
    }

    /// Stops checking a rule.
    pub(super) fn mute(&self, rule: &str) {
        self.course.runner.muted.borrow_mut().get_or_insert_default().insert(rule.into());
        self.course.runner.broken.borrow_mut().take_if(|broken| broken.rule == rule);
    }

    pub(super) fn is_muted(&self, rule: &str) -> bool {
        self.course.runner.muted.borrow().as_ref().is_some_and(|muted| muted.contains(rule))
    }

    pub(super) fn run(&mut self, run: impl FnOnce(&mut World) -> RunEnd) -> Result<(), Stop> {
        if self.course.world.steps() > self.steps_max
            || self.routine.borrow().restarts > RESTARTS_MAX
        {
            return Err(Stop::Exhausted);
        }
        Ok(self.course.part(run)?)
    }

    /// Skips to a time, and follows any work that starts there. Returns whether there was some.
    pub(super) fn advance(&mut self, to: Duration) -> Result<bool, Stop> {
        self.skip(to)?;
        let has_news = self.routine.borrow().has_news && self.series < SERIES_MAX;
        if has_news {
            self.series += 1;
            for seconds in SHORT_SKIPS_S {
                self.skip(self.now() + Duration::from_secs(seconds))?;
            }
            self.routine.borrow_mut().has_news = false;
        }
        Ok(has_news)
    }

    fn skip(&mut self, to: Duration) -> Result<(), Stop> {
        self.come_to_rest()?;
        // Servers wake first, so that the response to a long poll arrives before its caller times out.
        let hop = Duration::from_micros(self.plan.link.latency_us_max) + RESPONSE;
        let tiers = self.routine.borrow().tiers();
        self.run(|world| world.skip_to(to, |host| hop * tiers.get(host).copied().unwrap_or(0)))?;
        self.run(|world| world.wait_for(3 * hop))?;
        self.come_to_rest()
    }

    fn come_to_rest(&mut self) -> Result<(), Stop> {
        let deadline = self.now() + REACTION_MAX;
        while !self.course.world.is_at_rest() && self.now() < deadline {
            self.run(|world| world.wait_for(RESPONSE))?;
        }
        Ok(())
    }

    /// Repeats the final checks of the rules that are not muted, and returns the violations.
    pub(super) fn check_state(&mut self) -> Result<Vec<Broken>, Stop> {
        let (mut rules, within) = (self.replayed_rules(), self.course.settles_within);
        let mut violations = self.course.stand_in_violations(self.system, self.plan);
        violations.retain(|broken| !self.is_muted(&broken.rule));
        // A periodic job may always have a goal open. An inspection cannot be repeated.
        if rules.are_settled() && !rules.want_inspection() {
            violations.extend(rules.end().err().filter(|broken| !self.is_muted(&broken.rule)));
        }
        let mut add = |rule: &str, result: Result<(), Finding>| match result {
            Err(Finding::Broken(broken)) if broken.rule == rule => {
                violations.push(broken);
                Ok(())
            }
            other => other,
        };
        for (rule, program) in rules.final_programs() {
            if !self.is_muted(&rule) {
                add(&rule, self.course.run_final_programs(vec![(rule.clone(), program)], within))?;
            }
        }
        let (commands, run) = (rules.result_commands(), (self.system, self.plan));
        for (index, (rule, _)) in commands.iter().enumerate() {
            // After a failed client, a correct system has another result.
            if !self.is_muted(rule) && !self.course.world.has_failed_client() {
                add(rule, self.course.compare_result(&commands, index, run, within, &[]))?;
            }
        }
        Ok(violations)
    }
}
