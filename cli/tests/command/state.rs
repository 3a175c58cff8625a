//! The state that is in no table: read-back, Redis and files.

#![cfg(all(target_os = "linux", target_env = "gnu"))]

use std::fs;

use holdover::process::Redis;
use tempfile::TempDir;

use super::light_http::write_script;
use super::lost_work::{assert_output, assert_run};
use super::tools::is_installed;
use super::{folder, holdover};

const LOST: &str = "lose a response wallet -> tests at POST /deposits";
const REDIS: &str = "[hosts.redis]\nservice = 'redis'\nsettings = { requirepass = 'opensesame' }";

/// `keys` are those of the server, and then those of its client.
fn wallet(test: &str, store: &str, [server_keys, client_keys]: [&str; 2]) -> TempDir {
    let folder = folder();
    let file = format!(
        "name = 'wallet'
         settle-timeout = '20s'
         [hosts.wallet]
         command = ['python3', '-S', 'wallet.py', 'serve']
         env-file = '.env'
         env.STORE = '{store}'
         volumes = ['/data']
         ready = {{ port = 80 }}
         {server_keys}
         [clients.tests]
         command = ['python3', '-S', 'wallet.py', '{test}']
         env-file = '.env'
         after = 'wallet'
         {client_keys}"
    );
    fs::write(folder.path().join("holdover.toml"), file).unwrap();
    fs::write(folder.path().join(".env"), "API_KEY=key-5f0c2a9e41d7b3c8\n").unwrap();
    write_script(folder.path(), "wallet.py", include_str!("state/wallet.py"));
    folder
}

#[test]
fn a_read_shows_a_doubled_deposit_in_memory() {
    require_python!();
    let parts = ["FAILS wallet: same-data", "`GET /balance`", "cents | 60 | 30"];
    assert_run(wallet("read", "", ["", ""]).path(), LOST, 1, &parts);
    assert_run(wallet("read", "", ["env.FIXED = 1", ""]).path(), LOST, 0, &["HOLDS", "same-data"]);
    assert_run(wallet("read", "", ["", "read-back = false"]).path(), LOST, 0, &["built-in checks"]);
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn the_settings_add_a_read_or_accept_its_answer() {
    require_python!();
    let further = wallet("write", "", ["", "read-back = ['GET /balance']"]);
    assert_run(further.path(), LOST, 1, &["cents | 60 | 30"]);
    assert_run(wallet("read", "", ["ignore = ['GET /balance.cents']", ""]).path(), LOST, 0, &[]);
    let known = "[[known]]\nrule = 'same-data'\nsite = 'read GET /balance'\nreason = 'Later.'";
    assert_run(wallet("read", "", ["", known]).path(), LOST, 0, &["Later."]);
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn the_values_of_a_file_are_masked_and_escaped() {
    require_python!();
    let folder = wallet("write", "file", ["", ""]);
    let output = holdover(folder.path(), &["run", "--fault", LOST, "--save", "plan.toml"]);
    holdover(folder.path(), &["replay", "plan.toml", "--html", "a.html"]);
    let terminal = String::from_utf8(output.stdout).unwrap();
    assert!(
        terminal.contains("`/data/deposits.json`") && terminal.contains("<masked>"),
        "{terminal}"
    );
    let page = fs::read_to_string(folder.path().join("a.html")).unwrap();
    for text in [&terminal, &page] {
        assert!(
            !["huntertwo", "\x1b[2J", "\n::error"].iter().any(|part| text.contains(part)),
            "{text}"
        );
    }
    assert!(!page.contains("<b>\\"));
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn each_type_of_key_is_compared_unless_it_expires() {
    require_python!();
    if !is_installed(Redis::new().locate()) {
        return;
    }
    let mut ignored = Vec::new();
    for (kind, version) in [
        ("hash", "`HINCRBY` set cents from 30 to 60"),
        ("list", "added [].account = ann"),
        ("set", "added [].id = 2"),
        ("sorted", "set score.cents from 30 to 60"),
        ("stream", "added [].cents = 30"),
        ("string", "added it with value = 30 (wallet.py:"),
        ("", ""),
    ] {
        let redis = format!("{REDIS}\nignore = {ignored:?}");
        let folder = wallet("write", "redis", ["after = 'redis'", &redis]);
        if kind.is_empty() {
            assert_run(folder.path(), LOST, 0, &["`cache:ann`"]);
        } else {
            let key = format!("the key `{kind}:ann`");
            let parts = [&*format!("{key} on redis"), &format!("versions of {key}"), version];
            let report = assert_output(folder.path(), &["run", "--fault", LOST], 1, &parts);
            assert!(!report.contains("hunter"), "{report}");
        }
        ignored.push(format!("{kind}:*"));
    }
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_clean_up_hides_no_doubled_key() {
    require_python!();
    if is_installed(Redis::new().locate()) {
        let folder = wallet("tidy", "redis", ["after = 'redis'", REDIS]);
        assert_run(folder.path(), LOST, 1, &["the key `hash:ann`", "DELETE /deposits"]);
    }
}

#[test]
fn a_misplaced_or_malformed_read_says_what_is_accepted() {
    for (keys, expected) in [
        (["", "read-back = ['POST /a']"], "expected a read such as \"GET /orders\""),
        (["", "read-back = 'GET /a'"], "a list of reads"),
        (["read-back = false", ""], "`read-back` applies to clients"),
        (["[hosts.other]\nservice = 'http'\nread-back = false", ""], "`read-back`"),
    ] {
        assert_run(wallet("read", "", keys).path(), LOST, 2, &[expected]);
    }
}

/// Loses the response to a payment in the shop of `state/shop.py`, which is in `directory` below a temporary one.
#[track_caller]
fn assert_payment(mode: &str, directory: &str, client_keys: &str, code: i32, parts: &[&str]) {
    let folder = folder();
    let project = folder.path().join(directory);
    let file = format!(
        "name = '{mode}'
         settle-timeout = '20s'
         [hosts.shop]
         command = ['python3', '-S', 'shop.py', 'serve']
         env.MODE = '{mode}'
         ready = {{ port = 80 }}
         [clients.tests]
         command = ['python3', '-S', 'shop.py', 'test']
         env.MODE = '{mode}'
         after = 'shop'
         may-fail = true
         {client_keys}"
    );
    fs::create_dir_all(&project).unwrap();
    fs::write(project.join("holdover.toml"), file).unwrap();
    write_script(&project, "shop.py", include_str!("state/shop.py"));
    assert_run(&project, "lose a response shop -> tests at POST /payments", code, parts);
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_bug_and_its_fix_keep_their_verdicts_under_changes_that_should_not_matter() {
    require_python!();
    for (mode, directory) in
        [("serial", "shop"), ("timer gzip", "shop"), ("files letters", "logs/stats")]
    {
        assert_payment(mode, directory, "", 1, &["same-data is broken", "cents | 50 | 25"]);
        assert_payment(&format!("fixed {mode}"), directory, "", 0, &["same-data: holds", "HOLDS"]);
    }
}

#[test]
fn a_read_that_fails_or_writes_after_its_response_is_named() {
    require_python!();
    let parts = [
        "`GET /download` on shop, because such a read makes its server write",
        "`GET /odrers` on shop, because the read gets the status 404",
        "compared the answers of shop to `GET /orders/",
        "UNDECIDED",
    ];
    assert_payment("fixed download", "shop", "read-back = ['GET /odrers']", 1, &parts);
}
