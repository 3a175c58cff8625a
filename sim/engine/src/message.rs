//! Application-level messages that faults can drop or redeliver.
//!
//! The network only sees bytes. To simulate a queue that loses one kind of message or delivers a
//! job twice, call [`delivery`] where the message is sent.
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
//! assert_eq!(world.records().len(), 2); // The plan redelivers the job.
//! # Ok::<(), holdover::world::UnknownHost>(())
//! ```

pub use crate::world::Delivery;
use crate::world::request;

/// Returns how to deliver a message of this `kind` to the host `to`.
///
/// Outside a simulation, always returns [`Delivery::Once`].
pub fn delivery(to: &str, kind: &str) -> Delivery {
    request::delivery(to, kind).unwrap_or(Delivery::Once)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn messages_are_delivered_once_outside_a_simulation() {
        assert_eq!(delivery("worker", "job"), Delivery::Once);
    }
}
