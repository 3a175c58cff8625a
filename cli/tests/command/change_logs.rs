//! MariaDB says what each statement has changed, whatever its text and its row count suggest.

#![cfg(all(target_os = "linux", target_env = "gnu"))]

use std::fs;

use holdover::process::MySql;
use tempfile::TempDir;

use super::folder;
use super::lost_work::assert_run;
use super::sql_servers::system_file;
use super::tools::is_installed;

const SCHEMA: &str = "CREATE TABLE accounts (name varchar(20) PRIMARY KEY, cents int);
    INSERT INTO accounts VALUES ('ann', 0);
    CREATE TABLE deposits (cents int);
    CREATE VIEW open_accounts AS SELECT * FROM accounts WHERE cents >= 0;
    DELIMITER //
    CREATE FUNCTION deposit(amount int, kept int) RETURNS int
        BEGIN UPDATE accounts SET cents = kept * cents + amount; RETURN 1; END //";

/// `keys` are further ones of the server.
fn bank(statement: &str, keys: &str) -> TempDir {
    let folder = folder();
    let client = "mariadb --no-defaults --skip-reconnect -h db -u root app -e";
    let keys = format!("service = 'mysql'\ninit = 'schema.sql'\n{keys}");
    let file = system_file("bank", client, statement, &keys);
    fs::write(folder.path().join("holdover.toml"), file).unwrap();
    fs::write(folder.path().join("schema.sql"), SCHEMA).unwrap();
    folder
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_deposit_through_a_view_or_a_function_is_doubled() {
    if !is_installed(MySql::new().locate()) {
        return;
    }
    let doubled = ["FAILS bank: same-data", "the row `ann`", "set cents from 25 to 50"];
    for (label, doubles, once) in [
        (
            "UPDATE open_accounts",
            "UPDATE open_accounts SET cents = cents + 25",
            "UPDATE open_accounts SET cents = 25",
        ),
        ("SELECT deposit()", "SELECT deposit(25, 1)", "SELECT deposit(25, 0)"),
    ] {
        let fault = format!("lose a response db -> app at {label}");
        assert_run(bank(doubles, "").path(), &fault, 1, &doubled);
        assert_run(bank(once, "").path(), &fault, 0, &["rule same-data: holds"]);
    }
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_server_without_the_log_is_named() {
    if is_installed(MySql::new().locate()) {
        let folder = bank("UPDATE accounts SET cents = 25", "settings.skip-log-bin = 'on'");
        let fault = "lose a response db -> app at UPDATE accounts";
        assert_run(folder.path(), fault, 0, &["the changes of db were not read"]);
    }
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_write_counts_although_its_session_keeps_it_out_of_the_log() {
    if is_installed(MySql::new().locate()) {
        let folder = bank("SET sql_log_bin = 0; INSERT INTO deposits VALUES (25)", "");
        let fault = "lose a response db -> app at INSERT deposits";
        assert_run(folder.path(), fault, 1, &["a write to it was repeated"]);
    }
}
