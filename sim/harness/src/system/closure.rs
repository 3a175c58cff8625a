//! A system that is a closure: hosts, clients, and whatever else is said about them in a line.

use std::sync::Arc;
use std::time::Duration;

use proptest::strategy::{Just, Strategy};

use super::{Environment, Safeguard, System};
use crate::rule::Rules;
use crate::situation::Situation;
use crate::world::World;

/// A system whose hosts and clients `build` adds to the world of each run. See the
/// [module](super).
///
/// ```
/// let shop = holdover::system("shop", |world| {
///     world.host("till", || async {});
///     world.client("buyer", || async { holdover::ensure!("cheap", 5 < 3, "it costs 5") });
/// });
/// let failure = shop.sweep().runs(1).first_failure().unwrap();
/// assert_eq!(failure.finding.class(), "cheap");
/// ```
pub fn system(name: &str, build: impl Fn(&mut World) + Send + Sync + 'static) -> Closure {
    Closure {
        name: name.into(),
        build: Arc::new(build),
        rules: Vec::new(),
        situations: Vec::new(),
        safeguards: Vec::new(),
        environment: Environment::default(),
        settles_within: super::SETTLES_WITHIN,
    }
}

type Build = Arc<dyn Fn(&mut World) + Send + Sync>;
type MakeRules = Arc<dyn Fn() -> Rules + Send + Sync>;

/// What [`system`] gives.
///
/// ```
/// use holdover::system::{Closure, Environment};
///
/// // What several tests have in common is a function.
/// fn shop() -> Closure {
///     holdover::system("shop", |world| world.client("buyer", || async {}))
/// }
/// let careful = shop().environment(Environment::default().never_crashes("till"));
/// assert!(careful.sweep().runs(5).run().holds());
/// ```
#[derive(Clone)]
pub struct Closure {
    name: String,
    build: Build,
    rules: Vec<MakeRules>,
    situations: Vec<Situation>,
    safeguards: Vec<(String, Build)>,
    environment: Environment,
    settles_within: Duration,
}

impl Closure {
    /// One thing more that has to hold: the closure makes the rule for each run.
    ///
    /// ```
    /// # use holdover::rule::{Rule, holds};
    /// # #[derive(Debug, serde::Serialize)] struct Paid;
    /// let shop = holdover::system("shop", |world| {
    ///     world.client("buyer", || async { (0..2).for_each(|_| holdover::emit(Paid)) });
    /// });
    /// let shop = shop.rule(|| {
    ///     Rule::new("paid-once", "Nobody pays twice.", 0).on(|paid, _: &Paid| {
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

    /// One more moment that is worth reaching.
    ///
    /// ```
    /// use holdover::{situation, world::Sight};
    ///
    /// # let shop = holdover::system("shop", |world| {
    /// #     world.client("buyer", || async { holdover::point("at-the-till").await });
    /// # });
    /// let comes = situation!("comes", "A buyer comes.", Sight::Point { name: "at-the-till", .. });
    /// let outcome = shop.situation(comes).sweep().runs(5).run();
    /// assert_eq!(outcome.reached("comes"), 5);
    /// ```
    #[must_use]
    pub fn situation(mut self, situation: Situation) -> Self {
        self.situations.push(situation);
        self
    }

    /// What the system would be with one more safeguard: other hosts, and all else the same. Whoever
    /// explains a failure runs its plan on that, too, and says whether it holds there.
    ///
    /// ```
    /// use holdover::{report::explanation, sweep::Shown};
    /// # use holdover::random::Seed;
    ///
    /// # let world_with = |is_locked: bool| move |world: &mut holdover::world::World| {
    /// #     world.client("thief", move || async move { holdover::ensure!("safe", is_locked, "") });
    /// # };
    /// let shop = holdover::system("shop", world_with(false)).safeguard("a lock", world_with(true));
    /// let sweep = shop.sweep();
    /// let told = explanation::of(&sweep.system, &Shown::of_seed(&sweep, Seed(0)));
    /// assert_eq!(told.last().unwrap(), "With a lock the same run holds.");
    /// ```
    #[must_use]
    pub fn safeguard(
        mut self,
        name: &str,
        build: impl Fn(&mut World) + Send + Sync + 'static,
    ) -> Self {
        self.safeguards.push((name.into(), Arc::new(build)));
        self
    }

    /// What the environment is promised to do and not to do.
    ///
    /// ```
    /// use holdover::fault::FaultKind;
    /// use holdover::random::Seed;
    /// use holdover::system::Environment;
    ///
    /// # let shop = holdover::system("shop", |world| {
    /// #     world.host("till", || async {});
    /// #     world.client("buyer", || async {});
    /// # });
    /// let sweep = shop.environment(Environment::default().only([FaultKind::Freeze])).sweep();
    /// let faults = (0..20).flat_map(|seed| sweep.plan(Seed(seed)).faults);
    /// assert!(faults.map(|planned| planned.fault.kind()).all(|kind| kind == FaultKind::Freeze));
    /// ```
    #[must_use]
    pub fn environment(self, environment: Environment) -> Self {
        Self { environment, ..self }
    }

    /// Within which simulated time each client has to end once everything has healed.
    ///
    /// ```
    /// use std::time::Duration;
    ///
    /// let endless = holdover::system("shop", |world| world.client("buyer", std::future::pending::<()>));
    /// let sweep = endless.settles_within(Duration::from_secs(1)).sweep().runs(1);
    /// let finding = sweep.first_failure().unwrap().finding;
    /// assert_eq!(finding.explanation(), "buyer had not ended 1 s after everything had healed");
    /// ```
    #[must_use]
    pub fn settles_within(self, settles_within: Duration) -> Self {
        Self { settles_within, ..self }
    }
}

impl System for Closure {
    type Work = ();

    fn name(&self) -> String {
        self.name.clone()
    }

    fn work(&self) -> impl Strategy<Value = ()> {
        Just(())
    }

    fn build(&self, world: &mut World, (): &()) {
        (self.build)(world);
    }

    fn rules(&self, (): &()) -> Rules {
        self.rules.iter().fold(Rules::none(), |rules, make| rules.with(make()))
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
        self.settles_within
    }
}
