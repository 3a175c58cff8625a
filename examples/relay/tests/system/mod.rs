//! The system under test: its hosts, its clients and its guarantee.

use holdover::prelude::*;
use holdover_unchanged as _; // Simulates sockets, files, clocks and threads.
use relay::{Config, adapter, agent, authority, destination, worker};

/// Every host in the test's process, each with its own simulated disk.
pub(crate) fn relay(config: Config) -> SystemBuilder {
    let system = holdover::system("relay", move |world| {
        world.try_host("adapter", move || adapter::run(config, "/state.db"));
        world.try_host("authority", move || authority::run(config, "/state.db"));
        world.try_host("destination", move || destination::run(config, "/state.db"));
        for name in ["worker-1", "worker-2"] {
            world.try_host(name, move || worker::run(config, name));
        }
        world.client("router", move || agent::router(config));
        world.client("biller", move || agent::biller(config));
    });
    // The destination admits a lease until it has a successor, even after it has ended.
    let guarantee = Guarantee { expiry: false, revocation: false, ..Guarantee::default() };
    if config.receipts { system.rule(move || Invariants::claiming(guarantee)) } else { system }
}
