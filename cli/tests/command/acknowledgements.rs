//! The first plans in which a concurrent job, or a second delivery, acknowledges work that a kill has stopped.

#![cfg(all(target_os = "linux", target_env = "gnu"))]

use std::fs;

use tempfile::TempDir;

use super::folder;
use super::system_files::output;

const RUNS: u8 = 8;

/// A system of a store, an outside API and `rest`, in which `WORK` starts a command.
fn system(rest: &str) -> TempDir {
    let text = format!(
        "name = 'work'
        hosts.store = {{ command = [WORK, 'store'], ready.port = 80 }}
        hosts.api = {{ service = 'http', idempotency.header = 'Key' }}
        faults.never-crash = ['store']
        faults.longest = '4s'
        {rest}"
    );
    let folder = folder();
    let text = text.replace("WORK", "'/usr/bin/python3', '-S', 'work.py'");
    fs::write(folder.path().join("holdover.toml"), text).unwrap();
    fs::write(folder.path().join("work.py"), include_str!("acknowledgements/work.py")).unwrap();
    folder
}

fn consumer(style: &str, fixed: u8) -> TempDir {
    system(&format!(
        "hosts.worker = {{ command = [WORK, 'consumer', '{style}'], after = 'store', env.FIXED = '{fixed}' }}
        clients.producer = {{ command = [WORK, 'producer'], after = 'store' }}
        faults.only = ['kill', 'outage']"
    ))
}

fn webhook(header: &str, fixed: u8) -> TempDir {
    system(&format!(
        "hosts.web = {{ command = [WORK, 'web'], ready.port = 80, env.FIXED = '{fixed}' }}
        clients.provider = {{ command = [WORK, 'provider', '{header}'], after = ['web', 'store'], may-fail = true }}
        faults.only = ['kill', 'retry-request']"
    ))
}

const HELD: &str = "job held back";
const RETRIED: &str = "kill and second delivery";

/// The output of a sweep that passes, and its HTML report, which names each kind of core fault.
#[track_caller]
fn pass(system: &TempDir, runs: u8) -> (String, String) {
    let command = format!("sweep --seeds {runs} -j1 --verbose --html report.html");
    let text = output(system.path(), &command, 0);
    (text, fs::read_to_string(system.path().join("report.html")).unwrap())
}

/// The plan with these `words` breaks the bug. The twin has met the fault with this `name` too.
#[track_caller]
fn check([bug, twin]: [TempDir; 2], words: &str, name: &str, heading: &str) {
    let failure =
        output(bug.path(), &format!("sweep --seeds {RUNS} --no-shrink -j1 --fail-fast"), 1);
    assert!(failure.contains("work-finishes") && failure.contains(words), "{failure}");
    let (text, page) = pass(&twin, RUNS);
    assert!(text.split_once("runs per fault:").unwrap().1.contains(name), "{text}");
    assert!(page.contains(heading));
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn an_offset_passes_the_held_job_of_another_thread() {
    require_python!();
    check([0, 1].map(|fixed| consumer("threads", fixed)), "with silence", "outage", HELD);
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn an_offset_passes_the_held_job_of_a_later_task() {
    require_python!();
    check([0, 1].map(|fixed| consumer("tasks", fixed)), "with silence", "outage", HELD);
}

#[test]
fn a_second_delivery_skips_the_write_that_a_kill_prevented() {
    require_python!();
    let systems = [0, 1].map(|fixed| webhook("Stripe-Signature", fixed));
    check(systems, "kill web", "retry-request", RETRIED);
}

#[test]
fn jobs_in_turn_and_unsigned_requests_get_neither_plan() {
    require_python!();
    assert!(!pass(&consumer("in_turn", 1), 1).1.contains(HELD));
    assert!(!pass(&webhook("X-Trace", 1), 1).1.contains(RETRIED));
}
