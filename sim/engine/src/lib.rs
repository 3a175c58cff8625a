//! The simulation engine of [holdover](https://docs.rs/holdover): event queue, hosts, faults and
//! the simulated kernel.
//!
//! Tests should depend on `holdover`, which re-exports these modules. Items hidden from this
//! documentation exist for the other holdover crates and may change in any release.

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
