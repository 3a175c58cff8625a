//! Simulated timestamps and inode numbers for `stat`.
//!
//! The real kernel would put the real time on a changed file. So the simulated modification time is
//! stored in the access time, which the kernel leaves alone, shifted into a range that marks it.

use std::collections::{BTreeMap, BTreeSet};
use std::os::fd::AsFd;
use std::os::unix::fs::MetadataExt as _;
use std::path::Path;
use std::{fs, io};

use nix::fcntl::AT_FDCWD;
use nix::sys::stat::{FileStat, UtimensatFlags, futimens, utimensat};
use nix::sys::time::TimeSpec;

use crate::machine::clock::SECOND_NS;
use crate::sandbox::View;

pub(crate) const MARK_S: i64 = 1 << 36;

/// The resolution of file times, as on a kernel with 250 ticks per second.
const TICK_NS: u64 = 4_000_000;

fn marked(wall_ns: u64) -> TimeSpec {
    TimeSpec::new(MARK_S + (wall_ns / SECOND_NS) as i64, (wall_ns % SECOND_NS) as i64)
}

pub(crate) fn set(file: impl AsFd, wall_ns: u64) {
    let _ = futimens(file, &marked(wall_ns), &TimeSpec::UTIME_OMIT);
}

pub(crate) fn set_on_path(view: &View, path: &Path, wall_ns: u64) {
    if let Ok(entry) = view.entry(path) {
        let _ = utimensat(
            AT_FDCWD,
            entry.as_ref(),
            &marked(wall_ns),
            &TimeSpec::UTIME_OMIT,
            UtimensatFlags::NoFollowSymlink,
        );
    }
}

/// Whether the host has changed a file.
pub(crate) fn is_set(real: &FileStat) -> bool {
    real.st_atime >= MARK_S
}

/// A real device and inode number.
pub(crate) type Inode = (u64, u64);

#[derive(Clone, Default)]
pub(crate) struct Stamps {
    /// The real time at which the sandbox was made. A file with an earlier change time is the machine's.
    pub(super) created_s: i64,
    /// The devices whose files are made at boot or on demand.
    pub(super) generated: [u64; 2],
    /// The inode number that the program sees for each real one.
    pub(super) numbers: BTreeMap<Inode, u64>,
    /// How many numbers have been given out.
    pub(super) count: u64,
    /// The numbers of deleted files, which new files get first, as on ext4.
    pub(super) free: BTreeSet<u64>,
    /// The files that have changed since the boot.
    pub(super) times: BTreeMap<Inode, Times>,
    /// The time of the latest change.
    pub(super) latest_ns: u64,
}

#[derive(Clone, Copy, Default, PartialEq)]
pub(super) struct Times {
    changed_ns: u64,
    /// Whether the program has read them since that change.
    is_seen: bool,
    /// An access time that the program has set.
    accessed_ns: Option<u64>,
}

impl Times {
    /// The times that still matter after another change, at `wall_ns` or later.
    pub(super) fn lasting(&self, wall_ns: u64) -> [Option<u64>; 2] {
        [self.accessed_ns, (self.changed_ns >= wall_ns).then_some(self.changed_ns)]
    }
}

impl Stamps {
    pub(super) fn new(view: &View) -> io::Result<Self> {
        let status = |path| fs::symlink_metadata(view.entry(Path::new(path))?);
        let generated = [status("/")?.dev(), status("/proc")?.dev()];
        // This directory is made before any file, and stays empty.
        Ok(Self { created_s: status("/sys")?.ctime(), generated, ..Self::default() })
    }

    /// Whether a file is on the tmpfs that has `/dev/shm`, `/run` and new top-level directories.
    pub(crate) fn is_in_root_tmpfs(&self, real: &FileStat) -> bool {
        real.st_dev == self.generated[0]
    }

    pub(crate) fn is_in_procfs(&self, real: &FileStat) -> bool {
        real.st_dev == self.generated[1]
    }

    pub(crate) fn forget(&mut self) {
        *self = Self { created_s: self.created_s, generated: self.generated, ..Self::default() };
    }

    /// Makes the numbers and times of a new start-up's files independent of the files that earlier
    /// processes have used. Existing files keep theirs.
    pub(crate) fn begin_epoch(&mut self, monotonic_ns: u64, wall_ns: u64) {
        self.numbers.retain(|(device, _), _| *device != self.generated[1]);
        self.free.clear();
        // One number for each microsecond leaves room for the files of earlier processes. As on ext4,
        // numbers have 32 bits.
        (self.count, self.latest_ns) =
            (self.count.max(monotonic_ns / 1000 % 4_000_000_000), wall_ns);
        for times in self.times.values_mut() {
            times.is_seen = true;
        }
    }

    /// What a start-up with these standard streams depends on, apart from the paths that it uses.
    pub(crate) fn summary(&self, streams: &[Inode; 3]) -> (bool, u64, [Option<u64>; 3]) {
        (self.numbers.is_empty(), self.count, streams.map(|one| self.numbers.get(&one).copied()))
    }

    /// Records a change, and returns its time. As since Linux 6.13, changes within a tick share a time,
    /// unless that would hide one from a program that has read the file's times.
    pub(crate) fn record_change(&mut self, inode: Inode, wall_ns: u64) -> u64 {
        let (tick_ns, times) = (wall_ns - wall_ns % TICK_NS, self.times.entry(inode).or_default());
        if !(tick_ns..=wall_ns).contains(&self.latest_ns) {
            self.latest_ns = tick_ns;
        }
        if std::mem::take(&mut times.is_seen) && times.changed_ns >= self.latest_ns {
            self.latest_ns = wall_ns;
        }
        times.changed_ns = self.latest_ns;
        self.latest_ns
    }

    pub(crate) fn set_access_time(&mut self, inode: Inode, wall_ns: u64) {
        self.times.entry(inode).or_default().accessed_ns = Some(wall_ns);
    }

    pub(crate) fn has_number(&self, inode: Inode) -> bool {
        self.numbers.contains_key(&inode)
    }

    /// Frees the number of a file that no longer exists.
    pub(crate) fn release(&mut self, inode: Inode) {
        self.times.remove(&inode);
        self.free.extend(self.numbers.remove(&inode));
    }

    /// Gives a new file a free number, if there is one.
    pub(crate) fn reuse_number(&mut self, inode: Inode) {
        self.numbers.extend(self.free.pop_first().map(|number| (inode, number)));
    }

    /// The inode number that the program sees.
    pub(crate) fn number(&mut self, real: &FileStat) -> u64 {
        *self.numbers.entry((real.st_dev, real.st_ino)).or_insert_with(|| {
            self.count += 1;
            self.count + 1
        })
    }

    /// Replaces the times, sizes and inode number that differ between runs. Directories date from the start of the run.
    pub(crate) fn normalize(&mut self, status: &mut FileStat, start_unix_ns: u64) {
        let kind = status.st_mode & libc::S_IFMT;
        let time = if is_set(status) {
            (status.st_atime - MARK_S, status.st_atime_nsec)
        } else if kind == libc::S_IFREG
            && status.st_nlink > 0
            && !self.generated.contains(&status.st_dev)
        {
            // Python's and Java's caches are valid only with the real time of their sources.
            (status.st_mtime, status.st_mtime_nsec)
        } else {
            ((start_unix_ns / SECOND_NS) as i64, 0)
        };
        (status.st_atime, status.st_atime_nsec) = time;
        (status.st_mtime, status.st_mtime_nsec) = time;
        (status.st_ctime, status.st_ctime_nsec) = time;
        if let Some(times) = self.times.get_mut(&(status.st_dev, status.st_ino)) {
            let split = |ns: u64| ((ns / SECOND_NS) as i64, (ns % SECOND_NS) as i64);
            times.is_seen = true;
            (status.st_ctime, status.st_ctime_nsec) = split(times.changed_ns);
            (status.st_atime, status.st_atime_nsec) = times.accessed_ns.map_or(time, split);
        }
        if kind == libc::S_IFDIR {
            (status.st_size, status.st_nlink) = (4096, status.st_nlink.min(1));
        }
        status.st_ino = self.number(status);
        (status.st_blksize, status.st_blocks) = (4096, (status.st_size + 4095) / 4096 * 8);
    }
}
