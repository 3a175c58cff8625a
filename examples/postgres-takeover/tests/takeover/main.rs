//! The test that docs/start/rust-service.md quotes. `BUG` selects a bug.

#![cfg(all(target_os = "linux", target_env = "gnu"))]

mod pages;
#[path = "../../../relay/tests/simulation/quotes.rs"]
mod quotes;
mod readme;

mod customer;

use holdover::prelude::*;
use holdover_unchanged as _; // Sockets, files, clocks and threads are now simulated.

#[test]
fn sweep() {
    let system = holdover::system("limits", |world| {
        world.program("db", Postgres::new().init_file("schema.sql"));
        for name in ["app-1", "app-2"] {
            world.try_host(name, || limits::run("postgres://postgres@db/postgres"));
            world.start_after(name, "db");
        }
        world.client("customer", customer::change_limit_twice);
    });
    system.sweep().runs(20).assert_holds();
}
