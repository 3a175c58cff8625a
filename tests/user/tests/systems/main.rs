//! Systems that nobody here wrote, unchanged, tried with what can go wrong and judged by what they promise.
//!
//! One program for all, because linking takes longer than running it.

use holdover_unchanged as _;

mod foca;
mod openraft;

/// How many runs a sweep has: more if there is time.
fn runs(runs: u64) -> u64 {
    if std::env::var_os("HOLDOVER_LONG").is_some() { 100 * runs } else { runs }
}
