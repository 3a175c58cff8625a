//! The calls that a program may make during its start-up.
//!
//! An image can hold their effects. Those of a short start-up reach neither the simulated kernel nor a
//! file. Any other call ends the start-up. Saved plans with a boot seed depend on these lists, so they
//! must not change.

use std::path::Path;

use nix::fcntl::OFlag;
use nix::sys::stat::fstat;

use super::call::{Call, Kind, Outcome, SUCCESS, Step, has};
use super::channel::open_flags;
use super::import::is_trapped_open;
use super::probe_socket::is_probe;
use super::system::{ABSENT, FORBIDDEN, IGNORED};
use super::unmodelled;
use crate::arch::legacy;
use crate::isolated::channel::SYS_ADOPT;
use crate::machine::clock::SECOND_NS;
use crate::machine::task::Serial;

#[rustfmt::skip]
const ALLOWED: &[i64] = &[
    libc::SYS_capget, libc::SYS_chdir, libc::SYS_clock_getres, libc::SYS_clock_gettime, libc::SYS_clock_nanosleep,
    libc::SYS_close_range, legacy::SYS_dup2, libc::SYS_dup3, legacy::SYS_epoll_create, libc::SYS_epoll_create1,
    legacy::SYS_eventfd, libc::SYS_execve, libc::SYS_exit, libc::SYS_faccessat, libc::SYS_faccessat2, libc::SYS_fchdir,
    legacy::SYS_fork, libc::SYS_fstat, libc::SYS_fstatfs, libc::SYS_futex, libc::SYS_get_robust_list, libc::SYS_getcpu,
    legacy::SYS_getdents, libc::SYS_getgroups, libc::SYS_getpeername, libc::SYS_getpgid, legacy::SYS_getpgrp,
    libc::SYS_getppid, libc::SYS_getpriority, libc::SYS_getrandom, libc::SYS_getresgid, libc::SYS_getresuid,
    libc::SYS_getrlimit, libc::SYS_getrusage, libc::SYS_getsid, libc::SYS_getsockname, libc::SYS_getsockopt,
    libc::SYS_gettimeofday, legacy::SYS_lstat, libc::SYS_mincore, libc::SYS_nanosleep, libc::SYS_newfstatat,
    legacy::SYS_pipe, libc::SYS_pipe2, legacy::SYS_poll, libc::SYS_ppoll, libc::SYS_preadv2, libc::SYS_pselect6,
    libc::SYS_read, libc::SYS_readlinkat, libc::SYS_readv, libc::SYS_recvfrom, libc::SYS_rt_sigpending,
    libc::SYS_rt_sigsuspend, libc::SYS_sched_get_priority_max, libc::SYS_sched_get_priority_min,
    libc::SYS_sched_getaffinity, libc::SYS_sched_getparam, libc::SYS_sched_yield, legacy::SYS_select,
    libc::SYS_set_tid_address, libc::SYS_setpgid, libc::SYS_setrlimit, legacy::SYS_stat, libc::SYS_statfs,
    libc::SYS_statx, libc::SYS_sysinfo, libc::SYS_tgkill, legacy::SYS_time, libc::SYS_times, libc::SYS_umask,
    libc::SYS_uname, legacy::SYS_vfork, libc::SYS_wait4, libc::SYS_waitid, SYS_ADOPT,
];

/// A long start-up may also make these calls. A sync or a lock shows that a program is at work.
#[rustfmt::skip]
const ALLOWED_IF_LONG: &[i64] = &[
    libc::SYS_accept, libc::SYS_accept4, libc::SYS_bind, legacy::SYS_chmod, legacy::SYS_creat, libc::SYS_fchmod,
    libc::SYS_fchmodat, libc::SYS_ftruncate, legacy::SYS_link, libc::SYS_linkat, libc::SYS_listen, legacy::SYS_mkdir,
    libc::SYS_mkdirat, legacy::SYS_open, libc::SYS_openat, legacy::SYS_pause, legacy::SYS_rename, libc::SYS_renameat,
    libc::SYS_renameat2, legacy::SYS_rmdir, libc::SYS_rt_sigtimedwait, libc::SYS_setsid, legacy::SYS_unlink,
    libc::SYS_unlinkat, libc::SYS_utimensat,
];

/// The step of the grid on which stdio servers start.
const SERVER_STEP_NS: u64 = SECOND_NS / 4;

const ARCH_SET_FS: u64 = 0x1002;
const ARCH_GET_FS: u64 = 0x1003;
/// A query of glibc, which no released kernel knows.
const ARCH_CET_STATUS: u64 = 0x3001;

/// Whether the call, which has not been answered yet, is part of a short start-up.
pub(crate) fn continues_startup(call: &Call<'_>, is_main_process: bool, is_seeded: bool) -> bool {
    is_trapped_open(call)
        || is_seeded && is_probe(call)
        || call.machine.probe_socket.is_none()
            && is_self_contained(call, is_main_process, is_seeded)
}

/// The same for a long start-up, which may also listen and change files.
pub(crate) fn continues_long_startup(call: &Call<'_>, is_main_process: bool) -> bool {
    let [first, second, third, fourth, fifth, _] = call.arguments;
    // A probe socket still looks like a timer.
    let is_simulated = |kind| matches!(kind, Kind::Socket { .. } | Kind::Timer { .. });
    let is_on_network = || call.descriptor(first).is_ok_and(|one| is_simulated(one.kind));
    match call.number {
        number if unmodelled::feature(number, call.arguments).is_some() => false,
        libc::SYS_connect
        | libc::SYS_preadv2
        | libc::SYS_read
        | libc::SYS_readv
        | libc::SYS_recvfrom => !is_on_network(),
        libc::SYS_pwrite64
        | libc::SYS_pwritev
        | libc::SYS_sendto
        | libc::SYS_write
        | libc::SYS_writev => !call.descriptor(first).is_ok_and(|one| {
            is_simulated(one.kind) || open_flags(&one.file).contains(OFlag::O_DSYNC)
        }),
        libc::SYS_socket => matches!(first as i32, libc::AF_INET | libc::AF_INET6 | libc::AF_UNIX),
        // The real kernel keeps timeouts and the options of Unix sockets.
        libc::SYS_setsockopt => {
            is_on_network()
                && !matches!(
                    (second as i32, third as i32),
                    (libc::SOL_SOCKET, libc::SO_RCVTIMEO | libc::SO_SNDTIMEO)
                )
        }
        // Process pools keep semaphores and counters in `/dev/shm`, or in files without a name.
        libc::SYS_mmap if third as i32 != libc::PROT_READ => {
            !has(fourth, libc::MAP_ANONYMOUS)
                && call.descriptor(fifth).is_ok_and(|one| {
                    one.kind == Kind::File
                        && call.machine.disk.name_of(&one.file, &one.status).is_none()
                })
        }
        libc::SYS_kill => second as i32 == 0,
        libc::SYS_prctl if first as i32 == libc::PR_SET_PDEATHSIG => true,
        libc::SYS_setgid
        | libc::SYS_setgroups
        | libc::SYS_setresgid
        | libc::SYS_setresuid
        | libc::SYS_setuid => call.machine.container.is_some(),
        number => {
            ALLOWED_IF_LONG.contains(&number) || is_self_contained(call, is_main_process, true)
        }
    }
}

/// Whether a stdio server's call writes to the host's output or to its `relay`.
pub(crate) fn uses_streams(call: &Call<'_>, relay: Serial) -> bool {
    let tasks = &call.machine.tasks;
    let responses = || {
        let number = tasks.threads.get(&relay)?.tracee.arguments()[1];
        let pipe = fstat(tasks.processes[&relay].borrow(number).ok()?).ok()?;
        Some((pipe.st_dev, pipe.st_ino))
    };
    matches!(call.number, libc::SYS_write | libc::SYS_writev | libc::SYS_sendto)
        && call.descriptor(call.arguments[0]).is_ok_and(|one| {
            matches!(one.kind, Kind::Output { .. })
                || responses() == Some((one.status.st_dev, one.status.st_ino))
        })
}

/// Makes a relay wait until the supervisor has started its server, and returns that process's id.
pub(super) fn await_server(call: &mut Call<'_>) -> Step {
    let (clock, wait) = (&call.machine.clock, &mut call.thread.wait);
    wait.deadline.get_or_insert(clock.after(SERVER_STEP_NS - clock.now_ns() % SERVER_STEP_NS));
    if wait.progress == 0 { Step::Park } else { Step::Return(wait.progress as u64) }
}

fn is_self_contained(call: &Call<'_>, is_main_process: bool, is_seeded: bool) -> bool {
    let [first, second, third, ..] = call.arguments;
    // Shells and Antithesis SDKs open these with `O_CREAT`.
    let is_stream = |address| {
        let path = call.memory.read_path(address).unwrap_or_default();
        ["/dev/null", "/dev/stdout", "/dev/stderr"].map(Path::new).contains(&&*path)
    };
    match call.number {
        libc::SYS_write | libc::SYS_writev | libc::SYS_sendto => {
            call.descriptor(first).map_or(true, |descriptor| descriptor.kind != Kind::File)
        }
        legacy::SYS_open => is_stream(first),
        libc::SYS_openat => is_stream(second),
        libc::SYS_mmap => third as i32 == libc::PROT_READ,
        // glibc looks for a name service cache.
        libc::SYS_socket => first as i32 == libc::AF_UNIX,
        libc::SYS_socketpair => second as i32 & 0xf == libc::SOCK_STREAM,
        libc::SYS_eventfd2 => !has(second, libc::EFD_SEMAPHORE),
        // Waiting changes an instance in ways that only `Subject::renew_interests` makes repeatable.
        legacy::SYS_epoll_wait | libc::SYS_epoll_pwait | libc::SYS_epoll_pwait2 => is_seeded,
        libc::SYS_clone => {
            !has(first, libc::CLONE_THREAD)
                || has(first, libc::CLONE_FS) && has(first, libc::CLONE_FILES)
        }
        libc::SYS_exit_group => !is_main_process,
        libc::SYS_ioctl => {
            [libc::FIONCLEX, libc::FIONREAD, libc::TCGETS2, libc::TIOCGPGRP, libc::TIOCGWINSZ]
                .contains(&u64::from(second as u32))
        }
        libc::SYS_prctl => matches!(
            first as i32,
            libc::PR_CAPBSET_READ | libc::PR_GET_NAME | libc::PR_SET_NAME | libc::PR_SET_VMA
        ),
        legacy::SYS_arch_prctl => [ARCH_SET_FS, ARCH_GET_FS, ARCH_CET_STATUS].contains(&first),
        libc::SYS_membarrier => first as i32 == libc::MEMBARRIER_CMD_QUERY,
        libc::SYS_getegid | libc::SYS_geteuid | libc::SYS_getgid | libc::SYS_getuid => {
            call.machine.container.is_some()
        }
        libc::SYS_connect | libc::SYS_setxattr..=libc::SYS_fremovexattr => true,
        number => [ALLOWED, ABSENT, FORBIDDEN, IGNORED].iter().any(|list| list.contains(&number)),
    }
}

/// Records which sockets form a pair, because the kernel does not reveal that later.
pub(super) fn create_socket_pair(call: &mut Call<'_>) -> Outcome {
    call.execute_unchanged()?;
    let [one, other] = call.memory.read::<[u32; 2]>(call.arguments[3])?.map(u64::from);
    let pair = [fstat(call.borrow(one)?)?.st_ino, fstat(call.borrow(other)?)?.st_ino];
    if let Some(log) = &mut call.machine.startup_log {
        log.socket_pairs.push(pair);
    }
    SUCCESS
}
