//! Tests of simulated, refused, forwarded and counted libc calls.

#![cfg(all(target_os = "linux", target_env = "gnu"))]

mod clock;
mod containment;
mod count;
mod long_timeouts;
mod number;
mod outside;
mod partial_sync;
mod process;
mod signal;
mod slow_disk;
mod stop_bugs;
mod stop_conformance;
mod uuid_v7;

use std::env;
use std::process::{Command, Output};

use holdover::run::{Run, run};
use holdover::search::quiet;
use holdover::system::{AnySystem, Closure, system};
use holdover_unchanged as _;

/// A system with one client that runs `code`.
fn host<F: Future<Output = ()> + 'static>(code: fn() -> F) -> Closure {
    system("shop", move |world| world.client("shop", code))
}

/// Runs `code` on a host, without faults.
fn run_host<F: Future<Output = ()> + 'static>(code: fn() -> F) -> Run {
    let system = AnySystem::from(host(code));
    run(&system, &quiet(system.simplest())).unwrap()
}

/// The explanation of the `all-is-simulated` finding that `code` must produce.
fn refusal<F: Future<Output = ()> + 'static>(code: fn() -> F) -> String {
    let finding = run_host(code).finding.expect("the call is refused");
    assert_eq!(finding.class(), "all-is-simulated");
    finding.explanation()
}

/// Set when a test runs as its own subprocess.
const SUBPROCESS_VARIABLE: &str = "HOLDOVER_TEST_IS_STARTED";

fn is_subprocess() -> bool {
    env::var_os(SUBPROCESS_VARIABLE).is_some()
}

/// Runs one test of this binary in a subprocess.
fn run_subprocess(test: &str, variables: &[(&str, &str)]) -> Output {
    Command::new(env::current_exe().unwrap())
        .args(["--exact", test, "--nocapture"])
        .env(SUBPROCESS_VARIABLE, "yes")
        .envs(variables.iter().copied())
        .output()
        .unwrap()
}
