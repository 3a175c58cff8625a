//! Recognises a thread that spins without making system calls.
//!
//! If registers and memory repeat, the loop cannot end by itself. The thread is then moved to the
//! least state of the cycle, so the run does not depend on when it was interrupted.

use std::hash::{DefaultHasher, Hash as _, Hasher as _};

use libc::user_regs_struct;
use nix::sys::ptrace::{self, regset::NT_PRFPREG};

use crate::machine::clock::PAGE_BYTES;
use crate::machine::engine::errno;
use crate::tracee::{PageUse, Resume, Stop, Tracee, mappings, pages_in_use};

pub(super) enum Probe {
    Spins,
    Progresses,
    /// The thread stopped for a reason of its own.
    Stopped(Stop),
}

type Registers = [u64; 18];

pub(super) fn probe(tracee: &mut Tracee, steps_max: usize) -> nix::Result<Probe> {
    let mut cycle = Vec::new();
    loop {
        let Some(state) = registers(tracee)?.filter(|_| cycle.len() < steps_max) else {
            return Ok(Probe::Progresses);
        };
        if cycle.first() == Some(&state) {
            break;
        }
        cycle.push(state);
        if let Some(stop) = step(tracee)? {
            return Ok(Probe::Stopped(stop));
        }
    }
    let least = (0..cycle.len()).min_by_key(|index| cycle[*index]).unwrap_or(0);
    let mut before = 0;
    for (index, expected) in cycle.iter().cycle().take(least + cycle.len()).enumerate() {
        if registers(tracee)? != Some(*expected) {
            return Ok(Probe::Progresses);
        }
        if index == least {
            before = fingerprint(tracee)?;
        }
        if let Some(stop) = step(tracee)? {
            return Ok(Probe::Stopped(stop));
        }
    }
    let repeats = registers(tracee)? == Some(cycle[least]) && fingerprint(tracee)? == before;
    Ok(if repeats { Probe::Spins } else { Probe::Progresses })
}

fn step(tracee: &mut Tracee) -> nix::Result<Option<Stop>> {
    Ok(Some(tracee.advance(Resume::OneInstruction)?)
        .filter(|stop| *stop != Stop::Signal(libc::SIGTRAP)))
}

/// Returns `None` if the thread is in or before a system call, or before an instruction that would
/// reveal the stepping (`pushf`, `int3`).
fn registers(tracee: &Tracee) -> nix::Result<Option<Registers>> {
    const ARITHMETIC_FLAGS: u64 = 0xcd5;
    #[rustfmt::skip]
    let user_regs_struct {
        rip, rax, rbx, rcx, rdx, rsi, rdi, rbp, rsp, r8, r9, r10, r11, r12, r13, r14, r15, eflags, orig_rax, ..
    } = ptrace::getregs(tracee.id)?;
    if orig_rax as i64 >= 0
        || matches!(
            tracee.memory().read::<[u8; 2]>(rip),
            Ok([0x0f, 0x05] | [0x9c | 0xcc, _]) | Err(_)
        )
    {
        return Ok(None);
    }
    let flags = eflags & ARITHMETIC_FLAGS;
    Ok(Some([
        rip, rax, rbx, rcx, rdx, rsi, rdi, rbp, rsp, r8, r9, r10, r11, r12, r13, r14, r15, flags,
    ]))
}

/// Hashes the general registers, apart from the two that `rdtsc` writes, and the top of the stack,
/// where unoptimised code such as that of AWS-LC's entropy source keeps its counters.
pub(super) fn state_beside_counter(tracee: &Tracee) -> nix::Result<u64> {
    const RED_ZONE_BYTES: u64 = 128;
    const STACK_BYTES: usize = 1024;
    #[rustfmt::skip]
    let user_regs_struct {
        rip, rbx, rcx, rsi, rdi, rbp, rsp, r8, r9, r10, r11, r12, r13, r14, r15, ..
    } = ptrace::getregs(tracee.id)?;
    let stack = tracee.memory().read_array::<u8>(rsp.wrapping_sub(RED_ZONE_BYTES), STACK_BYTES);
    let mut hasher = DefaultHasher::new();
    [rip, rbx, rcx, rsi, rdi, rbp, rsp, r8, r9, r10, r11, r12, r13, r14, r15].hash(&mut hasher);
    hasher.write(&stack.unwrap_or_default());
    Ok(hasher.finish())
}

/// Hashes the floating-point registers and every writable page that is in use.
fn fingerprint(tracee: &Tracee) -> nix::Result<u64> {
    let mut hasher = DefaultHasher::new();
    let floats = ptrace::getregset::<NT_PRFPREG>(tracee.id)?;
    floats.st_space.iter().chain(&floats.xmm_space).for_each(|word| hasher.write_u32(*word));
    let mappings = mappings(tracee.id);
    for mapping in mappings.iter().filter(|mapping| mapping.protection & libc::PROT_WRITE != 0) {
        let runs = pages_in_use(tracee.id, &mapping.addresses, PageUse::Any).map_err(errno)?;
        for page in runs.into_iter().flat_map(|run| run.step_by(PAGE_BYTES as usize)) {
            let bytes = tracee.memory().read_array::<u8>(page, PAGE_BYTES as usize);
            hasher.write(&bytes.unwrap_or_default());
        }
    }
    Ok(hasher.finish())
}
