//! Races between different requests and jobs, which the test sends in sequence.

#![cfg(all(target_os = "linux", target_env = "gnu"))]

use std::fs;
use std::path::Path;

use holdover::process::{Postgres, Redis};
use tempfile::TempDir;

use super::lost_work::assert_run;
use super::tools::is_installed;
use super::{folder, holdover, text};

const SCHEMA: &str = "CREATE DATABASE club;\n\\c club
    CREATE TABLE members AS SELECT 7 id, 'A' AS name, 0 points, 0.0 edited, 1 AS version;
    CREATE TABLE jobs (id int, state text, due timestamptz);";

const LOST_DEPOSIT: &str = "race web -> db with rival 1 at UPDATE members SET name, edited";

/// `steps` are the requests of the test.
fn club(mode: &str, steps: &str) -> TempDir {
    let program = |arguments: &str| {
        let command: Vec<_> =
            ["python3", "-S", "club.py"].into_iter().chain(arguments.split(' ')).collect();
        format!("command = {command:?}\nenv = {{ MODE = '{mode}' }}")
    };
    let [serve, work, test] = ["serve", "work", &format!("test {steps}")].map(program);
    let mut file = format!(
        "name = 'club'
         faults.only = ['race', 'lose-response']
         [clients.user]\n{test}\nafter = 'web'
         [hosts.web]\n{serve}\nready = {{ port = 80 }}\n"
    );
    if !mode.contains("sqlite") {
        file += "after = 'db'\n[hosts.db]\nservice = 'postgres'\ninit = 'schema.sql'\n";
    }
    if steps.contains("enqueue") {
        file.extend(["[hosts.worker]\nafter = 'db'\n", &work]);
    }
    let folder = folder();
    fs::write(folder.path().join("holdover.toml"), file).unwrap();
    fs::write(folder.path().join("schema.sql"), SCHEMA).unwrap();
    fs::write(folder.path().join("club.py"), include_str!("rows/club.py")).unwrap();
    folder
}

/// A wallet without SQL. `store` has its balance, and `steps` are the requests of the test.
fn wallet(store: &str, is_fixed: bool, steps: &str) -> TempDir {
    let program = |role: &str| {
        format!(
            "command = ['python3', '-S', 'wallet.py', '{role}']
             env = {{ STORE = '{store}', FIXED = '{is_fixed}', STEPS = '{steps}' }}"
        )
    };
    let [serve, keep, test] = ["serve", "keep", "test"].map(program);
    let keeper = match store {
        "redis" => "service = 'redis'".into(),
        "stand-in" => "service = 'http'".into(),
        _ => keep + "\nready = { port = 80 }",
    };
    let webhooks = if steps.contains("notify") { "webhooks = ['POST /notify']" } else { "" };
    let file = format!(
        "name = 'wallet'
         faults.only = ['race']
         [clients.user]\n{test}\nafter = 'web'\n{webhooks}
         [hosts.web]\n{serve}\nready = {{ port = 80 }}\nafter = 'store'
         [hosts.store]\n{keeper}"
    );
    let folder = folder();
    fs::write(folder.path().join("holdover.toml"), file).unwrap();
    fs::write(folder.path().join("wallet.py"), include_str!("rows/wallet.py")).unwrap();
    folder
}

/// Sweeps only the races.
#[track_caller]
fn assert_sweep(folder: &Path, code: i32, parts: &[&str]) {
    let path = folder.join("holdover.toml");
    fs::write(&path, fs::read_to_string(&path).unwrap().replace(", 'lose-response'", "")).unwrap();
    let output = holdover(folder, &["sweep", "--depth", "workload", "-j1", "--fail-fast"]);
    let report = text(&output.stderr) + &text(&output.stdout);
    assert_eq!(output.status.code(), Some(code), "{report}");
    let joined = report.split_whitespace().collect::<Vec<_>>().join(" ");
    for part in parts {
        assert!(joined.contains(part), "no {part:?} in {report}");
    }
    assert!(!joined.contains("not judged"), "{report}");
    assert!(!folder.join("seeds/outcomes").exists(), "it has an outcome: {report}");
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_later_request_loses_an_earlier_ones_update_of_a_file() {
    require_python!();
    let parts = ["`POST /deposit` (A) and `POST /rename` (B) raced", "this run | 7 | Ann | 0 "];
    let broken = club("sqlite saves-all", "deposit rename");
    assert_sweep(broken.path(), 1, &parts);
    // The plan has no bytes of any request, and replays exactly.
    assert_sweep(broken.path(), 1, &["same-data"]);
    assert_sweep(club("sqlite", "deposit rename").path(), 0, &["HOLDS club"]);
}

#[test]
fn an_update_of_a_stand_ins_object_is_lost() {
    require_python!();
    let steps = "add:10 add:20";
    let parts = [
        "`/wallets/7` on store ends with `points=",
        "against `points=30`",
        "A read with web's `GET /wallets/{id}`",
    ];
    assert_sweep(wallet("stand-in", false, steps).path(), 1, &parts);
    assert_sweep(wallet("stand-in", true, steps).path(), 0, &["HOLDS wallet"]);
}

#[test]
fn an_update_in_redis_is_lost() {
    if is_installed(Redis::new().locate()) {
        let steps = "add:10 add:20";
        let parts =
            ["the key `wallet:7` on store ends as in neither of their orders", "`WATCH` it"];
        assert_sweep(wallet("redis", false, steps).path(), 1, &parts);
        assert_sweep(wallet("redis", true, steps).path(), 0, &["HOLDS wallet"]);
    }
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn read_back_shows_a_lost_update_in_any_server() {
    require_python!();
    let steps = "add:10 add:20 balance";
    for store in ["service", "undecoded"] {
        let parts = ["`GET /balance` ends as in neither of their orders", "A read with web's"];
        assert_sweep(wallet(store, false, steps).path(), 1, &parts);
        assert_sweep(wallet(store, true, steps).path(), 0, &["without a failure: same-data"]);
    }
}

#[test]
fn a_read_refills_a_cache_that_was_cleared_too_early() {
    require_python!();
    let steps = "reset:50 cached cached";
    let parts = ["`POST /reset` (A) and `GET /cached` (B) raced", "Clear the cache after"];
    assert_sweep(wallet("service", false, steps).path(), 1, &parts);
    assert_sweep(wallet("service", true, steps).path(), 0, &["HOLDS wallet"]);
}

#[test]
fn webhooks_are_reordered_without_a_database() {
    require_python!();
    let steps = "notify:1 notify:2";
    let parts = ["(A) arrived after the later", "ends with `points=1`, against `points=2`"];
    assert_sweep(wallet("stand-in", false, steps).path(), 1, &parts);
    assert_sweep(wallet("stand-in", true, steps).path(), 0, &["HOLDS wallet"]);
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn the_handler_without_the_lock_is_named() {
    if is_installed(Postgres::new().locate()) {
        let fault = "race web -> db with rival 1 at INSERT jobs";
        let parts = [
            "B read with web's `SELECT members` to db, and took no lock",
            "Let `POST /rename` (B) take A's lock",
        ];
        assert_run(club("saves-all", "rename reward").path(), fault, 1, &parts);
    }
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn the_name_of_a_table_hides_no_race() {
    require_python!();
    for (mode, code, part) in [
        ("sqlite saves-all", 1, "`yoga_sessions` on web ends as in neither of their orders"),
        ("sqlite", 0, "HOLDS club"),
    ] {
        let folder = club(mode, "deposit rename");
        let program = include_str!("rows/club.py").replace("members", "yoga_sessions");
        fs::write(folder.path().join("club.py"), program).unwrap();
        assert_sweep(folder.path(), code, &[part]);
    }
}

#[test]
fn one_ticket_may_not_be_accepted_twice() {
    require_python!();
    let parts = ["both succeeded, although `", "admits only one of them in sequence"];
    assert_sweep(club("sqlite checks-early", "admit admit").path(), 1, &parts);
    assert_sweep(club("sqlite", "admit admit").path(), 0, &["HOLDS club"]);
}

#[test]
fn a_rule_that_a_race_leaves_out_is_not_said_to_hold() {
    require_python!();
    let folder = club("sqlite", "deposit rename");
    let path = folder.path().join("holdover.toml");
    let rule = "[[rules]]\nname = 'audit'\ncommand = ['true']\n";
    fs::write(&path, fs::read_to_string(&path).unwrap() + rule).unwrap();
    let parts = ["rule audit: not checked, because a race or a", "rule same-data: holds"];
    assert_run(folder.path(), "race user -> web with rival 2 at POST /deposit", 1, &parts);
}

#[test]
fn a_race_with_no_such_rival_says_so() {
    require_python!();
    let fault = "race user -> web with rival 9 at POST /deposit";
    let parts = [
        "was not judged, because the workload has no other request or job with that number",
        "UNDECIDED club",
    ];
    assert_run(club("sqlite", "deposit rename").path(), fault, 1, &parts);
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_request_that_saves_a_whole_row_loses_a_deposit() {
    if is_installed(Postgres::new().locate()) {
        let parts = [
            "`members` on db ends as in neither of their orders",
            "A read with web's `SELECT members` to db",
            "to db; the code is at club.py:",
            "A's write, web's `UPDATE members` to db, waited while B ran",
            "ignore = [\"members.points\"]",
        ];
        assert_run(club("saves-all", "deposit rename").path(), LOST_DEPOSIT, 1, &parts);
        assert_run(club("", "deposit rename").path(), LOST_DEPOSIT, 0, &["rule same-data: holds"]);
    }
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn two_edits_of_one_version_may_not_both_succeed() {
    if is_installed(Postgres::new().locate()) {
        let steps = "edit:1:Ann edit:2:Bob";
        let parts = ["B got 200, against 412 with A first and 200 with B first"];
        assert_sweep(club("checks-early", steps).path(), 1, &parts);
        assert_sweep(club("", steps).path(), 0, &["HOLDS club"]);
    }
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_job_may_not_run_once_its_cancellation_has_succeeded() {
    if is_installed(Postgres::new().locate()) {
        let steps = "enqueue cancel";
        for (mode, names) in [
            ("cancels-blindly", "`POST /cancel` (A) and a job of worker (B) raced"),
            ("claims-blindly", "a job of worker (A) and `POST /cancel` (B) raced"),
        ] {
            assert_sweep(club(mode, steps).path(), 1, &[names]);
        }
        assert_sweep(club("", steps).path(), 0, &["HOLDS club"]);
    }
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_database_is_read_before_its_test_drops_it() {
    if is_installed(Postgres::new().locate()) {
        let retry = |path| format!("lose a response web -> user at POST /{path}");
        let folder = club("drops", "deposit rename");
        assert_run(folder.path(), &retry("deposit"), 1, &["FAILS club: same-data", "| 200 |"]);
        assert_run(folder.path(), &retry("rename"), 0, &["rule same-data: holds"]);
    }
}
