//! An unpacked image, and paths within it.

use std::ffi::OsString;
use std::path::{Component, Path, PathBuf};
use std::sync::Arc;
use std::{fmt, fs, io};

use super::account::Credentials;
use super::config::Process;
use super::ownership::{Owner, OwnerTable};
use crate::fingerprint::Hash;

/// Linux follows no more links in one path.
const LINKS_MAX: usize = 40;

pub(crate) struct Image {
    /// The real directory that holds its files.
    pub(crate) root: PathBuf,
    /// The digest of its configuration, which Docker shows as the image's id.
    pub(super) digest: Hash,
    /// The files that do not belong to root.
    pub(super) owners: OwnerTable,
    pub(super) process: Process,
}

/// The identity of a boot includes this text, so it must be short.
impl fmt::Debug for Image {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.root.fmt(f)
    }
}

/// The settings of a program that have not been combined with its image's yet.
#[derive(Clone, Debug, Default)]
pub(crate) struct Overrides {
    pub(crate) entrypoint: Option<Vec<OsString>>,
    pub(super) user: Option<String>,
    /// The image, once it has been loaded.
    pub(crate) image: Option<Arc<Image>>,
}

/// An image as a host runs it.
#[derive(Clone, Debug)]
pub(crate) struct Container {
    pub(crate) image: Arc<Image>,
    /// The ids with which each start begins.
    pub(crate) user: Credentials,
    pub(crate) health_check: Option<Vec<OsString>>,
    /// The owners in prepared volumes. A file without an entry has the owner of its directory.
    pub(crate) volume_owners: OwnerTable,
}

impl Container {
    /// The owner of a path without links, unless it is in a mount or a virtual file system.
    ///
    /// `changed` has the files that the host has created or given away.
    pub(crate) fn owner(&self, changed: &OwnerTable, path: &Path) -> Option<Owner> {
        let prepared = || self.volume_owners.inherited(path);
        changed.get(path).or_else(prepared).or_else(|| self.image.owner(path))
    }
}

impl Image {
    /// The absolute path without links that `path` stands for. It need not exist.
    pub(crate) fn resolve(&self, path: &Path) -> io::Result<PathBuf> {
        Ok(Path::new("/").join(resolve(&self.root, path)?))
    }

    /// The real path of a file in the image.
    pub(crate) fn locate(&self, path: &Path) -> Option<PathBuf> {
        Some(self.root.join(resolve(&self.root, path).ok()?))
    }

    /// The owner of a path without links, if the image has such a file.
    fn owner(&self, path: &Path) -> Option<Owner> {
        let relative = path.strip_prefix("/").ok()?;
        let exists = || fs::symlink_metadata(self.root.join(relative)).is_ok();
        self.owners.get(relative).or_else(|| exists().then_some((0, 0)))
    }

    pub(crate) fn variable(&self, name: &str) -> Option<&str> {
        self.process.variables().filter(|(own, _)| *own == name).last().map(|(_, value)| value)
    }
}

/// Follows links as if `root` were `/`, and returns a path relative to it. A link that climbs above `root` is an error.
pub(super) fn resolve(root: &Path, path: &Path) -> io::Result<PathBuf> {
    let (mut resolved, mut rest, mut links) = (PathBuf::new(), path.to_owned(), 0);
    loop {
        let mut parts = rest.components();
        let Some(part) = parts.next() else { return Ok(resolved) };
        let mut later = parts.as_path().to_owned();
        match part {
            Component::RootDir => resolved.clear(),
            Component::ParentDir if !resolved.pop() => {
                return Err(io::Error::other("it points outside the image"));
            }
            Component::Normal(name) => match fs::read_link(root.join(&resolved).join(name)) {
                Ok(_) if links == LINKS_MAX => {
                    return Err(io::Error::from_raw_os_error(libc::ELOOP));
                }
                Ok(target) => (later, links) = (target.join(later), links + 1),
                Err(_) => resolved.push(name),
            },
            _ => {}
        }
        rest = later;
    }
}
