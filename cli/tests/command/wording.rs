//! The order of a failure's report, and the statements that it must not make.

#![cfg(all(target_os = "linux", target_env = "gnu"))]

use std::fs;

use tempfile::TempDir;

use super::host_keys::project;
use super::lost_work::assert_output;

const LIBRARY: &str = r#"import http.client, json, sys, threading, time
def call(host, method, path, body=None):
    connection = http.client.HTTPConnection(host, timeout=2)
    connection.request(method, path, json.dumps(body), {"Content-Type": "application/json"})
    return connection.getresponse().read()
def retry(*request):
    while True:
        try:
            return call(*request)
        except OSError:
            pass
"#;

const API: &str = "hosts.pay.service = 'http'\nhosts.queue.service = 'http'";

/// `PYTHON` in the tables stands for the start of a command.
fn system(tables: &str, scripts: &[(&str, &str)]) -> TempDir {
    let folder = project(&tables.replace("PYTHON", "command = ['python3', '-S',"), &[]);
    for (name, script) in scripts {
        fs::write(folder.path().join(name), [LIBRARY, script].concat()).unwrap();
    }
    folder
}

fn app(tables: &str, script: &str) -> TempDir {
    system(&format!("{tables}\n[clients.app]\nPYTHON 'app.py']"), &[("app.py", script)])
}

#[track_caller]
fn between<'a>(report: &'a str, start: &str, end: &str) -> &'a str {
    let (_, rest) = report.split_once(start).expect(report);
    rest.split_once(end).expect(report).0.trim()
}

#[test]
fn the_consequence_comes_first_and_each_step_once() {
    require_python!();
    let folder = app(API, "retry('pay', 'POST', '/charges', {'order': 7})");
    let run =
        ["run", "--fault", "lose a response pay -> app after POST /charges", "--save", "lost.toml"];
    let parts = [
        "FAILED effect-once: `POST /charges` took effect 2 times on pay, but once without faults: both: POST /charges order=7 (from app, no key)",
        "what happened",
        "how to fix it",
        "timeline",
        "plan network:",
        "This breaks `effect-once`",
        "digest",
    ];
    for arguments in [&run[..], &["replay", "lost.toml", "--html", "lost.html"]] {
        let report = assert_output(folder.path(), arguments, 1, &parts);
        assert!(parts.map(|part| report.find(part)).is_sorted(), "{report}");
        assert_eq!(
            between(&report, "what happened", "how to fix it"),
            "1. app's `POST /charges` took effect on pay; the code is at app.py:4 in call, \
             `connection.request(method, path, json.dumps(body...`, called from app.py:9, from app.py:12. \
             2. the response from pay to app was lost, and the connection was reset, after `POST /charges`. \
             3. app's second `POST /charges` took effect on pay."
        );
    }
    let page = fs::read_to_string(folder.path().join("lost.html")).unwrap();
    assert!(
        page.contains(r#""steps":["app's `POST /charges` took"#)
            && page.contains(r#""remedies":["If the real"#)
    );
}

#[test]
fn an_error_after_an_effect_shares_its_step() {
    require_python!();
    let folder =
        app(API, "while b'order' not in call('pay', 'POST', '/charges', {'order': 7}): pass");
    let run = ["run", "--fault", "replace a response pay -> app with HTTP 500 at POST /charges"];
    let parts = [
        "1. app's `POST /charges` took effect on pay, but a proxy replaced the response with 500; the code is at app.py:4",
        "2. app's second `POST /charges` took effect on pay. how to fix it",
    ];
    assert_output(folder.path(), &run, 1, &parts);
}

const UNIQUE: &str = "rules = [{ name = 'once', unique = { event = 'done', by = 'job' } }]";

#[test]
fn a_request_that_was_retried_is_not_said_to_be_missing() {
    require_python!();
    let script =
        "print('event=done job=1'); retry('pay', 'PUT', '/state', 1); print('event=done job=1')";
    let fault = ["run", "--fault", "lose a request app -> pay at PUT /state"];
    let report = assert_output(
        app(&format!("{UNIQUE}\n{API}"), script).path(),
        &fault,
        1,
        &["app retried `PUT /state`"],
    );
    assert!(!report.contains("had not reached"), "{report}");
}

#[test]
fn the_request_of_another_job_is_no_retry_and_heartbeats_do_not_open_the_timeline() {
    require_python!();
    let script = "
def beat():
    for count in range(1000):
        call('queue', 'PUT', '/heartbeat', {'count': count})
        time.sleep(4)
threading.Thread(target=beat, daemon=True).start()
time.sleep(13)
for job in 1, 2:
    try:
        call('pay', 'PUT', '/state', {'job': job})
    except OSError:
        pass
    print('event=done job=all', flush=True)";
    let fault = ["run", "--fault", "lose a response pay -> app after PUT /state"];
    let report = assert_output(
        app(&format!("{UNIQUE}\n{API}"), script).path(),
        &fault,
        1,
        &["app sent another `PUT /state`"],
    );
    assert!(!report.contains("retried"), "{report}");
    assert!(!between(&report, "what happened", "plan network").contains("heartbeat"), "{report}");
}

#[test]
fn an_error_of_a_stand_in_has_its_reason() {
    require_python!();
    let script = "sys.exit('error' in json.loads(call('api.stripe.com', 'POST', '/v1/payment_intents', {'currency': 'usd'})))";
    let reason = r#"POST /v1/payment_intents => 400 ("Missing required param: amount.")"#;
    assert_output(app("hosts.stripe.service = 'stripe'", script).path(), &["run"], 1, &[reason]);
}

#[test]
fn a_guess_is_blamed_only_for_the_failure_of_its_recipient() {
    require_python!();
    let tables =
        format!("{API}\n[hosts.other]\nPYTHON 'other.py']\n[clients.app]\nPYTHON 'app.py']");
    let read = "json.loads(call('pay', 'GET', '/rates/eur') or '{}')";
    let is_blamed = |app: &str, other: &str, faults: &[&str], code| {
        let folder = system(&tables, &[("app.py", app)]);
        fs::write(folder.path().join("other.py"), format!("import time\n{other}")).unwrap();
        let arguments: Vec<_> = ["run"].into_iter().chain(faults.iter().copied()).collect();
        assert_output(folder.path(), &arguments, code, &[])
            .contains("failed after the guessed response")
    };
    let write = "retry('pay', 'POST', '/charges', {'order': 7})";
    let idle = "time.sleep(9999)";
    assert!(is_blamed(&format!("json.loads({write})['status']"), idle, &[], 1));
    assert!(!is_blamed(
        &format!("{write}; time.sleep(30)"),
        "time.sleep(0.5); None['status']",
        &[],
        1
    ));

    let complains = format!("{write}; {read}; time.sleep(0.5); print('TypeError: fetch failed')");
    let kill = ["--fault", "kill other, restart after 1s at 300ms"];
    assert!(is_blamed(&complains, idle, &[], 0));
    assert!(!is_blamed(&complains, idle, &kill, 0));
}
