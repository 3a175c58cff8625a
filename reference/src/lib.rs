//! The lease and identity protocol of [`holdover_model`] as a system under test.
//!
//! Two workers, a supervisor, two agents, the authority, the ledger and the destination communicate
//! over sockets and persist their state in files. [`Reference`] implements
//! [`System`](holdover_harness::system::System) through the same public API as any other system.
//!
//! ```
//! use holdover_model::design::Design;
//!
//! let design = Design::named("push-before-ready").unwrap();
//! holdover_reference::sweep(design).seeds(0..20).assert_holds();
//! ```
//!
//! * [`work`]: the workloads.
//! * [`stack`]: each role as a host.
//! * [`situation`]: coverage goals.
//! * [`checklist`]: the built-in acceptance rows.
//! * [`directed`]: reproduces a checker counterexample in simulation.
//! * [`trial`]: simulates designs that passed the checker.
//! * [`zoo`]: checks the built-in designs, and generates random ones.
//! * [`report`]: output for these tools.
//!
//! This crate has no stable API apart from what holdover's manual names.

mod accept;
pub mod checklist;
pub mod directed;
mod guided;
mod hosts;
pub mod report;
mod search;
pub mod situation;
pub mod stack;
mod system;
pub mod trial;
pub mod work;
pub mod zoo;

pub use guided::sweep;
pub use system::{Reference, run, run_with};
pub use work::{Plan, Work};
