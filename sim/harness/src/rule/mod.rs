//! Safety and liveness properties, checked against the events of a run.
//!
//! A [`Rule`] has a name, a one-sentence statement and its own state. It can check events as they
//! are emitted, check its state at the end of the run, and query the system after all faults have
//! healed. For an assertion at one place in the code, use [`ensure!`](holdover_engine::ensure).
//!
//! Every run is also checked for panics, livelocks, hangs, unbounded steps or memory, and clients
//! that fail or never finish.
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

mod circumstances;
pub(crate) mod clues;
#[cfg(feature = "model")]
mod conformance;
#[cfg(feature = "model")]
mod design_source;
mod events_only;
mod evidence;
pub(crate) mod explanation;
mod fields;
mod invariants;
mod known;
pub(crate) mod subscription;
mod term;
pub(crate) mod witness;

use std::any::type_name;
use std::borrow::Cow;
use std::collections::BTreeSet;
use std::future::Future;
use std::pin::Pin;

use holdover_events::design::guarantee::Guarantee;
use holdover_events::invariant::Subject;
use holdover_history::check::Complaint;
use serde::de::DeserializeOwned;

#[doc(hidden)]
pub use circumstances::Circumstances;
#[cfg(feature = "model")]
pub use conformance::Conformance;
#[cfg(feature = "model")]
#[doc(hidden)]
pub use design_source::DesignSource;
#[cfg(feature = "model")]
pub(crate) use design_source::MissingDesign;
#[cfg(feature = "model")]
pub(crate) use evidence::minimize;
pub use explanation::Explanation;
#[doc(hidden)]
pub use explanation::with_remedies;
pub use fields::fields_of;
#[doc(hidden)]
pub use holdover_history::comparison::Reference;
pub use invariants::Invariants;
pub use known::KnownFailure;
#[doc(hidden)]
pub use subscription::Subscription;
pub(crate) use term::Closest;
#[doc(hidden)]
pub use term::Term;
#[doc(hidden)]
pub use witness::Claim;

use crate::world::guest::IntoGuest;
use crate::world::{Record, World};
use events_only::EventsOnly;
use explanation::Addendum;

/// The rule that ties a model check to the code.
pub(crate) const AS_DESIGNED: &str = "as-designed";

/// Turns a condition into the result of a rule.
///
/// # Errors
///
/// Returns the message from `otherwise` if the condition is false.
pub fn holds(is_true: bool, otherwise: impl FnOnce() -> String) -> Result<(), String> {
    if is_true { Ok(()) } else { Err(otherwise()) }
}

/// A rule violation.
#[derive(Clone, PartialEq, Eq, Debug, serde::Serialize, serde::Deserialize)]
pub struct Broken {
    /// The name of the rule.
    pub rule: String,
    /// The host that reported the violation, if any.
    pub host: Option<String>,
    /// What is wrong.
    pub explanation: Box<Explanation>,
    /// The resource and operations involved, if built-in events identify them.
    pub subject: Box<Subject>,
}

impl Broken {
    /// A violation without a reporting host or a subject.
    pub fn new(rule: impl Into<String>, explanation: impl Into<Explanation>) -> Self {
        let explanation = Box::new(explanation.into());
        Self { rule: rule.into(), host: None, explanation, subject: Box::default() }
    }

    /// Adds the clients that have not finished to the explanation of an open liveness goal.
    pub(crate) fn with_stuck_clients(mut self, clients: &str) -> Self {
        self.explanation.addenda.push(Addendum::StuckClients(clients.into()));
        self
    }

    /// Adds a remark on the skip that was needed to find the violation.
    pub(crate) fn after_skip(mut self, remark: &str) -> Self {
        self.explanation.addenda.push(Addendum::AfterSkip(remark.into()));
        self
    }

    pub(crate) fn has_stuck_clients(&self) -> bool {
        let mut addenda = self.explanation.addenda.iter();
        addenda.any(|addendum| matches!(addendum, Addendum::StuckClients(_)))
    }

    /// The explanation that the rule itself has given.
    pub(crate) fn own_explanation(&self) -> Explanation {
        Explanation { addenda: Vec::new(), ..(*self.explanation).clone() }
    }
}

/// A check that queries the system at the end of a run.
pub(crate) type Inspection = Pin<Box<dyn Future<Output = Result<(), String>>>>;

/// Adds a client of the given name to a world.
pub(crate) type AddClient = Box<dyn FnOnce(&mut World, &str)>;

/// Like [`AddClient`], for a command that may run several times.
pub(crate) type ResultCommand = Box<dyn Fn(&mut World, &str)>;

/// The rules that one run is checked against.
#[derive(Default)]
pub struct Rules(Vec<Box<dyn Judge>>);

/// Checks one run.
#[doc(hidden)]
pub trait Judge {
    /// Checks the next event.
    fn sees(&mut self, record: &Record) -> Result<(), Broken>;

    /// Checks the final state.
    fn ends(&mut self) -> Result<(), Broken> {
        Ok(())
    }

    /// Whether [`ends`](Self::ends) checks the result of the whole workload, although it has no goal.
    fn checks_result(&self) -> bool {
        false
    }

    /// Whether it calls closures of the test, which may read the memory of in-process hosts.
    fn runs_test_code(&self) -> bool {
        false
    }

    /// Whether an operation still lacks its last receipt. Unlike a liveness goal, this prolongs only a run
    /// that would otherwise end with that operation open.
    fn awaits_receipt(&self) -> bool {
        false
    }

    /// After [`ends`](Self::ends), checks that the run explains each receipt that is absent.
    fn check_absences(&self, _circumstances: &Circumstances<'_>) -> Result<(), Broken> {
        Ok(())
    }

    /// Whether there is an inspection to run at the end.
    fn wants_inspection(&self) -> bool {
        false
    }

    /// Takes the inspection, with the name of its rule.
    fn inspection(&mut self) -> Option<(String, Inspection)> {
        None
    }

    /// Checks the results of the inspection. It runs outside of the simulation, so it may make other runs.
    fn review(&mut self, _world: &World) -> Result<(), Broken> {
        Ok(())
    }

    /// Like [`review`](Self::review), with every violation, so that a known one hides no other.
    #[doc(hidden)]
    fn review_all(&mut self, world: &World) -> Vec<Broken> {
        Vec::from_iter(self.review(world).err())
    }

    /// Takes the differences of the latest review that only a guess excuses.
    #[doc(hidden)]
    fn take_doubts(&mut self) -> Vec<Complaint> {
        Vec::new()
    }

    /// Whether a job may not have made its writes yet. `None` if the rule knows no jobs. Otherwise the run waits for
    /// them, and checks `work-finishes` only if one stays open.
    #[doc(hidden)]
    fn has_open_job(&self, _world: &World) -> Option<bool> {
        None
    }

    /// Takes the program to run at the end, with the name of its rule.
    fn final_program(&mut self) -> Option<(String, AddClient)> {
        None
    }

    /// Takes the program whose output is compared at the end, with the name of its rule.
    fn result_command(&mut self) -> Option<(String, ResultCommand)> {
        None
    }

    /// Whether the liveness goal is met; `None` if there is no such goal.
    fn is_settled(&self) -> Option<bool> {
        None
    }

    /// Each subscribed event, and whether it was received.
    fn heard(&self) -> Vec<(Subscription, bool)>;

    /// The consequence for a sweep if a rule receives none of its events.
    fn absence(&self) -> Absence {
        Absence::IsReported
    }

    /// The rules over receipts, each with what it needs for a witness.
    fn claims(&self) -> Vec<(&'static str, Claim)> {
        Vec::new()
    }

    /// The guarantee that the user has stated with this rule.
    fn guarantee(&self) -> Option<Guarantee> {
        None
    }

    /// The design with which this rule compares the system.
    #[cfg(feature = "model")]
    fn design(&self) -> Option<DesignSource> {
        None
    }

    /// The names and values that the rules select, compared with a run's events.
    fn terms(&self, _records: &[Record]) -> Vec<Term> {
        Vec::new()
    }

    /// The names and statements of the rules.
    fn demands(&self) -> Vec<Demand>;

    /// Restricts checking to the named rule, and returns whether this judge checks it.
    fn can_break(&mut self, rule: &str) -> bool;
}

/// The consequence for a sweep if a judge's rule receives none of its events.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[doc(hidden)]
#[non_exhaustive]
pub enum Absence {
    /// The sweep fails.
    Fails,
    /// The sweep fails unless another rule of the judge receives an event.
    FailsIfTotal,
    /// The rule is reported as not checked.
    IsReported,
    /// A correct system may never emit the events.
    IsAllowed,
}

/// The name and statement of a rule.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Demand {
    /// The name of the rule, in kebab case.
    pub name: String,
    /// The property, in one sentence.
    pub meaning: String,
}

impl Rules {
    /// An empty set. The built-in checks still apply.
    pub fn none() -> Self {
        Self::default()
    }

    /// A set with one custom check.
    #[doc(hidden)]
    pub fn custom(judge: impl Judge + 'static) -> Self {
        Self(vec![Box::new(judge)])
    }

    /// Adds a rule or a set of rules.
    #[must_use]
    pub fn with(mut self, rule: impl Into<Self>) -> Self {
        self.0.extend(rule.into().0);
        self
    }

    /// The names and statements of the rules, in order.
    pub fn demands(&self) -> Vec<Demand> {
        self.0.iter().flat_map(|judge| judge.demands()).collect()
    }

    /// Replaces each judge.
    pub(crate) fn map(self, wrap: impl FnMut(Box<dyn Judge>) -> Box<dyn Judge>) -> Self {
        Self(self.0.into_iter().map(wrap).collect())
    }

    /// A set for each judge, because a set reports only its first violation.
    pub(crate) fn separate(self) -> impl Iterator<Item = Self> {
        self.0.into_iter().map(|judge| Self(vec![judge]))
    }

    pub(crate) fn sees(&mut self, record: &Record) -> Result<(), Broken> {
        self.0.iter_mut().try_for_each(|judge| judge.sees(record))
    }

    /// Like [`sees`](Self::sees), but every rule receives the event, and muted ones cannot fail.
    pub(crate) fn sees_except(
        &mut self,
        record: &Record,
        is_muted: impl Fn(&str) -> bool,
    ) -> Result<(), Broken> {
        let mut violations = self.all_see(record).into_iter();
        violations.find(|broken| !is_muted(&broken.rule)).map_or(Ok(()), Err)
    }

    /// Gives an event to every rule, and returns all violations.
    pub(crate) fn all_see(&mut self, record: &Record) -> Vec<Broken> {
        self.0.iter_mut().filter_map(|judge| judge.sees(record).err()).collect()
    }

    /// Whether a judge may report a violation of this rule.
    pub(crate) fn can_break(&mut self, rule: &str) -> bool {
        self.0.iter_mut().any(|judge| judge.can_break(rule))
    }

    pub(crate) fn end(&mut self) -> Result<(), Broken> {
        self.0.iter_mut().try_for_each(|judge| judge.ends())
    }

    pub(crate) fn await_receipt(&self) -> bool {
        self.0.iter().any(|judge| judge.awaits_receipt())
    }

    pub(crate) fn check_absences(&self, circumstances: &Circumstances<'_>) -> Result<(), Broken> {
        self.0.iter().try_for_each(|judge| judge.check_absences(circumstances))
    }

    pub(crate) fn want_inspection(&self) -> bool {
        self.0.iter().any(|judge| judge.wants_inspection())
    }

    pub(crate) fn inspections(&mut self) -> Vec<(String, Inspection)> {
        self.0.iter_mut().filter_map(|judge| judge.inspection()).collect()
    }

    pub(crate) fn review(&mut self, world: &World) -> Vec<Broken> {
        self.0.iter_mut().flat_map(|judge| judge.review_all(world)).collect()
    }

    pub(crate) fn take_doubts(&mut self) -> Vec<Complaint> {
        self.0.iter_mut().flat_map(|judge| judge.take_doubts()).collect()
    }

    /// See [`Judge::has_open_job`].
    pub(crate) fn have_open_job(&self, world: &World) -> Option<bool> {
        self.0.iter().filter_map(|judge| judge.has_open_job(world)).max()
    }

    pub(crate) fn final_programs(&mut self) -> Vec<(String, AddClient)> {
        self.0.iter_mut().filter_map(|judge| judge.final_program()).collect()
    }

    pub(crate) fn result_commands(&mut self) -> Vec<(String, ResultCommand)> {
        self.0.iter_mut().filter_map(|judge| judge.result_command()).collect()
    }

    /// The names of the rules that judge the end of a whole workload.
    pub(crate) fn into_final_rules(mut self) -> Vec<String> {
        self.0.retain_mut(|judge| {
            judge.is_settled().is_some()
                || judge.wants_inspection()
                || judge.final_program().is_some()
                || judge.checks_result()
        });
        self.demands().into_iter().map(|demand| demand.name).collect()
    }

    /// The names of the rules that [call closures of the test](Judge::runs_test_code).
    pub(crate) fn with_test_code(&self) -> Vec<String> {
        let judges = self.0.iter().filter(|judge| judge.runs_test_code());
        judges.flat_map(|judge| judge.demands()).map(|demand| demand.name).collect()
    }

    /// The same rules for a workload that was cut short, whose end they cannot judge.
    pub(crate) fn without_final_checks(self) -> Self {
        self.map(|judge| Box::new(EventsOnly(judge)))
    }

    /// Whether every liveness goal is met.
    pub(crate) fn are_settled(&self) -> bool {
        self.0.iter().all(|judge| judge.is_settled() != Some(false))
    }

    /// The violations of the rules whose liveness goal is not met.
    pub(crate) fn open_goals(&mut self) -> Vec<Broken> {
        let open = self.0.iter_mut().filter(|judge| judge.is_settled() == Some(false));
        open.filter_map(|judge| judge.ends().err()).collect()
    }

    /// Whether any rule has a liveness goal.
    pub(crate) fn know_the_end(&self) -> bool {
        self.0.iter().any(|judge| judge.is_settled().is_some())
    }

    pub(crate) fn heard(&self) -> Vec<(Subscription, bool)> {
        self.0.iter().flat_map(|judge| judge.heard()).collect()
    }

    pub(crate) fn claims(&self) -> Vec<(&'static str, Claim)> {
        self.0.iter().flat_map(|judge| judge.claims()).collect()
    }

    pub(crate) fn guarantee(&self) -> Option<Guarantee> {
        self.0.iter().find_map(|judge| judge.guarantee())
    }

    #[cfg(feature = "model")]
    pub(crate) fn designs(&self) -> Vec<DesignSource> {
        self.0.iter().filter_map(|judge| judge.design()).collect()
    }

    pub(crate) fn without_conformance(mut self) -> Self {
        self.0.retain(|judge| judge.demands().iter().all(|demand| demand.name != AS_DESIGNED));
        self
    }

    pub(crate) fn terms(&self, records: &[Record]) -> Vec<Term> {
        self.0.iter().flat_map(|judge| judge.terms(records)).collect()
    }

    /// Whether a rule selects this event. The rules must not have seen any other.
    pub(crate) fn watch(mut self, record: &Record) -> bool {
        let is_named = self.terms(std::slice::from_ref(record)).iter().any(Term::has_occurred);
        let before = self.heard();
        // A rule may panic at an event that lacks its predecessors, which shows that it reads it.
        let reacts = || self.sees(record).is_err() || self.heard() != before;
        let is_write = record.event.get::<holdover_standin::Write>().is_some();
        is_write
            || is_named
            || record.event.known().is_some()
            || evidence::quietly(reacts).unwrap_or(true)
    }

    /// Whether these events break a rule. The rules must have seen no other.
    pub(crate) fn reject(mut self, records: &[&Record]) -> bool {
        evidence::quietly(|| records.iter().any(|record| self.sees(record).is_err()))
            .unwrap_or(false)
    }

    /// Groups of rules. A sweep must check at least one rule of each.
    pub(crate) fn required(&self) -> Vec<Vec<String>> {
        let mut groups = Vec::new();
        for judge in &self.0 {
            let names = judge.demands().into_iter().map(|demand| demand.name);
            match judge.absence() {
                Absence::Fails => groups.extend(names.map(|name| vec![name])),
                Absence::FailsIfTotal => groups.push(names.collect()),
                Absence::IsReported | Absence::IsAllowed => {}
            }
        }
        groups
    }

    /// Returns `None` if no judge checks the rule.
    pub(crate) fn absence(self, rule: &str) -> Option<Absence> {
        self.0.into_iter().find_map(|mut judge| judge.can_break(rule).then(|| judge.absence()))
    }
}

type Step<S> = Box<dyn Fn(&mut S, &Record) -> Option<Result<(), String>>>;
type End<S> = Box<dyn Fn(&mut S) -> Result<(), String>>;
type Goal<S> = Box<dyn Fn(&S) -> Result<(), String>>;
type Look<S> = Box<dyn FnOnce(&mut S) -> Inspection>;

/// A property that every run must satisfy, with state of type `S`.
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
    /// Each event type's name, its handler, and whether an event was received.
    steps: Vec<(Cow<'static, str>, Step<S>, bool)>,
    end: Option<End<S>>,
    goal: Option<Goal<S>>,
    look: Option<Look<S>>,
    program: Option<AddClient>,
    result_command: Option<ResultCommand>,
    compares_results: bool,
    /// The indices of the steps that select events by name.
    named_steps: Vec<usize>,
    allows_absent: bool,
}

impl<S: 'static> Rule<S> {
    /// Creates a rule from a kebab-case name, a one-sentence statement and an initial state.
    pub fn new(name: &str, meaning: &str, state: S) -> Self {
        let (name, meaning) = (name.to_owned(), meaning.to_owned());
        Self {
            name,
            meaning,
            state,
            steps: Vec::new(),
            end: None,
            goal: None,
            look: None,
            program: None,
            result_command: None,
            compares_results: false,
            named_steps: Vec::new(),
            allows_absent: false,
        }
    }

    /// Calls `step` for each event of type `E`. An error breaks the rule and becomes its message.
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
        self.steps.push((name.into(), Box::new(step), false));
        self
    }

    /// Calls `step` for each event with this exact name, such as the JSON line
    /// `{"event": "charged", "order": 7}` of a program.
    ///
    /// The [fields](fields_of) are deserialised into `E`, which may be `serde_json::Value`. An event
    /// that does not fit `E` breaks the rule.
    ///
    /// ```
    /// # use std::collections::BTreeSet;
    /// # use holdover::rule::{Rule, holds};
    /// #[derive(serde::Deserialize)]
    /// struct Charged { order: u64 }
    ///
    /// let rule = Rule::new("charged-once", "No order is charged twice.", BTreeSet::new())
    ///     .on_event("charged", |orders, &Charged { order }| {
    ///         holds(orders.insert(order), || format!("order {order} was charged again"))
    ///     });
    /// ```
    #[must_use]
    pub fn on_event<E: DeserializeOwned>(
        mut self,
        name: &str,
        step: impl Fn(&mut S, &E) -> Result<(), String> + 'static,
    ) -> Self {
        let kind = crate::evidence::EventName::from(name);
        let step = move |state: &mut S, record: &Record| {
            (record.event.kind() == kind).then(|| {
                let event = serde_path_to_error::deserialize(fields_of(record))
                    .map_err(|error| format!("cannot read `{kind}` of {}: {error}", record.host))?;
                step(state, &event)
            })
        };
        self.named_steps.push(self.steps.len());
        self.steps.push((name.to_owned().into(), Box::new(step), false));
        self
    }

    /// Calls `step` for every event, with its host and time.
    #[must_use]
    pub fn on_any(
        mut self,
        step: impl Fn(&mut S, &Record) -> Result<(), String> + 'static,
    ) -> Self {
        let step = move |state: &mut S, record: &Record| Some(step(state, record));
        self.steps.push(("any event".into(), Box::new(step), false));
        self
    }

    /// Lets a sweep pass although this rule receives no event, or only events with a similar name.
    ///
    /// By default, such a rule is not checked, and the sweep fails. Use this for an event that a
    /// correct system emits rarely or never.
    #[must_use]
    pub fn allow_absent(self) -> Self {
        Self { allows_absent: true, ..self }
    }

    /// Checks the state once, after all faults have healed and the workload has finished.
    #[must_use]
    pub fn at_end(mut self, end: impl Fn(&mut S) -> Result<(), String> + 'static) -> Self {
        self.end = Some(Box::new(end));
        self
    }

    /// Adds a liveness goal. After all faults have healed, the run continues until `goal` returns
    /// `Ok`, or fails after [`settles_within`](crate::system::System::settles_within).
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
    /// assert!(shop.clone().sweep().runs(1).run().found_nothing());
    /// let failure = shop.settles_within(Duration::from_secs(9)).sweep().first_failure().unwrap();
    /// assert_eq!(failure.finding.explanation(), "never sent: {1}");
    /// ```
    #[must_use]
    pub fn eventually(mut self, goal: impl Fn(&S) -> Result<(), String> + 'static) -> Self {
        self.goal = Some(Box::new(goal));
        self
    }

    /// Queries the system after all faults have healed and the workload has finished.
    ///
    /// The future runs on a separate, fault-free host. Use it to compare the system's responses
    /// with the state collected from events.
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

    /// Runs a [program](World::program) on a separate host after all faults have healed and the
    /// workload has finished. It breaks the rule unless it exits with status 0.
    #[must_use]
    pub fn afterwards_run<Marker>(mut self, command: impl IntoGuest<Marker> + 'static) -> Self {
        self.program = Some(Box::new(|world, name| world.program_client(name, command)));
        self
    }

    /// Like [`afterwards_run`](Self::afterwards_run), and the program's standard output must also equal
    /// that of a fault-free run of the same workload.
    ///
    /// Several fault-free runs show which values vary anyway, such as generated ids and times. Those
    /// are ignored, and the sweep's [caveats](crate::sweep::Outcome::caveats) list them. If nothing
    /// else remains, the rule is not checked. After a difference, the program runs again until
    /// [`settles_within`](crate::system::System::settles_within) has passed, so it should only read.
    ///
    /// ```ignore
    /// Rule::new("same-books", "Faults do not change the books.", ()).same_result(["python3", "dump.py"])
    /// ```
    #[must_use]
    pub fn same_result<Marker>(
        mut self,
        command: impl IntoGuest<Marker> + Clone + 'static,
    ) -> Self {
        self.result_command =
            Some(Box::new(move |world, name| world.program_client(name, command.clone())));
        Self { compares_results: true, ..self }
    }

    /// The rule's name.
    pub fn name(&self) -> &str {
        &self.name
    }

    /// The rule's one-sentence statement.
    pub fn meaning(&self) -> &str {
        &self.meaning
    }

    fn broken(&self, explanation: String) -> Broken {
        Broken::new(&self.name, explanation)
    }
}

impl<S: 'static> Judge for Rule<S> {
    fn sees(&mut self, record: &Record) -> Result<(), Broken> {
        let mut found = Ok(());
        for (_, step, was_received) in &mut self.steps {
            if let Some(result) = step(&mut self.state, record) {
                *was_received = true;
                found = found.and(result);
            }
        }
        found.map_err(|explanation| self.broken(explanation))
    }

    fn ends(&mut self) -> Result<(), Broken> {
        let reached = self.goal.as_ref().map_or(Ok(()), |goal| goal(&self.state));
        let verdict =
            reached.and_then(|()| self.end.as_ref().map_or(Ok(()), |end| end(&mut self.state)));
        verdict.map_err(|explanation| self.broken(explanation))
    }

    fn checks_result(&self) -> bool {
        self.end.is_some()
    }

    fn runs_test_code(&self) -> bool {
        !self.steps.is_empty() || self.end.is_some() || self.goal.is_some() || self.look.is_some()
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

    fn final_program(&mut self) -> Option<(String, AddClient)> {
        self.program.take().map(|program| (self.name.clone(), program))
    }

    fn result_command(&mut self) -> Option<(String, ResultCommand)> {
        self.result_command.take().map(|command| (self.name.clone(), command))
    }

    fn heard(&self) -> Vec<(Subscription, bool)> {
        let heard = |(event, _, was_received): &(Cow<'_, str>, Step<S>, bool)| {
            (Subscription::event(&self.name, &**event), *was_received)
        };
        let output = self.compares_results.then(|| (Subscription::output(&self.name), false));
        self.steps.iter().map(heard).chain(output).collect()
    }

    fn absence(&self) -> Absence {
        if self.allows_absent { Absence::IsAllowed } else { Absence::Fails }
    }

    fn terms(&self, records: &[Record]) -> Vec<Term> {
        let term = |(name, _, was_received): &(Cow<'_, str>, Step<S>, bool)| {
            let mut term = Term::new(&self.name, "event", name, self.allows_absent);
            if *was_received {
                term.occur();
            } else {
                let kinds: BTreeSet<_> = records.iter().map(|record| record.event.kind()).collect();
                for kind in kinds {
                    term.observe(kind.as_str());
                }
            }
            term
        };
        self.named_steps.iter().map(|index| term(&self.steps[*index])).collect()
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

#[cfg(test)]
mod tests {

    use super::*;

    #[test]
    fn on_any_receives_the_host() {
        #[derive(Debug, serde::Serialize)]
        struct Paid {
            cents: u64,
        }
        let shop = crate::system("shop", |world| {
            world.client("buyer", || async { holdover_engine::emit(Paid { cents: 300 }) });
        });
        let quiet = || {
            Rule::new("quiet", "Only the till says anything.", ()).on_any(|(), record| {
                holds(&*record.host == "till", || format!("so does {}", record.host))
            })
        };
        let failure = shop.rule(quiet).sweep().first_failure().unwrap();
        assert_eq!(failure.finding.explanation(), "so does buyer");
    }

    #[test]
    fn at_end_sees_the_final_state() {
        #[derive(Debug, serde::Serialize)]
        struct Paid {
            cents: u64,
        }
        let shop = crate::system("shop", |world| {
            world.client("buyer", || async { holdover_engine::emit(Paid { cents: 300 }) });
        });
        let all_pay = || {
            Rule::new("all-pay", "Both buyers pay.", 0)
                .on(|buyers, _: &Paid| {
                    *buyers += 1;
                    Ok(())
                })
                .at_end(|buyers| holds(*buyers == 2, || format!("{buyers} of 2 paid")))
        };
        let failure = shop.rule(all_pay).sweep().first_failure().unwrap();
        assert_eq!(failure.finding.explanation(), "1 of 2 paid");
    }
}
