//! PostgreSQL's durability, checked with its own clients.

use holdover::database::Database;
use holdover::prelude::*;
use holdover::process::Postgres;

use crate::support::{fault, is_skipped, power_loss_at_sync, run, runs, with_client};

/// pgbench's tables, with 100 accounts instead of 100,000.
const SCHEMA: &str = "
CREATE TABLE pgbench_branches AS SELECT 1 bid, 0 bbalance;
CREATE TABLE pgbench_tellers AS SELECT generate_series(1, 10) tid, 0 tbalance;
CREATE TABLE pgbench_accounts AS SELECT generate_series(1, 100) aid, 0 abalance;
ALTER TABLE pgbench_accounts ADD PRIMARY KEY (aid);
CREATE TABLE pgbench_history (tid int, bid int, aid int, delta int, mtime timestamp);
";

/// pgbench has no timeout, so `timeout` ends a client whose server has lost power.
const TRANSFERS: &str = r#"
pgbench --show-script=tpcb-like 2>&1 | sed s/100000/100/ >/tmp/script
retry timeout 1 pgbench -n -c2 -t10 -f /tmp/script
expect 't|t|t|t' "$(retry sql 'SELECT count(*) >= 20,
    sum(delta) = (SELECT sum(abalance) FROM pgbench_accounts),
    sum(delta) = (SELECT sum(tbalance) FROM pgbench_tellers),
    sum(delta) = (SELECT sum(bbalance) FROM pgbench_branches) FROM pgbench_history')"
"#;

const COMMIT_THEN_READ: &str = r#"
retry timeout 1 psql -Xc 'UPDATE pgbench_branches SET bbalance = 7'
expect 7 "$(retry timeout 1 psql -XAtc 'SELECT bbalance FROM pgbench_branches')"
"#;

fn bank() -> Postgres {
    Postgres::new().init_sql(SCHEMA)
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn pgbench_balances_agree_after_power_losses() {
    if is_skipped() {
        return;
    }
    // The client starts pgbench again after a fault, and so makes more transfers than in a reference.
    let system = with_client(bank().prepare().unwrap(), TRANSFERS)
        .database(Database::postgres("db").ignore("*"));
    for case in 0..runs(3) {
        // The second loss interrupts the recovery from the first, or the transfers after it.
        let first = 12 + case * 5 % 11;
        let faults = [
            power_loss_at_sync(first, case),
            power_loss_at_sync(first + 1 + case * 13 % 30, case + 2),
        ];
        assert_eq!(run(&system, &faults).finding, None, "{faults:?}");
    }
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn only_an_asynchronous_commit_is_lost() {
    if is_skipped() {
        return;
    }
    let system = |server: Postgres| {
        with_client(server.prepare().unwrap(), COMMIT_THEN_READ)
            .environment(Environment::default().only([FaultKind::Crash]))
    };
    let failure = system(bank().setting("synchronous_commit", "off"))
        .sweep()
        .runs(60)
        .first_failure()
        .unwrap();
    assert!(failure.finding.explanation().contains("expected 7, found 0"), "{failure:?}");
    println!("lost in run {}", failure.run + 1);
    assert_eq!(holdover::run::run(&system(bank()).into(), &failure.plan).unwrap().finding, None);
    system(bank()).sweep().runs(runs(4)).assert_holds();
}

#[test]
fn an_empty_lock_file_does_not_prevent_a_restart() {
    if is_skipped() {
        return;
    }
    let system = with_client(bank().prepare().unwrap(), COMMIT_THEN_READ);
    assert_eq!(run(&system, &[power_loss_at_sync(1, 0)]).finding, None);
}

#[test]
fn terminate_does_not_wait_for_clients() {
    if is_skipped() {
        return;
    }
    let script =
        "sql 'SELECT pg_sleep(9)' 2>&1 | grep 'administrator command'; retry sql 'SELECT 1'";
    let terminate = fault(
        "at.at_us = 1_000_000",
        "terminate = { host = 'db', grace_us = 5_000_000, restart_after_us = 1000 }",
    );
    assert_eq!(run(&with_client(bank().prepare().unwrap(), script), &[terminate]).finding, None);
}

#[test]
fn errors_name_their_cause() {
    if is_skipped() {
        return;
    }
    for (server, cause) in [
        (bank().init_sql("SELECT 1;\nSELEC 2;"), "2-inline:2: ERROR:  syntax error"),
        (bank().init_sql("S\0E\0"), "UTF-8"),
        (bank().init_file("absent.sql"), "cannot read `absent.sql`"),
        (bank().setting("colour", "red"), "unrecognized configuration parameter \"colour\""),
    ] {
        let error = server.prepare().unwrap_err();
        assert!(error.to_string().contains(cause) && !error.is_not_installed(), "{error}");
    }
    assert!(bank().tool("absent").unwrap_err().is_not_installed());
}

#[test]
fn a_missing_server_fails_the_run() {
    let system = system("missing", |world| {
        world.program("db", Postgres::new().executable("/absent/postgres"));
        world.client("client", || async {});
    });
    let finding = run(&system, &[]).finding.unwrap();
    assert_eq!(finding.class(), "host-starts");
    assert!(finding.explanation().contains("`/absent/postgres` was not found"));
}
