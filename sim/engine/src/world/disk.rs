//! A host's disk: its files, active faults and backups.

mod access;
mod tap;

use libc::{EIO, ENOSPC};
use std::collections::BTreeSet;
use std::io;

use crate::kernel::error;
use crate::kernel::file::{Files, Filesystem, Inode, MetadataFault, SECTOR, Snapshot, Survivors};

/// The name of the failpoint before every sync.
pub const SYNC: &str = "sync";

/// The name of the failpoint before every file write. Sweeps do not target it by default.
///
/// ```
/// # use std::time::Duration;
/// # use holdover::{prelude::*, world::{RunEnd, WorldConfig}};
/// # let mut world = World::new(Seed(1), WorldConfig::default());
/// # use holdover::{fault::{Fault, PlannedFault, Trigger}, fs};
/// world.host("bell", || async {
///     emit(fs::exists("/rung")); // Whether the file has survived.
///     fs::write("/rung", "once").unwrap();
///     fs::sync_dir("/").unwrap();
///     fs::write("/rung", "twice").unwrap();
/// });
/// let trigger = Trigger::Point { host: "bell".into(), name: fs::WRITE.into(), nth: 2 };
/// let fault = Fault::Crash { host: "bell".into(), restart_after_us: 1_000_000 };
/// world.plan(PlannedFault { trigger, fault })?;
/// let _ = world.run_for(Duration::from_secs(3));
/// assert_eq!(world.records()[1].event.get(), Some(&true));
/// # Ok::<(), holdover::world::UnknownHost>(())
/// ```
pub const WRITE: &str = "write";

/// A host's disk.
#[derive(Default)]
pub(super) struct Disk {
    pub(super) files: Files,
    filesystem: Filesystem,
    /// The one on which its host's program relies, whatever the others have.
    required_filesystem: Option<Filesystem>,
    /// Whether the host is an external process, whose supervisor mirrors its files here.
    pub(super) is_external: bool,
    /// The files of the initial image.
    image: Vec<(String, Vec<u8>)>,
    /// Grows with each use, so that a fault can tell whether it has met any.
    pub(super) use_count: u64,
    /// The number of faults that fail writes and syncs.
    failing: u32,
    /// The number of faults that make syncs drop dirty pages.
    failing_syncs: u32,
    /// The number of faults that fail metadata operations with `EIO`.
    failing_metadata: u32,
    /// The number of faults that leave no space for new names.
    full_metadata: u32,
    /// The time for which each write and sync blocks its thread.
    latency_ns: u64,
    /// The latency that the calling thread has yet to wait for.
    pub(super) delay_ns: u64,
    /// The delay that the active `Slow` faults add to each call.
    slowed_ns: u64,
    /// The time until which earlier slow calls block the process.
    blocks_until_ns: u64,
    /// The number of faults that limit the free space to `free_bytes`.
    fills: u32,
    free_bytes: u64,
    /// The last write, until it is synced.
    last_write: Option<Write>,
    /// The files when the process died, until it is dropped. Its current poll and its destructors
    /// still run, and must have no effect.
    at_death: Option<Snapshot>,
    /// A power loss that is applied once the process has been dropped.
    loss: Option<Loss>,
    /// `None` unless the plan restores this disk.
    backups: Option<Backups>,
    restores: u32,
    /// The files' number of changes when taps last saw them.
    reported_changes: Option<u64>,
    /// Whether its host has stopped since then.
    has_unreported_loss: bool,
    /// The files that were written since then, with each thread that did so.
    writers: BTreeSet<(Inode, u64)>,
    /// The thread whose turn it is, if the host is a program.
    pub(super) running_thread: Option<u64>,
}

struct Write {
    inode: Inode,
    offset: u64,
    length: usize,
}

struct Loss {
    /// The surviving prefix of a write that was in progress.
    torn: Option<(Inode, u64, Vec<u8>)>,
    survivors: Survivors,
    after_crash: AfterCrash,
}

/// The contents of the disk after a crash.
enum AfterCrash {
    /// The synced state.
    Synced,
    /// A backup: the state that was synced before this time.
    Backup { before_ns: u64 },
    /// The initial image, because no backup is old enough.
    Image,
}

/// The backup schedule: one at `since_ns`, and one at each later multiple of `every_ns`.
struct Backups {
    since_ns: u64,
    every_ns: u64,
}

impl Disk {
    pub(super) fn new() -> Self {
        let mut disk = Self::default();
        disk.write_image(0);
        disk
    }

    /// Adds a durable file to the initial image.
    pub(super) fn add_to_image(&mut self, path: &str, content: Vec<u8>) {
        // A manual crash may precede the first boot.
        self.apply_losses(0);
        self.files.metadata_fault = None;
        self.files.put(path.as_bytes(), &content, 0);
        self.image.push((path.into(), content));
    }

    /// Writes the initial image.
    fn write_image(&mut self, now_ns: u64) {
        self.files.metadata_fault = None;
        self.files.put_directory(b"/tmp", 0o1777, now_ns);
        for (path, content) in &self.image {
            self.files.put(path.as_bytes(), content, now_ns);
        }
    }

    /// Starts taking backups, now and then every `every_ns`.
    pub(super) fn back_up(&mut self, now_ns: u64, every_ns: u64) {
        if self.backups.is_none() {
            self.backups = Some(Backups { since_ns: now_ns, every_ns });
            self.files.keep_history();
        }
    }

    pub(super) fn restores(&self) -> u32 {
        self.restores
    }

    /// Ends the process's access to the disk. The page cache survives.
    pub(super) fn process_killed(&mut self) {
        (self.blocks_until_ns, self.delay_ns) = (0, 0);
        self.at_death.get_or_insert_with(|| self.files.snapshot());
    }

    pub(super) fn require_filesystem(&mut self, filesystem: Filesystem) {
        (self.filesystem, self.required_filesystem) = (filesystem, Some(filesystem));
    }

    /// Loses all changes that the filesystem may lose, except for a prefix of the last write.
    pub(super) fn lose_power(&mut self, kept_bytes: u64) {
        let torn = self.last_write.take().and_then(|write| self.tear(&write, kept_bytes));
        self.loss.get_or_insert(Loss {
            torn,
            survivors: Survivors::Nothing,
            after_crash: AfterCrash::Synced,
        });
        self.process_killed();
    }

    fn lose_power_keeping(&mut self, survivors: Survivors) {
        self.loss.get_or_insert(Loss { torn: None, survivors, after_crash: AfterCrash::Synced });
        self.lose_power(0);
    }

    /// The surviving prefix of a write that was in progress. It is never the whole write.
    fn tear(&self, write: &Write, kept_bytes: u64) -> Option<(Inode, u64, Vec<u8>)> {
        let Write { inode, offset, length } = *write;
        if !self.files.has(inode) {
            return None;
        }
        let mut kept = usize::try_from(kept_bytes).unwrap_or(usize::MAX).min(length - 1);
        // Real databases rely on atomic sectors, and ext4 does not let a write overtake an append
        // or a truncation.
        if self.is_external || self.filesystem == Filesystem::Ext4 {
            if self.files.has_several_changes(inode) {
                return None;
            }
            kept = kept.saturating_sub((usize::try_from(offset).ok()? + kept) % SECTOR);
        }
        let mut bytes = vec![0; kept];
        // The file may have been truncated since.
        let kept = self.files.read(inode, offset, &mut bytes).unwrap_or(0);
        bytes.truncate(kept);
        Some((inode, offset, bytes))
    }

    /// Replaces the disk with the newest backup taken by `taken_by_ns`.
    fn restore(&mut self, taken_by_ns: Option<u64>) {
        self.lose_power(0);
        self.restores += 1;
        let after_crash = match (&self.backups, taken_by_ns) {
            (Some(Backups { since_ns, every_ns }), Some(by_ns)) if by_ns >= *since_ns => {
                AfterCrash::Backup { before_ns: (by_ns / every_ns * every_ns).max(*since_ns) }
            }
            _ => AfterCrash::Image,
        };
        if let Some(loss) = &mut self.loss {
            loss.after_crash = after_crash;
        }
    }

    /// Applies a kill or a power loss, once the dead process has been dropped.
    pub(super) fn apply_losses(&mut self, now_ns: u64) {
        self.files.world_ns = now_ns;
        self.reported_changes = None;
        self.has_unreported_loss = true;
        self.writers.clear();
        if let Some(snapshot) = self.at_death.take() {
            self.files.roll_back(snapshot);
        }
        let Some(Loss { torn, survivors, after_crash }) = self.loss.take() else { return };
        self.files.lose_power(self.filesystem, survivors, now_ns);
        if let Some((inode, offset, bytes)) = torn
            && self.files.has(inode)
            && self.files.write(inode, offset, &bytes).is_ok()
        {
            self.files.sync(inode, now_ns);
        }
        match after_crash {
            AfterCrash::Synced => {}
            AfterCrash::Backup { before_ns } => self.files.restore_backup(before_ns, now_ns),
            AfterCrash::Image => {
                self.files.wipe(now_ns);
                self.write_image(now_ns);
            }
        }
    }

    /// Returns how many of `length` bytes can be written, if `growth` of them extend the file.
    fn admit(&mut self, length: usize, growth: u64) -> io::Result<usize> {
        self.check_writable()?;
        if self.fills == 0 || growth == 0 {
            return Ok(length);
        }
        let lacking = growth.saturating_sub(self.free_bytes);
        let admitted = length - length.min(usize::try_from(lacking).unwrap_or(usize::MAX));
        if admitted == 0 {
            return Err(error(ENOSPC));
        }
        self.free_bytes -= growth - lacking;
        Ok(admitted)
    }

    fn metadata_fault(&self) -> Option<MetadataFault> {
        if self.at_death.is_some() {
            None
        // A supervisor makes the same query for truncations, which `failing` prevents, and
        // removals.
        } else if self.failing_metadata > 0 || self.is_external && self.failing > 0 {
            Some(MetadataFault::Io)
        } else {
            (self.full_metadata > 0).then_some(MetadataFault::NoSpace)
        }
    }

    fn check_writable(&mut self) -> io::Result<()> {
        self.use_count += 1;
        if self.failing > 0 { Err(error(EIO)) } else { Ok(()) }
    }
}
