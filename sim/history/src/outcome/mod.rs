//! Outcomes: how a run without a failure has ended otherwise than its nearest reference.
//!
//! For example, a proxy rejects `POST /shipments`, and the application refunds the order and marks it `cancelled`. That may
//! be right, but only its maintainer knows. The outcome has three [differences](Difference): a missing shipment, an extra
//! refund, and `orders.state`.
//!
//! The [comparison](crate::diff) has left out what fault-free runs show to vary. An outcome also lacks:
//!
//! * the cells that a [claim](crate::takeover::ClaimedCell) has written last in both runs;
//! * an item with a [declared] state of failure, and the missing part of its own work;
//! * what is [not among its collections](collections).

mod collections;
mod comparison;
mod declared;
mod description;
mod difference;
mod scope;
#[cfg(test)]
mod tests;

pub(crate) use comparison::{Comparer, Found};
pub use difference::{Change, Client, Difference, Gap, Kind, Outcome, Times};
