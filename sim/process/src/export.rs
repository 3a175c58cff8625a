//! Copies a directory out of a sandbox.

use std::fs::{self, DirBuilder, File};
use std::io;
use std::os::unix::fs::{DirBuilderExt as _, symlink};
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use crate::failure::Failure;
use crate::sandbox::View;

/// A directory to keep when the program succeeds.
#[derive(Clone, Debug)]
pub(crate) struct Export {
    pub(crate) source: PathBuf,
    pub(crate) real_target: PathBuf,
    /// Programs see the real modification times of the machine's files.
    pub(crate) modified: SystemTime,
}

impl Export {
    pub(crate) fn save(&self, view: &View) -> Result<(), Failure> {
        copy(view, &self.source, &self.real_target, self.modified).map_err(|error| {
            Failure::cannot_start(format!("cannot write `{}`: {error}", self.real_target.display()))
        })
    }
}

fn copy(view: &View, source: &Path, target: &Path, modified: SystemTime) -> io::Result<()> {
    let entry = view.entry(source)?;
    let kind = fs::symlink_metadata(&entry)?.file_type();
    if kind.is_dir() {
        DirBuilder::new().mode(0o700).create(target)?;
        for child in fs::read_dir(&entry)? {
            let name = child?.file_name();
            copy(view, &source.join(&name), &target.join(&name), modified)?;
        }
    } else if kind.is_symlink() {
        symlink(fs::read_link(&entry)?, target)?;
    } else if kind.is_file() {
        fs::write(target, fs::read(&entry)?)?;
        File::open(target)?.set_modified(modified)?;
    }
    Ok(())
}
