//! The state of a disk after its process is killed or its machine loses power.

use std::collections::{BTreeMap, VecDeque};
use std::rc::Rc;

use super::guarantee::{Filesystem, Progress, Stamp, Survivors};
use super::journal::{self, NameChange};
use super::node::{Kind, Node};
use super::{Files, Inode};

/// The disk at the moment when its process died. File contents are shared until they change.
#[derive(Debug)]
pub(crate) struct Snapshot {
    nodes: BTreeMap<Inode, Node>,
    journal: VecDeque<NameChange>,
    committed: Stamp,
}

impl Files {
    /// Captures the page cache. Nothing may be synced before [`roll_back`](Self::roll_back).
    pub(crate) fn snapshot(&mut self) -> Snapshot {
        self.write_back_mappings();
        let (nodes, journal) = (self.nodes.clone(), self.journal.clone());
        Snapshot { nodes, journal, committed: self.committed }
    }

    /// Undoes the changes of a dead process, and closes its files.
    pub(crate) fn roll_back(&mut self, snapshot: Snapshot) {
        Snapshot { nodes: self.nodes, journal: self.journal, committed: self.committed } = snapshot;
        self.close_all();
    }

    /// Leaves the synced state, the changes that `filesystem` guarantees, and `survivors`.
    pub(crate) fn lose_power(
        &mut self,
        filesystem: Filesystem,
        mut survivors: Survivors,
        at_ns: u64,
    ) {
        let ext4 = match (filesystem, &survivors) {
            (Filesystem::Posix, Survivors::Nothing) => return self.lose_unsynced(),
            (Filesystem::Posix, _) => None,
            (Filesystem::Ext4, _) => Some(self.choose_progress(at_ns, &mut survivors)),
        };
        let mut dirty = Vec::new();
        for (inode, node) in &mut self.nodes {
            let last = ext4.map_or_else(|| survivors.last_of(&[node.touched]), |at| at.metadata);
            node.keep_attributes(last);
            if let Kind::File(file) = &mut node.kind
                && file.is_dirty()
            {
                Rc::make_mut(file).lose_power(ext4, &mut survivors);
                dirty.push(*inode);
            }
        }
        for inode in dirty {
            self.sync(inode, at_ns);
        }

        let changes = std::mem::take(&mut self.journal);
        let surviving = match ext4 {
            Some(at) => changes.iter().take_while(|change| change.stamp <= at.metadata).collect(),
            None => journal::reorder(changes.iter(), &mut survivors),
        };
        self.lose_unsynced();
        for ((directory, name), inode) in surviving.into_iter().flat_map(|change| &change.names) {
            if self.has(*directory) {
                self.bind(*directory, name.clone(), *inode);
            }
        }
        self.release(changes);
        self.sync_all(at_ns);
    }

    /// Chooses the last change that ext4's journal has committed.
    fn choose_progress(&self, at_ns: u64, survivors: &mut Survivors) -> Progress {
        let mut stamps: Vec<_> = self.journal.iter().map(|change| change.stamp).collect();
        let mut committed = self.committed;
        for node in self.nodes.values() {
            if let Kind::File(file) = &node.kind {
                stamps.extend(file.stamps());
                committed = committed.max(file.compacted());
            }
        }
        let least = Progress::at(at_ns, committed);
        stamps.retain(|stamp| *stamp > least.metadata);
        stamps.sort_unstable();
        Progress { metadata: least.metadata.max(survivors.last_of(&stamps)), ..least }
    }
}
