//! Timers that let the engine skip idle time.
//!
//! These mirror `tokio::time` and delegate to it outside a simulation. Inside one, deadlines are
//! exact to the nanosecond, whereas tokio rounds up to the next millisecond.
//!
//! ```
//! // use tokio::time::sleep;
//! use holdover::time::sleep;
//! # use std::time::Duration;
//! # use holdover::{random::Seed, world::{HostOptions, RunEnd, World}};
//!
//! # let mut world = World::new(Seed(1), Default::default());
//! let timers = HostOptions { plain_timers: false }; // No tokio timers.
//! world.client_with("worker", timers, || sleep(Duration::from_secs(86_400)));
//! assert_eq!(world.run_until_clients_end(Duration::MAX), RunEnd::Stopped);
//! assert!(world.steps() < 10); // For a whole day.
//! ```

use std::future::{Future, IntoFuture};
use std::io;
use std::pin::Pin;
use std::task::{Context, Poll};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use holdover_events::lease::Timestamp;
use tokio::task::coop;
pub use tokio::time::Instant;

use crate::world::{TimerId, context};

/// Effectively never, but well within the range of [`Instant`].
const FAR: Duration = Duration::from_hours(30 * 365 * 24);

/// Waits until `duration` has elapsed.
pub fn sleep(duration: Duration) -> Sleep {
    let now = Instant::now();
    sleep_until(now.checked_add(duration).unwrap_or(now + FAR))
}

/// Waits until this host's monotonic clock reaches `deadline`.
pub fn sleep_until(deadline: Instant) -> Sleep {
    let timer = if context::is_simulated() {
        Timer::Simulated(None)
    } else {
        Timer::Tokio(Box::pin(tokio::time::sleep_until(deadline)))
    };
    Sleep { deadline, timer }
}

/// The future of [`sleep`] and [`sleep_until`].
#[derive(Debug)]
#[must_use = "nothing waits until this is awaited"]
pub struct Sleep {
    deadline: Instant,
    timer: Timer,
}

#[derive(Debug)]
enum Timer {
    /// Registered with the world on the first poll.
    Simulated(Option<TimerId>),
    Tokio(Pin<Box<tokio::time::Sleep>>),
}

impl Sleep {
    /// Returns the instant at which the future completes.
    pub fn deadline(&self) -> Instant {
        self.deadline
    }
}

impl Future for Sleep {
    type Output = ();

    fn poll(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<()> {
        let deadline = self.deadline;
        let waits = match &mut self.timer {
            Timer::Tokio(sleep) => return sleep.as_mut().poll(cx),
            Timer::Simulated(Some(id)) => {
                context::with_current(|core, host| core.keep_timer(host, *id, cx.waker()))
            }
            Timer::Simulated(id) => context::with_current(|core, host| {
                *id = core.register_timer(host, deadline, cx.waker());
                id.is_some()
            }),
        };
        if waits == Some(true) { Poll::Pending } else { ready_cooperatively(cx) }
    }
}

/// Ready, subject to tokio's cooperative budget. Otherwise a task that only awaits ready futures
/// would never yield, and the engine could not detect the livelock.
pub(crate) fn ready_cooperatively(cx: &mut Context<'_>) -> Poll<()> {
    coop::poll_proceed(cx).map(|turn| turn.made_progress())
}

impl Drop for Sleep {
    fn drop(&mut self) {
        if let Timer::Simulated(Some(id)) = self.timer {
            context::with_current(|core, host| core.cancel_timer(host, id));
        }
    }
}

/// Requires `future` to complete within `duration`, counted from this call.
///
/// ```
/// # use std::time::Duration;
/// # use holdover::{random::Seed, world::{HostOptions, RunEnd, World}};
/// use holdover::time::{Elapsed, sleep, timeout};
///
/// # let mut world = World::new(Seed(1), Default::default());
/// # world.client_with("worker", HostOptions { plain_timers: false }, || async {
/// let work = || async {
///     sleep(Duration::from_secs(2)).await;
///     "done"
/// };
/// assert_eq!(timeout(Duration::from_secs(1), work()).await, Err(Elapsed));
/// assert_eq!(timeout(Duration::from_secs(3), work()).await, Ok("done"));
/// # });
/// # assert_eq!(world.run_until_clients_end(Duration::from_secs(600)), RunEnd::Stopped);
/// ```
///
/// # Errors
///
/// Returns [`Elapsed`] if the deadline passes first.
pub fn timeout<F: IntoFuture>(
    duration: Duration,
    future: F,
) -> impl Future<Output = Result<F::Output, Elapsed>> {
    let limit = sleep(duration);
    let future = future.into_future();
    async move {
        tokio::select! {
            biased;
            output = future => Ok(output),
            () = limit => Err(Elapsed),
        }
    }
}

/// The error returned by [`timeout`].
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
#[error("deadline has elapsed")]
pub struct Elapsed;

/// Converts to [`io::ErrorKind::TimedOut`], as tokio's error does.
impl From<Elapsed> for io::Error {
    fn from(elapsed: Elapsed) -> Self {
        Self::new(io::ErrorKind::TimedOut, elapsed)
    }
}

/// Ticks immediately and then once per `period`. Missed ticks fire in a burst.
pub fn interval(period: Duration) -> Interval {
    Interval { next: Instant::now(), period }
}

/// See [`interval`].
#[derive(Debug)]
pub struct Interval {
    next: Instant,
    period: Duration,
}

impl Interval {
    /// Waits for the next tick and returns the instant for which it was scheduled.
    pub async fn tick(&mut self) -> Instant {
        let due = self.next;
        sleep_until(due).await;
        self.next = due + self.period;
        due
    }
}

/// Returns this host's wall-clock time.
pub fn unix_now() -> Timestamp {
    context::with_current(|core, host| core.wall_clock(host)).unwrap_or_else(|| {
        let since_epoch = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
        let unix_ns = u64::try_from(since_epoch.as_nanos()).unwrap_or(u64::MAX);
        Timestamp { unix_ns }
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::simulate;

    const SECOND: Duration = Duration::from_secs(1);

    #[test]
    fn a_sleep_keeps_its_deadline_across_polls() {
        simulate(|| async {
            let (start, wall) = (Instant::now(), unix_now());
            let mut long = sleep(5 * SECOND);
            assert_eq!(timeout(2 * SECOND, &mut long).await, Err(Elapsed));
            assert_eq!(long.deadline() - Instant::now(), 3 * SECOND);
            long.await;
            assert_eq!(start.elapsed(), 5 * SECOND);
            assert_eq!(unix_now().unix_ms() - wall.unix_ms(), 5_000);
            Ok(())
        });
    }

    #[test]
    fn missed_ticks_fire_in_a_burst() {
        simulate(|| async {
            let start = Instant::now();
            let mut ticks = interval(10 * SECOND);
            sleep(15 * SECOND).await;
            for (due, fired) in [(0, 15), (10, 15), (20, 20)] {
                assert_eq!(ticks.tick().await - start, due * SECOND);
                assert_eq!(start.elapsed(), fired * SECOND);
            }
            Ok(())
        });
    }

    #[test]
    fn elapsed_converts_to_a_timed_out_io_error() {
        assert_eq!(io::Error::from(Elapsed).kind(), io::ErrorKind::TimedOut);
    }
}
