//! Records the paths that a program uses while it prepares data.

use std::fs;
use std::path::{Component, Path, PathBuf};

use super::call::{Call, Outcome, Step, has};
use crate::arch::legacy;
use crate::sandbox::{READING, Reads};

const CURRENT: u64 = libc::AT_FDCWD as u64;

/// Linux's limit of links in one lookup.
const LINKS_MAX: usize = 40;

/// Answers only the calls that stopped because they are recorded, so that the run is unchanged.
pub(super) fn handle(call: &Call<'_>) -> Option<Outcome> {
    let reads = call.machine.reads.as_ref().filter(|reads| reads.traps_all())?;
    let [first, second, third, fourth, ..] = call.arguments;
    let names: &[_] = match call.number {
        legacy::SYS_access
        | libc::SYS_chdir
        | legacy::SYS_chmod
        | legacy::SYS_creat
        | libc::SYS_execve
        | legacy::SYS_lstat
        | legacy::SYS_mkdir
        | legacy::SYS_open
        | legacy::SYS_readlink
        | legacy::SYS_rmdir
        | legacy::SYS_stat
        | libc::SYS_statfs
        | libc::SYS_truncate
        | legacy::SYS_unlink => &[(CURRENT, first)],
        libc::SYS_execveat
        | libc::SYS_faccessat
        | libc::SYS_faccessat2
        | libc::SYS_fchmodat
        | libc::SYS_mkdirat
        | libc::SYS_newfstatat
        | libc::SYS_openat
        | libc::SYS_readlinkat
        | libc::SYS_statx
        | libc::SYS_unlinkat => &[(first, second)],
        legacy::SYS_link | legacy::SYS_rename => &[(CURRENT, first), (CURRENT, second)],
        libc::SYS_linkat | libc::SYS_renameat | libc::SYS_renameat2 => {
            &[(first, second), (third, fourth)]
        }
        legacy::SYS_getdents | libc::SYS_getdents64 => {
            if let Some(path) = directory(call, first) {
                reads.add(&path, true);
            }
            &[]
        }
        _ => return None,
    };
    for (start, address) in names {
        let Ok(path) = call.path(*address) else { continue };
        if path.is_absolute() {
            follow(call, reads, &path);
        } else if let Some(directory) = directory(call, *start) {
            follow(call, reads, &directory.join(path));
        }
    }
    // The kernel opens a script's interpreter without a call. Until the first `execve`, the
    // executable is the test itself, on which the data does not depend.
    if let Ok(executable) = fs::read_link(format!("/proc/{}/exe", call.thread.tracee.id))
        && fs::read_link("/proc/self/exe").is_ok_and(|own| own != executable)
    {
        reads.add(&executable, false);
    }
    let changes = |flags| has(flags, libc::O_CREAT | libc::O_TRUNC);
    let is_own = match call.number {
        legacy::SYS_open => !changes(second),
        libc::SYS_openat => !changes(third),
        number => READING.contains(&number),
    };
    is_own.then_some(Ok(Step::Pass))
}

fn directory(call: &Call<'_>, descriptor: u64) -> Option<PathBuf> {
    call.directory(descriptor).filter(|path| path.is_absolute())
}

/// Records each link on the way and the end, which need not exist. A link may lead into or out of
/// a mount, so the real machine cannot resolve the path.
fn follow(call: &Call<'_>, reads: &Reads, path: &Path) {
    // The empty name of an `fstat` leaves a slash after the path of its file.
    let plain: PathBuf = path.components().collect();
    if !plain.components().any(|part| part == Component::ParentDir)
        && call.machine.disk.view.lacks_links(&plain)
    {
        return reads.add(&plain, false);
    }
    let (mut reached, mut rest, mut links) = (PathBuf::new(), path.to_owned(), 0);
    while let Some(part) = rest.components().next() {
        let mut after: PathBuf = rest.components().skip(1).collect();
        match part {
            Component::CurDir => {}
            Component::ParentDir => {
                reads.add(&reached, false);
                reached.pop();
            }
            _ => reached.push(part),
        }
        if links < LINKS_MAX
            && let Ok(target) = call.machine.disk.view.entry(&reached).and_then(fs::read_link)
        {
            reads.add(&reached, false);
            reached.pop();
            (after, links) = (target.join(after), links + 1);
        }
        rest = after;
    }
    reads.add(&reached, false);
}
