//! A system whose type is not known any more: what searches, shrinks and reports has one form only.

use std::fmt;
use std::fmt::Write as _;
use std::sync::Arc;
use std::time::Duration;

use serde::Deserialize as _;
use serde_json::Value;

use super::{Environment, Safeguard, System, probe};
use crate::fault::{Microseconds, PlannedFault};
use crate::plan::{DAY_US, Misfit, Plan, PlanError, SavedPlan, as_data, misfit};
use crate::random::Seed;
use crate::row::Row;
use crate::rule::Rules;
use crate::situation::Situation;
use crate::world::{LinkProfile, World, WorldConfig};

/// Any [`System`], with its work as plain data.
///
/// ```
/// use holdover::system::AnySystem;
///
/// # let shop = |name: &str| holdover::system(name, |world| world.client("buyer", || async {}));
/// // Systems of any types in one list, as a command line needs them.
/// let systems: [AnySystem; 2] = [shop("bakery").into(), shop("butcher").into()];
/// let asked = systems.iter().find(|one| one.name() == "butcher");
/// assert!(asked.is_some());
/// ```
#[derive(Clone)]
pub struct AnySystem(Arc<dyn Erased>);

/// What is asked of a system, with its work as plain data.
trait Erased: Send + Sync {
    fn name(&self) -> String;
    fn draw(&self, seed: Seed) -> Result<Value, String>;
    fn simplest(&self) -> Result<Value, String>;
    fn admit(&self, work: &Value) -> Result<(), Misfit>;
    fn build(&self, world: &mut World, work: &Value) -> Result<Rules, Misfit>;
    fn variants(&self, work: &Value, pointer: &str) -> &'static [&'static str];
    fn tell(&self, work: &Value) -> Option<String>;
    fn fixed(&self) -> Vec<String>;
    fn situations(&self) -> Vec<Situation>;
    fn environment(&self) -> Environment;
    fn acceptance(&self) -> Vec<Row>;
    fn settles_within(&self) -> Duration;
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

    fn admit(&self, work: &Value) -> Result<(), Misfit> {
        Ok(System::admit(self, &misfit::read(work)?)?)
    }

    fn build(&self, world: &mut World, work: &Value) -> Result<Rules, Misfit> {
        let work = misfit::read(work)?;
        System::admit(self, &work)?;
        System::build(self, world, &work);
        Ok(System::rules(self, &work))
    }

    fn variants(&self, work: &Value, pointer: &str) -> &'static [&'static str] {
        probe::variants::<S::Work>(work, pointer)
    }

    fn tell(&self, work: &Value) -> Option<String> {
        System::tell(self, &S::Work::deserialize(work).ok()?)
    }

    fn fixed(&self) -> Vec<String> {
        System::fixed(self).iter().map(|field| (*field).to_owned()).collect()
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

    fn about(&self) -> Option<String> {
        System::about(self)
    }

    fn rules(&self, work: &Value) -> Result<Rules, Misfit> {
        let work = misfit::read(work)?;
        Ok(System::rules(self, &work))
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

impl<S: System> From<S> for AnySystem {
    fn from(system: S) -> Self {
        Self(Arc::new(system))
    }
}

impl AnySystem {
    /// What it is called.
    ///
    /// ```
    /// # use holdover::system::AnySystem;
    /// let shop = AnySystem::from(holdover::system("shop", |world| world.client("buyer", || async {})));
    /// assert_eq!(shop.name(), "shop");
    /// ```
    pub fn name(&self) -> String {
        self.0.name()
    }

    /// The work of a seed.
    ///
    /// ```
    /// # use holdover::{prelude::*, system::AnySystem};
    /// # struct Shop;
    /// # impl System for Shop {
    /// #     type Work = u32;
    /// #     fn name(&self) -> String { "shop".into() }
    /// #     fn work(&self) -> impl Strategy<Value = u32> { 1..1_000_000_u32 }
    /// #     fn build(&self, world: &mut World, _: &u32) { world.client("buyer", || async {}); }
    /// # }
    /// // `Shop` is asked for 1 to 1 000 000 loaves.
    /// let shop = AnySystem::from(Shop);
    /// assert!(shop.draw(Seed(3)).as_u64().is_some_and(|loaves| loaves > 0));
    /// assert_ne!(shop.draw(Seed(3)), shop.draw(Seed(4)));
    /// ```
    ///
    /// # Panics
    ///
    /// When nothing can be drawn, or what is drawn is not plain data.
    pub fn draw(&self, seed: Seed) -> Value {
        self.0.draw(seed).unwrap_or_else(|problem| panic!("`{}`: {problem}", self.name()))
    }

    /// The simplest work that can be drawn.
    ///
    /// ```
    /// # use holdover::{prelude::*, system::AnySystem};
    /// # struct Shop;
    /// # impl System for Shop {
    /// #     type Work = u32;
    /// #     fn name(&self) -> String { "shop".into() }
    /// #     fn work(&self) -> impl Strategy<Value = u32> { 1..1_000_000_u32 }
    /// #     fn build(&self, world: &mut World, _: &u32) { world.client("buyer", || async {}); }
    /// # }
    /// // `Shop` is asked for 1 to 1 000 000 loaves.
    /// assert_eq!(AnySystem::from(Shop).simplest(), 1);
    /// ```
    ///
    /// # Panics
    ///
    /// When nothing can be drawn, or what is drawn is not plain data.
    pub fn simplest(&self) -> Value {
        self.0.simplest().unwrap_or_else(|problem| panic!("`{}`: {problem}", self.name()))
    }

    /// What the environment is promised to do and not to do.
    ///
    /// ```
    /// # use holdover::system::{AnySystem, Environment};
    /// # let shop = holdover::system("shop", |world| world.client("buyer", || async {}));
    /// let shop = AnySystem::from(shop.environment(Environment::default().never_crashes("till")));
    /// assert!(shop.environment().to_string().contains("till never crashes"));
    /// ```
    pub fn environment(&self) -> Environment {
        self.0.environment()
    }

    /// Its situations.
    ///
    /// ```
    /// # use holdover::{situation, system::AnySystem, world::Sight};
    /// # let shop = holdover::system("shop", |world| world.client("buyer", || async {}));
    /// let down = situation!("till-down", "The till crashes.", Sight::Down { host: "till", .. });
    /// let shop = AnySystem::from(shop.situation(down));
    /// assert_eq!(shop.situations()[0].name(), "till-down");
    /// ```
    pub fn situations(&self) -> Vec<Situation> {
        self.0.situations()
    }

    /// The rows of its acceptance table.
    ///
    /// ```
    /// # use holdover::system::AnySystem;
    /// # let shop = holdover::system("shop", |world| world.client("buyer", || async {}));
    /// // A closure has none: rows are for who implements `System`.
    /// assert!(AnySystem::from(shop).acceptance().is_empty());
    /// ```
    pub fn acceptance(&self) -> Vec<Row> {
        self.0.acceptance()
    }

    /// What a review wants to know about it beside its acceptance table.
    ///
    /// ```
    /// # use holdover::{prelude::*, system::AnySystem};
    /// # struct Shop;
    /// impl System for Shop {
    ///     fn about(&self) -> Option<String> {
    ///         Some("## Opening hours\n\nNone on Sundays.\n".into())
    ///     }
    /// #   type Work = ();
    /// #   fn name(&self) -> String { "shop".into() }
    /// #   fn work(&self) -> impl Strategy<Value = ()> { Just(()) }
    /// #   fn build(&self, world: &mut World, _: &()) { world.client("buyer", || async {}); }
    ///     // ..
    /// }
    /// assert!(AnySystem::from(Shop).about().unwrap().starts_with("## Opening hours"));
    /// ```
    pub fn about(&self) -> Option<String> {
        self.0.about()
    }

    /// What a run with this work is held against, beside what [always](crate::run::Finding::always_demanded)
    /// has to hold.
    ///
    /// ```
    /// # use holdover::{rule::Rule, system::AnySystem};
    /// # let shop = holdover::system("shop", |world| world.client("buyer", || async {}));
    /// let shop = AnySystem::from(shop.rule(|| Rule::new("cheap", "Nothing costs more than 2.00.", ())));
    /// assert_eq!(shop.rules(&shop.simplest())?.demands()[0].name, "cheap");
    /// # Ok::<(), holdover::plan::PlanError>(())
    /// ```
    ///
    /// # Errors
    ///
    /// When it is no work of this system.
    pub fn rules(&self, work: &Value) -> Result<Rules, PlanError> {
        self.0.rules(work).map_err(|problem| self.not_its_work(problem))
    }

    /// The same system with one more safeguard each.
    ///
    /// ```
    /// # use holdover::system::AnySystem;
    /// # use holdover::world::World;
    /// # fn open(world: &mut World) { world.client("buyer", || async {}) }
    /// # fn locked(world: &mut World) { world.client("buyer", || async {}) }
    /// let shop = AnySystem::from(holdover::system("shop", open).safeguard("a lock on the till", locked));
    /// assert_eq!(shop.safeguards()[0].name, "a lock on the till");
    /// ```
    pub fn safeguards(&self) -> Vec<Safeguard> {
        self.0.safeguards()
    }

    /// Within which simulated time everything has to be settled once it has healed.
    ///
    /// ```
    /// # use std::time::Duration;
    /// # use holdover::system::AnySystem;
    /// # let shop = holdover::system("shop", |world| world.client("buyer", || async {}));
    /// assert_eq!(AnySystem::from(shop).settles_within(), Duration::from_secs(60), "if nobody says");
    /// ```
    pub fn settles_within(&self) -> Duration {
        self.0.settles_within()
    }

    /// Looks for what keeps a plan from being run. Hosts in faults are looked for when it is run.
    ///
    /// ```
    /// # use holdover::fault::{Fault, PlannedFault, Trigger};
    /// # use holdover::system::{AnySystem, Environment};
    /// # let shop = holdover::system("shop", |world| world.client("buyer", || async {}));
    /// let shop = AnySystem::from(shop.environment(Environment::default().never_crashes("till")));
    /// let mut plan = holdover::search::quiet(shop.simplest());
    /// assert!(shop.admits(&plan).is_ok());
    ///
    /// let fault = Fault::Crash { host: "till".into(), restart_after_us: 1_000 };
    /// plan.faults.push(PlannedFault { trigger: Trigger::At { at_us: 0 }, fault });
    /// let error = shop.admits(&plan).unwrap_err();
    /// assert_eq!(error.to_string(), "crash till, restart after 1 ms: till never crashes");
    /// ```
    ///
    /// # Errors
    ///
    /// When its work is not one of this system, when it breaks a promise, when the latencies are the
    /// wrong way round, or when a time is longer than a day.
    pub fn admits(&self, plan: &Plan) -> Result<(), PlanError> {
        self.admits_all_but_work(plan)?;
        self.0.admit(&plan.work).map_err(|problem| self.not_its_work(problem))
    }

    /// Looks at the network and the faults of a plan. Its work is looked at when its hosts are built.
    pub(crate) fn admits_all_but_work(&self, plan: &Plan) -> Result<(), PlanError> {
        let LinkProfile { latency_us_min, latency_us_max } = plan.link;
        if latency_us_min > latency_us_max {
            return Err(PlanError::Latency { latency_us_min, latency_us_max });
        }
        let times = [("heal_at_us", plan.heal_at_us), ("link.latency_us_max", latency_us_max)];
        if let Some((field, us)) = times.into_iter().find(|(_, us)| *us > DAY_US) {
            return Err(PlanError::TooLong { field, us });
        }
        self.environment()
            .admits(&plan.faults)
            .map_err(|(fault, promise)| PlanError::Promised { fault, promise })
    }

    /// Whether a saved plan is one of this system.
    ///
    /// ```
    /// # use holdover::system::AnySystem;
    /// # let shop = |name: &str| holdover::system(name, |world| world.client("buyer", || async {}));
    /// let [bakery, butcher] = ["bakery", "butcher"].map(|name| AnySystem::from(shop(name)));
    /// let plan = holdover::search::quiet(bakery.simplest());
    /// let saved = holdover::sweep::save(&bakery, &plan, None, [0; 32]);
    /// assert!(bakery.is_of("monday.toml", &saved).is_ok());
    /// assert!(butcher.is_of("monday.toml", &saved).is_err());
    /// ```
    ///
    /// # Errors
    ///
    /// When it is one of another. `file` is only used in errors.
    pub fn is_of(&self, file: &str, saved: &SavedPlan) -> Result<(), PlanError> {
        if saved.system == self.name() {
            return Ok(());
        }
        let (file, saved, asked) = (file.to_owned(), saved.system.clone(), self.name());
        Err(PlanError::OtherSystem { file, saved, asked })
    }

    /// Puts its hosts into a world that is to run a plan; gives what the run is held against.
    pub(crate) fn build(&self, world: &mut World, plan: &Plan) -> Result<Rules, PlanError> {
        self.0.build(world, &plan.work).map_err(|problem| self.not_its_work(problem))
    }

    /// Takes out what would strike a host that is not there for this work: a system may have as many
    /// clients as its work says.
    pub(crate) fn spare_the_absent(&self, plan: &mut Plan) {
        if let Ok(world) = self.rehearse(plan) {
            plan.faults.retain(|planned| {
                world.knows_hosts_of(planned).is_ok()
                    && self.leaves_another(planned, &world).is_ok()
            });
        }
    }

    /// Whether somebody is left who can do the work of a host that a fault takes away.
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

    /// The world of a plan before anything happens or goes wrong in it.
    ///
    /// # Errors
    ///
    /// When the work is not [admitted](Self::admits), or leaves nobody who asks for anything.
    pub(crate) fn rehearse(&self, plan: &Plan) -> Result<World, PlanError> {
        let mut world = World::new(plan.seed, WorldConfig::default());
        let rules = self.build(&mut world, plan)?;
        self.is_asked(&world, &rules)?;
        Ok(world)
    }

    /// Whether anybody asks anything of it in this world.
    pub(crate) fn is_asked(&self, world: &World, rules: &Rules) -> Result<(), PlanError> {
        if world.busy_clients().is_empty() && !rules.know_the_end() {
            return Err(PlanError::NoClient { system: self.name() });
        }
        Ok(())
    }

    fn not_its_work(&self, problem: Misfit) -> PlanError {
        PlanError::Work { system: self.name(), problem }
    }

    /// The variants that could stand at a place of a work.
    pub(crate) fn variants(&self, work: &Value, pointer: &str) -> &'static [&'static str] {
        self.0.variants(work, pointer)
    }

    /// The fields of a work that are never made simpler.
    pub(crate) fn fixed(&self) -> Vec<String> {
        self.0.fixed()
    }

    /// Brings a work up to date that was saved once. What is none of this system stays as it is, and is
    /// refused when it is run.
    pub(crate) fn renew(&self, work: &mut Value) {
        self.0.renew(work);
    }

    /// A plan in a few lines, for reports and for the head of its file.
    ///
    /// ```
    /// # use holdover::system::AnySystem;
    /// # let shop = AnySystem::from(holdover::system("shop", |world| world.client("buyer", || async {})));
    /// let plan = holdover::search::quiet(shop.simplest());
    /// assert!(shop.tell(&plan).ends_with("no faults\n"));
    /// ```
    pub fn tell(&self, plan: &Plan) -> String {
        let Plan { heal_at_us, order, link, work, faults, .. } = plan;
        let (min, max) = (link.latency_us_min, link.latency_us_max);
        let mut told = format!("network: {}", Microseconds(min));
        if min != max {
            let _ = write!(told, " to {}", Microseconds(max));
        }
        if !order.is_uniform() {
            let _ = write!(told, ", {order}");
        }
        let _ = writeln!(told, "; everything heals at {}", Microseconds(*heal_at_us));
        let work = self.0.tell(work).unwrap_or_else(|| by_fields(work, &self.fixed()));
        told.push_str(&work);
        if !work.is_empty() && !work.ends_with('\n') {
            told.push('\n');
        }
        for planned in faults {
            let _ = writeln!(told, "fault: {}: {}", planned.trigger, planned.fault);
        }
        if faults.is_empty() {
            told.push_str("no faults\n");
        }
        if let Some(gone) = faults.iter().find_map(|planned| planned.fault.takes_away()) {
            let _ = writeln!(told, "{gone} never comes back: all has to settle without it");
        }
        told
    }
}

impl fmt::Debug for AnySystem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "system `{}`", self.name())
    }
}

/// A work by its fields: a line each, and one for each entry of a list.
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
    use std::time::Duration;

    use proptest::collection::vec;
    use proptest::strategy::Strategy;

    use crate::shrink::Effort;
    use crate::sweep::Sweep;
    use crate::system::System;
    use crate::world::{World, since_start};
    use holdover_engine::net::{TcpListener, TcpStream};

    /// As many buyers as there are entries in its work.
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
    fn who_is_there_may_depend_on_the_work() {
        let outcome = Sweep::new(Shop).runs(300).run();
        let examples = outcome.examples(Some(Effort::runs(200)), &mut |_| ());
        assert!(!examples.is_empty(), "no partition made anybody wait");
        assert!(examples.iter().all(|example| example.shown.saved.plan.faults.len() == 1));
    }
}
