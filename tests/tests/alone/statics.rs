//! Hosts whose statics change their runs also run in processes of their own, unless they share memory with the test.
//!
//! A separate binary, because libc interposition affects the whole process.

#![cfg(all(target_os = "linux", target_env = "gnu", target_arch = "x86_64"))]

use std::collections::{BTreeSet, HashMap};
use std::hash::{BuildHasher as _, RandomState};
use std::process::Command;
use std::sync::atomic::{AtomicU64, Ordering::SeqCst};
use std::sync::{Arc, LazyLock, Mutex, OnceLock, mpsc};
use std::time::Duration;
use std::{env, thread};

use holdover::plan::SavedPlan;
use holdover::prelude::*;
use holdover::report::terminal;
use holdover::sweep::{Outcome, replay};
use holdover::system::SystemBuilder;
use holdover_unchanged as _;
use tokio::sync::oneshot;
use tokio::time::{sleep, timeout};

const SECOND: Duration = Duration::from_secs(1);

/// Two workers that each announce one operation, and a rule that their ids differ.
fn workers(
    next_id: fn() -> String,
    more_hosts: impl Fn(&mut World) + Send + Sync + 'static,
) -> SystemBuilder {
    let workers = system("workers", move |world| {
        for name in ["worker-1", "worker-2"] {
            // Owned data is only read, however deep it lies.
            let settings = HashMap::from([("prefix".to_owned(), vec!["op-".to_owned()])]);
            world.host(name, move || {
                let settings = settings.clone();
                // Neither a thread-local nor the runtime is captured memory.
                tokio::spawn(holdover::world::sigterm());
                let _span = tracing::info_span!("worker", name).entered();
                async move { emit(format!("{}{}", settings["prefix"][0], next_id())) }
            });
        }
        world.client("user", || sleep(SECOND));
        more_hosts(world);
    });
    workers.rule(own_id)
}

fn own_id() -> Rule<BTreeSet<String>> {
    Rule::new("own-id", "No two operations share an id.", BTreeSet::new())
        .on(|seen, id: &String| holds(seen.insert(id.clone()), || format!("{id} twice")))
}

macro_rules! counter {
    () => {
        || {
            static NEXT: AtomicU64 = AtomicU64::new(1);
            NEXT.fetch_add(1, SeqCst).to_string()
        }
    };
}

/// A counter with a random prefix for each process, which is correct.
fn unique_id() -> String {
    static PROCESS: LazyLock<u64> = LazyLock::new(|| RandomState::new().hash_one(0));
    format!("{}-{}", *PROCESS, counter!()())
}

fn sweep(system: SystemBuilder) -> Outcome {
    system.sweep().runs(6).jobs(1).run()
}

fn failed_rule(outcome: &Outcome) -> Option<&str> {
    outcome.failures.first().map(|failure| failure.finding.class())
}

#[track_caller]
fn assert_says(outcome: &Outcome, part: &str) {
    let report = terminal::summary(outcome).split_whitespace().collect::<Vec<_>>().join(" ");
    assert!(report.contains(part), "no {part:?} in {report}");
}

/// Repeats the calling test in a process in which no other has shown statics. Returns `false` there.
fn has_passed_in_own_process() -> bool {
    const IS_CHILD: &str = "STATICS_IS_CHILD";
    if env::var_os(IS_CHILD).is_some() {
        return false;
    }
    let mut child = Command::new(env::current_exe().unwrap());
    child.args(["--exact", thread::current().name().unwrap()]).env(IS_CHILD, "1");
    let output = child.output().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stdout));
    true
}

fn plan(faults: &str) -> SavedPlan {
    SavedPlan::from_toml("plan", &format!("system = \"workers\"\nplan.faults = [{faults}]"))
        .unwrap()
}

#[test]
fn replicas_that_count_in_a_static_collide() {
    let outcome = sweep(workers(counter!(), |_| ()));
    assert_eq!(failed_rule(&outcome), Some("own-id"));
    assert_says(&outcome, "were isolated: user, worker-1, worker-2.");

    // A system that no sweep has surveyed replays the plan exactly.
    let saved = outcome.show(&outcome.failures[0]).saved;
    let shown = replay(&workers(counter!(), |_| ()).into(), saved).unwrap();
    assert!(shown.has_same_digest() && shown.divergence.is_none());
    assert_eq!(shown.found(), "own-id");
    assert_eq!(replay(&workers(counter!(), |_| ()).into(), plan("")).unwrap().found(), "own-id");
}

#[test]
fn a_counter_with_a_prefix_for_each_process_holds() {
    let outcome = workers(unique_id, |_| ()).sweep().runs(6).strict().check_determinism().run();
    assert!(outcome.holds(), "{}", terminal::summary(&outcome));
}

#[test]
fn the_test_can_refuse_isolation() {
    let outcome = sweep(workers(counter!(), |_| ()).without_isolation());
    assert_eq!(failed_rule(&outcome), None);
    assert_says(&outcome, "two fault-free runs of one plan differ");
}

#[test]
fn a_static_that_changes_no_run_stays_shared_with_the_test() {
    static BOOTS: AtomicU64 = AtomicU64::new(0);
    let outcome = sweep(system("boots", |world| {
        world.client("user", || async { _ = BOOTS.fetch_add(1, SeqCst) });
    }));
    assert!(outcome.found_nothing() && BOOTS.load(SeqCst) >= outcome.runs);
    assert_says(&outcome, "Rust hosts share one process");
}

#[test]
fn hosts_that_capture_shared_memory_keep_it() {
    let (late_writes, boots) = (Arc::new(AtomicU64::new(0)), Arc::new(AtomicU64::new(0)));
    let (sender, receiver) = mpsc::channel();
    let shared = (Arc::clone(&late_writes), Arc::clone(&boots));
    let outcome = sweep(workers(unique_id, move |world| {
        let (late_writes, boots) = shared.clone();
        // Only a run with faults writes here, and the pointer lies behind two others.
        let nested = HashMap::from([("a", vec![late_writes])]);
        world.host("ledger", move || {
            let late_writes = Arc::clone(&nested["a"][0]);
            async move {
                sleep(1000 * SECOND).await;
                late_writes.fetch_add(1, SeqCst);
            }
        });
        world.host("counter", move || {
            boots.fetch_add(1, SeqCst);
            async {}
        });
        let sender = sender.clone();
        world.client("reporter", move || {
            let sender = sender.clone();
            async move { sender.send(()).unwrap() }
        });
    }));
    assert_says(&outcome, "were isolated: user, worker-1, worker-2.");
    assert_says(&outcome, "Not checked: state that outlives a run");
    assert!(outcome.failures.is_empty(), "{}", terminal::summary(&outcome));
    assert!(
        boots.load(SeqCst) >= outcome.runs && receiver.try_iter().count() as u64 >= outcome.runs
    );
}

#[test]
fn a_rule_over_shared_memory_still_fails() {
    let outcome = workers(unique_id, |world| {
        let boots = Arc::new(Mutex::new(0));
        world.host("bank", move || {
            let boots = Arc::clone(&boots);
            async move {
                *boots.lock().unwrap() += 1;
                ensure!("boots-once", *boots.lock().unwrap() == 1, "it has restarted");
            }
        });
    });
    let failure = outcome.sweep().runs(200).first_failure().expect("a fault restarts the bank");
    assert_eq!(failure.finding.class(), "boots-once");
}

#[test]
fn a_host_whose_events_cannot_leave_its_process_stays() {
    #[derive(Debug, serde::Serialize)]
    struct Paid;
    let with_till = workers(unique_id, |world| world.host("till", || async { emit(Paid) }));
    let rule = || Rule::new("paid", "It is paid.", ()).on(|(), _: &Paid| Ok(()));
    let outcome = sweep(with_till.rule(rule));
    assert_eq!(failed_rule(&outcome), None);
    assert_says(&outcome, "were isolated: user, worker-1, worker-2.");
}

#[test]
fn a_host_that_cannot_be_isolated_gets_no_false_alarm() {
    let outcome = sweep(workers(unique_id, |world| {
        world.host("till", || async { drop(holdover::net::TcpListener::bind("0.0.0.0:80").await) });
    }));
    assert_eq!(failed_rule(&outcome), None);
}

#[test]
fn a_rule_over_a_shared_static_still_fails() {
    static CHARGES: AtomicU64 = AtomicU64::new(0);
    let shop = workers(unique_id, |world| {
        CHARGES.store(0, SeqCst);
        world.host("bank", || async { _ = CHARGES.fetch_add(1, SeqCst) });
        world.client("auditor", || async {
            sleep(5 * SECOND).await;
            ensure!("charged-once", CHARGES.load(SeqCst) <= 1, "a restart has charged again");
        });
    });
    let failure =
        shop.sweep().runs(200).jobs(1).first_failure().expect("a fault restarts the bank");
    assert_eq!((failure.finding.class(), failure.plan.isolated.len()), ("charged-once", 0));
}

#[test]
fn a_host_that_reads_the_tests_settings_gets_no_false_alarm() {
    static CURRENCY: OnceLock<String> = OnceLock::new();
    let currency = CURRENCY.get_or_init(|| "eur".into());
    let outcome = sweep(workers(unique_id, move |world| {
        world.host("by-name", || async { assert!(CURRENCY.get().is_some()) });
        world.host("by-reference", move || async move { assert_eq!(currency.len(), 3) });
    }));
    assert_eq!(failed_rule(&outcome), None);
    assert_says(&outcome, "could not be isolated: by-name, by-reference.");
}

#[test]
fn initialization_runs_once_in_each_process() {
    static SETTINGS: OnceLock<()> = OnceLock::new();
    let service = system("service", |world| {
        world.host("server", || async { SETTINGS.set(()).unwrap() });
        world.client("user", || sleep(SECOND));
    });
    assert_eq!(failed_rule(&sweep(service)), None);
}

/// Its workload is the number of workers, so the simplest never reaches the counter.
struct Fleet;

impl System for Fleet {
    type Work = u8;

    fn name(&self) -> String {
        "fleet".into()
    }

    fn work(&self) -> impl Strategy<Value = u8> {
        0..6_u8
    }

    fn build(&self, world: &mut World, workers: &u8) {
        for number in 0..*workers {
            world.host(&format!("worker-{number}"), || async { emit(counter!()()) });
        }
        world.client("user", || sleep(SECOND));
    }

    fn rules(&self, _: &u8) -> Rules {
        own_id().into()
    }
}

#[test]
fn hosts_that_the_simplest_workload_lacks_are_isolated() {
    let failure = Sweep::new(Fleet).runs(60).jobs(1).first_failure().expect("two ids collide");
    assert_eq!(failure.finding.class(), "own-id");
}

/// A worker that charges each of two orders, unless its table of keys has the order.
fn billing(is_new: fn(u8) -> bool) -> SystemBuilder {
    let billing = system("billing", move |world| {
        world.host("worker", move || async move {
            for order in [1, 2] {
                emit(format!(
                    "order {order} {}",
                    if is_new(order) { "charged" } else { "skipped" }
                ));
            }
        });
        world.client("user", || sleep(10 * SECOND));
    });
    billing.rule(|| {
        Rule::new("charged-once", "No order is charged twice.", BTreeSet::new()).on(
            |seen, step: &String| {
                holds(step.ends_with("skipped") || seen.insert(step.clone()), || step.clone())
            },
        )
    })
}

#[test]
fn keys_that_an_earlier_test_has_stored_are_lost_in_a_restart() {
    static KEYS: Mutex<BTreeSet<u8>> = Mutex::new(BTreeSet::new());
    let in_memory = || billing(|order| KEYS.lock().unwrap().insert(order));
    // The first sweep fills the table.
    for _ in 0..2 {
        let failure = in_memory().sweep().runs(200).jobs(1).first_failure();
        assert_eq!(failure.expect("a restart forgets").finding.class(), "charged-once");
    }

    let kill = "system = 'billing'\nplan.faults = ['kill worker, restart after 1s at 2s']";
    let shown = replay(&in_memory().into(), SavedPlan::from_toml("plan", kill).unwrap()).unwrap();
    assert_eq!(shown.found(), "charged-once");
}

#[test]
fn a_fake_in_a_static_that_the_test_seeds_stays_shared() {
    static LEDGER: Mutex<BTreeSet<u8>> = Mutex::new(BTreeSet::new());
    // Another test shows statics, so this system is compared with fresh ones.
    sweep(workers(counter!(), |_| ()));
    let durable = billing(|order| LEDGER.lock().unwrap().insert(order));
    let reset = || {
        *LEDGER.lock().unwrap() = BTreeSet::from([1]);
        Rule::new("reset", "Each run starts with one entry in the ledger.", ())
            .on(|(), _: &String| Ok(()))
    };
    let kill = "system = 'billing'\nplan.faults = ['kill worker, restart after 1s at 2s']";
    let saved = SavedPlan::from_toml("plan", kill).unwrap();
    let shown = replay(&durable.rule(reset).into(), saved).unwrap();
    assert_eq!((shown.found(), shown.saved.plan.isolated.len()), ("none", 0));
}

#[test]
fn a_plan_cannot_isolate_an_unknown_host() {
    let text = "system = 'workers'\nplan.isolated = ['workre-1']";
    let saved = SavedPlan::from_toml("plan", text).unwrap();
    let error = replay(&workers(unique_id, |_| ()).into(), saved).unwrap_err().to_string();
    assert!(error.contains("`workre-1` in plan.isolated") && error.contains("worker-1"), "{error}");
}

#[test]
fn the_later_choice_of_isolation_counts() {
    let counting = || workers(counter!(), |_| ());
    assert_eq!(failed_rule(&sweep(counting().without_isolation().isolated())), Some("own-id"));
    assert_eq!(failed_rule(&sweep(counting().isolated().without_isolation())), None);
}

/// Waits on a thread that its first user starts, as the crate `futures-timer` does.
async fn wait_on_global_thread() {
    static THREAD: LazyLock<mpsc::Sender<oneshot::Sender<()>>> = LazyLock::new(|| {
        let (sender, waiters) = mpsc::channel::<oneshot::Sender<()>>();
        thread::spawn(move || waiters.into_iter().for_each(|waiter| _ = waiter.send(())));
        sender
    });
    let (sender, receiver) = oneshot::channel();
    THREAD.send(sender).unwrap();
    receiver.await.unwrap();
}

/// The abandoned thread would add a note to every other report, so this runs in a process of its own.
#[test]
fn a_global_thread_works_after_a_restart() {
    static BOOTS: AtomicU64 = AtomicU64::new(0);
    if has_passed_in_own_process() {
        return;
    }
    // Only a restarted client depends on the thread, so fault-free runs do not differ.
    let service = || {
        system("workers", |world| {
            world.client("worker", || async {
                let is_restarted = holdover::world::since_start() > Some(SECOND);
                let patience = if is_restarted { 1000 * SECOND } else { SECOND };
                _ = timeout(patience, wait_on_global_thread()).await;
                sleep(10 * SECOND).await;
            });
            world.restart_policy("worker", RestartPolicy::on_failure());
        })
    };
    let kill = || plan("\"kill worker, restart after 2s at 2s\"");
    // The second system wakes nothing, because the first has used up the wake-up.
    for _ in 0..2 {
        let shown = replay(&service().into(), kill()).unwrap();
        assert_eq!((shown.found(), shown.run.faults_fired.len()), ("none", 1));
    }
    let shared = replay(&service().without_isolation().into(), kill()).unwrap();
    assert_eq!(shared.found(), "everything-settles");

    // Work that is stuck for another reason still fails, although it ends in isolation.
    let stuck = system("workers", |world| {
        BOOTS.store(0, SeqCst);
        world.client("worker", || async {
            if BOOTS.fetch_add(1, SeqCst) > 0 {
                std::future::pending::<()>().await;
            }
            sleep(10 * SECOND).await;
        });
        world.restart_policy("worker", RestartPolicy::on_failure());
    });
    assert_eq!(replay(&stuck.into(), kill()).unwrap().found(), "everything-settles");
}

#[test]
fn a_global_thread_that_only_a_fault_needs_works_in_each_test() {
    if has_passed_in_own_process() {
        return;
    }
    let service = || {
        system("workers", |world| {
            world.client("worker", || async {
                if holdover::world::since_start() > Some(SECOND) {
                    wait_on_global_thread().await;
                }
                sleep(10 * SECOND).await;
            });
            world.restart_policy("worker", RestartPolicy::on_failure());
        })
    };
    for _ in 0..3 {
        let shown = replay(&service().into(), plan("\"kill worker, restart after 2s at 2s\""));
        assert_eq!(shown.unwrap().found(), "none");
    }
}

#[test]
fn an_amount_that_an_earlier_test_has_settled_is_charged_again() {
    static SEEN: Mutex<BTreeSet<u8>> = Mutex::new(BTreeSet::new());
    let invoices = |config: Option<Arc<u8>>| {
        let invoices = system("invoices", move |world| {
            let config = config.clone();
            world.host("worker", move || {
                let customer = config.clone().map_or(1, |customer| *customer);
                let fee = if SEEN.lock().unwrap().insert(customer) { 500 } else { 0 };
                async move { emit(format!("setup fee {fee}")) }
            });
            world.client("user", || sleep(10 * SECOND));
        });
        invoices.rule(|| {
            Rule::new("one-fee", "A customer pays one setup fee.", 0).on(|fees, line: &String| {
                *fees += u8::from(line.ends_with("500"));
                holds(*fees <= 1, || "a second fee".into())
            })
        })
    };
    sweep(invoices(None));
    let kill = "system = 'invoices'\nplan.faults = ['kill worker, restart after 1s at 2s']";
    let shown = replay(&invoices(None).into(), SavedPlan::from_toml("plan", kill).unwrap());
    assert_eq!(shown.unwrap().found(), "one-fee");
    assert_says(&sweep(invoices(Some(Arc::new(1)))), "a host does more with fresh ones");
}

#[test]
fn a_dead_global_thread_hides_no_retry() {
    if has_passed_in_own_process() {
        return;
    }
    let service = || {
        let workers = system("workers", |world| {
            world.host("worker", || async {
                if holdover::world::since_start() > Some(SECOND) {
                    wait_on_global_thread().await;
                }
                emit("op-1".to_owned());
            });
            world.client("user", || sleep(10 * SECOND));
        });
        workers.rule(own_id)
    };
    for _ in 0..4 {
        let shown = replay(&service().into(), plan("\"kill worker, restart after 2s at 2s\""));
        assert_eq!(shown.unwrap().found(), "own-id");
    }
}

#[test]
fn a_check_that_isolation_may_have_cut_off_earns_no_pass() {
    static CHARGES: AtomicU64 = AtomicU64::new(0);
    if has_passed_in_own_process() {
        return;
    }
    let shop = || {
        system("shop", |world| {
            CHARGES.store(0, SeqCst);
            world.host("bank", || async {
                wait_on_global_thread().await;
                emit(format!("charge {}", CHARGES.fetch_add(1, SeqCst)));
            });
            world.client("user", || async {
                wait_on_global_thread().await;
                sleep(10 * SECOND).await;
                assert!(CHARGES.load(SeqCst) <= 1);
            });
        })
    };
    let charged_once = || {
        Rule::new("charged-once", "A restart does not charge again.", ())
            .at_end(|()| holds(CHARGES.load(SeqCst) <= 1, || "it has".into()))
    };
    let outcome = sweep(shop().rule(charged_once));
    assert_says(&outcome, "were isolated: bank, user.");
    assert!(!outcome.holds());
    assert_says(&outcome, "the rule charged-once was not checked, because the hosts had to run in");

    // The client's own assertion reads zero too.
    let outcome = sweep(shop());
    assert!(!outcome.holds());
    assert_says(
        &outcome,
        "UNDECIDED shop: no failure in 6 runs, but any assertion on a static such as `",
    );

    // `.isolated()` says that the test reads none.
    let any_event = || Rule::new("any-event", "It charges.", ()).on(|(), _: &String| Ok(()));
    let outcome = sweep(shop().rule(any_event).isolated());
    assert!(outcome.holds(), "{}", terminal::summary(&outcome));
}
