//! Plans: the workload, network and faults of one run, as data.
//!
//! A plan holds every input of its run. It can be saved, shrunk and edited, and unlike a seed it
//! still describes the same scenario after the generator changes.

#[doc(hidden)]
pub mod atomic;
mod class;
pub(crate) mod data;
#[doc(hidden)]
pub mod directory;
pub(crate) mod edit;
mod expected;
mod file;
mod format_1;
pub(crate) mod format_2;
pub(crate) mod handwritten;
pub(crate) mod misfit;
mod provenance;
mod saved;
mod shape;
mod start_ups;
mod writer;

use std::collections::BTreeSet;
use std::path::Path;
use std::time::Duration;

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::Value;

pub use crate::wire::role_of;
pub use class::{Class, NOTHING};
pub use data::as_data;
pub use expected::Expected;
pub use misfit::Misfit;
pub(crate) use saved::FORMAT;
pub use saved::SavedPlan;
pub use start_ups::StartUps;

use crate::fault::PlannedFault;
use crate::random::Seed;
use crate::world::{LinkProfile, Order, UnknownHost};

/// The complete input of a run.
///
/// `W` is the system's workload type. Code that handles any system uses the default, a JSON value.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Plan<W = Value> {
    /// The seed for all remaining randomness, such as latencies and ids.
    pub seed: Seed,
    /// The time at which fault injection stops and all temporary faults end.
    pub heal_at_us: u64,
    /// The strategy that orders concurrent packets.
    #[serde(default, skip_serializing_if = "Order::is_uniform")]
    pub order: Order,
    /// The range of network latencies.
    pub link: LinkProfile,
    /// The seeds from which the programs of a system file start up.
    #[serde(default, skip_serializing_if = "StartUps::is_default")]
    pub start_ups: StartUps,
    /// The time without any activity after which the run may end before its faults heal.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub quiet_us: Option<u64>,
    /// Whether faults continue after the clients have finished, even if the system declares no background jobs.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub waits_for_jobs: bool,
    /// The waits for slow jobs that the run leaves out once its clients have finished, in order.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub fast_forwards: Vec<FastForward>,
    /// The Rust hosts that run in processes of their own, even if the system is not isolated.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub isolated: BTreeSet<String>,
    /// The workload.
    pub work: W,
    /// The faults to inject.
    #[serde(default = "Vec::new")]
    pub faults: Vec<PlannedFault>,
}

/// A jump of all clocks to the time of a job that starts long after the clients, such as a nightly one.
///
/// The run's own time stands still, so the times of faults and reports do not include it.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct FastForward {
    /// The time from the end of the clients, or from the previous jump.
    pub after_us: u64,
    /// The time by which the clocks move.
    pub by_us: u64,
}

/// An error from running, reading or writing a plan.
#[derive(Debug, thiserror::Error)]
pub enum PlanError {
    /// A fault names a host that does not exist.
    #[error(transparent)]
    UnknownHost(#[from] UnknownHost),
    /// The system rejects the workload.
    #[error("invalid workload for `{system}`: {problem}")]
    Work {
        /// The system's name.
        system: String,
        /// The reason for the rejection.
        problem: Misfit,
    },
    /// A fault violates an assumption of the system's `Environment`.
    #[error("{fault}: {promise}")]
    Promised {
        /// The fault.
        fault: String,
        /// The violated assumption.
        promise: String,
    },
    /// A fault or a setting names something that the system does not have, or is not understood.
    #[error("{subject}: {problem}")]
    Invalid {
        /// The fault or setting.
        subject: String,
        /// The problem, and what is accepted.
        problem: String,
    },
    /// The system has no client, so a run would test nothing.
    #[error(
        "`{system}` has no client, so nothing would be tested: add one with `world.client(..)`"
    )]
    NoClient {
        /// The system's name.
        system: String,
    },
    /// The minimum latency exceeds the maximum.
    #[error("the minimum latency, {latency_us_min} us, exceeds the maximum, {latency_us_max} us")]
    Latency {
        /// The minimum latency.
        latency_us_min: u64,
        /// The maximum latency.
        latency_us_max: u64,
    },
    /// A duration exceeds [`DAY_US`].
    #[error("`{field}` is {us} us: the limit is {DAY_US} us, a day")]
    TooLong {
        /// The field's path in the plan.
        field: &'static str,
        /// The field's value.
        us: u64,
    },
    /// Another error, with its location in a plan file.
    #[error("{file}:{} {error}", line.map_or_default(|line| format!("{line}:")))]
    InFile {
        /// The file.
        file: String,
        /// The line, if known.
        line: Option<usize>,
        /// The underlying error.
        error: Box<PlanError>,
    },
    /// A sweep's saved plan does not fit its system, as after a host was renamed.
    #[error("{error}. If the plan no longer applies, retire it with: {command}")]
    Inapplicable {
        /// The underlying error, with its file.
        error: Box<PlanError>,
        /// The shell command that deletes the plan.
        command: String,
    },
    /// The input is not a valid saved plan.
    #[error("{file}: not a saved plan: {problem}")]
    Malformed {
        /// The file.
        file: String,
        /// A one-line description of the problem.
        problem: String,
    },
    /// The plan does not match its checksum.
    #[error(
        "{file}: the plan changed after it was saved; to replay the edited plan, remove the line `plan_sha256`"
    )]
    Altered {
        /// The file.
        file: String,
    },
    /// The plan belongs to a different system.
    #[error("{file}: the plan is for the system `{saved}`, not `{asked}`")]
    OtherSystem {
        /// The file.
        file: String,
        /// The system named in the file.
        saved: String,
        /// The system under test.
        asked: String,
    },
    /// The file cannot be read or written.
    #[error("{file}: {error}")]
    File {
        /// The file.
        file: String,
        /// The I/O error.
        error: std::io::Error,
    },
}

/// The limit for every duration in a plan: one day, in microseconds.
pub const DAY_US: u64 = 24 * 60 * 60 * 1_000_000;

/// The network of a plan that does not vary its latency.
pub(crate) const QUIET_LINK: LinkProfile =
    LinkProfile { latency_us_min: 2_000, latency_us_max: 2_000 };

impl PlanError {
    /// Adds the plan's file to this error, and the line where it can be determined.
    #[must_use]
    pub fn in_file(self, file: &Path) -> Self {
        let name = file.display().to_string();
        let field = match &self {
            Self::OtherSystem { saved, asked, .. } => {
                let (saved, asked) = (saved.clone(), asked.clone());
                return Self::OtherSystem { file: name, saved, asked };
            }
            Self::Malformed { .. }
            | Self::Altered { .. }
            | Self::File { .. }
            | Self::Inapplicable { .. }
            | Self::InFile { .. } => return self,
            Self::Work { problem: Misfit { field: Some(field), .. }, .. } => {
                Some(format!("plan.work.{field}"))
            }
            Self::Work { .. } => Some("plan.work".into()),
            Self::Latency { .. } => Some("plan.link.latency_us_min".into()),
            Self::TooLong { field, .. } => Some(format!("plan.{field}")),
            Self::UnknownHost(_)
            | Self::Promised { .. }
            | Self::Invalid { .. }
            | Self::NoClient { .. } => None,
        };
        let text = file::read(file).unwrap_or_default();
        let line = field.and_then(|field| misfit::line_of(&text, &saved::field_path(&text, field)));
        Self::InFile { file: name, line, error: self.into() }
    }
}

impl<W> Plan<W> {
    /// A plan without faults, with the seed 0 and a latency of 2 ms.
    pub fn new(work: W, heal_at_us: u64) -> Self {
        Self {
            seed: Seed(0),
            heal_at_us,
            order: Order::Uniform,
            link: QUIET_LINK,
            start_ups: StartUps::default(),
            quiet_us: None,
            isolated: BTreeSet::new(),
            waits_for_jobs: false,
            fast_forwards: Vec::new(),
            work,
            faults: Vec::new(),
        }
    }

    /// Replaces the workload.
    pub fn with_work<V>(&self, work: V) -> Plan<V> {
        let Self { seed, heal_at_us, order, link, start_ups, quiet_us, waits_for_jobs, .. } = *self;
        let faults = self.faults.clone();
        Plan {
            seed,
            heal_at_us,
            order,
            link,
            start_ups,
            quiet_us,
            waits_for_jobs,
            fast_forwards: self.fast_forwards.clone(),
            isolated: self.isolated.clone(),
            work,
            faults,
        }
    }

    /// The sum of its [fast-forwards](Self::fast_forwards).
    pub(crate) fn fast_forwarded(&self) -> Duration {
        self.fast_forwards.iter().map(|one| Duration::from_micros(one.by_us)).sum()
    }

    /// The time from the end of its clients to its last [fast-forward](Self::fast_forwards).
    pub(crate) fn waits_us(&self) -> u64 {
        self.fast_forwards.iter().map(|one| one.after_us).fold(0, u64::saturating_add)
    }
}

impl<W: Serialize> Plan<W> {
    /// Converts the workload to a JSON value.
    ///
    /// # Panics
    ///
    /// Panics if [`as_data`] fails.
    pub fn any(&self) -> Plan {
        self.with_work(as_data(&self.work).unwrap_or_else(|problem| panic!("{problem}")))
    }
}

impl Plan {
    /// Converts the workload to the type `W`.
    ///
    /// # Errors
    ///
    /// Fails if the workload does not deserialize as `W`.
    pub fn of<W: DeserializeOwned>(&self) -> Result<Plan<W>, Misfit> {
        Ok(self.with_work(misfit::read(&self.work)?))
    }
}
