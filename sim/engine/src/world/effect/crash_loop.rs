//! Crash loops.

use super::{Core, State};
use crate::fault::Fault;

impl Core {
    /// Starts the next phase of a crash loop, after an uptime or a downtime has ended.
    pub(super) fn continue_crash_loop(&mut self, fault: Fault, was_up: bool) {
        let Fault::CrashLoop { host, times, down_us, up_us } = fault else { return };
        if was_up {
            // Data written before the crash must leave first.
            self.flush();
            self.crash(self.host_of(&host));
            let fault = Fault::CrashLoop { host, times, down_us, up_us };
            self.activate_for(fault, State::Plain, down_us);
        } else if times > 1 {
            let fault = Fault::CrashLoop { host, times: times - 1, down_us, up_us };
            self.activate_for(fault, State::BetweenCrashes, up_us);
        }
    }
}
