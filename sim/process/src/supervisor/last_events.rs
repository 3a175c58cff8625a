//! The events that an isolated host emits directly after a sync at which a fault ended it.
//!
//! The engine records them if the synced data survives, as it does for in-process hosts.

use holdover_engine::world::guest::Kernel;

use super::Supervisor;
use super::watchdog::Halt;
use crate::isolated::channel::SYS_REQUEST;
use crate::machine::task::Thread;
use crate::syscall::{self, Step};
use crate::tracee::Stop;

/// Ends a loop that does nothing but emit.
const CALLS_MAX: usize = 1000;

impl Supervisor {
    /// Runs the thread until it does anything but emit events or log them.
    pub(super) fn collect_last_events(
        &mut self,
        kernel: &Kernel,
        thread: &mut Thread,
    ) -> nix::Result<()> {
        let limits = self.machine.limits;
        for _ in 0..CALLS_MAX {
            let Halt::Stopped(Stop::Trap) = self.resume(kernel, thread, 0)? else { break };
            let tracee = &mut thread.tracee;
            let result = match (tracee.number(), tracee.arguments()) {
                (libc::SYS_write, [1 | 2, _, length, ..]) => length,
                (SYS_REQUEST, _) => match syscall::respond(kernel, tracee, limits) {
                    Ok(Step::Return(length)) => length,
                    _ => break,
                },
                _ => break,
            };
            tracee.finish(Ok(result))?;
        }
        Ok(())
    }
}
