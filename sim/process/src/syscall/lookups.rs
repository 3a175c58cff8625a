//! Notes what a recorded start-up uses, so that its image serves only where that is the same.
//!
//! Most opens do not stop a program. On a host with a history, a further filter stops them while the
//! recorded processes live. These stops take no time and count towards no limit.

use std::ffi::OsStr;
use std::fs::{self, File};
use std::io::Read as _;
use std::os::unix::ffi::OsStrExt as _;
use std::path::{Path, PathBuf};
use std::sync::LazyLock;

use nix::sys::ptrace;
use nix::sys::stat::fstat;
use seccompiler::SeccompCmpOp::{Eq, MaskedEq};
use seccompiler::{
    BpfProgram, SeccompAction, SeccompCmpArgLen, SeccompCondition, SeccompFilter, SeccompRule,
};

use super::call::Call;
use crate::arch::calls::FILTER_TARGET;
use crate::arch::legacy;
use crate::machine::Machine;
use crate::machine::disk::lookups::Detail;
use crate::machine::disk::stamp;
use crate::tracee::{Tracee, mappings};

const CURRENT: u64 = libc::AT_FDCWD as u64;

/// The event message of this filter's stops. That of a later filter takes precedence.
const EXTRA_STOP: u32 = 1;

/// Stops only calls that the usual filter lets through.
pub(crate) static FILTER: LazyLock<BpfProgram> =
    LazyLock::new(|| compile().expect("the filter is constant and valid"));

fn compile() -> Result<BpfProgram, seccompiler::BackendError> {
    let rule = |argument, test, value: i32| {
        SeccompRule::new(vec![SeccompCondition::new(
            argument,
            SeccompCmpArgLen::Dword,
            test,
            value as u64,
        )?])
    };
    let only_opens = |argument| rule(argument, MaskedEq((libc::O_CREAT | libc::O_TRUNC) as u64), 0);
    let locks = [libc::F_GETLK, libc::F_SETLK, libc::F_OFD_GETLK, libc::F_OFD_SETLK];
    let rules = [
        (legacy::SYS_access, Vec::new()),
        (libc::SYS_fcntl, locks.into_iter().map(|one| rule(1, Eq, one)).collect::<Result<_, _>>()?),
        (legacy::SYS_open, vec![only_opens(1)?]),
        (libc::SYS_openat, vec![only_opens(2)?]),
        (legacy::SYS_readlink, Vec::new()),
    ];
    let (other, matching) = (SeccompAction::Allow, SeccompAction::Trace(EXTRA_STOP));
    SeccompFilter::new(rules.into(), other, matching, FILTER_TARGET)?.try_into()
}

pub(crate) fn is_extra_stop(tracee: &Tracee) -> bool {
    let numbers = [
        legacy::SYS_access,
        libc::SYS_fcntl,
        legacy::SYS_open,
        libc::SYS_openat,
        legacy::SYS_readlink,
    ];
    numbers.contains(&tracee.number()) && ptrace::getevent(tracee.id) == Ok(EXTRA_STOP.into())
}

/// `has_neighbours` says that the host has processes outside the start-up.
pub(crate) fn note(call: &mut Call<'_>, has_neighbours: bool) -> Option<()> {
    let [first, second, ..] = call.arguments;
    if call.number == libc::SYS_listen {
        let inode = fstat(call.borrow(first).ok()?).ok()?.st_ino;
        call.machine.startup_log.as_mut()?.backlogs.insert(inode, second);
    }
    call.machine.startup_log.as_ref()?.lookups.as_ref()?;
    match call.number {
        libc::SYS_fcntl if has_neighbours => prevent_image(call.machine, "it uses file locks"),
        legacy::SYS_getdents | libc::SYS_getdents64 => {
            let path = call.directory(first)?;
            // The run's own seed orders a changed directory.
            if stamp::is_set(&fstat(call.borrow(first).ok()?).ok()?)
                || has_neighbours && path == Path::new("/proc")
            {
                prevent_image(call.machine, "it lists a directory that has changed");
            }
            add(call.machine, &path, Detail::Listing);
        }
        libc::SYS_bind | libc::SYS_connect
            if call.memory.read::<u16>(second) == Ok(libc::AF_UNIX as u16) =>
        {
            let length =
                (call.arguments[2] as u32 as usize).clamp(2, size_of::<libc::sockaddr_un>());
            let name: Vec<u8> = call.memory.read_array(second + 2, length - 2).ok()?;
            match name.split(|byte| *byte == 0).next()? {
                [] if has_neighbours => prevent_image(call.machine, "it uses an abstract socket"),
                name => {
                    _ = add_relative(
                        call,
                        CURRENT,
                        OsStr::from_bytes(name).as_ref(),
                        Detail::Presence,
                    );
                }
            }
        }
        _ => {
            let (names, detail) = names(call)?;
            for (directory, address) in names {
                let path =
                    add_relative(call, directory, &call.memory.read_path(address).ok()?, detail)?;
                if call.number == libc::SYS_execve {
                    add_interpreters(call, path);
                }
            }
        }
    }
    Some(())
}

/// Notes the files that `execve` has mapped.
pub(crate) fn note_loader(machine: &mut Machine, tracee: &Tracee) {
    for mapping in mappings(tracee.id).iter().filter(|mapping| !mapping.is_shared) {
        add(machine, Path::new(&mapping.path), Detail::Contents);
    }
}

/// The directory and the address of each path in a call that a start-up may make.
fn names(call: &Call<'_>) -> Option<(Vec<(u64, u64)>, Detail)> {
    let [first, second, third, fourth, ..] = call.arguments;
    let (plain, relative) = ((CURRENT, first), (first, second));
    let is_unnamed = |flags| flags as i32 & libc::O_TMPFILE == libc::O_TMPFILE;
    Some(match call.number {
        legacy::SYS_open if is_unnamed(second) => (vec![plain], Detail::Presence),
        libc::SYS_openat if is_unnamed(third) => (vec![relative], Detail::Presence),
        legacy::SYS_access
        | libc::SYS_chdir
        | legacy::SYS_mkdir
        | legacy::SYS_readlink
        | libc::SYS_statfs => (vec![plain], Detail::Presence),
        libc::SYS_faccessat | libc::SYS_faccessat2 | libc::SYS_mkdirat | libc::SYS_readlinkat => {
            (vec![relative], Detail::Presence)
        }
        legacy::SYS_chmod
        | legacy::SYS_creat
        | libc::SYS_execve
        | legacy::SYS_lstat
        | legacy::SYS_open
        | legacy::SYS_stat
        | legacy::SYS_unlink => (vec![plain], Detail::Contents),
        libc::SYS_fchmodat
        | libc::SYS_newfstatat
        | libc::SYS_openat
        | libc::SYS_statx
        | libc::SYS_utimensat => (vec![relative], Detail::Contents),
        legacy::SYS_link | legacy::SYS_rename => (vec![plain, (CURRENT, second)], Detail::Contents),
        libc::SYS_linkat | libc::SYS_renameat | libc::SYS_renameat2 => {
            (vec![relative, (third, fourth)], Detail::Contents)
        }
        // Removing a directory shows whether it is empty.
        legacy::SYS_rmdir => (vec![plain], Detail::Listing),
        libc::SYS_unlinkat => (vec![relative], Detail::Listing),
        _ => return None,
    })
}

/// The kernel opens a script's interpreter without a call.
fn add_interpreters(call: &mut Call<'_>, mut script: PathBuf) -> Option<()> {
    /// Linux's limits for scripts as interpreters, and for their first lines.
    const DEPTH_MAX: usize = 5;
    const LINE_BYTES_MAX: u64 = 256;
    for _ in 0..DEPTH_MAX {
        let (view, mut start) = (&call.machine.disk.view, Vec::new());
        let entry = view.entry(&view.canonicalize(&script).ok()?).ok()?;
        fs::symlink_metadata(&entry).ok().filter(fs::Metadata::is_file)?;
        File::open(&entry).ok()?.take(LINE_BYTES_MAX).read_to_end(&mut start).ok()?;
        let name =
            start.strip_prefix(b"#!")?.trim_ascii_start().split(u8::is_ascii_whitespace).next()?;
        script = add_relative(call, CURRENT, OsStr::from_bytes(name).as_ref(), Detail::Contents)?;
    }
    Some(())
}

fn add_relative(
    call: &mut Call<'_>,
    directory: u64,
    path: &Path,
    detail: Detail,
) -> Option<PathBuf> {
    let path = if path.is_absolute() { path.into() } else { call.directory(directory)?.join(path) };
    add(call.machine, &path, detail);
    Some(path)
}

fn add(machine: &mut Machine, path: &Path, detail: Detail) {
    let lookups = machine.startup_log.as_mut().and_then(|log| log.lookups.as_mut());
    if path.is_absolute() && lookups.is_some_and(|all| !all.add(&machine.disk, path, detail)) {
        prevent_image(machine, "it reaches files through `/proc`");
    }
}

fn prevent_image(machine: &mut Machine, obstacle: &'static str) {
    if let Some(log) = &mut machine.startup_log {
        log.obstacle = Some(obstacle);
    }
}
