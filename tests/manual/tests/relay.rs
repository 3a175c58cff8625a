//! The listings of the guide to receipts, and those of other pages that use its system.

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

pub fn sweep() {
    relay().sweep().runs(50).assert_holds();
}

pub fn takeover() {
    Checklist::Takeover.of(relay()).assert_accepted();
}

pub fn identity() {
    Checklist::Identity.of(relay()).assert_accepted();
}

fn conforms() {
    relay().conforms_to("design.toml").sweep().runs(20).assert_holds();
}

/// The page names `worker-1`, but in this system only `worker-2` sends that request.
#[test]
fn one_run_with_exact_faults() {
    let text = r#"
system = "relay"
plan.faults = ["hold a request worker-2 -> destination for 30s at PUT /rules/{id}"]
"#;
    let plan = holdover::plan::SavedPlan::from_toml("late write", text).unwrap();
    let run = holdover::sweep::replay(&relay().into(), plan).unwrap().run;
    assert_eq!(run.faults_fired.len(), 1);
    assert_eq!(run.finding, None);
}
