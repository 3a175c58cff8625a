//! The reference system: the protocol of [`holdover_model`], running.
//!
//! Two workers, one supervisor, two agents, the authority, the ledger and the destination talk over
//! sockets and keep files. It is a system like any other: [`Reference`] implements
//! [`System`](holdover_harness::system::System), and nothing here has a door that yours has not.
//!
//! ```
//! use holdover_model::design::Design;
//!
//! let design = Design::named("push-before-ready").unwrap();
//! holdover_reference::sweep(design).seeds(0..20).assert_holds();
//! ```
//!
//! * [`work`]: what is asked of it, what people do to it, how long everybody waits.
//! * [`stack`]: each role as a host.
//! * [`situation`]: the moments that its runs have to come to.
//! * [`directed`]: from a counterexample of the checker to a plan. [`trial`]: designs that no search
//!   has broken, tried in the world. [`differential`]: the checker and the world, asked about the same
//!   designs. [`zoo`]: what finds what is known to be broken, and how soon.
//! * [`report`]: what all of these say.

mod accept;
pub mod checklist;
pub mod differential;
pub mod directed;
pub mod report;
mod search;
pub mod situation;
pub mod stack;
mod system;
pub mod trial;
pub mod work;
pub mod zoo;

pub use system::{Reference, run, run_with, sweep};
pub use work::{Plan, Work};
