//! The real users and groups whose files a host treats as its own.
//!
//! That is normally the caller alone. In a container, root often works on another user's checkout.
//! An overlay can change only files whose owners its user namespace maps, so root maps those too, and
//! its programs keep the capabilities that override permissions.

use std::fmt::Write as _;
use std::fs;
use std::io;
use std::os::unix::fs::MetadataExt as _;
use std::path::Path;

use nix::errno::Errno;
use nix::sys::stat::FileStat;
use nix::unistd::{Pid, getegid, geteuid};

use super::identity::USER_ID;

/// The id that the kernel shows for an owner that is not mapped.
const NOBODY: u32 = 65534;

/// `CAP_CHOWN`, `CAP_DAC_OVERRIDE` and `CAP_FOWNER`.
const OVERRIDING: &[u64] = &[0, 1, 3];

/// Also `CAP_SETGID`, `CAP_SETUID` and `CAP_SETPCAP`, for which tools such as `setpriv` look.
const OF_AN_IMAGE: &[u64] = &[0, 1, 3, 6, 7, 8];

/// Each list starts with the caller's id.
#[derive(Clone, Debug)]
pub(crate) struct Owners {
    users: Vec<u32>,
    groups: Vec<u32>,
}

impl Owners {
    /// The caller, and for root also the owners of `paths` and of their ancestors.
    pub(crate) fn of<'a>(paths: impl Iterator<Item = &'a Path>) -> Self {
        let (mut users, mut groups) = (vec![geteuid().as_raw()], vec![getegid().as_raw()]);
        if geteuid().is_root() {
            for real in paths.flat_map(Path::ancestors).filter_map(|path| fs::metadata(path).ok()) {
                for (ids, id) in [(&mut users, real.uid()), (&mut groups, real.gid())] {
                    if id != NOBODY && !ids.contains(&id) {
                        ids.push(id);
                    }
                }
            }
        }
        Self { users, groups }
    }

    /// Writes the maps of a new user namespace. Only a process outside it can map several ids.
    pub(super) fn map(&self, process: Pid) -> io::Result<()> {
        fs::write(format!("/proc/{process}/setgroups"), "deny")?;
        for (file, ids) in [("uid_map", &self.users), ("gid_map", &self.groups)] {
            let write = |ids: &[u32]| {
                let mut map = String::new();
                for (inside, outside) in (USER_ID..).zip(ids) {
                    let _ = writeln!(map, "{inside} {outside} 1");
                }
                fs::write(format!("/proc/{process}/{file}"), map)
            };
            // Root may lack `CAP_SETUID` or `CAP_SETGID`.
            write(ids).or_else(|_| write(&ids[..1]))?;
        }
        Ok(())
    }

    /// Lets the programs that the calling process executes use the files of the other users, or act as an image's root.
    pub(super) fn pass_on_privileges(&self, is_image: bool) -> nix::Result<()> {
        const VERSION_3: u32 = 0x2008_0522;
        const INHERITABLE: usize = 2;
        if self.users.len() == 1 && !is_image {
            return Ok(());
        }
        let capabilities = if is_image { OF_AN_IMAGE } else { OVERRIDING };
        let (mut header, mut sets) = ([VERSION_3, 0], [0_u32; 6]);
        // SAFETY: the arrays have the layout of the header and of two `__user_cap_data_struct`s.
        // The calls of `prctl` take no pointer.
        unsafe {
            Errno::result(libc::syscall(libc::SYS_capget, &raw mut header, &raw mut sets))?;
            sets[INHERITABLE] = capabilities.iter().map(|capability| 1 << capability).sum();
            Errno::result(libc::syscall(libc::SYS_capset, &raw mut header, &raw const sets))?;
            let raise = libc::PR_CAP_AMBIENT_RAISE as u64;
            for capability in capabilities.iter().copied() {
                Errno::result(libc::prctl(libc::PR_CAP_AMBIENT, raise, capability, 0_u64, 0_u64))?;
            }
            // Otherwise `access` would ignore them.
            let bits = libc::SECBIT_NO_SETUID_FIXUP as u64;
            Errno::result(libc::prctl(libc::PR_SET_SECUREBITS, bits)).map(drop)
        }
    }

    /// Whether a real file belongs to one of root's further owners, whom it may have failed to map.
    pub(crate) fn may_be_unmapped(&self, status: &FileStat) -> bool {
        self.users[1..].contains(&status.st_uid) || self.groups[1..].contains(&status.st_gid)
    }

    /// Converts the owner in a status that the supervisor has read, outside the namespace.
    pub(crate) fn translate_real(&self, status: &mut FileStat) {
        for (id, ids) in [(&mut status.st_uid, &self.users), (&mut status.st_gid, &self.groups)] {
            *id = if ids.contains(id) { USER_ID } else { NOBODY };
        }
    }

    /// Converts the owner in a status that the program has read, so that it is the same for every caller.
    pub(crate) fn translate_mapped(status: &mut FileStat) {
        for id in [&mut status.st_uid, &mut status.st_gid] {
            *id = if *id == NOBODY { NOBODY } else { USER_ID };
        }
    }
}
