//! The keys that give a host its files, variables, names and way of stopping.

#![cfg(all(target_os = "linux", target_env = "gnu"))]

use std::fs;
use std::path::Path;

use tempfile::TempDir;

use super::system_files::output;
use super::{folder, is_refused};

/// Writes `holdover.toml` and further files.
pub(super) fn project(system: &str, files: &[(&str, &str)]) -> TempDir {
    let folder = folder();
    fs::write(folder.path().join("holdover.toml"), format!("name = 'shop'\n{system}\n")).unwrap();
    for (name, content) in files {
        let path = folder.path().join(name);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, content).unwrap();
    }
    folder
}

#[track_caller]
pub(super) fn assert_has(report: &str, expected: &str) {
    assert!(report.contains(expected), "no {expected:?} in {report}");
}

/// The text of all files under a directory.
fn saved(path: &Path) -> String {
    match fs::read_dir(path) {
        Ok(entries) => entries.map(|entry| saved(&entry.unwrap().path())).collect(),
        Err(_) => String::from_utf8_lossy(&fs::read(path).unwrap()).into_owned(),
    }
}

#[test]
fn a_host_has_its_directory_mounts_volumes_and_aliases() {
    let system = r#"
        [hosts.api]
        command = ['sleep', 'infinity']
        aliases = ['api.example.com']
        volumes = ['/data']
        cwd = '/data'
        [clients.till]
        command = ['sh', '-c', '''echo $(cat here /etc/app/a /etc/b.conf) "[$(ls /var/lib)]"
            [ "$(getent ahostsv4 api.example.com | cut -d' ' -f1)" = "$(getent ahostsv4 api | cut -d' ' -f1)" ] &&
            getent ahostsv4 api >/dev/null && touch /var/lib/new && echo resolved; exit 1''']
        cwd = 'backend'
        mounts = { '/etc/app' = 'config', '/etc/b.conf' = 'b' }
        volumes = ['/var/lib']"#;
    let folder = project(system, &[("backend/here", "1 "), ("config/a", "2 "), ("b", "3")]);
    assert_has(&output(folder.path(), "sweep --seeds 1", 1), "1 2 3 [] resolved");
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_power_loss_keeps_a_volume_but_not_a_new_directory() {
    // It syncs the file and its directory, but not that directory's parent.
    let server = "import os, socket
os.makedirs('/srv/data', exist_ok=True)
server = socket.create_server(('', 80))
while True:
    peer = server.accept()[0]
    if peer.recv(1) == b'w':
        for path, flags in [('/srv/data/row', os.O_CREAT), ('/srv/data', 0)]:
            os.fsync(os.open(path, flags))
    peer.send(b'%d' % os.path.exists('/srv/data/row'))
";
    let client = "import socket, time
def ask(verb):
    while True:
        try:
            peer = socket.create_connection(('db', 80), 1)
            peer.send(verb)
            return int(peer.recv(1))
        except (OSError, ValueError):
            time.sleep(1)
ask(b'w')
time.sleep(5)
print('event=read found=%d' % ask(b'r'))
";
    for (volumes, code) in [("", 1), ("volumes = '/srv/data'", 0)] {
        let system = format!(
            "faults.only = ['crash']
            hosts.db = {{ command = ['/usr/bin/python3', '-S', 'db.py'], ready.port = 80, {volumes} }}
            clients.till = {{ command = ['/usr/bin/python3', '-S', 'till.py'], after = 'db' }}
            rules = [{{ name = 'durable', never = {{ event = 'read', where.found = 0 }} }}]"
        );
        let folder = project(&system, &[("db.py", server), ("till.py", client)]);
        let report = output(folder.path(), "sweep --seeds 12 --no-shrink", code);
        assert_eq!(report.contains("FAILED durable"), code == 1, "{report}");
    }
}

#[test]
fn variables_come_from_a_file_and_expand_only_on_request() {
    let variables = "# A comment\nexport A='a b'\nB=file\nURL=\"http://${HOSTNAME}/${B}\"\n";
    for (expand, expected) in [
        (true, "a b,table,http://till-1/table,till-1,${A}"),
        (false, "<env:URL>,${HOSTNAME},$${A}"),
    ] {
        let system = format!(
            "[clients.till]
            command = ['sh', '-c', 'echo $A,$B,$URL,$0,$1; exit 1', '${{HOSTNAME}}', '$${{A}}']
            replicas = 1\nenv.B = 'table'\nenv-file = 'variables'\nexpand = {expand}"
        );
        let folder = project(&system, &[("variables", variables)]);
        assert_has(&output(folder.path(), "sweep --seeds 1", 1), expected);
    }
}

#[test]
fn secrets_of_an_env_file_stay_out_of_reports_and_plans() {
    let system = "[clients.till]
        command = ['sh', '-c', 'echo $API_TOKEN $0; exit 1', '${LICENCE}']
        env-file = 'variables'\nsecrets = 'LICENCE'\nexpand = true";
    let folder =
        project(system, &[("variables", "API_TOKEN=hunter2hunter2\nLICENCE=hunter${3}\n")]);
    let report = output(folder.path(), "sweep --seeds 1", 1);
    assert_has(&report, "<env:API_TOKEN> <env:LICENCE>");
    fs::remove_file(folder.path().join("variables")).unwrap();
    let everything = saved(folder.path()) + &report;
    assert!(everything.contains("system_file") && !everything.contains("hunter"), "{everything}");
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_termination_uses_the_signal_and_the_grace_period() {
    for (grace, code) in [("3s", 1), ("3m", 0)] {
        let system = format!(
            "faults.only = ['terminate']
            settle-timeout = '20s'
            clients.till = {{ command = ['sleep', '3'], after = 'api' }}
            rules = [{{ name = 'drains', eventually = {{ event = 'stopping', then = 'stopped' }} }}]
            [hosts.api]
            command = ['sh', 'api.sh']
            ready.line = 'up'
            stop-signal = 'SIGQUIT'
            stop-grace = '{grace}'"
        );
        let script = "trap 'echo event=stopping; sleep 170; echo event=stopped; exit' QUIT
            echo up; sleep infinity & wait";
        let folder = project(&system, &[("api.sh", script)]);
        let report = output(folder.path(), "sweep --seeds 8 --no-shrink", code);
        assert_eq!(report.contains("FAILED drains"), code == 1, "{report}");
    }
}

#[test]
fn bad_values_are_refused_at_their_line() {
    for (key, expected) in [
        ("cwd = 'nowhere'", "`cwd`: ./nowhere is not a directory"),
        ("env-file = 'nowhere'", "`env-file`: ./nowhere"),
        ("env-file = 'variables'", "variables:3: expected NAME=VALUE"),
        ("env-from.A = { file = 'nowhere', name = 'A' }", "the variable A is not set"),
        ("env-from.A = { file = 'variables', name = 'A' }", "variables:3: expected NAME=VALUE"),
        ("env.A = '${B}'", "`env.A`: the host has no variable B"),
        ("env = { A = '${B}', B = '${A}' }", "form a cycle"),
        ("upgrade = ['sh', '${A']", "`upgrade`: expected a variable's name"),
        ("mounts = { '/etc/app' = 'nowhere' }", "is not a file or directory"),
        ("mounts = { 'etc' = '.' }", "need absolute paths"),
        ("volumes = ['/']", "need absolute paths"),
        ("volumes = ['/a/../b']", "need absolute paths"),
        ("volumes = ['/a', '/a/b']", "must not overlap"),
        ("volumes = ['/run/db']", "a power loss erases /run"),
        ("setup = ['true']", "`setup` needs `volumes`"),
        ("aliases = ['till']", "`till` is already the name of a host"),
        ("aliases = ['localhost']", "is reserved"),
        ("aliases = ['10.0.0.1']", "is not a DNS name"),
        ("stop-signal = 'SIGSTOP'", "unknown value `SIGSTOP`"),
        ("stop-grace = 'soon'", "expected a duration"),
        ("ready = { http = '/health' }", "`ready` needs exactly one of"),
        ("ready = { port = 80, http = 'health' }", "`http` is a path"),
        ("ready = { command = [] }", "starts with its executable"),
    ] {
        let system = format!(
            "clients.till.command = ['true']\n[hosts.api]\ncommand = ['true']\nexpand = true\n{key}"
        );
        let folder = project(&system, &[("variables", "A=1\n\ntwo words\nC=3\n")]);
        is_refused(folder.path(), &["sweep"], &["holdover.toml:6: ", expected]);
    }
}

#[test]
fn the_command_of_a_rule_has_the_keys_of_a_host() {
    let system = "clients.till.command = ['echo', 'event=done']
        [[rules]]
        name = 'consistent'
        command = ['sh', '-c', 'echo got $0; grep -q $LICENCE expected', '${LICENCE}']
        env-file = 'variables'\nsecrets = 'LICENCE'\nexpand = true\ncwd = 'app'";
    for (expected, code) in [("hunter2", 0), ("other", 1)] {
        let folder =
            project(system, &[("variables", "LICENCE=hunter2"), ("app/expected", expected)]);
        assert_has(&output(folder.path(), "run", code), "got <env:LICENCE>");
    }
}

#[test]
fn an_env_file_has_the_syntax_of_compose_with_any_line_ending() {
    let values = [
        (r#"["x","y"]"#, r#"["x","y"]"#),
        ("My Shop # a comment", "My Shop"),
        ("it's", "it's"),
        (r"^\d+$", r"^\d+$"),
        ("#fff", "#fff"),
        (" # a comment", ""),
        (r#""a\tb\$\"" # a comment"#, "a\tb$\""),
        ("'two\nlines $$'", "two\nlines $$"),
        (r"'it'\''s'/bin", "it's/bin"),
    ];
    let lines = values.iter().zip('A'..).map(|((text, _), name)| format!("export {name}={text}"));
    let variables = lines.collect::<Vec<_>>().join("\n");
    let expected = values.map(|(_, value)| value).join("\n") + "\n";
    let system = "[clients.till]\nenv-file = 'variables'
        command = ['sh', '-c', 'echo event=up; printenv A B C D E F G H I | diff - expected']";
    for ending in ["\n", "\r\n", "\r"] {
        let files = [("variables", &*variables.replace('\n', ending)), ("expected", &expected)];
        output(project(system, &files).path(), "run", 0);
    }
    for (line, problem) in [("B='a", "is not closed"), (r#"B="["x"]""#, "needs a backslash")] {
        let folder = project(system, &[("variables", &format!("A='\r'\r{line}"))]);
        is_refused(folder.path(), &["run"], &["variables:3: a quote", problem]);
    }
}
