//! The ids that a system's own servers receive, without any stand-in or rule.

#![cfg(all(target_os = "linux", target_env = "gnu"))]

use std::fs;

use tempfile::TempDir;

use super::folder;
use super::light_http::write_script;
use super::lost_work::{assert_output, assert_run};

/// `rest` has further keys of the ledger, and then any tables.
fn shop(bug: &str, rest: &str) -> TempDir {
    let folder = folder();
    let file = format!(
        "name = 'shop'
         [hosts.shop]
         command = ['python3', '-S', 'shop.py', 'shop']
         env = {{ BUG = '{bug}' }}
         ready = {{ port = 80 }}
         [clients.tests]
         command = ['python3', '-S', 'shop.py', 'tests']
         after = ['shop', 'ledger']
         [hosts.ledger]
         command = ['python3', '-S', 'shop.py', 'ledger']
         ready = {{ port = 80 }}
         {rest}"
    );
    fs::write(folder.path().join("holdover.toml"), file).unwrap();
    write_script(folder.path(), "shop.py", include_str!("ids/shop.py"));
    folder
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_counter_repeats_an_id_after_a_restart() {
    const RESTART: &str = "kill shop, restart after 1s at 7s";
    require_python!();
    let parts = [
        "FAILS shop: one-intent-per-key",
        "two intents reached ledger with one `idempotency-key` in `POST /entries`",
        "first: POST /entries item=mug password=<credential> (from shop, id `op-1`)",
        "second: POST /entries item=cup password=<credential> (from shop, id `op-1`)",
        "A counter in memory repeats itself",
    ];
    let report = assert_output(shop("counter", "").path(), &["run", "--fault", RESTART], 1, &parts);
    assert!(!report.contains("opensesame"), "{report}");
    assert_run(shop("", "").path(), RESTART, 0, &["rule one-intent-per-key: holds"]);
    let known =
        "[[known]]\nrule = 'one-intent-per-key'\nsite = 'POST /entries'\nreason = 'It is old.'";
    assert_run(shop("counter", known).path(), RESTART, 0, &[]);
}

#[test]
fn a_retry_with_a_new_id_takes_effect_again() {
    const LOSS: &str = "lose a response ledger -> shop at POST /entries";
    require_python!();
    let parts = [
        "FAILS shop: effect-once",
        "because a second attempt had a new `idempotency-key`",
        "id `op-a-0`",
        "id `op-a-1`",
    ];
    assert_run(shop("new-id", "").path(), LOSS, 1, &parts);
    assert_run(shop("", "").path(), LOSS, 0, &["rule effect-once: holds"]);
}

#[test]
fn holdover_sends_a_used_key_with_another_payload() {
    const DESTINATION: &str = "destination = true";
    require_python!();
    let parts = [
        "FAILS shop: one-intent-per-key",
        "shop did not refuse `POST /orders` with a used `idempotency-key` and another payload",
        "second: POST /orders item=cup password=<credential> (from holdover",
    ];
    assert_output(shop("replay", DESTINATION).path(), &["run"], 1, &parts);
    let note = "note: `POST /orders` to shop is not refused";
    assert_output(shop("replay", "").path(), &["run"], 0, &[note]);
    let report = assert_output(shop("", DESTINATION).path(), &["run"], 0, &["HOLDS"]);
    assert!(!report.contains("another payload"), "{report}");
}
