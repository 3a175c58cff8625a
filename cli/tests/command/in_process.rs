//! Clients that do the application's work themselves, and those that only look as if they did.

#![cfg(all(target_os = "linux", target_env = "gnu"))]

use std::fmt::Write as _;
use std::fs;
use std::process::Command;

use holdover::process::{Postgres, Redis};
use tempfile::TempDir;

use super::folder;
use super::lost_work::assert_output;
use super::tools::is_installed;

const SERVICES: [(&str, &str); 4] = [
    ("pay", "service = 'http'\nidempotency.header = 'Key'"),
    ("queue", "service = 'redis'"),
    ("cache", "service = 'redis'"),
    ("db", "service = 'postgres'\ninit = 'schema.sql'"),
];

fn python(steps: &[&str]) -> String {
    format!("{:?}", [&["python3", "-S", "shop.py"], steps].concat())
}

/// A client, a server unless its command is empty, and the services that these name.
fn shop(client: &str, server: &str) -> TempDir {
    let mut services = String::new();
    let mut names = Vec::new();
    for (name, keys) in SERVICES {
        if [client, server].iter().any(|command| command.contains(&format!("{name} "))) {
            writeln!(services, "[hosts.{name}]\n{keys}").unwrap();
            names.push(name);
        }
    }
    if !server.is_empty() {
        writeln!(services, "[hosts.web]\ncommand = {server}\nready.port = 80\nafter = {names:?}")
            .unwrap();
        names.push("web");
    }
    let system = format!(
        "name = 'shop'\nfaults.only = ['lose-response']\n{services}\
         [clients.tests]\ncommand = {client}\nafter = {names:?}\nmay-fail = true\n\
         [[rules]]\nname = 'once'\nunique.event = 'started'"
    );
    let folder = folder();
    fs::write(folder.path().join("holdover.toml"), system).unwrap();
    fs::write(folder.path().join("shop.py"), include_str!("in_process/shop.py")).unwrap();
    let schema = "CREATE TABLE orders (id int); CREATE TABLE jobs (id int);";
    fs::write(folder.path().join("schema.sql"), schema).unwrap();
    folder
}

/// The hosts at which a sweep says that the client does the application's work.
fn own_work(client: &str, server: &str) -> Option<String> {
    let [own_work, _] = named_hosts(&shop(client, server));
    own_work
}

/// The hosts of the client's own work, and of its test data.
fn named_hosts(folder: &TempDir) -> [Option<String>; 2] {
    let output = super::holdover(folder.path(), &["sweep", "--seeds", "1", "-j1", "--json"]);
    let report = super::json(&output);
    assert_eq!(report["failures"], serde_json::json!([]), "{report:#}");
    let notes = [
        ("the client tests writes to ", " itself"),
        ("the writes of the client tests to ", " were"),
    ];
    notes.map(|(before, after)| {
        report["caveats"].as_array().unwrap().iter().find_map(|caveat| {
            Some(caveat.as_str()?.strip_prefix(before)?.split_once(after)?.0.into())
        })
    })
}

fn replace_in_system(folder: &TempDir, old: &str, new: &str) {
    let file = folder.path().join("holdover.toml");
    fs::write(&file, fs::read_to_string(&file).unwrap().replacen(old, new, 1)).unwrap();
}

#[test]
fn a_guess_about_test_data_is_named_and_a_key_replaces_it() {
    require_python!();
    let client = python(&["pay POST /customers", "web POST /orders"]);
    let pay = || Some("pay".to_owned());
    for (key, expected) in [
        ("", [None, pay()]),
        ("in-process = true", [pay(), None]),
        ("in-process = false", [None, None]),
    ] {
        let folder = shop(&client, &python(&["pay GET /customers", "serve"]));
        replace_in_system(&folder, "may-fail = true", &format!("may-fail = true\n{key}"));
        assert_eq!(named_hosts(&folder), expected, "{key}");
    }
}

#[test]
fn a_webhook_to_a_server_does_not_explain_a_charge() {
    require_python!();
    let webhooks = "service = 'http'\nwebhooks.url = 'http://web/hooks'\n\
                    routes = [{ request = 'POST /charges', webhook = { type = 'paid' } }]";
    for (steps, is_own_work) in
        [(&["pay POST /charges"][..], true), (&["pay POST /charges", "web GET /orders"], false)]
    {
        let folder = shop(&python(steps), &python(&["serve"]));
        replace_in_system(&folder, "service = 'http'", webhooks);
        let [own_work, test_data] = named_hosts(&folder);
        assert_eq!((own_work.is_some(), test_data.is_some()), (is_own_work, !is_own_work));
    }
}

#[test]
fn a_host_with_an_unknown_protocol_may_be_a_broker() {
    require_python!();
    let client = python(&["pay POST /charges", "web binary"]);
    let server = python(&["pay GET /balance", "serve"]);
    assert_eq!(own_work(&client, &server).as_deref(), Some("pay"));
}

#[test]
fn a_charge_from_the_tests_own_process_does_not_hold_and_keeps_its_exit_code() {
    require_python!();
    let folder = shop(&python(&["pay POST /charges"]), "");
    let sweep = ["sweep", "--seeds", "8", "-j1", "--junit", "junit.xml"];
    let parts = [
        "PARTIAL shop: no failure in all ",
        "NOT CHECKED: a crash or a retry of the work that tests does",
        "examples/programs/in-process",
    ];
    assert!(!assert_output(folder.path(), &sweep, 0, &parts).contains("HOLDS"));
    let junit = fs::read_to_string(folder.path().join("junit.xml")).unwrap();
    assert!(junit.contains("in-process work of tests"), "{junit}");
}

#[test]
fn a_single_run_names_a_charge_from_the_tests_own_process() {
    require_python!();
    let folder = shop(&python(&["pay POST /charges"]), "");
    let note = "note: the client tests writes to pay itself";
    assert_output(folder.path(), &["run"], 0, &[note, "PARTIAL", "no fault can reach"]);

    replace_in_system(&folder, "may-fail = true", "may-fail = true\nin-process = false");
    assert!(!assert_output(folder.path(), &["run"], 0, &[]).contains(note));
}

#[test]
fn a_client_may_prepare_or_read_a_stand_in_that_a_server_uses() {
    require_python!();
    let server = python(&["pay GET /customers", "serve"]);
    for (steps, expected) in [
        (&["pay POST /customers", "web POST /orders"][..], None),
        (&["pay GET /charges", "pay POST /charges/search"], None),
        (&["pay POST /charges"], Some("pay")),
    ] {
        assert_eq!(own_work(&python(steps), &server).as_deref(), expected, "{steps:?}");
    }
    // A request to a server that never calls the stand-in explains nothing.
    let client = python(&["web GET /health", "pay POST /charges"]);
    assert_eq!(own_work(&client, &python(&["serve"])).as_deref(), Some("pay"));
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_client_may_enqueue_jobs_or_seed_a_store_but_not_write_to_two() {
    if !is_installed(Redis::new().locate()) {
        return;
    }
    let worker = python(&["queue LPOP jobs", "cache GET order", "serve"]);
    for (steps, server, expected) in [
        (&["queue SET job 7", "queue LPUSH jobs 7"][..], &*worker, None),
        (&["cache SET order 7", "queue LPUSH jobs 7", "web GET /orders"], &worker, None),
        (&["cache SET order 7", "queue LPUSH jobs 7"], &worker, Some("cache and queue")),
        (&["cache SET order 7"], "", Some("cache")),
        (&["cache GET order"], "", None),
    ] {
        assert_eq!(own_work(&python(steps), server).as_deref(), expected, "{steps:?}");
    }
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn one_transaction_hands_a_job_over_and_two_do_not() {
    if !is_installed(Postgres::new().locate())
        || !is_installed(Command::new("psql").arg("--version").output())
    {
        return;
    }
    let psql =
        |statements: &[&str]| format!("psql -h db -U postgres -c '{}'", statements.join("' -c '"));
    let shell = |script: String| format!("{:?}", ["sh", "-c", &script]);
    let worker = shell(psql(&["SELECT id FROM jobs"]) + "; exec python3 -S shop.py serve");
    let [order, job] = ["INSERT INTO orders VALUES (7)", "INSERT INTO jobs VALUES (7)"];
    for (statements, expected) in [
        (&["BEGIN", order, job, "COMMIT"][..], None),
        (&[order, job], Some("db")),
        (&["BEGIN", order, "ROLLBACK"], Some("db")),
    ] {
        let client = shell(format!("echo event=started; {}", psql(statements)));
        assert_eq!(own_work(&client, &worker).as_deref(), expected, "{statements:?}");
    }
}
