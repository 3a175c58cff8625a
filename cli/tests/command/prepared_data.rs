//! `setup` and `prepare`, and the cache of the volumes that they fill.

#![cfg(all(target_os = "linux", target_env = "gnu"))]

use std::fs;
use std::os::unix::fs::{MetadataExt as _, symlink};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::thread;

use tempfile::TempDir;

use super::host_keys::{assert_has, project};
use super::{folder, is_refused, text};

/// The client prints the data that `setup` left in the volume, and fails.
fn with_setup(script: &str, files: &[(&str, &str)]) -> TempDir {
    let system = format!(
        "[clients.till]
        command = ['sh', '-c', 'echo \"<$(echo $(cat /data/out))>\"; exit 1']
        volumes = '/data'
        mounts.'/etc/app' = 'config'
        setup = ['sh', '-c', '''exec >/data/out; {script}''']"
    );
    project(&system, &[files, &[("config/keep", "")]].concat())
}

/// The report of a sweep that exits with 1.
fn failure(project: &Path, cache: &Path, limit_mb: u64) -> String {
    let output = Command::new(env!("CARGO_BIN_EXE_holdover"))
        .args(["sweep", "--seeds", "1", "--no-shrink"])
        .current_dir(project)
        .env("HOLDOVER_CACHE", cache)
        .env("HOLDOVER_CACHE_MB", limit_mb.to_string())
        .output()
        .unwrap();
    let report = text(&output.stderr) + &text(&output.stdout);
    assert_eq!(output.status.code(), Some(1), "{report}");
    report.split_whitespace().collect::<Vec<_>>().join(" ")
}

/// The directories in the cache, each with its inode number.
fn entries(cache: &Path) -> Vec<(PathBuf, u64)> {
    let paths = fs::read_dir(cache.join("prepared")).unwrap().map(|entry| entry.unwrap().path());
    let identify = |path: PathBuf| (path.clone(), path.metadata().unwrap().ino());
    paths.filter(|path| path.is_dir()).map(identify).collect()
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn the_cache_notices_every_kind_of_changed_input() {
    let script = "cat seed /etc/app/a link; [ -e flag ] && echo f; ls parts; true";
    let files = [("seed", "1"), ("config/a", "2"), ("x", "x"), ("y", "y"), ("parts/p", "")];
    let (project, cache) = (with_setup(script, &files), folder());
    let (path, cache) = (project.path(), cache.path());
    symlink("x", path.join("link")).unwrap();
    assert_has(&failure(path, cache, 99), "<12xp>");
    let first = entries(cache);
    fs::write(path.join("unrelated"), "").unwrap();
    assert_has(&failure(path, cache, 99), "<12xp>");
    assert_eq!((first.len(), entries(cache)), (1, first));

    for (file, content, expected) in [
        ("seed", "3", "<32xp>"),
        ("config/a", "4", "<34xp>"),
        ("x", "z", "<34zp>"),
        ("flag", "", "<34zf p>"),
        ("parts/q", "", "<34zf p q>"),
    ] {
        fs::write(path.join(file), content).unwrap();
        assert_has(&failure(path, cache, 99), expected);
    }
    fs::remove_file(path.join("link")).unwrap();
    symlink("y", path.join("link")).unwrap();
    assert_has(&failure(path, cache, 99), "<34yf p q>");
}

#[test]
fn a_failing_setup_shows_its_output_and_leaves_no_entry() {
    let (project, cache) = (with_setup("echo no such table >&2; exit 3", &[]), folder());
    let report = failure(project.path(), cache.path(), 99);
    assert_has(&report, "its set-up failed");
    assert_has(&report, "no such table");
    assert_eq!(entries(cache.path()), []);
}

#[test]
fn concurrent_sweeps_share_one_entry() {
    let script = "for n in $(seq 50); do /bin/true; done; echo $HOSTNAME";
    let (project, cache) = (with_setup(script, &[]), folder());
    thread::scope(|scope| {
        for _ in 0..2 {
            scope.spawn(|| assert_has(&failure(project.path(), cache.path(), 99), "<till>"));
        }
    });
    let [(entry, _)] = &entries(cache.path())[..] else { panic!("expected one entry") };
    // Other test executables can use it too.
    let manifest = fs::read(entry.join("manifest")).unwrap();
    let own = fs::canonicalize(env!("CARGO_BIN_EXE_holdover")).unwrap();
    assert!(!String::from_utf8_lossy(&manifest).contains(own.to_str().unwrap()));
}

#[test]
fn the_oldest_entries_are_evicted_but_not_one_in_use() {
    let (project, cache) =
        (with_setup("cat n; head -c 900000 /dev/zero >/data/big", &[]), folder());
    for (round, limit_mb, expected) in [(1, 2, 1), (2, 2, 2), (3, 2, 2), (4, 0, 1)] {
        fs::write(project.path().join("n"), round.to_string()).unwrap();
        assert_has(&failure(project.path(), cache.path(), limit_mb), &format!("<{round}>"));
        assert_eq!(entries(cache.path()).len(), expected, "round {round}");
    }
}

#[test]
fn each_replica_has_its_own_setup_with_file_modes_and_past_times() {
    let system = "
        [clients.till]
        replicas = 2
        command = ['sh', '-ec', '''[ $(cat /data/name) = $HOSTNAME ]; [ $(cat /data/time) -le $(date +%s) ]
            [ $(stat -c %a /data/name) = 600 ]; [ $HOSTNAME = till-1 ] || { sleep 1; echo all is well; exit 1; }''']
        volumes = '/data'
        expand = true
        setup = ['sh', '-c', 'umask 77; echo $0 >/data/name; sleep 60; date +%s >/data/time', '${HOSTNAME}']";
    assert_has(&failure(project(system, &[]).path(), folder().path(), 99), "all is well");
}

/// It appends each request to a list, which it saves only at its stop signal.
const STORE: &str = "import signal, socket, sys
rows = open('/data/rows').read()
def stop(*_):
    open('/data/rows', 'w').write(rows)
    sys.exit()
signal.signal(signal.SIGINT, stop)
server = socket.create_server(('', 80))
while True:
    with server.accept()[0] as peer:
        rows += peer.recv(99).decode()
        peer.send(rows.encode())
";

const SEND: &str = "import socket, sys
peer = socket.create_connection(('db.example', 80))
peer.send(open(sys.argv[1], 'rb').read())
print('<%s>' % peer.recv(99).decode())
sys.exit(sys.argv[1] == 'order')
";

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn preparing_clients_run_once_in_order_and_again_after_a_change() {
    let system = "
        [hosts.db]
        command = ['/usr/bin/python3', '-S', 'code/store.py']
        volumes = '/data'
        setup = ['sh', '-c', 'printf empty >/data/rows']
        aliases = 'db.example'
        ready.port = 80
        stop-signal = 'SIGINT'
        [clients]
        migrate = { command = ['/usr/bin/python3', '-S', 'code/send.py', 'schema'], after = 'db', prepare = true }
        fill = { command = ['/usr/bin/python3', '-S', 'code/send.py', 'rows'], after = 'migrate', prepare = true }
        till = { command = ['/usr/bin/python3', '-S', 'code/send.py', 'order'], after = 'fill' }";
    let programs = [("code/store.py", STORE), ("code/send.py", SEND)];
    let requests = [("schema", ",schema"), ("rows", ",rows"), ("order", ",order")];
    let (project, cache) = (project(system, &[&programs[..], &requests].concat()), folder());
    let (path, cache) = (project.path(), cache.path());
    for _ in 0..2 {
        assert_has(&failure(path, cache, 99), "<empty,schema,rows,order>");
        assert_eq!(entries(cache).len(), 2);
    }
    fs::write(path.join("schema"), ",v2").unwrap();
    assert_has(&failure(path, cache, 99), "<empty,v2,rows,order>");

    fs::remove_file(path.join("rows")).unwrap();
    let report = failure(path, cache, 99);
    assert_has(&report, "the preparation failed");
    assert_has(&report, "FileNotFoundError");
    assert_eq!(entries(cache).len(), 3);
}

#[test]
fn a_preparation_that_cannot_work_is_refused() {
    let hosts = "hosts.db = { command = ['true'], volumes = '/data' }
        hosts.api.command = ['true']
        clients.till.command = ['true']";
    let client =
        |keys: &str| format!("clients.migrate = {{ command = ['true'], prepare = true, {keys} }}");
    for (table, expected) in [
        (client("after = 'api'"), "needs a host with `volumes`"),
        (client("after = ['db', 'till']"), "cannot wait for `till`"),
        (client("after = 'db', replicas = 2"), "`replicas` does not apply"),
        (
            format!("faults.never-crash = 'migrate'\n{}", client("after = 'db'")),
            "not part of any run",
        ),
        ("hosts.db2 = { command = ['true'], prepare = true }".into(), "applies to clients"),
    ] {
        let folder = project(&format!("{hosts}\n{table}"), &[]);
        is_refused(folder.path(), &["sweep"], &["holdover.toml:5: ", expected]);
    }
}

#[test]
fn a_preparation_waits_for_a_migration_and_explains_its_failures() {
    for (migration_s, seeding_s, expected) in [
        (40, 0, "If fill, seed wrote that file"),
        (999, 0, "the preparation failed on app: cannot start `sh`"),
        (0, 999, "the preparation failed on seed: it had not finished"),
    ] {
        let system = format!(
            "hosts.db = {{ command = ['sleep', 'infinity'], volumes = '/data' }}
            clients.seed = {{ command = ['sh', '-c', 'sleep {seeding_s} >token'], after = 'app', prepare = true }}
            clients.fill = {{ command = ['true'], after = 'seed', prepare = true }}
            clients.till = {{ command = ['cat', 'token'], after = 'app' }}
            [hosts.app]
            command = ['sh', '-c', '[ -e /data/v1 ] || sleep {migration_s} >/data/v1; echo up; exec sleep infinity']
            volumes = '/data'\nafter = 'db'\nready.line = 'up'"
        );
        let report = failure(project(&system, &[]).path(), folder().path(), 99);
        assert_has(&report, expected);
        assert!(!report.contains("cannot start `sleep`"), "{report}");
    }
}
