//! A model of worker takeover and operation identity, with a bounded model checker.
//!
//! Describe a system's safeguards as a [`Design`](design::Design), then [`check`] it. The protocol
//! uses no sockets, files, clocks or threads, so `holdover` can run the same code in simulation.
//!
//! * [`design`]: safeguards as settings, read from TOML.
//! * [`role`]: the protocol as pure state machines, configured by a design.
//! * [`check`]: the model checker.
//! * [`ablate`]: finds the safeguards that a design depends on.
//! * [`repair`]: finds the smallest changes that make a design meet its guarantees.
//! * [`trial`]: lets ablation and repair confirm their results in simulation.
//! * [`validate`]: checks that a design could have produced a recorded run.
//!
//! Re-exported from `holdover-events`:
//!
//! * [`event`]: the built-in event schema.
//! * [`identity`], [`resource`], [`lease`], [`envelope`], [`receipt`]: the types of event fields.
//! * [`intent`]: the immutable record of one intended effect, and its hash.
//! * [`invariant`]: the built-in invariants.
//! * [`parallel`]: an order-preserving parallel map.
//!
//! This crate has no stable API apart from what holdover's manual names.

pub mod ablate;
pub mod check;
pub mod design;
pub mod repair;
pub mod role;
pub mod trial;
pub mod validate;

mod shared;

use holdover_events::unordered;
#[doc(inline)]
pub use holdover_events::{
    envelope, event, identity, intent, invariant, lease, parallel, receipt, resource,
};
