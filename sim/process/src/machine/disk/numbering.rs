//! Carries the inode numbers that a program has seen into another sandbox.
//!
//! Each sandbox has device numbers of its own. A regular file of the machine keeps its inode number,
//! so one path per device is enough for those. All other inodes are found by their paths.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use nix::sys::stat::FileStat;

use super::stamp::{Inode, Stamps};
use crate::sandbox::View;

/// The paths of the inodes that a program has seen.
#[derive(Clone)]
pub(crate) struct InodePaths {
    generated: [u64; 2],
    seen: BTreeSet<Inode>,
    named: BTreeMap<Inode, PathBuf>,
    devices: BTreeMap<u64, PathBuf>,
}

pub(crate) struct Numbering {
    paths: InodePaths,
    numbers: BTreeMap<Inode, u64>,
    count: u64,
}

impl InodePaths {
    pub(crate) fn new(stamps: &Stamps) -> Self {
        let (named, devices) = Default::default();
        Self { generated: stamps.generated, seen: BTreeSet::new(), named, devices }
    }

    fn is_stable(&self, real: &FileStat) -> bool {
        real.st_mode & libc::S_IFMT == libc::S_IFREG && !self.generated.contains(&real.st_dev)
    }

    /// Whether the path of this inode is needed.
    pub(crate) fn lacks(&self, real: &FileStat) -> bool {
        let is_covered = self.is_stable(real) && self.devices.contains_key(&real.st_dev);
        !is_covered && !self.seen.contains(&(real.st_dev, real.st_ino))
    }

    pub(crate) fn add(&mut self, view: &View, real: &FileStat, path: Option<PathBuf>) {
        let inode = (real.st_dev, real.st_ino);
        self.seen.insert(inode);
        let Some(path) = path.filter(|path| view.inode(path) == Some(inode)) else { return };
        if self.is_stable(real) {
            self.devices.insert(real.st_dev, path);
        } else {
            self.named.insert(inode, path);
        }
    }
}

impl Numbering {
    pub(crate) fn new(paths: InodePaths, stamps: &Stamps) -> Self {
        Self { paths, numbers: stamps.numbers.clone(), count: stamps.count }
    }

    /// `descriptors` has the old and the new inode of each open file, which may have no path.
    pub(crate) fn apply(&self, view: &View, descriptors: &[(Inode, Inode)], stamps: &mut Stamps) {
        let devices: BTreeMap<_, _> = (self.paths.devices.iter())
            .filter_map(|(old, path)| Some((*old, view.inode(path)?.0)))
            .collect();
        let translate = |old: &Inode| match self.paths.named.get(old) {
            Some(path) => view.inode(path),
            None => (descriptors.iter().find(|(own, _)| own == old).map(|(_, new)| *new))
                .or_else(|| Some((*devices.get(&old.0)?, old.1))),
        };
        let numbers = self.numbers.iter();
        stamps.numbers =
            numbers.filter_map(|(old, number)| Some((translate(old)?, *number))).collect();
        stamps.count = self.count;
    }
}
