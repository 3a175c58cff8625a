//! Carries the inode numbers that a program has seen into another sandbox.
//!
//! Each sandbox has device numbers of its own. A regular file of the machine keeps its inode number,
//! so one path per device is enough for those. All other inodes are found by their paths.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use nix::sys::stat::FileStat;

use super::stamp::{self, Inode, Stamps};
use crate::sandbox::View;

/// The paths of the inodes that a program has seen.
pub(crate) struct InodePaths {
    at_start: Stamps,
    stable: BTreeSet<Inode>,
    named: BTreeMap<Inode, PathBuf>,
    devices: BTreeMap<u64, PathBuf>,
}

/// The numbers and times that a start-up has given out.
pub(crate) struct Numbering {
    changes: Stamps,
    stable: BTreeSet<Inode>,
    named: Vec<(Inode, PathBuf)>,
    devices: BTreeMap<u64, PathBuf>,
}

/// The inode in this sandbox for each one in the sandbox of an image.
pub(crate) type Translation = BTreeMap<Inode, Inode>;

impl InodePaths {
    pub(crate) fn new(stamps: &Stamps) -> Self {
        let (stable, named, devices) = Default::default();
        Self { at_start: stamps.clone(), stable, named, devices }
    }

    fn is_stable(&self, real: &FileStat) -> bool {
        real.st_mode & libc::S_IFMT == libc::S_IFREG
            && !self.at_start.generated.contains(&real.st_dev)
            && !stamp::is_set(real)
            && real.st_ctime < self.at_start.created_s
    }

    /// Notes an inode. Returns whether its path is needed.
    pub(crate) fn lacks(&mut self, real: &FileStat) -> bool {
        let inode = (real.st_dev, real.st_ino);
        if self.is_stable(real) {
            self.stable.insert(inode);
            return !self.devices.contains_key(&real.st_dev);
        }
        !self.named.contains_key(&inode)
    }

    pub(crate) fn add(&mut self, view: &View, real: &FileStat, path: Option<PathBuf>) {
        let inode = (real.st_dev, real.st_ino);
        let path = path.filter(|path| view.inode(path) == Some(inode));
        if self.is_stable(real) {
            self.devices.extend(path.map(|path| (real.st_dev, path)));
        } else {
            self.named.extend(path.map(|path| (inode, path)));
        }
    }
}

impl Numbering {
    pub(crate) fn new(paths: &InodePaths, view: &View, stamps: &Stamps) -> Self {
        let (mut changes, old) = (stamps.clone(), &paths.at_start);
        changes.numbers.retain(|inode, number| old.numbers.get(inode) != Some(number));
        changes.times.retain(|inode, times| old.times.get(inode) != Some(times));
        let named = paths.named.iter().map(|(inode, path)| (*inode, path.clone()));
        let named = named.filter(|(inode, path)| view.inode(path) == Some(*inode)).collect();
        Self { changes, stable: paths.stable.clone(), named, devices: paths.devices.clone() }
    }

    /// Finds the machine's files, before an image replaces any of them.
    pub(crate) fn translate_stable(&self, view: &View) -> Translation {
        let devices: BTreeMap<_, _> = (self.devices.iter())
            .filter_map(|(old, path)| Some((*old, view.inode(path)?.0)))
            .collect();
        self.stable.iter().filter_map(|old| Some((*old, (*devices.get(&old.0)?, old.1)))).collect()
    }

    /// `inodes` also has the changed files and the open ones, which may have no path.
    pub(crate) fn apply(&self, view: &View, mut inodes: Translation, stamps: &mut Stamps) {
        inodes.extend(self.named.iter().filter_map(|(old, path)| Some((*old, view.inode(path)?))));
        for (old, new) in inodes {
            stamps.numbers.extend(self.changes.numbers.get(&old).map(|number| (new, *number)));
            stamps.times.extend(self.changes.times.get(&old).map(|times| (new, *times)));
        }
        stamps.free.clone_from(&self.changes.free);
        (stamps.count, stamps.latest_ns) = (self.changes.count, self.changes.latest_ns);
    }
}
