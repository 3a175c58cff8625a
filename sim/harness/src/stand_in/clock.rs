//! The time as a stand-in sees it.

use holdover_standin::Now;

use crate::time::unix_now;
use crate::world;

pub(super) fn now() -> Now {
    let since_start = world::since_start().unwrap_or_default();
    let unix_s = (unix_now().unix_ns / 1_000_000_000).try_into().unwrap_or_default();
    Now { since_start, unix_s }
}
