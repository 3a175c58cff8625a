//! Type-erased systems, so that search, shrinking and reports need no type parameter.

use std::collections::BTreeSet;
use std::fmt;
use std::fmt::Write as _;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use holdover_events::event::EventKind;
use serde::Deserialize as _;
use serde_json::Value;

use super::boots::RunSettings;
use super::calibrations::Calibrations;
use super::design_verdict::DesignVerdict;
use super::horizon::Horizon;
use super::memo::Memo;
use super::private_values;
use super::references::ReferenceCache;
use super::roster::Roster;
use super::{Environment, Scope, System, isolation, probe};
use crate::database::Database;
use crate::evidence::Secrets;
use crate::fault::{Microseconds, PlannedFault, Trigger};
use crate::interface::Interface;
use crate::plan::{DAY_US, Misfit, Plan, PlanError, SavedPlan, as_data, misfit};
use crate::random::{Seed, choose};
use crate::row::Row;
use crate::rule::{KnownFailure, Rules};
use crate::situation::Situation;
use crate::stand_in::StandIn;
use crate::stand_in::rules::{Declaration, of_stand_ins};
use crate::wire::Labels;
use crate::world::{LinkProfile, Pulse, World, WorldConfig, machine};

/// The field of a system file's workload that names its test.
pub(super) const TEST: &str = "test";

/// A type-erased [`System`] whose workload is a JSON value. Create one with `into()`.
#[derive(Clone)]
pub struct AnySystem {
    erased: Arc<dyn Erased>,
    /// The values that hosts can take from the test's process. A system file adds its own.
    private_values: Secrets,
    pub(super) is_isolated: bool,
    /// Whether each run has the boot seed of its seed. A system file's plans name theirs instead.
    pub(super) shares_boots: bool,
    /// By workload.
    pub(super) rosters: Memo<Roster>,
    pub(super) settings: RunSettings,
    pub(super) calibrations: Calibrations,
    pub(crate) references: ReferenceCache,
    /// The kinds of receipt that each workload logs without faults.
    pub(crate) logged_kinds: Memo<BTreeSet<EventKind>>,
    /// Two settings of the sweep.
    pub(crate) scope: Scope,
    pub(crate) is_strict: bool,
    pub(super) horizon: Horizon,
    /// The independent workloads that a survey has accepted. The first takes the place of the simplest.
    pub(super) accepted_tests: Arc<OnceLock<Vec<Value>>>,
    /// Set by the first sweep of a system that has a design.
    pub(crate) design_verdict: Arc<OnceLock<DesignVerdict>>,
}

/// A variant of a system with one added safeguard. See [`System::safeguards`].
#[derive(Clone, Debug)]
pub struct Safeguard {
    /// The name, as it appears in "With NAME the same run holds."
    pub name: String,
    /// The variant. It must have the same hosts and accept the same workloads.
    pub system: AnySystem,
}

impl Safeguard {
    /// Creates a named variant.
    pub fn new(name: impl Into<String>, system: impl Into<AnySystem>) -> Self {
        Self { name: name.into(), system: system.into() }
    }
}

/// The dyn-compatible form of [`System`].
trait Erased: Send + Sync {
    fn name(&self) -> String;
    fn draw(&self, seed: Seed) -> Result<Value, String>;
    fn simplest(&self) -> Result<Value, String>;
    fn variants(&self) -> Result<Vec<Value>, String>;
    fn tests(&self) -> Result<Vec<Value>, String>;
    fn admit(&self, work: &Value) -> Result<(), Misfit>;
    fn build(&self, world: &mut World, work: &Value) -> Result<Rules, Misfit>;
    fn enum_variants(&self, work: &Value, pointer: &str) -> &'static [&'static str];
    fn tell(&self, work: &Value) -> Option<String>;
    fn fixed(&self) -> Vec<String>;
    fn stand_ins(&self) -> Vec<StandIn>;
    fn databases(&self, work: &Value) -> Vec<Database>;
    fn destinations(&self) -> Vec<String>;
    fn has_core_faults(&self) -> bool;
    fn looks_ahead(&self) -> Option<bool>;
    fn known_failures(&self) -> Vec<KnownFailure>;
    fn situations(&self) -> Vec<Situation>;
    fn environment(&self) -> Environment;
    fn acceptance(&self) -> Vec<Row>;
    fn settles_within(&self) -> Duration;
    fn has_settle_timeout(&self) -> bool;
    fn allows_late_recovery(&self) -> bool;
    fn has_agents(&self) -> bool;
    fn has_background_jobs(&self, work: &Value) -> bool;
    fn detects_background_jobs(&self) -> bool;
    fn interface(&self) -> Interface;
    fn renew(&self, work: &mut Value);
    fn about(&self) -> Option<String>;
    fn rules(&self, work: &Value) -> Result<Rules, Misfit>;
    fn safeguards(&self) -> Vec<Safeguard>;
}

impl<S: System> Erased for S {
    fn name(&self) -> String {
        System::name(self)
    }

    fn draw(&self, seed: Seed) -> Result<Value, String> {
        as_data(&System::draw(self, seed))
    }

    fn simplest(&self) -> Result<Value, String> {
        as_data(&System::simplest(self))
    }

    fn variants(&self) -> Result<Vec<Value>, String> {
        System::variants(self).iter().map(as_data).collect()
    }

    fn tests(&self) -> Result<Vec<Value>, String> {
        System::independent_workloads(self).iter().map(as_data).collect()
    }

    fn admit(&self, work: &Value) -> Result<(), Misfit> {
        Ok(System::admit(self, &misfit::read(work)?)?)
    }

    fn build(&self, world: &mut World, work: &Value) -> Result<Rules, Misfit> {
        let work = misfit::read(work)?;
        System::admit(self, &work)?;
        System::build(self, world, &work);
        for stand_in in System::stand_ins(self) {
            stand_in.add_to(world);
        }
        Ok(all_rules(self, &work))
    }

    fn enum_variants(&self, work: &Value, pointer: &str) -> &'static [&'static str] {
        probe::variants::<S::Work>(work, pointer)
    }

    fn tell(&self, work: &Value) -> Option<String> {
        System::tell(self, &S::Work::deserialize(work).ok()?)
    }

    fn fixed(&self) -> Vec<String> {
        System::fixed(self).iter().map(|field| (*field).to_owned()).collect()
    }

    fn stand_ins(&self) -> Vec<StandIn> {
        System::stand_ins(self)
    }

    fn databases(&self, work: &Value) -> Vec<Database> {
        S::Work::deserialize(work).map_or_default(|work| System::databases(self, &work))
    }

    fn destinations(&self) -> Vec<String> {
        System::destinations(self)
    }

    fn has_core_faults(&self) -> bool {
        System::has_core_faults(self)
    }

    fn looks_ahead(&self) -> Option<bool> {
        System::looks_ahead(self)
    }

    fn known_failures(&self) -> Vec<KnownFailure> {
        System::known_failures(self)
    }

    fn situations(&self) -> Vec<Situation> {
        System::situations(self)
    }

    fn environment(&self) -> Environment {
        System::environment(self)
    }

    fn acceptance(&self) -> Vec<Row> {
        System::acceptance(self)
    }

    fn settles_within(&self) -> Duration {
        System::settles_within(self)
    }

    fn has_settle_timeout(&self) -> bool {
        System::has_settle_timeout(self)
    }

    fn allows_late_recovery(&self) -> bool {
        System::allows_late_recovery(self)
    }

    fn has_agents(&self) -> bool {
        System::has_agents(self)
    }

    fn has_background_jobs(&self, work: &Value) -> bool {
        S::Work::deserialize(work).is_ok_and(|work| System::has_background_jobs(self, &work))
    }

    fn detects_background_jobs(&self) -> bool {
        System::detects_background_jobs(self)
    }

    fn interface(&self) -> Interface {
        System::is_from_file(self).into()
    }

    fn about(&self) -> Option<String> {
        System::about(self)
    }

    fn rules(&self, work: &Value) -> Result<Rules, Misfit> {
        let work = misfit::read(work)?;
        Ok(all_rules(self, &work))
    }

    fn safeguards(&self) -> Vec<Safeguard> {
        System::safeguards(self)
    }

    fn renew(&self, data: &mut Value) {
        if let Ok(mut work) = S::Work::deserialize(&*data) {
            System::renew(self, &mut work);
            if let Ok(renewed) = as_data(&work) {
                *data = renewed;
            }
        }
    }
}

/// A system's own rules, and those of its stand-ins.
fn all_rules<S: System>(system: &S, work: &S::Work) -> Rules {
    let own = System::rules(system, work);
    let defaults = of_stand_ins(&System::stand_ins(system));
    if defaults.is_empty() { own } else { own.with(Rules::custom(Declaration(defaults))) }
}

impl<S: System> From<S> for AnySystem {
    fn from(system: S) -> Self {
        let settings = RunSettings::default();
        let private_values = match Erased::interface(&system) {
            Interface::Rust => private_values::of_test(),
            Interface::SystemFile => Secrets::default(),
        };
        Self {
            erased: Arc::new(system),
            private_values,
            is_isolated: false,
            shares_boots: false,
            rosters: Memo::default(),
            settings,
            calibrations: Calibrations::default(),
            references: ReferenceCache::default(),
            logged_kinds: Memo::default(),
            scope: Scope::default(),
            is_strict: false,
            horizon: Horizon::default(),
            accepted_tests: Arc::default(),
            design_verdict: Arc::default(),
        }
    }
}

impl AnySystem {
    /// See [`System::isolated`].
    #[must_use]
    pub fn isolated(self) -> Self {
        Self { is_isolated: true, design_verdict: Arc::default(), ..self }
    }

    /// See [`System::name`].
    pub fn name(&self) -> String {
        self.erased.name()
    }

    /// Generates the workload of a seed.
    ///
    /// # Panics
    ///
    /// Panics if the workload cannot be generated or serialised.
    pub fn draw(&self, seed: Seed) -> Value {
        let tests = self.accepted_tests.get();
        let test = tests.map(|tests| choose(&mut seed.stream("test"), tests));
        self.with_test(self.serialised(self.erased.draw(seed)), test)
    }

    /// The simplest workload.
    ///
    /// # Panics
    ///
    /// Panics if the workload cannot be generated or serialised.
    pub fn simplest(&self) -> Value {
        self.with_main_test(self.serialised(self.erased.simplest()))
    }

    /// See [`System::variants`].
    ///
    /// # Panics
    ///
    /// Panics if a workload cannot be serialised.
    #[doc(hidden)]
    pub fn variants(&self) -> Vec<Value> {
        let variants = self.serialised(self.erased.variants());
        variants.into_iter().map(|work| self.with_main_test(work)).collect()
    }

    /// See [`System::independent_workloads`].
    pub(crate) fn tests(&self) -> Vec<Value> {
        self.serialised(self.erased.tests())
    }

    fn serialised<T>(&self, work: Result<T, String>) -> T {
        work.unwrap_or_else(|problem| panic!("`{}`: {problem}", self.name()))
    }

    fn with_main_test(&self, work: Value) -> Value {
        self.with_test(work, self.accepted_tests.get().and_then(|tests| tests.first()))
    }

    /// A system file's workload keeps its other fields, such as its start time.
    fn with_test(&self, mut work: Value, test: Option<&Value>) -> Value {
        match test {
            Some(test) if self.interface().is_file() => work[TEST] = test[TEST].clone(),
            Some(test) => work.clone_from(test),
            None => {}
        }
        work
    }

    /// See [`System::environment`].
    pub fn environment(&self) -> Environment {
        let own = self.erased.environment();
        self.stand_ins()
            .iter()
            .fold(own, |all, one| all.with_stand_in(one.name(), one.webhook_fault_style()))
    }

    /// See [`System::stand_ins`].
    pub fn stand_ins(&self) -> Vec<StandIn> {
        self.erased.stand_ins()
    }

    /// See [`System::databases`].
    pub(super) fn declared_stores(&self, work: &Value) -> Vec<Database> {
        self.erased.databases(work)
    }

    /// See [`System::destinations`].
    pub(crate) fn destinations(&self) -> Vec<String> {
        self.erased.destinations()
    }

    /// See [`System::has_core_faults`].
    pub(crate) fn has_core_faults(&self) -> bool {
        self.erased.has_core_faults()
    }

    /// See [`System::looks_ahead`].
    pub(crate) fn looks_ahead(&self) -> Option<bool> {
        self.erased.looks_ahead()
    }

    /// See [`System::known_failures`].
    pub fn known_failures(&self) -> Vec<KnownFailure> {
        self.erased.known_failures()
    }

    /// See [`System::situations`].
    pub fn situations(&self) -> Vec<Situation> {
        self.erased.situations()
    }

    /// See [`System::acceptance`].
    pub fn acceptance(&self) -> Vec<Row> {
        self.erased.acceptance()
    }

    /// See [`System::about`].
    pub fn about(&self) -> Option<String> {
        self.erased.about()
    }

    /// The rules for a workload, without the [built-in
    /// checks](crate::run::Finding::always_demanded).
    ///
    /// # Errors
    ///
    /// Fails if `work` is not a workload of this system.
    pub fn rules(&self, work: &Value) -> Result<Rules, PlanError> {
        self.applicable(self.erased.rules(work))
    }

    fn applicable(&self, rules: Result<Rules, Misfit>) -> Result<Rules, PlanError> {
        let rules = rules.map_err(|problem| self.not_its_work(problem))?;
        Ok(if self.settings.omits_conformance { rules.without_conformance() } else { rules })
    }

    /// This system for the experiments that observe its design, whose runs a wrong design must not end.
    #[cfg(feature = "model")]
    pub(crate) fn without_conformance(&self) -> Self {
        Self {
            settings: RunSettings { omits_conformance: true, ..self.settings.clone() },
            references: ReferenceCache::default(),
            logged_kinds: Memo::default(),
            design_verdict: Arc::default(),
            ..self.clone()
        }
    }

    /// See [`System::safeguards`].
    pub fn safeguards(&self) -> Vec<Safeguard> {
        let mut safeguards = self.erased.safeguards();
        for safeguard in &mut safeguards {
            safeguard.system.is_isolated |= self.is_isolated;
            safeguard.system.shares_boots |= self.shares_boots;
        }
        safeguards
    }

    pub(crate) fn has_settle_timeout(&self) -> bool {
        self.erased.has_settle_timeout()
    }

    /// See [`System::allows_late_recovery`].
    pub(crate) fn allows_late_recovery(&self) -> bool {
        self.erased.allows_late_recovery()
    }

    /// See [`System::has_agents`].
    pub(crate) fn has_agents(&self) -> bool {
        self.erased.has_agents()
    }

    /// See [`System::has_background_jobs`]. A stand-in's webhook is such a job.
    pub(crate) fn has_background_jobs(&self, work: &Value) -> bool {
        self.erased.has_background_jobs(work)
            || self.stand_ins().iter().any(|one| one.webhook_style().is_some())
    }

    /// See [`System::detects_background_jobs`].
    pub(crate) fn detects_background_jobs(&self) -> bool {
        self.erased.detects_background_jobs()
    }

    /// See [`System::is_from_file`].
    pub(crate) fn interface(&self) -> Interface {
        self.erased.interface()
    }

    /// See [`System::settles_within`].
    pub fn settles_within(&self) -> Duration {
        self.erased.settles_within()
    }

    /// Validates a plan. The host names in its faults are checked later, when it runs.
    ///
    /// # Errors
    ///
    /// Fails if the workload is invalid, a fault is outside the fault model, the latency range is
    /// reversed, or a time exceeds one day.
    pub fn admits(&self, plan: &Plan) -> Result<(), PlanError> {
        self.admits_all_but_work(plan)?;
        self.erased.admit(&plan.work).map_err(|problem| self.not_its_work(problem))
    }

    /// Validates a plan's network and faults. Building the hosts validates its workload.
    pub(crate) fn admits_all_but_work(&self, plan: &Plan) -> Result<(), PlanError> {
        let LinkProfile { latency_us_min, latency_us_max } = plan.link;
        if latency_us_min > latency_us_max {
            return Err(PlanError::Latency { latency_us_min, latency_us_max });
        }
        let is_written =
            |planned: &&PlannedFault| matches!(planned.trigger, Trigger::Written { .. });
        let times = [("heal_at_us", plan.heal_at_us), ("link.latency_us_max", latency_us_max)];
        if let Some((field, us)) = times.into_iter().find(|(_, us)| *us > DAY_US) {
            return Err(PlanError::TooLong { field, us });
        }
        if let Some(PlannedFault { trigger, fault }) = plan.faults.iter().find(is_written) {
            let problem = format!(
                "its moment ({trigger}) has not been looked up; run the plan with `replay`"
            );
            return Err(PlanError::Invalid { subject: fault.to_string(), problem });
        }
        self.environment()
            .admits(&plan.faults)
            .map_err(|(fault, promise)| PlanError::Promised { fault, promise })
    }

    /// Checks that a saved plan belongs to this system. `file` labels errors.
    ///
    /// # Errors
    ///
    /// Fails if the plan was saved for another system.
    pub fn is_of(&self, file: &str, saved: &SavedPlan) -> Result<(), PlanError> {
        if saved.system == self.name() {
            return Ok(());
        }
        let (file, saved, asked) = (file.to_owned(), saved.system.clone(), self.name());
        Err(PlanError::OtherSystem { file, saved, asked })
    }

    /// Adds the hosts for a plan to `world` and returns the rules to check.
    pub(crate) fn build(&self, world: &mut World, plan: &Plan) -> Result<Rules, PlanError> {
        if self.is_isolated {
            isolation::isolate(world);
        }
        let rules = self.erased.build(world, &plan.work);
        world.add_secrets(&self.private_values);
        self.applicable(rules)
    }

    /// Removes faults on hosts that this workload does not create.
    pub(crate) fn spare_the_absent(&self, plan: &mut Plan) {
        if let Ok(world) = self.rehearse(plan) {
            plan.faults.retain(|planned| {
                world.knows_hosts_of(planned).is_ok()
                    && self.leaves_another(planned, &world).is_ok()
            });
        }
    }

    /// Checks that a permanently failed host has a replacement.
    pub(crate) fn leaves_another(
        &self,
        planned: &PlannedFault,
        world: &World,
    ) -> Result<(), PlanError> {
        let fault = &planned.fault;
        if fault.takes_away().is_none() {
            return Ok(());
        }
        let is_there = |name: &str| world.hosts().iter().any(|host| host.name == name);
        self.environment()
            .leaves_another(fault, is_there)
            .map_err(|promise| PlanError::Promised { fault: fault.to_string(), promise })
    }

    /// Builds a plan's world without running it.
    ///
    /// # Errors
    ///
    /// Fails if the workload is [invalid](Self::admits) or has no client.
    pub(crate) fn rehearse(&self, plan: &Plan) -> Result<World, PlanError> {
        let mut world = World::new(plan.seed, WorldConfig::default());
        let rules = self.build(&mut world, plan)?;
        self.is_asked(&world, &rules)?;
        Ok(world)
    }

    /// The first call for a workload builds its world.
    pub(crate) fn roster(&self, work: &Value) -> Arc<Roster> {
        let find = |_: &Pulse| {
            let plan = Plan::new(work.clone(), 0);
            // A new world reseeds its thread, on which a run may be in progress. An invalid workload has no hosts.
            machine::on_its_own(|| self.rehearse(&plan).map_or_default(|world| Roster::of(&world)))
        };
        self.rosters.get(work.to_string(), &Pulse::default(), find)
    }

    /// Checks that a client or a liveness rule determines when the run ends.
    pub(crate) fn is_asked(&self, world: &World, rules: &Rules) -> Result<(), PlanError> {
        if world.busy_clients().is_empty() && !rules.know_the_end() {
            return Err(PlanError::NoClient { system: self.name() });
        }
        Ok(())
    }

    fn not_its_work(&self, problem: Misfit) -> PlanError {
        PlanError::Work { system: self.name(), problem }
    }

    /// The variants of the enum at a JSON pointer into the workload.
    pub(crate) fn enum_variants(&self, work: &Value, pointer: &str) -> &'static [&'static str] {
        self.erased.enum_variants(work, pointer)
    }

    /// See [`System::fixed`].
    pub(crate) fn fixed(&self) -> Vec<String> {
        self.erased.fixed()
    }

    /// Updates a saved workload. An invalid one is left unchanged and rejected when it runs.
    pub(crate) fn renew(&self, work: &mut Value) {
        self.erased.renew(work);
    }

    /// Describes a plan in a few lines, for reports and the header of its file.
    pub fn tell(&self, plan: &Plan) -> String {
        self.describe(plan, &Labels::default())
    }

    /// Like [`tell`](Self::tell), naming the requests that trigger faults.
    pub(crate) fn describe(&self, plan: &Plan, labels: &Labels) -> String {
        let Plan { heal_at_us, order, link, work, faults, .. } = plan;
        let (min, max) = (link.latency_us_min, link.latency_us_max);
        let mut description = format!("network: {}", Microseconds(min));
        if min != max {
            let _ = write!(description, " to {}", Microseconds(max));
        }
        if !order.is_uniform() {
            let _ = write!(description, ", {order}");
        }
        let _ = writeln!(description, "; everything heals at {}", Microseconds(*heal_at_us));
        if let Some(time) = work["start_time"].as_str().filter(|_| self.interface().is_file()) {
            let _ = writeln!(description, "start-time: {time}");
        }
        if let Some(test) = work[TEST].as_str().filter(|_| self.interface().is_file()) {
            let _ = writeln!(description, "test: {}", holdover_events::text::one_line(test));
        }
        let work = self.erased.tell(work).unwrap_or_else(|| by_fields(work, &self.fixed()));
        description.push_str(&work);
        if !work.is_empty() && !work.ends_with('\n') {
            description.push('\n');
        }
        for planned in faults {
            let _ = writeln!(description, "fault: {}", labels.describe(planned));
        }
        if faults.is_empty() {
            description.push_str("no faults\n");
        }
        if let Some(gone) = faults.iter().find_map(|planned| planned.fault.takes_away()) {
            let _ = writeln!(
                description,
                "{gone} fails permanently: the workload must finish without it"
            );
        }
        description
    }
}

impl fmt::Debug for AnySystem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "system `{}`", self.name())
    }
}

/// Describes a workload with one line per field or list entry.
fn by_fields(work: &Value, fixed: &[String]) -> String {
    let line = |name: &str, value: &Value| format!("work:  {name}: {value}\n");
    let nameless = |value: &Value| format!("work:  {value}\n");
    let lines = |name: &str, value: &Value| match value {
        Value::Array(items) => items.iter().map(|item| line(name, item)).collect(),
        value => line(name, value),
    };
    match work {
        Value::Null => String::new(),
        Value::Object(fields) => fields
            .iter()
            .filter(|(name, _)| !fixed.contains(name))
            .map(|(name, value)| lines(name, value))
            .collect(),
        Value::Array(items) => items.iter().map(nameless).collect(),
        value => nameless(value),
    }
}

#[cfg(test)]
mod tests {

    use holdover_engine::net::{TcpListener, TcpStream};
    use proptest::collection::vec;
    use proptest::strategy::Strategy;

    use super::*;
    use crate::shrink::Effort;
    use crate::sweep::Sweep;
    use crate::world::since_start;

    /// A system with one client per workload entry.
    struct Shop;

    impl System for Shop {
        type Work = Vec<u64>;

        fn name(&self) -> String {
            "shop".into()
        }

        fn work(&self) -> impl Strategy<Value = Vec<u64>> {
            vec(0..9_u64, 1..5)
        }

        fn build(&self, world: &mut World, work: &Vec<u64>) {
            world.host("till", || async {
                let listener = TcpListener::bind("0.0.0.0:80").await.unwrap();
                while listener.accept().await.is_ok() {}
            });
            for buyer in 0..work.len() {
                world.client(&format!("buyer-{buyer}"), || async {
                    while TcpStream::connect("till:80").await.is_err() {}
                    holdover_engine::ensure!(
                        "quick",
                        since_start() < Some(Duration::from_millis(300)),
                        ""
                    );
                });
            }
        }
    }

    #[test]
    fn the_hosts_may_depend_on_the_workload() {
        let outcome = Sweep::new(Shop).runs(300).run();
        let examples = outcome.examples(Some(Effort::runs(200)), &mut |_| ());
        assert!(!examples.is_empty(), "no partition delayed a client");
        assert!(examples.iter().all(|example| example.shown.saved.plan.faults.len() == 1));
    }

    #[test]
    fn a_plan_of_another_system_is_rejected() {
        let shop = |name: &str| crate::system(name, |world| world.client("buyer", || async {}));
        let [bakery, butcher] = ["bakery", "butcher"].map(|name| AnySystem::from(shop(name)));
        let plan = crate::search::quiet(bakery.simplest());
        let saved = crate::sweep::save(&bakery, &plan, None, [0; 32]);
        assert!(bakery.is_of("monday.toml", &saved).is_ok());
        assert!(butcher.is_of("monday.toml", &saved).is_err());
    }
}
