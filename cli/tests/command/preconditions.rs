//! The keys `fence`, `version` and `unique` of a stand-in's routes.

#![cfg(all(target_os = "linux", target_env = "gnu"))]

use std::fs;

use tempfile::TempDir;

use super::host_keys::assert_has;
use super::light_http::write_script;
use super::lost_work::assert_run;
use super::{folder, holdover, is_refused, text};

const CREATE: &str = r#"import light_http
while True:
    try:
        if light_http.request("git", "POST", "/repos", '{"name": "website"}', timeout=2).status in (201, 409):
            break
    except OSError:
        pass
"#;

fn system(route: &str) -> TempDir {
    let folder = folder();
    let text = format!(
        "name = 'repos'\n[clients.app]\ncommand = ['python3', '-S', 'app.py']\nafter = 'git'\n\
         [hosts.git]\nservice = 'http'\n[[hosts.git.routes]]\nrequest = 'POST /repos'\n{route}\n"
    );
    fs::write(folder.path().join("holdover.toml"), text).unwrap();
    write_script(folder.path(), "app.py", CREATE);
    folder
}

#[test]
fn a_report_offers_the_key_with_which_a_repetition_is_refused() {
    require_python!();
    let run = |route, code| {
        let fault = "lose a response git -> app after POST /repos";
        let run = holdover(system(route).path(), &["run", "--fault", fault]);
        let report = text(&run.stderr) + &text(&run.stdout);
        assert_eq!(run.status.code(), Some(code), "{report}");
        report.split_whitespace().collect::<Vec<_>>().join(" ")
    };
    assert_has(&run("", 1), "give its route `unique = [\"name\"]`");
    run("unique = ['name']", 0);
}

#[test]
fn a_report_offers_both_keys_that_would_refuse_an_older_version() {
    const RENAME: &str = r#"import contextlib, light_http
for rev, name in [(1, "draft"), (2, "final")]:
    while True:
        with contextlib.suppress(OSError):
            light_http.request("git", "PUT", "/repos/7", f'{{"name": "{name}", "rev": {rev}}}', timeout=2)
            break
"#;
    require_python!();
    let run = |key, code, parts: &[&str]| {
        let folder = system(&format!("[[hosts.git.routes]]\nrequest = 'PUT /repos/{{id}}'\n{key}"));
        write_script(folder.path(), "app.py", RENAME);
        let fault = "delay the next data app -> git by 5s at PUT /repos/{id}";
        assert_run(folder.path(), fault, code, parts);
    };
    run("", 1, &["`version = \"rev\"`", "`fence = { field = \"rev\" }`"]);
    run("fence = { field = 'rev' }", 0, &[]);
}

#[test]
fn a_malformed_key_is_refused() {
    for (route, problem) in [
        ("fence = { name = 'epoch' }", "a table with `field` and an optional `by`"),
        ("fence = { field = 'epoch', by = '${path.rule}' }", "needs `{rule}` in the route's path"),
        ("version = { field = 'v', sends = 'last' }", "\"next\" or \"current\""),
        ("unique = []", "at least one field"),
    ] {
        is_refused(system(route).path(), &["run"], &["holdover.toml:", problem]);
    }
    is_refused(folder().path(), &["accept", "--checklist", "all"], &["takeover or identity"]);
}
