//! The CPU's time-stamp counter, which `quanta` (and so `governor` and `metrics`) reads instead of a clock.
//!
//! On a host it counts the nanoseconds of the host's monotonic clock.

use std::arch::x86_64::_rdtsc;
use std::cell::Cell;

use holdover_engine::world::machine;
use libc::{REG_RAX, REG_RCX, REG_RDX, REG_RIP, c_int, c_long, siginfo_t, ucontext_t};

use super::handler::{Handler, is_in_program, register};
use crate::call::Word;

const RDTSC: &[u8] = &[0x0f, 0x31];
const RDTSCP: &[u8] = &[0x0f, 0x01, 0xf9];

static HANDLER: Handler = Handler::new(libc::SIGSEGV);

thread_local! {
    static IS_ENABLED: Cell<bool> = const { Cell::new(false) };
}

pub(super) fn enable() {
    // Stack overflows arrive here too, and need the alternate stack.
    HANDLER.install(handle, libc::SA_ONSTACK);
    IS_ENABLED.set(true);
    set_mode(libc::PR_TSC_SIGSEGV);
}

pub(super) fn disable() {
    if IS_ENABLED.replace(false) {
        set_mode(libc::PR_TSC_ENABLE);
    }
}

/// Runs `call` with the real counter. New threads and processes inherit the mode, and a new program has no handler.
pub(crate) fn untrapped<T>(call: impl FnOnce() -> T) -> T {
    if !IS_ENABLED.get() {
        return call();
    }
    let process = machine::natively(std::process::id);
    set_mode(libc::PR_TSC_ENABLE);
    let result = call();
    if machine::natively(std::process::id) == process {
        set_mode(libc::PR_TSC_SIGSEGV);
    }
    result
}

fn set_mode(mode: c_int) {
    // SAFETY: no pointers are involved.
    machine::natively(|| unsafe { libc::prctl(libc::PR_SET_TSC, c_long::from(mode)) });
}

fn ticks(instruction: usize) -> u64 {
    // The vDSO scales the counter by the real machine's calibration.
    if is_in_program(instruction)
        && let Some(now) = machine::monotonic()
    {
        return u64::try_from(now.as_nanos()).unwrap_or(u64::MAX);
    }
    set_mode(libc::PR_TSC_ENABLE);
    // SAFETY: the counter was just made readable.
    let ticks = unsafe { _rdtsc() };
    if IS_ENABLED.get() {
        set_mode(libc::PR_TSC_SIGSEGV);
    }
    ticks
}

unsafe extern "C" fn handle(_signal: c_int, info: *mut siginfo_t, context: *mut ucontext_t) {
    // SAFETY: the kernel passes valid pointers. After a protection fault the instruction is readable, and each byte is
    // read only if the bytes before it show that the instruction goes on.
    unsafe {
        let code = <*const u8>::of(*register(context, REG_RIP));
        let is_next = |bytes: &&[u8]| {
            (*info).si_code == libc::SI_KERNEL
                && bytes.iter().enumerate().all(|(offset, byte)| code.add(offset).read() == *byte)
        };
        let Some(instruction) = [RDTSC, RDTSCP].into_iter().find(is_next) else {
            return HANDLER.forward(info, context);
        };
        let ticks = ticks(code.addr());
        *register(context, REG_RAX) = (ticks & 0xffff_ffff).word();
        *register(context, REG_RDX) = (ticks >> 32).word();
        if instruction == RDTSCP {
            *register(context, REG_RCX) = 0;
        }
        *register(context, REG_RIP) += instruction.len().word();
    }
}
