//! `replay --exec`: a command on a host, at a moment of a run.

#![cfg(all(target_os = "linux", target_env = "gnu"))]

use std::net::TcpListener;
use std::path::Path;
use std::process::{Command, Output};
use std::{env, fs};

use clap::Parser;
use holdover::process::Postgres;
use holdover::sweep::Sweep;
use holdover_cli::replay;
use tempfile::TempDir;
use tokio::io::AsyncWriteExt as _;

use super::tools::is_installed;
use super::{folder, holdover, is_refused, text};

const HOLDOVER: &str = env!("CARGO_BIN_EXE_holdover");
const PYTHON: &str = "/usr/bin/python3";

/// The worker's second request reports that its job is done.
const BEFORE_DONE: &str = "before-packet = { from = 'worker', to = 'store', nth = 2 }";
const FREEZE_WORKER: &str = "freeze = { host = 'worker', for_us = 3000000 }";

/// One host that ends at once, for tests that need no network.
const IDLE: &str =
    "[clients.worker]\ncommand = ['true']\nenv = { PS1 = 'ready> ', PAGER = 'more' }\n";

/// Writes a system, and a plan with these triggers and faults.
fn system(hosts: &str, faults: &[(&str, &str)]) -> TempDir {
    let faults = faults
        .iter()
        .map(|(trigger, fault)| format!("{{ trigger = {{ {trigger} }}, fault = {{ {fault} }} }}"));
    let plan = format!(
        "format = 2\nsystem = 'office'\n[plan]\nseed = 1\nheal_at_us = 8000000\nfaults = [{}]\n\
         link = {{ latency_us_min = 100, latency_us_max = 600 }}\nwork.system_file = 'holdover.toml'\n\
         [expected]\nfinding = 'none'\nexplanation = ''\nversion = '0'\ndigest = '{}'\n",
        faults.collect::<Vec<_>>().join(", "),
        "0".repeat(64),
    );
    let folder = folder();
    fs::write(folder.path().join("holdover.toml"), format!("name = 'office'\n{hosts}")).unwrap();
    fs::write(folder.path().join("office.py"), include_str!("exec/office.py")).unwrap();
    fs::write(folder.path().join("plan.toml"), plan).unwrap();
    folder
}

fn office(faults: &[(&str, &str)]) -> TempDir {
    let hosts = [
        ("hosts", "store", "ready.port = 80"),
        ("hosts", "api", "after = ['store']"),
        ("hosts", "worker", "after = ['store']\nenv.ROLE = 'clerk'"),
        ("clients", "client", "after = ['store']"),
    ];
    let hosts = hosts.map(|(table, name, rest)| {
        format!("[{table}.{name}]\n{rest}\ncommand = ['{PYTHON}', '-S', 'office.py', '{name}']\n")
    });
    system(&(hosts.concat() + "[[rules]]\nname = 'calm'\nnever.event = 'alarm'\n"), faults)
}

/// Runs a script in which `ask HOST WORDS` sends a request.
fn exec(folder: &TempDir, at: &str, host: &str, script: &str) -> Output {
    let script = format!("ask() {{ {PYTHON} -S office.py ask \"$@\"; }}; {script}");
    let arguments = ["replay", "plan.toml", "--at", at, "--exec", host, "--", "sh", "-c", &script];
    holdover(folder.path(), &arguments)
}

#[track_caller]
fn prints(output: &Output, words: &str, status_line: &str) {
    let errors = text(&output.stderr);
    let printed = text(&output.stdout).split_whitespace().collect::<Vec<_>>().join(" ");
    assert_eq!((printed.as_str(), output.status.code()), (words, Some(0)), "{errors}");
    assert!(errors.trim_end().ends_with(status_line), "{errors}");
}

/// Runs a real shell, in which `visit` runs a command on the worker.
fn pipeline(folder: &TempDir, script: &str) -> Output {
    let script = format!("visit() {{ \"$0\" -q replay 0 --exec worker -- \"$@\"; }}; {script}");
    let mut shell = Command::new("bash");
    shell.args(["-c", &script, HOLDOVER]).current_dir(folder.path()).output().unwrap()
}

#[track_caller]
fn session(folder: &Path, name: &str, command: &[&str]) -> String {
    let output = Command::new(PYTHON)
        .args(["-c", include_str!("exec/terminal.py"), name, HOLDOVER])
        .args(["replay", "plan.toml", "--exec", "worker", "--"])
        .args(command)
        .current_dir(folder)
        .output()
        .unwrap();
    assert!(output.status.success(), "{}", text(&output.stderr));
    text(&output.stdout).trim().into()
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn the_state_is_that_of_the_moment_and_does_not_move() {
    let later = ("at = { at_us = 4000000 }", "kill = { host = 'api', restart_after_us = 9000000 }");
    let office = office(&[(BEFORE_DONE, FREEZE_WORKER), later]);
    // The sleep outlasts the freeze, the second fault and the run. The rule ignores the alarm.
    let script =
        "echo $ROLE event=alarm; cat /tmp/unsynced; date +%T; ask store job; ask store seconds
        sleep 60; date +%T; ask store job; ask store seconds; ask api job";
    prints(
        &exec(&office, "fault", "worker", script),
        "clerk event=alarm unsynced 00:00:02 started 1 00:01:02 started 1 started",
        "; paused: worker, client; answering: api, store",
    );
    let script = "ask store job; ask api job";
    prints(&exec(&office, "fault:2", "worker", script), "started refused", "; down: api");
    prints(&exec(&office, "end", "client", script), "done done", "worker; answering: api, store");
    let output = exec(&office, "1.5s", "api", "ask store seconds; date +%S.%1N");
    prints(&output, "1 01.5", "on api at 1.500s; paused: worker, client; answering: api, store");
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_frozen_server_answers_without_reading_earlier_requests() {
    require_python!();
    let office =
        office(&[("at = { at_us = 1500000 }", "freeze = { host = 'store', for_us = 5000000 }")]);
    // The worker's request has been in the store's socket for a second.
    let script = "ask /tmp/store job; sleep 9; ask localhost job";
    prints(&exec(&office, "3s", "store", script), "started started", "answering: api, store");
    prints(&exec(&office, "3s", "store", "ask localhost job"), "started", "answering: api, store");
}

#[test]
fn a_partition_holds_the_workers_packets_but_not_the_commands() {
    require_python!();
    let partition = "partition = { a = ['worker'], b = ['store'], for_us = 3000000 }";
    let output =
        exec(&office(&[(BEFORE_DONE, partition)]), "3s", "worker", "sleep 9; ask store job");
    prints(&output, "started", "paused: worker, client; answering: api, store");
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_dead_host_has_the_files_that_survive() {
    require_python!();
    for (kind, files) in [("kill", "synced unsynced"), ("crash", "synced")] {
        let [worker, api] = ["worker", "api"]
            .map(|host| format!("{kind} = {{ host = '{host}', restart_after_us = 3000000 }}"));
        let office = office(&[("at = { at_us = 1000000 }", &api), (BEFORE_DONE, &worker)]);
        let script = "cat /tmp/*synced; sleep 9; ask store job; ask api job";
        let output = exec(&office, "fault:2", "worker", script);
        prints(&output, &format!("{files} started refused"), "down: api, worker");
    }
}

#[test]
fn streams_and_exit_codes_pass_unchanged() {
    let idle = system(IDLE, &[]);
    let bytes: Vec<_> = (0..=u8::MAX).cycle().take(1_000_003).collect();
    fs::write(idle.path().join("bytes"), &bytes).unwrap();
    let output = pipeline(&idle, "cat bytes | visit sh -c 'cat; printf problem >&2; exit 7'");
    assert_eq!((text(&output.stderr), output.status.code()), ("problem".into(), Some(7)));
    assert!(output.stdout == bytes);
    for (script, expected) in [
        ("visit yes | head -1; echo ${PIPESTATUS[0]}", "y\n141\n"),
        ("visit sh -c 'echo 1; echo 2 >&2; echo 3' 2>&1", "1\n2\n3\n"),
        ("visit sh -c 'kill $$'; echo $?", "143\n"),
        ("(sleep 1.5; echo) | visit sh -c 'a=$(date +%s); read b; expr $(date +%s) - $a'", "0\n"),
    ] {
        let output = pipeline(&idle, script);
        assert_eq!((&*text(&output.stdout), &*text(&output.stderr)), (expected, ""), "{script}");
    }
}

#[test]
fn the_command_is_contained_and_the_plan_unchanged() {
    require_python!();
    let idle = system(IDLE, &[]);
    let plan = fs::read(idle.path().join("plan.toml")).unwrap();
    let real = TcpListener::bind("127.0.0.1:0").unwrap();
    let script = format!(
        "echo changed | tee plan.toml >new; rm office.py; cat plan.toml
        {PYTHON} -Sc 'import socket; print(socket.socket().connect_ex((\"127.0.0.1\", {})))'",
        real.local_addr().unwrap().port()
    );
    prints(&exec(&idle, "end", "worker", &script), "changed 111", "s");
    assert_eq!(fs::read(idle.path().join("plan.toml")).unwrap(), plan);
    assert!(idle.path().join("office.py").exists() && !idle.path().join("new").exists());
}

#[test]
fn a_run_that_is_not_the_saved_one_gets_a_warning() {
    let folder = system("[clients.worker]\ncommand = ['sh', 'work.sh']\n", &[]);
    let (path, script) = (folder.path(), folder.path().join("work.sh"));
    fs::write(&script, "echo event=first; exit 1").unwrap();
    assert_eq!(holdover(path, &["sweep", "--seeds", "1"]).status.code(), Some(1));
    let plan = fs::read_dir(path.join("seeds")).unwrap().next().unwrap().unwrap().path();
    let errors = || {
        let output =
            holdover(path, &["replay", plan.to_str().unwrap(), "--exec", "worker", "--", "true"]);
        assert!(output.status.success());
        text(&output.stderr)
    };
    assert_eq!(errors(), "on worker at 0.000s\n");
    fs::write(&script, "echo event=second; exit 1").unwrap();
    let warning =
        "warning: this is not the saved run: programs differ from the saved plan: work.sh";
    assert!(errors().starts_with(warning), "{}", errors());
}

#[test]
fn bad_requests_are_refused() {
    let idle =
        system(IDLE, &[("point = { host = 'worker', name = 'never', nth = 1 }", FREEZE_WORKER)]);
    for (arguments, problem) in [
        ("plan.toml --exec worker --at 1h -- true", "--at: the run ends earlier, at "),
        (
            "plan.toml --exec worker --at fault -- true",
            "before any of the plan's faults is injected",
        ),
        ("plan.toml --exec worker --at fault:0 -- true", "expected a number from 1"),
        ("plan.toml --exec worker --at 3 -- true", "a time such as 30.2s"),
        ("plan.toml --exec wroker -- true", "unknown host `wroker`; expected one of: worker"),
        ("plan.toml --exec worker", "--exec needs a command"),
        ("0 --exec worker -- nonesuch", "cannot run `nonesuch`: it was not found"),
        ("plan.toml --at end", "add --exec HOST"),
        ("plan.toml -- true", "add --exec HOST"),
        ("0 --design highest-seen --exec ledger -- true", "host `ledger` runs no program"),
        ("--all --exec worker -- true", "cannot be used with"),
        ("plan.toml --update --exec worker -- true", "cannot be used with"),
        ("plan.toml --json --exec worker -- true", "cannot be used with"),
    ] {
        let arguments: Vec<_> = ["replay"].into_iter().chain(arguments.split(' ')).collect();
        is_refused(idle.path(), &arguments, &[problem]);
    }
}

#[test]
fn bash_is_interactive_in_a_real_terminal() {
    require_python!();
    let (idle, bash) = (system(IDLE, &[]), ["bash", "--norc"]);
    assert_eq!(session(idle.path(), "bash", &bash), "3");
    assert_eq!(session(idle.path(), "terminated", &bash), "-15");
}

#[test]
fn psql_is_interactive_in_a_real_terminal() {
    let server = Postgres::new().locate();
    if !is_installed(server.as_ref()) {
        return;
    }
    let psql = server.unwrap().canonicalize().unwrap().with_file_name("psql");
    let hosts = format!("[hosts.db]\nservice = 'postgres'\n{IDLE}after = ['db']\n");
    let command = [psql.to_str().unwrap(), "-X", "-h", "db", "-U", "postgres"];
    assert_eq!(session(system(&hosts, &[]).path(), "psql", &command), "0");
}

#[test]
fn a_rust_server_answers_a_command() {
    #[derive(Parser)]
    struct Flags {
        #[command(flatten)]
        replay: replay::Arguments,
    }
    // The command ends the process, so the test runs in another one.
    if env::var_os("ROLE").is_none() {
        let mut test = Command::new(env::current_exe().unwrap());
        let output = test.arg("a_rust_server_answers_a_command").env("ROLE", "1").output().unwrap();
        assert!(text(&output.stdout).ends_with("hello\n"), "{output:?}");
        return assert_eq!(output.status.code(), Some(5));
    }
    let greeter = || {
        holdover::system("greeter", |world| {
            world.host("server", || async {
                let listener = holdover::net::TcpListener::bind("0.0.0.0:80").await.unwrap();
                while let Ok((mut stream, _)) = listener.accept().await {
                    let _ = stream.write_all(b"hello\n").await;
                }
            });
            world.program_client("guest", ["true"]);
        })
    };
    let script = "cat </dev/tcp/server/80; exit 5";
    let flags = Flags::parse_from(["replay", "0", "--exec", "guest", "--", "bash", "-c", script]);
    let sweep = || Ok(Sweep::new(greeter()));
    replay::run(&flags.replay, &sweep, &|_, _| Ok(greeter().into())).unwrap();
}
