//! `service = "smtp"`.

#![cfg(all(target_os = "linux", target_env = "gnu"))]

use std::fs;

use tempfile::TempDir;

use super::light_http::write_script;
use super::lost_work::assert_run;
use super::system_files::{output, system};
use super::{folder, is_refused};

const MAIL: &str = "[hosts.mail]\nservice = 'smtp'\naliases = 'smtp.mail.example'\n";

const LOST_REPLY: &str = "lose a response mail -> shop before the response to MESSAGE";
const LOST_MESSAGE: &str = "lose a request shop -> mail before MESSAGE";

fn shop(mode: &str, port: u16, tables: &str) -> TempDir {
    let folder = folder();
    let file = format!(
        "name = 'shop'
         [hosts.shop]
         command = ['python3', '-S', 'shop.py', 'serve']
         env = {{ MODE = '{mode}', PORT = {port} }}
         ready = {{ port = 80 }}
         [clients.tests]
         command = ['python3', '-S', 'shop.py', 'order']
         after = 'shop'
         may-fail = true
         {MAIL}{tables}"
    );
    fs::write(folder.path().join("holdover.toml"), file).unwrap();
    write_script(folder.path(), "shop.py", include_str!("mail/shop.py"));
    folder
}

#[test]
fn a_retry_after_a_lost_reply_sends_a_second_mail_also_behind_starttls() {
    require_python!();
    let parts = [
        "FAILS shop: effect-once",
        "both: MESSAGE from=shop@a.example subject=Receipt text=Thanks to=ann@b.example (from shop)",
        "SMTP has no idempotency key",
    ];
    assert_run(shop("retries", 587, "").path(), LOST_REPLY, 1, &parts);
    assert_run(shop("returns", 25, "").path(), LOST_REPLY, 0, &["rule effect-once: holds"]);
}

#[test]
fn a_swallowed_error_loses_a_mail() {
    require_python!();
    let parts = ["FAILS shop: work-finishes", "the next step, shop's `MESSAGE` to mail, never"];
    assert_run(shop("swallows", 25, "").path(), LOST_MESSAGE, 1, &parts);
    assert_run(shop("returns", 25, "").path(), LOST_MESSAGE, 0, &["rule work-finishes: holds"]);
}

#[test]
fn a_route_accepts_a_second_copy() {
    require_python!();
    let route = "routes = [{ request = 'MESSAGE', repeatable = true }]";
    assert_run(shop("retries", 25, route).path(), LOST_REPLY, 0, &["rule work-finishes: holds"]);
}

#[test]
fn implicit_tls_works_and_no_login_is_shown() {
    require_python!();
    let folder = shop("returns", 465, "routes = [{ request = 'MESSAGE', event = 'mailed' }]");
    let report = output(folder.path(), "run", 0);
    assert!(report.contains("mailed from=\"shop@a.example\""), "{report}");
    assert!(!report.contains("hunter2") && !report.contains("AHNob3AAaHVudGVyMg"), "{report}");
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn the_core_faults_find_a_second_mail() {
    let sweep = "sweep -j1 --depth effects --fail-fast --no-shrink --seeds 10";
    let report = output(shop("retries", 587, "work-finishes = false").path(), sweep, 1);
    assert!(report.contains("FAILED effect-once"), "{report}");
}

#[test]
fn the_keys_of_http_are_refused_at_their_line() {
    for (keys, problem) in [
        ("idempotency = { header = 'Key' }", "`service = \"smtp\"` is no HTTP API"),
        (
            "routes = [{ request = 'POST /send' }]",
            "the only request of `service = \"smtp\"` is \"MESSAGE\"",
        ),
        ("routes = [{ request = 'MESSAGE', status = 500 }]", "`status` needs an HTTP API"),
    ] {
        let folder = system(&format!("{MAIL}{keys}"), "paid");
        is_refused(folder.path(), &["run"], &["holdover.toml:7: ", problem]);
    }
}

#[test]
fn a_mail_that_a_test_reads_and_deletes_still_counts() {
    require_python!();
    let reader = r#"
[clients.reader]
after = "tests"
command = ["python3", "-S", "-c", """
import json
from light_http import request
assert json.loads(request('mail', 'GET', '/email', port=1080).body)[0]['subject'] == 'Receipt'
assert request('mail', 'DELETE', '/api/v1/messages', port=8025).status < 300
print('left:', json.loads(request('mail', 'GET', '/api/v2/messages', port=8025).body)['total'])
"""]"#;
    let folder = shop("retries", 25, reader);
    let report = output(folder.path(), "run", 0);
    assert!(report.contains("left: 0") && report.contains("HOLDS"), "{report}");
    assert_run(folder.path(), LOST_REPLY, 1, &["FAILS shop: effect-once"]);
}
