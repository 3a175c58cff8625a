//! Applies an image's layers to a directory.
//!
//! Every path is resolved within that directory first, so no link can lead a write out of it.

use std::collections::BTreeSet;
use std::ffi::OsStr;
use std::fs::{self, File, Permissions};
use std::io::{self, BufReader, Read};
use std::os::unix::ffi::OsStrExt as _;
use std::os::unix::fs::{PermissionsExt as _, symlink};
use std::path::{Path, PathBuf};
use std::time::{Duration, UNIX_EPOCH};

use sha2::{Digest as _, Sha256};
use tar::EntryType;

use super::bundle::normalize;
use super::compression;
use super::manifest::verify;
use super::ownership::OwnerTable;
use super::tree::resolve;

pub(super) const LIMIT_VARIABLE: &str = "HOLDOVER_IMAGE_MB";
pub(super) const LIMIT_MB: u64 = 8192;

const WHITEOUT: &[u8] = b".wh.";
const OPAQUE: &[u8] = b".wh..wh..opq";

/// The space that even an empty file or a directory takes.
const ENTRY_BYTES: u64 = 4096;

pub(super) struct Unpacker<'a> {
    root: &'a Path,
    /// The files that do not belong to root, by their relative paths.
    pub(super) owners: OwnerTable,
    /// The entries of the current layer and their ancestors, which its whiteouts spare.
    added: BTreeSet<PathBuf>,
    used_bytes: u64,
    limit_bytes: u64,
}

struct Hashing<R>(R, Sha256);

impl<R: Read> Read for Hashing<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let length = self.0.read(buffer)?;
        self.1.update(&buffer[..length]);
        Ok(length)
    }
}

impl<'a> Unpacker<'a> {
    pub(super) fn new(root: &'a Path, limit_bytes: u64) -> Self {
        Self {
            root,
            owners: OwnerTable::default(),
            added: BTreeSet::new(),
            used_bytes: 0,
            limit_bytes,
        }
    }

    /// Applies the layer in the file `name`. `digest` is that of its uncompressed contents.
    pub(super) fn apply(
        &mut self,
        name: &str,
        file: impl Read,
        digest: &str,
    ) -> Result<(), String> {
        let mut stored = BufReader::with_capacity(1 << 16, Hashing(file, Sha256::new()));
        let corrupt = |error: io::Error| {
            format!("it is corrupt ({}); export the image again", error.to_string().escape_debug())
        };
        let decoder = compression::decoder(&mut stored).map_err(corrupt)?;
        // The limit also covers long names, and data after the last entry.
        let mut plain = Hashing(decoder, Sha256::new()).take(self.limit_bytes);
        self.added.clear();
        for entry in tar::Archive::new(&mut plain).entries().map_err(corrupt)? {
            let mut entry = entry.map_err(corrupt)?;
            self.used_bytes = self.used_bytes.saturating_add(entry.size().max(ENTRY_BYTES));
            if self.used_bytes > self.limit_bytes {
                return Err(self.too_large());
            }
            let path = PathBuf::from(OsStr::from_bytes(&entry.path_bytes()));
            self.add(&path, &mut entry).map_err(|error| {
                format!("cannot unpack \"{}\": {error}", path.to_string_lossy().escape_debug())
            })?;
        }
        io::copy(&mut plain, &mut io::sink()).map_err(corrupt)?;
        if plain.limit() == 0 {
            return Err(self.too_large());
        }
        let Hashing(decoder, hasher) = plain.into_inner();
        drop(decoder);
        io::copy(&mut stored, &mut io::sink()).map_err(corrupt)?;
        verify(name, &stored.into_inner().1.finalize())?;
        verify(digest, &hasher.finalize())
    }

    fn too_large(&self) -> String {
        let limit_mb = self.limit_bytes >> 20;
        format!(
            "the image exceeds {limit_mb} MB when unpacked; raise {LIMIT_VARIABLE} to allow that"
        )
    }

    /// Resolves all but the last part of a path. Returns `None` for the root itself.
    fn place(&self, path: &Path) -> io::Result<Option<PathBuf>> {
        let normal =
            normalize(path).ok_or_else(|| io::Error::other("it points outside the image"))?;
        let Some((parent, name)) = normal.parent().zip(normal.file_name()) else { return Ok(None) };
        Ok(Some(resolve(self.root, parent)?.join(name)))
    }

    fn add(&mut self, path: &Path, entry: &mut tar::Entry<'_, impl Read>) -> io::Result<()> {
        let kind = entry.header().entry_type();
        let Some(path) = self.place(path)?.filter(|_| !kind.is_pax_global_extensions()) else {
            return Ok(());
        };
        let name = path.file_name().unwrap_or_default().as_bytes();
        let parent = path.parent().unwrap_or(&path);
        match name.strip_prefix(WHITEOUT) {
            _ if name == OPAQUE => return self.clear(parent),
            Some(b"" | b"." | b"..") => {
                return Err(io::Error::other("it points outside the image"));
            }
            Some(hidden) => return self.hide(&parent.join(OsStr::from_bytes(hidden))),
            None => {}
        }
        let (real, header) = (self.root.join(&path), entry.header().clone());
        self.create_parents(parent)?;
        if !(kind.is_dir() && is_directory(&real)) {
            self.remove(&path)?;
        }
        let link = entry.link_name()?.unwrap_or_default().into_owned();
        // The cache must be able to read and evict its files.
        let mode = header.mode()?;
        match kind {
            EntryType::Directory => {
                fs::create_dir_all(&real)?;
                fs::set_permissions(&real, Permissions::from_mode(mode & 0o3777 | 0o700))?;
            }
            EntryType::Symlink => symlink(link, &real)?,
            EntryType::Link => {
                fs::hard_link(self.root.join(self.place(&link)?.unwrap_or_default()), &real)?;
            }
            EntryType::Regular | EntryType::Continuous | EntryType::GNUSparse => {
                let mut file = File::create_new(&real)?;
                if io::copy(entry, &mut file)? != entry.size() {
                    return Err(io::Error::other(
                        "the layer is corrupt, and ends within this file",
                    ));
                }
                // Python's caches are valid only with the time of their sources.
                let modified = UNIX_EPOCH.checked_add(Duration::from_secs(header.mtime()?));
                file.set_modified(modified.unwrap_or(UNIX_EPOCH))?;
                file.set_permissions(Permissions::from_mode(mode & 0o777 | 0o400))?;
            }
            // A host has its own devices.
            _ => return Ok(()),
        }
        for added in path.ancestors() {
            if !self.added.insert(added.into()) {
                break;
            }
        }
        match (header.uid().unwrap_or(0) as u32, header.gid().unwrap_or(0) as u32) {
            (0, 0) => self.owners.remove(&path),
            owner => self.owners.set(path, owner),
        }
        Ok(())
    }

    /// A layer need not list its directories. Their mode must not depend on the umask.
    fn create_parents(&self, directory: &Path) -> io::Result<()> {
        let real = self.root.join(directory);
        if !is_directory(&real) {
            directory.parent().map(|parent| self.create_parents(parent)).transpose()?;
            fs::create_dir(&real)?;
            fs::set_permissions(real, Permissions::from_mode(0o755))?;
        }
        Ok(())
    }

    /// Removes what the lower layers have at a path.
    fn hide(&mut self, path: &Path) -> io::Result<()> {
        if self.added.contains(path) { self.clear(path) } else { self.remove(path) }
    }

    fn clear(&mut self, directory: &Path) -> io::Result<()> {
        if is_directory(&self.root.join(directory)) {
            for child in fs::read_dir(self.root.join(directory))? {
                self.hide(&directory.join(child?.file_name()))?;
            }
        }
        Ok(())
    }

    fn remove(&mut self, path: &Path) -> io::Result<()> {
        let real = self.root.join(path);
        let Ok(status) = fs::symlink_metadata(&real) else { return Ok(()) };
        for (owned, _) in self.owners.below(path) {
            self.owners.remove(&owned);
        }
        if status.is_dir() { fs::remove_dir_all(real) } else { fs::remove_file(real) }
    }
}

fn is_directory(path: &Path) -> bool {
    fs::symlink_metadata(path).is_ok_and(|status| status.is_dir())
}
