//! The configuration of this crate's property tests.

use proptest::test_runner::{Config, RngSeed};

/// A fixed seed makes failures reproducible without persistence files. To explore further, set
/// `PROPTEST_RNG_SEED` or `PROPTEST_CASES`, which `proptest!` applies on top of this.
pub(crate) fn cases(cases: u32) -> Config {
    Config { cases, rng_seed: RngSeed::Fixed(0), failure_persistence: None, ..Config::default() }
}
