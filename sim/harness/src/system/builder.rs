//! Systems defined by a closure.

use std::fmt::Debug;
use std::sync::Arc;
use std::time::Duration;

use proptest::strategy::{Just, Strategy};
use serde::de::DeserializeOwned;

use super::{Environment, Safeguard, System, isolation};
use crate::database::Database;
use crate::rule::{KnownFailure, Rules};
use crate::situation::Situation;
use crate::stand_in::StandIn;
use crate::world::World;

/// Defines a system. `build` is called for each run to add hosts and clients to a new world.
///
/// ```
/// let shop = holdover::system("shop", |world| {
///     world.host("till", || async {});
///     world.client("buyer", || async { holdover::ensure!("cheap", 5 < 3, "it costs 5") });
/// });
/// let failure = shop.sweep().runs(1).first_failure().unwrap();
/// assert_eq!(failure.finding.class(), "cheap");
/// ```
pub fn system(name: &str, build: impl Fn(&mut World) + Send + Sync + 'static) -> SystemBuilder {
    SystemBuilder {
        name: name.into(),
        preparations: Vec::new(),
        choose_isolation: |_| (),
        build: Arc::new(build),
        rules: Vec::new(),
        stand_ins: Vec::new(),
        databases: Vec::new(),
        known_failures: Vec::new(),
        situations: Vec::new(),
        safeguards: Vec::new(),
        environment: Environment::default(),
        settles_within: None,
        has_background_jobs: None,
        destinations: Vec::new(),
        has_core_faults: true,
        looks_ahead: None,
    }
}

type Build = Arc<dyn Fn(&mut World) + Send + Sync>;
type MakeRules = Arc<dyn Fn() -> Rules + Send + Sync>;

/// A system under test, with methods that add rules and settings to it.
///
/// Create it with [`system`], and test it with [`sweep`](Self::sweep). `Closure` is another name for this type.
#[derive(Clone)]
pub struct SystemBuilder {
    name: String,
    preparations: Vec<fn(&mut World)>,
    choose_isolation: fn(&mut World),
    build: Build,
    rules: Vec<MakeRules>,
    stand_ins: Vec<StandIn>,
    databases: Vec<Database>,
    known_failures: Vec<KnownFailure>,
    situations: Vec<Situation>,
    safeguards: Vec<(String, Build)>,
    environment: Environment,
    settles_within: Option<Duration>,
    has_background_jobs: Option<bool>,
    destinations: Vec<String>,
    has_core_faults: bool,
    looks_ahead: Option<bool>,
}

impl SystemBuilder {
    /// Adds a rule. The closure is called for each run, so every run starts with fresh state.
    ///
    /// ```
    /// # use holdover::rule::{Rule, holds};
    /// # #[derive(Debug, serde::Serialize)] struct Paid;
    /// let shop = holdover::system("shop", |world| {
    ///     world.client("buyer", || async { (0..2).for_each(|_| holdover::emit(Paid)) });
    /// });
    /// let shop = shop.rule(|| {
    ///     Rule::new("paid-once", "No buyer pays twice.", 0).on(|paid, _: &Paid| {
    ///         *paid += 1;
    ///         holds(*paid == 1, || "paid again".into())
    ///     })
    /// });
    /// assert_eq!(shop.sweep().runs(1).first_failure().unwrap().finding.explanation(), "paid again");
    /// ```
    #[must_use]
    pub fn rule<R: Into<Rules>>(mut self, rule: impl Fn() -> R + Send + Sync + 'static) -> Self {
        self.rules.push(Arc::new(move || rule().into()));
        self
    }

    /// Checks that the system [conforms](crate::rule::Conformance) to a design file, so that a model check of the
    /// file says something about the code.
    ///
    /// If the file does not exist, a sweep writes the design that it observes to `FILE.new`, and fails.
    ///
    /// # Panics
    ///
    /// Panics if the file exists and cannot be [loaded](crate::rule::Conformance::load).
    #[cfg(feature = "model")]
    #[must_use]
    #[track_caller]
    pub fn conforms_to(self, design_file: impl AsRef<std::path::Path>) -> Self {
        let file = design_file.as_ref().to_owned();
        match crate::rule::Conformance::load(&file) {
            Ok(conformance) => self.rule(move || conformance.clone()),
            Err(error) if error.kind() == std::io::ErrorKind::NotFound => {
                self.rule(move || Rules::custom(crate::rule::MissingDesign(file.clone())))
            }
            Err(error) => panic!("conforms_to: {error}"),
        }
    }

    /// Runs each host in a process of its own, which is fresh after each restart.
    ///
    /// Statics, global initialization, thread pools, signals and `exit` then behave as in production,
    /// and unmodified code needs no `holdover-unchanged`. Each host gets a copy of the values that its
    /// closure captures, so **an `Arc<Mutex<_>>` is not shared** with other hosts or with the test.
    /// Report results as [events](Self::event) instead.
    ///
    /// This needs x86-64 or aarch64 Linux with glibc. Elsewhere, running the system panics.
    #[must_use]
    pub fn isolated(mut self) -> Self {
        self.choose_isolation = isolation::isolate;
        self
    }

    /// Keeps all Rust hosts in the test's process, also after [`isolated`](Self::isolated). See
    /// [`World::without_isolation`].
    #[must_use]
    pub fn without_isolation(mut self) -> Self {
        self.choose_isolation = World::without_isolation;
        self
    }

    /// Registers an event type that rules or situations read from isolated hosts. See [`World::event`].
    #[must_use]
    pub fn event<E: DeserializeOwned + Debug + Send + Sync + 'static>(mut self) -> Self {
        self.preparations.push(World::event::<E>);
        self
    }

    /// Adds a [stand-in](crate::stand_in) for an outside API, with its rules.
    #[must_use]
    pub fn stand_in(mut self, stand_in: StandIn) -> Self {
        self.stand_ins.push(stand_in);
        self
    }

    /// Compares the rows of a [database](crate::database) with those of fault-free runs.
    ///
    /// The presets `Postgres`, `MySql` and `Redis` are compared anyway. Name one here only to change its settings, or
    /// to leave it out with `Database::postgres("db").ignore("*")`.
    #[must_use]
    pub fn database(mut self, database: Database) -> Self {
        self.databases.push(database);
        self
    }

    /// Names a host that your workers write to, or the role of several, such as `store` for `store-1`.
    ///
    /// The writes that it accepts are then the effects at which a sweep injects its first faults, the takeover
    /// included. A replaced worker that changes anything there breaks `no-stale-effect`.
    #[must_use]
    pub fn destination(mut self, host: &str) -> Self {
        self.destinations.push(host.into());
        self
    }

    /// Omits the core faults, with which a sweep otherwise starts if it can decode the traffic. A system with programs
    /// always has them.
    #[must_use]
    pub fn without_core_faults(self) -> Self {
        Self { has_core_faults: false, ..self }
    }

    /// Lets each passing run with faults skip through a further day, to find late retries. A system with a program,
    /// a stand-in, a store or read-back does so by default.
    #[must_use]
    pub fn look_ahead(self) -> Self {
        Self { looks_ahead: Some(true), ..self }
    }

    /// Turns [`look_ahead`](Self::look_ahead) off. Work that only a late retry would finish then fails.
    #[must_use]
    pub fn without_look_ahead(self) -> Self {
        Self { looks_ahead: Some(false), ..self }
    }

    /// Adds a coverage goal.
    #[must_use]
    pub fn situation(mut self, situation: Situation) -> Self {
        self.situations.push(situation);
        self
    }

    /// Accepts a failure. Reports list it, but it does not fail a run.
    #[must_use]
    pub fn known_failure(mut self, known: KnownFailure) -> Self {
        self.known_failures.push(known);
        self
    }

    /// Adds a variant whose hosts have one more safeguard. A failure report replays the plan on the
    /// variant and names it if it passes.
    #[must_use]
    pub fn safeguard(
        mut self,
        name: &str,
        build: impl Fn(&mut World) + Send + Sync + 'static,
    ) -> Self {
        self.safeguards.push((name.into(), Arc::new(build)));
        self
    }

    /// Sets the fault model.
    #[must_use]
    pub fn environment(self, environment: Environment) -> Self {
        Self { environment, ..self }
    }

    /// Sets the simulated time that clients have to finish after all faults have healed. The
    /// default is 60 seconds, or at least five minutes if a host is a program.
    #[must_use]
    pub fn settles_within(self, settles_within: Duration) -> Self {
        Self { settles_within: Some(settles_within), ..self }
    }

    /// Says that the work continues after the clients have finished. See [`System::has_background_jobs`].
    #[must_use]
    pub fn background_jobs(self) -> Self {
        Self { has_background_jobs: Some(true), ..self }
    }

    /// Says that what servers write after the clients have finished, such as a heartbeat, is no work. Faults still
    /// outlast a client that is a program, and reach a stand-in's webhooks.
    #[must_use]
    pub fn without_background_jobs(self) -> Self {
        Self { has_background_jobs: Some(false), ..self }
    }
}

impl System for SystemBuilder {
    type Work = ();

    fn name(&self) -> String {
        self.name.clone()
    }

    fn work(&self) -> impl Strategy<Value = ()> {
        Just(())
    }

    fn build(&self, world: &mut World, (): &()) {
        (self.choose_isolation)(world);
        for prepare in &self.preparations {
            prepare(world);
        }
        (self.build)(world);
    }

    fn rules(&self, (): &()) -> Rules {
        self.rules.iter().fold(Rules::none(), |rules, make| rules.with(make()))
    }

    fn databases(&self, (): &()) -> Vec<Database> {
        self.databases.clone()
    }

    fn stand_ins(&self) -> Vec<StandIn> {
        self.stand_ins.clone()
    }

    fn destinations(&self) -> Vec<String> {
        self.destinations.clone()
    }

    fn has_core_faults(&self) -> bool {
        self.has_core_faults
    }

    fn looks_ahead(&self) -> Option<bool> {
        self.looks_ahead
    }

    fn known_failures(&self) -> Vec<KnownFailure> {
        self.known_failures.clone()
    }

    fn situations(&self) -> Vec<Situation> {
        self.situations.clone()
    }

    fn safeguards(&self) -> Vec<Safeguard> {
        let with = |(name, build): &(String, Build)| {
            let (build, safeguards) = (Arc::clone(build), Vec::new());
            Safeguard::new(name, Self { build, safeguards, ..self.clone() })
        };
        self.safeguards.iter().map(with).collect()
    }

    fn environment(&self) -> Environment {
        self.environment.clone()
    }

    fn settles_within(&self) -> Duration {
        self.settles_within.unwrap_or(super::SETTLES_WITHIN)
    }

    fn has_background_jobs(&self, (): &()) -> bool {
        self.has_background_jobs == Some(true)
    }

    fn detects_background_jobs(&self) -> bool {
        self.has_background_jobs.is_none()
    }

    fn has_settle_timeout(&self) -> bool {
        self.settles_within.is_some()
    }
}

#[cfg(test)]
mod tests {

    use crate::random::Seed;
    use crate::report::explanation;
    use crate::sweep::Shown;

    #[test]
    fn a_safeguard_that_helps_is_named() {
        let world_with = |is_locked: bool| {
            move |world: &mut crate::world::World| {
                world.client("thief", move || async move {
                    holdover_engine::ensure!("safe", is_locked, "");
                });
            }
        };
        let shop = crate::system("shop", world_with(false)).safeguard("a lock", world_with(true));
        let sweep = shop.sweep();
        let sentences = explanation::of(&sweep.system, &Shown::of_seed(&sweep, Seed(0)));
        assert_eq!(sentences.last().unwrap(), "With a lock the same run holds.");
    }
}
