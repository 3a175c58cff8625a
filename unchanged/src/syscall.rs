//! System calls by number, which behave like the libc functions of the same name.

#![expect(clippy::many_single_char_names, reason = "system call arguments are `a` to `f`")]

use holdover_engine::world::machine;
use holdover_engine::world::syscall::{is_on_host, is_simulated};
use libc::{ENOSYS, c_int, c_long, c_ulong};
use syscalls::Sysno;

use crate::call::Word;
use crate::descriptor::{fcntl, ioctl};
use crate::file::{mremap, openat};
use crate::futex::futex;
use crate::guard::{is_fault, is_harmless};
use crate::process::refuse;
use crate::real::real;
use crate::stand_in::fail_with;

/// Dispatches a system call number to the equivalent libc function. Evaluates to `None` if the number is not listed.
macro_rules! by_name {
    ($number:expr; $($call:ident => $function:ident($($word:expr),*);)+) => {
        match $number {
            $(libc::$call => Some(libc::$function($(Word::of($word)),*).word()),)+
            _ => None,
        }
    };
}

/// Simulates or refuses a system call on a host.
///
/// # Safety
///
/// The arguments must be valid for the call.
unsafe fn dispatch(number: c_long, [a, b, c, d, e, f]: [c_long; 6]) -> Option<c_long> {
    // SAFETY: the arguments are valid for the call, and each listed function takes the same ones.
    let by_name = unsafe {
        by_name! { number;
            SYS_clock_gettime => clock_gettime(a, b);
            SYS_nanosleep => nanosleep(a, b);
            SYS_sched_yield => sched_yield();
            SYS_getrandom => getrandom(a, b, c);

            SYS_read => read(a, b, c);
            SYS_readv => readv(a, b, c);
            SYS_write => write(a, b, c);
            SYS_writev => writev(a, b, c);
            SYS_close => close(a);
            SYS_dup => dup(a);

            SYS_epoll_create1 => epoll_create1(a);
            SYS_epoll_ctl => epoll_ctl(a, b, c, d);
            SYS_epoll_pwait => epoll_pwait(a, b, c, d, e);
            SYS_eventfd2 => eventfd(a, b);
            SYS_ppoll => ppoll(a, b, c, d);
            SYS_signalfd4 => signalfd(a, b, d);

            SYS_socket => socket(a, b, c);
            SYS_socketpair => socketpair(a, b, c, d);
            SYS_bind => bind(a, b, c);
            SYS_connect => connect(a, b, c);
            SYS_listen => listen(a, b);
            SYS_accept => accept(a, b, c);
            SYS_accept4 => accept4(a, b, c, d);
            SYS_shutdown => shutdown(a, b);
            SYS_getsockname => getsockname(a, b, c);
            SYS_getpeername => getpeername(a, b, c);
            SYS_getsockopt => getsockopt(a, b, c, d, e);
            SYS_setsockopt => setsockopt(a, b, c, d, e);
            SYS_sendto => sendto(a, b, c, d, e, f);
            SYS_sendmsg => sendmsg(a, b, c);
            SYS_recvfrom => recvfrom(a, b, c, d, e, f);
            SYS_recvmsg => recvmsg(a, b, c);

            SYS_pread64 => pread(a, b, c, d);
            SYS_preadv => preadv(a, b, c, d);
            SYS_pwrite64 => pwrite(a, b, c, d);
            SYS_pwritev => pwritev(a, b, c, d);
            SYS_lseek => lseek(a, b, c);
            SYS_fsync => fsync(a);
            SYS_fdatasync => fdatasync(a);
            SYS_syncfs => syncfs(a);
            SYS_sync_file_range => sync_file_range(a, b, c, d);
            SYS_ftruncate => ftruncate(a, b);
            SYS_truncate => truncate(a, b);
            SYS_fallocate => fallocate(a, b, c, d);
            SYS_copy_file_range => copy_file_range(a, b, c, d, e, f);
            SYS_sendfile => sendfile(a, b, c, d);
            SYS_splice => splice(a, b, c, d, e, f);
            SYS_flock => flock(a, b);

            SYS_mmap => mmap(a, b, c, d, e, f);
            SYS_munmap => munmap(a, b);
            SYS_msync => msync(a, b, c);
            SYS_mprotect => mprotect(a, b, c);
            SYS_madvise => madvise(a, b, c);

            SYS_fstat => fstat(a, b);
            SYS_newfstatat => fstatat(a, b, c, d);
            SYS_statx => statx(a, b, c, d, e);
            SYS_statfs => statfs(a, b);
            SYS_fstatfs => fstatfs(a, b);
            SYS_mkdirat => mkdirat(a, b, c);
            SYS_unlinkat => unlinkat(a, b, c);
            SYS_renameat => renameat(a, b, c, d);
            SYS_renameat2 => renameat2(a, b, c, d, e);
            SYS_linkat => linkat(a, b, c, d, e);
            SYS_symlinkat => symlinkat(a, b, c);
            SYS_readlinkat => readlinkat(a, b, c, d);
            SYS_faccessat => faccessat(a, b, c, 0);
            SYS_faccessat2 => faccessat(a, b, c, d);
            SYS_fchmod => fchmod(a, b);
            SYS_fchmodat => fchmodat(a, b, c, 0);
            SYS_fchown => fchown(a, b, c);
            SYS_fchownat => fchownat(a, b, c, d, e);
            SYS_utimensat => utimensat(a, b, c, d);
            SYS_chdir => chdir(a);
            SYS_fchdir => fchdir(a);
            SYS_getxattr => getxattr(a, b, c, d);
            SYS_lgetxattr => lgetxattr(a, b, c, d);
            SYS_listxattr => listxattr(a, b, c);
            SYS_llistxattr => llistxattr(a, b, c);
            SYS_setxattr => setxattr(a, b, c, d, e);
            SYS_lsetxattr => lsetxattr(a, b, c, d, e);
            SYS_inotify_init1 => inotify_init1(a);

            SYS_getpid => getpid();
            SYS_execve => execve(a, b, c);
            SYS_waitid => waitid(a, b, c, d);
            SYS_wait4 => wait4(a, b, c, d);
            SYS_kill => kill(a, b);
            SYS_setitimer => setitimer(a, b, c);
        }
    };
    // SAFETY: the arguments are valid for the call.
    by_name
        .or_else(|| unsafe { dispatch_adapted(number, [a, b, c, d, e]) })
        .or_else(|| unsafe { dispatch_legacy(number, [a, b, c, d]) })
        .or_else(|| unsupported(number, [a, b, c, d, e, f]))
}

/// Handles calls whose arguments or results differ from those of their libc wrappers.
///
/// # Safety
///
/// The arguments must be valid for the call.
unsafe fn dispatch_adapted(number: c_long, [a, b, c, d, e]: [c_long; 5]) -> Option<c_long> {
    /// Converts the result of a function that returns its error code.
    fn from_error_code(code: c_int) -> Option<c_long> {
        if code == 0 { Some(0) } else { fail_with::<c_int>(code).map(Word::word) }
    }
    if number == libc::SYS_rt_sigaction && b != 0 && !is_fault(Word::of(a)) {
        // The kernel's `sigaction` has its own layout. Discard the new action, as the libc replacement does.
        return Some(real!(
            syscall(number, a, 0, c, d) as unsafe extern "C" fn(c_long, ...) -> c_long
        ));
    }
    // SAFETY: the arguments are valid for the call, and each arm converts them for the wrapper.
    unsafe {
        match number {
            libc::SYS_clock_nanosleep => from_error_code(libc::clock_nanosleep(
                Word::of(a),
                Word::of(b),
                Word::of(c),
                Word::of(d),
            )),
            libc::SYS_fadvise64 => {
                from_error_code(libc::posix_fadvise(Word::of(a), b, c, Word::of(d)))
            }
            libc::SYS_getcwd => {
                let text = libc::getcwd(Word::of(a), Word::of(b));
                Some(if text.is_null() { -1 } else { (libc::strlen(text) + 1).word() })
            }
            // The system call returns the size of the mask that it wrote, in whole words.
            libc::SYS_sched_getaffinity => {
                let size = usize::of(b).min(size_of::<c_ulong>());
                let failed = libc::sched_getaffinity(Word::of(a), size, Word::of(c)) != 0;
                Some(if failed { -1 } else { size.word() })
            }
            // libc declares these as variadic, so call this crate's typed definitions.
            libc::SYS_mremap => {
                Some(mremap(Word::of(a), Word::of(b), Word::of(c), Word::of(d), Word::of(e)).word())
            }
            libc::SYS_fcntl => Some(fcntl(Word::of(a), Word::of(b), c).word()),
            libc::SYS_ioctl => Some(ioctl(Word::of(a), Word::of(b), Word::of(c)).word()),
            libc::SYS_openat => {
                Some(openat(Word::of(a), Word::of(b), Word::of(c), Word::of(d)).word())
            }
            libc::SYS_exit_group => libc::exit(Word::of(a)),
            // The mask belongs to the real process; a host's is fixed.
            libc::SYS_umask => Some(0o022),
            libc::SYS_sync => {
                libc::sync();
                Some(0)
            }
            _ => None,
        }
    }
}

/// Handles legacy calls that newer architectures omit.
///
/// # Safety
///
/// The arguments must be valid for the call.
unsafe fn dispatch_legacy(number: c_long, [a, b, c, d]: [c_long; 4]) -> Option<c_long> {
    // SAFETY: the arguments are valid for the call, and each listed function takes the same ones.
    unsafe {
        by_name! { number;
            SYS_gettimeofday => gettimeofday(a, b);
            SYS_time => time(a);
            SYS_epoll_create => epoll_create(a);
            SYS_epoll_wait => epoll_wait(a, b, c, d);
            SYS_eventfd => eventfd(a, 0);
            SYS_poll => poll(a, b, c);
            SYS_creat => creat(a, b);
            SYS_stat => stat(a, b);
            SYS_lstat => lstat(a, b);
            SYS_mkdir => mkdir(a, b);
            SYS_rmdir => rmdir(a);
            SYS_unlink => unlink(a);
            SYS_rename => rename(a, b);
            SYS_link => link(a, b);
            SYS_symlink => symlink(a, b);
            SYS_readlink => readlink(a, b, c);
            SYS_access => access(a, b);
            SYS_chmod => chmod(a, b);
            SYS_chown => chown(a, b, c);
            SYS_lchown => lchown(a, b, c);
            SYS_utimes => utimes(a, b);
            SYS_fork => fork();
            SYS_vfork => fork();
            SYS_pause => pause();
            SYS_alarm => alarm(a);
        }
        .or_else(|| {
            let open = |path| openat(libc::AT_FDCWD, path, Word::of(b), Word::of(c)).word();
            (number == libc::SYS_open).then(|| open(Word::of(a)))
        })
    }
}

/// Refuses a call that has no simulation, unless it is harmless.
fn unsupported(number: c_long, arguments: [c_long; 6]) -> Option<c_long> {
    use libc::{
        SYS_close_range, SYS_epoll_pwait2, SYS_fchmodat2, SYS_openat2, SYS_preadv2, SYS_pwritev2,
    };
    // Callers of these newer calls fall back to older ones.
    if [SYS_close_range, SYS_epoll_pwait2, SYS_fchmodat2, SYS_openat2, SYS_preadv2, SYS_pwritev2]
        .contains(&number)
    {
        return fail_with(ENOSYS);
    }
    let lists_host_directory =
        number == libc::SYS_getdents64 && is_simulated(Word::of(arguments[0]));
    if !lists_host_directory && machine::natively(|| is_harmless(number, arguments)) {
        return None;
    }
    let name = Sysno::new(Word::of(number))
        .map_or_else(|| number.to_string(), |call| format!("SYS_{}", call.name()));
    refuse(&format!("syscall({name})"), "a call that `holdover-unchanged` supports", -1)
}

/// Replaces libc's variadic `syscall`. On x86-64, variadic arguments are passed like fixed ones. If the caller passes
/// fewer than six, the rest are arbitrary values from registers or its stack.
///
/// # Safety
///
/// The arguments must be valid for the call.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn syscall(
    number: c_long,
    a: c_long,
    b: c_long,
    c: c_long,
    d: c_long,
    e: c_long,
    f: c_long,
) -> c_long {
    // SAFETY: the arguments are valid for call `number`.
    unsafe { simulate(number, [a, b, c, d, e, f]) }
}

/// Answers, refuses or passes on a system call. Errors are reported as by libc.
///
/// # Safety
///
/// The arguments must be valid for the call.
pub(crate) unsafe fn simulate(number: c_long, arguments: [c_long; 6]) -> c_long {
    let [a, b, c, d, _, f] = arguments;
    // SAFETY: the arguments are valid for call `number`. `futex` takes them in the kernel's order.
    let answer = unsafe {
        match number {
            // Checked first, because every `std` lock uses it.
            libc::SYS_futex => {
                let answer = futex(Word::of(a), Word::of(b), Word::of(c), Word::of(d), Word::of(f));
                crate::count::note("futex", answer.is_some());
                answer
            }
            _ if !is_on_host() => None,
            _ => {
                let answer = dispatch(number, arguments);
                if answer.is_none() {
                    crate::count::note("syscall", false);
                }
                answer
            }
        }
    };
    // SAFETY: the arguments are valid for call `number`, and are forwarded unchanged.
    answer.unwrap_or_else(|| unsafe { pass_on(number, arguments) })
}

/// Makes the real system call.
///
/// # Safety
///
/// The arguments must be valid for the call.
pub(crate) unsafe fn pass_on(number: c_long, [a, b, c, d, e, f]: [c_long; 6]) -> c_long {
    real!(syscall(number, a, b, c, d, e, f) as unsafe extern "C" fn(c_long, ...) -> c_long)
}
