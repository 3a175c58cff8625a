//! A sweep's memory does not grow with its number of runs.
//!
//! A separate binary, because peak memory is measured per process. `HOLDOVER_SEEDS` runs more seeds.

use holdover_harness::sweep::parse_seeds;
use holdover_model::design::Design;
use holdover_reference::sweep as sweep_of;

/// This process's peak resident memory, if the system reports it.
fn peak_kib() -> Option<u64> {
    let status = std::fs::read_to_string("/proc/self/status").ok()?;
    let line = status.lines().find(|line| line.starts_with("VmHWM:"))?;
    line.split_whitespace().nth(1)?.parse().ok()
}

#[test]
fn memory_stays_small_and_does_not_grow() {
    let text = std::env::var("HOLDOVER_SEEDS").unwrap_or_else(|_| "900".into());
    let seeds = parse_seeds("HOLDOVER_SEEDS", &text).unwrap();
    let design = Design::named("push-before-ready").unwrap();
    let sweep = |seeds| assert!(sweep_of(design.clone()).seeds(seeds).jobs(2).run().holds());
    let warm = seeds.start..seeds.start + (seeds.end - seeds.start) / 3;
    sweep(warm.clone());
    let Some(before_kib) = peak_kib() else { return };
    sweep(warm.end..seeds.end);
    let after_kib = peak_kib().unwrap();
    assert!(after_kib < 64 << 10, "two runs at once took {after_kib} KiB");
    // The kernel counts in batches, so the peak can appear to shrink.
    let grown_kib = after_kib.saturating_sub(before_kib);
    assert!(grown_kib < 2 << 10, "{grown_kib} KiB more after {} seeds", seeds.end);
}
