//! The `start-time` of a system file.

#![cfg(all(target_os = "linux", target_env = "gnu"))]

use std::fs;
use std::path::Path;
use std::process::Command;

use super::system_files::output;
use super::{folder, is_refused};

const SWEEP: &str = "sweep holdover.toml --seeds 60 -j1";

fn write(folder: &Path, start_time: &str, script: &str) {
    let text = format!(
        "name = 'shop'\n{start_time}\n[clients.till]\ncommand = ['sh', '-c', '''{script}''']\n"
    );
    fs::write(folder.join("holdover.toml"), text).unwrap();
}

#[test]
fn clocks_and_files_start_at_the_given_time() {
    let script =
        "touch /tmp/new; echo $(date +%FT%R) $(date -r /tmp/new +%F) $(date -r /usr +%F); exit 1";
    for time in ["'2031-05-06T09:08:00+02:00'", "2031-05-06T07:08:00Z", "[2031-05-06 07:08:00Z]"] {
        let folder = folder();
        write(folder.path(), &format!("start-time = {time}"), script);
        let report = output(folder.path(), SWEEP, 1);
        assert!(report.contains("2031-05-06T07:08 2031-05-06 2031-05-06"), "{report}");
        assert!(report.contains("start-time: 2031-05-06T07:08:00Z"), "{report}");
    }
}

#[test]
fn an_invalid_start_time_is_rejected_at_its_line() {
    for (time, message) in [
        ("[]", "empty list"),
        ("'tomorrow'", "RFC 3339"),
        ("2026-10-24", "with an offset"),
        ("2026-10-24T12:00:00", "with an offset"),
        ("[1]", "RFC 3339"),
        ("'1969-12-31T00:00:00Z'", "1971 to 2199"),
        ("['2026-10-24T12:00:00Z', '2200-01-01T00:00:00Z']", "1971 to 2199"),
    ] {
        let folder = folder();
        write(folder.path(), &format!("start-time = {time}"), "true");
        is_refused(folder.path(), &["sweep", "holdover.toml"], &["holdover.toml:2", message]);
    }
}

#[test]
fn a_saved_plan_keeps_the_time_that_it_took_from_a_list() {
    let (folder, script) = (folder(), "test $(date +%m-%d) != 02-29");
    write(folder.path(), "start-time = [2028-02-20T12:00:00Z, 2028-02-29T12:00:00Z]", script);
    let report = output(folder.path(), SWEEP, 1);
    assert!(report.contains("start-time: 2028-02-29T12:00:00Z"), "{report}");

    write(folder.path(), "start-time = 2028-03-05T12:00:00Z", script);
    output(folder.path(), "replay --all", 0);
    assert!(output(folder.path(), SWEEP, 1).contains("still fails"));
}

#[test]
fn a_certificate_that_is_not_yet_valid_names_the_key() {
    let folder = folder();
    let made = Command::new("openssl")
        .args("req -x509 -newkey ed25519 -nodes -subj /CN=shop -days 9".split(' '))
        .args(["-keyout", "key.pem", "-out", "cert.pem"])
        .current_dir(folder.path())
        .output();
    if !made.is_ok_and(|made| made.status.success()) {
        return eprintln!("skipped: openssl is not installed");
    }
    let script = "openssl verify -CAfile cert.pem cert.pem; exit 1";
    write(folder.path(), "start-time = 2020-01-01T00:00:00Z", script);
    let report = output(folder.path(), SWEEP, 1);
    assert!(report.contains("till rejected a certificate as not yet valid. Set `start-time`"));

    let later = super::folder();
    output(later.path(), "init", 0);
    let template = fs::read_to_string(later.path().join("holdover.toml")).unwrap();
    let today = template.lines().find(|line| line.starts_with("start-time")).unwrap();
    fs::copy(folder.path().join("cert.pem"), later.path().join("cert.pem")).unwrap();
    write(later.path(), today, script);
    let report = output(later.path(), SWEEP, 1);
    assert!(report.contains("cert.pem: OK") && !report.contains("not yet valid"), "{report}");
}

#[test]
fn a_service_is_prepared_just_before_each_start_time() {
    if holdover::process::Redis::new().locate().is_err() {
        return eprintln!("skipped: Redis is not installed");
    }
    let folder = folder();
    fs::write(folder.path().join("init"), "SET offer open EX 3600\n").unwrap();
    let script = r#"echo "offer:$(redis-cli -h cache get offer)"; exit 1"#;
    let hosts = "[hosts.cache]\nservice = 'redis'\ninit = 'init'";
    write(folder.path(), &format!("start-time = 2030-01-01T00:00:00Z\n{hosts}"), script);
    let file = folder.path().join("holdover.toml");
    fs::write(&file, fs::read_to_string(&file).unwrap() + "after = 'cache'\n").unwrap();
    let report = output(folder.path(), SWEEP, 1);
    assert!(report.contains("offer:open"), "{report}");
}
