//! Hosts with `tls = true`, and the clients that trust them.

#![cfg(all(target_os = "linux", target_env = "gnu"))]

use std::fs;
use std::path::Path;
use std::process::Command;

use tempfile::TempDir;

use super::host_keys::{assert_has, project};
use super::is_refused;
use super::system_files::output;

const RULE: &str = "[[rules]]\nname = 'once'\nunique = { event = 'charged' }";

/// An API in the role `server`, and a client with these keys, in which `PAY` starts a command.
fn shop(server: &str, client: &str) -> TempDir {
    let system = format!(
        "faults.never-crash = 'api'\n{RULE}\n[hosts.api]\ncommand = [PAY, '{server}']\nready.port = 80\n\
         tls = true\naliases = 'api.pay.example'\n[clients.shop]\nafter = 'api'\n{client}"
    );
    let system = system.replace("PAY", "'/usr/bin/python3', '-S', 'pay.py'");
    project(&system, &[("pay.py", include_str!("tls/pay.py"))])
}

/// Writes `cert.pem` and `key.pem`.
fn create_certificate(directory: &Path) {
    let arguments = "req -x509 -newkey ed25519 -nodes -subj /CN=db -keyout key.pem -out cert.pem";
    let openssl =
        Command::new("openssl").args(arguments.split(' ')).current_dir(directory).output();
    assert!(openssl.unwrap().status.success());
}

#[test]
fn request_faults_labels_and_source_lines_apply() {
    require_python!();
    let sweep = "sweep --seeds 6 --fail-fast --no-shrink -j1";
    let report = output(shop("serve", "command = [PAY, 'pay']").path(), sweep, 1);
    for part in ["FAILS shop: once", "POST /charges", "api.request(\"POST\", \"/charges\""] {
        assert_has(&report, part);
    }
    let report = output(shop("serve", "command = [PAY, 'pay']\nenv.FIXED = 1").path(), sweep, 0);
    assert!(!report.contains("encrypted"), "{report}");
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn both_versions_plaintext_and_large_bodies_work() {
    require_python!();
    assert_has(
        &output(shop("serve", "command = [PAY, 'variants']").path(), "run", 0),
        "once: holds",
    );
}

#[test]
fn the_server_may_speak_before_the_handshake() {
    require_python!();
    assert_has(
        &output(shop("greet", "command = [PAY, 'await_greeting']").path(), "run", 0),
        "once: holds",
    );
}

#[test]
fn a_ca_file_is_extended_and_a_pinned_certificate_is_a_finding() {
    require_python!();
    let rejection = "certificate of api (UnknownCA); give it /etc/holdover-ca.pem";
    for (file, code, expected) in [("server-ca.pem", 0, "once: holds"), ("cert.pem", 1, rejection)]
    {
        let folder = shop("serve", &format!("command = [PAY, 'trust', '{file}']"));
        create_certificate(folder.path());
        let (file, before) =
            (folder.path().join(file), fs::read(folder.path().join("cert.pem")).unwrap());
        fs::write(&file, &before).unwrap();
        assert_has(&output(folder.path(), "run", code), expected);
        assert_eq!(fs::read(file).unwrap(), before);
    }
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_client_that_closes_without_an_alert_gets_advice() {
    let script = "require('https').get('https://api.pay.example', { ca: require('tls').rootCertificates[0] })";
    let report =
        output(shop("serve", &format!("command = ['node', '-e', \"{script}\"]")).path(), "run", 1);
    assert_has(&report, "If it rejected the certificate, give it /etc/holdover-ca.pem");
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn presets_accept_tls_also_in_a_preparation() {
    let url = "postgres://postgres@db/postgres?sslmode";
    let system = format!(
        r#"{RULE}
        [hosts.db]
        service = 'postgres'
        tls = true
        [hosts.cache]
        service = 'redis'
        tls = true
        [clients.migrate]
        command = ['psql', '{url}=require', '-c', "CREATE TABLE log AS SELECT 'event=charged'"]
        after = 'db'
        prepare = true
        [clients.app]
        command = ['psql', '{url}=verify-full&sslrootcert=/etc/holdover-ca.pem', '-Atc', 'TABLE log']
        after = 'db'
        [clients.counter]
        command = ['redis-cli', '-e', '-u', 'rediss://cache', 'ECHO', 'decrypted']
        after = 'cache'"#
    );
    let report = output(project(&system, &[]).path(), "run", 0);
    assert_has(&report, "decrypted");
    assert_has(&report, "once: holds");
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_preset_is_prepared_with_its_mounts() {
    let system = format!(
        r#"{RULE}
        [hosts.db]
        service = 'postgres'
        mounts = {{ '/tls' = '.' }}
        settings = {{ ssl = 'on', ssl_cert_file = '/tls/cert.pem', ssl_key_file = '/tls/key.pem' }}
        [clients.app]
        command = ['psql', 'postgres://postgres@db/postgres?sslmode=require', '-Atc', "SELECT 'event=charged'"]
        after = 'db'"#
    );
    let folder = project(&system, &[]);
    create_certificate(folder.path());
    assert_has(&output(folder.path(), "run", 0), "once: holds");
}

#[test]
fn a_misplaced_key_is_refused() {
    for (keys, error) in [
        ("tls = true", "`tls` applies to hosts"),
        ("[hosts.web]\ncommand = ['true']\ntls = true\nready.port = 443", "arrive on port 80"),
    ] {
        is_refused(
            shop("serve", &format!("command = ['true']\n{keys}")).path(),
            &["run"],
            &[error],
        );
    }
}
