//! Outcomes: how a run without a failure has ended otherwise than its nearest reference.
//!
//! For example, a proxy rejects `POST /shipments`, and the application refunds the order and marks it `cancelled`. That may
//! be right, but only its maintainer knows. The outcome has three [differences](Difference): a missing shipment, an extra
//! refund, and `orders.state`.
//!
//! One [comparison] serves tables, keys, files, reads and stand-ins. It leaves out:
//!
//! * what the fault-free runs [show to vary](precision), and the numbers that only name a row;
//! * the cells that a [claim](crate::takeover::ClaimedCell) has written last in both runs;
//! * an item with a [declared] state of failure, and the missing part of its own work;
//! * what is [not among the contents](contents) of a run.

mod comparison;
mod contents;
mod declared;
mod description;
mod difference;
mod pairing;
pub(crate) mod precision;
#[cfg(test)]
mod tests;

pub(crate) use comparison::{Comparer, Found};
pub use difference::{Change, Client, Difference, Gap, Kind, Outcome, Times};
