//! The advice for a name that no host has.

#![cfg(all(target_os = "linux", target_env = "gnu"))]

use super::host_keys::{assert_has, project};
use super::system_files::output;

const TABLE: &str = r#"[hosts.api-pay-example] service = "http" aliases = ["api.pay.example"]"#;

fn client(status: i32) -> String {
    format!(
        "[[rules]]\nname = 'once'\nunique.event = 'done'\n[clients.app]\ncommand = ['sh', '-c', \
         'getent hosts api.pay.example 10.1.2.3; echo event=done; exit {status}']"
    )
}

#[test]
fn a_run_prints_the_table_once_whether_or_not_the_program_fails() {
    for status in [0, 1] {
        let report = output(project(&client(status), &[]).path(), "run", status);
        assert_has(&report, TABLE);
        assert_eq!(report.matches("app looked up").count(), 1, "{report}");
    }
}

#[test]
fn a_sweep_warns_of_the_untested_requests() {
    let sweep = super::holdover(project(&client(0), &[]).path(), &["sweep", "--seeds", "2"]);
    assert_has(&super::text(&sweep.stdout), "no host is named api.pay.example");
}

#[test]
fn a_failed_preparation_prints_the_table_that_repairs_it() {
    let system = |after: &str| {
        format!(
            "[hosts.db]\ncommand = ['sleep', 'infinity']\nvolumes = '/data'\n{}\n\
         [clients.seed]\ncommand = ['getent', 'ahostsv4', 'api.pay.example']\nprepare = true\nafter = {after}",
            client(0)
        )
    };
    let report = output(project(&system("'db'"), &[]).path(), "run", 1);
    assert_has(&report, &format!("{TABLE} A preparation has only"));
    let repaired =
        system("['db', 'pay']\n[hosts.pay]\nservice = 'http'\naliases = 'api.pay.example'");
    assert_has(&output(project(&repaired, &[]).path(), "run", 0), "rule once: holds");
}

#[test]
fn a_failure_mentions_localhost_only_after_a_stream_to_it() {
    for protocol in ["tcp", "udp"] {
        let system = format!(
            "[clients.app]\ncommand = ['bash', '-c', 'true >/dev/{protocol}/127.0.0.1/80; false']"
        );
        let report = output(project(&system, &[]).path(), "run", 1);
        assert_eq!(report.contains("localhost is the simulated"), protocol == "tcp", "{report}");
    }
}

#[test]
fn a_stand_in_has_a_public_address_unless_its_table_says_otherwise() {
    require_python!();
    let script = "import ipaddress as i, socket as s; print('public', i.ip_address(s.create_connection(('api', 80)).getpeername()[0]).is_global)";
    for (key, expected) in [("", "| public True"), ("public-address = false", "| public False")] {
        let folder = super::folder();
        let file = format!(
            "name = 'guard'\nclients.guard.command = ['python3', '-Sc', {script:?}]\n[hosts.api]\nservice = 'http'\n{key}"
        );
        std::fs::write(folder.path().join("holdover.toml"), file).unwrap();
        let report = super::text(&super::holdover(folder.path(), &["run"]).stdout);
        assert!(report.contains(expected), "{report}");
    }
}
