//! Disk faults.
//!
//! Even without them, a [crash](super::Fault::Crash) loses all unsynced data. That alone exposes
//! the most common storage bug: acknowledging a write that is only in the page cache.

use std::fmt;

use serde::{Deserialize, Serialize};

use super::describe::Microseconds;

/// A fault in one host's disk. Times are in simulated microseconds.
///
/// The [catalogue](super::catalogue) gives real-world causes.
///
/// ```
/// use holdover::fault::{DiskFault, Fault, PlannedFault, Trigger};
/// use holdover::{fs, time::sleep};
/// # use std::time::Duration;
/// # use holdover::{random::Seed, world::{RunEnd, World}};
/// # let mut world = World::new(Seed(1), Default::default());
///
/// world.client("shop", || async {
///     sleep(Duration::from_secs(1)).await;
///     assert!(fs::write("/orders", "anna").is_err());
///     assert_eq!(fs::read("/orders")?, b"an"); // The write was short.
///     std::io::Result::Ok(())
/// });
/// let fault = DiskFault::Fill { host: "shop".into(), free_bytes: 2, for_us: 5_000_000 };
/// world.plan(PlannedFault { trigger: Trigger::At { at_us: 0 }, fault: Fault::Disk(fault) })?;
/// # assert_eq!(world.run_until_clients_end(Duration::from_secs(60)), RunEnd::Stopped);
/// # Ok::<(), holdover::world::UnknownHost>(())
/// ```
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", deny_unknown_fields)]
pub enum DiskFault {
    /// Cuts the power during a write and reboots later.
    ///
    /// A prefix of the last unsynced write survives, but never all of it. Other unsynced writes are
    /// lost. If the last write was synced, or its file does not survive, this is an ordinary crash.
    Tear {
        /// The host.
        host: String,
        /// The maximum number of bytes that survive.
        kept_bytes: u64,
        /// The downtime.
        restart_after_us: u64,
    },
    /// Fails writes and syncs with `EIO`. Reads succeed.
    ///
    /// A failed write changes nothing. Earlier unsynced data stays readable and is lost in a crash.
    /// The only safe response to a failed sync is to restart from the data on disk.
    Fail {
        /// The host.
        host: String,
        /// The duration.
        for_us: u64,
    },
    /// Blocks the calling process on every write and sync.
    ///
    /// The whole process freezes, including its heartbeats. The kernel still acknowledges packets.
    /// [`Latency`](Self::Latency) blocks only the calling thread.
    Slow {
        /// The host.
        host: String,
        /// The extra latency of each call.
        by_us: u64,
        /// The duration.
        for_us: u64,
    },
    /// Limits the free space. Writes beyond it fail with `ENOSPC`.
    ///
    /// A write that partly fits is a short write, so a record can be truncated without a crash.
    /// Existing data can still be overwritten and synced.
    Fill {
        /// The host.
        host: String,
        /// The remaining space.
        free_bytes: u64,
        /// The duration.
        for_us: u64,
    },
    /// Crashes the machine and replaces its disk with a backup.
    ///
    /// The newest backup that is at least `age_us` old is used, or an empty disk if there is none.
    /// Backups contain synced data and are taken every
    /// [`backup_every_us`](crate::world::WorldConfig::backup_every_us). The process can detect a
    /// restore with [`restores`](crate::world::restores).
    ///
    /// A restored authority may reissue epochs. A restored ledger or destination forgets
    /// acknowledged claims and effects, which no design can repair, so the reference system's
    /// generated plans restore only an authority with its own store.
    Restore {
        /// The host.
        host: String,
        /// The minimum age of the backup.
        age_us: u64,
        /// The duration of the restore.
        restart_after_us: u64,
    },
    /// Cuts the power and reboots later. Some unsynced changes survive, as the host's
    /// [`Filesystem`](crate::world::Filesystem) allows.
    PowerLoss {
        /// The host.
        host: String,
        /// Selects the surviving changes: 0 keeps names and truncations but no data, 1 keeps
        /// everything, and any other value seeds a subset that the filesystem allows.
        survivors: u64,
        /// The downtime.
        restart_after_us: u64,
    },
    /// Fails syncs of dirty data with `EIO` and marks the pages clean, so a retry succeeds without
    /// writing them. They stay readable until the file is closed.
    FailSync {
        /// The host.
        host: String,
        /// The duration.
        for_us: u64,
    },
    /// Fails metadata operations, such as creating or renaming a file.
    FailMetadata {
        /// The host.
        host: String,
        /// If set, operations that add a name fail with `ENOSPC`. Otherwise all fail with `EIO`.
        no_space: bool,
        /// The duration.
        for_us: u64,
    },
    /// Blocks the calling thread on every write and sync, while its clock advances.
    Latency {
        /// The host.
        host: String,
        /// The extra latency of each call.
        by_us: u64,
        /// The duration.
        for_us: u64,
    },
}

impl DiskFault {
    /// Returns the affected host.
    pub fn host(&self) -> &str {
        match self {
            Self::Tear { host, .. }
            | Self::Fail { host, .. }
            | Self::Slow { host, .. }
            | Self::Fill { host, .. }
            | Self::PowerLoss { host, .. }
            | Self::FailSync { host, .. }
            | Self::FailMetadata { host, .. }
            | Self::Latency { host, .. }
            | Self::Restore { host, .. } => host,
        }
    }

    pub(crate) fn host_mut(&mut self) -> &mut String {
        match self {
            Self::Tear { host, .. }
            | Self::Fail { host, .. }
            | Self::Slow { host, .. }
            | Self::Fill { host, .. }
            | Self::PowerLoss { host, .. }
            | Self::FailSync { host, .. }
            | Self::FailMetadata { host, .. }
            | Self::Latency { host, .. }
            | Self::Restore { host, .. } => host,
        }
    }

    /// Returns the fault's duration.
    pub fn lasts_us(&self) -> u64 {
        match *self {
            Self::Tear { restart_after_us: for_us, .. }
            | Self::Fail { for_us, .. }
            | Self::Slow { for_us, .. }
            | Self::Fill { for_us, .. }
            | Self::PowerLoss { restart_after_us: for_us, .. }
            | Self::FailSync { for_us, .. }
            | Self::FailMetadata { for_us, .. }
            | Self::Latency { for_us, .. }
            | Self::Restore { restart_after_us: for_us, .. } => for_us,
        }
    }
}

impl fmt::Display for DiskFault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Tear { host, kept_bytes, restart_after_us } => write!(
                f,
                "crash {host} within a write of which {kept_bytes} bytes survive, \
                 restart after {restart_after_us}",
                restart_after_us = Microseconds(*restart_after_us)
            ),
            Self::Fail { host, for_us } => {
                write!(
                    f,
                    "writes and syncs of {host} fail for {for_us}",
                    for_us = Microseconds(*for_us)
                )
            }
            Self::Slow { host, by_us, for_us } => {
                write!(
                    f,
                    "each write and sync of {host} takes {by_us} longer for {for_us}",
                    by_us = Microseconds(*by_us),
                    for_us = Microseconds(*for_us)
                )
            }
            Self::Fill { host, free_bytes, for_us } => {
                write!(
                    f,
                    "{free_bytes} bytes are left on the disk of {host} for {for_us}",
                    for_us = Microseconds(*for_us)
                )
            }
            Self::PowerLoss { host, survivors, restart_after_us } => {
                let (kept, down) = (surviving(*survivors), Microseconds(*restart_after_us));
                write!(f, "crash {host} keeping {kept}, restart after {down}")
            }
            Self::FailSync { host, for_us } => {
                write!(f, "syncs of {host} fail and drop their data for {}", Microseconds(*for_us))
            }
            Self::FailMetadata { host, no_space, for_us } => {
                let (code, lasts) =
                    (if *no_space { "ENOSPC" } else { "EIO" }, Microseconds(*for_us));
                write!(f, "metadata operations of {host} fail with {code} for {lasts}")
            }
            Self::Latency { host, by_us, for_us } => {
                let (by, lasts) = (Microseconds(*by_us), Microseconds(*for_us));
                write!(f, "each write and sync of {host} delays its thread by {by} for {lasts}")
            }
            Self::Restore { host, age_us, restart_after_us } => write!(
                f,
                "restore {host} from a backup that is {age_us} old, \
                 restart after {restart_after_us}",
                age_us = Microseconds(*age_us),
                restart_after_us = Microseconds(*restart_after_us)
            ),
        }
    }
}

/// Describes the `survivors` of a [`DiskFault::PowerLoss`].
pub(super) fn surviving(survivors: u64) -> String {
    match survivors {
        0 => "unsynced names and truncations but no unsynced data".into(),
        1 => "all unsynced changes".into(),
        seed => format!("some unsynced changes (subset {seed})"),
    }
}
