//! The rules for the rows of SQLite, PostgreSQL and MariaDB.

#![cfg(all(target_os = "linux", target_env = "gnu"))]

use std::fs;
use std::process::Command;

use holdover::process::{MySql, Postgres};
use tempfile::TempDir;

use super::lost_work::{assert_output, assert_run};
use super::tools::is_installed;
use super::{folder, holdover, text};

const RETRY: &str = "lose a response shop -> user at POST /orders";
const ERROR_AFTER_CHARGE: &str = "replace a response pay -> shop with HTTP 500 at POST /charges";

/// `keys` are those of the host with the database.
fn shop(mode: &str, keys: &str) -> TempDir {
    let folder = folder();
    let file = format!(
        "name = 'shop'
         [hosts.pay]
         service = 'http'
         port = 8000
         idempotency = {{ header = 'Key' }}
         [clients.user]
         command = ['python3', '-S', 'shop.py', 'order']
         after = 'shop'
         [hosts.shop]
         command = ['python3', '-S', 'shop.py', 'serve']
         env = {{ MODE = '{mode}' }}
         ready = {{ port = 80 }}
         {keys}"
    );
    fs::write(folder.path().join("holdover.toml"), file).unwrap();
    fs::write(folder.path().join("shop.py"), include_str!("rows/shop.py")).unwrap();
    folder
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_retry_doubles_a_row_and_the_report_shows_it_safely() {
    require_python!();
    let folder = shop("", "");
    let parts = [
        "FAILS shop: same-data",
        "duplicate | 2 | mug\\u{1b}[1m<b> | open",
        "ignore = [\"orders\"]",
    ];
    assert_output(folder.path(), &["run", "--fault", RETRY, "--save", "seeds"], 1, &parts);
    let plan = fs::read_dir(folder.path().join("seeds")).unwrap().next().unwrap().unwrap().path();
    let output = holdover(folder.path(), &["replay", plan.to_str().unwrap(), "--html", "run.html"]);
    let page = fs::read_to_string(folder.path().join("run.html")).unwrap();
    assert!(page.contains("duplicate") && !page.contains("[1m<b>"));
    assert!(!(page + &text(&output.stdout)).contains("hunter2"));
    assert_run(shop("once", "").path(), RETRY, 0, &["rule same-data: holds"]);
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn the_table_of_racing_clients_is_compared() {
    require_python!();
    let note = "compared the values of `jobs.revision` on web, but not which row has each";
    for (mode, code, parts) in [
        ("forgets", 1, &["FAILS racing: work-finishes"][..]),
        ("resumes", 0, &["rule work-finishes: holds", note]),
    ] {
        let folder = folder();
        let file = include_str!("rows/racing.toml").replace("resumes", mode);
        fs::write(folder.path().join("holdover.toml"), file).unwrap();
        fs::write(folder.path().join("racing.py"), include_str!("rows/racing.py")).unwrap();
        assert_run(folder.path(), "kill web, restart after 1s at 5s", code, parts);
    }
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn settings_accept_rows_and_a_misspelt_one_gets_a_warning() {
    require_python!();
    let parts = ["the settings of shop name `ordres`, but it has no such table"];
    assert_run(shop("charges", "ignore = ['orders', 'ordres']").path(), RETRY, 0, &parts);
    let known = "[[known]]\nrule = 'same-data'\nsite = 'table orders'\nreason = 'Soon.'";
    assert_run(
        shop("once charges", known).path(),
        ERROR_AFTER_CHARGE,
        1,
        &["FAILS shop: effect-recorded"],
    );
    assert_run(shop("charges", known).path(), RETRY, 0, &["Soon."]);
}

#[test]
fn a_bad_setting_says_what_is_accepted() {
    for (keys, expected) in [
        ("ignore = ['orders.']", "expected a table such as \"audit_log\""),
        ("needs-operator = { state = ['review'] }", "expected a column with its values"),
        ("needs-operator = { orders.state = [] }", "found \"orders.state\" without a value"),
        ("store = 'oracle'", "`postgres`"),
        ("store-login.user = 'ann'", "`store-login` needs a database server"),
        ("store = 'mysql'\nstore-login.database = 'shop'", "`database` needs PostgreSQL"),
        ("[clients.other]\ncommand = ['true']\nignore = ['a']", "a server with data"),
    ] {
        assert_run(shop("", keys).path(), RETRY, 2, &[expected]);
    }
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn an_order_may_not_say_failed_once_its_charge_has_landed() {
    require_python!();
    let line = "needs-operator = { \"orders.state\" = [\"failed\"] }";
    let parts = ["FAILS shop: effect-recorded", "this run | 1", "failed", "reference | 1", line];
    assert_run(shop("charges", "").path(), ERROR_AFTER_CHARGE, 1, &parts);
    for keys in [line, "needs-operator = { orders.state = ['failed', 3] }"] {
        assert_run(shop("charges", keys).path(), ERROR_AFTER_CHARGE, 0, &["HOLDS"]);
    }
    let rejected = "reject a request shop -> pay with HTTP 503 at POST /charges";
    super::lost_work::assert_undecided(shop("charges", "").path(), rejected, "`failed`");
}

#[test]
fn work_that_a_crash_interrupts_is_unfinished() {
    require_python!();
    let parts = ["FAILS shop: work-finishes", "the work on `orders` on shop stopped"];
    assert_run(shop("ships", "").path(), "kill shop, restart after 1s at 1.2s", 1, &parts);
    assert_run(
        shop("ships", "").path(),
        "freeze shop for 1s at 1.2s",
        0,
        &["rule work-finishes: holds"],
    );
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn neither_a_log_line_nor_a_new_file_hides_what_a_crash_has_lost() {
    require_python!();
    let kill = "kill shop, restart after 1s at 1.2s";
    assert_run(shop("ships logs", "").path(), kill, 1, &["FAILS shop: work-finishes"]);
    super::lost_work::assert_undecided(shop("forgets", "").path(), kill, "shop orders row missing");
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_saved_plan_still_tests_its_rule_after_the_fix() {
    require_python!();
    let broken = shop("", "");
    holdover(broken.path(), &["run", "--fault", RETRY, "--save", "seeds"]);
    fs::copy(shop("once", "").path().join("holdover.toml"), broken.path().join("holdover.toml"))
        .unwrap();
    let output = holdover(broken.path(), &["sweep", "--seeds", "1"]);
    let report = text(&output.stdout) + &text(&output.stderr);
    assert!(output.status.success() && !report.contains("stale:"), "{report}");
}

#[test]
fn a_late_retry_doubles_an_amount() {
    require_python!();
    let fault = "replace a response pay -> shop with HTTP 500 at POST /reports";
    let parts = ["FAILS shop: same-data", "this run | 200 reference | 100", "found by skipping"];
    assert_run(shop("rewards", "").path(), fault, 1, &parts);
    assert_run(shop("rewards once", "").path(), fault, 0, &["looked 24 h ahead"]);
}

#[test]
fn a_prepared_file_is_read_although_only_its_log_changes() {
    require_python!();
    let folder = shop("", "");
    let script = "import sqlite3; sqlite3.connect('shop.db').executescript('PRAGMA journal_mode = WAL; CREATE TABLE old (a)')";
    assert!(
        Command::new("python3")
            .args(["-c", script])
            .current_dir(folder.path())
            .status()
            .unwrap()
            .success()
    );
    assert_run(folder.path(), RETRY, 1, &["FAILS shop: same-data"]);
}

/// A client that repeats a statement until it has succeeded.
fn server(service: &str, schema: &str, command: &str) -> TempDir {
    let folder = folder();
    let file = format!(
        "name = 'points'
         [hosts.db]
         service = '{service}'
         init = 'schema.sql'
         [clients.app]
         command = ['sh', '-c', 'until timeout 3 {command}; do sleep 1; done']
         after = 'db'"
    );
    fs::write(folder.path().join("holdover.toml"), file).unwrap();
    fs::write(folder.path().join("schema.sql"), schema).unwrap();
    folder
}

/// `client` is a command that takes a statement.
fn assert_finds_a_doubled_update(
    service: &str,
    schema: &str,
    client: &str,
    table: &str,
    parts: &[&str],
) {
    let fault = format!("lose a response db -> app at UPDATE {table}");
    let update = |points| {
        server(
            service,
            schema,
            &format!("{client} \"UPDATE {table} SET points = {points} WHERE id = 7\""),
        )
    };
    let found = ["FAILS points: same-data", "this run | 7 | 200 reference | 7 | 100"];
    assert_run(update("points + 100").path(), &fault, 1, &found);
    assert_run(update("100").path(), &fault, 0, &[parts, &["rule same-data: holds"]].concat());
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn postgres_has_its_changed_rows_compared_in_any_database_and_schema() {
    if is_installed(Postgres::new().locate()) {
        let schema = "CREATE DATABASE shop;\n\\c shop\nCREATE SCHEMA club;
            CREATE TABLE club.members AS SELECT id, 0 AS points FROM generate_series(1, 40000) id;";
        let parts = ["compared the rows of db, where the workload writes `club.members`"];
        assert_finds_a_doubled_update(
            "postgres",
            schema,
            "psql -h db -U postgres shop -c",
            "club.members",
            &parts,
        );
    }
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_large_table_that_a_client_has_prepared_is_compared() {
    if is_installed(Postgres::new().locate()) {
        let update =
            "psql -h db -U postgres -c \"UPDATE members SET points = points + 100 WHERE id = 7\"";
        let folder = server("postgres", "CREATE TABLE members (id int, points int);", update);
        let preparation = "[clients.fill]
            command = ['psql', '-h', 'db', '-U', 'postgres', '-c', 'INSERT INTO members SELECT generate_series(1, 40000), 0']
            after = 'db'
            prepare = true";
        let file = folder.path().join("holdover.toml");
        fs::write(&file, [&fs::read_to_string(&file).unwrap(), preparation].join("\n")).unwrap();
        let fault = "lose a response db -> app at UPDATE members";
        assert_run(folder.path(), fault, 1, &["FAILS points: same-data", "this run | 7 | 200"]);
    }
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn mariadb_has_its_rows_compared_and_a_large_table_named() {
    if is_installed(MySql::new().locate()) {
        let schema = "CREATE TABLE members (id int PRIMARY KEY, points int); INSERT INTO members VALUES (7, 0);
            CREATE TABLE large AS SELECT seq FROM seq_1_to_10001;";
        let parts = ["did not compare `large` on db, because the limit is 10000 rows"];
        assert_finds_a_doubled_update(
            "mysql",
            schema,
            "mariadb --no-defaults -h db -u root app -e",
            "members",
            &parts,
        );
    }
}
