//! Limits the time that an interrupted command waits for its store.

use std::cell::Cell;
use std::pin::pin;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::{Duration, Instant};

/// The total for all requests, so that an interrupted sweep ends within five seconds.
const WAIT_MAX: Duration = Duration::from_secs(2);

const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// Tells a store on another thread that the sweep was interrupted.
#[derive(Clone, Default)]
pub(crate) struct Interrupt(Arc<OnceLock<Arc<AtomicBool>>>);

impl Interrupt {
    /// Follows a sweep's stop flag. Only the first call has an effect.
    pub(crate) fn follow(&self, flag: &Arc<AtomicBool>) {
        self.0.get_or_init(|| Arc::clone(flag));
    }

    pub(super) fn raise(&self) {
        self.0.get_or_init(Arc::default).store(true, Ordering::Relaxed);
    }

    fn is_raised(&self) -> bool {
        self.0.get().is_some_and(|flag| flag.load(Ordering::Relaxed))
    }
}

/// The time spent on requests since an interrupt.
#[derive(Default)]
pub(super) struct Patience {
    pub(super) interrupt: Interrupt,
    waited: Cell<Duration>,
}

impl Patience {
    /// Abandons the request once the time is used up. Without an interrupt, there is no limit.
    pub(super) async fn wait_for<T>(&self, request: impl Future<Output = T>) -> Result<T, String> {
        let mut request = pin!(request);
        while self.waited.get() < WAIT_MAX {
            let began = Instant::now();
            let response = tokio::time::timeout(POLL_INTERVAL, &mut request).await;
            if self.interrupt.is_raised() {
                self.waited.set(self.waited.get() + began.elapsed());
            }
            if let Ok(response) = response {
                return Ok(response);
            }
        }
        Err(format!("no response within {WAIT_MAX:?} of the interrupt"))
    }
}
