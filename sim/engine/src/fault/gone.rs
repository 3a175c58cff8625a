//! What never comes back.
//!
//! Every other fault is over at some time, at the latest when everything heals. These are not: a
//! takeover is for the worker that is gone, and what was asked for has to come to its end without
//! it. A plan can take away one worker so, and nobody whom the others cannot do without.

use std::fmt;

use serde::{Deserialize, Serialize};

/// One way in which a host is lost to all others. No heal ends it.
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
/// world.heal_at(Duration::from_secs(2)); // That does not bring her back.
/// assert_ne!(world.run_until_clients_end(Duration::from_secs(10)), RunEnd::Stopped);
/// assert_eq!(world.busy_clients(), ["anna"]);
/// # Ok::<(), holdover::world::UnknownHost>(())
/// ```
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", deny_unknown_fields)]
pub enum GoneFault {
    /// The machine loses power and nobody starts it again.
    Crash {
        /// Who crashes.
        host: String,
    },
    /// The process stops and never goes on, nor does one that is started after a crash. Its kernel
    /// lives: it acknowledges what arrives.
    Freeze {
        /// Who stops.
        host: String,
    },
    /// Nothing passes any more between a host and all others, in either direction. It works on.
    CutOff {
        /// Who is cut off.
        host: String,
    },
    /// The next task of a host that reaches a named point never gets beyond it, while all other
    /// tasks of the process live on: it answers its supervisor, and renews what it holds.
    ///
    /// Only a crash ends it, together with the process.
    Stall {
        /// On which host.
        host: String,
        /// At which point.
        point: String,
    },
}

impl GoneFault {
    /// Who is lost.
    ///
    /// ```
    /// # use holdover::fault::GoneFault;
    /// let fault = GoneFault::Stall { host: "shop".into(), point: "before-answer".into() };
    /// assert_eq!(fault.host(), "shop");
    /// ```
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
            Self::Crash { host } => write!(f, "crash {host} for good"),
            Self::Freeze { host } => write!(f, "freeze {host} for good"),
            Self::CutOff { host } => write!(f, "cut {host} off from everybody for good"),
            Self::Stall { host, point } => {
                write!(f, "stall the next task of {host} at point {point} for good")
            }
        }
    }
}
