//! Execution of one plan: inject its faults, heal them, wait for the workload, and check the final
//! state.
//!
//! ```
//! use holdover::run::run;
//! use holdover::system::AnySystem;
//!
//! let shop = holdover::system("shop", |world| {
//!     world.client("buyer", || async { holdover::ensure!("cheap", 3 > 5, "it costs 3") });
//! });
//! let system = AnySystem::from(shop);
//! let plan = holdover::search::quiet(system.simplest());
//! assert_eq!(run(&system, &plan)?.finding.unwrap().class(), "cheap");
//! # Ok::<(), holdover::plan::PlanError>(())
//! ```

mod absences;
mod activity;
pub(crate) mod addresses;
pub(crate) mod behind;
#[cfg(test)]
mod change_log_tests;
mod connection_advice;
mod crash_loop;
mod diagnosis;
mod execution;
mod failure_site;
mod finding;
mod history;
mod horizon;
pub(crate) mod impact;
pub(crate) mod located;
mod missing_work;
mod own_panic;
mod quiet;
pub(crate) mod races;
mod reach;
mod receipt_loss;
mod reference_plan;
mod references;
mod restart_advice;
mod routine;
mod side_run;
pub(crate) mod staged;
pub(crate) mod takeovers;
mod timetable;
mod triage;
mod trial;
#[doc(hidden)]
pub mod visit;
#[doc(hidden)]
pub mod watchdog;
pub(crate) mod witnessed;

use std::cell::Cell;
use std::time::Duration;

pub(crate) use activity::Activity;
pub use finding::Finding;
use serde_json::Value;
#[doc(hidden)]
pub use staged::is_staging;

use crate::plan::{Plan, PlanError};
use crate::policy::Policy;
use crate::rule::{Broken, Demand, Judge, Rules, Subscription};
use crate::stand_in::rules::Declaration;
use crate::system::AnySystem;
use crate::system::horizon::LookAhead;
use crate::world::{self, FiredFault, HostFacts, Moment, Record, World};
use connection_advice::ConnectionAdvice;
pub(crate) use diagnosis::{Diagnosis, WorkStep};
use execution::Execution;
pub(crate) use failure_site::FailureSite;
pub(crate) use finding::EVERYTHING_SETTLES;
pub(crate) use reach::Reach;
use reference_plan::ReferencePlan;
use references::Collected;
use trial::Trial;

/// The step limit of a run.
const STEPS_MAX: u64 = 2_000_000;

/// The host that runs the final inspections.
const INSPECTOR: &str = "inspector";

/// The start of the names of the hosts that run rules' programs.
pub(crate) const RULE_HOST: &str = "rule-command-";

/// Whether a host only checks the final state, and is not part of the system.
pub fn is_inspector(host: &str) -> bool {
    host == INSPECTOR || host.starts_with(RULE_HOST)
}

/// The result of one run.
#[derive(Clone, Debug)]
pub struct Run {
    /// The reason for the failure, if the run failed.
    pub finding: Option<Finding>,
    /// The digest over everything that happened.
    pub digest: [u8; 32],
    /// The emitted events, in order.
    pub records: Vec<Record>,
    /// The injected faults.
    pub faults_fired: Vec<FiredFault>,
    /// Each event that a rule subscribes to, and whether it was received.
    pub heard: Vec<(Subscription, bool)>,
    /// The hosts.
    pub hosts: Vec<HostFacts>,
    /// The simulated time at which the workload finished or, if that is unknown, at which faults
    /// healed.
    pub settled_at: Duration,
    /// The simulated duration.
    pub simulated: Duration,
    /// The number of [steps](World::steps).
    pub steps: u64,
    /// Every moment, if the world was asked to [record](World::record_trace) them.
    pub trace: Vec<Moment>,
    /// Whether the system's work goes on after its clients.
    pub(crate) has_jobs: bool,
}

impl Run {
    /// The rules of the system, and those that this run's checks have declared.
    #[doc(hidden)]
    pub fn demands(&self, system: &AnySystem, work: &Value) -> Vec<Demand> {
        let declared = self.heard.iter().filter_map(|(entry, _)| entry.default_rule());
        let mut demands = system.rules(work).unwrap_or_default().demands();
        for demand in Declaration(declared.collect()).demands() {
            if demands.iter().all(|own| own.name != demand.name) {
                demands.push(demand);
            }
        }
        demands
    }

    /// The statement of the rule that the run breaks.
    pub(crate) fn statement(&self, system: &AnySystem, work: &Value) -> Option<String> {
        let class = self.finding.as_ref()?.class();
        let mut demands = self.demands(system, work).into_iter().chain(Finding::always_demanded());
        Some(demands.find(|demand| demand.name == class)?.meaning)
    }

    /// The indices of the records that are evidence for the finding.
    pub(crate) fn evidence(&self, system: &AnySystem, work: &Value) -> Vec<usize> {
        let Some(Finding::Broken(broken)) = &self.finding else { return Vec::new() };
        // An invalid workload could not have run.
        let rules = || system.rules(work).unwrap_or_default();
        crate::stand_in::rules::evidence(broken, &self.records)
            .unwrap_or_else(|| Rules::grounds(&rules, &self.records, broken))
    }

    /// The rules whose liveness goal is open at the end, if this is a liveness failure.
    pub(crate) fn open_rules(&self, system: &AnySystem, work: &Value) -> Option<Vec<Broken>> {
        let Some(Finding::Broken(broken)) = &self.finding else { return None };
        let open = system.rules(work).unwrap_or_default().open_goals_after(&self.records)?;
        let is_stuck = broken.rule == EVERYTHING_SETTLES || broken.has_stuck_clients();
        (is_stuck || open.iter().any(|open| open.rule == broken.rule)).then_some(open)
    }

    /// The result of a run that hung.
    pub(crate) fn hung(host: String, after: Duration) -> Self {
        Self {
            finding: Some(Finding::Hang { host, after_s: after.as_secs() }),
            digest: [0; 32],
            records: Vec::new(),
            faults_fired: Vec::new(),
            heard: Vec::new(),
            hosts: Vec::new(),
            settled_at: Duration::ZERO,
            has_jobs: false,
            simulated: Duration::ZERO,
            steps: 0,
            trace: Vec::new(),
        }
    }
}

/// The reason for a run.
enum Purpose<'a> {
    /// It gets a verdict.
    Compare,
    /// Likewise, to see whether work also stops without the requests that came after it.
    Isolate,
    /// It is a reference.
    Refer { recipe: &'a ReferencePlan, collected: &'a mut Collected },
    /// It is a part of another run's experiment, which advances it.
    Serve(&'a mut dyn FnMut(&mut Execution<'_>)),
}

/// Runs a plan.
///
/// # Errors
///
/// Fails if the plan is [invalid](AnySystem::admits) or names an unknown host.
pub fn run(system: &AnySystem, plan: &Plan) -> Result<Run, PlanError> {
    world::machine::on_its_own(|| run_with(system, plan, |_| ()))
}

/// Runs a plan in a world modified by `prepare`, which may add hosts for the plan's faults to name.
///
/// Faults are injected until `heal_at_us` or until every client has finished. If a client is
/// a program or the system has background jobs, they continue until `heal_at_us` or until nothing has happened
/// for the plan's `quiet_us`. The run then heals all faults, waits for the workload,
/// watches briefly for delayed effects, and runs the rules' inspections. With programs and faults, it then
/// skips through a day to find late retries. The [`Run`] includes that part only if it changes the verdict.
///
/// # Errors
///
/// Fails if the plan is [invalid](AnySystem::admits) or names an unknown host.
pub fn run_with(
    system: &AnySystem,
    plan: &Plan,
    prepare: impl FnOnce(&mut World),
) -> Result<Run, PlanError> {
    run_with_activity(system, plan, prepare).map(|(run, _)| run)
}

/// Like [`run_with`], and also returns the hosts' activity.
pub(crate) fn run_with_activity(
    system: &AnySystem,
    plan: &Plan,
    prepare: impl FnOnce(&mut World),
) -> Result<(Run, Activity), PlanError> {
    execute(system, plan, prepare, Purpose::Compare, |_, _| ())
}

/// Like [`run_with`], but `prepare` returns an epilogue, which receives the world as the run has left it.
/// The epilogue may let the world continue. That changes nothing in the [`Run`].
pub(crate) fn run_with_epilogue<T, Epilogue: FnOnce(&mut World, &Run) -> T>(
    system: &AnySystem,
    plan: &Plan,
    prepare: impl FnOnce(&mut World) -> Epilogue,
) -> Result<(Run, Activity, T), PlanError> {
    let (epilogue, mut result) = (Cell::new(None), None);
    let prepare = |world: &mut World| epilogue.set(Some(prepare(world)));
    let finish = |world: &mut World, run: &Run| {
        result = epilogue.take().map(|epilogue| epilogue(world, run));
    };
    let system = &system.looking_ahead(match system.horizon().look_ahead {
        LookAhead::Always => LookAhead::IfDecisive,
        limited => limited,
    });
    let (run, activity) = execute(system, plan, prepare, Purpose::Compare, finish)?;
    Ok((run, activity, result.expect("a run that has ended was prepared")))
}

fn execute(
    system: &AnySystem,
    plan: &Plan,
    prepare: impl FnOnce(&mut World),
    purpose: Purpose<'_>,
    epilogue: impl FnOnce(&mut World, &Run),
) -> Result<(Run, Activity), PlanError> {
    let system = &*system.isolated_as(plan);
    let mut trial = Trial::new(system, plan, prepare, horizon::lasting_history)?;
    let advice = ConnectionAdvice::new(&mut trial.execution.world, system);
    let relies_on_rules = trial.execution.world.ignores_client_results();
    let needs_verdict = !matches!(purpose, Purpose::Refer { .. } | Purpose::Serve(_));
    let result =
        own_panic::catch(|| trial.execute(purpose).map_err(|found| trial.root_cause(found)));
    let explain = |finding| advice.advise(finding, &trial.execution.world, system.interface());
    let finding = result.err().map(explain);
    let mut run =
        trial.result(finding.map(|found| restart_advice::advise(found, &trial.execution.world)));
    if let Some(finding) = &mut run.finding {
        advice.add_addresses(finding, &trial.execution.world);
    }
    let mut activity = trial.take_activity();
    activity.relies_on_rules = relies_on_rules;
    let mut is_compared = false;
    if needs_verdict {
        activity.witnesses = trial.witnesses();
        let ending = own_panic::catch(|| {
            let settled = trial.settled(&run);
            is_compared = settled.is_some();
            activity.reach = horizon::look_ahead(&mut trial, &mut run);
            if let Some(settled) = settled
                && run.finding.is_none()
            {
                activity.outcomes = trial.outcomes(settled);
            }
            Ok(())
        });
        if let Err(bug) = ending {
            run = trial.result(Some(bug));
        }
        activity.stand_ins = trial.execution.webhook_facts();
    }
    let results = own_panic::catch(|| {
        trial.add_results(&run, &mut activity);
        if run.finding.is_none() {
            trial.add_undecided_checks(&mut activity, is_compared);
        }
        Ok(())
    });
    let Execution { mut world, runner, .. } = trial.execution;
    // The rules have given their verdict, and must not stop the world again.
    runner.rules.take();
    epilogue(&mut world, &run);
    if world.has_woken_orphan() {
        system.note_spoiled_process();
    }
    // Closing the hosts' descriptors runs the simulated kernel once more.
    let teardown = own_panic::catch(|| {
        drop(world);
        Ok(())
    });
    run.finding = run.finding.or(results.err()).or(teardown.err());
    Ok((run, activity))
}

/// The system's own limit, or a default. The search derives the heal time from the system's timeouts.
fn settle_time(system: &AnySystem, plan: &Plan, policy: Policy) -> Duration {
    match policy.settles_within.filter(|_| !system.has_settle_timeout()) {
        Some(default) => default.max(Duration::from_micros(plan.heal_at_us)),
        None => system.settles_within(),
    }
}
