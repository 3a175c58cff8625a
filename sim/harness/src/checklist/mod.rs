//! The experiments of the checklists for worker takeover and operation identity, for any system.
//!
//! Each row has runs that are planned from what the system does without faults. Its evidence is the writes that
//! destinations have received, as stand-ins, receipts or HTTP statuses show them. In the system's own database, it is
//! the verdict of the automatic rules. The same runs show the [behaviours](behaviour) from which a design follows.

mod attempt;
mod authority;
mod barrier;
pub(crate) mod behaviour;
mod checks;
mod dispatch;
mod grpc;
mod hold;
pub(crate) mod identity;
mod payload;
pub(crate) mod runs;
pub(crate) mod status;
pub(crate) mod takeover;
pub(crate) mod verdict;
