//! CPU throttling: delaying a runnable host.

use super::{Core, ScheduledEvent};
use crate::random::between;
use crate::world::link::remove_one;

impl Core {
    pub(in crate::world) fn throttle(&mut self, host: usize, by_us: u64) {
        self.hosts[host].throttle.by_us.push(by_us);
    }

    pub(in crate::world) fn end_throttle(&mut self, host: usize, by_us: u64) {
        let throttle = &mut self.hosts[host].throttle;
        remove_one(&mut throttle.by_us, &by_us);
        if throttle.by_us.is_empty() && throttle.turn_ns.take().is_some() {
            self.mark_ready(host);
        }
    }

    /// Whether a runnable host is throttled. If so, its next turn is scheduled.
    pub(in crate::world) fn waits_for_turn(&mut self, host: usize) -> bool {
        let throttle = &mut self.hosts[host].throttle;
        if throttle.by_us.is_empty() {
            return false;
        }
        if throttle.turn_ns.is_none() {
            let seed = self.seed;
            let random =
                throttle.random.get_or_insert_with(|| seed.stream(&format!("turns of {host}")));
            let waits = throttle.by_us.iter().map(|by_us| between(random, 1, (*by_us).max(1)));
            let waits_ns = waits.fold(0_u64, u64::saturating_add).saturating_mul(1_000);
            let turn_ns = self.now_ns.saturating_add(waits_ns);
            throttle.turn_ns = Some(turn_ns);
            self.queue.push(turn_ns, ScheduledEvent::Turn { host });
        }
        true
    }

    /// Runs a throttled host, if its turn is still due at this time.
    pub(in crate::world) fn take_turn(&mut self, host: usize) {
        let throttle = &mut self.hosts[host].throttle;
        if throttle.turn_ns.take_if(|turn_ns| *turn_ns == self.now_ns).is_some() {
            self.mark_ready_unthrottled(host);
        }
    }
}
