//! `Uuid::now_v7` depends only on the calling host's process.

#![cfg(target_arch = "x86_64")]

use std::time::{Duration, SystemTime, UNIX_EPOCH};

use holdover::emit;
use holdover::fault::FaultKind;
use holdover::system::{Environment, system};
use tokio::time::sleep;
use uuid::Uuid;

fn unix_ms() -> u128 {
    SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_millis()
}

/// Makes ids, and checks that they ascend and have the caller's time.
fn checked_ids() -> [Uuid; 20] {
    let start_ms = unix_ms();
    let ids = std::array::from_fn(|_| Uuid::now_v7());
    let end_ms = unix_ms();
    assert!(ids.is_sorted_by(|one, next| one < next), "{ids:?}");
    assert!(ids.iter().all(|id| (start_ms..=end_ms).contains(&(id.as_u128() >> 80))), "{ids:?}");
    ids
}

#[test]
fn ids_have_their_hosts_time_and_repeat_in_parallel_runs() {
    // The real clock is ahead of the simulated one, so a shared context would keep this time.
    checked_ids();
    let shop = system("shop", |world| {
        for name in ["till-1", "till-2"] {
            world.client(name, || async {
                for _ in 0..3 {
                    emit(format!("{:?}", checked_ids()));
                    sleep(Duration::from_secs(1)).await;
                }
            });
        }
    });
    // Ids keep their time if the clock steps back.
    let shop = shop.environment(Environment::default().without([FaultKind::ClockStep]));
    let outcome = shop.sweep().runs(20).jobs(2).check_determinism().run();
    assert!(outcome.failures.is_empty(), "{:?}", outcome.failures[0].finding);
    assert_eq!(outcome.divergences, []);
}

#[test]
fn replicas_do_not_share_a_counter() {
    let shop = system("shop", |world| {
        for name in ["till-1", "till-2"] {
            world.client(name, || async { emit(Uuid::now_v7().as_u128()) });
        }
    });
    let shop = shop.into();
    let run = holdover::run::run(&shop, &holdover::search::quiet(shop.simplest())).unwrap();
    let ids: Vec<u128> = run.records.iter().map(|record| *record.event.get().unwrap()).collect();
    let [one, other] = ids[..] else { panic!("{ids:?}") };
    assert_eq!(one >> 80, other >> 80, "both are made in one millisecond");
    // The counter lies above 32 random bits.
    assert!((one >> 32).abs_diff(other >> 32) > 1, "{ids:x?}");
}
