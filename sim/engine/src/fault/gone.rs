//! Permanent failures.
//!
//! Healing ends every other fault. After one of these, the workload must complete without the lost
//! host. A plan may remove one host, and only one that the environment declares expendable.

use std::fmt;

use serde::{Deserialize, Serialize};

/// A permanent failure of a host. Healing does not end it.
///
/// ```
/// use holdover::fault::{Fault, GoneFault, PlannedFault, Trigger};
/// use holdover::time::sleep;
/// # use std::time::Duration;
/// # use holdover::{random::Seed, world::{RunEnd, World}};
/// # let mut world = World::new(Seed(1), Default::default());
///
/// world.client("anna", || sleep(Duration::from_secs(5)));
/// let fault = Fault::Gone(GoneFault::Freeze { host: "anna".into() });
/// world.plan(PlannedFault { trigger: Trigger::At { at_us: 1_000_000 }, fault })?;
/// world.heal_at(Duration::from_secs(2)); // Healing does not end the fault.
/// assert_ne!(world.run_until_clients_end(Duration::from_secs(10)), RunEnd::Stopped);
/// assert_eq!(world.busy_clients(), ["anna"]);
/// # Ok::<(), holdover::world::UnknownHost>(())
/// ```
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", deny_unknown_fields)]
pub enum GoneFault {
    /// Cuts the machine's power. It never reboots.
    Crash {
        /// The host.
        host: String,
    },
    /// Freezes the process permanently, even across a crash. The kernel still acknowledges packets.
    Freeze {
        /// The host.
        host: String,
    },
    /// Blocks all traffic to and from the host, which keeps running.
    CutOff {
        /// The host.
        host: String,
    },
    /// Blocks the next task that reaches a failpoint until its process crashes. Other tasks keep
    /// answering health checks and renewing leases.
    Stall {
        /// The host.
        host: String,
        /// The failpoint's name.
        point: String,
    },
}

impl GoneFault {
    /// Returns the affected host.
    pub fn host(&self) -> &str {
        match self {
            Self::Crash { host }
            | Self::Freeze { host }
            | Self::CutOff { host }
            | Self::Stall { host, .. } => host,
        }
    }

    pub(crate) fn host_mut(&mut self) -> &mut String {
        match self {
            Self::Crash { host }
            | Self::Freeze { host }
            | Self::CutOff { host }
            | Self::Stall { host, .. } => host,
        }
    }
}

impl fmt::Display for GoneFault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Crash { host } => write!(f, "crash {host} permanently"),
            Self::Freeze { host } => write!(f, "freeze {host} permanently"),
            Self::CutOff { host } => write!(f, "isolate {host} permanently"),
            Self::Stall { host, point } => {
                write!(f, "stall the next task of {host} at point {point} permanently")
            }
        }
    }
}
