//! Writes, syncs and disk faults. Every write and sync of a host passes through here.
//!
//! A crashed process keeps using its files until it is dropped, but those changes are undone.

use std::io;
use std::ops::Range;

use libc::{EIO, ENOSPC};

use super::{WRITE, Write};
use crate::fault::{DiskFault, Fault};
use crate::kernel::error;
use crate::kernel::file::{Files, Filesystem, Inode, ROOT, Survivors};
use crate::random::Seed;
use crate::world::World;
use crate::world::clock::capped_ns;
use crate::world::engine::Core;

impl World {
    /// Sets the filesystem of every host that has been added, apart from the MariaDB preset. In a sweep, use
    /// `Environment::filesystem` instead.
    pub fn set_filesystem(&mut self, filesystem: Filesystem) {
        for host in &mut self.core.borrow_mut().hosts {
            host.disk.filesystem = host.disk.required_filesystem.unwrap_or(filesystem);
        }
    }
}

impl Core {
    pub(in crate::world) fn begin_disk(&mut self, fault: &DiskFault) {
        let host = self.host_of(fault.host());
        match fault {
            DiskFault::Tear { kept_bytes, .. } => {
                self.stop(host);
                self.hosts[host].disk.lose_power(*kept_bytes);
            }
            DiskFault::PowerLoss { survivors, .. } => {
                self.stop(host);
                self.hosts[host].disk.lose_power_keeping(match *survivors {
                    0 => Survivors::Metadata,
                    1 => Survivors::Everything,
                    seed => Survivors::Random(Box::new(Seed(seed).stream("power loss"))),
                });
            }
            DiskFault::FailSync { .. } => self.hosts[host].disk.failing_syncs += 1,
            DiskFault::FailMetadata { no_space: true, .. } => {
                self.hosts[host].disk.full_metadata += 1;
            }
            DiskFault::FailMetadata { .. } => self.hosts[host].disk.failing_metadata += 1,
            DiskFault::Latency { by_us, .. } => {
                self.hosts[host].disk.latency_ns += capped_ns(*by_us);
            }
            DiskFault::Restore { age_us, .. } => {
                self.stop(host);
                let taken_by_ns = self.now_ns.checked_sub(age_us.saturating_mul(1_000));
                self.hosts[host].disk.restore(taken_by_ns);
            }
            DiskFault::Fail { .. } => self.hosts[host].disk.failing += 1,
            DiskFault::Slow { by_us, .. } => self.hosts[host].disk.slowed_ns += capped_ns(*by_us),
            DiskFault::Fill { free_bytes, .. } => {
                let disk = &mut self.hosts[host].disk;
                let room = if disk.fills == 0 { u64::MAX } else { disk.free_bytes };
                disk.free_bytes = room.min(*free_bytes);
                disk.fills += 1;
            }
        }
    }

    pub(in crate::world) fn end_disk(&mut self, fault: &DiskFault) {
        let host = self.host_of(fault.host());
        let disk = &mut self.hosts[host].disk;
        match fault {
            DiskFault::Tear { .. } | DiskFault::Restore { .. } | DiskFault::PowerLoss { .. } => {
                self.restart(host);
            }
            DiskFault::FailSync { .. } => disk.failing_syncs -= 1,
            DiskFault::FailMetadata { no_space: true, .. } => disk.full_metadata -= 1,
            DiskFault::FailMetadata { .. } => disk.failing_metadata -= 1,
            DiskFault::Latency { by_us, .. } => disk.latency_ns -= capped_ns(*by_us),
            DiskFault::Fail { .. } => disk.failing -= 1,
            DiskFault::Slow { by_us, .. } => disk.slowed_ns -= capped_ns(*by_us),
            DiskFault::Fill { .. } => disk.fills -= 1,
        }
    }

    /// Crashes a host at its own request.
    pub(in crate::world) fn fail_stop(&mut self, host: usize, restart_after_us: u64) {
        if self.hosts[host].is_down() {
            return; // The rest of a poll in which the host crashed.
        }
        self.flush();
        self.stop(host);
        self.hosts[host].disk.lose_power(0);
        let host = self.hosts[host].name.to_string();
        self.activate_derived(Fault::Crash { host, restart_after_us });
    }

    /// Resets the working directory and applies the disk's losses, once a dead process has been
    /// dropped.
    pub(in crate::world) fn forget_process(&mut self, host: usize) {
        self.hosts[host].working_directory = ROOT;
        self.hosts[host].disk.apply_losses(self.now_ns);
    }

    // File operations of host code.

    /// Returns a host's files, with their clocks and metadata fault up to date.
    pub(in crate::world) fn files(&mut self, host: usize) -> &mut Files {
        self.stop_collecting_events(host);
        let now_ns = self.wall_clock(host).unix_ns;
        let disk = &mut self.hosts[host].disk;
        (disk.files.now_ns, disk.files.world_ns) = (now_ns, self.now_ns);
        disk.use_count += 1;
        disk.files.metadata_fault = disk.metadata_fault();
        &mut disk.files
    }

    /// Returns the number of bytes written.
    pub(in crate::world) fn write_file(
        &mut self,
        host: usize,
        inode: Inode,
        offset: u64,
        bytes: &[u8],
    ) -> io::Result<usize> {
        for plan_index in self.plans.at_point(host, WRITE) {
            self.inject(plan_index);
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
            disk.writers.extend(disk.running_thread.map(|thread| (inode, thread)));
        }
        self.block(host);
        Ok(length)
    }

    pub(in crate::world) fn set_file_length(
        &mut self,
        host: usize,
        inode: Inode,
        length: u64,
    ) -> io::Result<()> {
        if !self.hosts[host].is_down() {
            self.hosts[host].disk.check_writable()?;
        }
        let files = self.files(host);
        files.write_back(inode);
        files.set_length(inode, length)
    }

    /// Makes a file's data or a directory's entries durable.
    pub(in crate::world) fn sync_file(&mut self, host: usize, inode: Inode) -> io::Result<()> {
        self.sync_file_range(host, inode, &(0..usize::MAX))
    }

    pub(in crate::world) fn sync_file_range(
        &mut self,
        host: usize,
        inode: Inode,
        range: &Range<usize>,
    ) -> io::Result<()> {
        self.before_sync_of(host, inode);
        if self.hosts[host].is_down() {
            return Ok(()); // The power failed just now, or earlier in this poll.
        }
        let now_ns = self.now_ns;
        self.files(host).write_back(inode);
        let disk = &mut self.hosts[host].disk;
        disk.check_writable()?;
        disk.last_write.take_if(|write| write.inode == inode);
        if disk.failing_syncs > 0 && disk.files.has_dirty_pages(inode) {
            disk.files.drop_dirty_pages(inode);
            return Err(error(EIO));
        }
        disk.files.sync_range(inode, range, now_ns);
        self.block(host);
        Ok(())
    }

    /// A slow sync lets earlier packets leave. A fault that one of them triggers must precede the
    /// sync, or it would separate the sync from the events after it.
    pub(in crate::world) fn flush_before_slow_sync(&mut self, host: usize) {
        let disk = &self.hosts[host].disk;
        if !disk.is_external && (disk.slowed_ns > 0 || disk.latency_ns > 0) {
            self.flush();
        }
    }

    /// Makes everything on the disk durable.
    pub(in crate::world) fn sync_files(&mut self, host: usize) -> io::Result<()> {
        self.flush_before_slow_sync(host);
        self.before_sync(host);
        if self.hosts[host].is_down() {
            return Ok(());
        }
        let now_ns = self.now_ns;
        let disk = &mut self.hosts[host].disk;
        disk.check_writable()?;
        disk.files.sync_all(now_ns);
        disk.last_write = None;
        self.block(host);
        Ok(())
    }

    /// Extends a file to `length`, or fails if the space is not available.
    pub(in crate::world) fn allocate_file(
        &mut self,
        host: usize,
        inode: Inode,
        length: u64,
    ) -> io::Result<()> {
        let is_down = self.hosts[host].is_down();
        let growth = length.saturating_sub(self.files(host).stat(inode).length);
        let disk = &mut self.hosts[host].disk;
        if !is_down {
            disk.check_writable()?;
            if disk.fills > 0 && growth > disk.free_bytes {
                return Err(error(ENOSPC));
            }
            disk.free_bytes = disk.free_bytes.saturating_sub(growth);
        }
        if growth > 0 { self.set_file_length(host, inode, length) } else { Ok(()) }
    }

    /// Returns the latency of a call that starts now, and records when it ends.
    fn charge_latency(&mut self, host: usize) -> u64 {
        let state = &self.hosts[host];
        if state.disk.latency_ns == 0 || state.is_down() {
            return 0;
        }
        // A task that has blocked is ahead of the world, and may be past the end of a fault.
        let local_ns = self.local_ns(host);
        let ended = self.faults.active.iter().filter_map(|active| match &active.fault {
            Fault::Disk(DiskFault::Latency { host, by_us, for_us }) if **host == *state.name => {
                ((local_ns - active.since_ns) / 1_000 > *for_us).then(|| capped_ns(*by_us))
            }
            _ => None,
        });
        let latency_ns = state.disk.latency_ns - ended.sum::<u64>();
        let until_ns = &mut self.hosts[host].slow_call_ends_ns;
        *until_ns = local_ns.saturating_add(latency_ns).max(*until_ns);
        latency_ns
    }

    /// Charges a call for a slow disk. `Latency` delays the thread, and `Slow` freezes the process
    /// from its next await on.
    fn block(&mut self, host: usize) {
        let latency_ns = self.charge_latency(host);
        let now_ns = self.now_ns;
        let disk = &mut self.hosts[host].disk;
        if disk.at_death.is_some() {
            return;
        }
        let deferred_ns = if disk.is_external { disk.slowed_ns } else { 0 };
        disk.delay_ns = disk.delay_ns.saturating_add(latency_ns + deferred_ns);
        if disk.slowed_ns == 0 || disk.is_external {
            return;
        }
        disk.blocks_until_ns = disk.blocks_until_ns.max(now_ns).saturating_add(disk.slowed_ns);
        let for_us = (disk.blocks_until_ns - now_ns) / 1_000;
        self.flush();
        if self.freeze(host) {
            let host = self.hosts[host].name.to_string();
            self.activate_derived(Fault::Freeze { host, for_us });
        }
    }
}
