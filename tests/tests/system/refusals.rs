//! Misuse of the API gets an error that names the problem and the remedy.

use std::panic::{AssertUnwindSafe, catch_unwind};

use holdover::fault::{Fault, GoneFault, PlannedFault, Trigger};
use holdover::net::TcpStream;
use holdover::plan::{Plan, PlanError, SavedPlan};
use holdover::random::Seed;
use holdover::run::run;
use holdover::search::quiet;
use holdover::system::{AnySystem, Closure, Environment, System, system};
use holdover::world::World;
use holdover_harness::sweep::{Sweep, replay, save};
use proptest::prelude::*;

use super::assert_finds;

fn shop() -> Closure {
    system("shop", |world| {
        world.host("till", || async {});
        world.client("buyer", || async {});
    })
}

/// The message of the panic that `action` must cause.
fn panic_message(action: impl FnOnce()) -> String {
    let panic = catch_unwind(AssertUnwindSafe(action)).expect_err("the call panics");
    let text = panic.downcast_ref::<String>().cloned();
    text.or_else(|| panic.downcast_ref::<&str>().map(ToString::to_string)).unwrap()
}

#[track_caller]
fn assert_contains(error: &str, parts: &[&str]) {
    for part in parts {
        assert!(error.contains(part), "no {part:?} in {error:?}");
    }
}

#[test]
fn a_host_that_was_never_added() {
    let shop = system("shop", |world| {
        world.client("buyer", || async { TcpStream::connect("till:80").await.map(drop) });
    });
    assert_finds(shop, "client-succeeds", "till");
}

#[test]
fn a_fault_on_an_unknown_host() {
    let system = AnySystem::from(shop());
    let fault = Fault::Freeze { host: "tills".into(), for_us: 1 };
    let faults = vec![PlannedFault { trigger: Trigger::At { at_us: 0 }, fault }];
    let error = run(&system, &Plan { faults, ..quiet(system.simplest()) }).unwrap_err();
    assert_contains(&error.to_string(), &["`tills`", "expected one of: till, buyer"]);
}

/// The number of workers can depend on the workload.
#[test]
fn a_plan_that_takes_away_the_only_worker() {
    let shop = |workers: &'static [&str]| {
        let shop = system("shop", move |world| {
            for name in workers {
                world.host(name, || async {});
            }
            world.client("buyer", || async {});
        });
        AnySystem::from(shop.environment(Environment::default().one_may_be_gone(["a", "b"])))
    };
    let fault = Fault::Gone(GoneFault::Crash { host: "a".into() });
    let faults = vec![PlannedFault { trigger: Trigger::At { at_us: 0 }, fault }];
    let plan = Plan { faults, ..quiet(().into()) };
    assert!(run(&shop(&["a", "b"]), &plan).is_ok());
    let error = run(&shop(&["a"]), &plan).unwrap_err().to_string();
    assert_contains(&error, &["one of a, b may fail permanently, but no other exists"]);
}

#[test]
fn two_hosts_of_one_name() {
    let twins = system("twins", |world| {
        world.host("till", || async {});
        world.client("till", || async {});
    });
    assert_contains(&panic_message(|| drop(twins.sweep())), &["`till`", "already"]);
}

#[test]
fn a_system_without_a_client() {
    let idle = system("idle", |world| world.host("till", || async {}));
    let error = Sweep::try_new(idle).unwrap_err().to_string();
    assert_contains(&error, &["`idle` has no client", "world.client("]);
}

/// A system that admits only large workloads, and optionally cannot generate any.
struct LargeWorkloads {
    draws_nothing: bool,
}

impl System for LargeWorkloads {
    type Work = u32;

    fn name(&self) -> String {
        "picky".into()
    }

    fn work(&self) -> impl Strategy<Value = u32> {
        let draws_nothing = self.draws_nothing;
        any::<u32>().prop_filter("it is never right", move |_| !draws_nothing)
    }

    fn build(&self, world: &mut World, _: &u32) {
        world.client("client", || async {});
    }

    fn admit(&self, work: &u32) -> Result<(), String> {
        if *work < 1_000 { Err(format!("{work} is below 1000")) } else { Ok(()) }
    }
}

#[test]
fn a_workload_that_cannot_be_generated_or_admitted() {
    let nothing = || drop(AnySystem::from(LargeWorkloads { draws_nothing: true }).draw(Seed(1)));
    assert_contains(
        &panic_message(nothing),
        &["`picky` generates no workload", "instead of filtering"],
    );
    let system = AnySystem::from(LargeWorkloads { draws_nothing: false });
    let error = run(&system, &quiet(7.into())).unwrap_err().to_string();
    assert_contains(&error, &["invalid workload for `picky`", "7 is below 1000"]);
}

fn saved() -> SavedPlan {
    let system = AnySystem::from(LargeWorkloads { draws_nothing: false });
    save(&system, &quiet(1_234.into()), None, [0; 32])
}

#[test]
fn a_saved_plan_of_another_system_or_of_another_version_of_its_work() {
    let shop = AnySystem::from(shop());
    let error = shop.is_of("plan.toml", &saved()).unwrap_err().to_string();
    assert_contains(&error, &["plan.toml", "`picky`", "not `shop`"]);
    // The workload is a number, but this plan stores a list.
    let mut old = saved();
    old.plan.work = vec![1_234].into();
    let system = AnySystem::from(LargeWorkloads { draws_nothing: false });
    assert!(matches!(replay(&system, old.clone()), Err(PlanError::Work { .. })));
    assert_contains(
        &replay(&system, old).unwrap_err().to_string(),
        &["invalid workload for `picky`", "u32"],
    );
}

#[test]
fn a_saved_plan_of_another_format() {
    let text = saved().to_toml();
    assert_eq!(SavedPlan::from_toml("plan.toml", &text).unwrap(), saved());
    let error = SavedPlan::from_toml("plan.toml", &text.replace("format = 3", "format = 4"));
    assert_contains(
        &error.unwrap_err().to_string(),
        &["plan.toml", "format 4", "reads formats 1 to 3"],
    );
}
