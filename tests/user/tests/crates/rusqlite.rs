//! rusqlite's bundled `SQLite` on the disk of a host that crashes.

use std::future::pending;
use std::time::Duration;

use holdover::emit;
use holdover::fault::{DiskFault, Fault, PlannedFault, Trigger};
use holdover::fs::{SYNC, WRITE};
use holdover::plan::Plan;
use holdover::rule::{Rule, holds};
use holdover::run::run;
use holdover::search::quiet;
use holdover::system::{AnySystem, Closure, Environment, system};
use holdover::world::{self, Filesystem};
use rusqlite::Connection;
use rusqlite::ErrorCode::{DatabaseCorrupt, NotADatabase};
use serde::Serialize;

const PAYMENTS: u32 = 3;

/// The number of payments found at startup.
#[derive(Debug, Serialize)]
struct Found(u32);

/// The transaction with this payment was committed.
#[derive(Debug, Serialize)]
struct Committed(u32);

/// A shop that commits one payment per transaction and resumes after a crash.
fn shop(journal: &'static str, synchronous: &'static str) -> Closure {
    let shop = move || async move {
        if let Err(error) = pay(journal, synchronous) {
            let is_corrupt =
                matches!(error.sqlite_error_code(), Some(DatabaseCorrupt | NotADatabase));
            holdover::ensure!("whole", !is_corrupt, "{error}");
            // The disk has failed, or is full.
            world::fail_stop(Duration::from_millis(50)).await;
        }
        pending::<()>().await;
    };
    system("shop", move |world| {
        world.host("shop", shop);
        world.client("customer", || holdover::time::sleep(Duration::from_millis(500)));
    })
    .rule(|| {
        let rule = Rule::new("paid-is-paid", "Committed payments survive a crash.", 0);
        let rule = rule.on(|known: &mut u32, committed: &Committed| {
            *known = committed.0;
            holds(true, String::new)
        });
        rule.on(|known: &mut u32, found: &Found| {
            holds(found.0 >= *known, || format!("{} payments of {known} are left", found.0))
        })
    })
}

fn pay(journal: &str, synchronous: &str) -> rusqlite::Result<()> {
    let mut store = Connection::open("/shop.db")?;
    store.pragma_update(None, "journal_mode", journal)?;
    store.pragma_update(None, "synchronous", synchronous)?;
    store.execute(
        "CREATE TABLE IF NOT EXISTS payment (number INTEGER PRIMARY KEY, what TEXT)",
        (),
    )?;
    let check: String = store.query_row("PRAGMA integrity_check", (), |row| row.get(0))?;
    holdover::ensure!("whole", check == "ok", "{check}");
    let mut paid: u32 = store.query_row("SELECT count(*) FROM payment", (), |row| row.get(0))?;
    emit(Found(paid));
    while paid < PAYMENTS {
        let transaction = store.transaction()?;
        transaction.execute(
            "INSERT INTO payment (number, what) VALUES (?1, ?2)",
            (paid + 1, "shoes".repeat(500)),
        )?;
        transaction.commit()?;
        paid += 1;
        emit(Committed(paid));
    }
    Ok(())
}

/// Crashes the shop before each write and sync, one per run, and returns the findings.
fn crashes(journal: &'static str, synchronous: &'static str) -> Vec<String> {
    let shop = AnySystem::from(shop(journal, synchronous));
    let host = || "shop".to_owned();
    let crash = |_| Fault::Crash { host: host(), restart_after_us: 1_000 };
    let tear = |nth| {
        let kept_bytes = [1, 512, 1_000, 4_095][usize::try_from(nth % 4).unwrap()];
        Fault::Disk(DiskFault::Tear { host: host(), kept_bytes, restart_after_us: 1_000 })
    };
    let ways: [(&str, &dyn Fn(u64) -> Fault); 4] =
        [(SYNC, &crash), (WRITE, &crash), (SYNC, &tear), (WRITE, &tear)];
    let mut found = Vec::new();
    for (point, fault) in ways {
        let mut injected = 0;
        for nth in 1.. {
            let trigger = Trigger::Point { host: host(), name: point.into(), nth };
            let faults = vec![PlannedFault { trigger, fault: fault(nth) }];
            let run = run(&shop, &Plan { faults, ..quiet(shop.simplest()) }).unwrap();
            if run.faults_fired.is_empty() {
                break;
            }
            injected += 1;
            let explain = |finding: &holdover::run::Finding| finding.explanation().clone();
            found.extend(run.finding.as_ref().map(explain));
        }
        assert!(injected > PAYMENTS || point == SYNC, "only {injected} moments at {point}");
    }
    found
}

#[test]
fn a_committed_transaction_survives_a_crash_at_every_write_and_sync() {
    assert_eq!(crashes("DELETE", "EXTRA"), [""; 0]);
    assert_eq!(crashes("WAL", "FULL"), [""; 0]);
}

#[test]
fn no_partial_power_loss_or_disk_error_corrupts_the_database() {
    let subsets = if std::env::var_os("HOLDOVER_LONG").is_some() { 40 } else { 3 };
    let host = || "shop".to_owned();
    let modes = [("DELETE", "EXTRA"), ("TRUNCATE", "FULL"), ("WAL", "FULL"), ("WAL", "NORMAL")];
    for filesystem in [Filesystem::Posix, Filesystem::Ext4] {
        for (journal, synchronous) in modes {
            let environment = Environment::default().filesystem(filesystem);
            let shop = AnySystem::from(shop(journal, synchronous).environment(environment));
            'syncs: for nth in 1.. {
                let seeds = (0..2).chain(100 * nth..100 * nth + subsets);
                let losses = seeds.map(|survivors| DiskFault::PowerLoss {
                    host: host(),
                    survivors,
                    restart_after_us: 1_000,
                });
                let errors = [
                    DiskFault::FailSync { host: host(), for_us: 1_000 },
                    DiskFault::FailMetadata { host: host(), no_space: false, for_us: 1_000 },
                ];
                for fault in losses.chain(errors) {
                    let case = format!("{filesystem} {journal} {synchronous}, sync {nth}: {fault}");
                    let trigger = Trigger::Point { host: host(), name: SYNC.into(), nth };
                    let faults = vec![PlannedFault { trigger, fault: Fault::Disk(fault) }];
                    let run = run(&shop, &Plan { faults, ..quiet(shop.simplest()) }).unwrap();
                    if run.faults_fired.is_empty() {
                        assert!(nth > 3, "{case}");
                        break 'syncs;
                    }
                    // `NORMAL` may lose the last transactions.
                    let finding = run.finding.filter(|finding| {
                        synchronous != "NORMAL" || finding.class() != "paid-is-paid"
                    });
                    assert_eq!(finding, None, "{case}");
                }
            }
        }
    }
}

/// As `SQLite` documents, `FULL` does not sync the directory after deleting the journal. A crash
/// can restore the journal, which rolls back the last transaction.
#[test]
fn with_full_syncs_the_last_transaction_can_be_undone() {
    let found = crashes("DELETE", "FULL");
    assert!(!found.is_empty());
    assert!(found.iter().all(|found| found.contains("payments of")), "{found:?}");
}

#[test]
fn a_crash_loses_data_without_syncs() {
    for journal in ["DELETE", "WAL"] {
        assert!(!crashes(journal, "OFF").is_empty(), "{journal}");
    }
}

/// The search finds the crash point without a handwritten plan.
#[test]
fn a_sweep_finds_the_missing_sync() {
    let runs = if std::env::var_os("HOLDOVER_LONG").is_some() { 2_000 } else { 60 };
    let careful = shop("WAL", "FULL").sweep().runs(runs).run();
    assert!(careful.holds(), "{:?}", careful.failures.first());
    let careless = shop("WAL", "OFF").sweep().runs(runs).run();
    assert!(!careless.holds());
}
