//! Proxy faults in system files, between Python's HTTP client and server.

#![cfg(all(target_os = "linux", target_env = "gnu"))]

use std::fs;
use std::path::Path;

use super::system_files::output;
use super::{folder, holdover, json};

const CORRECT: &str = "status key timeout";

/// Writes a system whose shop has these safeguards, with the contents of its `[faults]` table.
fn system(safeguards: &str, faults: &str) -> tempfile::TempDir {
    let folder = folder();
    for name in ["provider.py", "shop.py"] {
        let source = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/payments").join(name);
        fs::copy(source, folder.path().join(name)).unwrap();
    }
    let command: Vec<_> =
        ["/usr/bin/python3", "-S", "shop.py"].into_iter().chain(safeguards.split(' ')).collect();
    let text = format!(
        "name = 'shop'
        [hosts.provider]
        command = ['/usr/bin/python3', '-S', 'provider.py']
        ready = {{ port = 8000 }}
        [clients.shop]
        command = {command:?}
        after = ['provider']
        [[rules]]
        name = 'paid-once'
        unique = {{ event = 'paid', by = 'order' }}
        [[rules]]
        name = 'gets-paid'
        eventually = {{ event = 'ordered', then = 'paid', by = 'order' }}
        [faults]
        {faults}"
    );
    fs::write(folder.path().join("holdover.toml"), text).unwrap();
    folder
}

/// Replays a handwritten plan with one fault at the shop's request.
#[track_caller]
fn replay(safeguards: &str, faults: &str, kind: &str, code: i32) -> String {
    let folder = system(safeguards, faults);
    let plan = format!(
        "format = 2
        system = 'shop'
        [plan]
        seed = 0
        heal_at_us = 10000000
        link = {{ latency_us_min = 1000, latency_us_max = 1000 }}
        work = {{ system_file = 'holdover.toml' }}
        [[plan.faults]]
        trigger.before-packet = {{ from = 'shop', to = 'provider', nth = 1 }}
        fault.lose-message = {{ from = 'shop', to = 'provider', kind = 'proxy: {kind}', times = 1 }}
        [expected]
        finding = 'none'
        explanation = ''
        version = '0.1.0'
        digest = '{}'",
        "0".repeat(64)
    );
    fs::write(folder.path().join("plan.toml"), plan).unwrap();
    output(folder.path(), "replay plan.toml", code)
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn each_fault_breaks_a_program_and_spares_its_correct_twin() {
    for (kind, buggy, rule, description) in [
        ("http-error-before 429", "key timeout", "gets-paid", "reject a request shop -> provider"),
        ("http-error-after 502", "status timeout", "paid-once", "with HTTP 502"),
        ("duplicate-request", "status timeout", "paid-once", "duplicate a request"),
        ("forget-connection", "status key", "everything-settles", "forget a connection"),
    ] {
        let report = replay(buggy, "", kind, 1);
        assert!(report.contains(rule) && report.contains(description), "{report}");
        assert!(!report.contains("lose-message") && !report.contains("proxy: "), "{report}");
        replay(CORRECT, "", kind, 0);
    }
    replay("status key keepalive", "", "forget-connection", 0);
}

#[test]
fn an_excluded_or_invalid_fault_is_refused() {
    for (faults, kind, reason) in [
        ("only = ['kill']", "duplicate-request", "faults are limited to kill"),
        ("only = ['http-error-after']", "duplicate-request", "limited to http-error-after"),
        ("without = ['http-error-after']", "http-error-after 500", "exclude http-error-after"),
        ("without = ['lose-request']", "http-error-before 503", "exclude lose-request"),
        ("never.provider = ['duplicate-request']", "duplicate-request", "provider is exempt from"),
        ("never-apart = [['shop', 'provider']]", "forget-connection", "never partitioned"),
        ("", "teapot", "unknown proxy fault `proxy: teapot`"),
        ("", "http-error-after 200", "expected 400 to 599"),
        ("only = ['http-error']", "duplicate-request", "http-error-before"),
    ] {
        let error = replay(CORRECT, faults, kind, 2);
        assert!(error.contains(reason), "{faults}: {error}");
    }
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_sweep_names_shrinks_and_saves_a_proxy_fault() {
    let folder = system("status timeout", "only = ['duplicate-request']");
    let arguments = ["sweep", "holdover.toml", "--seeds", "4", "-j1", "--json"];
    let report = json(&holdover(folder.path(), &arguments));
    let failure = &report["failures"][0];
    assert_eq!(
        failure["class"]["fault_kinds"],
        serde_json::json!(["duplicate-request"]),
        "{report}"
    );
    assert_eq!(failure["class"]["roles"], serde_json::json!(["provider", "shop"]));
    assert!(!report.to_string().contains("lose-message"), "{report}");
    let replayed =
        output(folder.path(), &format!("replay {}", failure["saved"].as_str().unwrap()), 1);
    assert!(replayed.contains("from shop to provider twice"), "{replayed}");
}
