//! Storage bugs that a default sweep must find, and their corrected versions.

use std::io::{self, Write as _};
use std::time::Duration;

use holdover::fault::FaultKind;
use holdover::fs::{self, File, OpenOptions};
use holdover::rule::{Rule, holds};
use holdover::sweep::Shown;
use holdover::system::{Closure, Environment, system};
use holdover::time::sleep;
use holdover::world::{Filesystem, fail_stop};
use holdover::{emit, ensure};
use holdover_harness::report::explanation;
use serde::Serialize;

use super::REGISTERED;

#[derive(Debug, Serialize)]
struct Loaded(u8);

#[derive(Debug, Serialize)]
struct Saved(u8);

type Save = fn(u8) -> io::Result<()>;

/// A host that counts to 3. The last byte of `/count` is the count, which is never 0.
fn counter(save: Save) -> Closure {
    system("counter", move |world| {
        world.host_with("store", REGISTERED, move || async move {
            let stored = fs::read("/count").ok().map(|bytes| bytes.last().copied().unwrap_or(0));
            ensure!("intact", stored != Some(0), "the file is empty or zeroed");
            emit(Loaded(stored.unwrap_or(0)));
            for count in stored.unwrap_or(0) + 1..=3 {
                sleep(Duration::from_millis(100)).await;
                if save(count).is_err() {
                    fail_stop(Duration::from_millis(100)).await;
                }
                emit(Saved(count));
            }
        });
        world.client_with("observer", REGISTERED, || sleep(Duration::from_secs(1)));
    })
}

/// Requires that a restart loses at most `lag` acknowledged counts.
fn durable(lag: u8) -> impl Fn() -> Rule<u8> + Send + Sync {
    move || {
        Rule::new("durable", "A saved count survives a restart.", 0)
            .on(|saved, Saved(count): &Saved| {
                *saved = *count;
                Ok(())
            })
            .on(move |saved, Loaded(count): &Loaded| {
                holds(count + lag >= *saved, || format!("loaded {count} after saving {saved}"))
            })
    }
}

fn on_ext4() -> Environment {
    Environment::default().filesystem(Filesystem::Ext4)
}

fn write_synced(path: &str, count: u8) -> io::Result<()> {
    let mut file = File::create(path)?;
    file.write_all(&[count])?;
    file.sync_all()
}

/// The correct version of every `Save` in this file.
fn replace_atomically(count: u8) -> io::Result<()> {
    write_synced("/draft", count)?;
    fs::rename("/draft", "/count")?;
    fs::sync_dir("/")
}

/// Returns the explanation of a failure that breaks `rule` after a fault of this kind.
#[track_caller]
fn assert_found(system: Closure, rule: &str, kind: FaultKind) -> String {
    let outcome = system.sweep().runs(200).run();
    let failures = outcome.failures.iter().filter(|failure| {
        failure.finding.class() == rule
            && failure.plan.faults.iter().any(|planned| planned.fault.kind() == kind)
    });
    let failure = failures.min_by_key(|failure| failure.plan.faults.len()).expect("a run fails");
    println!("found in run {}", failure.run);
    explanation::of(&outcome.sweep.system, &Shown::of_plan(&outcome.sweep, &failure.plan)).join(" ")
}

#[track_caller]
fn assert_holds(system: Closure) {
    let runs = if std::env::var_os("HOLDOVER_LONG").is_some() { 2_000 } else { 200 };
    system.sweep().runs(runs).assert_holds();
}

#[test]
fn an_atomic_replacement_holds() {
    assert_holds(counter(replace_atomically).rule(durable(0)));
}

#[test]
fn truncating_in_place_is_found_and_also_fails_on_ext4() {
    let text = assert_found(
        counter(|count| write_synced("/count", count)),
        "intact",
        FaultKind::PowerLoss,
    );
    assert!(text.contains("also occurs with ext4"), "{text}");
}

#[test]
fn replacing_without_a_sync_is_found_and_holds_on_ext4() {
    let save: Save = |count| {
        if count == 1 {
            return replace_atomically(count);
        }
        fs::write("/draft", [count])?;
        fs::rename("/draft", "/count")
    };
    let text = assert_found(counter(save), "intact", FaultKind::PowerLoss);
    assert!(text.contains("only POSIX's guarantees"), "{text}");
    assert_holds(counter(save).environment(on_ext4()));
}

#[test]
fn retrying_a_failed_sync_is_found() {
    let save: Save = |count| {
        let mut file = File::create("/draft")?;
        file.write_all(&[count])?;
        file.sync_all().or_else(|_| file.sync_all())?;
        fs::rename("/draft", "/count")?;
        fs::sync_dir("/")
    };
    assert_found(counter(save), "intact", FaultKind::FailSync);
}

#[test]
fn ignoring_a_failed_rename_is_found() {
    fn save(count: u8, checks_rename: bool) -> io::Result<()> {
        write_synced("/draft", count)?;
        let renamed = fs::rename("/draft", "/count");
        if checks_rename {
            renamed?;
        }
        let is_visible = fs::read("/count").is_ok_and(|bytes| bytes == [count]);
        ensure!("visible", is_visible, "a reader does not see {count}");
        fs::sync_dir("/")
    }
    assert_found(counter(|count| save(count, false)), "visible", FaultKind::FailMetadata);
    assert_holds(counter(|count| save(count, true)));
}

/// A host that appends a byte to a new log at each interval, and never syncs the directory.
fn log(interval: Duration, syncs: bool) -> Closure {
    let append = move || {
        let mut file = OpenOptions::new().append(true).create(true).open("/log")?;
        file.write_all(b"x")?;
        if syncs { file.sync_all() } else { Ok(()) }
    };
    let length = || u8::try_from(fs::read("/log").map_or(0, |bytes| bytes.len())).unwrap();
    system("log", move |world| {
        world.host_with("store", REGISTERED, move || async move {
            emit(Loaded(length()));
            for _ in 0..3 {
                sleep(interval).await;
                if append().is_ok() {
                    emit(Saved(length()));
                }
            }
        });
        world.client_with("observer", REGISTERED, move || sleep(4 * interval));
    })
}

#[test]
fn a_synced_new_file_needs_a_directory_sync_only_on_posix() {
    let system = || log(Duration::from_millis(100), true).rule(durable(0));
    let text = assert_found(system(), "durable", FaultKind::Crash);
    assert!(text.contains("only POSIX's guarantees"), "{text}");
    assert_holds(system().environment(on_ext4()));
}

#[test]
fn write_back_bounds_the_loss_only_on_ext4() {
    let interval = Duration::from_secs(90);
    let system = || log(interval, false).rule(durable(1)).settles_within(10 * interval);
    assert_found(system(), "durable", FaultKind::Crash);
    assert_holds(system().environment(on_ext4()));
}
