//! A host's disk: its files, active faults and backups.

use std::io;

use libc::{EIO, ENOSPC};

use super::engine::Core;
use crate::fault::{DiskFault, Fault};
use crate::kernel::error;
use crate::kernel::file::{Files, Inode, ROOT};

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

impl Core {
    pub(super) fn begin_disk(&mut self, fault: &DiskFault) {
        let host = self.host_of(fault.host());
        match fault {
            DiskFault::Tear { kept_bytes, .. } => {
                self.stop(host);
                self.hosts[host].disk.lose_power(*kept_bytes);
            }
            DiskFault::Restore { age_us, .. } => {
                self.stop(host);
                let taken_by_ns = self.now_ns.checked_sub(age_us.saturating_mul(1_000));
                self.hosts[host].disk.restore(taken_by_ns);
            }
            DiskFault::Fail { .. } => self.hosts[host].disk.failing += 1,
            DiskFault::Slow { by_us, .. } => self.hosts[host].disk.slowed_ns += slowed_ns(*by_us),
            DiskFault::Fill { free_bytes, .. } => {
                let disk = &mut self.hosts[host].disk;
                let room = if disk.fills == 0 { u64::MAX } else { disk.free_bytes };
                disk.free_bytes = room.min(*free_bytes);
                disk.fills += 1;
            }
        }
    }

    pub(super) fn end_disk(&mut self, fault: &DiskFault) {
        let host = self.host_of(fault.host());
        let disk = &mut self.hosts[host].disk;
        match fault {
            DiskFault::Tear { .. } | DiskFault::Restore { .. } => self.restart(host),
            DiskFault::Fail { .. } => disk.failing -= 1,
            DiskFault::Slow { by_us, .. } => disk.slowed_ns -= slowed_ns(*by_us),
            DiskFault::Fill { .. } => disk.fills -= 1,
        }
    }

    /// A host crashes because its own process says so.
    pub(super) fn fail_stop(&mut self, host: usize, restart_after_us: u64) {
        if self.hosts[host].is_down() {
            return; // The rest of a poll in which the host crashed.
        }
        self.flush();
        self.stop(host);
        self.hosts[host].disk.lose_power(0);
        let host = self.hosts[host].name.to_string();
        self.holds(Fault::Crash { host, restart_after_us });
    }

    /// The process of a host that has crashed is gone.
    pub(super) fn forget_process(&mut self, host: usize) {
        self.hosts[host].folder = ROOT;
        self.hosts[host].disk.is_cut_off(self.now_ns);
    }

    // What code on a host does to its files.

    /// The files of a host, and what time it is there.
    pub(super) fn files(&mut self, host: usize) -> &mut Files {
        let now_ns = self.wall_clock(host).unix_ns;
        let files = &mut self.hosts[host].disk.files;
        files.now_ns = now_ns;
        files
    }

    /// Gives how many bytes were written.
    pub(super) fn write_file(
        &mut self,
        host: usize,
        inode: Inode,
        offset: u64,
        bytes: &[u8],
    ) -> io::Result<usize> {
        for plan_index in self.plans.at_point(host, WRITE) {
            self.strike(plan_index);
        }
        let is_down = self.hosts[host].is_down();
        let files = self.files(host);
        files.write_back(inode);
        let growth = (offset + bytes.len() as u64).saturating_sub(files.stat(inode).length);
        let disk = &mut self.hosts[host].disk;
        let length = if is_down { bytes.len() } else { disk.admit(bytes.len(), growth)? };
        disk.files.write(inode, offset, &bytes[..length])?;
        if length > 0 && !is_down {
            disk.last_write = Some(Write { inode, offset, length });
        }
        self.block(host);
        Ok(length)
    }

    pub(super) fn set_file_length(
        &mut self,
        host: usize,
        inode: Inode,
        length: u64,
    ) -> io::Result<()> {
        if !self.hosts[host].is_down() {
            self.hosts[host].disk.is_writable()?;
        }
        let files = self.files(host);
        files.write_back(inode);
        files.set_length(inode, length)
    }

    /// Makes a file durable, or the names in a folder.
    pub(super) fn sync_file(&mut self, host: usize, inode: Inode) -> io::Result<()> {
        self.before_sync(host);
        if self.hosts[host].is_down() {
            return Ok(()); // The power failed just now, or earlier in this poll.
        }
        let now_ns = self.now_ns;
        self.files(host).write_back(inode);
        let disk = &mut self.hosts[host].disk;
        disk.is_writable()?;
        disk.files.sync(inode, now_ns);
        disk.last_write.take_if(|write| write.inode == inode);
        self.block(host);
        Ok(())
    }

    /// Makes everything on the disk durable.
    pub(super) fn sync_files(&mut self, host: usize) -> io::Result<()> {
        self.before_sync(host);
        if self.hosts[host].is_down() {
            return Ok(());
        }
        let now_ns = self.now_ns;
        let disk = &mut self.hosts[host].disk;
        disk.is_writable()?;
        disk.files.sync_all(now_ns);
        disk.last_write = None;
        self.block(host);
        Ok(())
    }

    /// Makes a file so long, and is sure that there is room for it.
    pub(super) fn allocate_file(
        &mut self,
        host: usize,
        inode: Inode,
        length: u64,
    ) -> io::Result<()> {
        let is_down = self.hosts[host].is_down();
        let growth = length.saturating_sub(self.files(host).stat(inode).length);
        let disk = &mut self.hosts[host].disk;
        if !is_down {
            disk.is_writable()?;
            if disk.fills > 0 && growth > disk.free_bytes {
                return Err(error(ENOSPC));
            }
            disk.free_bytes = disk.free_bytes.saturating_sub(growth);
        }
        if growth > 0 { self.set_file_length(host, inode, length) } else { Ok(()) }
    }

    /// A slow disk blocks the process, from its next await on.
    fn block(&mut self, host: usize) {
        let now_ns = self.now_ns;
        let disk = &mut self.hosts[host].disk;
        if disk.slowed_ns == 0 || disk.loss.is_some() {
            return;
        }
        disk.blocks_until_ns = disk.blocks_until_ns.max(now_ns).saturating_add(disk.slowed_ns);
        let for_us = (disk.blocks_until_ns - now_ns) / 1_000;
        self.flush();
        if self.freeze(host) {
            let host = self.hosts[host].name.to_string();
            self.holds(Fault::Freeze { host, for_us });
        }
    }
}

/// Far beyond any run, and small enough that many of them can be added.
fn slowed_ns(by_us: u64) -> u64 {
    by_us.saturating_mul(1_000).min(u64::MAX >> 20)
}
