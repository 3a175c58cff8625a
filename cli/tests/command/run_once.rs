//! `holdover run`: its stream, its faults, its verdict and its saved plans.

#![cfg(all(target_os = "linux", target_env = "gnu"))]

use std::fs;
use std::io::{BufRead, BufReader, Read};
use std::path::Path;
use std::process::{Child, ChildStdout, Command, Stdio};

use tempfile::TempDir;

use super::system_files::{output, rule, system};
use super::{folder, holdover, is_refused, text};

const SHOP: &str = "
name = 'shop'
[hosts.store]
command = ['/usr/bin/python3', '-S', 'shop.py', 'store']
ready.port = 80
[clients.anna]
command = ['/usr/bin/python3', '-S', 'shop.py', 'buy', 'seat']
after = ['store']
[clients.bert]
command = ['/usr/bin/python3', '-S', 'shop.py', 'buy', 'meal']
after = ['store']
[faults]
never-lose-power = ['store']
[[rules]]
name = 'once'
unique = { event = 'stored', by = ['key'] }
";

/// Anna then pays twice.
pub(super) const LOST_RESPONSE: &str = "lose a response store -> anna after PUT /seat";

pub(super) fn shop() -> TempDir {
    let folder = with_file(SHOP);
    fs::write(folder.path().join("shop.py"), include_str!("run_once/shop.py")).unwrap();
    folder
}

pub(super) fn with_file(text: &str) -> TempDir {
    let folder = folder();
    fs::write(folder.path().join("holdover.toml"), text).unwrap();
    folder
}

/// Runs with these faults and further arguments, and returns all output, unwrapped.
#[track_caller]
fn run(folder: &Path, faults: &[&str], more: &[&str], code: i32) -> String {
    let faults = faults.iter().flat_map(|fault| ["--fault", fault]);
    let arguments: Vec<_> = ["run"].into_iter().chain(faults).chain(more.iter().copied()).collect();
    let output = holdover(folder, &arguments);
    let all = text(&output.stderr) + &text(&output.stdout);
    assert_eq!(output.status.code(), Some(code), "{all}");
    all.split_whitespace().collect::<Vec<_>>().join(" ")
}

/// Checks that the parts occur in this order.
#[track_caller]
pub(super) fn has(report: &str, parts: &[&str]) {
    parts.iter().fold(report, |rest, part| {
        rest.split_once(part).unwrap_or_else(|| panic!("no {part:?} in {report}")).1
    });
}

#[test]
fn a_run_shows_output_faults_exits_and_restarts() {
    require_python!();
    let faults = [
        "kill store, restart after 100ms at 500ms",
        "freeze anna for 2m before GET /prices (occurrence 2)",
    ];
    has(
        &run(shop().path(), &faults, &[], 0),
        &[
            "fault: freeze anna for 120 s before `GET /prices` (occurrence 2 anna -> store)",
            "s store | listening",
            "0.500 s FAULT x kill store, restart after 100 ms 0.500 s store - stopped",
            "store - restarts",
            "x freeze anna for 120 s before `GET /prices`",
            "store | event=stored key=meal",
            "bert - exited with status 0 121.",
            "x over: freeze anna",
            "rule once: holds HOLDS shop: 1 run with 2 faults",
        ],
    );
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_failure_is_reported_and_saved_and_its_fault_line_can_be_pasted() {
    let folder = shop();
    let path = folder.path();
    let report = run(path, &[LOST_RESPONSE], &["--save", "plans/lost.toml"], 1);
    has(&report, &["FAILED once", "timeline", "replay plans/lost.toml", "FAILS shop: once"]);
    let plan = fs::read_to_string(path.join("plans/lost.toml")).unwrap();
    assert!(plan.contains(r#"to = "anna", request = "PUT /seat", is_response = true"#), "{plan}");
    has(&output(path, "replay plans/lost.toml", 1), &["same digest, same verdict"]);

    let line = &report[report.rfind("fault: ").unwrap()..report.find(" This breaks").unwrap()];
    assert!(line.ends_with("`PUT /seat` (packet 4 store -> anna)"), "{line}");
    run(path, &[line], &["--save", "plans/lost.toml"], 1);
    has(&run(path, &[], &["--save", "plans/lost.toml"], 2), &["a different file exists"]);
    assert_eq!(fs::read_to_string(path.join("plans/lost.toml")).unwrap(), plan);
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_passing_plan_is_stale_once_its_site_has_gone() {
    require_python!();
    let folder = shop();
    let path = folder.path();
    let fault = "freeze anna for 1s before `GET /prices` (packet 9 anna -> store)";
    let report = run(path, &[fault], &["--save", "seeds"], 0);
    has(&report, &["(occurrence 3 anna", "the nearest `GET /prices`, packet 3", "saved as seeds/"]);
    has(&output(path, "replay --all", 0), &[" same 1 of 1"]);
    fs::write(path.join("shop.py"), include_str!("run_once/shop.py").replace("prices", "menu"))
        .unwrap();
    has(&output(path, "replay --all --update", 1), &["stale", "known sites", "`GET /menu`"]);
}

#[test]
fn a_site_that_only_another_fault_causes_is_found_in_either_order() {
    require_python!();
    let (folder, lookup) = (shop(), "freeze anna for 1s before GET /status");
    is_refused(
        folder.path(),
        &["run", "--fault", lookup],
        &["unknown site `GET /status`", "anna -> store: `GET /prices`, `PUT /seat`; bert -> store"],
    );
    let report = run(folder.path(), &[lookup, LOST_RESPONSE], &[], 1);
    has(&report, &["x lose a response", "x freeze anna for 1 s before `GET /status`", "FAILED"]);
}

#[test]
fn faults_heal_only_after_a_moment_that_an_earlier_fault_postpones() {
    let script = "date +%s >/tmp/t; sleep 1; [ $(date +%s) -gt $(($(cat /tmp/t) + 2)) ] && sleep 200; \
                  echo event=late; sleep 1";
    let folder =
        with_file(&format!("name = 'shop'\n[clients.till]\ncommand = ['sh', '-c', '{script}']"));
    let faults = ["freeze till for 5s at 500ms", "freeze till for 9s at event late"];
    has(&run(folder.path(), &faults, &[], 0), &["205.", "x freeze till for 9 s", "214.", "x over"]);
}

#[test]
fn a_fault_that_cannot_be_placed_is_refused() {
    require_python!();
    let folder = shop();
    for (fault, advice) in [
        ("kill store before GET /prices", "ambiguous; write `GET /prices` (anna -> store) or"),
        ("lose a request anna -> store at PUT /meal", "only between other hosts"),
        ("crash store at 1s", "the fault model does not allow it"),
        ("kill ana before PUT /seat", "unknown host `ana`"),
        ("kill anna", "expected the moment"),
        ("freeze anna 3s at 1s", "`freeze HOST for TIME`"),
        ("freeze anna for 25h at 1s", "more than a day"),
    ] {
        is_refused(folder.path(), &["run", "--fault", fault], &[advice]);
    }
    let replicas = SHOP.replace("anna", "buyer-1").replace("bert", "buyer-2");
    fs::write(folder.path().join("holdover.toml"), replicas).unwrap();
    let arguments = ["run", "--fault", "kill buyer-1 before PUT /meal"];
    is_refused(folder.path(), &arguments, &["as in `PUT /meal` (buyer-2 -> store)"]);
    is_refused(super::folder().path(), &["run"], &["holdover init"]);
}

#[test]
fn a_fault_without_an_effect_prevents_a_pass() {
    require_python!();
    let folder = shop();
    let faults = [
        "kill anna before PUT /seat (occurrence 2)",
        "kill anna at event stord",
        "freeze bert for 1s at 30s",
        "lose a request anna -> store at 30s",
    ];
    has(
        &run(folder.path(), &faults, &["--save", "seeds"], 1),
        &[
            "anna stays down until everything heals",
            "not saved",
            "NOT INJECTED: fault 1 (kill anna) was never injected",
            "has no occurrence 2",
            "the known events are stored of store",
            "its target was not running at 30 s",
            "anna sent nothing more to store",
            "UNDECIDED shop: 4 faults did not take effect",
        ],
    );
    assert!(!folder.path().join("seeds").exists());
}

#[test]
fn a_fault_that_meets_nothing_to_act_on_prevents_a_pass() {
    require_python!();
    let faults = [
        "abort a transaction anna -> store with a deadlock at 0s",
        "lose a request store -> anna at 0s",
        "forget a connection anna -> bert at 0s",
        "partition anna | bert for 1s at 0s",
        "fail up to 3 attempts store -> anna with errors for 1s at 0s",
        // It has an effect.
        "partition anna | store for 1ms before PUT /seat (anna -> store)",
    ];
    has(
        &run(shop().path(), &faults, &[], 1),
        &[
            "no later request from anna to store could have had this error",
            "it was still waiting when faults ended",
            "anna had no connection to bert",
            "no traffic met it while it lasted",
            "no later request from store to anna could take it",
            "UNDECIDED shop: 5 faults did not take effect",
        ],
    );
}

#[test]
fn a_fault_of_a_disk_a_lookup_a_datagram_or_a_connection_counts_only_if_it_meets_one() {
    let folder = with_file(
        "name = 'shop'\nhosts.api.service = 'http'\nclients.app.command = ['bash', 'app.sh']\n\
         rules = [{ name = 'once', unique = { event = 'left' } }]",
    );
    let script = "sleep 2; echo a >log; exec 3<>/dev/tcp/api/80; echo a >/dev/udp/api/53; sleep 2; echo event=left";
    fs::write(folder.path().join("app.sh"), script).unwrap();
    let with_timing = |lasts: &str, reset_at: &str, code| {
        let faults = [
            format!("each write and sync of app takes 1ms longer {lasts}"),
            format!("delay the DNS lookups of app by 1ms {lasts}"),
            format!("lose 100% of the datagrams app -> api {lasts}"),
            format!("reset the connections app <-> api at {reset_at}"),
        ];
        run(folder.path(), &faults.each_ref().map(String::as_str), &[], code)
    };
    with_timing("for 2s at 1s", "3s", 0);
    let lacks =
        ["did not use its disk", "looked up no name", "no traffic met it", "had no connection"];
    has(&with_timing("for 500ms at 1s", "1s", 1), &lacks);
}

#[test]
fn a_rule_without_its_events_is_not_checked() {
    let unique = rule("unique = { event = 'paid', by = ['order'] }");
    has(&run(system(&unique, "paid order=1").path(), &[], &[], 0), &["rule mine: holds HOLDS"]);
    let report = run(system(&unique, "shipped order=1").path(), &[], &[], 1);
    has(&report, &["rule mine: not checked", "UNDECIDED shop"]);
    let report =
        run(system(&rule("never = { event = 'cancelled' }"), "canceled").path(), &[], &[], 1);
    has(&report, &["`event=cancelled` never occurred", "UNDECIDED shop"]);
}

#[test]
fn a_system_that_cannot_start_shows_why() {
    let folder = with_file(
        "name = 'shop'\n[hosts.api]\ncommand = ['sh', '-c', 'echo no config >&2; exit 3']\n\
         ready.port = 80\n[clients.idle]\ncommand = ['true']\nafter = ['api']",
    );
    has(&run(folder.path(), &[], &[], 1), &["api | no config", "cannot start `sh`", "FAILS shop"]);
}

#[test]
fn output_is_masked_and_escaped_and_depends_on_the_seed() {
    let folder = with_file(
        r#"name = 'shop'
        [clients.till]
        command = ['sh', '-c', 'printf "$KEY \033[31mred\033[0m\342\200\256\nevent=sold\n"; od -An -N8 -tx8 /dev/urandom']
        secrets = ['KEY']"#,
    );
    let with_seed = |seed| {
        let report = run(folder.path(), &[], &["--env", "KEY=not-a-real-key", "--seed", seed], 0);
        report.split_once("till |").unwrap().1.to_owned()
    };
    let first = with_seed("1");
    assert!(first.starts_with(r" <env:KEY> red\u{202e}"), "{first}");
    assert_eq!(first, with_seed("1"));
    assert_ne!(first, with_seed("2"));
}

/// Starts a run that takes minutes, and waits for its first line.
fn endless(folder: &Path) -> (Child, BufReader<ChildStdout>) {
    let script = "while :; do echo tick; sleep 0.001; done";
    let text = format!("name = 'clock'\n[clients.tick]\ncommand = ['sh', '-c', '{script}']");
    fs::write(folder.join("holdover.toml"), text).unwrap();
    let mut child = Command::new(env!("CARGO_BIN_EXE_holdover"))
        .arg("run")
        .current_dir(folder)
        .stdout(Stdio::piped())
        .stderr(Stdio::null())
        .spawn()
        .unwrap();
    let (mut reader, mut line) = (BufReader::new(child.stdout.take().unwrap()), String::new());
    reader.read_line(&mut line).unwrap();
    assert!(line.ends_with("| tick\n"), "{line}");
    (child, reader)
}

#[test]
fn an_interrupt_or_a_closed_pipe_ends_the_run_without_a_pass() {
    let folder = folder();
    let (mut child, mut reader) = endless(folder.path());
    assert!(
        Command::new("kill").args(["-INT", &child.id().to_string()]).status().unwrap().success()
    );
    let mut rest = String::new();
    reader.read_to_string(&mut rest).unwrap();
    assert!(rest.ends_with("STOPPED clock: the run was interrupted\n"), "{rest}");
    assert_eq!(child.wait().unwrap().code(), Some(1));

    let (mut child, reader) = endless(folder.path());
    drop(reader);
    assert_eq!(child.wait().unwrap().code(), Some(1));
}
