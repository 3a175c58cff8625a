//! The seccomp filter: which system calls go straight to the real kernel.
//!
//! A listed call cannot block, reads no clock or entropy, and changes no file. Every other call stops
//! the thread for the supervisor.

use std::collections::BTreeMap;
use std::sync::LazyLock;

#[allow(clippy::wildcard_imports, reason = "the file is a table of system call numbers")]
use libc::*;
use nix::errno::Errno;
use seccompiler::SeccompCmpOp::{self, Eq, MaskedEq, Ne};
use seccompiler::{
    BpfProgram, SeccompAction, SeccompCmpArgLen, SeccompCondition, SeccompFilter, SeccompRule,
};

use crate::arch::calls::FILTER_TARGET;
use crate::arch::legacy::{
    SYS_access, SYS_arch_prctl, SYS_chown, SYS_dup2, SYS_epoll_create, SYS_eventfd, SYS_getdents,
    SYS_getpgrp, SYS_inotify_init, SYS_lchown, SYS_open, SYS_pipe, SYS_readlink, SYS_signalfd,
};

#[rustfmt::skip]
const FREQUENT: &[i64] = &[
    SYS_access, SYS_brk, SYS_close, SYS_dup, SYS_epoll_ctl, SYS_fadvise64, SYS_getcwd, SYS_getegid,
    SYS_geteuid, SYS_getgid, SYS_getpid, SYS_gettid, SYS_getuid, SYS_lseek, SYS_madvise, SYS_mprotect, SYS_mremap,
    SYS_munmap, SYS_pread64, SYS_preadv, SYS_prlimit64, SYS_readlink, SYS_rt_sigaction, SYS_rt_sigprocmask,
    SYS_rt_sigreturn, SYS_set_robust_list, SYS_sigaltstack,
];

/// Equally harmless, but left to the supervisor because a longer filter takes longer to install.
#[rustfmt::skip]
pub(crate) const HARMLESS: &[i64] = &[
    SYS_arch_prctl, SYS_capget, SYS_capset, SYS_chdir, SYS_chown, SYS_close_range, SYS_dup2, SYS_dup3,
    SYS_epoll_create, SYS_epoll_create1, SYS_eventfd, SYS_eventfd2, SYS_execve, SYS_execveat, SYS_faccessat,
    SYS_faccessat2, SYS_fchdir, SYS_fchown, SYS_fchownat, SYS_get_robust_list, SYS_getdents, SYS_getgroups,
    SYS_getpgid, SYS_getpgrp, SYS_getppid, SYS_getresgid, SYS_getresuid, SYS_getrlimit, SYS_getsid,
    SYS_inotify_add_watch, SYS_inotify_init, SYS_inotify_init1, SYS_inotify_rm_watch, SYS_lchown, SYS_membarrier,
    SYS_memfd_create, SYS_mincore, SYS_pidfd_open, SYS_pipe, SYS_pipe2, SYS_pkey_free, SYS_pkey_mprotect,
    SYS_readlinkat, SYS_rt_sigpending, SYS_sched_get_priority_max, SYS_sched_get_priority_min, SYS_sched_getparam,
    SYS_semctl, SYS_semget, SYS_setfsgid, SYS_setfsuid, SYS_setgid, SYS_setgroups, SYS_setpgid, SYS_setregid,
    SYS_setresgid, SYS_setresuid, SYS_setreuid, SYS_setrlimit, SYS_setsid, SYS_setuid, SYS_shmat, SYS_shmctl,
    SYS_shmdt, SYS_shmget, SYS_signalfd, SYS_signalfd4, SYS_socketpair, SYS_umask, SYS_uname,
];

pub(super) static FILTER: LazyLock<BpfProgram> =
    LazyLock::new(|| compile().expect("the filter is constant and valid"));

/// Stops the calls that ask for the user, which is simulated in an image.
pub(super) static USER_FILTER: LazyLock<BpfProgram> =
    LazyLock::new(|| trapping(&[SYS_getegid, SYS_geteuid, SYS_getgid, SYS_getuid]));

/// A further filter, which stops calls that the usual one lets through.
pub(super) fn trapping(numbers: &[i64]) -> BpfProgram {
    let rules = numbers.iter().map(|number| (*number, Vec::new())).collect();
    let filter =
        SeccompFilter::new(rules, SeccompAction::Allow, SeccompAction::Trace(0), FILTER_TARGET);
    filter.and_then(TryInto::try_into).expect("the filter is constant and valid")
}

fn compile() -> Result<BpfProgram, seccompiler::BackendError> {
    let all_of = |argument: u8, tests: &[(SeccompCmpOp, i32)]| {
        let conditions = tests.iter().map(|(test, value)| {
            SeccompCondition::new(argument, SeccompCmpArgLen::Dword, test.clone(), *value as u64)
        });
        SeccompRule::new(conditions.collect::<Result<_, _>>()?)
    };
    let lacks = |argument, bits: i32| all_of(argument, &[(MaskedEq(bits as u64), 0)]);
    let request = |request| all_of(1, &[(Eq, request as i32)]);
    // Code from a file may contain `rdrand`.
    let clear = |argument, bits: i32| {
        SeccompCondition::new(argument, SeccompCmpArgLen::Dword, MaskedEq(bits as u64), 0)
    };
    let private_data = SeccompRule::new(vec![clear(2, PROT_EXEC)?, clear(3, MAP_SHARED)?])?;
    let private_memory =
        all_of(3, &[(MaskedEq((MAP_SHARED | MAP_ANONYMOUS) as u64), MAP_ANONYMOUS)])?;
    let mut rules: BTreeMap<_, _> = FREQUENT.iter().map(|number| (*number, Vec::new())).collect();
    rules.extend([
        (SYS_open, vec![lacks(1, O_CREAT | O_TRUNC)?]),
        (SYS_openat, vec![lacks(2, O_CREAT | O_TRUNC)?]),
        (SYS_mmap, vec![private_data, private_memory]),
        (SYS_fcntl, vec![all_of(1, &[(Ne, F_SETLKW), (Ne, F_OFD_SETLKW)])?]),
        (SYS_ioctl, vec![request(TCGETS)?, request(FIONBIO)?, request(FIOCLEX)?]),
    ]);
    SeccompFilter::new(rules, SeccompAction::Trace(0), SeccompAction::Allow, FILTER_TARGET)?
        .try_into()
}

/// Applies a filter to the calling process and its descendants.
pub(super) fn install(filter: &BpfProgram) -> nix::Result<()> {
    nix::sys::prctl::set_no_new_privs()?;
    let program =
        sock_fprog { len: filter.len() as u16, filter: filter.as_ptr().cast_mut().cast() };
    // Without the flag, older kernels slow the program down with speculation barriers.
    // SAFETY: the kernel only reads the program, whose instructions have the layout of `sock_filter`.
    let result = unsafe {
        syscall(
            SYS_seccomp,
            SECCOMP_SET_MODE_FILTER,
            SECCOMP_FILTER_FLAG_SPEC_ALLOW,
            &raw const program,
        )
    };
    Errno::result(result).map(drop)
}
