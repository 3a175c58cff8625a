//! The check loop: what is compared with fault-free runs, and what becomes of each difference.
//!
//! A [`Check`] compares one [`Look`] at a run with its [`References`], and returns each difference as an [`Anomaly`].
//! The [`Driver`] alone waits, confirms an anomaly with the run's own seed, and makes it a failure or a doubt.
//! The [`Ending`] of a run without a failure gives its outcomes.
//!
//! For example, a worker is killed before it sends a report. `LostWork` finds the missing write. The driver gives the
//! run its settle timeout, and looks again. The write is also missing beside a fault-free run of the same seed, and the run
//! has recorded nothing in its place, so it fails.
//!
//! Nothing here performs I/O. The harness implements [`Run`], [`References`] and [`Settings`].

mod ageing;
mod anomaly;
mod cleanup;
mod drawn_amounts;
mod driver;
mod effects;
mod ending;
mod harm;
mod ids;
mod inspection;
mod late_writes;
mod look;
mod lost_work;
mod matched;
mod not_judged;
mod outcome;
mod race;
mod references;
mod retry;
mod retry_references;
mod row_references;
mod rows;
mod rule;
mod same_result;
mod start_up;
mod state;
mod state_references;
mod table;
mod takeover;
#[cfg(test)]
mod tests;
mod visibility;

pub use anomaly::{Anomaly, Compared, Evidence, Retried, Stake, Stopped};
pub use driver::Driver;
pub use ending::Ending;
pub use harm::Harm;
pub use ids::Ids;
pub use look::{
    Check, Complaint, Inspected, Look, Moment, Output, Place, ReadRows, Run, Settings, Status,
};
pub use not_judged::NotJudged;
pub use outcome::{Halt, Remark};
pub use race::{JobOrder, Race};
pub use references::{PartialOutput, Reference, References, Seed};
pub use rule::{DefaultRule, RuleId};
pub use table::{Setup, Stage};
pub use takeover::Takeover;
pub use visibility::Visibility;
