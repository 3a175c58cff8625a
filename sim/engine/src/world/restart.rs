//! Restart policies for hosts whose process exits.

use std::time::Duration;

/// The shortest delay. Without one, a process that exits at startup would stop simulated time.
const DELAY_MIN: Duration = Duration::from_millis(1);

/// Whether and when a process that has exited is restarted. Set it with
/// [`World::restart_policy`](super::World::restart_policy).
///
/// By default the delay is 100 ms, and doubles with each consecutive exit up to one second. For a
/// program in a run with a boot seed, it grows to ten seconds until faults heal. A policy does not apply
/// to faults, which specify their own downtime.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct RestartPolicy {
    after_success: bool,
    after_failure: bool,
    delay: Duration,
    delay_max: Duration,
    has_default_delay: bool,
}

impl Default for RestartPolicy {
    fn default() -> Self {
        Self::always()
    }
}

impl RestartPolicy {
    /// Restarts the process after every exit. This is the default.
    pub const fn always() -> Self {
        Self {
            after_success: true,
            after_failure: true,
            delay: Duration::from_millis(100),
            delay_max: Duration::from_secs(1),
            has_default_delay: true,
        }
    }

    /// Restarts the process unless its exit status is 0.
    pub const fn on_failure() -> Self {
        Self { after_success: false, ..Self::always() }
    }

    /// Leaves the process stopped until its machine reboots.
    pub const fn never() -> Self {
        Self { after_failure: false, ..Self::on_failure() }
    }

    /// Sets a constant delay, of at least a millisecond.
    #[must_use]
    pub fn delay(self, delay: Duration) -> Self {
        self.backoff(delay, delay)
    }

    /// Sets a delay that starts at `first` and doubles with each exit, up to `max`. It returns to
    /// `first` once a process has run for longer than `max`.
    #[must_use]
    pub fn backoff(self, first: Duration, max: Duration) -> Self {
        let delay = first.max(DELAY_MIN);
        Self { delay, delay_max: max.max(delay), has_default_delay: false, ..self }
    }

    pub(super) fn has_default_delay(&self) -> bool {
        self.has_default_delay
    }

    /// Lets the delay grow to at least `max`.
    pub(super) fn backing_off_to(self, max: Duration) -> Self {
        Self { delay_max: self.delay_max.max(max), ..self }
    }

    pub(super) fn restarts(&self, status: i32) -> bool {
        if status == 0 { self.after_success } else { self.after_failure }
    }

    pub(super) fn next_delay(&self, previous: Duration, ran_for: Duration) -> Duration {
        if ran_for > self.delay_max {
            return self.delay;
        }
        previous.saturating_mul(2).clamp(self.delay, self.delay_max)
    }
}

/// A process that ended with a nonzero status and was due to be restarted.
#[doc(hidden)]
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct FailedExit {
    pub at: Duration,
    pub ran_for: Duration,
    pub status: i32,
    /// The error that the main task of a Rust host returned.
    pub error: Option<String>,
}
