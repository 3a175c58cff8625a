//! The state of every path that a start-up has used, including those that did not exist.
//!
//! An image is valid on another disk if all these paths are in the same state there.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::fs::{self, FileType, Metadata};
use std::os::unix::fs::MetadataExt as _;
use std::path::{Component, Path, PathBuf};

use super::Disk;
use super::stamp::{MARK_S, Times};
use crate::fingerprint::{self, Hash};

/// Linux's limit of links in one lookup.
const LINKS_MAX: usize = 40;

/// About the memory of one path and of one name in a listing.
const PATH_BYTES: usize = 512;
const NAME_BYTES: usize = 64;

/// How much a call can learn about a path. Each includes the ones before it.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Detail {
    Presence,
    Contents,
    Listing,
}

#[derive(Clone)]
pub(crate) struct Lookups {
    started_wall_ns: u64,
    paths: BTreeMap<PathBuf, (Detail, Option<State>)>,
}

#[derive(Clone)]
struct State {
    presence: Presence,
    contents: Option<Contents>,
    listing: BTreeMap<OsString, Option<FileType>>,
}

#[derive(Clone, PartialEq)]
struct Presence {
    mode: u32,
    target: Option<PathBuf>,
    /// They affect a directory's times after a file is created in it.
    lasting_times: [Option<u64>; 2],
}

#[derive(Clone, PartialEq)]
struct Contents {
    number: Option<u64>,
    times: Option<Times>,
    stamp: Option<(i64, i64)>,
    data: Option<Data>,
}

#[derive(Clone, PartialEq)]
enum Data {
    /// A file of the machine, by its change time.
    Original(i64, i64),
    /// With the number of links, and the real modification time if programs see that.
    Copy(Option<Hash>, u64, Option<(i64, i64)>),
}

impl Lookups {
    pub(crate) fn new(started_wall_ns: u64) -> Self {
        Self { started_wall_ns, paths: BTreeMap::new() }
    }

    pub(crate) fn size_bytes(&self) -> u64 {
        let states = self.paths.values().filter_map(|(_, state)| state.as_ref());
        let names: usize = states.map(|state| state.listing.len()).sum();
        (self.paths.len() * PATH_BYTES + names * NAME_BYTES) as u64
    }

    /// Records an absolute path, with each directory and link on the way. Returns `false` if it
    /// leads through one of the links in `/proc`, which only the program can follow.
    pub(crate) fn add(&mut self, disk: &Disk, path: &Path, detail: Detail) -> bool {
        let (mut reached, mut rest, mut links) = (PathBuf::new(), path.to_owned(), 0);
        while let Some(part) = rest.components().next() {
            let mut after: PathBuf = rest.components().skip(1).collect();
            match part {
                Component::CurDir => {}
                Component::ParentDir => _ = reached.pop(),
                _ => reached.push(part),
            }
            if reached == Path::new("/proc") {
                return stays_in_procfs(&after);
            }
            let needed = if after.as_os_str().is_empty() { detail } else { Detail::Presence };
            // The start-up may change the path before it looks more closely.
            let (known, state) = self.paths.entry(reached.clone()).or_insert_with(|| {
                (needed, State::read(disk, &reached, Detail::Listing, self.started_wall_ns))
            });
            *known = needed.max(*known);
            if links < LINKS_MAX
                && let Some(target) = state.as_ref().and_then(|one| one.presence.target.as_ref())
            {
                reached.pop();
                (after, links) = (target.join(after), links + 1);
            }
            rest = after;
        }
        true
    }

    /// Whether any path is a socket or a FIFO, behind which there may be another process.
    pub(crate) fn has_channel(&self) -> bool {
        let states = self.paths.values().filter_map(|(_, state)| state.as_ref());
        let mut kinds = states.map(|state| state.presence.mode & libc::S_IFMT);
        kinds.any(|kind| matches!(kind, libc::S_IFSOCK | libc::S_IFIFO))
    }

    /// The first path whose state differs on this disk.
    pub(crate) fn find_change(&self, disk: &Disk) -> Option<&Path> {
        let changed = self.paths.iter().find(|(path, (detail, old))| {
            match (old, State::read(disk, path, *detail, self.started_wall_ns)) {
                (Some(old), Some(new)) => {
                    old.presence != new.presence
                        || *detail >= Detail::Contents && old.contents != new.contents
                        || *detail == Detail::Listing && old.listing != new.listing
                }
                (old, new) => old.is_some() || new.is_some(),
            }
        });
        changed.map(|(path, _)| &**path)
    }
}

fn stays_in_procfs(path: &Path) -> bool {
    path.iter().rev().enumerate().all(|(parts_after, part)| match part.to_str() {
        Some("..") => false,
        Some("cwd" | "root") => parts_after == 0,
        Some("fd") => parts_after <= 1,
        _ => true,
    })
}

impl State {
    fn read(disk: &Disk, path: &Path, detail: Detail, wall_ns: u64) -> Option<Self> {
        let entry = disk.view.entry(path).ok()?;
        let real = fs::symlink_metadata(&entry).ok()?;
        let times = disk.stamps.times.get(&(real.dev(), real.ino()));
        let presence = Presence {
            mode: real.mode(),
            target: real.is_symlink().then(|| fs::read_link(&entry).ok()).flatten(),
            lasting_times: times.map_or_default(|times| times.lasting(wall_ns)),
        };
        let contents =
            (detail >= Detail::Contents).then(|| Contents::read(disk, entry.as_ref(), &real));
        let mut listing = BTreeMap::new();
        if detail == Detail::Listing && real.is_dir() {
            let children = fs::read_dir(&entry).into_iter().flatten().flatten();
            listing.extend(children.map(|child| (child.file_name(), child.file_type().ok())));
        }
        Some(Self { presence, contents, listing })
    }
}

impl Contents {
    fn read(disk: &Disk, entry: &Path, real: &Metadata) -> Self {
        let (stamps, inode) = (&disk.stamps, (real.dev(), real.ino()));
        let stamp = (real.atime() >= MARK_S).then(|| (real.atime(), real.atime_nsec()));
        let data = real.is_file().then(|| {
            if stamp.is_none() && real.ctime() < stamps.created_s {
                return Data::Original(real.ctime(), real.ctime_nsec());
            }
            let shows_real_time = stamp.is_none() && !stamps.generated.contains(&real.dev());
            let modified = shows_real_time.then(|| (real.mtime(), real.mtime_nsec()));
            Data::Copy(fingerprint::of_contents(entry).ok(), real.nlink(), modified)
        });
        let (number, times) = (stamps.numbers.get(&inode), stamps.times.get(&inode));
        Self { number: number.copied(), times: times.copied(), stamp, data }
    }
}
