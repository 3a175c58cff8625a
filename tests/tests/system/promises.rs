//! The search and the shrinker respect the environment's assumptions.

use std::io::Write;
use std::time::Duration;

use holdover::fault::FaultKind;
use holdover::fs::OpenOptions;
use holdover::net::{TcpListener, TcpStream};
use holdover::shrink::Effort;
use holdover::sweep::Sweep;
use holdover::system::{Environment, system};
use holdover::time::timeout;
use holdover_harness::search::features;
use tokio::io::{AsyncReadExt, AsyncWriteExt};

/// Two stores that persist each request, and a client that expects a response from each within a second.
fn stores(environment: Environment) -> Sweep {
    async fn write(store: &str) -> std::io::Result<()> {
        let mut stream = TcpStream::connect((store, 80)).await?;
        stream.write_u8(1).await?;
        stream.read_u8().await.map(drop)
    }
    let stores = system("stores", |world| {
        for name in ["store-1", "store-2"] {
            world.host(name, || async {
                let listener = TcpListener::bind("0.0.0.0:80").await.unwrap();
                while let Ok((mut stream, _)) = listener.accept().await {
                    let mut file =
                        OpenOptions::new().append(true).create(true).open("/log").unwrap();
                    while let Ok(byte) = stream.read_u8().await {
                        let written = file.write_all(&[byte]).and_then(|()| file.sync_all());
                        if written.is_err() || stream.write_u8(byte).await.is_err() {
                            break;
                        }
                    }
                }
            });
        }
        world.client("client", || async {
            for store in ["store-1", "store-2"] {
                let result = timeout(Duration::from_secs(1), write(store)).await;
                holdover::ensure!("in-time", result.is_ok(), "{store} was silent for a second");
            }
        });
    });
    stores.environment(environment).sweep()
}

fn assumptions() -> Environment {
    Environment::default()
        .without([FaultKind::Late, FaultKind::Delay])
        .never_crashes("store-1")
        .disk_never_fails("store-2")
        .never_apart("store-2", "client")
        .clocks_drift_at_most(200)
        .clocks_are_set_by_at_most(1_000)
}

#[test]
fn no_generated_plan_violates_an_assumption() {
    for mix in ["matrix=1", "swarm=1", "swarm=1,mutation=3"] {
        let sweep = stores(assumptions()).mix(mix.parse().unwrap());
        let environment = sweep.guide.environment();
        let mut search = sweep.search();
        let mut kinds = std::collections::BTreeSet::new();
        for run in 0..400 {
            let (origin, plan) = search.plan(run);
            environment
                .admits(&plan.faults)
                .unwrap_or_else(|broken| panic!("{origin}: {broken:?}"));
            kinds.extend(plan.faults.iter().map(|planned| planned.fault.kind()));
            if run % 40 == 0 {
                let run = holdover::run::run(&sweep.system, &plan).unwrap();
                search.learn(&plan, &features(&run));
            }
        }
        assert!(kinds.len() > 5, "{mix}: too few fault kinds remain: {kinds:?}");
    }
}

#[test]
fn shrinking_respects_the_assumptions() {
    let sweep = stores(assumptions());
    let outcome = sweep.clone().runs(100).run();
    assert!(!outcome.failures.is_empty(), "a frozen store misses the deadline");
    for failure in outcome.failures.iter().take(5) {
        let (plan, finding) = (&failure.plan, &failure.finding);
        let small = sweep.shrink(plan, finding, Effort::runs(300), &mut |_| ()).unwrap();
        assert_eq!(sweep.guide.environment().admits(&small.plan.faults), Ok(()));
        assert!(small.plan.faults.len() <= 2, "{:?}", small.plan.faults);
    }
}

#[test]
fn the_summary_lists_the_assumptions() {
    let outcome = stores(assumptions()).runs(1).run();
    let summary = holdover::report::terminal::summary(&outcome);
    for part in [
        "store-1 never crashes",
        "store-2 has a disk that never fails",
        "store-2 and client are never partitioned",
        "clocks drift by at most 200 ppm",
        "clocks step by at most 1 ms",
    ] {
        assert!(summary.contains(part), "no {part:?} in {summary}");
    }
}
