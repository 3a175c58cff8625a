//! Type-erased systems, so that search, shrinking and reports need no type parameter.

mod admission;
mod caches;
mod description;
mod erased;
pub(crate) mod isolation;
mod run_settings;

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use serde_json::Value;

use super::{Environment, System, private_values};
use crate::database::Database;
use crate::evidence::Secrets;
use crate::interface::Interface;
use crate::plan::{Misfit, Plan, PlanError};
use crate::random::{Seed, choose};
use crate::row::Row;
use crate::rule::{KnownFailure, Rules};
use crate::situation::Situation;
use crate::stand_in::StandIn;
use crate::world::{World, WorldConfig};
use caches::Caches;
use erased::Erased;
use isolation::Isolation;
use run_settings::RunSettings;

/// The field of a system file's workload that names its test.
pub(super) const TEST: &str = "test";

/// A type-erased [`System`] whose workload is a JSON value. Create one with `into()`.
#[derive(Clone)]
pub struct AnySystem {
    erased: Arc<dyn Erased>,
    /// The values that hosts can take from the test's process. A system file adds its own.
    private_values: Secrets,
    pub(crate) isolation: Isolation,
    /// Whether each run has the boot seed of its seed. A system file's plans name theirs instead.
    shares_boots: bool,
    pub(crate) settings: RunSettings,
    pub(crate) caches: Caches,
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

impl<S: System> From<S> for AnySystem {
    fn from(system: S) -> Self {
        let private_values = match Erased::interface(&system) {
            Interface::Rust => private_values::of_test(),
            Interface::SystemFile => Secrets::default(),
        };
        Self {
            erased: Arc::new(system),
            private_values,
            isolation: Isolation::None,
            shares_boots: false,
            settings: RunSettings::default(),
            caches: Caches::default(),
        }
    }
}

impl AnySystem {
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
        let tests = self.caches.accepted_tests.get();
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
        self.with_test(work, self.caches.accepted_tests.get().and_then(|tests| tests.first()))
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
            caches: self.caches.without_verdicts(),
            ..self.clone()
        }
    }

    /// See [`System::safeguards`].
    pub fn safeguards(&self) -> Vec<Safeguard> {
        let mut safeguards = self.erased.safeguards();
        for safeguard in &mut safeguards {
            if self.isolation == Isolation::All {
                safeguard.system.isolation = Isolation::All;
            }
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

    /// Adds the hosts for a plan to `world` and returns the rules to check.
    pub(crate) fn build(&self, world: &mut World, plan: &Plan) -> Result<Rules, PlanError> {
        self.isolated_as(plan).isolation.apply(world);
        let rules = self.erased.build(world, &plan.work);
        world.add_secrets(&self.private_values);
        self.applicable(rules)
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
}

impl fmt::Debug for AnySystem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "system `{}`", self.name())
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
