//! Following a file through growth, truncation and rotation.

use std::fs::File;
use std::io::{self, Read};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use same_file::Handle;

use super::files;

/// A file that is followed.
pub(super) struct Followed {
    path: PathBuf,
    handle: Handle,
    /// The number of bytes read.
    read: Arc<AtomicU64>,
    /// Whether the writer has moved on to a new file.
    is_left: bool,
}

/// The next action at the end of the file.
#[derive(PartialEq, Eq, Debug)]
pub(super) enum Turn {
    /// There may be more later.
    Wait,
    /// Read once more: the file may have grown just before it was rotated.
    Again,
    /// The file was truncated.
    Emptied,
    /// The log continues in these files. `None` if the old file is gone, so that files may have
    /// been missed.
    Left(Option<Vec<PathBuf>>),
}

impl Followed {
    /// Opens a file and also returns a reader for it.
    pub(super) fn open(path: &Path) -> io::Result<(Self, impl Read + Send + use<>)> {
        let file = File::open(path)?;
        let handle = Handle::from_file(file.try_clone()?)?;
        let read = Arc::new(AtomicU64::new(0));
        let text = Counted { file, read: Arc::clone(&read) };
        Ok((Self { path: path.to_owned(), handle, read, is_left: false }, text))
    }

    /// Returns the path under which the file was opened.
    pub(super) fn path(&self) -> &Path {
        &self.path
    }

    /// Checks for truncation and rotation once all data has been read.
    pub(super) fn turn(&mut self) -> Turn {
        if self.is_left {
            return Turn::Left(self.later_files());
        }
        let Ok(now) = Handle::from_path(&self.path) else { return Turn::Wait };
        let length = now.as_file().metadata().map_or(0, |metadata| metadata.len());
        if now != self.handle {
            // Data in the new file shows that the writer has finished the old one.
            self.is_left = length > 0;
            return if self.is_left { Turn::Again } else { Turn::Wait };
        }
        if length < self.read.load(Ordering::Relaxed) { Turn::Emptied } else { Turn::Wait }
    }

    /// The files of the same log that were begun after this one: it may have been rotated more than once.
    fn later_files(&self) -> Option<Vec<PathBuf>> {
        let directory = match self.path.parent() {
            Some(directory) if directory != Path::new("") => directory,
            _ => Path::new("."),
        };
        let entries = directory.read_dir().ok()?;
        let files =
            entries.filter_map(|entry| Some(self.path.with_file_name(entry.ok()?.file_name())));
        let files: Vec<_> = files.filter(|file| file.is_file()).collect();
        let log = files::grouped(&files);
        let log = log.into_iter().find(|log| log.contains(&self.path))?;
        let is_this =
            |file: &PathBuf| Handle::from_path(file).is_ok_and(|file| file == self.handle);
        let place = log.iter().position(is_this)?;
        Some(log[place + 1..].to_vec())
    }
}

struct Counted {
    file: File,
    read: Arc<AtomicU64>,
}

impl Read for Counted {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let count = self.file.read(buffer)?;
        self.read.fetch_add(count as u64, Ordering::Relaxed);
        Ok(count)
    }
}
