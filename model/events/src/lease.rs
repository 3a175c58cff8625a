//! Leases, epochs and timestamps.

use std::fmt;

use serde::{Deserialize, Serialize};

use crate::identity::WorkerId;
use crate::resource::ResourceId;

/// A fencing token: strictly increasing per resource, and new on *every* acquisition.
///
/// `Epoch(0)` is never issued; it marks a resource that has never been leased.
#[derive(
    Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default, Serialize, Deserialize,
)]
#[serde(transparent)]
pub struct Epoch(pub u64);

impl Epoch {
    /// Returns the next epoch.
    #[must_use]
    pub fn next(self) -> Self {
        Self(self.0 + 1)
    }
}

impl fmt::Display for Epoch {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "epoch {}", self.0)
    }
}

/// A time on one host's wall clock, in nanoseconds since the Unix epoch.
///
/// Roles never read a clock. Their driver supplies the local time, which can differ between hosts.
#[derive(
    Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default, Serialize, Deserialize,
)]
#[serde(transparent)]
pub struct Timestamp {
    /// Nanoseconds since the Unix epoch.
    pub unix_ns: u64,
}

impl Timestamp {
    /// Returns whole milliseconds since the Unix epoch.
    pub fn unix_ms(self) -> u64 {
        self.unix_ns / 1_000_000
    }

    /// Adds `duration`, saturating on overflow.
    #[must_use]
    pub fn after(self, duration: std::time::Duration) -> Self {
        let added_ns = u64::try_from(duration.as_nanos()).unwrap_or(u64::MAX);
        Self { unix_ns: self.unix_ns.saturating_add(added_ns) }
    }
}

/// A lease as the authority recorded it.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct Lease {
    /// The leased resource.
    pub resource: ResourceId,
    /// The worker that holds the lease.
    pub worker: WorkerId,
    /// The fencing token.
    pub epoch: Epoch,
    /// The expiry time, based on the authority's clock when it committed the grant.
    pub expires_at: Timestamp,
}

/// The worker and epoch presented with each write. Only the authority tracks the expiry.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct Holder {
    /// The worker that claims the lease.
    pub worker: WorkerId,
    /// The fencing token.
    pub epoch: Epoch,
}

impl Lease {
    /// Returns the lease's worker and epoch.
    pub fn holder(&self) -> Holder {
        Holder { worker: self.worker.clone(), epoch: self.epoch }
    }
}

impl fmt::Display for Holder {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} at {}", self.worker, self.epoch)
    }
}
