//! The kernel's state of one thread.

use nix::errno::Errno;
use seccompiler::BpfProgram;

use super::batch::Batch;
use super::obstacle::Obstacle;
use crate::arch::Registers;
use crate::arch::image::REGISTER_SETS;
use crate::machine::task::{State, Thread};
use crate::tracee::{Stop, Tracee};

const THREAD_NAME_BYTES: usize = 16;

/// The place at which a stopped thread continues.
#[derive(Clone, Copy)]
pub(super) struct Position {
    registers: Registers,
    /// Whether the thread is stopped by the seccomp filter, before its call.
    is_at_call: bool,
    signal_mask: u64,
}

impl Position {
    /// Blocks the thread's signals until [`resume`](Self::resume), so that it can run batches.
    /// `is_at_call` says that the supervisor has not answered its call yet.
    fn suspend(tracee: &mut Tracee, mut is_at_call: bool) -> nix::Result<Self> {
        if matches!(tracee.stop, Stop::Spawned { .. }) {
            // The child exists, but the call has not returned.
            tracee.advance_to_boundary()?;
        }
        let registers = if is_at_call { tracee.registers } else { tracee.current_registers()? };
        // The call may have been left to the real kernel.
        is_at_call |= tracee.stop == Stop::Trap && registers.number() >= 0;
        Ok(Self { registers, is_at_call, signal_mask: tracee.swap_signal_mask(u64::MAX) })
    }

    fn resume(&self, tracee: &mut Tracee) -> nix::Result<()> {
        tracee.registers = self.registers;
        if self.is_at_call {
            tracee.repeat_call()?;
        } else {
            tracee.finish(Ok(self.registers.result()))?;
        }
        tracee.swap_signal_mask(self.signal_mask);
        Ok(())
    }

    /// Lets `work` run batches in a stopped thread, and then returns the thread to its place.
    pub(super) fn interject<T>(
        thread: &mut Thread,
        work: impl FnOnce(&mut Tracee, Self) -> Result<T, Obstacle>,
    ) -> Result<T, Obstacle> {
        let position = Self::suspend(&mut thread.tracee, thread.state == State::Parked)?;
        let result = work(&mut thread.tracee, position);
        position.resume(&mut thread.tracee)?;
        result
    }
}

/// Adds a seccomp filter to the process of a stopped thread.
pub(crate) fn add_filter(thread: &mut Thread, program: &BpfProgram) -> Result<(), Obstacle> {
    Position::interject(thread, |tracee, _| Batch::adding_filter(program).run(tracee).map(drop))
}

/// Forks a parked thread's process as a child of its parent. In the copy, the call returns 0.
pub(crate) fn fork_sibling(thread: &mut Thread) -> Result<Tracee, Obstacle> {
    Position::interject(thread, |tracee, position| {
        let (mut child, _) = Batch::spawn(tracee, libc::CLONE_PARENT | libc::SIGCHLD)?;
        child.registers = position.registers;
        child.finish(Ok(0))?;
        child.swap_signal_mask(position.signal_mask);
        Ok(child)
    })
}

pub(super) struct ThreadImage {
    pub(super) visible_id: i32,
    position: Position,
    /// The contents of [`REGISTER_SETS`].
    register_sets: Vec<Vec<u8>>,
    /// The calls that set the thread's attributes.
    setup: Batch,
}

impl ThreadImage {
    pub(super) fn capture(thread: &mut Thread) -> Result<Self, Obstacle> {
        let (tracee, visible_id) = (&thread.tracee, thread.visible_id);
        let register_sets =
            REGISTER_SETS.iter().map(|set| set.read(tracee.id)).collect::<Result<_, _>>()?;
        let (mut robust_list, mut robust_bytes) = (0_u64, 0_u64);
        // SAFETY: both pointers are valid for writes.
        Errno::result(unsafe {
            let id = tracee.id.as_raw();
            libc::syscall(
                libc::SYS_get_robust_list,
                id,
                &raw mut robust_list,
                &raw mut robust_bytes,
            )
        })?;

        let mut queries = Batch::default();
        queries.push_with(libc::SYS_sigaltstack, &[], 1, &[0; size_of::<libc::stack_t>()]);
        queries.push_with(libc::SYS_prctl, &[libc::PR_GET_NAME as u64], 1, &[0; THREAD_NAME_BYTES]);
        queries.push_with(libc::SYS_prctl, &[libc::PR_GET_TID_ADDRESS as u64], 1, &[0; 8]);
        queries.push_with(libc::SYS_prctl, &[libc::PR_GET_PDEATHSIG as u64], 1, &[0; 4]);
        let (position, responses) =
            Position::interject(thread, |tracee, position| Ok((position, queries.run(tracee)?)))?;
        let [stack, name, exit_futex, death_signal] = &responses[..] else {
            unreachable!("there are four")
        };

        let mut setup = Batch::default();
        setup.push_with(libc::SYS_sigaltstack, &[], 0, &stack.buffer);
        setup.push_with(libc::SYS_prctl, &[libc::PR_SET_NAME as u64], 1, &name.buffer);
        let exit_futex = exit_futex.buffer.first_chunk().expect("the buffer holds an address");
        setup.push(libc::SYS_set_tid_address, &[u64::from_ne_bytes(*exit_futex)]);
        setup.push(libc::SYS_set_robust_list, &[robust_list, robust_bytes]);
        let signal = death_signal.buffer.first_chunk().expect("the buffer holds a signal");
        setup.push(
            libc::SYS_prctl,
            &[libc::PR_SET_PDEATHSIG as u64, u32::from_ne_bytes(*signal).into()],
        );
        Ok(Self { visible_id, position, register_sets, setup })
    }

    /// Turns a thread whose signals are blocked into this one.
    pub(super) fn restore(&self, tracee: &mut Tracee) -> Result<(), Obstacle> {
        self.setup.run(tracee)?;
        for (set, bytes) in REGISTER_SETS.iter().zip(&self.register_sets) {
            set.write(tracee.id, bytes)?;
        }
        Ok(self.position.resume(tracee)?)
    }
}
