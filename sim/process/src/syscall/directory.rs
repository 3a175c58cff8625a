//! Lists a directory in a seeded order, like the hash order of ext4.
//!
//! The real order depends on the machine's kernel and file system. A changed directory takes its order
//! from the run's seed, and an unchanged one from the boot seed, which keeps boot images valid. Without a
//! boot seed, that order is the same in every run. `/tmp` usually lists only the host's files.

use std::ffi::{CStr, OsStr};
use std::ops::Range;
use std::os::fd::{AsRawFd as _, OwnedFd};
use std::os::unix::ffi::OsStrExt as _;
use std::path::{Path, PathBuf};

use holdover_engine::random::Seed;
use nix::errno::Errno;
use nix::fcntl::AtFlags;
use nix::sys::stat::{fstat, fstatat};
use nix::unistd::{Whence, lseek};
use rand_core::Rng as _;

use super::call::{Call, Outcome, Step};
use crate::machine::disk::stamp;
use crate::sandbox::link_to;
use crate::{fingerprint, plan_files};

/// The offsets in the listings of changed and unchanged directories. File systems accept them, but do not use them.
const CHANGED: Range<i64> = 2 << 30..3 << 30;
const UNCHANGED: Range<i64> = 3 << 30..END;

/// The offset after a complete listing, which saves reading the directory again.
const END: i64 = u32::MAX as i64;

/// The fields of a `linux_dirent64`, after its inode number and its offset.
const LENGTH_AT: usize = 16;
const TYPE_AT: usize = 18;
const NAME_AT: usize = 19;

/// Looking for saved plans means reading each subdirectory, so these trees and names are skipped.
const INSTALLATIONS: [&str; 3] = ["dist-packages", "node_modules", "site-packages"];
const NEVER_CORPUS: [&str; 3] = [".", "..", "__pycache__"];

pub(super) fn handle(call: &mut Call<'_>) -> Option<Outcome> {
    (call.number == libc::SYS_getdents64).then(|| list(call))
}

fn list(call: &mut Call<'_>) -> Outcome {
    let [descriptor, address, room, ..] = call.arguments;
    let (disk, directory) = (&call.machine.disk, call.borrow(descriptor)?);
    let own_path = disk.view.path_of(&directory).unwrap_or_default();
    let is_unlisted = call.machine.unlisted.contains(&&*own_path);
    let boot_seed = call.kernel.boot_seed().unwrap_or(Seed(0));
    let status = fstat(&directory)?;
    if status.st_mode & libc::S_IFMT != libc::S_IFDIR || disk.stamps.is_in_procfs(&status) {
        return Ok(Step::Pass);
    }
    let (start, disk) = (lseek(&directory, 0, Whence::SeekCur)?, &mut call.machine.disk);
    // A listing keeps the order in which it began.
    let (key, offsets) = if start == END {
        return Ok(Step::Return(0));
    } else if CHANGED.contains(&start)
        || start == 0 && stamp::is_set(&status) && !call.machine.lists_by_boot_seed
    {
        let draw = || call.kernel.random("directories").next_u64();
        (*disk.ledger.order.get_or_insert_with(draw), CHANGED)
    } else if UNCHANGED.contains(&start) || start == 0 {
        (boot_seed.0, UNCHANGED)
    } else {
        return Ok(Step::Pass);
    };
    let mut records: Vec<_> = read_all(&directory)?
        .into_iter()
        .map(|record| (offsets.start + rank(key, name_of(&record)), record))
        .collect();
    let status_of =
        |record: &[u8]| fstatat(&directory, name_of(record), AtFlags::AT_SYMLINK_NOFOLLOW);
    let is_own = |record: &[u8]| {
        [c".", c".."].contains(&name_of(record))
            || status_of(record).is_ok_and(|real| stamp::is_set(&real))
    };
    let path = link_to(&directory);
    let real_path = outside(&own_path, &call.machine.mounts);
    let is_installed = own_path.iter().any(|part| INSTALLATIONS.iter().any(|name| part == *name));
    let is_hidden = |record: &[u8]| {
        let name = OsStr::from_bytes(name_of(record).to_bytes());
        let may_have_plans = (record[TYPE_AT] != libc::DT_REG || plan_files::may_be_plan(name))
            && !is_installed
            && NEVER_CORPUS.iter().all(|other| name != *other);
        (is_unlisted || may_have_plans)
            && !is_own(record)
            && (is_unlisted || plan_files::is_omitted(&path.join(name), &real_path.join(name)))
    };
    records.retain(|(offset, record)| *offset > start && !is_hidden(record));
    records.sort_by(|one, other| (one.0, name_of(&one.1)).cmp(&(other.0, name_of(&other.1))));

    let (mut listing, mut end) = (Vec::<u8>::new(), start);
    // A later call could not continue between two names with the same hash.
    for group in records.chunk_by(|one, next| one.0 == next.0) {
        let length: usize = group.iter().map(|(_, record)| record.len()).sum();
        if listing.len() + length > room as u32 as usize {
            break;
        }
        for (offset, record) in group {
            let inode = if offsets == CHANGED {
                status_of(record).map_or(1, |real| disk.stamps.number(&real))
            } else {
                // Looking up every installed module would slow start-ups. On overlayfs it can differ from `st_ino` too.
                *offset as u64
            };
            listing.extend([inode.to_ne_bytes(), offset.to_ne_bytes()].as_flattened());
            listing.extend(&record[LENGTH_AT..]);
            end = *offset;
        }
    }
    let is_complete = records.last().is_none_or(|(last, _)| *last == end);
    lseek(&directory, if is_complete { END } else { end }, Whence::SeekSet)?;
    if listing.is_empty() && !records.is_empty() {
        return Err(Errno::EINVAL);
    }
    call.memory.write_array(address, &listing)?;
    Ok(Step::Return(listing.len() as u64))
}

/// The path of a sandbox's directory on the real machine.
fn outside(path: &Path, mounts: &[(PathBuf, PathBuf)]) -> PathBuf {
    let mut sources = mounts.iter().rev();
    let mounted =
        sources.find_map(|(source, target)| Some(source.join(path.strip_prefix(target).ok()?)));
    mounted.unwrap_or_else(|| path.into())
}

fn name_of(record: &[u8]) -> &CStr {
    CStr::from_bytes_until_nul(&record[NAME_AT..]).unwrap_or_default()
}

/// The place of a name in a listing, which does not depend on the other names.
fn rank(key: u64, name: &CStr) -> i64 {
    let hash = fingerprint::of_parts([&key.to_le_bytes(), name.to_bytes()]);
    match name.to_bytes() {
        b"." => 0,
        b".." => 1,
        _ => 2 + i64::from(u32::from_le_bytes([hash[0], hash[1], hash[2], hash[3]]) >> 3),
    }
}

/// Reads through the program's own descriptor, because opening another could be refused.
fn read_all(directory: &OwnedFd) -> nix::Result<Vec<Vec<u8>>> {
    let (mut records, mut buffer) = (Vec::new(), vec![0_u8; 32 << 10]);
    lseek(directory, 0, Whence::SeekSet)?;
    loop {
        // The kernel leaves the padding after a name as it is.
        buffer.fill(0);
        // SAFETY: the buffer is valid for writes of its length.
        let length = Errno::result(unsafe {
            libc::syscall(
                libc::SYS_getdents64,
                directory.as_raw_fd(),
                buffer.as_mut_ptr(),
                buffer.len(),
            )
        })?;
        if length == 0 {
            return Ok(records);
        }
        let mut rest = &buffer[..length as usize];
        while !rest.is_empty() {
            let length = u16::from_ne_bytes([rest[LENGTH_AT], rest[LENGTH_AT + 1]]);
            let (record, later) = rest.split_at(length.into());
            records.push(record.to_vec());
            rest = later;
        }
    }
}
