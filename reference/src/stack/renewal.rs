//! Renews leases in a task of its own, as systems do that have a thread for it.
//!
//! So it goes on while the task that does the work is stuck. Whether such a worker keeps its lease
//! is for its design to say: the role knows whether it has got on.

use std::rc::Rc;

use holdover_model::role::{Role, Signal};
use tokio::sync::mpsc::UnboundedReceiver;

use super::host::Desk;
use super::timers::Timers;
use holdover_engine::time::Instant;

/// Tells the role of every renewal that is due, and sends what it says to that.
pub(super) async fn renew<R: Role>(
    desk: Rc<Desk<R>>,
    mut armed: UnboundedReceiver<(Signal, Instant)>,
) {
    let mut timers = Timers::default();
    loop {
        tokio::select! {
            biased;
            Some((signal, due)) = armed.recv() => timers.arm(signal, due),
            signal = timers.next() => {
                let output = desk.step(|role, context, output| role.signal(context, signal, output));
                assert!(output.records.is_empty(), "a renewal is nothing that a worker keeps");
                for (delay, signal) in output.timers {
                    timers.arm(signal, desk.due(delay));
                }
                for (to, message) in output.sends {
                    desk.peers.deliver(to, message).await;
                }
            }
        }
    }
}
