//! The causes of operations: the request that a host was handling, the job that a step belongs to, and the
//! queue from which that job came.
//!
//! Programs do not say why they act, so all of this is inferred from times, threads and shared ids. It orders
//! the search, explains failures, and shows which write records an effect. The module `work` builds on it to decide excuses.

mod expiry;
pub(crate) mod flow;
mod handling;
mod job;
mod redelivery;
pub mod series;
mod trail;
pub(crate) mod values;

pub use expiry::ExpiredLock;
pub use flow::{Rhythm, Step, steps};
pub use handling::{AFTER_RESPONSE_NS, Handling};
pub use job::Job;
pub(crate) use redelivery::redelivery_behind;
pub(crate) use trail::Trail;
