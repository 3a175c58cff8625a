//! The notes on what a sweep could not test in one system.

#![cfg(all(target_os = "linux", target_env = "gnu"))]

use std::fs;

use serde_json::{Value, json};

use super::depths::{report, system};

/// Sweeps a correct caller beside a client that runs Python code, and checks that all reports agree.
fn sweep(code: &str, faults: &str) -> Value {
    let other = format!(
        "[clients.other]\nafter = 'app'\n\
         command = ['/usr/bin/python3', '-S', '-c', \'\'\'from socket import *; {code}\'\'\']"
    );
    let folder = system(&format!(
        "[clients.app]\ncommand = [JOBS, 'caller', 'pay']\nafter = 'api'\nenv.FIXED = 1\n{other}\n\
         [faults]\nnever-crash = 'api'\nlongest = '2s'\n{faults}"
    ));
    let sweep = report(folder.path(), "sweep --seeds 1 --junit j.xml --html r.html");
    let notes = sweep["caveats"].as_array().unwrap().iter().map(|note| note.as_str().unwrap());
    for note in notes.filter(|note| !note.starts_with("random faults lasted")) {
        for file in ["j.xml", "r.html"] {
            let text = fs::read_to_string(folder.path().join(file)).unwrap();
            assert!(text.contains(&note.replace('>', "&gt;")), "{file} lacks {note}");
        }
    }
    sweep
}

#[test]
fn a_system_without_blind_spots_has_no_note() {
    let sweep = sweep("pass", "");
    assert_eq!((&sweep["caveats"], &sweep["undecoded"]), (&json!([]), &json!([])));
}

#[test]
fn an_undecoded_link_is_named_with_the_faults_that_it_missed() {
    require_python!();
    for (first_byte, is_encrypted) in [(22, true), (1, false)] {
        let code = format!("create_connection((b'api', 80)).send(bytes([{first_byte}, 3, 1]))");
        let missed = ["http-error-after", "http-error-before", "outage", "outage-after"];
        assert_eq!(
            sweep(&code, "without = ['duplicate-request']")["undecoded"],
            json!([{ "from": "other", "to": "api", "encrypted": is_encrypted, "missed_faults": missed }])
        );
    }
}

#[test]
fn local_traffic_excluded_faults_and_unmodelled_features_are_named() {
    require_python!();
    let code = "server = create_server(('', 81)); client = create_connection((b'localhost', 81)); \
                client.setsockopt(IPPROTO_TCP, TCP_CORK, 1); client.send(b'x')";
    let notes = sweep(code, "without = ['lose-response']")["caveats"].to_string();
    for part in [
        "of other to localhost:81",
        "effects of app: http-error-after, lose-response.",
        "other uses TCP_CORK",
    ] {
        assert!(notes.contains(part), "{notes}");
    }
}

#[test]
fn pipelined_requests_are_named() {
    require_python!();
    let code = r"create_connection((b'api', 80)).send(2 * b'PUT /a HTTP/1.1\r\n\r\n')";
    let notes = sweep(code, "")["caveats"].to_string();
    assert!(notes.contains("other pipelines its requests to api"), "{notes}");
}
