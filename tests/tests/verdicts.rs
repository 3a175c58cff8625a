//! A sweep passes only if it could have failed, at any size.

use std::time::Duration;

use holdover::events::invariant::InvariantId;
use holdover::fault::FaultKind;
use holdover::report::terminal;
use holdover::rule::{Invariants, Rule};
use holdover::sweep::{Outcome, Sweep};
use holdover::system::{Closure, Environment};
use holdover::time::sleep;
use holdover_engine::world::guest::{Guest, IntoGuest, Kernel};
use serde_json::Value;

#[derive(Debug, serde::Serialize)]
struct Recharged;

#[derive(Debug, serde::Serialize)]
struct Refunded;

fn shop(act: fn()) -> Closure {
    holdover::system("shop", move |world| {
        world.client("buyer", move || async move {
            act();
            sleep(Duration::from_secs(1)).await;
        });
    })
}

fn busy_shop() -> Closure {
    shop(|| holdover::emit(Recharged))
}

fn rule() -> Rule<()> {
    Rule::new("mine", "Nothing is wrong.", ())
}

/// Checks the verdict of a short and a long sweep.
#[track_caller]
fn verdict(system: Closure, holds: bool, expected: &str) -> Outcome {
    let sweep = system.sweep();
    let [_, long] = [6, 60].map(|runs| {
        let outcome = sweep.clone().runs(runs).run();
        let summary = terminal::summary(&outcome);
        assert_eq!((outcome.holds(), summary.contains("HOLDS shop")), (holds, holds), "{summary}");
        assert!(summary.contains(expected), "no {expected:?} in {summary}");
        outcome
    });
    long
}

#[test]
fn a_rule_needs_an_event_of_its_own_type() {
    let unused = || rule().on(|(), Refunded| Ok(()));
    assert!(verdict(busy_shop().rule(unused), false, "the rule mine was not checked").is_silent());
    verdict(busy_shop().rule(move || unused().allow_absent()), true, "mine: Refunded");
    let used = move || unused().on(|(), Recharged| Ok(()));
    verdict(busy_shop().rule(used), true, "rules checked without a failure: mine\n");
}

#[test]
fn invariants_need_built_in_events() {
    let all = || Invariants::claiming(holdover::events::design::guarantee::Guarantee::default());
    verdict(busy_shop().rule(all), false, "was not checked");
    let one = move || all().only(&[InvariantId::NoStaleEffect]);
    verdict(busy_shop().rule(one), false, "the rule no-stale-effect was not checked");
}

#[test]
fn a_fault_model_must_apply() {
    let only = |kind| Environment::default().only([kind]);
    let idle =
        verdict(busy_shop().environment(only(FaultKind::Tear)), false, "no fault was injected");
    assert!(idle.is_idle());
    let ruled = busy_shop().rule(|| rule().on(|(), Recharged| Ok(())));
    verdict(ruled.environment(only(FaultKind::Freeze)), true, "faults are limited to freeze");
}

#[test]
fn a_sweep_without_a_rule_passes_and_says_what_it_checked() {
    let outcome = busy_shop().sweep().runs(6).run();
    let summary = terminal::summary(&outcome);
    assert!(outcome.holds() && !summary.contains("HOLDS"), "{summary}");
    assert!(summary.contains("no rule was declared. The sweep checked only"), "{summary}");
}

#[test]
fn rust_hosts_look_ahead_only_on_request() {
    // A worker that has been held up charges again two hours later.
    let system = holdover::system("shop", |world| {
        let options = holdover::world::HostOptions { plain_timers: false };
        world.host_with("worker", options, || async {
            holdover::emit(Recharged);
            sleep(Duration::from_millis(10)).await;
            if holdover::world::since_start() > Some(Duration::from_millis(20)) {
                sleep(Duration::from_hours(2)).await;
                holdover::emit(Recharged);
            }
        });
        world.client("buyer", || async { sleep(Duration::from_secs(1)).await });
    });
    let once = || {
        Rule::new("once", "There is one charge.", 0).on(|count, Recharged| {
            *count += 1;
            holdover::rule::holds(*count == 1, || "charged again".into())
        })
    };
    let system = system.rule(once).environment(Environment::default().only([FaultKind::Freeze]));
    assert!(system.clone().sweep().runs(6).run().holds());
    let failure = system.look_ahead().sweep().runs(6).first_failure().unwrap();
    assert_eq!(failure.finding.class(), "once");
}

#[test]
fn a_late_retry_may_finish_the_work_unless_the_test_sets_a_timeout() {
    // A buyer that has been held up tries again after half an hour.
    let system = holdover::system("shop", |world| {
        let options = holdover::world::HostOptions { plain_timers: false };
        world.client_with("buyer", options, || async {
            sleep(Duration::from_millis(10)).await;
            if holdover::world::since_start() > Some(Duration::from_millis(20)) {
                sleep(Duration::from_mins(30)).await;
            }
            holdover::emit(Recharged);
        });
    });
    let found = |system: Closure| {
        let text = "system = 'shop'\nplan.faults = ['freeze buyer for 1s at 5ms']";
        let plan = holdover::plan::SavedPlan::from_toml("plan", text).unwrap();
        holdover::sweep::replay(&system.into(), plan).unwrap().found().to_owned()
    };
    let system = system.database(holdover::database::Database::sqlite("buyer"));
    assert_eq!(found(system.clone().without_look_ahead()), "everything-settles");
    assert_eq!(found(system.clone()), "none");
    assert_eq!(found(system.settles_within(Duration::from_secs(60))), "everything-settles");
}

#[test]
fn stripe_has_its_current_api_in_rust() {
    use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

    let system = holdover::system("shop", |world| {
        world.client("buyer", || async {
            sleep(Duration::from_millis(10)).await;
            let mut stripe = holdover::net::TcpStream::connect("stripe:80").await?;
            let head = "GET /v1/account HTTP/1.1\r\nhost: stripe\r\nauthorization: Bearer sk_test_1\r\nconnection: close\r\n\r\n";
            stripe.write_all(head.as_bytes()).await?;
            let mut response = String::new();
            stripe.read_to_string(&mut response).await?;
            assert!(response.contains("\"currently_due\""), "{response}");
            std::io::Result::Ok(())
        });
    });
    let system = system.stand_in(holdover::stand_in::StandIn::stripe("stripe")).into();
    let run = holdover::run::run(&system, &holdover::search::quiet(Value::Null)).unwrap();
    assert_eq!(run.finding, None);
}

#[test]
fn the_first_run_has_a_fault() {
    assert!(busy_shop().sweep().runs(1).run().holds());
}

#[test]
fn a_system_must_do_something() {
    verdict(
        shop(|| ()),
        false,
        "no host sent a packet, emitted an event or evaluated an assertion",
    );
    verdict(
        shop(|| holdover::ensure!("named", holdover::world::host_name().is_some(), "no name")),
        true,
        "HOLDS",
    );
}

#[test]
fn a_misspelt_event_fails_and_a_rare_one_is_named() {
    let named = |name: &'static str| {
        move || rule().on_any(|(), _| Ok(())).on_event(name, |(), _: &Value| Ok(()))
    };
    let misspelt = "`event=rechraged` never occurred but `event=recharged` did";
    verdict(busy_shop().rule(named("rechraged")), false, misspelt);
    let rare = "`event=charged` of the rule mine never occurred; the nearest that did is `event=recharged`";
    verdict(busy_shop().rule(named("charged")), true, rare);
}

#[test]
fn a_required_situation_must_be_reached() {
    let outcome = busy_shop().sweep().runs(5).require(["refund"]).run();
    assert!(!outcome.holds() && outcome.missing() == ["refund"]);
}

#[test]
fn a_bound_of_one_is_omitted() {
    let summary = |seeds| terminal::summary(&busy_shop().sweep().seeds(seeds).run());
    assert!(summary(0..3).contains("Too few runs used a random seed"));
    assert!(summary(0..6).contains("below 50.000%"));
}

#[test]
fn the_longest_fault_can_be_raised_and_lowered() {
    for longest_us in [20_000, 600_000_000] {
        let environment = Environment::default().only([FaultKind::Freeze]);
        let system =
            busy_shop().environment(environment.longest_fault(Duration::from_micros(longest_us)));
        let search = system.sweep().search();
        let faults = (0..200).flat_map(|run| search.plan(run).1.faults);
        let durations = faults.filter_map(|planned| match planned.fault {
            holdover::fault::Fault::Freeze { for_us, .. } => Some(for_us),
            _ => None,
        });
        assert_eq!(durations.max(), Some(longest_us));
    }
}

/// Fails as the supervisor does when its tracer thread has panicked.
struct BrokenSupervisor;

impl Guest for BrokenSupervisor {
    fn dependencies(&self) -> Vec<String> {
        Vec::new()
    }

    fn start(&mut self, _: &Kernel) {}

    fn run(&mut self, _: &Kernel) {
        std::panic::resume_unwind(Box::new("invalid key"));
    }

    fn stop(&mut self, _: bool) {}

    fn last_output(&self) -> String {
        String::new()
    }
}

impl IntoGuest<Self> for BrokenSupervisor {
    fn into_guest(self) -> Box<dyn Guest> {
        Box::new(self)
    }
}

#[test]
fn a_panic_of_holdover_is_saved_as_its_own_bug() {
    let directory = tempfile::tempdir().unwrap();
    let system = holdover::system("shop", |world| world.program_client("buyer", BrokenSupervisor));
    let sweep = Sweep::new(system).runs(2).corpus(directory.path());
    let test = std::panic::AssertUnwindSafe(|| sweep.assert_holds());
    let report = *std::panic::catch_unwind(test).unwrap_err().downcast::<String>().unwrap();
    let report = report.split_whitespace().collect::<Vec<_>>().join(" ");
    assert!(
        report.contains("holdover panicked: invalid key. This is a bug in holdover"),
        "{report}"
    );
    let corpus = holdover::sweep::Corpus::load(directory.path()).unwrap();
    assert_eq!(corpus.plans()[0].1.expected.finding, "holdover-bug");
}

#[test]
#[should_panic = "a mistake in the rule"]
fn a_panic_of_a_rule_is_not_blamed_on_holdover() {
    let _ = busy_shop().rule(|| rule().at_end(|()| panic!("a mistake in the rule"))).sweep();
}
