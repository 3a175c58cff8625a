//! How long the reference system waits for what.

use std::ops::RangeInclusive;
use std::time::Duration;

use holdover_harness::plan::DAY_US;
use holdover_model::role::Delay;
use serde::de::Error;
use serde::{Deserialize, Deserializer, Serialize};

/// The durations behind the protocol's [`Delay`]s, and the failure detector's own.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Timing {
    /// How long a lease lasts.
    #[serde(deserialize_with = "wait")]
    pub lease_term_us: u64,
    /// After which part of its term a lease is renewed, if its holder has got on.
    #[serde(deserialize_with = "wait")]
    pub renewal_us: u64,
    /// When an unanswered question is asked again.
    #[serde(deserialize_with = "wait")]
    pub resend_us: u64,
    /// When a dispatched mutation counts as unanswered.
    #[serde(deserialize_with = "wait")]
    pub attempt_timeout_us: u64,
    /// When a refused acquisition is tried again.
    #[serde(deserialize_with = "wait")]
    pub poll_us: u64,
    /// When an agent asks another worker.
    #[serde(deserialize_with = "wait")]
    pub agent_timeout_us: u64,
    /// When a lease that nobody uses is given back.
    #[serde(deserialize_with = "wait")]
    pub idle_us: u64,
    /// How long a mutation is inside the destination before it has its effect.
    #[serde(deserialize_with = "span")]
    pub effect_us: u64,
    /// How often the supervisor asks whether a worker is there.
    #[serde(deserialize_with = "wait")]
    pub heartbeat_us: u64,
    /// After how much silence it suspects one.
    #[serde(deserialize_with = "wait")]
    pub suspicion_us: u64,
    /// How long ledger and destination remember an operation, where that is not for ever.
    #[serde(default = "a_day_us", deserialize_with = "span", skip_serializing_if = "is_a_day")]
    pub retention_us: u64,
}

/// As long as any run: what is usual is that a retry never comes so late.
const fn a_day_us() -> u64 {
    DAY_US
}

/// A time for which somebody waits before asking once more. With less than this it would ask before anybody can
/// have answered, and do nothing else.
fn wait<'de, D: Deserializer<'de>>(deserializer: D) -> Result<u64, D::Error> {
    within(10_000..=DAY_US, deserializer)
}

/// Any other time that is not longer than a run.
pub(crate) fn span<'de, D: Deserializer<'de>>(deserializer: D) -> Result<u64, D::Error> {
    within(0..=DAY_US, deserializer)
}

fn within<'de, D: Deserializer<'de>>(
    accepted: RangeInclusive<u64>,
    deserializer: D,
) -> Result<u64, D::Error> {
    let us = u64::deserialize(deserializer)?;
    if accepted.contains(&us) {
        return Ok(us);
    }
    let (least, most) = accepted.into_inner();
    Err(D::Error::custom(format!("{us} us; from {least} to {most} are accepted")))
}

#[allow(clippy::trivially_copy_pass_by_ref, reason = "serde asks so")]
fn is_a_day(us: &u64) -> bool {
    *us == DAY_US
}

impl Default for Timing {
    fn default() -> Self {
        Self {
            lease_term_us: 700_000,
            renewal_us: 300_000,
            resend_us: 120_000,
            attempt_timeout_us: 150_000,
            poll_us: 90_000,
            agent_timeout_us: 900_000,
            idle_us: 400_000,
            effect_us: 500,
            heartbeat_us: 150_000,
            suspicion_us: 400_000,
            retention_us: DAY_US,
        }
    }
}

impl Timing {
    /// The duration of a lease.
    pub fn lease_term(&self) -> Duration {
        Duration::from_micros(self.lease_term_us)
    }

    /// How long an operation is remembered.
    pub fn retention(&self) -> Duration {
        Duration::from_micros(self.retention_us)
    }

    /// Every duration with its name, in microseconds.
    pub(crate) fn named(&self) -> [(&'static str, u64); 11] {
        [
            ("a lease's term", self.lease_term_us),
            ("the time to a renewal", self.renewal_us),
            ("the time to a resend", self.resend_us),
            ("the time that a try waits for its answer", self.attempt_timeout_us),
            ("the time between two polls", self.poll_us),
            ("an agent's patience", self.agent_timeout_us),
            ("the time that an unused lease is kept", self.idle_us),
            ("the time that a mutation takes inside the destination", self.effect_us),
            ("the time between two heartbeats", self.heartbeat_us),
            ("the time to a suspicion", self.suspicion_us),
            ("the time that an operation is remembered", self.retention_us),
        ]
    }

    /// The duration behind a delay.
    pub fn of(&self, delay: Delay) -> Duration {
        Duration::from_micros(match delay {
            Delay::LeaseTerm => self.lease_term_us,
            Delay::Renewal => self.renewal_us,
            Delay::Resend => self.resend_us,
            Delay::AttemptTimeout => self.attempt_timeout_us,
            Delay::Poll => self.poll_us,
            Delay::AgentTimeout => self.agent_timeout_us,
            Delay::Idle => self.idle_us,
            Delay::Effect | Delay::Insertion => self.effect_us,
        })
    }
}
