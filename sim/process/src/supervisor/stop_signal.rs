//! Whether a termination would differ from a kill.

use super::Supervisor;
use crate::tracee::{Status, signal_bit};

impl Supervisor {
    /// Whether `signal` would end the whole program now, without running any of its code.
    pub(crate) fn stops_at_once(&self, signal: i32) -> bool {
        let processes = &self.machine.tasks.processes;
        // During a start-up that an image replays, the process does not have its handlers yet.
        let is_plain = self.startup.is_none() && !self.is_closure && processes.len() == 1;
        let is_fatal = [libc::SIGTERM, libc::SIGINT, libc::SIGHUP].contains(&signal);
        processes.get(&self.main).filter(|_| is_plain && is_fatal).is_some_and(|main| {
            let status = Status::of(main.id);
            // A blocked signal may be read by `sigwait` or a `signalfd`. An unreadable status has no id.
            status.visible_id() > 1
                && status.defaults() & !status.blocked() & signal_bit(signal) != 0
        })
    }
}
