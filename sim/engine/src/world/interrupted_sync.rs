//! Events that follow a sync which a fault interrupted.
//!
//! Code reports a commit with `write; sync; emit`. A kill or a power loss at the sync can keep the
//! write and lose the event, and rules would then see state without a cause. If the synced data
//! survives whole, the run is therefore treated as one in which the fault came just after the
//! events, which the dead process emits in the rest of its poll.

use super::engine::Core;
use super::host::InterruptedSync;
use crate::fault::FaultKind;
use crate::kernel::file::{Files, Inode};

impl Core {
    /// Fires the triggers before a sync of `inode`, and notes whether one of them ends the process.
    pub(super) fn before_sync_of(&mut self, host: usize, inode: Inode) {
        self.stop_collecting_events(host);
        let (was_down, fired) = (self.hosts[host].is_down(), self.history.fired.len());
        self.flush_before_slow_sync(host);
        self.before_sync(host);
        // The other crashes never keep a whole unsynced write.
        let can_survive = self.history.fired[fired..].iter().any(|fired| {
            matches!(
                fired.fault.kind(),
                FaultKind::Kill
                    | FaultKind::Terminate
                    | FaultKind::Upgrade
                    | FaultKind::Rollback
                    | FaultKind::PowerLoss
            )
        });
        let state = &mut self.hosts[host];
        if can_survive && !was_down && state.is_down() {
            let content = content(&state.disk.files, inode);
            state.interrupted_sync =
                Some(InterruptedSync { inode, content, events: Vec::new(), is_collecting: true });
        }
    }

    /// Later events may depend on more than the sync, such as another file operation.
    pub(super) fn stop_collecting_events(&mut self, host: usize) {
        if let Some(sync) = &mut self.hosts[host].interrupted_sync {
            sync.is_collecting = false;
        }
    }

    /// Completes the sync and records its events, if its data has survived the process.
    pub(super) fn resolve_interrupted_sync(&mut self, host: usize) {
        let Some(sync) = self.hosts[host].interrupted_sync.take() else { return };
        let files = &mut self.hosts[host].disk.files;
        if sync.events.is_empty()
            || !files.has(sync.inode)
            || content(files, sync.inode) != sync.content
        {
            return;
        }
        files.sync(sync.inode, self.now_ns);
        for (event, unsaid) in sync.events {
            self.record(host, event, unsaid);
        }
    }
}

/// The bytes of a file, or the entries of a directory.
fn content(files: &Files, inode: Inode) -> Vec<u8> {
    if let Ok(entries) = files.entries(inode) {
        return entries
            .flat_map(|(name, inode, _)| [name, b"/", &inode.0.to_le_bytes()].concat())
            .collect();
    }
    let mut bytes = vec![0; usize::try_from(files.stat(inode).length).unwrap_or(0)];
    let length = files.read(inode, 0, &mut bytes).unwrap_or(0);
    bytes.truncate(length);
    bytes
}
