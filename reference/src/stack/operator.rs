//! Delivery of a workload's interventions to a role.

use std::time::Duration;

use holdover_engine::time::sleep;
use holdover_engine::world::since_start;
use holdover_model::role::Signal;
use tokio::sync::mpsc::{UnboundedReceiver, unbounded_channel};

use super::task;

/// Delivers each signal at its time since the start of the run.
pub(super) fn intervene(signals: &[(Duration, Signal)]) -> UnboundedReceiver<Signal> {
    let (sender, external) = unbounded_channel();
    let elapsed = since_start().unwrap_or_default();
    for (at, signal) in signals {
        let Some(delay) = at.checked_sub(elapsed) else { continue };
        let (sender, signal) = (sender.clone(), signal.clone());
        task::start(async move {
            sleep(delay).await;
            // The role may have stopped.
            let _ = sender.send(signal);
        });
    }
    external
}
