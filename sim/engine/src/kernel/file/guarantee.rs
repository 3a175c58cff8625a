//! The guarantees that a filesystem gives for unsynced changes, and the choices that they leave to
//! a power loss.

use std::fmt;

use rand_chacha::ChaCha8Rng;

use crate::random::between;

/// ext4 commits its journal this often (the `commit` mount option).
const COMMIT_NS: u64 = 5_000_000_000;

/// The greatest age of data that ext4 can lose: pages expire after 30 s, the flusher runs every
/// 5 s, and the new length then waits for a commit.
const WRITE_BACK_NS: u64 = 35_000_000_000 + COMMIT_NS;

/// The guarantees that a host's filesystem gives across a power loss.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
#[non_exhaustive]
pub enum Filesystem {
    /// The portable minimum. A file's data is durable once the file is synced, and a name once its
    /// directory is synced. Other changes may be lost at any age and in any order.
    #[default]
    Posix,
    /// The documented guarantees of ext4 with default mount options.
    ///
    /// Changes to names and truncations survive in order, and are durable after 5 s. Data is
    /// durable after 40 s. Syncing a new file makes its name durable. Appended data reaches the
    /// disk before the new length, and before a rename that replaces another file.
    Ext4,
}

impl fmt::Display for Filesystem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Posix => "POSIX",
            Self::Ext4 => "ext4",
        })
    }
}

/// The unsynced changes that survive a power loss, beyond those that the filesystem guarantees.
#[derive(Debug)]
pub(crate) enum Survivors {
    Nothing,
    /// Names and truncations, but no data.
    Metadata,
    Everything,
    Random(Box<ChaCha8Rng>),
}

impl Survivors {
    /// Chooses the last surviving change from metadata changes that reach the disk in order.
    pub(super) fn last_of(&mut self, stamps: &[Stamp]) -> Stamp {
        match self {
            Self::Nothing => Stamp::default(),
            Self::Metadata | Self::Everything => Stamp::LAST,
            Self::Random(random) => {
                stamps[..prefix_length(random, stamps.len())].last().copied().unwrap_or_default()
            }
        }
    }
}

/// Samples from `0..=length`, favouring both ends.
pub(super) fn prefix_length(random: &mut ChaCha8Rng, length: usize) -> usize {
    match between(random, 0, 5) {
        0 => 0,
        1 | 2 => length,
        _ => usize::try_from(between(random, 0, length as u64)).unwrap_or(length),
    }
}

/// The position of a change among all changes to a disk. The default precedes every change.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
pub(super) struct Stamp {
    /// The world's time, which clock faults do not affect.
    pub(super) at_ns: u64,
    pub(super) sequence: u64,
}

impl Stamp {
    const LAST: Self = Self { at_ns: u64::MAX, sequence: u64::MAX };

    /// The newest stamp that is at least `age_ns` old.
    fn aged(now_ns: u64, age_ns: u64) -> Self {
        now_ns.checked_sub(age_ns).map_or_default(|at_ns| Self { at_ns, ..Self::LAST })
    }
}

/// The last changes that ext4 has put on the disk in the background.
#[derive(Clone, Copy, Debug)]
pub(super) struct Progress {
    pub(super) metadata: Stamp,
    pub(super) data: Stamp,
}

impl Progress {
    /// The least progress at a time, given the last change that a sync has committed.
    pub(super) fn at(now_ns: u64, committed: Stamp) -> Self {
        let metadata = committed.max(Stamp::aged(now_ns, COMMIT_NS));
        Self { metadata, data: Stamp::aged(now_ns, WRITE_BACK_NS) }
    }
}
