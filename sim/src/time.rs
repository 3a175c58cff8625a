//! A replacement for `tokio::time`, whose timers let the engine skip idle time.
//!
//! See [`holdover_engine::time`](mod@holdover_engine::time) for an introduction.

#[doc(inline)]
pub use holdover_engine::time::{
    Elapsed, Instant, Interval, Sleep, interval, sleep, sleep_until, timeout, unix_now,
};
