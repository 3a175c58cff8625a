//! The policy for calls that the simulation does not answer: they may read the real machine, but never change it.

use std::mem::MaybeUninit;

use holdover_engine::world::machine;
use holdover_engine::world::syscall::is_on_host;
use libc::{c_int, c_long, c_ulong};

use crate::call::{Word, set_errno};

/// Reports a finding and sets `errno` if the caller is on a host and the real call has an effect.
///
/// `has_effect` runs outside the simulation, so it can inspect real descriptors.
pub(crate) fn blocks(name: &str, has_effect: impl FnOnce() -> bool) -> bool {
    let is_blocked = is_on_host() && machine::natively(has_effect);
    if is_blocked {
        machine::refuse(
            &format!("`{name}` on the real machine"),
            "the host's own files and sockets (shared paths are read-only)",
        );
        set_errno(libc::EPERM);
    }
    is_blocked
}

fn status(descriptor: c_int) -> Option<libc::stat> {
    let mut status = MaybeUninit::uninit();
    // SAFETY: `fstat` initialises the buffer when it succeeds.
    unsafe { (libc::fstat(descriptor, status.as_mut_ptr()) == 0).then(|| status.assume_init()) }
}

fn is_anonymous_pipe(descriptor: c_int) -> bool {
    const PIPEFS_MAGIC: c_long = 0x5049_5045;
    let mut system = MaybeUninit::uninit();
    // SAFETY: `fstatfs` initialises the buffer when it succeeds.
    unsafe {
        libc::fstatfs(descriptor, system.as_mut_ptr()) == 0
            && system.assume_init().f_type == PIPEFS_MAGIC
    }
}

/// Whether writing to a real descriptor has an effect other than printing.
pub(crate) fn write_has_effect(descriptor: c_int) -> bool {
    const OUTPUTS: [c_int; 2] = [libc::STDOUT_FILENO, libc::STDERR_FILENO];
    /// `/dev/null`, `/dev/zero` and `/dev/full`.
    const SINKS: [libc::dev_t; 3] = [libc::makedev(1, 3), libc::makedev(1, 5), libc::makedev(1, 7)];
    // A subscriber can only have a writable real descriptor if the test gave it one.
    if OUTPUTS.contains(&descriptor) || machine::is_logging() {
        return false;
    }
    let Some(target) = status(descriptor) else { return false };
    let is_target =
        |other: libc::stat| (other.st_dev, other.st_ino) == (target.st_dev, target.st_ino);
    let is_internal = match target.st_mode & libc::S_IFMT {
        // An eventfd has no file type.
        0 => true,
        libc::S_IFIFO => is_anonymous_pipe(descriptor),
        libc::S_IFCHR => SINKS.contains(&target.st_rdev),
        _ => false,
    };
    !is_internal && !OUTPUTS.into_iter().filter_map(status).any(is_target)
}

/// Whether reading from a real descriptor consumes data that another process sent.
pub(crate) fn read_has_effect(descriptor: c_int) -> bool {
    status(descriptor).is_some_and(|source| match source.st_mode & libc::S_IFMT {
        libc::S_IFSOCK => true,
        libc::S_IFIFO => !is_anonymous_pipe(descriptor),
        _ => false,
    })
}

/// Whether `open` with these flags can create or modify a file.
pub(crate) fn open_has_effect(flags: c_int) -> bool {
    flags & (libc::O_ACCMODE | libc::O_CREAT | libc::O_TRUNC) != libc::O_RDONLY
}

/// Whether stores to a new mapping can reach a real file, now or after `mprotect`.
pub(crate) fn map_has_effect(flags: c_int, descriptor: c_int) -> bool {
    flags & (libc::MAP_SHARED | libc::MAP_ANONYMOUS) == libc::MAP_SHARED
        // SAFETY: this command takes no argument.
        && unsafe { libc::fcntl(descriptor, libc::F_GETFL) } & libc::O_ACCMODE == libc::O_RDWR
}

/// Whether an `ioctl` request is more than a query or a descriptor flag.
pub(crate) fn ioctl_has_effect(request: c_ulong) -> bool {
    use libc::{FIOCLEX, FIONBIO, FIONCLEX, FIONREAD, TCGETS, TCGETS2, TIOCGPGRP, TIOCGWINSZ};
    ![FIOCLEX, FIONBIO, FIONCLEX, FIONREAD, TCGETS, TCGETS2, TIOCGPGRP, TIOCGWINSZ]
        .contains(&request)
}

/// Whether an `fcntl` command is more than a query, a descriptor flag or a read lock.
///
/// # Safety
///
/// `argument` must be valid for `command`.
pub(crate) unsafe fn fcntl_has_effect(command: c_int, argument: c_long) -> bool {
    match command {
        libc::F_SETLK | libc::F_SETLKW | libc::F_OFD_SETLK | libc::F_OFD_SETLKW => {
            // SAFETY: these commands take a pointer to a lock, whose type is initialised.
            argument != 0
                && c_int::from(unsafe { (*<*const libc::flock>::of(argument)).l_type })
                    == libc::F_WRLCK
        }
        libc::F_DUPFD
        | libc::F_DUPFD_CLOEXEC
        | libc::F_GETFD
        | libc::F_SETFD
        | libc::F_GETFL
        | libc::F_SETFL
        | libc::F_GETLK
        | libc::F_OFD_GETLK
        | libc::F_GETPIPE_SZ
        | libc::F_SETPIPE_SZ => false,
        _ => true,
    }
}

/// Whether a system call only reads the machine or only concerns this process's memory and threads.
///
/// This is an allowlist, so calls that later kernels add are blocked. It must not allocate: `malloc` makes system
/// calls while it holds its lock.
pub(crate) fn is_harmless(number: c_long, arguments: [c_long; 6]) -> bool {
    macro_rules! any {
        ($($call:ident)+) => { $(libc::$call)|+ };
    }
    let argument = |index: usize| c_int::of(arguments[index]);
    match number {
        any!(
            SYS_brk SYS_munmap SYS_mremap SYS_mprotect SYS_madvise SYS_mincore SYS_mlock SYS_mlock2
            SYS_munlock SYS_mlockall SYS_munlockall SYS_membarrier SYS_mbind SYS_get_mempolicy

            SYS_futex SYS_set_robust_list SYS_set_tid_address SYS_rseq SYS_exit SYS_sched_yield
            SYS_rt_sigprocmask SYS_rt_sigpending SYS_sigaltstack SYS_restart_syscall

            SYS_getpid SYS_getppid SYS_gettid SYS_getpgid SYS_getsid SYS_getuid SYS_geteuid SYS_getgid
            SYS_getegid SYS_getresuid SYS_getresgid SYS_getgroups SYS_capget SYS_getcpu SYS_getpriority
            SYS_getrusage SYS_times SYS_getitimer SYS_sysinfo SYS_uname SYS_getrandom
            SYS_clock_gettime SYS_clock_getres SYS_gettimeofday SYS_sched_getaffinity SYS_sched_getparam
            SYS_sched_getscheduler SYS_sched_get_priority_min SYS_sched_get_priority_max

            SYS_close SYS_dup SYS_pipe2 SYS_lseek SYS_pread64 SYS_preadv SYS_getdents64 SYS_getcwd
            SYS_fstat SYS_newfstatat SYS_statx SYS_statfs SYS_fstatfs SYS_readlinkat SYS_faccessat
            SYS_faccessat2 SYS_fgetxattr SYS_flistxattr SYS_readahead SYS_pselect6
            SYS_stat SYS_lstat SYS_access SYS_readlink SYS_getdents SYS_pipe SYS_select SYS_time
            SYS_getpgrp SYS_getrlimit SYS_arch_prctl
        ) => true,
        libc::SYS_openat => !open_has_effect(argument(2)),
        libc::SYS_read => !read_has_effect(argument(0)),
        libc::SYS_write | libc::SYS_writev => !write_has_effect(argument(0)),
        libc::SYS_mmap => !map_has_effect(argument(3), argument(4)),
        libc::SYS_rt_sigaction => arguments[1] == 0 || is_fault(argument(0)),
        // `abort` signals its own thread.
        libc::SYS_tgkill => {
            argument(0).cast_unsigned() == std::process::id() && is_fault(argument(2))
        }
        libc::SYS_prlimit64 => argument(0) == 0 || arguments[2] == 0,
        libc::SYS_sched_setaffinity => argument(0) == 0,
        libc::SYS_prctl => {
            const PR_GET_AUXV: c_int = 0x4155_5856;
            [
                libc::PR_SET_NAME,
                libc::PR_GET_NAME,
                libc::PR_SET_VMA,
                libc::PR_GET_DUMPABLE,
                PR_GET_AUXV,
            ]
            .contains(&argument(0))
        }
        _ => false,
    }
}

/// Whether a signal reports a thread's own error. Such signals and their handlers stay real on a host.
pub(crate) fn is_fault(signal: c_int) -> bool {
    use libc::{SIGABRT, SIGBUS, SIGFPE, SIGILL, SIGSEGV, SIGTRAP};
    matches!(signal, SIGABRT | SIGBUS | SIGFPE | SIGILL | SIGSEGV | SIGTRAP)
}
