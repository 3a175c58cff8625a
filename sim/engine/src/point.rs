//! Named points in the code under test, where a fault can strike exactly.
//!
//! A freeze at a point stops the task right there, along with its host; a stall stops the
//! task alone; after a crash the task never gets past it. Outside a simulation a point is
//! always passed at once and costs nearly nothing.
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
//! // With a crash at the point the worker begins anew: it reserves twice and charges once.
//! let records = world.records();
//! let events = records.iter().map(|record| record.event.kind().to_string());
//! assert!(events.eq(["reserved", "reserved", "charged"]));
//! # Ok::<(), holdover::world::UnknownHost>(())
//! ```

use std::future::Future;
use std::pin::Pin;
use std::task::{Context, Poll};

use crate::time::ready_in_turn;
use crate::world::{StallId, context};

/// Marks a moment that a plan can name, for example `point("before-effect").await`.
///
/// ```
/// use holdover::fault::{Fault, PlannedFault, Trigger};
/// use holdover::point;
/// # use std::time::Duration;
/// # use holdover::{random::Seed, world::{RunEnd, World}};
/// # #[derive(Debug, serde::Serialize)] struct Charged;
/// # let mut world = World::new(Seed(1), Default::default());
///
/// world.client("worker", || async {
///     point("before-charge").await;
///     holdover::emit(Charged);
/// });
/// let trigger = Trigger::Point { host: "worker".into(), name: "before-charge".into(), nth: 1 };
/// let fault = Fault::Freeze { host: "worker".into(), for_us: 5_000_000 };
/// world.plan(PlannedFault { trigger, fault })?;
/// # assert_eq!(world.run_until_clients_end(Duration::from_secs(60)), RunEnd::Stopped);
/// assert_eq!(world.records()[0].at_ns, 5_000_000_000);
/// # Ok::<(), holdover::world::UnknownHost>(())
/// ```
pub fn point(name: &str) -> Point<'_> {
    Point { name, reached: false, stall: None }
}

/// The future of [`point`].
///
/// ```
/// use std::pin::pin;
/// use std::task::{Context, Waker};
///
/// // Outside of a simulation nothing waits for it, so it can stay in what is shipped.
/// let mut context = Context::from_waker(Waker::noop());
/// assert!(pin!(holdover::point("before-charge")).poll(&mut context).is_ready());
/// ```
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
        context::with_current(|core, host| {
            if !self.reached {
                self.reached = true;
                self.stall = core.reach_point(host, self.name);
            }
            if core.is_halted(host) {
                core.wake_at_thaw(host, cx.waker());
                Poll::Pending
            } else if self.stall.is_some_and(|id| core.is_stalled(id, cx.waker())) {
                Poll::Pending
            } else {
                ready_in_turn(cx)
            }
        })
        .unwrap_or(Poll::Ready(()))
    }
}
