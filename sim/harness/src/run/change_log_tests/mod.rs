//! The log of changes against real servers and the simulated disk, under random writes and crashes.

#![cfg(all(target_os = "linux", target_env = "gnu"))]

mod files;
mod mariadb;
mod postgres;
mod redis;

use std::io;
use std::time::Duration;

use holdover_history::History;
use holdover_history::changes::{Version, version_of_row};
use holdover_history::rows::Tables;
use memchr::memmem;

use crate::fault::{Fault, PlannedFault, Trigger};
use crate::plan::Plan;
use crate::random::{Seed, between};
use crate::run::execution::Execution;
use crate::run::{Purpose, execute};
use crate::system::AnySystem;
use crate::time::{sleep, timeout};
use crate::world::machine;

const WRITERS: [&str; 3] = ["ann", "bob", "cat"];

fn has_server(is_installed: bool) -> bool {
    let is_usable = is_installed && holdover_process::check_machine().is_ok();
    assert!(is_usable || std::env::var_os("CI").is_none(), "this test needs its server");
    is_usable
}

fn seeds() -> impl Iterator<Item = Seed> {
    (0..if std::env::var_os("HOLDOVER_LONG").is_some() { 60 } else { 4 }).map(Seed)
}

/// A few of the `forms`, each with an `ID` and a `MARK` of its own.
fn random_writes(seed: Seed, name: &str, forms: &[&str]) -> Vec<String> {
    let mut random = seed.stream(name);
    let mut writes = Vec::new();
    for step in 0..between(&mut random, 1, 4) {
        let form = forms[usize::try_from(between(&mut random, 0, forms.len() as u64 - 1)).unwrap()];
        let id = between(&mut random, 1, 3).to_string();
        writes.push(form.replace("ID", &id).replace("MARK", &format!("'<{name}-{step}>'")));
    }
    writes
}

/// Some of its writes are undone.
fn random_transaction(seed: Seed, name: &str, forms: &[&str]) -> Vec<String> {
    let writes = random_writes(seed, name, forms);
    if writes.len() == 1 {
        return writes;
    }
    let mut random = seed.stream(&format!("{name} undone"));
    let mut steps = vec!["BEGIN".into()];
    for write in writes {
        if between(&mut random, 0, 4) == 0 {
            steps.extend(["SAVEPOINT s".into(), write, "ROLLBACK TO s".into()]);
        } else {
            steps.push(write);
        }
    }
    steps.push(if between(&mut random, 0, 5) == 0 { "ROLLBACK" } else { "COMMIT" }.into());
    steps
}

async fn write_in_rounds(write: impl AsyncFn(u32) -> io::Result<()>) {
    sleep(Duration::from_secs(3)).await;
    for round in 0..15 {
        if !matches!(timeout(Duration::from_secs(2), write(round)).await, Ok(Ok(()))) {
            sleep(Duration::from_secs(1)).await;
        }
    }
}

/// The history of a run in which `db` crashes and its clock is set, after what `read_first` has seen before the writes.
fn observe<T: Send>(
    seed: Seed,
    system: &AnySystem,
    read_first: fn(&mut Execution<'_>) -> T,
    mut read_last: impl FnMut(&mut Execution<'_>, &mut History) + Send,
) -> (T, History) {
    let mut random = seed.stream("faults");
    let mut planned = |fault| PlannedFault {
        trigger: Trigger::At { at_us: between(&mut random, 3_050_000, 3_400_000) },
        fault,
    };
    let (host, restart_after_us) = (String::from("db"), 1_000);
    let faults = vec![
        planned(Fault::ClockStep {
            host: host.clone(),
            by_us: if seed.0.is_multiple_of(2) { 7_000_000 } else { -7_000_000 },
        }),
        planned(Fault::Crash { host, restart_after_us }),
    ];
    let system = system.clone().without_verdict();
    let plan = Plan { seed, ..Plan::new(system.simplest(), 0) };
    machine::on_its_own(|| {
        let mut result = None;
        let mut serve = |execution: &mut Execution<'_>| {
            for fault in &faults {
                execution.world.plan(fault.clone()).unwrap();
            }
            execution.wait_until(2_000_000_000).unwrap();
            let first = read_first(execution);
            execution.wait_until(60_000_000_000).unwrap();
            let mut history = execution.history();
            read_last(execution, &mut history);
            assert_eq!(execution.world.faults_fired().len(), faults.len());
            result = Some((first, history));
        };
        execute(&system, &plan, |_| (), Purpose::Serve(&mut serve), |_, _| ()).unwrap();
        result.unwrap()
    })
}

fn read_tables(execution: &mut Execution<'_>) -> Tables {
    let reading = execution.read_rows_promptly().unwrap();
    assert!(reading.facts.is_empty(), "{:?}", reading.facts);
    reading.tables.unwrap()
}

fn rows(tables: &Tables) -> Vec<(String, Version)> {
    let mut rows = Vec::new();
    for table in tables {
        let names = || table.columns.iter().map(|column| column.name.clone());
        rows.extend(
            table
                .rows
                .iter()
                .map(|row| (table.path.clone(), version_of_row(names().zip(row.clone())))),
        );
    }
    rows.sort();
    rows
}

fn calls_near(history: &History, at_ns: u64) -> String {
    let near = history.operations.iter().filter(|call| call.at_ns.abs_diff(at_ns) < 30_000_000);
    let lines = near.map(|call| {
        let text = String::from_utf8_lossy(&call.sent.concat()).into_owned();
        format!(
            "\n{} {:?} {:?} {text:.120}",
            call.host.name, call.delivery.arrived_ns, call.answered_ns
        )
    });
    [format!(" at {at_ns}")].into_iter().chain(lines).collect()
}

/// Folds the changes over the first rows, and compares the result with the last ones.
fn check_rows(seed: Seed, system: &AnySystem) {
    let mut last = Tables::default();
    let (first, history) = observe(seed, system, read_tables, |execution, history| {
        last = read_tables(execution);
        history.set_tables(last.clone());
    });
    let mut folded = rows(&first);
    assert!(history.changes.len() > 15, "{seed:?}");
    for change in &history.changes {
        let is_own = |path: &String| **path == *change.collection;
        if change.is_truncation() {
            folded.retain(|(path, _)| !is_own(path));
        }
        if let Some(old) = &change.before {
            let place = folded.iter().position(|(path, row)| is_own(path) && row == old);
            folded.swap_remove(place.unwrap_or_else(|| panic!("{seed:?}: no row for {change:?}")));
        }
        let call = change.by.as_ref().and_then(|by| by.call);
        let statement = &history.operations[call.unwrap_or_else(|| panic!("{seed:?}: {change:?}"))];
        if let Some(new) = &change.after {
            let mark = &new["mark"][0];
            let is_author = memmem::find(&statement.sent.concat(), mark.as_bytes()).is_some();
            assert!(
                is_author,
                "{seed:?}: {mark} in {}{}",
                change.collection,
                calls_near(&history, change.at_ns)
            );
            folded.push((change.collection.to_string(), new.clone()));
        }
    }
    folded.sort();
    assert_eq!(folded, rows(&last), "{seed:?}");
}
