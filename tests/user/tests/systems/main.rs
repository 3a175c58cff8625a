//! Unmodified third-party systems, checked against their guarantees under faults.
//!
//! The tests share one binary, because linking takes longer than running them.

use holdover_unchanged as _;

mod foca;
mod openraft;

/// Scales a run count up if `HOLDOVER_LONG` is set.
fn runs(runs: u64) -> u64 {
    if std::env::var_os("HOLDOVER_LONG").is_some() { 100 * runs } else { runs }
}
