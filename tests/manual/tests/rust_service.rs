//! The listings of "Test a Rust service" and "Gate your merges".

#[path = "../../../examples/postgres-takeover/tests/takeover/customer.rs"]
mod customer;

use holdover::prelude::*;
use holdover_unchanged as _; // Sockets, files, clocks and threads are now simulated.

pub fn sweep() {
    let system = holdover::system("limits", |world| {
        world.program("db", Postgres::new().init_file("schema.sql"));
        for name in ["app-1", "app-2"] {
            world.try_host(name, || limits::run("postgres://postgres@db/postgres"));
            world.start_after(name, "db");
        }
        world.client("customer", customer::change_limit_twice);
    });
    system.background_jobs().sweep().runs(20).assert_holds();
}

fn merge_gate(system: SystemBuilder) {
    let known = KnownFailure::new("effect-once", "A second email is acceptable.");
    let system = system.known_failure(known.at("POST /mail to api"));
    let sweep = system.background_jobs().sweep().corpus("seeds").strict();
    match std::env::var("NIGHTLY_SEED") {
        Ok(seed) => sweep.from_seed(seed.parse().unwrap()).assert_holds(),
        Err(_) => sweep.depth(Depth::Quick).assert_holds(),
    }
}
