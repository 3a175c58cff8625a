//! The tests that docs/rust/receipts.md quotes. `BUG` selects a bug.

#![cfg(all(target_os = "linux", target_env = "gnu"))]

mod pages;
mod quotes;
mod servers;

use holdover::prelude::*;
use holdover_unchanged as _; // Sockets, files, clocks and threads are now simulated.
use relay::{Bug, Config, adapter, agent, authority, destination, worker};

fn relay() -> SystemBuilder {
    let config = Config { bug: Bug::from_env(), ..Config::default() };
    let guarantee = Guarantee { expiry: false, revocation: false, ..Guarantee::default() };
    holdover::system("relay", move |world| {
        world.try_host("adapter", move || adapter::run(config, "/state.db"));
        world.try_host("authority", move || authority::run(config, "/state.db"));
        world.try_host("destination", move || destination::run(config, "/state.db"));
        world.try_host("worker-1", move || worker::run(config, "worker-1"));
        world.try_host("worker-2", move || worker::run(config, "worker-2"));
        world.client("router", move || agent::router(config));
        world.client("biller", move || agent::biller(config));
    })
    .destination("destination")
    .rule(move || Invariants::claiming(guarantee))
}

#[test]
fn sweep() {
    relay().sweep().runs(50).assert_holds();
}

#[test]
fn takeover() {
    Checklist::Takeover.of(relay()).assert_accepted();
}

#[test]
fn identity() {
    Checklist::Identity.of(relay()).assert_accepted();
}

#[test]
fn conforms() {
    relay().conforms_to("design.toml").sweep().runs(20).assert_holds();
}
