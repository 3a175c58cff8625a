//! Shows other processes which cores this one uses.
//!
//! Core N is marked by a read lock on byte N of a shared file. Read locks need no write permission, do not block each
//! other, and end with their process. Errors are ignored, because they only cost speed.

use std::fs::File;

use nix::fcntl::{FcntlArg, fcntl};

/// Every process can read this file, and no program needs a write lock on it.
const SHARED_FILE: &str = "/sys/devices/system/cpu/online";

pub(super) struct Marks(Option<File>);

impl Marks {
    pub(super) fn open() -> Self {
        Self(File::open(SHARED_FILE).ok())
    }

    pub(super) fn set(&self, core: usize, is_used: bool) {
        let Some(file) = &self.0 else { return };
        let kind = if is_used { libc::F_RDLCK } else { libc::F_UNLCK };
        let _ = fcntl(file, FcntlArg::F_OFD_SETLK(&byte_lock(core, kind)));
    }

    pub(super) fn is_used_elsewhere(&self, core: usize) -> bool {
        let Some(file) = &self.0 else { return false };
        let mut lock = byte_lock(core, libc::F_WRLCK);
        fcntl(file, FcntlArg::F_OFD_GETLK(&mut lock)).is_ok()
            && i32::from(lock.l_type) != libc::F_UNLCK
    }
}

fn byte_lock(offset: usize, kind: i32) -> libc::flock {
    libc::flock {
        l_type: kind as i16,
        l_whence: libc::SEEK_SET as i16,
        l_start: offset as i64,
        l_len: 1,
        l_pid: 0,
    }
}
