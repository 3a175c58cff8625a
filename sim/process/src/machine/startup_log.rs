//! The facts for an image that cannot be read from stopped processes.

use std::collections::BTreeMap;
use std::fs::{self, File, Metadata};
use std::os::fd::OwnedFd;
use std::path::{Path, PathBuf};

use nix::sys::stat::fstat;

use super::disk::Disk;
use super::disk::lookups::Lookups;
use super::disk::numbering::InodePaths;
use crate::sandbox::{View, path_of, reopen};

const MAPPED_FILES_MAX: usize = 256;

pub(crate) struct StartupLog {
    pub(crate) inodes: InodePaths,
    /// The inodes of both ends of each Unix socket pair.
    pub(crate) socket_pairs: Vec<[u64; 2]>,
    /// The backlog of each listening Unix socket, by inode.
    pub(crate) backlogs: BTreeMap<u64, u64>,
    /// The paths that the start-up may have changed, with what was there before.
    pub(crate) touched: BTreeMap<PathBuf, Option<Metadata>>,
    /// The files of shared mappings, which may lose their names and descriptors.
    pub(crate) mapped: Vec<File>,
    /// Exists if the host's files can differ between starts.
    pub(crate) lookups: Option<Lookups>,
    /// Something that the start-up has done, and that no image can repeat.
    pub(crate) obstacle: Option<&'static str>,
}

impl StartupLog {
    pub(crate) fn new(disk: &Disk, lookups: Option<Lookups>) -> Self {
        let (socket_pairs, backlogs, touched, mapped) = Default::default();
        let inodes = InodePaths::new(&disk.stamps);
        Self { inodes, socket_pairs, backlogs, touched, mapped, lookups, obstacle: None }
    }

    /// Notes that a call is about to change one path, or to rename or link the first of two.
    pub(crate) fn touch(&mut self, view: &View, paths: &[&Path]) {
        let status = |path| view.entry(path).and_then(fs::symlink_metadata).ok();
        if let [old, _] = paths
            && status(*old).is_some_and(|real| real.is_dir())
        {
            self.obstacle = Some("it renames a directory");
        }
        for path in paths.iter().flat_map(|path| path.ancestors().take(2)) {
            self.touched.entry(path.into()).or_insert_with(|| status(path));
        }
    }

    /// Notes that a call is about to change an open file, or to map it.
    pub(crate) fn touch_open(&mut self, view: &View, file: &OwnedFd, is_mapped: bool) {
        match (fstat(file), path_of(file)) {
            (Ok(real), _) if real.st_nlink == 0 => {}
            (Ok(real), Ok(path)) if view.inode(&path) == Some((real.st_dev, real.st_ino)) => {
                self.touch(view, &[&path]);
            }
            _ => self.obstacle = Some("it writes to a file that has had several names"),
        }
        if is_mapped && self.mapped.len() < MAPPED_FILES_MAX {
            self.mapped.extend(reopen(file));
        }
    }
}
