//! Shows the harness a host's files, on request or whenever they have changed. That never changes a run.

use crate::kernel::file::DiskFiles;
use crate::world::World;
use crate::world::engine::Core;

impl World {
    /// Calls `tap` with a host's name, the time and its files, when it has changed them and become idle, and
    /// when its disk has [adopted](DiskFiles::adopted) one.
    #[doc(hidden)]
    pub fn tap_disks(&mut self, tap: impl FnMut(&str, u64, &DiskFiles<'_>) + 'static) {
        self.core.borrow_mut().observers.taps.disks.push(Box::new(tap));
    }

    /// Calls `read` with the files that a host has now.
    #[doc(hidden)]
    pub fn read_disk<T>(&self, host: &str, read: impl FnOnce(&DiskFiles<'_>) -> T) -> T {
        let core = self.core.borrow();
        let disk = &core.hosts[core.host_of(host)].disk;
        read(&DiskFiles {
            files: &disk.files,
            writers: &disk.writers,
            adopted: None,
            may_have_lost: false,
        })
    }
}

impl Core {
    pub(in crate::world) fn report_adoption(&mut self, host: usize, path: &[u8]) {
        let host = &self.hosts[host];
        let (files, writers) = (&host.disk.files, &host.disk.writers);
        for tap in &mut self.observers.taps.disks {
            let disk = DiskFiles { files, writers, adopted: Some(path), may_have_lost: false };
            tap(&host.name, self.now_ns, &disk);
        }
    }

    pub(in crate::world) fn report_disk(&mut self, host: usize) {
        let host = &mut self.hosts[host];
        let change_count = host.disk.files.change_count();
        // A dead process may have written on, and that is undone later.
        if host.disk.reported_changes != Some(change_count) && host.disk.at_death.is_none() {
            host.disk.reported_changes = Some(change_count);
            let may_have_lost = std::mem::take(&mut host.disk.has_unreported_loss);
            let writers = &std::mem::take(&mut host.disk.writers);
            for tap in &mut self.observers.taps.disks {
                let disk =
                    DiskFiles { files: &host.disk.files, writers, adopted: None, may_have_lost };
                tap(&host.name, self.now_ns, &disk);
            }
        }
    }
}
