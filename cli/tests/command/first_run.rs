//! The guidance of a run whose system file is not right yet.

#![cfg(all(target_os = "linux", target_env = "gnu"))]

use holdover::process::{MySql, Redis};

use super::host_keys::{assert_has, project};
use super::system_files::output;

fn run(system: &str, code: i32) -> String {
    output(project(system, &[]).path(), "run", code)
}

/// Ends within the table of a client that connects to `HOST/PORT`.
fn caller(address: &str) -> String {
    format!(
        "[clients.app]\ncommand = ['bash', '-c', 'true >/dev/tcp/{address} && echo event=done']\n"
    )
}

#[test]
fn a_failed_start_leads_with_a_cause_from_before_the_last_lines() {
    let broken = "['sh', '-c', 'echo KeyError: PORT; seq 30; exit 1']";
    for (keys, lead) in [
        (format!("command = {broken}, ready.port = 80"), "cannot start `sh`:"),
        (format!("command = {broken}"), "host-succeeds: on web:"),
        (format!("command = ['true'], volumes = '/data', setup = {broken}"), "its set-up failed:"),
    ] {
        let report =
            run(&format!("hosts.web = {{ {keys} }}\nclients.app.command = ['sleep', '5']"), 1);
        assert_has(&report, &format!("{lead} it printed \"KeyError: PORT\", and later \"30\";"));
    }
}

#[test]
fn a_cause_has_no_part_of_a_secret() {
    // One secret spans the end of a shortened line, and one is on a joined line.
    let script =
        "printf 'Error: %0285d %s\\nError: bad key:\\n  %s\\n' 0 $API_TOKEN $API_TOKEN; exit 1";
    let system = "hosts.web = { command = ['sh', 'web.sh'], env.API_TOKEN = 'Xk29qZt7Lw9pp', ready.port = 80 }
        clients.app.command = ['sleep', '5']";
    let report = output(project(system, &[("web.sh", script)]).path(), "run", 1);
    assert_has(&report, "and later \"Error: bad key: <env:API_TOKEN>\"");
    assert!(!report.contains("Xk29"), "{report}");
}

#[test]
fn a_host_that_is_never_ready_is_told_where_it_listens() {
    require_python!();
    for (address, ready, needs_port, needs_binding) in [
        ("('', 81)", "port = 80", true, false),
        ("('127.0.0.1', 81)", "port = 80", true, true),
        ("('127.0.0.1', 80)", "port = 80, http = '/'", false, true),
        ("('', 80)", "port = 80, http = '/'", false, false),
    ] {
        let script =
            format!("import socket, time; s = socket.create_server({address}); time.sleep(999)");
        let system = format!(
            "hosts.web = {{ command = ['python3', '-Sc', \"{script}\"], ready = {{ {ready} }} }}\n{}after = 'web'",
            caller("web/80")
        );
        let report = run(&system, 1);
        assert_eq!(report.contains("ready.port = 81"), needs_port, "{report}");
        assert_eq!(report.contains("Make it listen on 0.0.0.0."), needs_binding, "{report}");
    }
}

#[test]
fn a_preset_names_the_setting_that_it_rejects() {
    if MySql::new().locate().is_err() {
        return eprintln!("skipped: MariaDB is not installed");
    }
    let system = "hosts.db = { service = 'mysql', settings.mysql-native-password = 'ON' }\n\
                  clients.app.command = ['true']";
    assert_has(&run(system, 2), "unknown variable 'mysql-native-password=");
}

#[test]
fn the_printed_lines_serve_the_address() {
    for (address, declared, line, table) in [
        ("localhost/587", "", "forward.587 = \"smtp\"", "[hosts.smtp]\nservice = \"smtp\""),
        ("localhost/25", "hosts.mail.service = 'smtp'", "forward.25 = \"mail\"", ""),
        (
            "localhost/9200",
            "",
            "forward.9200 = \"port9200-api\"",
            "[hosts.port9200-api]\nservice = \"http\"\nport = 9200",
        ),
        (
            "smtp.example/25",
            "",
            "",
            "[hosts.smtp-example]\nservice = \"smtp\"\naliases = [\"smtp.example\"]",
        ),
    ] {
        let rule = "rules = [{ name = 'once', unique.event = 'done' }]";
        let system = format!("{rule}\n{declared}\n{}", caller(address));
        let report = run(&system, 1);
        assert_has(&report, line);
        assert_has(&report, &table.replace('\n', " "));
        let repaired = run(&format!("{system}{line}\n{table}"), 0);
        assert!(!repaired.contains("app connected to"), "{repaired}");
    }
}

#[test]
fn a_variable_reveals_the_service_and_keeps_its_password() {
    for (address, url, expected) in [
        ("db/5432", "postgres://ann:hunter2@db/x", "[hosts.db] service = \"postgres\""),
        ("localhost/3307", "mysql://ann:hunter2@localhost:3307", "point URL at mysql:3306."),
        ("192.0.2.1/6379", "redis://:hunter2@192.0.2.1", "point URL at redis:6379."),
        ("localhost/5432", "postgres://ann:postgres@localhost", "service = \"postgres\""),
        ("relay/25", "smtp://ann:hunter2@relay", "If it means mail, point URL at mail"),
        ("relay/26", "smtp://ann:hunter2@relay:26", "point URL at mail:25."),
        ("db/6543", "postgres://ann:hunter2@db:6543/x", "Then point URL at db:5432."),
        ("pay.example/8443", "https://pay.example:8443", "[\"pay.example\"] port = 8443"),
        ("mail/26", "smtp://ann:hunter2@mail:26", "Set this in its table: port = 26"),
    ] {
        let report =
            run(&format!("hosts.mail.service = 'smtp'\n{}env.URL = '{url}'", caller(address)), 1);
        assert_has(&report, expected);
        assert!(!report.contains("hunter2"), "{report}");
    }
}

#[test]
fn a_host_and_its_port_may_have_a_variable_each() {
    for name in ["MAIL_HOST", "MAIL_SERVER", "MAIL_ADDRESS"] {
        let system = format!(
            "{}env = {{ {name} = 'localhost', MAIL_PORT = '587' }}",
            caller("localhost/587")
        );
        assert_has(&run(&system, 1), &format!("point {name} at smtp:587"));
    }
}

#[test]
fn a_sweep_says_where_a_known_host_listens() {
    require_python!();
    for (address, expected) in [
        ("('', 81)", "app connected to web:80, but web listens on 81."),
        ("('127.0.0.1', 80)", "Make it listen on 0.0.0.0."),
    ] {
        let script = format!(
            "import socket, time; s = socket.create_server({address}); print('up'); time.sleep(999)"
        );
        let system = format!(
            "hosts.web = {{ command = ['python3', '-Sc', \"{script}\"], ready.line = 'up' }}\n{}after = 'web'",
            caller("web/80")
        );
        assert_has(&output(project(&system, &[]).path(), "sweep --seeds 1", 1), expected);
    }
}

#[test]
fn an_unused_server_and_an_idle_worker_are_named_but_no_spare_replica() {
    if Redis::new().locate().is_err() {
        return eprintln!("skipped: Redis is not installed");
    }
    let system = "hosts.db.service = 'redis'
        hosts.spare.command = ['sleep', 'infinity']
        hosts.busy = { command = ['redis-cli', '-h', 'db', '-r', '-1', 'brpop', 'jobs', '0'], after = 'db', replicas = 2 }
        hosts.idle = { command = ['sh', '-c', 'redis-cli -h db set beat 1; redis-cli -h db brpop other 0'], after = 'db' }
        clients.app = { command = ['redis-cli', '-h', 'db', 'lpush', 'jobs', 'a'], after = 'db' }";
    let report = run(system, 0);
    assert_has(&report, "the workload never used idle,");
    assert_has(&report, "the workload never used spare,");
    assert_eq!(report.matches("never used").count(), 2, "{report}");
}
