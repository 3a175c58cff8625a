//! A run of [holdover](https://docs.rs/holdover) as operations, their causes and what they change.
//!
//! The search, the automatic rules and the reports read a run through this crate. It performs no I/O and
//! starts no run: a rule is a function of one [`History`] and of the fault-free ones that it is given.
//!
//! Tests should depend on `holdover`. This crate has no stable API apart from what holdover's manual names.

mod alignment;
mod baseline;
#[doc(hidden)]
pub mod cause;
#[doc(hidden)]
pub mod changes;
#[doc(hidden)]
pub mod check;
mod clocks;
#[doc(hidden)]
pub mod comparison;
mod compensation;
mod diff;
mod duplicate;
mod history;
mod operation;
#[doc(hidden)]
pub mod outcome;
mod outside;
mod purpose;
#[doc(hidden)]
pub mod race;
mod request;
#[doc(hidden)]
pub mod rows;
#[doc(hidden)]
pub mod rules;
#[doc(hidden)]
pub mod snapshot;
#[doc(hidden)]
pub mod state;
#[doc(hidden)]
pub mod stored_text;
#[doc(hidden)]
pub mod takeover;
#[cfg(test)]
mod testing;
mod text;
mod transaction;
#[doc(hidden)]
pub mod webhook;
mod work;
mod workload;

#[doc(hidden)]
pub use self::{
    alignment::{Alignment, Bound},
    baseline::Baseline,
    clocks::WallClocks,
    history::{History, Observed},
    operation::{Delivery, Host, HostKind, Kind, Operation, Reply, Store},
    outside::{OutsideWrite, Sending},
    transaction::transactions,
    webhook::{EventState, SentEvent},
};
