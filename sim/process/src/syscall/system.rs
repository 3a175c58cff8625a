//! Randomness, facts about the machine, and features that it lacks.

use nix::errno::Errno;
use rand_core::Rng as _;

use super::call::{Call, Outcome, SUCCESS, Step, Unit};
use crate::machine::clock::SECOND_NS;
use crate::sandbox::identity::{MEMORY_BYTES, PROCESSORS};
use crate::tracee::Buffers;

/// `libc` lacks it on aarch64.
const SYS_FCHMODAT2: i64 = syscalls::Sysno::fchmodat2 as i64;

/// Newer and optional calls, for which runtimes have a fallback.
#[rustfmt::skip]
pub(super) const ABSENT: &[i64] = &[
    libc::SYS_clone3, libc::SYS_copy_file_range, SYS_FCHMODAT2, libc::SYS_futex_waitv, libc::SYS_get_mempolicy,
    libc::SYS_io_setup, libc::SYS_io_uring_setup, libc::SYS_landlock_create_ruleset, libc::SYS_mbind, libc::SYS_mseal,
    libc::SYS_openat2, libc::SYS_perf_event_open, libc::SYS_pkey_alloc, libc::SYS_rseq, libc::SYS_sched_getattr,
    libc::SYS_set_mempolicy, libc::SYS_userfaultfd, libc::SYS_fanotify_init, libc::SYS_kcmp, libc::SYS_memfd_secret,
    libc::SYS_migrate_pages, libc::SYS_move_pages, libc::SYS_process_madvise, libc::SYS_process_mrelease,
    libc::SYS_sched_setattr, libc::SYS_seccomp, libc::SYS_io_uring_enter, libc::SYS_io_uring_register,
];

/// Calls that a restricted container refuses too.
#[rustfmt::skip]
pub(super) const FORBIDDEN: &[i64] = &[
    libc::SYS_add_key, libc::SYS_chroot, libc::SYS_clock_settime, libc::SYS_keyctl, libc::SYS_mount,
    libc::SYS_request_key, libc::SYS_sethostname, libc::SYS_setns, libc::SYS_settimeofday, libc::SYS_umount2,
    libc::SYS_unshare, libc::SYS_acct, libc::SYS_bpf, libc::SYS_fsopen, libc::SYS_open_by_handle_at, libc::SYS_open_tree,
    libc::SYS_pivot_root, libc::SYS_process_vm_readv, libc::SYS_process_vm_writev, libc::SYS_ptrace, libc::SYS_quotactl,
    libc::SYS_setdomainname, libc::SYS_syslog,
];

/// The calls since Linux 6.5, on which programs cannot rely yet. Every architecture gives them the same numbers.
const RECENT: std::ops::Range<i64> = 451..512;

/// Calls that affect only performance.
#[rustfmt::skip]
pub(super) const IGNORED: &[i64] = &[
    libc::SYS_ioprio_get, libc::SYS_ioprio_set, libc::SYS_mlock, libc::SYS_mlock2, libc::SYS_mlockall,
    libc::SYS_munlock, libc::SYS_munlockall, libc::SYS_readahead, libc::SYS_sched_getscheduler,
    libc::SYS_sched_setaffinity, libc::SYS_sched_setparam, libc::SYS_sched_setscheduler, libc::SYS_setpriority,
];

pub(super) fn handle(call: &mut Call<'_>) -> Option<Outcome> {
    const TICK_NS: u64 = SECOND_NS / 100;
    let ([first, second, third, ..], memory, clock) =
        (call.arguments, call.memory, &call.machine.clock);
    Some(match call.number {
        libc::SYS_getrandom => fill_random(call, &Buffers::single(first, second)),
        libc::SYS_getcpu => memory
            .write_unless_null(first, 0_u32)
            .and(memory.write_unless_null(second, 0_u32))
            .and(SUCCESS),
        libc::SYS_sched_getaffinity => {
            memory.write(third, (1_u64 << PROCESSORS) - 1).map(|()| Step::Return(8))
        }
        // The kernel's encoding of niceness 0.
        libc::SYS_getpriority => Ok(Step::Return(20)),
        libc::SYS_times => memory
            .write_unless_null(first, [clock.busy_ns / TICK_NS, 0, 0, 0])
            .map(|()| Step::Return(clock.now_ns() / TICK_NS)),
        libc::SYS_getrusage => {
            let mut usage = [[0; 2]; 9];
            usage[0] = Unit::Microseconds.split(clock.busy_ns);
            memory.write(second, usage).and(SUCCESS)
        }
        libc::SYS_sysinfo => {
            let uptime_s = clock.now_ns() / SECOND_NS;
            memory
                .write(
                    first,
                    [uptime_s, 0, 0, 0, MEMORY_BYTES, MEMORY_BYTES / 2, 0, 0, 0, 0, 1, 0, 0, 1],
                )
                .and(SUCCESS)
        }
        libc::SYS_prctl if matches!(first as i32, libc::PR_SET_TSC | libc::PR_SET_SECCOMP) => {
            Err(Errno::EINVAL)
        }
        libc::SYS_prctl => Ok(Step::Pass),
        libc::SYS_setxattr..=libc::SYS_fremovexattr | libc::SYS_name_to_handle_at => {
            Err(Errno::EOPNOTSUPP)
        }
        number if RECENT.contains(&number) || ABSENT.contains(&number) => Err(Errno::ENOSYS),
        number if FORBIDDEN.contains(&number) => Err(Errno::EPERM),
        number if IGNORED.contains(&number) => SUCCESS,
        _ => return None,
    })
}

pub(super) fn fill_random(call: &mut Call<'_>, buffers: &Buffers) -> Outcome {
    let mut bytes = vec![0; buffers.length().min(32 << 20)];
    call.machine.random.fill_bytes(&mut bytes);
    call.memory.scatter(buffers, &bytes)?;
    Ok(Step::Return(bytes.len() as u64))
}
