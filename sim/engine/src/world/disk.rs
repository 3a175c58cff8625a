//! A host's disk: its files, active faults and backups.

mod access;

use libc::{EIO, ENOSPC};
use std::io;

use crate::kernel::error;
use crate::kernel::file::{Files, Inode};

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
///     emit(fs::exists("/rung")); // Whether it remembers.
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
pub(super) struct Disk {
    pub(super) files: Files,
    /// The files that were there from the start.
    delivered: Vec<(String, Vec<u8>)>,
    /// How many faults make writes and syncs fail.
    failing: u32,
    /// By how much the faults that are on slow each call down ...
    slowed_ns: u64,
    /// ... and until when the calls so far block the process.
    blocks_until_ns: u64,
    /// How many faults have filled it up, and how much room they left.
    fills: u32,
    free_bytes: u64,
    /// The last write, as long as it is not synced.
    last_write: Option<Write>,
    /// What the last failure of the power leaves, until the process is gone.
    loss: Option<Loss>,
    /// When backups are taken; `None` if nobody will want any.
    backups: Option<Backups>,
    restores: u32,
}

struct Write {
    inode: Inode,
    offset: u64,
    length: usize,
}

struct Loss {
    /// What is left of a write that was under way.
    torn: Option<(Inode, u64, Vec<u8>)>,
    left: Left,
}

/// What is on the disk after a crash.
enum Left {
    /// What was synced.
    Synced,
    /// What was synced before this time: the disk is replaced by a backup.
    Backup { before_ns: u64 },
    /// What was there from the start: there is no backup that is old enough.
    Nothing,
}

/// There is one from when somebody first wanted any, and one at each multiple of `every_ns` after that.
struct Backups {
    since_ns: u64,
    every_ns: u64,
}

impl Disk {
    pub(super) fn new() -> Self {
        let mut disk = Self {
            files: Files::new(),
            delivered: Vec::new(),
            failing: 0,
            slowed_ns: 0,
            blocks_until_ns: 0,
            fills: 0,
            free_bytes: 0,
            last_write: None,
            loss: None,
            backups: None,
            restores: 0,
        };
        disk.furnish(0);
        disk
    }

    /// Puts a file on the disk that is durable and has been there before the host was first switched on.
    pub(super) fn deliver(&mut self, path: &str, content: Vec<u8>) {
        self.files.put(path.as_bytes(), &content, 0);
        self.delivered.push((path.into(), content));
    }

    /// Puts on the disk what is there from the start.
    fn furnish(&mut self, now_ns: u64) {
        self.files.put_folder(b"/tmp", 0o1777, now_ns);
        for (path, content) in &self.delivered {
            self.files.put(path.as_bytes(), content, now_ns);
        }
    }

    /// Can be restored from backups that are taken now, and from now on whenever so much time has passed.
    pub(super) fn back_up(&mut self, now_ns: u64, every_ns: u64) {
        if self.backups.is_none() {
            self.backups = Some(Backups { since_ns: now_ns, every_ns });
            self.files.keep_history();
        }
    }

    pub(super) fn restores(&self) -> u32 {
        self.restores
    }

    /// Unsynced writes are lost, but for the first bytes of the last one. It never survives whole: it was
    /// under way.
    pub(super) fn lose_power(&mut self, kept_bytes: u64) {
        self.blocks_until_ns = 0;
        // A file that is gone has its content no more.
        let last_write = self.last_write.take().filter(|write| self.files.has(write.inode));
        let torn = last_write.map(|Write { inode, offset, length }| {
            let kept = usize::try_from(kept_bytes).unwrap_or(usize::MAX).min(length - 1);
            let mut bytes = vec![0; kept];
            // It may have been cut short since.
            let kept = self.files.read(inode, offset, &mut bytes).unwrap_or(0);
            bytes.truncate(kept);
            (inode, offset, bytes)
        });
        self.loss.get_or_insert(Loss { torn, left: Left::Synced });
    }

    /// Everything is replaced by the newest backup that was taken by then.
    fn restore(&mut self, taken_by_ns: Option<u64>) {
        self.lose_power(0);
        self.restores += 1;
        let left = match (&self.backups, taken_by_ns) {
            (Some(Backups { since_ns, every_ns }), Some(by_ns)) if by_ns >= *since_ns => {
                Left::Backup { before_ns: (by_ns / every_ns * every_ns).max(*since_ns) }
            }
            _ => Left::Nothing,
        };
        if let Some(loss) = &mut self.loss {
            loss.left = left;
        }
    }

    /// The process is gone: only what the failure of the power has left is there now.
    pub(super) fn is_cut_off(&mut self, now_ns: u64) {
        let Some(Loss { torn, left }) = self.loss.take() else { return };
        self.files.lose_unsynced();
        if let Some((inode, offset, bytes)) = torn
            && self.files.has(inode)
            && self.files.write(inode, offset, &bytes).is_ok()
        {
            self.files.sync(inode, now_ns);
        }
        match left {
            Left::Synced => {}
            Left::Backup { before_ns } => self.files.go_back(before_ns, now_ns),
            Left::Nothing => {
                self.files.wipe(now_ns);
                self.furnish(now_ns);
            }
        }
    }

    /// How much of a write gets through, of which so much lies beyond the end of the file.
    fn admit(&mut self, length: usize, growth: u64) -> io::Result<usize> {
        self.is_writable()?;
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

    fn is_writable(&self) -> io::Result<()> {
        if self.failing > 0 { Err(error(EIO)) } else { Ok(()) }
    }
}
