//! A run in progress. An [`Execution`] only advances its world; a [`Trial`](super::trial::Trial) has the checks.

mod commands;
mod interludes;
mod jobs;
mod observation;
mod retries;
mod state;
mod timetable;
mod webhooks;
mod workload;

use std::cell::{Cell, OnceCell, RefCell};
use std::collections::BTreeSet;
use std::ops::ControlFlow;
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use holdover_history::History;
use holdover_history::changes::KeyLog;
use holdover_history::rows::Tables;

use super::history::Sights;
use super::routine::Routine;
use super::triage::Triage;
use super::{Finding, INSPECTOR, Run, STEPS_MAX, references, settle_time};
use crate::check::settings::Settings;
use crate::check::store::{Databases, RecordLogs};
use crate::database::Database;
use crate::plan::{Plan, PlanError};
use crate::policy::Policy;
use crate::rule::{Broken, Inspection, Rules};
use crate::stand_in::facts::{FactWatch, Facts};
use crate::system::AnySystem;
use crate::system::roster::Roster;
use crate::system::webhooks::WebhookSources;
use crate::world::{self, Record, RunEnd, World, WorldConfig};
use interludes::Interludes;
pub(super) use timetable::RESPONSE;
pub(super) use workload::Recovery;

type Inspections = Rc<RefCell<Vec<(String, Inspection)>>>;

async fn inspect(inspections: Vec<(String, Inspection)>) {
    for (rule, inspection) in inspections {
        if let Err(explanation) = inspection.await {
            world::broken(&rule, explanation);
        }
    }
}

/// The rules and their result so far.
pub(super) struct RuleRunner {
    pub(super) rules: RefCell<Rules>,
    pub(super) broken: RefCell<Option<Broken>>,
    ends_when_settled: Cell<bool>,
    /// The rules that no longer count. `None` until the run skips time.
    pub(super) muted: RefCell<Option<BTreeSet<String>>>,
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

/// Each method that advances the world returns what has stopped it as its error.
#[expect(clippy::struct_excessive_bools, reason = "they are independent facts about the run")]
pub(super) struct Execution<'a> {
    pub(super) system: &'a AnySystem,
    pub(super) plan: &'a Plan,
    pub(super) world: World,
    pub(super) runner: Rc<RuleRunner>,
    pub(super) triage: Rc<Triage>,
    pub(super) settings: Rc<Settings>,
    pub(super) policy: Policy,
    pub(super) settles_within: Duration,
    pub(super) settled_at: Duration,
    /// Stays empty without programs.
    pub(super) routine: Rc<RefCell<Routine>>,
    /// These two stay empty without stand-ins and databases.
    pub(super) facts: Rc<RefCell<FactWatch>>,
    sights: Rc<RefCell<Sights>>,
    webhook_sources: WebhookSources,
    has_clients: bool,
    has_program_client: bool,
    /// Whether a fault-free run has work after its clients, once that is needed.
    has_seen_jobs: OnceCell<bool>,
    /// The work of the inspector, until it is switched on.
    inspections: Option<Inspections>,
    /// The number of hosts that have run a rule's program.
    pub(super) rule_hosts: usize,
    /// Whether a write was sent again for a client.
    pub(super) has_retried: bool,
    /// Whether a read was sent again that reaches another host, and so may have filled a cache.
    pub(super) has_read_back: bool,
    state_readings: usize,
    /// The rows and the logs of the latest readings.
    pub(super) latest_tables: Option<Tables>,
    pub(super) latest_key_logs: Vec<Arc<KeyLog>>,
    /// The run as the checks have last read it, with its rows and perhaps its state.
    pub(super) latest_reading: Option<Arc<History>>,
    /// The reasons why the checks have got no rows from it.
    pub(super) unread_facts: Facts,
    pub(super) interludes: Interludes,
}

impl<'a> Execution<'a> {
    /// `schedule` adds the plan's faults to the prepared world.
    pub(super) fn new(
        system: &'a AnySystem,
        plan: &'a Plan,
        prepare: impl FnOnce(&mut World),
        schedule: impl FnOnce(&mut World) -> Result<(), PlanError>,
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
        let roster = Roster::of(&world);
        let stores = system.stores_of(&roster, &plan.work);
        let repeated = system.repeated_requests(&roster, &plan.work);
        let has_data = !stores.is_empty() || !repeated.read_back.is_empty();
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
        schedule(&mut world)?;
        system.prepare_boots(&mut world, plan, settles_within);
        let reference_wait = references::wait_within(settles_within);
        let triage = Triage::attach(system, plan, &mut world, has_data, reference_wait);
        let runner = Rc::new(RuleRunner {
            rules: RefCell::new(triage.apply(rules, system, &plan.work)),
            broken: RefCell::default(),
            ends_when_settled: Cell::new(false),
            muted: RefCell::default(),
        });
        let observer = Rc::clone(&runner);
        world.observe(move |record| observer.observe(record));
        let clients = world.busy_clients();
        let has_program_client = world.programs().iter().any(|host| clients.contains(host));
        let mut policy = Policy::of(&world);
        let stand_ins = system.stand_ins();
        // The automatic rules must see a late retry, which may repeat an effect or finish the work.
        let is_compared = policy.looks_ahead || has_data || !stand_ins.is_empty();
        policy.looks_ahead = system.looks_ahead().unwrap_or(is_compared);
        let routine = if policy.looks_ahead { Routine::watch(&mut world) } else { Rc::default() };
        let facts = if stand_ins.is_empty() {
            Rc::default()
        } else {
            FactWatch::attach(&stand_ins, &mut world)
        };
        let (databases, record_stores) = stores.into_iter().partition(Database::has_rows);
        let settings = Settings {
            stand_ins,
            databases: Databases::new(databases),
            record_stores,
            record_logs: RecordLogs::default(),
            read_back: repeated.read_back,
            retried_clients: repeated.retried_clients,
        };
        let sights = if settings.is_empty() { Rc::default() } else { Sights::watch(&mut world) };
        Ok(Self {
            system,
            plan,
            world,
            runner,
            triage,
            settings: Rc::new(settings),
            policy,
            settles_within,
            settled_at: Duration::ZERO,
            routine,
            facts,
            sights,
            webhook_sources: WebhookSources::of(system),
            has_clients: !clients.is_empty(),
            has_program_client,
            has_seen_jobs: OnceCell::new(),
            inspections: Some(inspections),
            rule_hosts: 0,
            has_retried: false,
            has_read_back: false,
            state_readings: 0,
            latest_tables: None,
            latest_key_logs: Vec::new(),
            latest_reading: None,
            unread_facts: Facts::new(),
            interludes: Interludes::default(),
        })
    }

    /// The run up to now.
    pub(super) fn result(&self, finding: Option<Finding>) -> Run {
        let world = &self.world;
        let (secrets, mut records) = (world.secrets(), world.records().to_vec());
        for record in &mut records {
            record.event.mask(&secrets);
        }
        Run {
            finding: finding.map(|finding| finding.masked(&secrets)),
            digest: world.digest(),
            records,
            faults_fired: world.faults_fired(),
            heard: self.runner.rules.borrow().heard(),
            hosts: world.hosts(),
            settled_at: self.settled_at,
            simulated: world.now(),
            steps: world.steps(),
            trace: world.trace(),
            has_jobs: self.system.has_background_jobs(&self.plan.work)
                || self.has_seen_jobs.get() == Some(&true),
        }
    }

    pub(super) fn advance(
        &mut self,
        run: impl FnOnce(&mut World) -> RunEnd,
    ) -> Result<(), Finding> {
        match run(&mut self.world) {
            RunEnd::Stopped | RunEnd::Deadline | RunEnd::Idle => {
                let broken = self.runner.broken.borrow().clone();
                broken.map_or(Ok(()), |broken| Err(Finding::Broken(broken)))
            }
            RunEnd::Broken { host, rule, explanation } => {
                Err(Finding::Broken(Broken { host: Some(host), ..Broken::new(rule, explanation) }))
            }
            RunEnd::Panicked { host, message } => Err(Finding::Panic { host, message }),
            RunEnd::OutOfSteps { host } => Err(Finding::OutOfSteps { host }),
            RunEnd::OutOfMemory { host } => Err(Finding::OutOfMemory { host }),
            RunEnd::Stuck { host } => Err(Finding::Stuck { host }),
            RunEnd::Halted => Err(Finding::Halted),
        }
    }
}
