//! Delivery of a workload's interventions to a role.

use std::time::Duration;

use holdover_engine::time::sleep;
use holdover_engine::world::since_start;
use holdover_model::role::Signal;
use tokio::sync::mpsc::{UnboundedReceiver, unbounded_channel};

use super::task;

/// Delivers each signal at its time since the start of the run.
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
