//! What has to hold, as folds over the events of a run.
//!
//! A [`Rule`] has a name, a sentence, and a state of its own. It takes events of the types that it
//! wants to hear of, can be asked once more at the end of a run, and can send somebody to look: when
//! everything has healed, on a host of its own, through the system's own interface.
//!
//! ```
//! use std::collections::BTreeSet;
//!
//! use holdover::rule::{Rule, holds};
//!
//! #[derive(Debug, serde::Serialize)]
//! struct Charged { key: u64 }
//!
//! let rule = Rule::new("charged-once", "No key is charged twice.", BTreeSet::new())
//!     .on(|keys, charged: &Charged| {
//!         holds(keys.insert(charged.key), || format!("{} was charged again", charged.key))
//!     });
//! assert_eq!(rule.name(), "charged-once");
//! ```
//!
//! What holds at one place of the code is said there: [`ensure!`](holdover_engine::ensure). What is there
//! always, and needs no rule: nothing panics, nothing is stuck or hangs, nothing takes steps or memory
//! without end, and everything settles.

mod ground;
mod invariants;

use std::any::type_name;
use std::future::Future;
use std::pin::Pin;

use holdover_events::invariant::Subject;

pub(crate) use ground::fewest;
pub use invariants::Invariants;

use crate::world::Record;

/// What a rule says of something that has to be true: nothing, or what it means that it is not.
///
/// ```
/// use holdover::rule::holds;
///
/// let (paid, price) = (3, 5);
/// let said = holds(paid >= price, || format!("{paid} were paid for {price}"));
/// assert_eq!(said, Err("3 were paid for 5".to_owned()));
/// ```
///
/// # Errors
///
/// When it is not true.
pub fn holds(is_true: bool, otherwise: impl FnOnce() -> String) -> Result<(), String> {
    if is_true { Ok(()) } else { Err(otherwise()) }
}

/// A rule that is broken.
///
/// ```
/// use holdover::rule::Broken;
/// use holdover::run::Finding;
///
/// # let shop = holdover::system("shop", |world| {
/// #     world.client("buyer", || async { holdover::ensure!("cheap", false, "it costs 3") });
/// # });
/// let failure = shop.sweep().first_failure().unwrap();
/// let Finding::Broken(Broken { rule, host, .. }) = failure.finding else { panic!("no rule") };
/// assert_eq!((rule.as_str(), host.as_deref()), ("cheap", Some("buyer")));
/// ```
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Broken {
    /// The name of the rule.
    pub rule: String,
    /// The host that says so, where one does.
    pub host: Option<String>,
    /// What happened, in one sentence.
    pub explanation: String,
    /// What it is about, where events of the vocabulary say so.
    pub subject: Box<Subject>,
}

/// What somebody finds who looks at the system at the end.
pub(crate) type Inspection = Pin<Box<dyn Future<Output = Result<(), String>>>>;

/// What one run is held against.
///
/// ```
/// use holdover::rule::{Rule, Rules, holds};
///
/// # #[derive(Debug, serde::Serialize)] struct Paid { cents: u64 }
/// # let shop = holdover::system("shop", |world| {
/// #     world.client("buyer", || async { holdover::emit(Paid { cents: 300 }) });
/// # });
/// /// What has to hold in any shop.
/// fn of_a_shop() -> Rules {
///     let paid = Rule::new("paid", "Nothing is free.", ());
///     let cheap = Rule::new("cheap", "Nothing costs more than 2.00.", ());
///     Rules::none()
///         .with(paid.on(|(), paid: &Paid| holds(paid.cents > 0, || "it was free".into())))
///         .with(cheap.on(|(), paid: &Paid| holds(paid.cents <= 200, || "it was dear".into())))
/// }
/// let failure = shop.rule(of_a_shop).sweep().first_failure().unwrap();
/// assert_eq!(failure.finding.class(), "cheap");
/// ```
#[derive(Default)]
pub struct Rules(Vec<Box<dyn Judge>>);

/// Follows one run.
pub(crate) trait Judge {
    /// Takes the next event.
    fn sees(&mut self, record: &Record) -> Result<(), Broken>;

    /// Is asked at the end.
    fn ends(&mut self) -> Result<(), Broken> {
        Ok(())
    }

    /// Whether somebody is to look at the end.
    fn wants_inspection(&self) -> bool {
        false
    }

    /// The name of the rule that an inspection is for, and the inspection.
    fn inspection(&mut self) -> Option<(String, Inspection)> {
        None
    }

    /// Whether nothing more is to come, as far as it knows; `None` if it knows nothing of that.
    fn is_settled(&self) -> Option<bool> {
        None
    }

    /// What it wants to hear of, and whether it has.
    fn heard(&self) -> Vec<(String, bool)>;

    /// What it demands.
    fn demands(&self) -> Vec<Demand>;

    /// Whether it can break under this name. If so, it breaks under no other from now on.
    fn can_break(&mut self, rule: &str) -> bool;
}

/// One thing that has to hold, as it is told to people.
///
/// ```
/// use holdover::rule::{Demand, Rule, Rules};
///
/// let rules = Rules::from(Rule::new("cheap", "Nothing costs more than 2.00.", ()));
/// let [Demand { name, meaning }] = &rules.demands()[..] else { panic!("there is one") };
/// assert_eq!((&**name, &**meaning), ("cheap", "Nothing costs more than 2.00."));
/// ```
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Demand {
    /// The name of the rule, in kebab case.
    pub name: String,
    /// What has to be true, in one sentence.
    pub meaning: String,
}

impl Rules {
    /// No rules but those that are always there.
    ///
    /// ```
    /// use holdover::rule::Rules;
    ///
    /// # let shop = holdover::system("shop", |world| {
    /// #     world.client("buyer", || async { assert!(3 > 5, "it costs 3") });
    /// # });
    /// let failure = shop.rule(Rules::none).sweep().first_failure().unwrap();
    /// assert_eq!(failure.finding.class(), "panic", "that nobody panics is always there");
    /// ```
    pub fn none() -> Self {
        Self::default()
    }

    /// One more.
    ///
    /// ```
    /// use holdover::rule::{Rule, Rules};
    ///
    /// # let shop = holdover::system("shop", |world| world.client("buyer", || async {}));
    /// let closed = || Rule::new("closed", "The shop closes.", ()).at_end(|()| Err("it is open".into()));
    /// let failure = shop.rule(move || Rules::none().with(closed())).sweep().first_failure().unwrap();
    /// assert_eq!(failure.finding.class(), "closed");
    /// ```
    #[must_use]
    pub fn with(mut self, rule: impl Into<Self>) -> Self {
        self.0.extend(rule.into().0);
        self
    }

    /// What they demand, in their order.
    ///
    /// ```
    /// use holdover::rule::{Rule, Rules};
    ///
    /// let rule = |name: &str| Rule::new(name, "It is so.", ());
    /// let rules = Rules::none().with(rule("cheap")).with(rule("good"));
    /// assert_eq!(rules.demands().len(), 2);
    /// ```
    pub fn demands(&self) -> Vec<Demand> {
        self.0.iter().flat_map(|judge| judge.demands()).collect()
    }

    pub(crate) fn sees(&mut self, record: &Record) -> Result<(), Broken> {
        self.0.iter_mut().try_for_each(|judge| judge.sees(record))
    }

    pub(crate) fn end(&mut self) -> Result<(), Broken> {
        self.0.iter_mut().try_for_each(|judge| judge.ends())
    }

    pub(crate) fn want_inspection(&self) -> bool {
        self.0.iter().any(|judge| judge.wants_inspection())
    }

    pub(crate) fn inspections(&mut self) -> Vec<(String, Inspection)> {
        self.0.iter_mut().filter_map(|judge| judge.inspection()).collect()
    }

    /// Whether all who know something of that say that nothing more is to come.
    pub(crate) fn are_settled(&self) -> bool {
        self.0.iter().all(|judge| judge.is_settled() != Some(false))
    }

    /// Whether anybody knows when nothing more is to come.
    pub(crate) fn know_the_end(&self) -> bool {
        self.0.iter().any(|judge| judge.is_settled().is_some())
    }

    pub(crate) fn heard(&self) -> Vec<(String, bool)> {
        self.0.iter().flat_map(|judge| judge.heard()).collect()
    }
}

type Step<S> = Box<dyn Fn(&mut S, &Record) -> Option<Result<(), String>>>;
type End<S> = Box<dyn Fn(&mut S) -> Result<(), String>>;
type Goal<S> = Box<dyn Fn(&S) -> Result<(), String>>;
type Look<S> = Box<dyn FnOnce(&mut S) -> Inspection>;

/// One thing that has to hold. See the [module](self).
///
/// ```
/// use holdover::rule::{Rule, holds};
///
/// #[derive(Debug, serde::Serialize)]
/// struct Paid { cents: u64 }
///
/// let shop = holdover::system("shop", |world| {
///     world.client("buyer", || async { holdover::emit(Paid { cents: 300 }) });
/// });
/// let cheap = || {
///     Rule::new("cheap", "Nothing costs more than 2.00.", ())
///         .on(|(), paid: &Paid| holds(paid.cents <= 200, || format!("{} were paid", paid.cents)))
/// };
/// let failure = shop.rule(cheap).sweep().first_failure().unwrap();
/// assert_eq!(failure.finding.explanation(), "300 were paid");
/// ```
pub struct Rule<S> {
    name: String,
    meaning: String,
    state: S,
    /// What it takes events of which type with, and whether there was one.
    steps: Vec<(&'static str, Step<S>, bool)>,
    end: Option<End<S>>,
    goal: Option<Goal<S>>,
    look: Option<Look<S>>,
}

impl<S: 'static> Rule<S> {
    /// A rule with a name in kebab case, the sentence that has to be true, and the state from which
    /// each run begins.
    ///
    /// ```
    /// use holdover::rule::Rule;
    ///
    /// // Each run begins with no money in the till.
    /// let rule = Rule::new("till-is-right", "The till has what was paid.", 0_u64);
    /// assert_eq!(rule.name(), "till-is-right");
    /// ```
    pub fn new(name: &str, meaning: &str, state: S) -> Self {
        let (name, meaning) = (name.to_owned(), meaning.to_owned());
        Self { name, meaning, state, steps: Vec::new(), end: None, goal: None, look: None }
    }

    /// Takes each event of a type. An error is what happened, and breaks the rule.
    ///
    /// ```
    /// # use holdover::rule::{Rule, holds};
    /// # #[derive(Debug, serde::Serialize)] struct Paid { cents: u64 }
    /// # #[derive(Debug, serde::Serialize)] struct Refunded { cents: u64 }
    /// # let shop = holdover::system("shop", |world| {
    /// #     world.client("buyer", || async {
    /// #         holdover::emit(Paid { cents: 300 });
    /// #         holdover::emit(Refunded { cents: 400 });
    /// #     });
    /// # });
    /// let covered = || {
    ///     Rule::new("covered", "Only what was paid is refunded.", 0)
    ///         .on(|till, paid: &Paid| {
    ///             *till += paid.cents;
    ///             Ok(())
    ///         })
    ///         .on(|till, refunded: &Refunded| {
    ///             holds(refunded.cents <= *till, || format!("{} of {till}", refunded.cents))
    ///         })
    /// };
    /// let failure = shop.rule(covered).sweep().first_failure().unwrap();
    /// assert_eq!(failure.finding.explanation(), "400 of 300");
    /// ```
    #[must_use]
    pub fn on<E: 'static>(
        mut self,
        step: impl Fn(&mut S, &E) -> Result<(), String> + 'static,
    ) -> Self {
        let step = move |state: &mut S, record: &Record| {
            record.event.get::<E>().map(|event| step(state, event))
        };
        let name = type_name::<E>().rsplit("::").next().unwrap_or_default();
        self.steps.push((name, Box::new(step), false));
        self
    }

    /// Takes each event of any type, with who emitted it and when.
    ///
    /// ```
    /// # use holdover::rule::{Rule, holds};
    /// # #[derive(Debug, serde::Serialize)] struct Paid { cents: u64 }
    /// # let shop = holdover::system("shop", |world| {
    /// #     world.client("buyer", || async { holdover::emit(Paid { cents: 300 }) });
    /// # });
    /// let quiet = || {
    ///     Rule::new("quiet", "Only the till says anything.", ())
    ///         .on_any(|(), record| holds(&*record.host == "till", || format!("so does {}", record.host)))
    /// };
    /// let failure = shop.rule(quiet).sweep().first_failure().unwrap();
    /// assert_eq!(failure.finding.explanation(), "so does buyer");
    /// ```
    #[must_use]
    pub fn on_any(
        mut self,
        step: impl Fn(&mut S, &Record) -> Result<(), String> + 'static,
    ) -> Self {
        let step = move |state: &mut S, record: &Record| Some(step(state, record));
        self.steps.push(("any event", Box::new(step), false));
        self
    }

    /// Is asked once, when everything has healed and settled.
    ///
    /// ```
    /// # use holdover::rule::{Rule, holds};
    /// # #[derive(Debug, serde::Serialize)] struct Paid { cents: u64 }
    /// # let shop = holdover::system("shop", |world| {
    /// #     world.client("buyer", || async { holdover::emit(Paid { cents: 300 }) });
    /// # });
    /// let all_pay = || {
    ///     Rule::new("all-pay", "Both buyers pay.", 0)
    ///         .on(|buyers, _: &Paid| {
    ///             *buyers += 1;
    ///             Ok(())
    ///         })
    ///         .at_end(|buyers| holds(*buyers == 2, || format!("{buyers} of 2 paid")))
    /// };
    /// let failure = shop.rule(all_pay).sweep().first_failure().unwrap();
    /// assert_eq!(failure.finding.explanation(), "1 of 2 paid");
    /// ```
    #[must_use]
    pub fn at_end(mut self, end: impl Fn(&mut S) -> Result<(), String> + 'static) -> Self {
        self.end = Some(Box::new(end));
        self
    }

    /// Has to be so sooner or later. When everything has healed, a run goes on until it is, at most for as long as
    /// the system may take to [settle](crate::system::System::settles_within).
    ///
    /// ```
    /// # use std::collections::BTreeSet;
    /// # use std::time::Duration;
    /// # use holdover::rule::{Rule, holds};
    /// #[derive(Debug, serde::Serialize)]
    /// enum Parcel { Paid(u32), Sent(u32) }
    ///
    /// # let shop = holdover::system("shop", |world| {
    /// #     world.client("buyer", || async { holdover::emit(Parcel::Paid(1)) });
    /// #     world.host("shop", || async {
    /// #         holdover::time::sleep(Duration::from_secs(20)).await;
    /// #         holdover::emit(Parcel::Sent(1));
    /// #     });
    /// # });
    /// let sent = || {
    ///     Rule::new("sent", "What was paid is sent, sooner or later.", BTreeSet::new())
    ///         .on(|open, parcel: &Parcel| {
    ///             match parcel {
    ///                 Parcel::Paid(number) => open.insert(*number),
    ///                 Parcel::Sent(number) => open.remove(number),
    ///             };
    ///             Ok(())
    ///         })
    ///         .eventually(|open| holds(open.is_empty(), || format!("never sent: {open:?}")))
    /// };
    /// let shop = shop.rule(sent);
    /// assert!(shop.clone().sweep().runs(1).run().holds());
    /// let failure = shop.settles_within(Duration::from_secs(9)).sweep().first_failure().unwrap();
    /// assert_eq!(failure.finding.explanation(), "never sent: {1}");
    /// ```
    #[must_use]
    pub fn eventually(mut self, goal: impl Fn(&S) -> Result<(), String> + 'static) -> Self {
        self.goal = Some(Box::new(goal));
        self
    }

    /// Sends somebody to look, when everything has healed and settled: a host of its own, which no
    /// fault strikes, asks the system through its own interface, and compares that with what events
    /// have told.
    ///
    /// ```
    /// use holdover::net::TcpStream;
    /// use tokio::io::AsyncReadExt;
    /// # use holdover::{net::TcpListener, rule::{Rule, holds}};
    /// # use tokio::io::AsyncWriteExt;
    /// # #[derive(Debug, serde::Serialize)] struct Paid { cents: u64 }
    /// # let shop = holdover::system("shop", |world| {
    /// #     world.host("till", || async {
    /// #         let listener = TcpListener::bind("0.0.0.0:80").await.unwrap();
    /// #         while let Ok((mut stream, _)) = listener.accept().await {
    /// #             let _ = stream.write_u64(0).await;
    /// #         }
    /// #     });
    /// #     world.client("buyer", || async { holdover::emit(Paid { cents: 300 }) });
    /// # });
    ///
    /// let till_is_right = || {
    ///     Rule::new("till-is-right", "The till has what was paid.", 0)
    ///         .on(|sum, paid: &Paid| {
    ///             *sum += paid.cents;
    ///             Ok(())
    ///         })
    ///         .afterwards(|sum| {
    ///             let sum = *sum;
    ///             async move {
    ///                 let mut till = TcpStream::connect("till:80").await.unwrap();
    ///                 let has = till.read_u64().await.unwrap();
    ///                 holds(has == sum, || format!("it has {has} instead of {sum}"))
    ///             }
    ///         })
    /// };
    /// let failure = shop.rule(till_is_right).sweep().first_failure().unwrap();
    /// assert!(failure.finding.explanation().ends_with("it has 0 instead of 300"));
    /// ```
    #[must_use]
    pub fn afterwards<F: Future<Output = Result<(), String>> + 'static>(
        mut self,
        look: impl FnOnce(&mut S) -> F + 'static,
    ) -> Self {
        self.look = Some(Box::new(move |state| Box::pin(look(state))));
        self
    }

    /// Its name.
    ///
    /// ```
    /// # use holdover::rule::Rule;
    /// let rule = Rule::new("cheap", "Nothing costs more than 2.00.", ());
    /// assert_eq!(rule.name(), "cheap");
    /// ```
    pub fn name(&self) -> &str {
        &self.name
    }

    /// What has to be true, in one sentence.
    ///
    /// ```
    /// # use holdover::rule::Rule;
    /// let rule = Rule::new("cheap", "Nothing costs more than 2.00.", ());
    /// assert_eq!(rule.meaning(), "Nothing costs more than 2.00.");
    /// ```
    pub fn meaning(&self) -> &str {
        &self.meaning
    }

    fn broken(&self, explanation: String) -> Broken {
        Broken { rule: self.name.clone(), host: None, explanation, subject: Box::default() }
    }
}

impl<S: 'static> Judge for Rule<S> {
    fn sees(&mut self, record: &Record) -> Result<(), Broken> {
        let mut found = Ok(());
        for (_, step, was_heard) in &mut self.steps {
            if let Some(result) = step(&mut self.state, record) {
                *was_heard = true;
                found = found.and(result);
            }
        }
        found.map_err(|explanation| self.broken(explanation))
    }

    fn ends(&mut self) -> Result<(), Broken> {
        let reached = self.goal.as_ref().map_or(Ok(()), |goal| goal(&self.state));
        let said =
            reached.and_then(|()| self.end.as_ref().map_or(Ok(()), |end| end(&mut self.state)));
        said.map_err(|explanation| self.broken(explanation))
    }

    fn is_settled(&self) -> Option<bool> {
        self.goal.as_ref().map(|goal| goal(&self.state).is_ok())
    }

    fn wants_inspection(&self) -> bool {
        self.look.is_some()
    }

    fn inspection(&mut self) -> Option<(String, Inspection)> {
        let look = self.look.take()?;
        Some((self.name.clone(), look(&mut self.state)))
    }

    fn heard(&self) -> Vec<(String, bool)> {
        let heard = |(event, _, was_heard): &(&str, Step<S>, bool)| {
            (format!("{}: {event}", self.name), *was_heard)
        };
        self.steps.iter().map(heard).collect()
    }

    fn demands(&self) -> Vec<Demand> {
        vec![Demand { name: self.name.clone(), meaning: self.meaning.clone() }]
    }

    fn can_break(&mut self, rule: &str) -> bool {
        self.name == rule
    }
}

impl<S: 'static> From<Rule<S>> for Rules {
    fn from(rule: Rule<S>) -> Self {
        Self(vec![Box::new(rule)])
    }
}

impl From<Invariants> for Rules {
    fn from(invariants: Invariants) -> Self {
        Self(vec![Box::new(invariants)])
    }
}
