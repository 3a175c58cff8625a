//! Outputs that cannot be written, and inputs that change or are too large.

#![cfg(all(target_os = "linux", target_env = "gnu"))]

use std::fs::{self, File};
use std::ops::ControlFlow;
use std::os::unix::fs::{PermissionsExt as _, symlink};
use std::path::Path;
use std::process::Command;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use holdover::process::Program;
use holdover::world::Sight;
use holdover_harness::sweep::{Execution, Results};

use super::host_keys::{assert_has, project};
use super::system_files::output;
use super::{is_refused, text};

const PASSING: &str = "faults.only = ['freeze']\nclients.till.command = ['echo', 'event=paid']";

/// Runs a shell script in which `$0` is holdover, and returns its standard error.
#[track_caller]
fn shell(directory: &Path, script: &str, code: i32) -> String {
    let arguments = ["-c", script, env!("CARGO_BIN_EXE_holdover")];
    let result = Command::new("sh").args(arguments).current_dir(directory).output().unwrap();
    assert_eq!(result.status.code(), Some(code), "{script}: {}", text(&result.stderr));
    text(&result.stderr)
}

#[test]
fn a_result_that_cannot_be_printed_is_an_error() {
    let folder = project(PASSING, &[]);
    for command in ["sweep --seeds 3 --json", "run", "init --schema", "--help"] {
        let error = shell(folder.path(), &format!("\"$0\" {command} >/dev/full"), 2);
        assert_has(&error, "cannot write to standard output: No space left");
        shell(folder.path(), &format!("\"$0\" {command} 2>/dev/full"), 0);
    }
}

#[test]
fn one_failed_report_does_not_drop_the_others() {
    let folder = project(PASSING, &[("kept", "")]);
    let path = |name| folder.path().join(name);
    symlink("kept", path("link")).unwrap();
    fs::set_permissions(path("kept"), fs::Permissions::from_mode(0o640)).unwrap();
    let command = "sweep --seeds 3 --html absent/r.html --junit /dev/full --jsonl link";
    let report = output(folder.path(), command, 2);
    assert_has(&report, "absent/r.html: No such file");
    assert_has(&report, "--junit /dev/full: No space left");
    assert_has(&fs::read_to_string(path("kept")).unwrap(), "system-is-active");
    assert_eq!(path("kept").metadata().unwrap().permissions().mode() & 0o777, 0o640);
}

#[test]
fn a_failed_write_leaves_no_partial_file() {
    let folder = project("", &[("out/r.html", "earlier")]);
    // Writes fail after 512 bytes, as on a disk that fills up.
    let script = "trap '' XFSZ; ulimit -f 1; \"$0\" sweep --design process-counter --seeds 0..4 \
                  --no-shrink --save out --html out/r.html --junit out/j.xml";
    assert_has(&shell(folder.path(), script, 2), ".toml: File too large");
    assert_eq!(fs::read_dir(folder.path().join("out")).unwrap().count(), 1);
    assert_eq!(fs::read_to_string(folder.path().join("out/r.html")).unwrap(), "earlier");
}

#[test]
fn oversized_inputs_are_refused_with_their_limit() {
    let system = format!("{PASSING}\nhosts.db = {{ service = 'redis', init = 'big.json' }}");
    let folder =
        project(&system, &[("redis-server", ""), ("redis-cli", ""), ("redis-check-aof", "")]);
    File::create(folder.path().join("big.json")).unwrap().set_len(3 << 30).unwrap();
    for input in ["big.json", "."] {
        is_refused(folder.path(), &["merge", input], &["big.json", "limit of 2 GiB"]);
    }
    assert_has(&shell(folder.path(), "PATH=.:$PATH \"$0\" run", 2), "limit of 256 MiB");
}

#[test]
fn credentials_in_connection_strings_are_masked() {
    let variables = "A=host=db password='fake one fake' user=ann
        B=jdbc:postgresql://db/x?password=fake;two;fake&ssl=true
        C=Server=db;Pwd={fake;three};Uid=ann
        D=https://fake0123456789@errors.example/1
        E=redis://a,redis://:fake-five@b
        CHAT_WEBHOOK=https://chat.example/services/fakeABC123456
        OWN_WEBHOOK=http://shop/hooks/order-payments?routing_key=invoices";
    // Every long value of an env-file would be masked whole.
    let table = variables.lines().filter_map(|line| line.trim().split_once('='));
    let table: Vec<_> = table.map(|(name, value)| format!("env.{name} = {value:?}")).collect();
    let system = &format!(
        "[clients.till]\n{}
        command = ['sh', '-c', 'echo event=up; echo $0; cat variables', '--password=fake-seven']",
        table.join("\n")
    );
    let report = output(project(system, &[("variables", variables)]).path(), "run", 0);
    assert!(!report.contains("fake"), "{report}");
    for kept in ["'<env:A>' user=ann", "<env:B>&ssl=true", "order-payments?routing_key=invoices"] {
        assert_has(&report, kept);
    }
}

#[test]
fn authorization_headers_are_masked_without_any_secret() {
    require_python!();
    let server = "import socket; print('{\"event\": \"got\", \"headers\": {\"authorization\": [\"Bearer fake1\"]}}')
server = socket.create_server(('', 80)); peer = server.accept()[0]; peer.recv(999)
peer.send(b'HTTP/1.1 200 OK\\r\\nContent-Length: 0\\r\\n\\r\\n'); server.accept()";
    let client = r#"echo "{'Authorization': 'Basic fake2=='} authorization: approved"; exec 3<>/dev/tcp/api/80
        printf 'GET / HTTP/1.1\r\nAuthorization: fake3\r\n\r\n' >&3; read -r <&3; exit 1"#;
    let system = "hosts.api = { command = ['python3', '-S', 'api.py'], ready.port = 80 }
        clients.till = { command = ['bash', 'till.sh'], after = 'api' }";
    let folder = project(system, &[("api.py", server), ("till.sh", client)]);
    let report = output(folder.path(), "sweep --seeds 3 --html r.html", 1);
    assert_has(&report, "'Basic <credential>'} authorization: approved");
    let everything = report + &fs::read_to_string(folder.path().join("r.html")).unwrap();
    assert_has(&everything, "Authorization: *****");
    assert!(!everything.contains("fake"), "{everything}");
}

/// Sweeps a shell command, and rewrites a file whenever that command prints its event.
fn sweep_with_edit(command: &str, file: &str, content: &'static str) -> Results {
    let folder = project("", &[("part.sh", "A=1"), ("part.py", "A=1"), ("log", "")]);
    let script = format!("{command}; echo event=done");
    let program = Program::new("sh").args(["-ec", &script]).current_dir(folder.path());
    let (file, is_sweeping) = (folder.path().join(file), Arc::new(AtomicBool::new(false)));
    let edits = Arc::clone(&is_sweeping);
    let system = holdover::system("shop", move |world| {
        world.program_client("till", program.clone());
        let (file, edits) = (file.clone(), edits.load(Ordering::Relaxed));
        world.watch(move |sight| {
            if edits && matches!(sight, Sight::Event(_)) {
                fs::write(&file, content).unwrap();
            }
        });
    });
    // A parallel run could see the file while it is truncated.
    let sweep = system.sweep().runs(6).jobs(1);
    let mut execution = Execution::new(&sweep, None);
    is_sweeping.store(true, Ordering::Relaxed);
    execution.run(&mut |_| ControlFlow::Continue(()));
    execution.finish(false).1
}

#[test]
fn a_source_that_changes_during_a_sweep_prevents_a_pass() {
    require_python!();
    for (command, file) in
        [(". ./part.sh", "part.sh"), ("/usr/bin/python3 -Sc 'import part'", "part.py")]
    {
        let results = sweep_with_edit(command, file, "A=22");
        assert_has(&results.summary(), &format!("{file} changed during the sweep"));
        assert!(!results.holds());
    }
    // Neither a save without a change, nor a file that is only listed and written
    for (command, file) in [(". ./part.sh", "part.sh"), ("ls -l >>log", "log")] {
        let results = sweep_with_edit(command, file, "A=1");
        assert!(results.holds(), "{}", results.summary());
    }
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_server_that_keeps_exiting_at_once_is_named() {
    let system = format!(
        "{PASSING}
        hosts.daemon.command = ['sh', '-c', 'sleep infinity &']
        hosts.periodic.command = ['sh', '-c', 'echo tick; sleep 2']
        hosts.once = {{ command = ['echo', 'done'], restart = 'on-failure' }}"
    );
    let report = output(project(&system, &[]).path(), "sweep --seeds 3", 0);
    assert_has(&report, "warning: the server daemon exits with 0 as soon as it starts");
    // The restarts also use up the budget for looking ahead.
    assert_has(&report, "runs looked less than 24 h ahead");
    assert_eq!(report.matches("warning:").count(), 2, "{report}");
}

#[test]
fn a_saved_plan_does_not_change_the_directory_that_its_programs_list() {
    let system =
        "clients.app.command = ['sh', '-c', 'echo event=listed names=$(ls | tr -d \"\\n\")']";
    let folder = project(system, &[]);
    output(folder.path(), "run --save regressions", 0);
    output(folder.path(), "run --save seeds", 0);
    assert!(output(folder.path(), "run", 0).contains("names=holdover.toml "));
    fs::write(folder.path().join("seeds/users.toml"), "name = 'ann'").unwrap();
    assert!(output(folder.path(), "run", 0).contains("names=holdover.tomlseeds "));
}
