//! Freezing an in-process host at the very line that emits an event.
//!
//! Its task cannot stop before its next `await`. If it started a timeout on the way, that would have expired at the
//! thaw, and cancel a request that a real process sends. So the rest of the poll sees the time of the thaw, as it
//! does after a blocking sleep.

use super::{Cause, Core, ScheduledEvent};
use crate::fault::FOR_EVER_US;
use crate::world::{context, interposer};

impl Core {
    /// Advances the clocks of a host that has just been frozen, if the fault has a
    /// [blocking](crate::fault::Trigger::blocking) trigger.
    pub(super) fn block_until_thaw(&mut self, host: usize, for_us: u64, cause: Cause) {
        let Cause::Plan(index) = cause else { return };
        let is_in_poll = self.scheduler.running() == Some(host) && !self.hosts[host].is_guest;
        // Without the interposer, tokio does not read the host's clocks.
        if !(is_in_poll && interposer::is_active() && self.plans.planned[index].trigger.blocks()) {
            return;
        }
        let heal_ns = self.queue.earliest_ns(|event| matches!(event, ScheduledEvent::Heal));
        let end_ns = (for_us != FOR_EVER_US)
            .then(|| self.now_ns.saturating_add(for_us.saturating_mul(1_000)));
        let Some(thaw_ns) = heal_ns.into_iter().chain(end_ns).min() else { return };
        let thaw_ns = thaw_ns.max(self.local_ns(host));
        // An earlier heal must not resume a host whose clocks are ahead.
        self.hosts[host].slow_call_ends_ns = thaw_ns;
        self.block_process_until(host, thaw_ns);
        context::invalidate_cached_uptime();
    }
}
