//! One run of a plan: faults first, then everything heals and has to settle, then somebody looks.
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

mod finding;
#[doc(hidden)]
pub mod watchdog;

use std::cell::{Cell, RefCell};
use std::ops::ControlFlow;
use std::rc::Rc;
use std::time::Duration;

pub use finding::Finding;
use serde_json::Value;

use crate::plan::{Plan, PlanError};
use crate::rule::{Broken, Inspection, Rules};
use crate::system::AnySystem;
use crate::world::{self, FiredFault, HostFacts, Moment, Record, RunEnd, World, WorldConfig};
use finding::EVERYTHING_SETTLES;

/// How long a settled system is watched for stragglers.
const WATCH_FOR: Duration = Duration::from_millis(1500);

/// How many steps a run may take before it counts as stuck.
const STEPS_MAX: u64 = 2_000_000;

/// The host on which somebody looks at the system in the end.
pub(crate) const INSPECTOR: &str = "inspector";

/// What a run showed.
///
/// ```
/// # use holdover::random::Seed;
/// let shop = holdover::system("shop", |world| {
///     world.client("buyer", || async {
///         holdover::time::sleep(std::time::Duration::from_secs(3)).await;
///         holdover::emit("paid");
///     });
/// });
/// let run = shop.sweep().run_seed(Seed(7));
/// assert_eq!((run.finding, run.records.len()), (None, 1));
/// assert!(run.simulated.as_secs() >= 3);
/// ```
#[derive(Clone, Debug)]
pub struct Run {
    /// What was found wrong, if anything.
    pub finding: Option<Finding>,
    /// The digest over everything that happened.
    pub digest: [u8; 32],
    /// The evidence, in order.
    pub records: Vec<Record>,
    /// The faults that struck.
    pub faults_fired: Vec<FiredFault>,
    /// What rules want to hear of, and whether they have in this run.
    pub heard: Vec<(String, bool)>,
    /// The hosts.
    pub hosts: Vec<HostFacts>,
    /// When all that was asked for was done, in simulated time; where that is not known, when all healed.
    pub settled_at: Duration,
    /// How long it took in simulated time.
    pub simulated: Duration,
    /// How many [steps](World::steps) it took.
    pub steps: u64,
    /// Every moment, if the world was asked to [record](World::record_trace) them.
    pub trace: Vec<Moment>,
}

impl Run {
    /// The places of the events that what was found rests on, among the records of a run with this work.
    pub(crate) fn grounds(&self, system: &AnySystem, work: &Value) -> Vec<usize> {
        let Some(Finding::Broken(broken)) = &self.finding else { return Vec::new() };
        // What cannot be asked for rules now could not be run either.
        let rules = || system.rules(work).unwrap_or_default();
        Rules::grounds(&rules, &self.records, broken)
    }

    /// A run that never came back: all that can be said about it.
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

/// Runs a plan.
///
/// ```
/// # use holdover::run::run;
/// # use holdover::system::AnySystem;
/// # let shop = holdover::system("shop", |world| world.client("buyer", || async { holdover::emit(5) }));
/// let shop = AnySystem::from(shop);
/// let plan = holdover::search::quiet(shop.simplest());
/// assert_eq!(run(&shop, &plan)?.digest, run(&shop, &plan)?.digest);
/// # Ok::<(), holdover::plan::PlanError>(())
/// ```
///
/// # Errors
///
/// When the system [does not admit](AnySystem::admits) it, or it names a host that is not there.
pub fn run(system: &AnySystem, plan: &Plan) -> Result<Run, PlanError> {
    world::machine::on_its_own(|| run_with(system, plan, |_| ()))
}

/// The same, with a world that `prepare` has changed: it may add hosts, which the plan's
/// faults may then name.
///
/// Faults strike until `heal_at_us`, or until every client has ended. Then everything heals, has to
/// settle, and is watched a little longer for stragglers; last come those who look at what is left.
///
/// ```
/// # use holdover::run::run_with;
/// # use holdover::system::AnySystem;
/// # let shop = holdover::system("shop", |world| world.client("buyer", || async { holdover::emit(5) }));
/// let shop = AnySystem::from(shop);
/// let plan = holdover::search::quiet(shop.simplest());
/// let run = run_with(&shop, &plan, |world| world.host("guard", || async {}))?;
/// assert_eq!(run.hosts.len(), 2);
/// # Ok::<(), holdover::plan::PlanError>(())
/// ```
///
/// # Errors
///
/// When the system [does not admit](AnySystem::admits) it, or it names a host that is not there.
pub fn run_with(
    system: &AnySystem,
    plan: &Plan,
    prepare: impl FnOnce(&mut World),
) -> Result<Run, PlanError> {
    system.admits_all_but_work(plan)?;
    let config = WorldConfig {
        link: plan.link,
        order: plan.order,
        steps_max: STEPS_MAX,
        ..WorldConfig::default()
    };
    let mut world = World::new(plan.seed, config);
    let rules = system.build(&mut world, plan)?;
    prepare(&mut world);
    system.is_asked(&world, &rules)?;
    let inspections: Inspections = Rc::default();
    if rules.want_inspection() {
        let inspections = Rc::clone(&inspections);
        world.client_off(INSPECTOR, move || inspect(inspections.take()));
    }
    for planned in &plan.faults {
        system.leaves_another(planned, &world)?;
        world.plan(planned.clone())?;
    }
    let mut course = Course::new(world, rules);
    let finding = course.take(plan, system.settles_within(), &inspections).err();
    let Course { world, bench, settled_at, .. } = course;
    let heard = bench.rules.borrow().heard();
    Ok(Run {
        finding,
        digest: world.digest(),
        records: world.records().to_vec(),
        faults_fired: world.faults_fired(),
        heard,
        hosts: world.hosts(),
        settled_at,
        simulated: world.now(),
        steps: world.steps(),
        trace: world.trace(),
    })
}

type Inspections = Rc<RefCell<Vec<(String, Inspection)>>>;

async fn inspect(inspections: Vec<(String, Inspection)>) {
    for (rule, inspection) in inspections {
        if let Err(explanation) = inspection.await {
            world::broken(&rule, explanation);
        }
    }
}

/// The rules, and what they have said so far.
struct Bench {
    rules: RefCell<Rules>,
    broken: RefCell<Option<Broken>>,
    ends_when_settled: Cell<bool>,
}

impl Bench {
    fn observe(&self, record: &Record) -> ControlFlow<()> {
        if let Err(broken) = self.rules.borrow_mut().sees(record) {
            *self.broken.borrow_mut() = Some(broken);
            return ControlFlow::Break(());
        }
        if self.ends_when_settled.get() && self.rules.borrow().are_settled() {
            return ControlFlow::Break(());
        }
        ControlFlow::Continue(())
    }
}

/// A run on its way. Each part of it ends with an error if something was found.
struct Course {
    world: World,
    bench: Rc<Bench>,
    has_clients: bool,
    settled_at: Duration,
}

impl Course {
    fn new(mut world: World, rules: Rules) -> Self {
        let bench = Rc::new(Bench {
            rules: RefCell::new(rules),
            broken: RefCell::default(),
            ends_when_settled: Cell::new(false),
        });
        let observer = Rc::clone(&bench);
        world.observe(move |record| observer.observe(record));
        let has_clients = !world.busy_clients().is_empty();
        Self { world, bench, has_clients, settled_at: Duration::ZERO }
    }

    fn take(
        &mut self,
        plan: &Plan,
        settles_within: Duration,
        inspections: &Inspections,
    ) -> Result<(), Finding> {
        let heal_at = Duration::from_micros(plan.heal_at_us);
        self.world.heal_at(heal_at);
        if self.has_clients {
            self.part(|world| world.run_until_clients_end(heal_at))?;
        } else {
            self.part(|world| world.run_until(heal_at))?;
        }
        self.settled_at = self.world.now();
        if self.settled_at < heal_at && self.world.busy_clients().is_empty() {
            self.world.heal();
        }
        let deadline = self.world.now().saturating_add(settles_within);
        self.settle(deadline)?;
        while self.bench.rules.borrow().are_settled() {
            self.part(|world| world.run_for(WATCH_FOR))?;
            if self.bench.rules.borrow().are_settled() || self.world.now() >= deadline {
                break;
            }
            // A straggler has begun something.
            self.settle(deadline)?;
        }
        if self.bench.rules.borrow().want_inspection() {
            *inspections.borrow_mut() = self.bench.rules.borrow_mut().inspections();
            self.world.switch_on(INSPECTOR);
            let deadline = self.world.now().saturating_add(settles_within);
            self.part(|world| world.run_until_clients_end(deadline))?;
            self.has_ended(settles_within)?;
        }
        self.bench.rules.borrow_mut().end().map_err(Finding::Broken)
    }

    /// Waits until every client has ended and every rule that knows of it says that nothing more is to
    /// come.
    fn settle(&mut self, deadline: Duration) -> Result<(), Finding> {
        let within = deadline.saturating_sub(self.world.now());
        if self.has_clients {
            self.part(|world| world.run_until_clients_end(deadline))?;
            self.has_ended(within)?;
            self.settled_at = self.world.now();
        }
        if !self.bench.rules.borrow().are_settled() {
            self.bench.ends_when_settled.set(true);
            let end = self.part(|world| world.run_until(deadline));
            self.bench.ends_when_settled.set(false);
            end?;
        }
        Ok(())
    }

    /// Whether every client has ended by now.
    fn has_ended(&self, within: Duration) -> Result<(), Finding> {
        let busy = self.world.busy_clients();
        if busy.is_empty() {
            return Ok(());
        }
        let busy = busy.join(", ");
        Err(Finding::Broken(Broken {
            rule: EVERYTHING_SETTLES.into(),
            host: None,
            explanation: format!(
                "{busy} had not ended {} s after everything had healed",
                within.as_secs_f64()
            ),
            subject: Box::default(),
        }))
    }

    fn part(&mut self, run: impl FnOnce(&mut World) -> RunEnd) -> Result<(), Finding> {
        match run(&mut self.world) {
            RunEnd::Stopped | RunEnd::Deadline | RunEnd::Idle => {
                let broken = self.bench.broken.borrow().clone();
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
