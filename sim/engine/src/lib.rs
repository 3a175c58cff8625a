//! The simulation engine of [holdover](https://docs.rs/holdover): event queue, hosts, faults and
//! the simulated kernel.
//!
//! Tests should depend on `holdover`, which re-exports the items that they need.
//! This crate has no stable API apart from what holdover's manual names.

pub mod evidence;
pub mod fault;
pub mod fs;
#[doc(hidden)]
pub mod interface;
mod kernel;
pub mod message;
pub mod net;
pub mod point;
pub mod random;
#[cfg(test)]
mod testing;
pub mod time;
pub mod world;

pub use point::point;
pub use world::emit;
