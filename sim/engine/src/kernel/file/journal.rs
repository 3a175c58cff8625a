//! The unsynced changes to names, in order.

use std::collections::{BTreeMap, BTreeSet};

use super::guarantee::{Stamp, Survivors};
use super::node::Name;
use super::{Files, Inode};
use crate::random::between;

/// Above this total weight the oldest changes are merged, which releases the files that they
/// replaced. On ext4, a merge counts as a commit.
const WEIGHT_MAX: u64 = 256;

/// A change weighs 1, plus 1 for each multiple of this size in the file that it removes.
const BYTES_PER_WEIGHT: u64 = 256 << 10;

/// An atomic change to one or more names. It keeps the inodes that it binds alive.
#[derive(Clone, Debug)]
pub(super) struct NameChange {
    pub(super) stamp: Stamp,
    /// The new target of each name, by directory and name.
    pub(super) names: BTreeMap<(Inode, Name), Option<Inode>>,
    /// Whether it survives only with all earlier changes. Otherwise a move could orphan a file or
    /// a subtree, which a journaling filesystem prevents.
    is_ordered: bool,
    weight: u64,
}

impl Files {
    /// Binds or removes names atomically.
    pub(super) fn change_names<const N: usize>(
        &mut self,
        names: [(Inode, Name, Option<Inode>); N],
    ) {
        let stamp = self.next_stamp();
        let is_ordered = names.iter().any(|(directory, ..)| *directory != names[0].0);
        let mut change = NameChange { stamp, names: BTreeMap::new(), is_ordered, weight: 1 };
        for (directory, name, inode) in names {
            self.node_mut(directory).journaled = stamp;
            if let Some(inode) = inode {
                let node = self.node_mut(inode);
                node.earlier_names += 1;
                node.journaled = stamp;
            }
            if let Some(old) = self.directory_mut(directory).entries.get(&name).copied() {
                change.is_ordered |= self.node(old).is_directory();
                change.weight += self.stat(old).length / BYTES_PER_WEIGHT;
            }
            change.names.insert((directory, name.clone()), inode);
            self.bind(directory, name, inode);
        }
        self.bound_journal();
        self.journal.push_back(change);
    }

    fn bound_journal(&mut self) {
        let mut weight: u64 = self.journal.iter().skip(1).map(|change| change.weight).sum();
        while weight > WEIGHT_MAX
            && let Some(second) = self.journal.remove(1)
        {
            weight -= second.weight;
            self.committed = self.committed.max(second.stamp);
            self.journal[0].stamp = second.stamp;
            for (name, inode) in second.names {
                let replaced = self.journal[0].names.insert(name, inode);
                self.forget_earlier(replaced);
            }
        }
    }

    /// Removes the changes to a directory that has been synced.
    pub(super) fn retire_names(&mut self, synced: Inode) {
        let mut released = Vec::new();
        self.journal.retain_mut(|change| {
            change.names.retain(|(directory, _), inode| {
                if *directory == synced {
                    released.push(*inode);
                }
                *directory != synced
            });
            !change.names.is_empty()
        });
        self.forget_earlier(released);
    }

    /// Releases the inodes that these changes kept alive.
    pub(super) fn release(&mut self, changes: impl IntoIterator<Item = NameChange>) {
        self.forget_earlier(changes.into_iter().flat_map(|change| change.names.into_values()));
    }
}

/// Chooses surviving changes under POSIX's guarantees: only changes to the same name keep their
/// order.
pub(super) fn reorder<'a>(
    changes: impl Iterator<Item = &'a NameChange>,
    survivors: &mut Survivors,
) -> Vec<&'a NameChange> {
    let mut lost = BTreeSet::new();
    let survives = |change: &&'a NameChange| {
        let is_blocked = change.is_ordered && !lost.is_empty()
            || change.names.keys().any(|name| lost.contains(name));
        let survives = match survivors {
            Survivors::Nothing => false,
            Survivors::Metadata | Survivors::Everything => true,
            Survivors::Random(random) => !is_blocked && between(random, 0, 2) > 0,
        };
        if !survives {
            lost.extend(change.names.keys());
        }
        survives
    };
    changes.filter(survives).collect()
}
