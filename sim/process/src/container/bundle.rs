//! The files of an OCI layout or a `docker save` archive.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{self, Read as _, Seek as _, SeekFrom, Take};
use std::ops::Range;
use std::path::{Component, Path, PathBuf};

/// Registries accept manifests up to this size.
const DOCUMENT_BYTES_MAX: u64 = 4 << 20;

pub(super) struct Bundle {
    path: PathBuf,
    /// The bytes of each file in an archive. A directory has none.
    members: Option<BTreeMap<PathBuf, Range<u64>>>,
}

/// Removes `.`, `..` and a leading slash. Returns `None` if the path leaves its root.
pub(super) fn normalize(path: &Path) -> Option<PathBuf> {
    let mut normal = PathBuf::new();
    for part in path.components() {
        match part {
            Component::Normal(name) => normal.push(name),
            Component::ParentDir if !normal.pop() => return None,
            _ => {}
        }
    }
    Some(normal)
}

impl Bundle {
    pub(super) fn open(path: &Path) -> Result<Self, String> {
        let members = path.is_file().then(|| list(path)).transpose().map_err(|error| {
            let mut magic = [0; 2];
            let _ = File::open(path).and_then(|mut file| file.read_exact(&mut magic));
            if matches!(&magic, b"\xfd7" | b"BZ") {
                return "it is compressed with xz or bzip2; expected gzip, zstd or plain tar, so decompress it first"
                    .into();
            }
            format!("it is not a readable tar archive: {}", error.to_string().escape_debug())
        })?;
        Ok(Self { path: path.into(), members })
    }

    pub(super) fn has(&self, name: &str) -> bool {
        self.read(name).is_ok()
    }

    pub(super) fn read(&self, name: &str) -> Result<Take<File>, String> {
        let normal = normalize(Path::new(name));
        let normal = normal.ok_or_else(|| format!("the name {name:?} points outside the image"))?;
        let open = || {
            let Some(members) = &self.members else {
                // Opening anything but a regular file could block.
                let path = self.path.join(&normal);
                let real = Some(fs::metadata(&path)?).filter(fs::Metadata::is_file);
                let length = real.ok_or(io::ErrorKind::NotFound)?.len();
                return Ok(File::open(path)?.take(length));
            };
            let bytes = members.get(&normal).ok_or(io::ErrorKind::NotFound)?;
            let mut file = File::open(&self.path)?;
            file.seek(SeekFrom::Start(bytes.start))?;
            Ok(file.take(bytes.end - bytes.start))
        };
        open().map_err(|error: io::Error| format!("cannot read its file {name:?}: {error}"))
    }

    /// Reads an index, a manifest or a configuration.
    pub(super) fn document(&self, name: &str) -> Result<Vec<u8>, String> {
        let (mut reader, mut bytes) = (self.read(name)?, Vec::new());
        if reader.limit() > DOCUMENT_BYTES_MAX {
            return Err(format!("its file {name:?} exceeds {} MB", DOCUMENT_BYTES_MAX >> 20));
        }
        let result = reader.read_to_end(&mut bytes);
        result.map(|_| bytes).map_err(|error| format!("cannot read its file {name:?}: {error}"))
    }
}

fn list(path: &Path) -> io::Result<BTreeMap<PathBuf, Range<u64>>> {
    let (mut members, mut links) = (BTreeMap::new(), Vec::new());
    let mut archive = tar::Archive::new(File::open(path)?);
    for entry in archive.entries_with_seek()? {
        let entry = entry?;
        let Some(name) = normalize(&entry.path()?) else { continue };
        let (kind, start) = (entry.header().entry_type(), entry.raw_file_position());
        if kind.is_file() {
            members.insert(name, start..start.saturating_add(entry.size()));
        } else if let Some(target) = entry.link_name()? {
            // A layer that occurs twice is stored once.
            let base = name.parent().filter(|_| kind.is_symlink()).unwrap_or(Path::new(""));
            links.extend(normalize(&base.join(target)).map(|target| (name.clone(), target)));
        }
    }
    for (name, target) in links {
        if let Some(bytes) = members.get(&target).cloned() {
            members.insert(name, bytes);
        }
    }
    Ok(members)
}
