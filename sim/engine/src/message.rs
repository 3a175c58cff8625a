//! Messages of a named kind, which a fault can lose or repeat.
//!
//! A network knows bytes. Where a queue loses one kind of message, or hands the same job out
//! twice, the code under test has to say what it is about to send: once, at the place where
//! it sends. Outside of a simulation every message is delivered once.
//!
//! ```
//! use holdover::message::{Delivery, delivery};
//! # use std::time::Duration;
//! # use holdover::fault::{Fault, PlannedFault, Trigger};
//! # use holdover::{random::Seed, time::sleep, world::{RunEnd, World}};
//! # #[derive(Debug, serde::Serialize)] struct Sent;
//! # fn send() { holdover::emit(Sent); }
//!
//! # let mut world = World::new(Seed(1), Default::default());
//! # world.host("worker", || async {});
//! # world.client("queue", || async {
//! # sleep(Duration::from_millis(1)).await;
//! match delivery("worker", "job") {
//!     Delivery::Once => send(),
//!     Delivery::Never => {}
//!     Delivery::AgainAfter(pause) => {
//!         send();
//!         sleep(pause).await;
//!         send();
//!     }
//! }
//! # });
//! # let (from, to, kind) = ("queue".into(), "worker".into(), "job".into());
//! # let fault = Fault::Redeliver { from, to, kind, after_us: 1_000_000 };
//! # world.plan(PlannedFault { trigger: Trigger::At { at_us: 0 }, fault })?;
//! # assert_eq!(world.run_until_clients_end(Duration::from_secs(60)), RunEnd::Stopped);
//! assert_eq!(world.records().len(), 2); // In a run whose plan has the job handed out twice.
//! # Ok::<(), holdover::world::UnknownHost>(())
//! ```

pub use crate::world::Delivery;
use crate::world::context;

/// Asks what becomes of a message of this kind that is about to be sent to a host.
///
/// ```
/// use holdover::message::{Delivery, delivery};
///
/// assert_eq!(delivery("worker-A", "perform"), Delivery::Once);
/// ```
pub fn delivery(to: &str, kind: &str) -> Delivery {
    context::with_current(|core, host| core.delivery(host, to, kind)).unwrap_or(Delivery::Once)
}
