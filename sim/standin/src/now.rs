//! The time, which a stand-in is told because it has no clock.

use std::time::Duration;

#[derive(Clone, Copy)]
#[doc(hidden)]
pub struct Now {
    pub since_start: Duration,
    pub unix_s: i64,
}
