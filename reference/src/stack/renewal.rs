//! Lease renewal in a separate task, like a renewal thread.
//!
//! Renewal continues while the working task is stuck. The design decides whether a worker that
//! makes no progress keeps its lease.

use std::rc::Rc;

use holdover_model::role::{Role, Signal};
use tokio::sync::mpsc::UnboundedReceiver;

use super::host_state::HostState;
use super::timers::Timers;
use holdover_engine::time::Instant;

/// Signals each due renewal to the role and sends the resulting messages.
pub(super) async fn renew<R: Role>(
    state: Rc<HostState<R>>,
    mut armed: UnboundedReceiver<(Signal, Instant)>,
) {
    let mut timers = Timers::default();
    loop {
        tokio::select! {
            biased;
            Some((signal, due)) = armed.recv() => timers.arm(signal, due),
            signal = timers.next() => {
                let output = state.step(|role, context, output| role.signal(context, signal, output));
                assert!(output.records.is_empty(), "a renewal must not produce records");
                for (delay, signal) in output.timers {
                    timers.arm(signal, state.due(delay));
                }
                for (to, message) in output.sends {
                    state.peers.deliver(to, message).await;
                }
            }
        }
    }
}
