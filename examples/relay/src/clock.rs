//! The host's wall clock.

use std::time::{SystemTime, UNIX_EPOCH};

/// The Unix time.
pub(crate) fn now_ms() -> i64 {
    let elapsed = SystemTime::now().duration_since(UNIX_EPOCH).expect("the time is after 1970");
    elapsed.as_millis().try_into().expect("the time fits in 63 bits")
}
