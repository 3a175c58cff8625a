//! `init --from session.har`, with a real recording of `recording/shop.py`.

#![cfg(all(target_os = "linux", target_env = "gnu"))]

use std::fs;

use super::compose::{project, run};
use super::host_keys::assert_has;
use super::is_refused;

const RECORDING: &str = include_str!("recording/playwright.har");

#[test]
fn a_session_is_repeated_with_other_ids_and_tokens() {
    require_python!();
    assert_repeats(RECORDING);
}

#[test]
fn chromes_export_works_without_its_cookies_and_bodies() {
    require_python!();
    assert_repeats(include_str!("recording/chrome.har"));
}

fn assert_repeats(recording: &str) {
    let folder = project(&[
        ("Procfile", "web: python3 -S shop.py 0.0.0.0 $PORT"),
        ("shop.py", include_str!("recording/shop.py")),
        ("session.har", recording),
    ]);
    let report = run(folder.path(), "init --from . --from session.har", &[]);
    assert_has(&report, "Export these credentials before each run: RECORDED_PASSWORD\n");
    assert!(!fs::read_to_string(folder.path().join("session.py")).unwrap().contains("sesame"));
    let report = run(folder.path(), "run", &[("RECORDED_PASSWORD", "open sesame")]);
    assert_has(&report, "the photo has arrived");
}

#[test]
fn a_poll_has_the_recorded_agent_cookies_and_encoding() {
    require_python!();
    let folder = project(&[
        ("Procfile", "web: python3 -S exports.py 0.0.0.0 $PORT"),
        ("exports.py", include_str!("recording/exports.py")),
        ("session.har", include_str!("recording/exports.har")),
    ]);
    run(folder.path(), "init --from . --from session.har", &[]);
    assert_has(&run(folder.path(), "run", &[]), "the export was fetched");
}

#[test]
fn a_recording_alone_prints_its_client_and_replaces_no_file() {
    let system = "[hosts.api]\nready.port = 3001\n[hosts.post]\nservice = 'smtp'";
    let folder = project(&[("holdover.toml", system), ("a.har", RECORDING)]);
    let report = run(folder.path(), "init --from a.har", &[]);
    assert_has(
        &report,
        r#"env = { MAIL_URL = "http://post:8025", SERVER_URL = "http://api:3001" }"#,
    );
    assert_eq!(fs::read_to_string(folder.path().join("holdover.toml")).unwrap(), system);
    is_refused(folder.path(), &["init", "--from", "a.har"], &["cannot create session.py"]);
    assert_has(
        &run(folder.path(), "init other.py --from a.har", &[]),
        r#"["python3", "other.py"]"#,
    );
}

#[test]
fn a_damaged_or_oversized_file_is_refused() {
    let folder = project(&[("cut.har", &RECORDING[..500])]);
    fs::File::create(folder.path().join("big.har")).unwrap().set_len(129 << 20).unwrap();
    is_refused(
        folder.path(),
        &["init", "--from", "cut.har"],
        &["cut.har: the recording is damaged", "line"],
    );
    is_refused(folder.path(), &["init", "--from", "big.har"], &["big.har", "128 MiB"]);
}
