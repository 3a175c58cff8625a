//! Timeouts and intervals of the reference system.

use std::ops::RangeInclusive;
use std::time::Duration;

use holdover_harness::plan::DAY_US;
use holdover_model::role::Delay;
use serde::de::Error;
use serde::{Deserialize, Deserializer, Serialize};

/// The durations of the protocol's [`Delay`]s and of the failure detector.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Timing {
    /// The duration of a lease.
    #[serde(deserialize_with = "wait")]
    pub lease_term_us: u64,
    /// The time until a holder that makes progress renews its lease.
    #[serde(deserialize_with = "wait")]
    pub renewal_us: u64,
    /// The time until an unanswered request is resent.
    #[serde(deserialize_with = "wait")]
    pub resend_us: u64,
    /// The timeout of a dispatched mutation.
    #[serde(deserialize_with = "wait")]
    pub attempt_timeout_us: u64,
    /// The time until a denied acquisition is retried.
    #[serde(deserialize_with = "wait")]
    pub poll_us: u64,
    /// The time until an agent tries another worker.
    #[serde(deserialize_with = "wait")]
    pub agent_timeout_us: u64,
    /// The time until an unused lease is released.
    #[serde(deserialize_with = "wait")]
    pub idle_us: u64,
    /// The time between the destination admitting a mutation and committing it.
    #[serde(deserialize_with = "span")]
    pub effect_us: u64,
    /// The supervisor's heartbeat interval.
    #[serde(deserialize_with = "wait")]
    pub heartbeat_us: u64,
    /// The silence after which the supervisor suspects a worker.
    #[serde(deserialize_with = "wait")]
    pub suspicion_us: u64,
    /// The retention period of the ledger and the destination, if the design limits it.
    #[serde(default = "a_day_us", deserialize_with = "span", skip_serializing_if = "is_a_day")]
    pub retention_us: u64,
}

/// The default retention outlasts any run.
const fn a_day_us() -> u64 {
    DAY_US
}

/// Reads a retry interval. Below the minimum, a role would retry before any response could arrive.
fn wait<'de, D: Deserializer<'de>>(deserializer: D) -> Result<u64, D::Error> {
    within(10_000..=DAY_US, deserializer)
}

/// Reads a duration of at most one day.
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

#[allow(clippy::trivially_copy_pass_by_ref, reason = "serde passes a reference")]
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

    /// The time for which an operation is retained.
    pub fn retention(&self) -> Duration {
        Duration::from_micros(self.retention_us)
    }

    /// Every duration with its name, in microseconds.
    pub(crate) fn named(&self) -> [(&'static str, u64); 11] {
        [
            ("the lease term", self.lease_term_us),
            ("the renewal interval", self.renewal_us),
            ("the resend interval", self.resend_us),
            ("the attempt timeout", self.attempt_timeout_us),
            ("the poll interval", self.poll_us),
            ("the agent timeout", self.agent_timeout_us),
            ("the idle lease timeout", self.idle_us),
            ("the commit latency", self.effect_us),
            ("the heartbeat interval", self.heartbeat_us),
            ("the suspicion timeout", self.suspicion_us),
            ("the retention period", self.retention_us),
        ]
    }

    /// The duration of a delay.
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
