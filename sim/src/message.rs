//! Application-level messages that faults can drop or redeliver.
//!
//! See [`holdover_engine::message`](mod@holdover_engine::message) for an introduction.

#[doc(inline)]
pub use holdover_engine::message::{Delivery, delivery};
