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
pub(crate) mod behind;
mod connection_advice;
mod crash_loop;
mod failure_site;
mod finding;
mod history;
mod horizon;
mod jobs;
pub(crate) mod located;
mod missing_work;
mod own_panic;
mod quiet;
pub(crate) mod races;
mod receipt_loss;
mod reference_plan;
mod references;
mod rows;
mod same_result;
mod stand_ins;
mod stoppage;
mod stopped_work;
mod timetable;
mod triage;
#[doc(hidden)]
pub mod visit;
#[doc(hidden)]
pub mod watchdog;
mod webhooks;
pub(crate) mod witness;

use std::cell::{Cell, RefCell};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::ControlFlow;
use std::rc::Rc;
use std::time::Duration;

pub(crate) use activity::Activity;
pub use finding::Finding;
use serde_json::Value;

use crate::check::store::Databases;
use crate::fault::catalogue::GRACE_US;
use crate::plan::{Plan, PlanError};
use crate::policy::Policy;
use crate::rule::{AddClient, Broken, Inspection, Rules};
use crate::system::AnySystem;
use crate::system::horizon::LookAhead;
use crate::system::webhooks::WebhookSources;
use crate::wire;
use crate::world::{self, FiredFault, HostFacts, Moment, Record, RunEnd, World, WorldConfig};
use connection_advice::ConnectionAdvice;
pub(crate) use failure_site::FailureSite;
pub(crate) use finding::EVERYTHING_SETTLES;
use history::Sights;
pub(crate) use horizon::Reach;
use horizon::Routine;
use quiet::Quiet;
use races::Race;
use reference_plan::ReferencePlan;
use references::Collected;
use rows::RowCheck;
use stand_ins::StandIns;
use stoppage::StoppedWork;
pub(crate) use stoppage::WorkStep;
use triage::Triage;

/// The time that a run continues after the workload finishes, to catch delayed effects.
const WATCH_FOR: Duration = Duration::from_millis(1500);

/// The time for servers to restart. It replaces `WATCH_FOR` if a rule runs a program.
const RECOVER_FOR: Duration = Duration::from_secs(10);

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
    pub heard: Vec<(String, bool)>,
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
}

impl Run {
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
/// for the `quiet_us` of a system file's plan. The run then heals all faults, waits for the workload,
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
    let mut execution = Execution::new(system, plan, prepare)?;
    let advice = ConnectionAdvice::new(&mut execution.world);
    let ignores_client_results = execution.world.ignores_client_results();
    let needs_verdict = !matches!(purpose, Purpose::Refer { .. });
    execution.is_isolated = matches!(purpose, Purpose::Isolate);
    let finding = own_panic::catch(|| match execution.execute(system, plan, purpose) {
        Err(finding) if needs_verdict => Err(execution.root_cause(finding, system, plan)),
        other => other,
    })
    .err();
    let finding = finding.map(|one| advice.advise(one, &execution.world, system.interface()));
    let mut run = execution.result(finding);
    let so_far = || Activity::of(&execution.world, &execution.runner.rules.borrow());
    let mut activity = execution.activity.take().unwrap_or_else(so_far);
    activity.relies_on_rules = ignores_client_results;
    // The orders of a race are compared at one time, and have no late retries.
    if needs_verdict && execution.race.is_none() {
        match own_panic::catch(|| Ok(execution.look_ahead(system, plan, &mut run))) {
            Ok(reach) => activity.reach = reach,
            Err(bug) => run = execution.result(Some(bug)),
        }
    }
    if let Some(stand_ins) = &execution.stand_ins {
        activity.stand_ins = stand_ins.facts(&execution.world, run.finding.as_ref());
    }
    if needs_verdict {
        activity.stand_ins.extend(execution.webhook_facts(system, plan));
    }
    activity.stand_ins.extend(execution.rows.facts(run.finding.is_some()).cloned());
    if execution.is_stopped_work(run.finding.as_ref()) {
        activity.stopped_work = execution.stopped_work.take().map(Box::new);
        activity.failure_site = activity.stopped_work.as_ref().map(|stopped| stopped.site.clone());
    } else {
        activity.failure_site = execution.triage.failure_site(&run, system, &plan.work);
    }
    if !run.faults_fired.is_empty() {
        activity.judged_runs = execution
            .judged
            .iter()
            .map(|(rule, is_judged)| (rule.clone(), (*is_judged).into()))
            .collect();
    }
    activity.known_sites = execution.triage.matched.borrow().clone();
    activity.known_runs = activity.known_sites.keys().map(|index| (*index, 1)).collect();
    let Execution { mut world, runner, .. } = execution;
    // The rules have given their verdict, and must not stop the world again.
    runner.rules.take();
    epilogue(&mut world, &run);
    // Closing the hosts' descriptors runs the simulated kernel once more.
    let teardown = own_panic::catch(|| {
        drop(world);
        Ok(())
    });
    run.finding = run.finding.or(teardown.err());
    Ok((run, activity))
}

/// The system's own limit, or a default. The search derives the heal time from the system's timeouts.
fn settle_time(system: &AnySystem, plan: &Plan, policy: Policy) -> Duration {
    match policy.settles_within.filter(|_| !system.has_settle_timeout()) {
        Some(default) => default.max(Duration::from_micros(plan.heal_at_us)),
        None => system.settles_within(),
    }
}

type Inspections = Rc<RefCell<Vec<(String, Inspection)>>>;

async fn inspect(inspections: Vec<(String, Inspection)>) {
    for (rule, inspection) in inspections {
        if let Err(explanation) = inspection.await {
            world::broken(&rule, explanation);
        }
    }
}

/// The rules and their result so far.
struct RuleRunner {
    rules: RefCell<Rules>,
    broken: RefCell<Option<Broken>>,
    ends_when_settled: Cell<bool>,
    /// The rules that no longer count. `None` until the run looks ahead.
    muted: RefCell<Option<BTreeSet<String>>>,
}

impl RuleRunner {
    fn observe(&self, record: &Record) -> ControlFlow<()> {
        let result = match &*self.muted.borrow() {
            Some(muted) => self.rules.borrow_mut().sees_except(record, |rule| muted.contains(rule)),
            None => self.rules.borrow_mut().sees(record),
        };
        if let Err(broken) = result {
            *self.broken.borrow_mut() = Some(broken);
            return ControlFlow::Break(());
        }
        if self.ends_when_settled.get() && self.rules.borrow().are_settled() {
            return ControlFlow::Break(());
        }
        ControlFlow::Continue(())
    }
}

/// A run in progress. Each phase returns a finding as its error.
struct Execution {
    world: World,
    runner: Rc<RuleRunner>,
    triage: Rc<Triage>,
    stand_ins: Option<Rc<StandIns>>,
    webhook_sources: WebhookSources,
    databases: Option<Rc<Databases>>,
    rows: RowCheck,
    /// The race that the plan's only fault names.
    race: Option<Rc<Race>>,
    /// The time at which the run began to look ahead.
    looks_ahead_from_ns: u64,
    has_clients: bool,
    policy: Policy,
    settles_within: Duration,
    inspections: Inspections,
    /// Stays empty without programs.
    routine: Rc<RefCell<Routine>>,
    settled_at: Duration,
    /// The activity until the final checks began.
    activity: Option<Activity>,
    /// The number of hosts that have run a rule's program.
    rule_hosts: usize,
    /// The subscriptions of the rules that have compared a result.
    compared: BTreeSet<String>,
    /// Whether each rule that compares with references could judge this run.
    judged: BTreeMap<String, bool>,
    /// Stays empty without stand-ins and databases.
    sights: Rc<RefCell<Sights>>,
    stopped_work: Option<StoppedWork>,
    /// See [`Judge::has_open_job`](crate::rule::Judge::has_open_job).
    has_open_job: Option<bool>,
    /// See [`Purpose::Isolate`].
    is_isolated: bool,
}

impl Execution {
    fn new(
        system: &AnySystem,
        plan: &Plan,
        prepare: impl FnOnce(&mut World),
    ) -> Result<Self, PlanError> {
        system.admits_all_but_work(plan)?;
        let config = WorldConfig {
            link: plan.link,
            order: plan.order,
            steps_max: STEPS_MAX,
            ..WorldConfig::default()
        };
        let mut world = World::new(plan.seed, config);
        let rules = system.build(&mut world, plan)?;
        world.set_filesystem(system.environment().assumed_filesystem());
        system.attach_cache(&mut world, plan);
        prepare(&mut world);
        system.is_asked(&world, &rules)?;
        let inspections: Inspections = Rc::default();
        if rules.want_inspection() {
            let inspections = Rc::clone(&inspections);
            world.client_off(INSPECTOR, move || inspect(inspections.take()));
        }
        let settles_within = settle_time(system, plan, Policy::of(&world));
        let mut rows = RowCheck::default();
        let race = Race::of(system, plan, &world, settles_within).unwrap_or_else(|lack| {
            rows.usual_facts.insert(lack.fact());
            None
        });
        for planned in &plan.faults {
            system.leaves_another(planned, &world)?;
            match &race {
                Some(race) => race.schedule(&mut world, &planned.fault)?,
                None => wire::schedule(&mut world, planned)?,
            };
        }
        system.prepare_boots(&mut world, plan, settles_within);
        let triage =
            Triage::attach(system, plan, &mut world, references::wait_within(settles_within));
        let runner = Rc::new(RuleRunner {
            rules: RefCell::new(triage.apply(rules, system, &plan.work)),
            broken: RefCell::default(),
            ends_when_settled: Cell::new(false),
            muted: RefCell::default(),
        });
        let observer = Rc::clone(&runner);
        world.observe(move |record| observer.observe(record));
        let has_clients = !world.busy_clients().is_empty();
        let mut policy = Policy::of(&world);
        policy.looks_ahead |= system.looks_ahead();
        let routine = if policy.looks_ahead { Routine::watch(&mut world) } else { Rc::default() };
        let stand_ins = StandIns::attach(system, &mut world);
        let databases = Databases::new(system.databases(&plan.work)).map(Rc::new);
        let sights = if stand_ins.is_some() || databases.is_some() {
            Sights::watch(&mut world)
        } else {
            Rc::default()
        };
        Ok(Self {
            world,
            runner,
            triage,
            stand_ins,
            webhook_sources: WebhookSources::of(system),
            databases,
            rows,
            race: race.map(Rc::new),
            looks_ahead_from_ns: 0,
            has_clients,
            policy,
            settles_within,
            inspections,
            routine,
            settled_at: Duration::ZERO,
            activity: None,
            rule_hosts: 0,
            compared: BTreeSet::new(),
            judged: BTreeMap::new(),
            sights,
            stopped_work: None,
            has_open_job: None,
            is_isolated: false,
        })
    }

    /// The run up to now.
    fn result(&self, finding: Option<Finding>) -> Run {
        let Self { world, runner, compared, .. } = self;
        let mut heard = runner.rules.borrow().heard();
        for (subscription, was_received) in &mut heard {
            *was_received |= compared.contains(subscription);
        }
        for subscription in compared {
            if heard.iter().all(|(declared, _)| declared != subscription) {
                heard.push((subscription.clone(), true));
            }
        }
        let (secrets, mut records) = (world.secrets(), world.records().to_vec());
        for record in &mut records {
            record.event.mask(&secrets);
        }
        Run {
            finding: finding.map(|finding| finding.masked(&secrets)),
            digest: world.digest(),
            records,
            faults_fired: world.faults_fired(),
            heard,
            hosts: world.hosts(),
            settled_at: self.settled_at,
            simulated: world.now(),
            steps: world.steps(),
            trace: world.trace(),
        }
    }

    fn execute(
        &mut self,
        system: &AnySystem,
        plan: &Plan,
        mut purpose: Purpose<'_>,
    ) -> Result<(), Finding> {
        let is_reference = matches!(purpose, Purpose::Refer { .. });
        if let Some(databases) = &self.databases
            && (is_reference || !system.skips_verdict())
        {
            databases.watch_files(&mut self.world);
        }
        if let Purpose::Refer { recipe, collected } = &mut purpose
            && let Some(timetable) = &recipe.timetable
        {
            self.follow(timetable, plan)?;
            return self.collect(recipe, collected);
        }
        match self.race.clone() {
            Some(race) => self.execute_race(&race, system, plan),
            None => self.execute_workload(system, plan, purpose),
        }
    }

    fn execute_workload(
        &mut self,
        system: &AnySystem,
        plan: &Plan,
        mut purpose: Purpose<'_>,
    ) -> Result<(), Finding> {
        let is_reference = matches!(purpose, Purpose::Refer { .. });
        let settles_within = self.settles_within;
        let heal_at = Duration::from_micros(plan.heal_at_us);
        self.world.heal_at(heal_at);
        let watch = |time| Quiet::watch(&mut self.world, time, heal_at + RECOVER_FOR);
        let quiet = system.quiet_time(plan).map(watch);
        let has_program_client =
            self.world.programs().iter().any(|host| self.world.busy_clients().contains(host));
        if self.has_clients {
            self.advance(|world| world.run_until_clients_end(heal_at))?;
        } else {
            self.advance(|world| world.run_until(heal_at))?;
        }
        self.settled_at = self.world.now();
        let (mut finished_at, mut is_quiet) = (None, false);
        // A reference has a wait of its own, in which its harmless faults may still be injected.
        let ends_early =
            !is_reference && self.settled_at < heal_at && self.world.busy_clients().is_empty();
        let has_jobs = system.has_background_jobs(&plan.work) || plan.seed == witness::JOBS_SEED;
        if (has_program_client || has_jobs) && ends_early {
            self.settle(heal_at)?;
            finished_at = Some(self.world.now());
            self.settled_at = self.world.now();
            is_quiet = self.wait_for_late_effects(heal_at, quiet)?;
        } else if ends_early {
            self.world.heal();
        }
        if self.world.has_lingering_faults() {
            // Healing cannot cut these short, so the time for recovery starts after them.
            let grace_us = GRACE_US.max(system.environment().longest_grace_us());
            let longest = heal_at.saturating_add(Duration::from_micros(grace_us));
            let deadline = self.world.now().saturating_add(longest);
            self.advance(|world| {
                world.run_until_true(deadline, |world| !world.has_lingering_faults())
            })?;
        }
        let healed_at = self.world.now();
        if self.world.has_delayed_starts() {
            let deadline = healed_at.saturating_add(settles_within);
            self.advance(|world| {
                world.run_until_true(deadline, |world| !world.has_delayed_starts())
            })?;
        }
        let deadline = self.world.now().saturating_add(settles_within);
        self.settle_clients(deadline)?;
        if !is_reference && self.stands_in_for_tests(system, plan) {
            self.deliver_for_tests(system, plan)?;
        }
        self.wait_for_webhooks(healed_at, deadline)?;
        self.settle_goals(deadline)?;
        if system.skips_verdict() && !is_reference && system.boot_seed(plan).is_some() {
            self.settled_at = finished_at.unwrap_or(self.settled_at);
            return self.advance(|world| world.run_for(WATCH_FOR));
        }
        let programs = self.runner.rules.borrow_mut().final_programs();
        let commands = self.runner.rules.borrow_mut().result_commands();
        if let Purpose::Refer { recipe, collected } = &mut purpose {
            self.collect(recipe, collected)?;
            if commands.is_empty() || !recipe.has_outputs {
                return Ok(());
            }
        }
        let watch_for = if programs.is_empty() && commands.is_empty() || is_quiet {
            WATCH_FOR
        } else {
            RECOVER_FOR
        };
        while self.runner.rules.borrow().are_settled() {
            self.advance(|world| world.run_for(watch_for))?;
            if self.runner.rules.borrow().are_settled() || self.world.now() >= deadline {
                break;
            }
            // A delayed message may have started new work.
            self.settle(deadline)?;
        }
        self.settled_at = finished_at.unwrap_or(self.settled_at);
        if has_jobs && !system.skips_verdict() {
            self.wait_for_jobs(is_quiet)?;
        }
        self.wait_for_receipts(deadline)?;
        self.activity = Some(Activity::of(&self.world, &self.runner.rules.borrow()));
        self.check_stand_ins(system, plan)?;
        self.inspect_state(has_jobs)?;
        self.runner.rules.borrow_mut().end().map_err(Finding::Broken)?;
        self.check_absences(system, plan)?;
        self.run_final_programs(programs, settles_within)?;
        if let Purpose::Refer { collected, .. } = purpose {
            return self.collect_results(&commands, &mut collected.outputs);
        }
        self.check_results(&commands, system, plan)?;
        // Rules that have ended must receive no more events.
        let rules = self.runner.rules.take();
        let end = crash_loop::watch(&mut self.world, healed_at, settles_within);
        // The system's own rules say more about lost work, and so does a crash loop.
        let result = self.advance(|_| end).and_then(|()| self.check_work(system, plan));
        self.runner.rules.replace(rules);
        result
    }

    /// Runs until `heal_at`, or heals early once the world has been quiet for long enough. Returns
    /// whether it healed early.
    fn wait_for_late_effects(
        &mut self,
        heal_at: Duration,
        quiet: Option<Quiet>,
    ) -> Result<bool, Finding> {
        if let Some(mut quiet) = quiet {
            quiet.restart(&self.world);
            while self.world.now() + quiet::STEP < heal_at {
                let has_lasted = quiet.has_lasted(&self.world);
                if has_lasted
                    && self.world.busy_clients().is_empty()
                    && self.runner.rules.borrow().are_settled()
                {
                    self.world.heal();
                    return Ok(true);
                }
                self.advance(|world| world.run_for(quiet::STEP))?;
            }
        }
        self.advance(|world| world.run_until(heal_at)).map(|()| false)
    }

    fn run_final_programs(
        &mut self,
        programs: Vec<(String, AddClient)>,
        within: Duration,
    ) -> Result<(), Finding> {
        for (rule, add) in programs {
            let host = self.next_rule_host();
            add(&mut self.world, &host);
            let result = self.finish_command(&rule, within);
            self.triage.sift(&rule, result)?;
        }
        Ok(())
    }

    fn next_rule_host(&mut self) -> String {
        self.rule_hosts += 1;
        format!("{RULE_HOST}{}", self.rule_hosts)
    }

    /// Waits for a rule's program, whose failure breaks that rule.
    fn finish_command(&mut self, rule: &str, within: Duration) -> Result<(), Finding> {
        let deadline = self.world.now().saturating_add(within);
        let end = self.advance(|world| world.run_until_command_ends(deadline));
        match end.and_then(|()| self.has_ended(within)) {
            Err(Finding::Broken(broken))
                if [world::CLIENT_SUCCEEDS, EVERYTHING_SETTLES].contains(&&*broken.rule) =>
            {
                Err(Finding::Broken(Broken { rule: rule.into(), host: None, ..broken }))
            }
            other => other,
        }
    }

    /// Waits until every client has finished and every liveness goal is met.
    fn settle(&mut self, deadline: Duration) -> Result<(), Finding> {
        self.settle_clients(deadline)?;
        self.settle_goals(deadline)
    }

    fn settle_clients(&mut self, deadline: Duration) -> Result<(), Finding> {
        let within = deadline.saturating_sub(self.world.now());
        if self.has_clients {
            self.advance(|world| world.run_until_clients_end(deadline))?;
            // Other clients may have waited for those that are stopped.
            while self.world.stop_hung_clients() {
                let deadline = self.world.now().saturating_add(within);
                self.advance(|world| world.run_until_clients_end(deadline))?;
            }
            self.has_ended(within).map_err(|stuck| self.open_rule(within).unwrap_or(stuck))?;
            self.settled_at = self.world.now();
        }
        Ok(())
    }

    fn settle_goals(&mut self, deadline: Duration) -> Result<(), Finding> {
        if !self.runner.rules.borrow().are_settled() {
            self.runner.ends_when_settled.set(true);
            let end = self.advance(|world| world.run_until(deadline));
            self.runner.ends_when_settled.set(false);
            end?;
        }
        Ok(())
    }

    /// Checks that every client has finished.
    fn has_ended(&self, within: Duration) -> Result<(), Finding> {
        let busy = self.world.busy_clients();
        let mut output = match &busy[..] {
            [] => return Ok(()),
            [only] => self.world.last_output(only),
            _ => String::new(),
        };
        output.extend(
            busy.iter().filter_map(|host| Some(format!("; {host} {}", self.world.status(host)?))),
        );
        Err(Finding::Broken(Broken {
            rule: EVERYTHING_SETTLES.into(),
            host: None,
            explanation: self.stuck_clients(within) + &output + &crash_loop::describe(&self.world),
            subject: Box::default(),
        }))
    }

    fn stuck_clients(&self, within: Duration) -> String {
        let busy = self.world.busy_clients().join(", ");
        format!("{busy} had not finished {} s after all faults healed", within.as_secs_f64())
    }

    /// The first rule whose goal is open, which says more than a program that waits for that goal.
    fn open_rule(&self, within: Duration) -> Option<Finding> {
        if !self.policy.blames_open_goals {
            return None;
        }
        let open = self.runner.rules.borrow_mut().open_goals().into_iter().next()?;
        let stuck = self.stuck_clients(within) + &crash_loop::describe(&self.world);
        Some(Finding::Broken(open.with_stuck_clients(&stuck)))
    }

    fn advance(&mut self, run: impl FnOnce(&mut World) -> RunEnd) -> Result<(), Finding> {
        match run(&mut self.world) {
            RunEnd::Stopped | RunEnd::Deadline | RunEnd::Idle => {
                let broken = self.runner.broken.borrow().clone();
                broken.map_or(Ok(()), |broken| Err(Finding::Broken(broken)))
            }
            RunEnd::Broken { host, rule, explanation } => Err(Finding::Broken(Broken {
                rule,
                host: Some(host),
                explanation,
                subject: Box::default(),
            })),
            RunEnd::Panicked { host, message } => Err(Finding::Panic { host, message }),
            RunEnd::OutOfSteps { host } => Err(Finding::OutOfSteps { host }),
            RunEnd::OutOfMemory { host } => Err(Finding::OutOfMemory { host }),
            RunEnd::Stuck { host } => Err(Finding::Stuck { host }),
        }
    }
}
