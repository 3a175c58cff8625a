//! The system under test: its hosts, workload, rules and fault model.
//!
//! See [`holdover_harness::system`](mod@holdover_harness::system) for an introduction.

#[doc(no_inline)]
pub use holdover_harness::system::Closure;
#[doc(inline)]
pub use holdover_harness::system::{
    AnySystem, Depth, Environment, InvalidRead, Safeguard, System, SystemBuilder, system,
};
