//! Failpoints: named places in the code under test where faults can be injected.
//!
//! A freeze at a failpoint pauses the task and its host, a stall pauses only the task, and a crash
//! ends the task there.
//!
//! ```
//! # use std::time::Duration;
//! # use holdover::fault::{Fault, PlannedFault, Trigger};
//! # use holdover::{point, random::Seed, world::{RunEnd, World}};
//! # #[derive(Debug, serde::Serialize)] struct Reserved;
//! # #[derive(Debug, serde::Serialize)] struct Charged;
//! # let mut world = World::new(Seed(1), Default::default());
//! world.client("worker", || async {
//!     holdover::emit(Reserved);
//!     point("before-charge").await;
//!     holdover::emit(Charged);
//! });
//! # let trigger = Trigger::Point { host: "worker".into(), name: "before-charge".into(), nth: 1 };
//! # let fault = Fault::Crash { host: "worker".into(), restart_after_us: 1_000_000 };
//! # world.plan(PlannedFault { trigger, fault })?;
//! # assert_eq!(world.run_until_clients_end(Duration::from_secs(60)), RunEnd::Stopped);
//! // After a crash at the failpoint the worker restarts: it reserves twice and charges once.
//! let records = world.records();
//! let events = records.iter().map(|record| record.event.kind().to_string());
//! assert!(events.eq(["reserved", "reserved", "charged"]));
//! # Ok::<(), holdover::world::UnknownHost>(())
//! ```

use std::future::Future;
use std::pin::Pin;
use std::task::{Context, Poll};

use crate::time::ready_cooperatively;
use crate::world::{StallId, context, request};

/// Marks a failpoint, for example `point("before-effect").await`.
///
/// Outside a simulation the future is always ready, so the call can stay in production code.
#[doc(alias = "failpoint")]
pub fn point(name: &str) -> Point<'_> {
    Point { name, reached: false, stall: None }
}

/// The future returned by [`point`].
#[derive(Debug)]
#[must_use = "a point is only reached when it is awaited"]
pub struct Point<'a> {
    name: &'a str,
    reached: bool,
    stall: Option<StallId>,
}

impl Future for Point<'_> {
    type Output = ();

    fn poll(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<()> {
        if !self.reached {
            self.reached = true;
            self.stall = request::reach_point(self.name).flatten();
        }
        if request::is_isolated() {
            // The supervisor does not resume a frozen thread, so only a stall is left to wait for.
            return match self.stall {
                Some(stall) => request::poll_stall(stall, cx),
                None => ready_cooperatively(cx),
            };
        }
        context::with_current(|core, host| {
            if core.is_halted(host) {
                core.wake_at_thaw(host, cx.waker());
                Poll::Pending
            } else if self.stall.is_some_and(|id| core.is_stalled(id, cx.waker())) {
                Poll::Pending
            } else {
                ready_cooperatively(cx)
            }
        })
        .unwrap_or(Poll::Ready(()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_point_is_ready_outside_a_simulation() {
        let mut context = Context::from_waker(std::task::Waker::noop());
        assert!(Pin::new(&mut point("any")).poll(&mut context).is_ready());
    }
}
