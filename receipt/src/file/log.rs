//! The active receipt file and its rotation.

use std::fs::{self, File, OpenOptions, TryLockError};
use std::io::{self, Write as _};
use std::path::{Path, PathBuf};

use super::tail::Tail;

/// A file to which lines are appended.
pub(super) struct Log {
    path: PathBuf,
    file: File,
    bytes: u64,
    rotated_at_bytes: u64,
    /// Whether the directory entry has been synced.
    is_listed: bool,
}

impl Log {
    /// Opens a file and returns the next line number.
    pub(super) fn open(path: &Path, rotated_at_bytes: u64) -> io::Result<(Self, u64)> {
        let at = |error| named(path, &error);
        let mut file = open(OpenOptions::new().create(true), path).map_err(at)?;
        let Tail { last_number, is_cut, has_lost_number } = Tail::of(&mut file).map_err(at)?;
        let mut bytes = file.metadata().map_err(at)?.len();
        let last_number = match last_number {
            Some(last_number) => last_number,
            None if bytes == 0 || is_cut => last_rotated(path).map_err(at)?,
            None => {
                let problem = "the file contains no receipts: expected an empty file or one written by this layer";
                return Err(at(io::Error::new(io::ErrorKind::InvalidData, problem)));
            }
        };
        if is_cut {
            file.write_all(b"\n").map_err(at)?;
            bytes += 1;
        }
        let next_number = last_number + 1 + u64::from(has_lost_number);
        let path = path.to_owned();
        Ok((Self { path, file, bytes, rotated_at_bytes, is_listed: false }, next_number))
    }

    /// Writes as much as possible and leaves the rest in the buffer.
    pub(super) fn write(&mut self, rest: &mut &[u8]) -> io::Result<()> {
        while !rest.is_empty() {
            match self.file.write(rest) {
                Ok(0) => return Err(self.named(&io::ErrorKind::WriteZero.into())),
                Ok(written) => {
                    *rest = &rest[written..];
                    self.bytes += written as u64;
                }
                Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
                Err(error) => return Err(self.named(&error)),
            }
        }
        Ok(())
    }

    pub(super) fn sync(&mut self) -> io::Result<()> {
        self.file.sync_data().map_err(|error| self.named(&error))?;
        // Platforms that cannot sync a directory do not need to.
        if cfg!(unix) && !self.is_listed {
            let directory =
                File::open(directory(&self.path)).and_then(|directory| directory.sync_all());
            directory.map_err(|error| self.named(&error))?;
            self.is_listed = true;
        }
        Ok(())
    }

    pub(super) fn is_full(&self) -> bool {
        self.bytes >= self.rotated_at_bytes
    }

    /// Renames the file after its last number and starts a new one.
    pub(super) fn rotate(&mut self, last_number: u64) -> io::Result<()> {
        // The file is missing if the last rotation failed halfway.
        if self.path.try_exists()? {
            let aside = rotated(&self.path, last_number);
            if aside.try_exists()? {
                return Err(named(&aside, &io::ErrorKind::AlreadyExists.into()));
            }
            fs::rename(&self.path, &aside).map_err(|error| self.named(&error))?;
        }
        self.file = open(OpenOptions::new().create_new(true), &self.path)
            .map_err(|error| self.named(&error))?;
        (self.bytes, self.is_listed) = (0, false);
        Ok(())
    }

    fn named(&self, error: &io::Error) -> io::Error {
        named(&self.path, error)
    }
}

/// Adds the path to an error.
fn named(path: &Path, error: &io::Error) -> io::Error {
    io::Error::new(error.kind(), format!("{}: {error}", path.display()))
}

fn open(options: &mut OpenOptions, path: &Path) -> io::Result<File> {
    let file = options.read(true).append(true).open(path)?;
    match file.try_lock() {
        Err(TryLockError::WouldBlock) => {
            let problem = "another process writes to it: use one file per process";
            Err(io::Error::new(io::ErrorKind::ResourceBusy, problem))
        }
        // Without file locks, the operator has to ensure a single writer.
        Err(TryLockError::Error(error)) if error.kind() != io::ErrorKind::Unsupported => Err(error),
        _ => Ok(file),
    }
}

fn directory(path: &Path) -> &Path {
    match path.parent() {
        Some(directory) if !directory.as_os_str().is_empty() => directory,
        _ => Path::new("."),
    }
}

/// Returns the name of a rotated file. Zero padding makes the names sort chronologically.
fn rotated(path: &Path, last_number: u64) -> PathBuf {
    let end = path.extension().unwrap_or_default().to_string_lossy();
    path.with_extension(format!("{last_number:020}.{end}"))
}

/// Returns the highest number in any rotated file, or 0.
fn last_rotated(path: &Path) -> io::Result<u64> {
    let mut last_number = 0;
    for entry in fs::read_dir(directory(path))? {
        let name = entry?.file_name();
        let mut parts = Path::new(&name).file_stem().unwrap_or_default().to_string_lossy();
        let parts = parts.to_mut().rsplit_once('.').map(|(_, number)| number.parse::<u64>());
        if let Some(Ok(number)) = parts
            && rotated(path, number).file_name() == Some(&name)
        {
            last_number = last_number.max(number);
        }
    }
    Ok(last_number)
}
