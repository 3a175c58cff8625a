//! Alignment of the starts of programs to a grid in world time, so that runs can share boot images.
//!
//! A real program takes time to boot and a simulated one takes none, so a short delay is realistic. The
//! step of the grid grows with the downtime, which keeps a quick restart quick. Each step is a multiple
//! of the smaller ones.

use std::time::Duration;

use super::engine::{Core, ScheduledEvent};
use super::host::Host;
use super::{RestartPolicy, World, nanoseconds};

const STEP_MIN_NS: u64 = 125_000_000;
const STEP_MAX_NS: u64 = 32 * STEP_MIN_NS;

/// The least step of a first start.
const FIRST_STEP_NS: u64 = 2 * STEP_MIN_NS;

/// The longest delay of a default restart policy, and the uptime that resets it, as in Docker.
const BACKOFF_MAX: Duration = Duration::from_secs(10);

impl World {
    /// Delays each start of a program to the next point of a grid, and lets default restart policies
    /// back off until faults heal. `delay_max` limits each of these, down to the grid's smallest step.
    #[doc(hidden)]
    pub fn align_starts(&mut self, delay_max: Duration) {
        self.core.borrow_mut().guest_settings.start_delay_max = Some(delay_max);
    }

    /// Whether a program that was down when faults healed still waits for its backoff or the grid.
    #[doc(hidden)]
    pub fn has_delayed_starts(&self) -> bool {
        let core = self.core.borrow();
        let is_delayed = |host: &Host| {
            let lifecycle = &host.lifecycle;
            let backs_off = lifecycle.restart_ns.is_some()
                && lifecycle.policy.is_none_or(|policy| policy.has_default_delay());
            lifecycle.is_program
                && !lifecycle.has_guest_process
                && Some(lifecycle.stopped_ns) <= core.faults.healed_ns
                && (host.ready || lifecycle.start_ns.is_some() || backs_off)
        };
        core.guest_settings.start_delay_max.is_some() && core.hosts.iter().any(is_delayed)
    }
}

impl Core {
    /// Whether a guest may run now. Otherwise its start is scheduled.
    pub(super) fn is_start_due(&mut self, host: usize) -> bool {
        let Some(delay_max) = self.guest_settings.start_delay_max else { return true };
        let Host { lifecycle, boots, .. } = &mut self.hosts[host];
        if lifecycle.has_guest_process || !lifecycle.is_program {
            return true;
        }
        let now_ns = self.now_ns;
        if lifecycle.start_ns.is_none_or(|start_ns| start_ns < now_ns) {
            let (wanted_ns, earliest_ns) = if *boots == 0 {
                ((now_ns / 4).max(FIRST_STEP_NS), now_ns)
            } else {
                let is_explicit = lifecycle.policy.is_some_and(|one| !one.has_default_delay());
                let wanted_ns = if is_explicit { 0 } else { (now_ns - lifecycle.stopped_ns) / 2 };
                // Two starts at one time would draw the same random values.
                (wanted_ns, now_ns.max(lifecycle.started_ns + 1))
            };
            let step_ns = step_ns(wanted_ns, nanoseconds(delay_max));
            let start_ns = earliest_ns.checked_next_multiple_of(step_ns).unwrap_or(u64::MAX);
            lifecycle.start_ns = Some(start_ns);
            if start_ns > now_ns {
                self.queue.push(start_ns, ScheduledEvent::Start { host });
            }
        }
        lifecycle.start_ns.take_if(|start_ns| *start_ns == now_ns).is_some()
    }

    /// Starts a program that still waits for this time. A throttle has already delayed it.
    pub(super) fn start_aligned(&mut self, host: usize) {
        if self.hosts[host].lifecycle.start_ns == Some(self.now_ns) {
            self.mark_ready_unthrottled(host);
            // A frozen host is aligned again when it thaws.
            let state = &mut self.hosts[host];
            state.lifecycle.start_ns = state.lifecycle.start_ns.filter(|_| state.ready);
        }
    }

    /// The policy for a host's next delay. Backoff ends with the faults, so it never slows a recovery.
    pub(super) fn with_backoff(&self, host: usize, policy: RestartPolicy) -> RestartPolicy {
        let backs_off = self.hosts[host].lifecycle.is_program
            && policy.has_default_delay()
            && self.faults.healed_ns.is_none();
        let delay_max = self.guest_settings.start_delay_max.filter(|_| backs_off);
        delay_max.map_or(policy, |max| policy.backing_off_to(max.min(BACKOFF_MAX)))
    }
}

/// The smallest step that reaches `wanted_ns`, or else the largest within `limit_ns`.
fn step_ns(wanted_ns: u64, limit_ns: u64) -> u64 {
    let mut step_ns = STEP_MIN_NS;
    while step_ns < wanted_ns && 2 * step_ns <= limit_ns.min(STEP_MAX_NS) {
        step_ns *= 2;
    }
    step_ns
}
