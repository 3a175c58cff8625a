//! Keeps the simulated disk in step with a sandbox's files.
//!
//! The sandbox's overlay holds the present contents. Every change is repeated on the simulated disk,
//! which decides whether it fails and whether it survives a power loss. A file of the real machine
//! is adopted by the simulated disk just before its first change.

pub(crate) mod lookups;
pub(crate) mod numbering;
mod recovery;
pub(crate) mod stamp;

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File};
use std::io::{IoSlice, IoSliceMut};
use std::os::fd::AsFd;
use std::os::unix::ffi::OsStringExt as _;
use std::os::unix::fs::{FileExt as _, MetadataExt as _, OpenOptionsExt as _};
use std::path::{Path, PathBuf};

use holdover_engine::world::guest::Kernel;
use holdover_engine::world::syscall::file::{self, HERE, Type};
use holdover_engine::world::syscall::{self, Answer};
use nix::sys::stat::{FileStat, fstat};

use super::engine::{ask, ask_recorded, errno};
use super::journal::{self, Value};
use crate::container::OwnerTable;
use crate::sandbox::{VOLATILE, View};

/// The knowledge that outlives a power loss.
#[derive(Clone, Default)]
pub(crate) struct Ledger {
    adopted: BTreeSet<PathBuf>,
    /// The modes of sockets and FIFOs, which the simulated disk keeps as empty files, by inode.
    special: BTreeMap<u64, u32>,
    /// The key of the hash that orders directories, once it has been needed.
    pub(crate) order: Option<u64>,
    /// The owners of the files that an image's programs have created, renamed or given away.
    pub(crate) owners: OwnerTable,
}

impl Ledger {
    /// The entries that a start-up has added, and all owners.
    pub(crate) fn since(&self, earlier: &Self) -> Self {
        let mut special = self.special.clone();
        special.retain(|inode, mode| earlier.special.get(inode) != Some(mode));
        Self {
            adopted: &self.adopted - &earlier.adopted,
            special,
            order: None,
            owners: self.owners.clone(),
        }
    }

    /// Applies a result of [`since`](Self::since).
    pub(crate) fn add(&mut self, additions: Option<&Self>) {
        if let Some(Self { adopted, special, owners, .. }) = additions {
            self.adopted.extend(adopted.iter().cloned());
            self.special.extend(special);
            self.owners.clone_from(owners);
        }
    }
}

pub(crate) struct Disk {
    pub(crate) view: View,
    pub(crate) ledger: Ledger,
    pub(crate) stamps: stamp::Stamps,
    /// Files that the program has mapped for writing.
    mapped: Vec<File>,
    /// The names that `link` has given to files, by device and inode, for when the first name is gone.
    pub(crate) links: BTreeMap<(u64, u64), PathBuf>,
    /// Whether a file or an IPC object of the sandbox may have been changed.
    pub(crate) is_changed: bool,
    initial_free_blocks: u64,
    /// The permissions and the time of `/tmp`, in which unchanged sandboxes can differ.
    pub(crate) initial_tmp: (u32, u64),
}

pub(crate) fn bytes(path: &Path) -> &[u8] {
    path.as_os_str().as_encoded_bytes()
}

pub(crate) fn is_durable(path: &Path) -> bool {
    path.is_absolute() && !VOLATILE.iter().any(|volatile| path.starts_with(volatile))
}

/// Makes a recorded call with a path.
pub(crate) fn ask_about<T: Value>(
    kernel: &Kernel,
    path: &Path,
    call: impl Fn(&[u8]) -> Answer<T> + Send + Sync + 'static,
) -> nix::Result<T> {
    let name = bytes(path).to_vec();
    ask_recorded(kernel, move || call(&name))
}

pub(crate) fn is_known(kernel: &Kernel, path: &Path) -> bool {
    ask_about(kernel, path, |name| Some(file::stat_at(HERE, name, false)?.map(drop))).is_ok()
}

/// Opens a simulated file for one operation.
pub(crate) fn with_file<T>(
    kernel: &Kernel,
    path: &Path,
    flags: i32,
    operation: impl FnOnce(i32) -> Answer<T>,
) -> nix::Result<T> {
    let descriptor = ask(kernel, || file::open(HERE, bytes(path), flags, 0o666))?;
    let result = ask(kernel, || operation(descriptor));
    let _ = ask(kernel, || syscall::close(descriptor));
    result
}

/// Like [`with_file`], for an operation that a start-up may contain.
pub(crate) fn with_file_recorded<T: Value>(
    kernel: &Kernel,
    path: &Path,
    flags: i32,
    operation: impl Fn(i32) -> Answer<T> + Send + Sync + 'static,
) -> nix::Result<T> {
    let descriptor = ask_about(kernel, path, move |name| file::open(HERE, name, flags, 0o666))?;
    let result = ask_recorded(kernel, move || operation(descriptor));
    let _ = ask_recorded(kernel, move || syscall::close(descriptor));
    result
}

pub(crate) fn write(kernel: &Kernel, path: &Path, data: &[u8], offset: u64) -> nix::Result<usize> {
    journal::amend(|journal| journal.size_bytes += data.len() as u64);
    let data = data.to_vec();
    with_file_recorded(kernel, path, libc::O_WRONLY, move |file| {
        file::write_at(file, &[IoSlice::new(&data)], offset)
    })
}

fn read(kernel: &Kernel, path: &Path) -> nix::Result<Vec<u8>> {
    let mut content =
        vec![0; ask(kernel, || file::stat_at(HERE, bytes(path), false))?.length as usize];
    with_file(kernel, path, libc::O_RDONLY, |file| {
        file::read_at(file, &mut [IoSliceMut::new(&mut content)], 0)
    })?;
    Ok(content)
}

impl Disk {
    /// Makes a new sandbox show what the simulated disk holds.
    pub(crate) fn recover(kernel: &Kernel, view: View, ledger: Ledger) -> std::io::Result<Self> {
        let stamps = stamp::Stamps::new(&view)?;
        let (initial_free_blocks, links) = (view.free_blocks()?, BTreeMap::new());
        let mut disk = Self {
            view,
            ledger,
            stamps,
            mapped: Vec::new(),
            links,
            is_changed: false,
            initial_free_blocks,
            initial_tmp: (0, 0),
        };
        recovery::restore(kernel, &mut disk)?;
        Ok(disk)
    }

    /// Whether the sandbox is still like a new one. The supervisor does not see a file being opened
    /// for writing, but the overlay's copy of that file takes space.
    pub(crate) fn is_pristine(&self) -> bool {
        !self.is_changed
            && self.view.free_blocks().is_ok_and(|free| free == self.initial_free_blocks)
    }

    pub(crate) fn is_half_full(&self) -> bool {
        self.view.free_blocks().unwrap_or(0) < self.initial_free_blocks / 2
    }

    pub(crate) fn has_mapped_files(&self) -> bool {
        !self.mapped.is_empty()
    }

    /// The name of an open file on the simulated disk, unless it has none.
    pub(crate) fn name_of(&self, descriptor: impl AsFd, status: &FileStat) -> Option<PathBuf> {
        let path = self
            .view
            .path_of(descriptor)
            .ok()
            .filter(|path| status.st_nlink > 0 && is_durable(path))?;
        if bytes(&path).ends_with(b" (deleted)") {
            return self.links.get(&(status.st_dev, status.st_ino)).cloned();
        }
        Some(path)
    }

    /// Copies `path` and its ancestors to the simulated disk, if they exist and are not there yet.
    pub(crate) fn adopt(&mut self, kernel: &Kernel, path: &Path) -> nix::Result<()> {
        if is_known(kernel, path) {
            return Ok(());
        }
        path.parent().map(|parent| self.adopt(kernel, parent)).transpose()?;
        // SQLite may change only its log, which cannot be read without the database.
        if let Some(database) = path.to_str().and_then(|path| path.strip_suffix("-wal")) {
            self.adopt(kernel, Path::new(database))?;
        }
        let entry = self.view.entry(path).map_err(errno)?;
        let Ok(real) = fs::symlink_metadata(&entry) else { return Ok(()) };
        let (what, content) = match real.mode() & libc::S_IFMT {
            libc::S_IFDIR => (Type::Folder, Vec::new()),
            libc::S_IFLNK => {
                (Type::Link, fs::read_link(&entry).map_err(errno)?.into_os_string().into_vec())
            }
            libc::S_IFREG => (Type::File, fs::read(&entry).map_err(errno)?),
            _ => (Type::File, Vec::new()),
        };
        self.ledger.adopted.insert(path.into());
        journal::amend(|journal| journal.size_bytes += content.len() as u64);
        ask_about(kernel, path, move |name| file::adopt(name, what, real.mode() & 0o7777, &content))
    }

    /// Repeats the creation of whatever is now at `path`.
    pub(crate) fn record_creation(&mut self, kernel: &Kernel, path: &Path) -> nix::Result<()> {
        let entry = self.view.entry(path).map_err(errno)?;
        let real = fs::symlink_metadata(&entry).map_err(errno)?;
        let permissions = real.mode() & 0o7777;
        if real.is_dir() {
            return ask_about(kernel, path, move |name| file::make_folder(HERE, name, permissions));
        }
        if real.is_symlink() {
            let target = fs::read_link(&entry).map_err(errno)?;
            return ask_about(kernel, path, move |name| {
                file::make_link(bytes(&target), HERE, name)
            });
        }
        let created = ask_about(kernel, path, move |name| {
            file::open(HERE, name, libc::O_CREAT | libc::O_WRONLY, permissions)
        })?;
        // The number depends on earlier files, so a start-up asks for it only if necessary.
        let is_special = !real.is_file();
        let inode = ask_recorded(kernel, move || {
            Some(file::stat(created)?.map(|status| is_special.then(|| status.inode())))
        })?;
        ask_recorded(kernel, move || syscall::close(created))?;
        if let Some(inode) = inode {
            self.ledger.special.insert(inode, real.mode());
        } else if real.len() > 0 {
            // A file from `O_TMPFILE`. Its earlier syncs were not seen, so assume that there was one.
            write(kernel, path, &fs::read(&entry).map_err(errno)?, 0)?;
            with_file(kernel, path, libc::O_RDONLY, file::sync)?;
        }
        Ok(())
    }

    /// Removes the pages that a failed sync has dropped from the sandbox's copy too.
    pub(crate) fn evict(&self, kernel: &Kernel, path: &Path) {
        let open = |entry| {
            File::options()
                .write(true)
                .custom_flags(libc::O_NOFOLLOW | libc::O_NONBLOCK)
                .open(&entry)
        };
        if let (Ok(file), Ok(content)) = (self.view.entry(path).and_then(open), read(kernel, path))
        {
            let _ = file.write_all_at(&content, 0);
        }
    }

    pub(crate) fn track_mapping(&mut self, file: File) {
        let identity = |file: &File| file.metadata().ok().map(|real| (real.dev(), real.ino()));
        if self.mapped.iter().all(|known| identity(known) != identity(&file)) {
            self.mapped.push(file);
        }
    }

    /// Repeats the changes made through memory mappings, for one file or for all.
    pub(crate) fn write_back(&mut self, kernel: &Kernel, only: Option<&Path>) -> nix::Result<()> {
        const PAGE_BYTES: usize = 4096;
        self.mapped.retain(|file| fstat(file).is_ok_and(|status| status.st_nlink > 0));
        for file in &self.mapped {
            let status = fstat(file)?;
            let Some(path) =
                self.name_of(file, &status).filter(|path| only.is_none_or(|only| only == path))
            else {
                continue;
            };
            let mut present = vec![0; status.st_size as usize];
            file.read_exact_at(&mut present, 0).map_err(errno)?;
            let recorded = read(kernel, &path)?;
            for (index, (page, old)) in
                present.chunks(PAGE_BYTES).zip(recorded.chunks(PAGE_BYTES)).enumerate()
            {
                if page != old {
                    write(kernel, &path, page, (index * PAGE_BYTES) as u64)?;
                }
            }
        }
        Ok(())
    }
}
