//! Whether a termination would differ from a kill.

use super::Supervisor;
use crate::tracee::{Status, signal_bit};

/// After this many turns in a row, a process is taken to keep its handler. A look at `/proc` is a large
/// part of an idle server's turn, and a wrong guess only costs the run of a redundant fault.
const HANDLED_TURNS_MAX: u32 = 32;

impl Supervisor {
    /// Whether `signal` would end the whole program now, without running any of its code.
    pub(crate) fn stops_at_once(&mut self, signal: i32) -> bool {
        let processes = &self.machine.tasks.processes;
        // During a start-up that an image replays, the process does not have its handlers yet.
        let is_plain = self.startup.is_none() && !self.is_closure && processes.len() == 1;
        let is_fatal = [libc::SIGTERM, libc::SIGINT, libc::SIGHUP].contains(&signal);
        processes.get(&self.main).filter(|_| is_plain && is_fatal).is_some_and(|main| {
            let handled_turns = self.handled_turns.entry(self.main).or_default();
            if *handled_turns == HANDLED_TURNS_MAX {
                return false;
            }
            let status = Status::of(main.id);
            // A blocked signal may be read by `sigwait` or a `signalfd`. An unreadable status has no id.
            let stops = status.visible_id() > 1
                && status.defaults() & !status.blocked() & signal_bit(signal) != 0;
            *handled_turns = if stops { 0 } else { *handled_turns + 1 };
            stops
        })
    }
}
