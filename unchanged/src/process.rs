//! Process creation, which is refused with a finding that names the call. Hosts therefore have no children.

use std::ffi::{c_char, c_void};
use std::io::Write as _;
use std::ptr::null_mut;

use holdover_engine::world::machine;
use holdover_engine::world::syscall::{host_name, is_on_host};
use libc::{
    ECHILD, ENOSYS, FILE, c_int, id_t, idtype_t, pid_t, posix_spawn_file_actions_t,
    posix_spawnattr_t, rusage, siginfo_t,
};

use crate::call::set_errno;
use crate::real::real;
use crate::stand_in::{fail_with, if_simulated, stand_in};
use crate::trap::timestamp::untrapped;

/// On a host, reports the call as unsupported and returns `result`. Elsewhere it only checks for a host, which is all
/// that a freshly forked process may safely do.
pub(crate) fn refuse<T>(name: &str, instead: &str, result: T) -> Option<T> {
    is_on_host().then(|| {
        machine::refuse(&format!("`{name}`"), instead);
        set_errno(ENOSYS);
        result
    })
}

fn refuse_spawn<T>(name: &str, result: T) -> Option<T> {
    refuse(name, "a host for each program", result)
}

fn wait_for_child() -> Option<pid_t> {
    if is_on_host() { fail_with(ECHILD) } else { None }
}

stand_in! {
    getpid() -> pid_t = machine::process_id();

    fork() -> pid_t = refuse_spawn("fork", -1),
        through = untrapped;
    clone(
        _begin: extern "C" fn(*mut c_void) -> c_int, _stack: *mut c_void, _flags: c_int,
        _argument: *mut c_void, _parent: *mut pid_t, _local: *mut c_void, _child: *mut pid_t
    ) -> c_int = refuse_spawn("clone", -1);
    daemon(_keeps_directory: c_int, _keeps_output: c_int) -> c_int = refuse_spawn("daemon", -1);

    // These two return their error code instead of -1.
    posix_spawn(
        _process: *mut pid_t, _path: *const c_char, _actions: *const posix_spawn_file_actions_t,
        _attributes: *const posix_spawnattr_t, _arguments: *const *mut c_char,
        _environment: *const *mut c_char
    ) -> c_int = refuse_spawn("posix_spawn", ENOSYS),
        through = untrapped;
    posix_spawnp(
        _process: *mut pid_t, _path: *const c_char, _actions: *const posix_spawn_file_actions_t,
        _attributes: *const posix_spawnattr_t, _arguments: *const *mut c_char,
        _environment: *const *mut c_char
    ) -> c_int = refuse_spawn("posix_spawnp", ENOSYS),
        through = untrapped;
    // libc would reject a simulated descriptor here, before `posix_spawn` could report the finding.
    posix_spawn_file_actions_adddup2(
        _actions: *mut posix_spawn_file_actions_t, from: c_int, _to: c_int
    ) -> c_int = if_simulated(from, || Some(0));

    execve(
        _path: *const c_char, _arguments: *const *const c_char, _environment: *const *const c_char
    ) -> c_int = refuse_spawn("execve", -1);
    execv(_path: *const c_char, _arguments: *const *const c_char) -> c_int = refuse_spawn("execv", -1);
    execvp(_file: *const c_char, _arguments: *const *const c_char) -> c_int = refuse_spawn("execvp", -1);
    execvpe(
        _file: *const c_char, _arguments: *const *const c_char, _environment: *const *const c_char
    ) -> c_int = refuse_spawn("execvpe", -1);
    fexecve(
        _program: c_int, _arguments: *const *const c_char, _environment: *const *const c_char
    ) -> c_int = refuse_spawn("fexecve", -1);

    // A null command asks whether a shell exists.
    system(command: *const c_char) -> c_int =
        if command.is_null() { is_on_host().then_some(0) } else { refuse_spawn("system", -1) },
        through = untrapped;
    popen(_command: *const c_char, _mode: *const c_char) -> *mut FILE = refuse_spawn("popen", null_mut()),
        through = untrapped;

    wait(_status: *mut c_int) -> pid_t = wait_for_child();
    waitpid(_process: pid_t, _status: *mut c_int, _options: c_int) -> pid_t = wait_for_child();
    waitid(_kind: idtype_t, _id: id_t, _info: *mut siginfo_t, _options: c_int) -> c_int =
        wait_for_child();
    wait3(_status: *mut c_int, _options: c_int, _usage: *mut rusage) -> pid_t = wait_for_child();
    wait4(_process: pid_t, _status: *mut c_int, _options: c_int, _usage: *mut rusage) -> pid_t =
        wait_for_child();
}

/// Replaces libc's `vfork` with `fork`, which POSIX allows. The real call cannot be forwarded: the child would return
/// from this function and overwrite the stack frame that the parent still needs.
///
/// # Safety
///
/// The requirements of libc's `vfork` apply.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn vfork() -> pid_t {
    // SAFETY: a child that obeys the rules of `vfork` also obeys those of `fork`.
    unsafe { fork() }
}

/// Replaces libc's `exit`. On a host the call cannot fail, because it must not return, and it would end the whole test,
/// possibly with status 0. So it names the caller and exits with a failure status.
///
/// # Safety
///
/// The requirements of libc's `exit` apply.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn exit(status: c_int) -> ! {
    const FAILURE: c_int = 101;
    let end = |status| real!(exit(status) as unsafe extern "C" fn(c_int) -> !);
    let Some(host) = host_name() else { end(status) };
    let by = machine::caller().map_or_default(|caller| format!(" from {caller}"));
    machine::aside(|| {
        // Bypass the test harness's output capture, which would never be printed.
        let _ = writeln!(
            std::io::stderr(),
            "on {host}: the code calls `exit({status})`{by}. All hosts share one process, so this ends the test; \
             add `.isolated()` to the system, call `holdover::world::exit` instead, or return from a host that has a restart policy"
        );
        end(FAILURE)
    })
}
