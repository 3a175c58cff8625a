//! Faults and their triggers, as plain data.
//!
//! See [`holdover_engine::fault`](mod@holdover_engine::fault) for an introduction.

#[doc(inline)]
pub use holdover_engine::fault::{
    ClockRange, Cut, DiskFault, ExecutionUnit, FOR_EVER_US, Fault, FaultKind, GoneFault, Outage,
    OutageKind, PlannedFault, ProxyFault, ProxyFaultKind, Successor, Trigger,
};
