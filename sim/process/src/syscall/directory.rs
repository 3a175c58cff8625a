//! Lists a changed directory in a seeded order, like the hash order of ext4.
//!
//! The sandbox would list it in the order of creation, or in reverse, depending on the kernel. An
//! unchanged directory keeps its real order, on which saved plans and boot images depend.

use std::ffi::CStr;
use std::ops::RangeInclusive;
use std::os::fd::{AsRawFd as _, OwnedFd};

use nix::errno::Errno;
use nix::fcntl::AtFlags;
use nix::sys::stat::{fstat, fstatat};
use nix::unistd::{Whence, lseek};
use rand_core::Rng as _;

use super::call::{Call, Outcome, Step};
use crate::fingerprint;
use crate::machine::disk::stamp;

/// The offsets of a seeded listing. File systems accept them, but do not use them.
const OFFSETS: RangeInclusive<i64> = 1 << 31..=u32::MAX as i64;

/// The fields of a `linux_dirent64`, after its inode number and its offset.
const LENGTH_AT: usize = 16;
const NAME_AT: usize = 19;

pub(super) fn handle(call: &mut Call<'_>) -> Option<Outcome> {
    (call.number == libc::SYS_getdents64).then(|| list(call))
}

fn list(call: &mut Call<'_>) -> Outcome {
    let [descriptor, address, room, ..] = call.arguments;
    if !call.machine.disk.is_changed {
        return Ok(Step::Pass);
    }
    let directory = call.borrow(descriptor)?;
    let status = fstat(&directory)?;
    if status.st_mode & libc::S_IFMT != libc::S_IFDIR || !stamp::is_set(&status) {
        return Ok(Step::Pass);
    }
    let start = lseek(&directory, 0, Whence::SeekCur)?;
    if start != 0 && !OFFSETS.contains(&start) {
        // The listing began before the first change.
        return Ok(Step::Pass);
    }
    let disk = &mut call.machine.disk;
    let key =
        *disk.ledger.order.get_or_insert_with(|| call.kernel.random("directories").next_u64());
    let mut records: Vec<_> = read_all(&directory)?
        .into_iter()
        .map(|record| (offset_after(key, name_of(&record)), record))
        .collect();
    records.retain(|(offset, _)| *offset > start);
    records.sort_by(|one, other| (one.0, name_of(&one.1)).cmp(&(other.0, name_of(&other.1))));

    let (mut listing, mut end) = (Vec::<u8>::new(), start);
    // A later call could not continue between two names with the same hash.
    for group in records.chunk_by(|one, next| one.0 == next.0) {
        let length: usize = group.iter().map(|(_, record)| record.len()).sum();
        if listing.len() + length > room as u32 as usize {
            break;
        }
        for (offset, record) in group {
            let real = fstatat(&directory, name_of(record), AtFlags::AT_SYMLINK_NOFOLLOW);
            let inode = real.map_or(1, |real| disk.stamps.number(&real));
            listing.extend([inode.to_ne_bytes(), offset.to_ne_bytes()].as_flattened());
            listing.extend(&record[LENGTH_AT..]);
            end = *offset;
        }
    }
    lseek(&directory, end, Whence::SeekSet)?;
    if listing.is_empty() && !records.is_empty() {
        return Err(Errno::EINVAL);
    }
    call.memory.write_array(address, &listing)?;
    Ok(Step::Return(listing.len() as u64))
}

fn name_of(record: &[u8]) -> &CStr {
    CStr::from_bytes_until_nul(&record[NAME_AT..]).unwrap_or_default()
}

/// The offset from which a listing continues after a name. It does not depend on the other names.
fn offset_after(key: u64, name: &CStr) -> i64 {
    let hash = fingerprint::of_parts([&key.to_le_bytes(), name.to_bytes()]);
    let rank = match name.to_bytes() {
        b"." => 0,
        b".." => 1,
        _ => 2 + i64::from(u32::from_le_bytes([hash[0], hash[1], hash[2], hash[3]]) >> 2),
    };
    OFFSETS.start() + rank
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
