//! What was found wrong in a run.

use holdover_events::invariant::Subject;
use serde_json::Value;

use crate::evidence::EVIDENCE_IS_WHOLE;
use crate::rule::{Broken, Demand};
use crate::system::AnySystem;
use crate::world::CLIENT_SUCCEEDS;

/// The rule that everything comes to an end, which is always there.
pub(super) const EVERYTHING_SETTLES: &str = "everything-settles";

/// What was found wrong in a run.
///
/// ```
/// use holdover::run::Finding;
///
/// let shop = holdover::system("shop", |world| {
///     world.client("buyer", || async { let _: u32 = None.expect("no money"); });
/// });
/// let failure = shop.sweep().first_failure().unwrap();
/// assert!(matches!(failure.finding, Finding::Panic { host, .. } if host == "buyer"));
/// ```
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Finding {
    /// Something did not hold that has to.
    Broken(Broken),
    /// A task on a host panicked.
    Panic {
        /// On which host.
        host: String,
        /// What it said.
        message: String,
    },
    /// The run took more steps than any run should.
    OutOfSteps {
        /// The host whose tasks were run most often.
        host: String,
    },
    /// The run took more memory than any run should.
    OutOfMemory {
        /// The host whose events and packets take most of it.
        host: String,
    },
    /// The tasks of a host do not let time pass.
    Stuck {
        /// On which host.
        host: String,
    },
    /// Code on a host never came back: it neither ended nor awaited. Nothing else is known
    /// of such a run, because nothing in it can be stopped.
    Hang {
        /// On which host.
        host: String,
        /// How long it was waited for in real time.
        after_s: u64,
    },
}

impl Finding {
    /// What has to hold of every system, and needs no rule.
    ///
    /// ```
    /// use holdover::run::Finding;
    ///
    /// let names: Vec<_> = Finding::always_demanded().into_iter().map(|demand| demand.name).collect();
    /// assert!(names.contains(&"panic".to_owned()));
    /// ```
    pub fn always_demanded() -> Vec<Demand> {
        [
            ("panic", "No task panics."),
            (CLIENT_SUCCEEDS, "No client ends with an error."),
            (EVIDENCE_IS_WHOLE, "Every event of the vocabulary says what it is about."),
            (EVERYTHING_SETTLES, "Once everything has healed, everybody comes to an end."),
            ("stuck", "Nobody wakes himself or others without end while no time passes."),
            ("hang", "All code ends or awaits."),
            ("out-of-steps", "A run is over after a bounded number of steps."),
            ("out-of-memory", "Events and packets do not fill the memory."),
        ]
        .map(|(name, meaning)| Demand { name: name.into(), meaning: meaning.into() })
        .into()
    }

    /// All that a run with this work is held against. Of what is no work of the system only what always has to
    /// hold is known.
    pub(crate) fn demanded(system: &AnySystem, work: &Value) -> Vec<Demand> {
        let mut demands = system.rules(work).unwrap_or_default().demands();
        demands.extend(Self::always_demanded());
        demands
    }

    /// The class of the finding: the name of the rule that is broken, or what else it was.
    ///
    /// ```
    /// # let shop = holdover::system("shop", |world| {
    /// #     world.client("buyer", || async { let _: u32 = None.expect("no money"); });
    /// # });
    /// let failure = shop.sweep().first_failure().unwrap();
    /// assert_eq!(failure.finding.class(), "panic");
    /// ```
    pub fn class(&self) -> &str {
        match self {
            Self::Broken(broken) => &broken.rule,
            Self::Panic { .. } => "panic",
            Self::OutOfSteps { .. } => "out-of-steps",
            Self::OutOfMemory { .. } => "out-of-memory",
            Self::Stuck { .. } => "stuck",
            Self::Hang { .. } => "hang",
        }
    }

    /// What happened, in one sentence.
    ///
    /// ```
    /// # let shop = holdover::system("shop", |world| {
    /// #     world.client("buyer", || async { let _: u32 = None.expect("no money"); });
    /// # });
    /// let failure = shop.sweep().first_failure().unwrap();
    /// assert!(failure.finding.explanation().starts_with("a task on buyer panicked: no money"));
    /// ```
    pub fn explanation(&self) -> String {
        match self {
            Self::Broken(Broken { host: Some(host), explanation, .. }) => {
                format!("on {host}: {explanation}")
            }
            Self::Broken(broken) => broken.explanation.clone(),
            Self::Panic { host, message } => format!("a task on {host} panicked: {message}"),
            Self::OutOfSteps { host } => {
                format!(
                    "the run was not over after {} steps; most was done on {host}",
                    super::STEPS_MAX
                )
            }
            Self::OutOfMemory { host } => {
                format!("events and packets fill the memory; most of them are from {host}")
            }
            Self::Stuck { host } => format!(
                "the tasks on {host} wake themselves or each other without end, and no time passes"
            ),
            Self::Hang { host, after_s } => {
                format!("code on {host} has neither ended nor awaited for {after_s} s of real time")
            }
        }
    }

    /// The host that is to blame, where one is.
    ///
    /// ```
    /// # let shop = holdover::system("shop", |world| {
    /// #     world.client("buyer", || async { let _: u32 = None.expect("no money"); });
    /// # });
    /// let failure = shop.sweep().first_failure().unwrap();
    /// assert_eq!(failure.finding.host(), Some("buyer"));
    /// ```
    pub fn host(&self) -> Option<&str> {
        match self {
            Self::Broken(broken) => broken.host.as_deref(),
            Self::Panic { host, .. }
            | Self::OutOfSteps { host }
            | Self::OutOfMemory { host }
            | Self::Stuck { host }
            | Self::Hang { host, .. } => Some(host),
        }
    }

    /// What it is about, where events of the vocabulary say so.
    ///
    /// ```
    /// # use holdover::rule::Invariants;
    /// # use holdover_events::event::Event;
    /// # let shop = holdover::system("shop", |world| world.client("buyer", || async {
    /// #     let intent_hash = serde_json::from_value(format!("sha256:{}", "1".repeat(64)).into()).unwrap();
    /// #     let (approval_id, operation_id) = ("consent-1".into(), "payment-1".into());
    /// #     holdover::emit(Event::ApprovalUsed { approval_id, operation_id, intent_hash });
    /// # }));
    /// // The buyer pays under a consent that nobody has given.
    /// let shop = shop.rule(|| Invariants::claiming(Default::default()));
    /// let finding = shop.sweep().first_failure().unwrap().finding;
    /// assert_eq!(finding.class(), "approval-bound");
    /// assert_eq!(finding.subject().unwrap().operations[0].as_str(), "payment-1");
    /// ```
    pub fn subject(&self) -> Option<&Subject> {
        match self {
            Self::Broken(broken) => {
                Some(&*broken.subject).filter(|subject| **subject != Subject::default())
            }
            _ => None,
        }
    }
}
