//! Copies volumes out of a sandbox.

use std::fs::{self, DirBuilder, File, Permissions};
use std::io;
use std::os::unix::fs::{DirBuilderExt as _, PermissionsExt as _, symlink};
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use crate::failure::Failure;
use crate::sandbox::View;

/// Directories to keep when a client succeeds, or a server obeys its stop signal.
#[derive(Clone, Debug)]
pub(crate) struct Export {
    pub(crate) sources: Vec<PathBuf>,
    pub(crate) real_target: PathBuf,
    /// Programs see the real modification times of the machine's files.
    pub(crate) modified: SystemTime,
}

impl Export {
    /// The place of a volume in an export's target.
    pub(crate) fn volume_in(target: &Path, index: usize) -> PathBuf {
        target.join(index.to_string())
    }

    pub(crate) fn save(&self, view: &View) -> Result<(), Failure> {
        let save = |(index, source): (usize, &PathBuf)| {
            let target = Self::volume_in(&self.real_target, index);
            copy(view, &view.canonicalize(source)?, &target, self.modified)
        };
        self.sources.iter().enumerate().try_for_each(save).map_err(|error| {
            Failure::cannot_start(format!("cannot write `{}`: {error}", self.real_target.display()))
        })
    }
}

fn copy(view: &View, source: &Path, target: &Path, modified: SystemTime) -> io::Result<()> {
    let entry = view.entry(source)?;
    let real = fs::symlink_metadata(&entry)?;
    // The cache must be able to read and evict its files.
    let permissions = |least| Permissions::from_mode(real.permissions().mode() & 0o777 | least);
    let kind = real.file_type();
    if kind.is_dir() {
        DirBuilder::new().mode(0o700).create(target)?;
        fs::set_permissions(target, permissions(0o700))?;
        for child in fs::read_dir(&entry)? {
            let name = child?.file_name();
            copy(view, &source.join(&name), &target.join(&name), modified)?;
        }
    } else if kind.is_symlink() {
        symlink(fs::read_link(&entry)?, target)?;
    } else if kind.is_file() {
        fs::write(target, fs::read(&entry)?)?;
        File::open(target)?.set_modified(modified)?;
        fs::set_permissions(target, permissions(0o400))?;
    }
    Ok(())
}
