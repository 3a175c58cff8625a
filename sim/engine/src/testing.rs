//! Support for unit tests.

use std::io;
use std::time::Duration;

use crate::random::Seed;
use crate::world::{HostOptions, RunEnd, World, WorldConfig};

/// Runs `test` as the only host, named `host`, and asserts that it completes successfully.
pub(crate) fn simulate<F: Future<Output = io::Result<()>> + 'static>(test: fn() -> F) {
    let mut world = World::new(Seed(1), WorldConfig::default());
    let options = HostOptions { plain_timers: false };
    world.client_with("host", options, move || async move { test().await.unwrap() });
    assert_eq!(world.run_until_clients_end(Duration::from_secs(3_600)), RunEnd::Stopped);
}
