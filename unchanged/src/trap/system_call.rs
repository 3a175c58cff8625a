//! The backstop: while a thread runs host code, the kernel turns each of its system calls into `SIGSYS`.
//!
//! This uses Syscall User Dispatch (Linux 5.11). A seccomp filter or Landlock ruleset cannot be lifted and is inherited
//! by child processes, but a world can run on a test's own thread, and rules share that thread with the hosts. Dispatch
//! is switched by one byte, the engine's "on a host" flag.

use std::ptr::null;

use holdover_engine::world::machine;
use holdover_engine::world::syscall::{is_on_host, is_simulated};
use libc::{
    REG_R8, REG_R9, REG_R10, REG_RAX, REG_RDI, REG_RDX, REG_RIP, REG_RSI, c_int, c_long, siginfo_t,
    ucontext_t,
};

use super::handler::{Handler, is_in_program, register};
use crate::call::{Word, errno, set_errno};
use crate::guard::is_harmless;
use crate::syscall;

const PR_SET_SYSCALL_USER_DISPATCH: c_int = 59;
/// The `si_code` of a dispatched call.
const SYS_USER_DISPATCH: c_int = 2;
/// Covers the two instructions with which libc calls `rt_sigreturn`, the one call that must not be trapped.
const RESTORER_BYTES: usize = 16;

static HANDLER: Handler = Handler::new(libc::SIGSYS);

pub(super) fn enable() -> bool {
    // The handler runs the simulation, which allocates and so traps again.
    HANDLER.install(handle, libc::SA_NODEFER);
    HANDLER.restorer().is_some_and(|restorer| {
        let selector = machine::on_host_flag();
        // SAFETY: the selector is a thread-local `bool` without a destructor, so it is 0 or 1 until the thread exits.
        unsafe {
            libc::prctl(PR_SET_SYSCALL_USER_DISPATCH, 1_usize, restorer, RESTORER_BYTES, selector)
                == 0
        }
    })
}

pub(super) fn disable() {
    // SAFETY: no pointers are involved.
    unsafe { libc::prctl(PR_SET_SYSCALL_USER_DISPATCH, 0_usize, 0_usize, 0_usize, 0_usize) };
}

/// The signal is synchronous, so this is an ordinary call from the trapped instruction.
unsafe extern "C" fn handle(_signal: c_int, info: *mut siginfo_t, context: *mut ucontext_t) {
    // SAFETY: the kernel passes valid pointers, and the registers hold the arguments of the trapped call.
    unsafe {
        if (*info).si_code != SYS_USER_DISPATCH {
            return HANDLER.forward(info, context);
        }
        let number = *register(context, REG_RAX);
        let arguments = [REG_RDI, REG_RSI, REG_RDX, REG_R10, REG_R8, REG_R9]
            .map(|name| *register(context, name));
        let saved_errno = errno();
        let result = dispatch(number, arguments, usize::of(*register(context, REG_RIP)));
        *register(context, REG_RAX) = if result == -1 { -c_long::from(errno()) } else { result };
        machine::natively(|| keep_signal_state(number, context));
        set_errno(saved_errno);
    }
}

/// # Safety
///
/// The arguments must be valid for the call.
unsafe fn dispatch(number: c_long, arguments: [c_long; 6], instruction: usize) -> c_long {
    let clones = [libc::SYS_clone, libc::SYS_clone3, libc::SYS_vfork].contains(&number);
    if clones && !is_on_host() {
        // The child would resume inside this handler, on the wrong stack.
        set_errno(libc::ENOSYS);
        return -1;
    }
    // libc's own locks, memory and configuration files are real. Calls made by the program itself are all simulated.
    let is_libc_internal = !is_in_program(instruction)
        && !uses_simulated_descriptor(number, arguments[0])
        && machine::natively(|| is_harmless(number, arguments));
    // SAFETY: the arguments are those of the trapped call, which was about to pass them to the kernel.
    unsafe {
        if is_libc_internal {
            syscall::pass_on(number, arguments)
        } else {
            syscall::simulate(number, arguments)
        }
    }
}

fn uses_simulated_descriptor(number: c_long, first: c_long) -> bool {
    // A heap address can look like a simulated descriptor.
    ![libc::SYS_brk, libc::SYS_futex].contains(&number)
        && c_int::try_from(first).is_ok_and(is_simulated)
}

/// Returning from a handler restores the signal mask and stack, which would undo a call that changed them.
///
/// # Safety
///
/// `context` must be the one that the kernel passed to the handler.
unsafe fn keep_signal_state(number: c_long, context: *mut ucontext_t) {
    // SAFETY: `context` is writable, and these calls only store the current state in it.
    unsafe {
        if number == libc::SYS_rt_sigprocmask {
            let mask = &raw mut (*context).uc_sigmask;
            libc::pthread_sigmask(libc::SIG_BLOCK, null(), mask);
            // The kernel kills a process that traps while the trap's signal is blocked.
            libc::sigdelset(mask, libc::SIGSYS);
            libc::sigdelset(mask, libc::SIGSEGV);
        } else if number == libc::SYS_sigaltstack {
            libc::sigaltstack(null(), &raw mut (*context).uc_stack);
        }
    }
}
