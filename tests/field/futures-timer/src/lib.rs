//! Replaces `futures-timer` with tokio's per-host timers. The original has one global timer thread,
//! which would belong to the first world and never wake tasks in later ones.

use std::future::Future;
use std::pin::Pin;
use std::task::{Context, Poll};
use std::time::Duration;

/// A future that completes after a duration.
#[derive(Debug)]
pub struct Delay(Pin<Box<tokio::time::Sleep>>);

impl Delay {
    /// Creates a timer that completes after `duration`.
    pub fn new(duration: Duration) -> Self {
        Self(Box::pin(tokio::time::sleep(duration)))
    }

    /// Moves the deadline to `duration` from now.
    pub fn reset(&mut self, duration: Duration) {
        self.0.as_mut().reset(tokio::time::Instant::now() + duration);
    }
}

impl Future for Delay {
    type Output = ();

    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<()> {
        self.0.as_mut().poll(context)
    }
}
