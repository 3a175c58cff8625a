//! The reports that tell an ordinary Rust service which line its test lacks.

use std::future::pending;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use holdover::prelude::*;
use holdover::report::{Page, terminal};
use holdover::sweep::{Outcome, Shown};
use holdover::time::sleep;
use holdover::world::{RestartPolicy, since_start};

/// Checks a report, whatever its line breaks.
#[track_caller]
fn assert_says(report: &str, parts: &[&str]) {
    let words = report.split_whitespace().collect::<Vec<_>>().join(" ");
    for part in parts {
        assert!(words.contains(part), "no {part:?} in {report}");
    }
}

/// A till that numbers its receipts. Its workloads never repeat, so the survey has only one run of each.
struct Shop(fn() -> u64);

impl System for Shop {
    type Work = u32;

    fn name(&self) -> String {
        "shop".into()
    }

    fn work(&self) -> impl Strategy<Value = u32> {
        0..1_000_000_u32
    }

    fn build(&self, world: &mut World, _: &u32) {
        let next_number = self.0;
        world.host("till", move || async move { emit(format!("receipt {}", next_number())) });
        world.client("buyer", || async {
            sleep(Duration::from_secs(1)).await;
            ensure!("served", since_start().is_some(), "");
        });
    }
}

fn strict_sweep(next_number: fn() -> u64) -> Outcome {
    Sweep::new(Shop(next_number)).runs(20).jobs(1).strict().run()
}

#[test]
fn a_static_counter_withholds_holds_and_names_isolation() {
    static NEXT: AtomicU64 = AtomicU64::new(1);
    let next_number = || NEXT.fetch_add(1, Ordering::Relaxed);
    let outcome = Sweep::new(Shop(next_number)).runs(20).jobs(1).run();
    let parts = ["UNDECIDED", "differ, first on till", "survives in a `static`", "`.isolated()`"];
    assert_says(&terminal::summary(&outcome), &parts);
    assert!(outcome.failures.is_empty(), "the state may be harmless");
    assert!(!strict_sweep(next_number).holds());
    assert!(strict_sweep(|| 1).holds());
}

#[test]
fn a_static_that_only_the_first_run_changes_is_reported() {
    static IS_SEEN: AtomicBool = AtomicBool::new(false);
    let outcome = strict_sweep(|| IS_SEEN.swap(true, Ordering::Relaxed).into());
    assert_says(&terminal::summary(&outcome), &["two fault-free runs of one plan differ. The"]);
    assert!(!outcome.holds());
}

/// A till whose database is not there at first.
fn early_till(policy: Option<RestartPolicy>) -> Sweep {
    let shop = system("shop", move |world| {
        world.try_host("till", || async {
            if since_start() == Some(Duration::ZERO) {
                return Err("no database");
            }
            pending::<Result<(), _>>().await
        });
        if let Some(policy) = policy {
            world.restart_policy("till", policy);
        }
        world.client("buyer", || sleep(Duration::from_secs(5)));
    });
    shop.sweep()
}

#[test]
fn an_error_at_boot_names_the_restart_policy() {
    let fault_free =
        |sweep: &Sweep| Shown::of_plan(sweep, &holdover::search::quiet(sweep.system.simplest()));
    let sweep = early_till(None);
    let report = terminal::replay(&sweep.system, &fault_free(&sweep), None, Page::default());
    let line = r#"world.restart_policy("till", holdover::world::RestartPolicy::on_failure());"#;
    assert_says(&report, &["host-succeeds", "no database", "till has no restart policy", line]);
    assert_eq!(fault_free(&early_till(Some(RestartPolicy::on_failure()))).run.finding, None);
}
