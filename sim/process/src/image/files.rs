//! The files that a start-up has created, changed or removed in its sandbox.
//!
//! A restore first stages the new files, which it can undo. It changes existing files only once the
//! processes have been restored.

use std::collections::BTreeMap;
use std::fs::{self, File, Metadata, Permissions};
use std::io;
use std::os::unix::fs::{FileExt as _, FileTypeExt as _, MetadataExt as _, PermissionsExt as _};
use std::path::{Path, PathBuf};

use nix::fcntl::AT_FDCWD;
use nix::sys::stat::{UtimensatFlags, utimensat};
use nix::sys::time::TimeSpec;

use super::obstacle::{Obstacle, refuse};
use crate::machine::disk::Disk;
use crate::machine::disk::numbering::Translation;
use crate::machine::disk::stamp::{Inode, MARK_S};
use crate::machine::startup_log::StartupLog;
use crate::sandbox::{View, link_to};

/// The most data in the files of one image.
const BYTES_MAX: u64 = 64 << 20;

/// The kernel's suffix for the path of a file that has lost that name.
pub(super) const DELETED: &str = " (deleted)";

pub(crate) struct FilesImage {
    changes: BTreeMap<PathBuf, Change>,
    size_bytes: u64,
}

enum Change {
    /// The path was free before and after the start-up.
    Temporary,
    /// The same, but its file is still open or mapped.
    Unlinked(Content),
    Created(Content),
    Updated(Content),
    Replaced(Content),
    Removed,
}

pub(super) struct Content {
    inode: Inode,
    mode: u32,
    /// The real access time, which holds the simulated modification time.
    stamp: Option<TimeSpec>,
    data: Option<Vec<u8>>,
}

fn inode_of(real: &Metadata) -> Inode {
    (real.dev(), real.ino())
}

fn stamp_of(real: &Metadata) -> TimeSpec {
    TimeSpec::new(real.atime(), real.atime_nsec())
}

/// The place at which a replaced file waits for the end of a restore.
fn aside(entry: &Path, index: usize) -> PathBuf {
    entry.with_file_name(format!(".holdover-replaced-{index}"))
}

impl Content {
    fn create(&self, entry: &Path) -> io::Result<()> {
        match &self.data {
            Some(data) => File::create_new(entry)?.write_all_at(data, 0)?,
            None if self.mode & libc::S_IFMT == libc::S_IFDIR => fs::create_dir(entry)?,
            // Binding a socket creates its file.
            None => return Ok(()),
        }
        fs::set_permissions(entry, Permissions::from_mode(0o700))
    }

    /// Gives an existing file this content.
    pub(super) fn write(&self, entry: &Path) -> io::Result<()> {
        if let Some(data) = &self.data {
            fs::set_permissions(entry, Permissions::from_mode(0o600))?;
            let file = File::options().write(true).open(entry)?;
            file.write_all_at(data, 0)?;
            file.set_len(data.len() as u64)?;
        }
        self.set_attributes(entry)
    }

    fn set_attributes(&self, entry: &Path) -> io::Result<()> {
        if let Some(stamp) = &self.stamp {
            utimensat(
                AT_FDCWD,
                entry,
                stamp,
                &TimeSpec::UTIME_OMIT,
                UtimensatFlags::FollowSymlink,
            )?;
        }
        if fs::metadata(entry)?.mode() != self.mode {
            fs::set_permissions(entry, Permissions::from_mode(self.mode))?;
        }
        Ok(())
    }
}

impl FilesImage {
    pub(super) fn capture(disk: &Disk, log: &StartupLog) -> Result<Self, Obstacle> {
        let mut image = Self { changes: BTreeMap::new(), size_bytes: 0 };
        let was_there = |new: &Metadata| {
            log.touched.values().flatten().any(|old| inode_of(old) == inode_of(new))
        };
        for (path, old) in &log.touched {
            let entry = disk.view.entry(path).ok();
            let new = entry.and_then(|entry| Some((fs::symlink_metadata(&entry).ok()?, entry)));
            let is_plain = |real: &Metadata| {
                (real.is_file() || real.file_type().is_socket())
                    && real.nlink() == 1
                    && !disk.links.contains_key(&inode_of(real))
            };
            let unsupported = || refuse(format!("it moves or links `{}`", path.display()));
            let change = match (old, new) {
                (_, Some((new, _))) if !is_plain(&new) && !new.is_dir() => return unsupported(),
                (Some(old), Some((new, entry))) if inode_of(old) == inode_of(&new) => {
                    let mut content = image.read(entry.as_ref(), &new)?;
                    content.stamp.take_if(|stamp| *stamp == stamp_of(old));
                    // Writing it would change the real time, which programs see.
                    content.data.take_if(|_| new.atime() < MARK_S && new.len() == old.len());
                    Change::Updated(content)
                }
                (Some(old), _) if !is_plain(old) => return unsupported(),
                (_, Some((new, _))) if was_there(&new) => return unsupported(),
                (Some(_), Some((new, entry))) => {
                    Change::Replaced(image.read(entry.as_ref(), &new)?)
                }
                (None, Some((new, entry))) => Change::Created(image.read(entry.as_ref(), &new)?),
                (Some(_), None) => Change::Removed,
                (None, None) => Change::Temporary,
            };
            image.changes.insert(path.clone(), change);
        }
        Ok(image)
    }

    pub(super) fn size_bytes(&self) -> u64 {
        self.size_bytes
    }

    pub(super) fn read(&mut self, entry: &Path, real: &Metadata) -> Result<Content, Obstacle> {
        self.size_bytes += real.len();
        if self.size_bytes > BYTES_MAX {
            return refuse("it writes large files");
        }
        let data = real.is_file().then(|| fs::read(entry)).transpose()?;
        Ok(Content { inode: inode_of(real), mode: real.mode(), stamp: Some(stamp_of(real)), data })
    }

    pub(super) fn creates(&self, path: &Path) -> bool {
        self.changes.get(path).is_some_and(|change| change.new_content().is_some())
    }

    /// Adds a temporary file that is still in use. It has its old path again during a restore.
    pub(super) fn add_unlinked(&mut self, path: &Path, file: &File) -> Result<(), Obstacle> {
        let real = file.metadata()?;
        match self.changes.get(path) {
            Some(Change::Unlinked(known)) if known.inode == inode_of(&real) => {}
            Some(Change::Temporary) if real.is_file() && real.nlink() == 0 && !self.has(&real) => {
                let content = self.read(&link_to(file), &real)?;
                self.changes.insert(path.into(), Change::Unlinked(content));
            }
            _ => return refuse(format!("it uses the deleted file `{}`", path.display())),
        }
        Ok(())
    }

    /// Whether the file is in use under another of its former names.
    fn has(&self, real: &Metadata) -> bool {
        let mut changes = self.changes.values();
        changes.any(|change| matches!(change, Change::Unlinked(one) if one.inode == inode_of(real)))
    }

    /// Runs `restore` while the new files exist. After an error, the sandbox is as it was.
    pub(crate) fn stage<T>(
        &self,
        view: &View,
        restore: impl FnOnce() -> Result<T, Obstacle>,
    ) -> Result<T, Obstacle> {
        let mut staged = 0;
        let result = self.changes.iter().enumerate().try_for_each(|(index, (path, change))| {
            if matches!(change, Change::Replaced(_) | Change::Removed) {
                let entry = view.entry(path)?;
                fs::rename(&entry, aside(entry.as_ref(), index))?;
            }
            staged += 1;
            change.new_content().map_or(Ok(()), |new| new.create(view.entry(path)?.as_ref()))
        });
        let result = result.map_err(Obstacle::from).and_then(|()| restore()).and_then(|value| {
            // A socket's file is missing if the program has closed or renamed the socket.
            let mut new = self.changes.iter().filter(|(_, change)| change.new_content().is_some());
            match new.find(|(path, _)| view.inode(path).is_none()) {
                Some((path, _)) => refuse(format!("it leaves `{}` behind", path.display())),
                None => Ok(value),
            }
        });
        result.inspect_err(|_| self.undo(view, staged))
    }

    fn undo(&self, view: &View, staged: usize) {
        for (index, (path, change)) in self.changes.iter().enumerate().take(staged).rev() {
            let Ok(entry) = view.entry(path) else { continue };
            if change.new_content().is_some() {
                let _ = fs::remove_file(&entry).or_else(|_| fs::remove_dir(&entry));
            }
            if matches!(change, Change::Replaced(_) | Change::Removed) {
                let _ = fs::rename(aside(entry.as_ref(), index), &entry);
            }
        }
    }

    /// Completes the staged changes.
    pub(crate) fn commit(&self, view: &View, inodes: &mut Translation) -> io::Result<()> {
        for (index, (path, change)) in self.changes.iter().enumerate().rev() {
            if matches!(change, Change::Temporary) {
                continue;
            }
            let entry = view.entry(path)?;
            if let Some(content) = change.new_content() {
                content.set_attributes(entry.as_ref())?;
                inodes.extend(view.inode(path).map(|new| (content.inode, new)));
            }
            match change {
                Change::Updated(content) => {
                    content.write(entry.as_ref())?;
                    inodes.extend(view.inode(path).map(|new| (content.inode, new)));
                }
                Change::Unlinked(_) => fs::remove_file(&entry)?,
                Change::Replaced(_) | Change::Removed => {
                    fs::remove_file(aside(entry.as_ref(), index))?;
                }
                Change::Temporary | Change::Created(_) => {}
            }
        }
        Ok(())
    }
}

impl Change {
    fn new_content(&self) -> Option<&Content> {
        match self {
            Self::Unlinked(content) | Self::Created(content) | Self::Replaced(content) => {
                Some(content)
            }
            Self::Temporary | Self::Updated(_) | Self::Removed => None,
        }
    }
}
