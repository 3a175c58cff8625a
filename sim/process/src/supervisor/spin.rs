//! Recognises a thread that spins without making system calls.
//!
//! If registers and memory repeat, the loop cannot end by itself. The thread is then moved to a
//! fixed state of the cycle, so the run does not depend on when it was interrupted.

use std::hash::{DefaultHasher, Hash as _, Hasher as _};

use nix::errno::Errno;

use super::written_pages::WrittenPages;
use crate::arch::counter;
use crate::arch::register_set::RegisterSet;
use crate::arch::step::{self, FLOAT_VALUES, SETTLING_STEPS, State, Stepper};
use crate::tracee::{Stop, Tracee};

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

pub(super) fn probe(tracee: &mut Tracee, steps_max: usize) -> nix::Result<Probe> {
    let stepper = &mut Stepper::new(tracee);
    for () in [(); SETTLING_STEPS] {
        if state(stepper)?.is_none() {
            return Ok(Probe::Progresses);
        }
        if let Some(stop) = step(stepper)? {
            return Ok(Probe::Stopped(stop));
        }
    }
    let mut cycle = Vec::new();
    loop {
        let Some(state) = state(stepper)?.filter(|_| cycle.len() < steps_max) else {
            return Ok(Probe::Progresses);
        };
        if cycle.first() == Some(&state) {
            break;
        }
        cycle.push(state);
        if let Some(stop) = step(stepper)? {
            return Ok(Probe::Stopped(stop));
        }
    }
    let least = (0..cycle.len()).min_by_key(|index| cycle[*index]).unwrap_or(0);
    for expected in &cycle[..least] {
        if state(stepper)? != Some(*expected) {
            return Ok(Probe::Progresses);
        }
        if let Some(stop) = step(stepper)? {
            return Ok(Probe::Stopped(stop));
        }
    }
    cycle.rotate_left(least);
    confirm(stepper, &cycle)
}

/// Goes through the cycle once more, and compares the memory that it writes.
fn confirm(stepper: &mut Stepper<'_>, cycle: &[State]) -> nix::Result<Probe> {
    let floats_before = RegisterSet::FLOATS.read(stepper.tracee.id)?;
    let (mut written, mut changes) = (WrittenPages::new(stepper.tracee.memory()), Vec::new());
    for (steps, expected) in (1..).zip(cycle) {
        if state(stepper)? != Some(*expected)
            || !written.watch(&stepper.tracee.current_registers()?)
        {
            return Ok(Probe::Progresses);
        }
        if let Some(stop) = step(stepper)? {
            return Ok(Probe::Stopped(stop));
        }
        if written.has_operand_changed() {
            changes.push(steps);
        }
    }
    let repeats = state(stepper)? == Some(cycle[0])
        && RegisterSet::FLOATS.read(stepper.tracee.id)?[FLOAT_VALUES]
            == floats_before[FLOAT_VALUES]
        && written.are_unchanged();
    let code = cycle.iter().map(|state| state[0]).collect();
    Ok(if repeats { Probe::Spins(Cycle { code, changes }) } else { Probe::Progresses })
}

/// Moves a thread along a cycle that it has just been through, so only a kill can stop it.
pub(super) fn advance(tracee: &mut Tracee, steps: usize) -> nix::Result<()> {
    let stepper = &mut Stepper::new(tracee);
    (0..steps).try_for_each(|_| step(stepper)?.map_or(Ok(()), |_| Err(Errno::ESRCH)))
}

fn step(stepper: &mut Stepper<'_>) -> nix::Result<Option<Stop>> {
    Ok(Some(stepper.step()?).filter(|stop| *stop != Stop::Signal(libc::SIGTRAP)))
}

/// Returns `None` if the next instruction must not be stepped.
fn state(Stepper { tracee, .. }: &Stepper<'_>) -> nix::Result<Option<State>> {
    Ok(step::state(&tracee.current_registers()?, tracee.memory()))
}

/// Hashes the general registers, apart from the counter's value, and the top of the stack,
/// where unoptimised code such as that of AWS-LC's entropy source keeps its counters.
pub(super) fn state_beside_counter(tracee: &Tracee) -> nix::Result<u64> {
    const RED_ZONE_BYTES: u64 = 128;
    const STACK_BYTES: usize = 1024;
    let (registers, memory) = (tracee.current_registers()?, tracee.memory());
    let top = registers.stack_pointer().wrapping_sub(RED_ZONE_BYTES);
    let mut hasher = DefaultHasher::new();
    counter::other_registers(&registers, memory).hash(&mut hasher);
    hasher.write(&memory.read_array::<u8>(top, STACK_BYTES).unwrap_or_default());
    Ok(hasher.finish())
}
