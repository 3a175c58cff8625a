//! One run as data: everything that a picture of it needs, whoever draws it.
//!
//! A trace has the hosts, what they said, what they sent each other and what became of it, which faults
//! were on from when to when, who held what, and what was found, with the few events that it rests on.
//! It is written as JSON of a documented format (`docs/trace.md`) and read back. The timeline that
//! [`report::html`](crate::report::html) writes knows nothing else.
//!
//! ```
//! use holdover::trace::Trace;
//!
//! let shop = holdover::system("shop", |world| {
//!     world.client("buyer", || async { holdover::ensure!("open", false, "it is closed") });
//! });
//! let plan = holdover::search::quiet(().into());
//! let trace = Trace::of(&shop.into(), &plan)?;
//! assert_eq!(trace.found.as_ref().unwrap().rule, "open");
//! assert_eq!(Trace::from_json("run.json", &trace.to_json()).unwrap(), trace);
//! # Ok::<(), holdover::plan::PlanError>(())
//! ```

mod comparison;
#[cfg(feature = "model")]
mod counterexample;
mod event;
mod fault_span;
mod grounds;
mod identity;
mod journal;
mod log;
mod message;
mod recorded;
mod run;
mod tenure;

use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::plan::Plan;
pub use event::Event;
pub use fault_span::{Effect, FaultSpan};
pub use log::Log;
pub use message::{Fate, Message};
pub use tenure::{Tenure, TenureKind};

/// The version of the format: the one that is written, and the only one that is read.
///
/// ```
/// # let shop = holdover::system("shop", |world| world.client("buyer", || async {}));
/// # let plan = holdover::search::quiet(().into());
/// # let trace = holdover::trace::Trace::of(&shop.into(), &plan).unwrap();
/// assert!(trace.to_json().starts_with(r#"{"holdover_trace":1,"#));
/// ```
pub const VERSION: u32 = 1;

/// One run, or one counterexample of the checker. See the [module](self).
///
/// ```
/// # let shop = holdover::system("shop", |world| {
/// #     world.client("buyer", || async { holdover::emit("paid") });
/// # });
/// # let plan = holdover::search::quiet(().into());
/// let trace = holdover::trace::Trace::of(&shop.into(), &plan)?;
/// assert_eq!((trace.hosts[0].as_str(), trace.events[0].text.as_str()), ("buyer", "\"paid\""));
/// # Ok::<(), holdover::plan::PlanError>(())
/// ```
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Trace {
    /// The version of the format: [`VERSION`].
    #[serde(rename = "holdover_trace")]
    pub version: u32,
    /// The version of holdover that has written it.
    pub written_by: String,
    /// The system, or the design that was checked.
    pub system: String,
    /// In what times are counted.
    pub clock: Clock,
    /// When it was over.
    pub end: Place,
    /// Who took part, in the order in which the system names them.
    pub hosts: Vec<String>,
    /// What they said, in order.
    pub events: Vec<Event>,
    /// What they sent each other, in the order in which it was sent.
    pub messages: Vec<Message>,
    /// What their code has logged, in order.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub logs: Vec<Log>,
    /// What went wrong, and for how long.
    pub faults: Vec<FaultSpan>,
    /// Who held which resource, and whom its destination admitted.
    pub tenures: Vec<Tenure>,
    /// What was found; nothing if all held.
    pub found: Option<Found>,
    /// What happened and why it is wrong, in sentences.
    pub explanation: Vec<String>,
    /// The plan in words, a line each.
    pub told: Vec<String>,
    /// The plan, if it was a run.
    pub plan: Option<Plan>,
}

/// In what the times of a trace are counted.
///
/// ```
/// assert_eq!(serde_json::to_value(holdover::trace::Clock::Steps).unwrap(), "steps");
/// ```
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Clock {
    /// In nanoseconds of simulated time since the start of a run.
    Nanoseconds,
    /// In steps of a counterexample, which has no other time.
    Steps,
}

/// When something was: its time, and its place among all that the trace tells of, because much happens at
/// one instant. It is written as a list of the two.
///
/// ```
/// use holdover::trace::Place;
///
/// let (asked, answered) = (Place { at: 5_000_000, order: 7 }, Place { at: 5_000_000, order: 8 });
/// assert!(asked < answered);
/// assert_eq!(serde_json::to_string(&asked).unwrap(), "[5000000,7]");
/// ```
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default, Debug, Serialize, Deserialize)]
#[serde(from = "(u64, u64)", into = "(u64, u64)")]
pub struct Place {
    /// The time.
    pub at: u64,
    /// How much of what the trace tells of was before.
    pub order: u64,
}

impl From<(u64, u64)> for Place {
    fn from((at, order): (u64, u64)) -> Self {
        Self { at, order }
    }
}

impl From<Place> for (u64, u64) {
    fn from(Place { at, order }: Place) -> Self {
        (at, order)
    }
}

/// What was found wrong.
///
/// ```
/// # use holdover::rule::{Rule, holds};
/// # let shop = holdover::system("shop", |world| world.client("buyer", || async {
/// #     for cents in [300, 100, 300] { holdover::emit(cents) }
/// # }));
/// let once = || {
///     Rule::new("once", "Nobody pays twice.", Vec::new()).on(|seen: &mut Vec<i32>, cents: &i32| {
///         let is_new = !seen.contains(cents);
///         seen.push(*cents);
///         holds(is_new, || format!("{cents} were paid again"))
///     })
/// };
/// # let shop = shop.rule(once);
/// # let plan = holdover::search::quiet(().into());
/// // The buyer pays 300, then 100, then 300 again.
/// let found = holdover::trace::Trace::of(&shop.into(), &plan)?.found.unwrap();
/// assert_eq!(found.statement.as_deref(), Some("Nobody pays twice."));
/// assert_eq!(found.rests_on, [0, 2]);
/// # Ok::<(), holdover::plan::PlanError>(())
/// ```
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Found {
    /// The name of the rule that is broken, or what else it was: a panic, a host that hangs.
    pub rule: String,
    /// What the rule says has to hold, if it says so.
    pub statement: Option<String>,
    /// What happened, in one sentence.
    pub explanation: String,
    /// The host that is to blame, where one is.
    pub host: Option<String>,
    /// When it was found.
    pub place: Place,
    /// The events that it rests on, by their places in the list: the fewest of which the rule would still
    /// say the same. Where no rule judges events, the last ones of the host that is to blame.
    pub rests_on: Vec<usize>,
}

/// Why a text is no trace.
///
/// ```
/// use holdover::trace::Trace;
///
/// let error = Trace::from_json("old.json", r#"{"holdover_trace": 0}"#).unwrap_err();
/// assert_eq!(
///     error.to_string(),
///     "old.json: a trace of version 0, and this holdover reads version 1: write it again",
/// );
/// ```
#[derive(Debug, thiserror::Error)]
pub enum TraceError {
    /// It is one of another version.
    #[error(
        "{file}: a trace of version {version}, and this holdover reads version {VERSION}: write it again"
    )]
    Version {
        /// Where the text came from.
        file: String,
        /// Its version.
        version: u64,
    },
    /// It is something else.
    #[error("{file}: not a trace: {problem}")]
    Malformed {
        /// Where the text came from.
        file: String,
        /// What is wrong with it, on one line.
        problem: String,
    },
}

impl Trace {
    /// The trace as JSON, on one line.
    ///
    /// ```
    /// # let shop = holdover::system("shop", |world| world.client("buyer", || async {}));
    /// # let plan = holdover::search::quiet(().into());
    /// # let trace = holdover::trace::Trace::of(&shop.into(), &plan).unwrap();
    /// let data: serde_json::Value = serde_json::from_str(&trace.to_json())?;
    /// assert_eq!(data["hosts"], serde_json::json!(["buyer"]));
    /// # Ok::<(), serde_json::Error>(())
    /// ```
    pub fn to_json(&self) -> String {
        serde_json::to_string(self).expect("a trace is plain data with names as keys")
    }

    /// Reads a trace from the text of a file of this name.
    ///
    /// ```
    /// # use holdover::trace::Trace;
    /// let error = Trace::from_json("notes.json", "[]").unwrap_err();
    /// assert_eq!(error.to_string(), "notes.json: not a trace: there is no field `holdover_trace`");
    /// ```
    ///
    /// # Errors
    ///
    /// When it is none, or one of another version.
    pub fn from_json(file: &str, text: &str) -> Result<Self, TraceError> {
        let malformed = |problem: String| TraceError::Malformed { file: file.to_owned(), problem };
        let data: Value =
            serde_json::from_str(text).map_err(|error| malformed(error.to_string()))?;
        let version = data.get("holdover_trace").and_then(Value::as_u64);
        match version {
            None => Err(malformed("there is no field `holdover_trace`".into())),
            Some(version) if version != u64::from(VERSION) => {
                Err(TraceError::Version { file: file.to_owned(), version })
            }
            // Read from the text once more, so that the error names its line.
            Some(_) => serde_json::from_str(text).map_err(|error| malformed(error.to_string())),
        }
    }
}
