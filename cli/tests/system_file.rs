//! Sweeping a system file from `cargo test`.

#![cfg(all(target_os = "linux", target_env = "gnu"))]

use std::path::Path;

use holdover::sweep::Sweep;
use holdover_cli::{Problem, system_file};

/// The till charges whenever it starts.
const SHOP: &str = r#"
name = "shop"
hosts.till.command = ["sh", "-c", """sleep 1; echo '{"event": "charged", "order": 1}'; exec sleep 1000000"""]
clients.buyer.command = ["sleep", "5"]
rules = [{ name = "one-charge", unique = { event = "charged", by = ["order"] } }]
"#;

fn sweep(directory: &Path, text: &str) -> Result<Sweep, Problem> {
    let file = directory.join("holdover.toml");
    std::fs::write(&file, text).unwrap();
    Ok(system_file::sweep(file)?.corpus(directory.join("seeds")).runs(20))
}

#[test]
fn a_bug_is_found() {
    let directory = tempfile::tempdir().unwrap();
    sweep(directory.path(), SHOP).unwrap().assert_finds("one-charge");
}

#[test]
fn a_correct_system_holds() {
    let directory = tempfile::tempdir().unwrap();
    let text = format!("{SHOP}faults.never-crash = ['till']");
    sweep(directory.path(), &text).unwrap().assert_holds();
}

#[test]
fn a_rule_without_events_does_not_hold() {
    let directory = tempfile::tempdir().unwrap();
    let text = SHOP.replace(r#"event = "charged""#, r#"event = "paid""#);
    let outcome = sweep(directory.path(), &text).unwrap().run();
    assert!(outcome.failures.is_empty() && !outcome.holds());
}

#[test]
fn an_invalid_file_and_a_failure_without_faults_are_errors() {
    let directory = tempfile::tempdir().unwrap();
    let error = |text: &str| format!("{:?}", sweep(directory.path(), text).err().unwrap());
    let invalid = error(&SHOP.replace("buyer.command", "buyer.comand"));
    assert!(invalid.contains("holdover.toml:4") && invalid.contains("comand"), "{invalid}");
    let failing = error(&SHOP.replace(r#""sleep", "5""#, r#""sh", "-c", "echo no card; exit 3""#));
    assert!(failing.contains("last output of buyer\n  no card\n"), "{failing}");
}
