//! Recognises a thread that spins without making system calls.
//!
//! If registers and memory repeat, the loop cannot end by itself. The thread is then moved to a
//! fixed state of the cycle, so the run does not depend on when it was interrupted.

use std::hash::{DefaultHasher, Hash as _, Hasher as _};

use libc::user_regs_struct;
use nix::errno::Errno;
use nix::sys::ptrace::{self, regset::NT_PRFPREG};

use super::written_pages::WrittenPages;
use crate::tracee::{Resume, Stop, Tracee};

pub(super) enum Probe {
    /// The thread is at the least state of this cycle.
    Spins(Cycle),
    Progresses,
    /// The thread stopped for a reason of its own.
    Stopped(Stop),
}

pub(super) struct Cycle {
    /// The addresses of its instructions.
    pub(super) code: Vec<u64>,
    /// The steps from the least state to just after each change of memory, such as the release of a lock.
    pub(super) changes: Vec<usize>,
}

/// The instruction pointer comes first.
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
    for expected in &cycle[..least] {
        if registers(tracee)? != Some(*expected) {
            return Ok(Probe::Progresses);
        }
        if let Some(stop) = step(tracee)? {
            return Ok(Probe::Stopped(stop));
        }
    }
    cycle.rotate_left(least);
    confirm(tracee, &cycle)
}

/// Goes through the cycle once more, and compares the memory that it writes.
fn confirm(tracee: &mut Tracee, cycle: &[Registers]) -> nix::Result<Probe> {
    let floats = |tracee: &Tracee| {
        ptrace::getregset::<NT_PRFPREG>(tracee.id).map(|all| (all.st_space, all.xmm_space))
    };
    let floats_before = floats(tracee)?;
    let (mut written, mut changes) = (WrittenPages::new(tracee.memory()), Vec::new());
    for (steps, expected) in (1..).zip(cycle) {
        if registers(tracee)? != Some(*expected) || !written.watch(&ptrace::getregs(tracee.id)?) {
            return Ok(Probe::Progresses);
        }
        if let Some(stop) = step(tracee)? {
            return Ok(Probe::Stopped(stop));
        }
        if written.has_operand_changed() {
            changes.push(steps);
        }
    }
    let repeats = registers(tracee)? == Some(cycle[0])
        && floats(tracee)? == floats_before
        && written.are_unchanged();
    let code = cycle.iter().map(|state| state[0]).collect();
    Ok(if repeats { Probe::Spins(Cycle { code, changes }) } else { Probe::Progresses })
}

/// Moves a thread along a cycle that it has just been through, so only a kill can stop it.
pub(super) fn advance(tracee: &mut Tracee, steps: usize) -> nix::Result<()> {
    (0..steps).try_for_each(|_| step(tracee)?.map_or(Ok(()), |_| Err(Errno::ESRCH)))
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
