//! The last phase of a run with [`same_result`](crate::rule::Rule::same_result) rules.
//!
//! If a client has failed, the output is compared with references that have only the requests which it
//! submitted. A request that it saw fail may also be half done, so only the other rows must then be right.

use std::cell::RefCell;
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use holdover_history::{Alignment, Baseline, Bound, History};

use super::Execution;
use super::finding::Finding;
use super::history::replicas;
use super::reference_plan::{ALL_TIMINGS, ReferencePlan};
use super::references::References;
use crate::fault::ClockRange;
use crate::plan::Plan;
use crate::rule::{Broken, Reference, ResultCommand, comparable_output};
use crate::system::AnySystem;
use crate::system::calibrations::{Calibration, gap};
use crate::system::references::{Observation, Outputs};
use crate::world::guest::OutputLine;
use crate::world::{Pulse, Sight, SightKind, Watches};

/// The time for the jobs of systems whose output still changes after the usual wait. The settle timeout limits it.
const LONG_WAIT: Duration = Duration::from_secs(300);

/// Fewer runs do not show what varies.
const RUNS_MIN: usize = 3;

/// The timings of the references for a part of the workload: two networks, late clients and two clock steps.
const PARTIAL_TIMINGS: [u8; 5] = [0, 3, 4, 7, 8];

/// The result of a comparison, or `None` if there is no reference for the run.
type Comparison = Option<Result<(), String>>;

impl Execution {
    /// Runs the commands in a reference.
    pub(super) fn collect_results(
        &mut self,
        commands: &[(String, ResultCommand)],
        outputs: &mut Outputs,
    ) -> Result<(), Finding> {
        for (rule, command) in commands {
            outputs.insert(rule.clone(), self.output(rule, command)?);
        }
        Ok(())
    }

    pub(super) fn check_results(
        &mut self,
        commands: &[(String, ResultCommand)],
        system: &AnySystem,
        plan: &Plan,
    ) -> Result<(), Finding> {
        if system.skips_verdict() {
            return Ok(());
        }
        // A job may still wait for a lease to expire, so a difference has to last.
        let waits = [self.settles_within / 5, self.settles_within * 4 / 5];
        (0..commands.len())
            .try_for_each(|index| self.compare_result(commands, index, (system, plan), &waits))
    }

    /// Compares the output of `commands[index]`. While it differs, runs the command again after each
    /// of `waits`.
    pub(super) fn compare_result(
        &mut self,
        commands: &[(String, ResultCommand)],
        index: usize,
        (system, plan): (&AnySystem, &Plan),
        waits: &[Duration],
    ) -> Result<(), Finding> {
        let (rule, command) = &commands[index];
        self.judged.entry(rule.clone()).or_default();
        let mut references = self.references(system, plan);
        let calibration = system.calibration(&plan.work, &references.pulse, |pulse| {
            let rules: Vec<_> = commands.iter().map(|(rule, _)| rule.clone()).collect();
            calibrate(&references, &rules, LONG_WAIT.min(self.settles_within), pulse)
        });
        let partial =
            self.world.has_failed_client().then(|| (self.history(), references.baseline()));
        references.wait = calibration.wait;
        let Some(reference) = calibration.rules.get(rule) else { return Ok(()) };
        let compare = |output: &str, clocks: ClockRange| match &partial {
            None => Some(reference.as_ref().ok()?.compare(output, clocks)),
            Some((history, baseline)) => {
                Part { references: &references, history, baseline, rule }.compare(output, clocks)
            }
        };
        let mut output = match self.output(rule, command) {
            // The command may need data that the client has not submitted.
            Err(finding) if partial.is_some() && finding.class() == rule => return Ok(()),
            other => other?,
        };
        if reference.is_err() {
            return Ok(());
        }
        let Some(mut result) = compare(&output, self.world.clock_range()) else { return Ok(()) };
        if gap(reference).is_none() {
            self.compared.insert(comparable_output(rule));
            self.judged.insert(rule.clone(), true);
        }
        for &wait in waits {
            if result.is_ok() {
                break;
            }
            match self.advance(|world| world.wait_for(wait)) {
                Err(Finding::OutOfSteps { .. } | Finding::OutOfMemory { .. }) => break,
                other => other?,
            }
            let later = self.output(rule, command)?;
            // The wait itself must not excuse a wrong time.
            if later != output {
                result = compare(&later, self.world.clock_range()).unwrap_or(Ok(()));
                output = later;
            }
        }
        let result = result.map_err(|difference| {
            Finding::Broken(Broken {
                rule: rule.clone(),
                host: None,
                explanation: format!("the output {difference}"),
                subject: Box::default(),
            })
        });
        self.triage.sift(rule, result)
    }

    /// Runs a command on a new host. Its secrets are already masked when a watcher sees a line.
    fn output(&mut self, rule: &str, add: &ResultCommand) -> Result<String, Finding> {
        let name = self.next_rule_host();
        let output = Rc::new(RefCell::new(String::new()));
        add(&mut self.world, &name);
        let lines = Rc::clone(&output);
        self.world.watch_only(Watches::of(&[SightKind::Shown]), move |sight| {
            if let Sight::Shown { host, what, .. } = *sight
                && host == name
                && let Some(OutputLine { exact: text, is_error: false, .. }) = what.downcast_ref()
            {
                lines.borrow_mut().extend([text, "\n"]);
            }
        });
        self.finish_command(rule, self.settles_within)?;
        Ok(output.take())
    }
}

/// A run whose clients have submitted only a part of the workload.
struct Part<'a> {
    references: &'a References<'a>,
    history: &'a History,
    baseline: &'a Baseline,
    rule: &'a str,
}

impl Part<'_> {
    fn compare(&self, output: &str, clocks: ClockRange) -> Comparison {
        let Self { references, history, baseline, rule } = *self;
        if !baseline.runs.first()?.has_only_requests() {
            return None;
        }
        let whole = references.timed(0);
        let most = references.matched(&whole, history, baseline, Bound::Most)?;
        let is_certain = Alignment::of(history, &most.history, baseline).uncertain_count() == 0;
        let bounds = if is_certain { &[Bound::Most][..] } else { &[Bound::Most, Bound::Least] };
        // An output without times and ids needs no further runs.
        let is_equal = |bound: &Bound| {
            let matched = references.matched(&whole, history, baseline, *bound);
            matched.is_some_and(|one| {
                one.observation.outputs.as_ref().is_some_and(|(outputs, _)| outputs[rule] == output)
            })
        };
        if bounds.iter().any(is_equal) {
            return Some(Ok(()));
        }
        let most = self.reference(Bound::Most)?;
        let result = most.compare(output, clocks);
        if is_certain || result.is_ok() {
            return Some(result);
        }
        Some(most.compare_between(&self.reference(Bound::Least)?, output, clocks))
    }

    fn reference(&self, bound: Bound) -> Option<Reference> {
        let Self { references, history, baseline, rule } = *self;
        let matched = PARTIAL_TIMINGS.iter().filter_map(|index| {
            references.matched(&references.timed(*index), history, baseline, bound)
        });
        let runs: Vec<_> = matched.map(|one| (one.recipe, one.observation)).collect();
        learn(references, &runs, rule).ok()
    }
}

fn calibrate(
    references: &References<'_>,
    rules: &[String],
    long_wait: Duration,
    pulse: &Pulse,
) -> Calibration {
    let after = |wait: Duration| {
        let recipe = |index| {
            ReferencePlan::timed(references.system, references.plan, &references.hosts, index, wait)
        };
        let recipes = ALL_TIMINGS.map(recipe);
        let observations = references.observe_all(&recipes, pulse);
        let runs: Vec<_> = recipes.into_iter().zip(observations).collect();
        let rules = rules.iter().map(|rule| (rule.clone(), learn(references, &runs, rule)));
        Calibration { wait, rules: rules.collect() }
    };
    let calibration = after(references.wait);
    if long_wait <= references.wait {
        return calibration;
    }
    let mut late = references.timed(0);
    late.wait = long_wait;
    let late = references.observe_all(&[late], pulse).remove(0);
    // Hosts with plain timers can use up the step limit in a long wait, which then shows nothing.
    let is_final = late.outputs.as_ref().is_none_or(|(late, clocks)| {
        calibration.rules.iter().all(|(rule, reference)| {
            reference
                .as_ref()
                .is_ok_and(|reference| reference.compare(&late[rule], *clocks).is_ok())
        })
    });
    if is_final { calibration } else { after(long_wait) }
}

/// Compares the outputs of a rule's command in several references, or says why they do not agree.
fn learn(
    references: &References<'_>,
    runs: &[(ReferencePlan, Arc<Observation>)],
    rule: &str,
) -> Result<Reference, String> {
    let outputs = |is_shifted: bool| {
        let runs = runs.iter().filter(|(recipe, _)| (recipe.clock_step_us != 0) == is_shifted);
        let passed = runs.filter_map(|(_, observation)| observation.outputs.as_ref());
        passed.map(|(outputs, clocks)| (&*outputs[rule], *clocks)).collect::<Vec<_>>()
    };
    if outputs(false).len() < RUNS_MIN {
        let failure = runs.iter().find_map(|(_, observation)| observation.failure.as_deref());
        return Err(format!(
            "most fault-free runs fail, the first with {}.",
            failure.unwrap_or("other requests")
        ));
    }
    Reference::learn(&outputs(false), &outputs(true), &replicas(&references.hosts)).map_err(|diff| {
        let changes = diff.lines().map(str::trim).filter(|line| line.starts_with(['+', '-']));
        format!(
            "fault-free runs print different rows, such as `{}`. That is a race, or the command should leave \
             those rows out.",
            changes.take(4).collect::<Vec<_>>().join("` and `")
        )
    })
}
