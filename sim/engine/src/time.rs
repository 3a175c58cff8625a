//! Timers whose deadlines the engine knows, so that idle time costs nothing.
//!
//! The same functions as in `tokio::time`, and outside of a simulation they are tokio's own
//! timers. Inside, a deadline is kept to the nanosecond; tokio's own timers are rounded up to
//! the next millisecond.
//!
//! ```
//! // use tokio::time::sleep;
//! use holdover::time::sleep;
//! # use std::time::Duration;
//! # use holdover::{random::Seed, world::{HostOptions, RunEnd, World}};
//!
//! # let mut world = World::new(Seed(1), Default::default());
//! let timers = HostOptions { plain_timers: false }; // There are none but those of this module.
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

/// As good as never, and still far from what an [`Instant`] can hold.
const FAR: Duration = Duration::from_secs(86_400 * 365 * 30);

/// Waits for a time.
///
/// ```
/// # use std::time::Duration;
/// # use holdover::{random::Seed, world::{HostOptions, RunEnd, World}};
/// use holdover::time::{Instant, sleep};
///
/// # let mut world = World::new(Seed(1), Default::default());
/// # world.client_with("worker", HostOptions { plain_timers: false }, || async {
/// let started = Instant::now();
/// for attempt in 0..3 {
///     sleep(Duration::from_secs(1 << attempt)).await; // Longer before each attempt.
/// }
/// assert_eq!(started.elapsed(), Duration::from_secs(7));
/// # });
/// # assert_eq!(world.run_until_clients_end(Duration::from_secs(600)), RunEnd::Stopped);
/// ```
pub fn sleep(duration: Duration) -> Sleep {
    let now = Instant::now();
    sleep_until(now.checked_add(duration).unwrap_or(now + FAR))
}

/// Waits until the monotonic clock of this host shows `deadline`.
///
/// ```
/// # use std::time::Duration;
/// # use holdover::{random::Seed, world::{HostOptions, RunEnd, World}};
/// use holdover::time::{Instant, sleep, sleep_until};
///
/// # let mut world = World::new(Seed(1), Default::default());
/// # world.client_with("worker", HostOptions { plain_timers: false }, || async {
/// let next_report = Instant::now() + Duration::from_secs(60);
/// sleep(Duration::from_secs(7)).await; // However long the work takes.
/// sleep_until(next_report).await;
/// assert_eq!(Instant::now(), next_report);
/// # });
/// # assert_eq!(world.run_until_clients_end(Duration::from_secs(600)), RunEnd::Stopped);
/// ```
pub fn sleep_until(deadline: Instant) -> Sleep {
    let timer = if context::is_simulated() {
        Timer::Simulated(None)
    } else {
        Timer::Tokio(Box::pin(tokio::time::sleep_until(deadline)))
    };
    Sleep { deadline, timer }
}

/// The future of [`sleep`] and [`sleep_until`].
///
/// ```
/// # use std::time::Duration;
/// # use holdover::{random::Seed, world::{HostOptions, RunEnd, World}};
/// use holdover::time::sleep;
///
/// # let mut world = World::new(Seed(1), Default::default());
/// # world.client_with("worker", HostOptions { plain_timers: false }, || async {
/// let mut closing_time = std::pin::pin!(sleep(Duration::from_secs(5)));
/// let mut served = 0;
/// loop {
///     tokio::select! {
///         biased;
///         () = &mut closing_time => break,
///         () = sleep(Duration::from_secs(2)) => served += 1,
///     }
/// }
/// assert_eq!(served, 2);
/// # });
/// # assert_eq!(world.run_until_clients_end(Duration::from_secs(600)), RunEnd::Stopped);
/// ```
#[derive(Debug)]
#[must_use = "nothing waits until this is awaited"]
pub struct Sleep {
    deadline: Instant,
    timer: Timer,
}

#[derive(Debug)]
enum Timer {
    /// Registered with the world, once it was polled.
    Simulated(Option<TimerId>),
    Tokio(Pin<Box<tokio::time::Sleep>>),
}

impl Sleep {
    /// When it ends.
    ///
    /// ```
    /// # use std::time::Duration;
    /// # use holdover::{random::Seed, world::{HostOptions, RunEnd, World}};
    /// use holdover::time::{Instant, sleep};
    ///
    /// # let mut world = World::new(Seed(1), Default::default());
    /// # world.client_with("worker", HostOptions { plain_timers: false }, || async {
    /// let closing_time = sleep(Duration::from_secs(5));
    /// sleep(Duration::from_secs(2)).await;
    /// assert_eq!(closing_time.deadline() - Instant::now(), Duration::from_secs(3));
    /// # });
    /// # assert_eq!(world.run_until_clients_end(Duration::from_secs(600)), RunEnd::Stopped);
    /// ```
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
        if waits == Some(true) { Poll::Pending } else { ready_in_turn(cx) }
    }
}

/// Ready, but not for ever without a break: a task that waits only for what has come already
/// would otherwise never give way, and nobody could tell that it makes no progress.
pub(crate) fn ready_in_turn(cx: &mut Context<'_>) -> Poll<()> {
    coop::poll_proceed(cx).map(|turn| turn.made_progress())
}

impl Drop for Sleep {
    fn drop(&mut self) {
        if let Timer::Simulated(Some(id)) = self.timer {
            context::with_current(|core, host| core.cancel_timer(host, id));
        }
    }
}

/// Gives up on a future after a time. The time runs from this call, not from the first poll.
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
/// [`Elapsed`] when the time is up first.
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

/// The time was up.
///
/// ```
/// # use std::time::Duration;
/// # use holdover::{random::Seed, world::{HostOptions, RunEnd, World}};
/// use holdover::time::timeout;
///
/// # let mut world = World::new(Seed(1), Default::default());
/// # world.client_with("worker", HostOptions { plain_timers: false }, || async {
/// async fn ask() -> std::io::Result<u32> {
///     let answer = std::future::pending(); // Nobody answers.
///     timeout(Duration::from_secs(1), answer).await?
/// }
/// assert_eq!(ask().await.unwrap_err().kind(), std::io::ErrorKind::TimedOut);
/// # });
/// # assert_eq!(world.run_until_clients_end(Duration::from_secs(600)), RunEnd::Stopped);
/// ```
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
#[error("the time was up")]
pub struct Elapsed;

/// As of tokio's own, so `?` works where a timeout is one of several errors of a connection.
impl From<Elapsed> for io::Error {
    fn from(elapsed: Elapsed) -> Self {
        Self::new(io::ErrorKind::TimedOut, elapsed)
    }
}

/// Ticks at once and then once per period. Ticks that were missed follow without a pause.
///
/// ```
/// # use std::time::Duration;
/// # use holdover::{random::Seed, world::{HostOptions, RunEnd, World}};
/// use holdover::time::{Instant, interval};
///
/// # let mut world = World::new(Seed(1), Default::default());
/// # world.client_with("worker", HostOptions { plain_timers: false }, || async {
/// let started = Instant::now();
/// let mut heartbeat = interval(Duration::from_secs(10));
/// for _ in 0..4 {
///     heartbeat.tick().await;
/// }
/// assert_eq!(started.elapsed(), Duration::from_secs(30));
/// # });
/// # assert_eq!(world.run_until_clients_end(Duration::from_secs(600)), RunEnd::Stopped);
/// ```
pub fn interval(period: Duration) -> Interval {
    Interval { next: Instant::now(), period }
}

/// See [`interval`].
///
/// ```
/// # use std::time::Duration;
/// # use holdover::{random::Seed, world::{HostOptions, RunEnd, World}};
/// use holdover::time::{Instant, interval, sleep};
///
/// # let mut world = World::new(Seed(1), Default::default());
/// # world.client_with("worker", HostOptions { plain_timers: false }, || async {
/// let started = Instant::now();
/// let mut heartbeat = interval(Duration::from_secs(10));
/// sleep(Duration::from_secs(35)).await; // Three ticks are missed, and the first.
/// for _ in 0..4 {
///     heartbeat.tick().await;
/// }
/// assert_eq!(started.elapsed(), Duration::from_secs(35));
/// # });
/// # assert_eq!(world.run_until_clients_end(Duration::from_secs(600)), RunEnd::Stopped);
/// ```
#[derive(Debug)]
pub struct Interval {
    next: Instant,
    period: Duration,
}

impl Interval {
    /// Waits for the next tick; gives the time for which it was due.
    ///
    /// ```
    /// # use std::time::Duration;
    /// # use holdover::{random::Seed, world::{HostOptions, RunEnd, World}};
    /// use holdover::time::{interval, sleep};
    ///
    /// # let mut world = World::new(Seed(1), Default::default());
    /// # world.client_with("worker", HostOptions { plain_timers: false }, || async {
    /// let mut heartbeat = interval(Duration::from_secs(10));
    /// sleep(Duration::from_secs(2)).await;
    /// let due = heartbeat.tick().await;
    /// assert_eq!(due.elapsed(), Duration::from_secs(2)); // So late is it.
    /// # });
    /// # assert_eq!(world.run_until_clients_end(Duration::from_secs(600)), RunEnd::Stopped);
    /// ```
    pub async fn tick(&mut self) -> Instant {
        let due = self.next;
        sleep_until(due).await;
        self.next = due + self.period;
        due
    }
}

/// What the wall clock of this host shows.
///
/// ```
/// # use std::time::Duration;
/// # use holdover::{random::Seed, world::{HostOptions, RunEnd, World}};
/// use holdover::time::{sleep, unix_now};
///
/// # let mut world = World::new(Seed(1), Default::default());
/// # world.client_with("worker", HostOptions { plain_timers: false }, || async {
/// let ordered = unix_now();
/// sleep(Duration::from_secs(2)).await;
/// assert_eq!(unix_now().unix_ms() - ordered.unix_ms(), 2_000);
/// # });
/// # assert_eq!(world.run_until_clients_end(Duration::from_secs(600)), RunEnd::Stopped);
/// ```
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

    #[test]
    fn a_timeout_is_an_error_of_input_and_output_as_it_is_with_tokio() {
        assert_eq!(io::Error::from(Elapsed).kind(), io::ErrorKind::TimedOut);
    }
}
