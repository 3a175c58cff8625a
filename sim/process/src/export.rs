//! Copies volumes out of a sandbox.

use std::fs::{self, DirBuilder, File, Permissions};
use std::io;
use std::os::unix::fs::{DirBuilderExt as _, PermissionsExt as _, symlink};
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use crate::container::{Owner, OwnerTable};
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

/// Returns the simulated owner of a file in an image.
type FindOwner<'a> = &'a dyn Fn(&Path) -> Option<Owner>;

impl Export {
    /// The place of a volume in an export's target.
    pub(crate) fn volume_in(target: &Path, index: usize) -> PathBuf {
        target.join(index.to_string())
    }

    pub(crate) fn save(&self, view: &View, find_owner: FindOwner<'_>) -> Result<(), Failure> {
        let mut owners = OwnerTable::default();
        let save = |(index, source): (usize, &PathBuf)| {
            let target = Self::volume_in(&self.real_target, index);
            self.copy(view, find_owner, &view.canonicalize(source)?, &target, &mut owners)
        };
        let mut result = self.sources.iter().enumerate().try_for_each(save);
        if !owners.is_empty() {
            result =
                result.and(fs::write(self.real_target.join(OwnerTable::FILE), owners.encode()));
        }
        result.map_err(|error| {
            Failure::cannot_start(format!("cannot write `{}`: {error}", self.real_target.display()))
        })
    }

    fn copy(
        &self,
        view: &View,
        find_owner: FindOwner<'_>,
        source: &Path,
        target: &Path,
        owners: &mut OwnerTable,
    ) -> io::Result<()> {
        let entry = view.entry(source)?;
        if let Some(owner) = find_owner(source).filter(|own| owners.inherited(source) != Some(*own))
        {
            owners.set(source.into(), owner);
        }
        let real = fs::symlink_metadata(&entry)?;
        // The cache must be able to read and evict its files.
        let permissions = |least| Permissions::from_mode(real.permissions().mode() & 0o777 | least);
        let kind = real.file_type();
        if kind.is_dir() {
            DirBuilder::new().mode(0o700).create(target)?;
            fs::set_permissions(target, permissions(0o700))?;
            for child in fs::read_dir(&entry)? {
                let name = child?.file_name();
                self.copy(view, find_owner, &source.join(&name), &target.join(&name), owners)?;
            }
        } else if kind.is_symlink() {
            symlink(fs::read_link(&entry)?, target)?;
        } else if kind.is_file() {
            fs::write(target, fs::read(&entry)?)?;
            File::open(target)?.set_modified(self.modified)?;
            fs::set_permissions(target, permissions(0o400))?;
        }
        Ok(())
    }
}
