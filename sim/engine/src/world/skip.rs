//! Skipping time: all clocks advance together, and no host runs meanwhile.
//!
//! After a skip, the run is that much older. After a fast-forward only the hosts' clocks are, so the times of a plan's
//! faults and the limits of its run need not allow for it.

use std::time::Duration;

use super::engine::ScheduledEvent;
use super::sight::Sight;
use super::{RunEnd, World, nanoseconds};

/// A busy program yields to the world more often than this.
const BUSY_NS: u64 = 500_000;

/// A restart that is due this soon is part of what the hosts are doing now.
const RESTART_NS: u64 = 1_000_000_000;

/// Shown to watchers, without a host, before time is skipped.
#[derive(Debug)]
#[doc(hidden)]
pub struct Skip;

/// Shown to watchers for each host whose clocks [fast-forward](World::fast_forward) by this time.
#[derive(Debug)]
#[doc(hidden)]
pub struct FastForwarded(pub Duration);

impl World {
    /// Moves the clocks of all hosts forward, also of those that are added later. Each host's overdue timers fire after
    /// its `lag`, and a periodic one fires once.
    #[doc(hidden)]
    pub fn fast_forward(&mut self, by: Duration, lag: impl Fn(&str) -> Duration) {
        let core = &mut *self.core.borrow_mut();
        let (now_ns, by_ns) = (core.now_ns, nanoseconds(by));
        core.fast_forwarded_ns += by_ns;
        core.guest_settings.skipped_to_ns = Some(now_ns);
        for (index, host) in core.hosts.iter_mut().enumerate() {
            let what = &FastForwarded(by);
            core.observers.see(&Sight::Shown { at_ns: now_ns, host: &host.name, what });
            host.clock.fast_forward(now_ns, by_ns);
            if host.timers.scheduled_ns.is_some() {
                let due_ns = now_ns + nanoseconds(lag(&host.name));
                host.timers.scheduled_ns = Some(due_ns);
                core.queue.push(due_ns, ScheduledEvent::Timers { host: index });
            }
        }
    }

    /// Advances to `to` since the start. A periodic timer fires once, however many periods have passed.
    /// Each host's overdue timers fire after its `lag`.
    #[doc(hidden)]
    pub fn skip_to(&mut self, to: Duration, lag: impl Fn(&str) -> Duration) -> RunEnd {
        {
            let core = &mut *self.core.borrow_mut();
            let to_ns = nanoseconds(to).max(core.now_ns);
            core.observers.see(&Sight::Shown { at_ns: core.now_ns, host: "", what: &Skip });
            core.guest_settings.skipped_to_ns = Some(to_ns);
            for (at_ns, event) in core.queue.take(|_| true) {
                let mut due_ns = at_ns.max(to_ns);
                // A host recognises these events by their time.
                let expected_ns = match event {
                    ScheduledEvent::Timers { host } => {
                        due_ns = due_ns.max(to_ns + nanoseconds(lag(&core.hosts[host].name)));
                        &mut core.hosts[host].timers.scheduled_ns
                    }
                    ScheduledEvent::Supervise { host } => {
                        &mut core.hosts[host].lifecycle.restart_ns
                    }
                    ScheduledEvent::Start { host } => &mut core.hosts[host].lifecycle.start_ns,
                    _ => &mut None,
                };
                if *expected_ns == Some(at_ns) {
                    *expected_ns = Some(due_ns);
                }
                core.queue.push(due_ns, event);
            }
        }
        self.wait_for(to.saturating_sub(self.now()))
    }

    /// Whether every host waits, no packet is in flight and no process is about to start.
    #[doc(hidden)]
    pub fn is_at_rest(&self) -> bool {
        let core = self.core.borrow();
        let is_within = |at_ns: Option<u64>, within_ns| {
            at_ns.is_some_and(|at_ns| at_ns.saturating_sub(core.now_ns) <= within_ns)
        };
        !core.queue.iter().any(|event| match *event {
            ScheduledEvent::Arrival { .. } | ScheduledEvent::Start { .. } => true,
            ScheduledEvent::Timers { host } => {
                is_within(core.hosts[host].timers.scheduled_ns, BUSY_NS)
            }
            ScheduledEvent::Supervise { host } => {
                is_within(core.hosts[host].lifecycle.restart_ns, RESTART_NS)
            }
            _ => false,
        })
    }
}
