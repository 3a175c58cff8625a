//! Synced receipts survive a crash, and their numbering continues after the restart.

use std::fs;
use std::future::pending;
use std::io;
use std::time::Duration;

use holdover::emit;
use holdover::fault::{DiskFault, Fault, PlannedFault, Trigger};
use holdover::fs::{SYNC, WRITE};
use holdover::plan::Plan;
use holdover::rule::{Rule, holds};
use holdover::run::run;
use holdover::search::quiet;
use holdover::system::{AnySystem, Closure, system};
use holdover::world::fail_stop;
use holdover_receipts::file::ReceiptFile;
use holdover_receipts::receipt;
use serde::Serialize;
use tracing_subscriber::layer::SubscriberExt as _;

/// The number of receipts to write. Each rotated file holds two or three.
const RECEIPTS: u64 = 6;

/// The number of receipts found at startup.
#[derive(Debug, Serialize)]
struct Found(u64);

/// The number of receipts claimed to be durable.
#[derive(Debug, Serialize)]
struct Synced(u64);

fn service(syncs: bool) -> Closure {
    let service = move || async move {
        if write(syncs).is_err() {
            fail_stop(Duration::from_millis(50)).await;
        }
        pending::<()>().await;
    };
    system("service", move |world| {
        world.host("service", service);
        world.client("caller", || holdover::time::sleep(Duration::from_millis(500)));
    })
    .rule(|| {
        let rule = Rule::new("synced-is-synced", "Synced receipts survive a crash.", 0);
        let rule = rule.on(|known: &mut u64, synced: &Synced| {
            *known = synced.0;
            Ok(())
        });
        rule.on(|known: &mut u64, found: &Found| {
            holds(found.0 >= *known, || format!("{} receipts of {known} are left", found.0))
        })
    })
}

fn write(syncs: bool) -> io::Result<()> {
    let mut written = whole_lines()?;
    emit(Found(written));
    let receipts = ReceiptFile::of("service")
        .rotated_at_bytes(300)
        .on_error(|_| ())
        .open("/receipts.jsonl")?;
    let subscriber = tracing_subscriber::registry().with(receipts.layer());
    tracing::subscriber::with_default(subscriber, || {
        while written < RECEIPTS {
            receipt!(OutcomeUnknown { operation_id: written });
            if syncs {
                receipts.sync()?;
            }
            written += 1;
            emit(Synced(written));
        }
        Ok(())
    })
}

/// Counts complete lines, and checks that their numbers increase across files.
fn whole_lines() -> io::Result<u64> {
    let mut files = Vec::new();
    for entry in fs::read_dir("/")? {
        let path = entry?.path();
        files.extend(Some(path).filter(|path| path.to_string_lossy().starts_with("/receipts.")));
    }
    files.sort();
    let (mut lines, mut last_number) = (0, 0);
    for file in files {
        let text = fs::read(file)?;
        let read = |line: &[u8]| serde_json::from_slice::<serde_json::Value>(line).ok();
        for line in text.split(|byte| *byte == b'\n').filter_map(read) {
            let number = line["number"].as_u64().unwrap();
            holdover::ensure!("in-order", number > last_number, "{number} is after {last_number}");
            last_number = number;
            lines += 1;
        }
    }
    Ok(lines)
}

/// Crashes the service before each write and sync, one per run, and returns the findings.
fn crashes(syncs: bool) -> Vec<String> {
    let service = AnySystem::from(service(syncs));
    let host = || "service".to_owned();
    let crash = |_| Fault::Crash { host: host(), restart_after_us: 1_000 };
    let tear = |nth: u64| {
        let kept_bytes = [1, 20, 24, 100][usize::try_from(nth % 4).unwrap()];
        Fault::Disk(DiskFault::Tear { host: host(), kept_bytes, restart_after_us: 1_000 })
    };
    let ways: [(&str, &dyn Fn(u64) -> Fault); 3] =
        [(SYNC, &crash), (WRITE, &crash), (WRITE, &tear)];
    let mut found = Vec::new();
    for (point, fault) in ways {
        for nth in 1.. {
            let trigger = Trigger::Point { host: host(), name: point.into(), nth };
            let faults = vec![PlannedFault { trigger, fault: fault(nth) }];
            let run = run(&service, &Plan { faults, ..quiet(service.simplest()) }).unwrap();
            if run.faults_fired.is_empty() {
                assert!(nth > RECEIPTS || !syncs, "only {nth} moments at {point}");
                break;
            }
            found.extend(run.finding.map(|finding| finding.explanation()));
        }
    }
    found
}

#[test]
fn a_receipt_that_was_synced_survives_a_crash_at_every_write_and_sync() {
    assert_eq!(crashes(true), [""; 0]);
    let found = crashes(false);
    assert!(found.iter().any(|found| found.contains("are left")), "{found:?}");
}
