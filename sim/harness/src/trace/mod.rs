//! A serialisable record of one run, for timelines and external tools.
//!
//! A trace holds the hosts, events, messages, faults and leases of a run, and its finding with the
//! evidence. `docs/reference/formats.md` documents the JSON format. The
//! [HTML timeline](crate::report::html) is drawn from a trace alone.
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

mod annotation;
mod comparison;
pub(crate) mod conversation;
#[cfg(feature = "model")]
mod counterexample;
mod effect;
mod event;
mod evidence;
mod excerpt;
mod fault_span;
mod identity;
mod journal;
mod log;
mod message;
mod migration;
pub(crate) mod output;
mod recorded;
mod run;
mod tenure;
mod withheld;

use holdover_events::text::printable_json;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::plan::{self, Plan, format_2};
use crate::rule::Explanation;
pub use effect::Effect;
pub use event::Event;
pub use fault_span::FaultSpan;
pub use log::Log;
pub use message::{Fate, Message};
pub use tenure::{Tenure, TenureKind};

/// The trace format version that this crate reads and writes.
pub const VERSION: u32 = 1;

/// A record of one run or one model checker counterexample.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Trace {
    /// The version of the format: [`VERSION`].
    #[serde(rename = "holdover_trace")]
    pub version: u32,
    /// The holdover version that wrote the trace.
    pub written_by: String,
    /// The system, or the design that was checked.
    pub system: String,
    /// The unit of time.
    pub clock: Clock,
    /// The end of the run.
    pub end: Place,
    /// The hosts, in the order in which the system adds them.
    pub hosts: Vec<String>,
    /// The emitted events, in order.
    pub events: Vec<Event>,
    /// The messages, in the order sent.
    pub messages: Vec<Message>,
    /// The `tracing` output and the output of programs, in order.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub logs: Vec<Log>,
    /// The entries that the report of the failure shows, in order.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub marks: Vec<Mark>,
    /// The injected faults and their durations.
    pub faults: Vec<FaultSpan>,
    /// The leases and fences.
    pub tenures: Vec<Tenure>,
    /// The finding, if the run failed.
    pub found: Option<Found>,
    /// The explanation of the failure, one sentence per element.
    pub explanation: Vec<String>,
    /// The steps among those sentences, without their numbers.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub steps: Vec<String>,
    /// The other sentences, apart from the finding itself.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub notes: Vec<String>,
    /// A heading, and then a line for each version of a row that ends wrong.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub versions: Vec<String>,
    /// The description of the plan, one line per element.
    pub told: Vec<String>,
    /// The plan, if the trace is of a simulated run.
    pub plan: Option<Plan>,
    /// The format of [plan files](crate::plan::SavedPlan) whose keys `plan` has.
    #[serde(default = "earliest_plan_format")]
    pub plan_format: u32,
}

fn earliest_plan_format() -> u32 {
    format_2::FORMAT
}

/// The unit of time in a trace.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Clock {
    /// Nanoseconds of simulated time since the start of the run.
    Nanoseconds,
    /// Steps of a counterexample.
    Steps,
}

/// A position in a trace: a time, and an index that orders entries with the same time. Serialised
/// as `[at, order]`.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default, Debug, Serialize, Deserialize)]
#[serde(from = "(u64, u64)", into = "(u64, u64)")]
pub struct Place {
    /// The time.
    pub at: u64,
    /// The number of earlier entries in the trace.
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

/// Marks an event, a message or a line of output as relevant to the finding.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Mark {
    /// The position of the entry.
    pub place: Place,
    /// The host of the entry.
    pub host: String,
    /// The facts that the entry does not show, if any.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub remark: String,
}

/// The finding of a trace.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Found {
    /// The name of the broken rule or built-in check.
    pub rule: String,
    /// The rule's statement, if it has one.
    pub statement: Option<String>,
    /// The description, as one text.
    pub explanation: String,
    /// The parts of that description.
    #[serde(default)]
    pub parts: Explanation,
    /// The responsible host, if known.
    pub host: Option<String>,
    /// The position of the failure.
    pub place: Place,
    /// The indices of a minimal set of events that produces the violation. If it does not follow
    /// from events, the last events of the responsible host.
    pub rests_on: Vec<usize>,
}

/// An error from reading a trace.
#[derive(Debug, thiserror::Error)]
pub enum TraceError {
    /// The format version is not supported.
    #[error(
        "{file}: unsupported trace version {version}, expected {VERSION}; regenerate the trace"
    )]
    Version {
        /// The file name.
        file: String,
        /// The file's format version.
        version: u64,
    },
    /// The text is not a valid trace.
    #[error("{file}: not a trace: {problem}")]
    Malformed {
        /// The file name.
        file: String,
        /// A one-line description of the error.
        problem: String,
    },
}

impl Trace {
    /// The trace as JSON, on one line.
    pub fn to_json(&self) -> String {
        printable_json(
            &serde_json::to_string(self).expect("a trace is plain data with names as keys"),
        )
    }

    /// Parses a trace. `file` labels errors.
    ///
    /// # Errors
    ///
    /// Fails if the text is malformed or has another format version.
    pub fn from_json(file: &str, text: &str) -> Result<Self, TraceError> {
        let malformed = |problem: String| TraceError::Malformed { file: file.to_owned(), problem };
        let data: Value =
            serde_json::from_str(text).map_err(|error| malformed(error.to_string()))?;
        let version = data.get("holdover_trace").and_then(Value::as_u64);
        match version {
            None => Err(malformed("missing field `holdover_trace`".into())),
            Some(version) if version != u64::from(VERSION) => {
                Err(TraceError::Version { file: file.to_owned(), version })
            }
            // Parse the text again, so that an error has a line number.
            Some(_) => {
                let mut trace: Self =
                    serde_json::from_str(text).map_err(|error| malformed(error.to_string()))?;
                if trace.plan_format == format_2::FORMAT {
                    trace
                        .plan
                        .iter_mut()
                        .try_for_each(format_2::migrate_plan)
                        .map_err(malformed)?;
                    trace.plan_format = plan::FORMAT;
                }
                migration::take_marks_from_logs(&mut trace);
                if data["found"]["parts"].is_null() {
                    migration::recover_parts(&mut trace);
                }
                Ok(trace)
            }
        }
    }
}

#[cfg(test)]
mod tests {

    use super::*;
    use crate::rule::{Rule, holds};

    #[test]
    fn a_place_is_written_as_a_pair() {
        let (asked, answered) =
            (Place { at: 5_000_000, order: 7 }, Place { at: 5_000_000, order: 8 });
        assert!(asked < answered);
        assert_eq!(serde_json::to_string(&asked).unwrap(), "[5000000,7]");
    }

    #[test]
    fn a_finding_has_its_statement_and_evidence() -> Result<(), crate::plan::PlanError> {
        let shop = crate::system("shop", |world| {
            world.client("buyer", || async {
                for cents in [300, 100, 300] {
                    holdover_engine::emit(cents);
                }
            });
        });
        let once = || {
            Rule::new("once", "No buyer pays twice.", Vec::new()).on(
                |seen: &mut Vec<i32>, cents: &i32| {
                    let is_new = !seen.contains(cents);
                    seen.push(*cents);
                    holds(is_new, || format!("{cents} were paid again"))
                },
            )
        };
        let shop = shop.rule(once);
        let plan = crate::search::quiet(().into());
        // The buyer pays 300, then 100, then 300 again.
        let found = crate::trace::Trace::of(&shop.into(), &plan)?.found.unwrap();
        assert_eq!(found.statement.as_deref(), Some("No buyer pays twice."));
        assert_eq!(found.rests_on, [0, 2]);
        Ok(())
    }

    #[test]
    fn another_version_is_rejected() {
        let error = Trace::from_json("old.json", r#"{"holdover_trace": 0}"#).unwrap_err();
        assert_eq!(
            error.to_string(),
            "old.json: unsupported trace version 0, expected 1; regenerate the trace",
        );
    }

    #[test]
    fn other_json_is_rejected() {
        let error = Trace::from_json("notes.json", "[]").unwrap_err();
        assert_eq!(error.to_string(), "notes.json: not a trace: missing field `holdover_trace`");
    }
}
