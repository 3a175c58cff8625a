//! What people do to the system while it runs: take a lease back, replace a resource, load a
//! configuration with a mistake in it.
//!
//! None of that is a fault of any host, and no role does it by itself. A plan says what happens
//! when. What a host misses because it is down does not happen.

use std::fmt;
use std::time::Duration;

use holdover_model::role::Signal;
use serde::{Deserialize, Serialize};
use tokio::sync::mpsc::{UnboundedReceiver, unbounded_channel};

use super::Effect;
use super::task;
use holdover_engine::time::sleep;
use holdover_engine::world::since_start;

/// One thing that somebody does.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Intervention {
    /// The authority takes back whatever lease there is on the resource that this effect changes.
    Revoke(Effect),
    /// The resource that this effect changes is deleted and made anew.
    Recreate(Effect),
    /// The destination's configuration is loaded again, with a mistake in what it says of the fence.
    Misconfigure,
}

impl Intervention {
    /// Whom it is done to.
    pub(super) fn host(self) -> &'static str {
        match self {
            Self::Revoke(_) => "authority",
            Self::Recreate(_) | Self::Misconfigure => "destination",
        }
    }

    /// How the role hears of it.
    pub(super) fn signal(self) -> Signal {
        match self {
            Self::Revoke(effect) => Signal::Revoke(effect.target().resource_id()),
            Self::Recreate(effect) => Signal::Recreate(effect.target().resource_id()),
            Self::Misconfigure => Signal::Misconfigure,
        }
    }
}

impl fmt::Display for Intervention {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Revoke(effect) => {
                write!(f, "the lease on {} is taken back", effect.target().resource_id())
            }
            Self::Recreate(effect) => {
                write!(f, "{} is deleted and made anew", effect.target().resource_id())
            }
            Self::Misconfigure => f.write_str("the destination's fence is misconfigured"),
        }
    }
}

/// Gives a role what is done to it, each signal at its time since the start of the run.
pub(super) fn intervene(signals: &[(Duration, Signal)]) -> UnboundedReceiver<Signal> {
    let (done, stimuli) = unbounded_channel();
    let up_for = since_start().unwrap_or_default();
    for (at, signal) in signals {
        let Some(delay) = at.checked_sub(up_for) else { continue };
        let (done, signal) = (done.clone(), signal.clone());
        task::start(async move {
            sleep(delay).await;
            // Nobody listens any more if the role has stopped.
            let _ = done.send(signal);
        });
    }
    stimuli
}
