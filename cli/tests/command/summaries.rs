//! What a report leads with, and how a sweep ends.

#![cfg(all(target_os = "linux", target_env = "gnu"))]

use std::fs;

use tempfile::TempDir;

use super::lost_work::{assert_output, assert_run};
use super::{folder, holdover, text};

/// `rest` follows the table of the server.
fn shop(rest: &str) -> TempDir {
    let folder = folder();
    let file = format!(
        "name = 'shop'
         hosts.chat = {{ service = 'http', idempotency.header = 'Idempotency-Key' }}
         hosts.bank = {{ service = 'http', idempotency.header = 'Idempotency-Key' }}
         clients.tests = {{ command = ['python3', '-S', 'shop.py', 'order'], after = 'shop', may-fail = true }}
         [hosts.shop]
         command = ['python3', '-S', 'shop.py', 'serve']
         ready = {{ port = 80 }}
         {rest}"
    );
    fs::write(folder.path().join("holdover.toml"), file).unwrap();
    fs::write(folder.path().join("shop.py"), include_str!("summaries/shop.py")).unwrap();
    folder
}

#[test]
fn each_cause_has_one_line_and_money_comes_first() {
    require_python!();
    let output = holdover(shop("").path(), &["sweep", "--seeds=12", "--no-shrink"]);
    let report = text(&output.stdout);
    let lines: Vec<_> = report.lines().filter(|line| line.starts_with("FAILS")).collect();
    let [first, .., last] = lines[..] else { panic!("{report}") };
    for part in ["(money); the same cause breaks", "`POST /charges`", "`table orders`"] {
        assert!(first.contains(part), "{report}");
    }
    assert!(last.ends_with("`POST /messages` to chat (repeated notification)"), "{report}");
    assert_eq!(report.matches("\nFAILED").count(), lines.len(), "{report}");
}

#[test]
fn a_clean_sweep_is_short_unless_it_is_verbose() {
    require_python!();
    let folder = shop("env.FIXED = '1'");
    let report = text(&holdover(folder.path(), &["sweep", "--seeds=2"]).stdout);
    assert!(report.lines().count() <= 6, "{report}");
    for part in ["rule no-stale-overwrite: not checked", "remaining core faults"] {
        assert!(report.contains(part), "{report}");
    }
    let statistics = ["runs per second", "bank counted as effects", "compared the rows of shop"];
    assert_output(folder.path(), &["sweep", "--seeds=2", "--verbose"], 0, &statistics);
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn the_remedy_and_the_code_are_those_of_the_cause() {
    require_python!();
    let folder = shop("");
    let incoming = "The incoming `POST /orders` was handled twice";
    assert_run(folder.path(), "duplicate a request tests -> shop at POST /orders", 1, &[incoming]);
    let arguments = ["run", "--fault", "lose a response bank -> shop at POST /charges"];
    let report = assert_output(folder.path(), &arguments, 1, &["called from shop.py:28"]);
    assert!(!report.contains(incoming), "{report}");
}
