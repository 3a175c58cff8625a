//! Readiness by an HTTP request or a command.

#![cfg(all(target_os = "linux", target_env = "gnu"))]

use holdover::process::{Postgres, Redis};
use tempfile::TempDir;

use super::host_keys::{assert_has, project};
use super::system_files::output;

/// It listens at once, but is healthy only after a third of a second of its first start.
const SERVER: &str = r"import os, socket, time
server, began = socket.create_server(('', 80)), time.monotonic()
while True:
    try:
        with server.accept()[0] as peer:
            path = peer.recv(999).split()[1]
            if time.monotonic() > began + 0.3:
                open('/tmp/warm', 'w').close()
            status = 200 if os.path.exists('/tmp/warm') and path != b'/wrong' else 503
            peer.send(b'HTTP/1.1 %d X\r\nContent-Length: 0\r\n\r\n' % status)
    except (OSError, IndexError):
        pass
";

const GET: &str = r"import socket, sys, time
while True:
    try:
        peer = socket.create_connection(('api', 80), 1)
        peer.send(b'GET /orders HTTP/1.1\r\n\r\n')
        status = int(peer.recv(99).split()[1])
        print('event=answer status=%d' % status)
        sys.exit(status != 200 and 'check' in sys.argv)
    except (OSError, IndexError):
        time.sleep(1)
";

fn system(ready: &str) -> TempDir {
    let system = format!(
        "faults.only = ['kill', 'freeze', 'lose-request', 'lose-response']
        hosts.api = {{ command = ['/usr/bin/python3', '-S', 'api.py'], ready = {ready}, limits.startup = '2s' }}
        clients.till = {{ command = ['/usr/bin/python3', '-S', 'get.py'], after = 'api' }}
        rules = [{{ name = 'healthy', never = {{ event = 'answer', where.status = 503 }} }}]"
    );
    project(&system, &[("api.py", SERVER), ("get.py", GET)])
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn dependents_wait_for_a_probe_which_is_no_site_and_prints_no_events() {
    assert_has(&output(system("{ port = 80 }").path(), "sweep --seeds 1", 1), "FAILED healthy");
    for ready in [
        "{ port = 80, http = '/health' }",
        "{ command = ['/usr/bin/python3', '-S', 'get.py', 'check'] }",
    ] {
        let report = output(system(ready).path(), "sweep --seeds 2 --check-determinism", 0);
        assert_has(&report, "core faults at 2 sites");
    }
}

#[test]
fn a_probe_that_never_passes_reports_its_last_result() {
    require_python!();
    for (ready, expected) in [
        ("{ port = 80, http = '/wrong' }", "the last attempt ended with: status 503"),
        ("{ command = ['sh', '-c', 'exit 7'] }", "the last attempt ended with: exit status 7"),
        ("{ command = ['no-such-check'] }", "cannot run its check `no-such-check`"),
    ] {
        assert_has(&output(system(ready).path(), "sweep --seeds 1", 1), expected);
    }
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn presets_become_ready_without_their_log() {
    for (is_installed, service, setting, query) in [
        (
            Redis::new().locate().is_ok(),
            "redis",
            "loglevel = 'warning'",
            "redis-cli -h db incrby n 42",
        ),
        (
            Postgres::new().locate().is_ok(),
            "postgres",
            "logging_collector = 'on'",
            "psql -h db -U postgres -Atc \"select 42\"",
        ),
    ] {
        if !is_installed {
            eprintln!("skipped: {service} is not installed");
            continue;
        }
        let system = format!(
            "hosts.db = {{ service = '{service}', settings.{setting} }}
            clients.till = {{ command = ['sh', '-c', 'echo \"<$({query})>\"; exit 1'], after = 'db' }}"
        );
        assert_has(&output(project(&system, &[]).path(), "sweep --seeds 1 --no-shrink", 1), "<42>");
    }
}
