//! Files as in `std::fs`.

use std::io;
use std::os::unix::fs::OpenOptionsExt;
use std::path::Path;

use libc::{O_DIRECT, O_SYNC};

pub use std::fs::*;
pub use std::os::unix::fs::symlink;

use crate::sim::current;

/// Returns whether the path exists.
pub fn exists(path: impl AsRef<Path>) -> bool {
    path.as_ref().exists()
}

/// Makes a directory's entries durable.
pub fn sync_dir(path: impl AsRef<Path>) -> io::Result<()> {
    File::open(path)?.sync_all()
}

/// See [`std::fs::OpenOptions`].
#[derive(Clone)]
pub struct OpenOptions {
    options: std::fs::OpenOptions,
    pub(super) is_direct: bool,
}

/// Defines setters that forward to `self.options`.
macro_rules! options {
    ($($name:ident: $kind:ty),+) => {$(
        #[doc = concat!("See `std::fs::OpenOptions::", stringify!($name), "`.")]
        pub fn $name(&mut self, value: $kind) -> &mut Self {
            self.options.$name(value);
            self
        }
    )+};
}
pub(super) use options;

impl OpenOptions {
    /// Creates options with every flag off.
    #[expect(clippy::new_without_default, reason = "as in turmoil")]
    pub fn new() -> Self {
        Self { options: std::fs::OpenOptions::new(), is_direct: false }
    }

    options!(read: bool, write: bool, append: bool, truncate: bool, create: bool, create_new: bool, mode: u32);

    /// Sets whether I/O bypasses the page cache.
    pub fn direct_io(&mut self, is_direct: bool) -> &mut Self {
        self.is_direct = is_direct;
        self
    }

    /// Opens a file.
    pub fn open(&self, path: impl AsRef<Path>) -> io::Result<File> {
        let direct = if self.is_direct { O_DIRECT } else { 0 };
        let synced = if current().syncs_itself { O_SYNC } else { 0 };
        self.options.clone().custom_flags(direct | synced).open(path)
    }
}
