//! `tokio::fs` with the configured disk latency.

use std::io;
use std::ops::{Deref, DerefMut};
use std::os::unix::fs::FileExt;
use std::path::Path;

pub use tokio::fs::{
    copy, create_dir, create_dir_all, remove_dir_all, remove_file, rename, try_exists,
};

use super::blocking::{self, options};
use crate::sim::current;

async fn disk() {
    tokio::time::sleep(current().disk_latency).await;
}

/// Reads a whole file.
pub async fn read(path: impl AsRef<Path>) -> io::Result<Vec<u8>> {
    disk().await;
    tokio::fs::read(path).await
}

/// Writes a whole file.
pub async fn write(path: impl AsRef<Path>, content: impl AsRef<[u8]>) -> io::Result<()> {
    disk().await;
    tokio::fs::write(path, content).await
}

/// See [`std::fs::OpenOptions`].
pub struct OpenOptions {
    options: blocking::OpenOptions,
}

impl OpenOptions {
    /// Creates options with every flag off.
    #[expect(clippy::new_without_default, reason = "as in turmoil")]
    pub fn new() -> Self {
        Self { options: blocking::OpenOptions::new() }
    }

    options!(read: bool, write: bool, create: bool, direct_io: bool);

    /// Opens a file.
    pub async fn open(&self, path: impl AsRef<Path>) -> io::Result<File> {
        disk().await;
        let file = self.options.open(path)?;
        Ok(File { file: file.into(), is_direct: self.options.is_direct })
    }
}

/// See [`tokio::fs::File`].
pub struct File {
    file: tokio::fs::File,
    is_direct: bool,
}

impl File {
    /// Opens a file for writing, creating it if necessary.
    pub async fn create(path: impl AsRef<Path>) -> io::Result<Self> {
        OpenOptions::new().write(true).create(true).open(path).await
    }

    /// Reads at `offset`.
    pub async fn read_at(&self, buffer: &mut [u8], offset: u64) -> io::Result<usize> {
        if self.is_direct || !current().is_cached {
            disk().await;
        }
        self.file.try_clone().await?.into_std().await.read_at(buffer, offset)
    }

    /// Writes at `offset`.
    pub async fn write_at(&self, bytes: &[u8], offset: u64) -> io::Result<usize> {
        disk().await;
        self.file.try_clone().await?.into_std().await.write_at(bytes, offset)
    }

    /// Makes the file durable.
    pub async fn sync_all(&self) -> io::Result<()> {
        disk().await;
        self.file.sync_all().await
    }

    /// Returns the file's metadata.
    pub async fn metadata(&self) -> io::Result<std::fs::Metadata> {
        disk().await;
        self.file.metadata().await
    }
}

impl Deref for File {
    type Target = tokio::fs::File;

    fn deref(&self) -> &Self::Target {
        &self.file
    }
}

impl DerefMut for File {
    fn deref_mut(&mut self) -> &mut Self::Target {
        &mut self.file
    }
}
