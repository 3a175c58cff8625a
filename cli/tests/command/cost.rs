//! CPU time by host and phase.

#![cfg(all(target_os = "linux", target_env = "gnu"))]

use std::process::Command;

use super::host_keys::project;
use super::text;

#[test]
fn a_verbose_sweep_charges_each_host_in_the_phases_that_it_had() {
    let system = "clients.till.command = ['/bin/echo', 'event=paid']
        hosts.cron.command = ['sh', '-c', 'for i in $(seq 40); do sleep 1; done; exec sleep infinity']";
    let project = project(system, &[]);
    let mut command = Command::new(env!("CARGO_BIN_EXE_holdover"));
    command.args("sweep holdover.toml --seeds 1 -j1 -v".split(' ')).current_dir(project.path());
    let report = text(&command.output().unwrap().stderr);
    let (_, table) = report.split_once("CPU seconds").expect(&report);
    let seconds = |host, phase| {
        let mut rows = table.lines().map(str::split_whitespace);
        let column = rows.next()?.position(|heading| heading == phase)?;
        rows.find(|row| row.clone().next() == Some(host))?.nth(column + 1)?.parse::<f64>().ok()
    };
    assert!(seconds("cron", "timers") > Some(0.0), "{report}");
    assert_eq!([seconds("till", "timers"), seconds("cron", "prepare")], [Some(0.0); 2], "{report}");
}

#[test]
fn the_reports_of_a_failure_share_their_runs() {
    let system = "clients.till.command = ['sh', '-c', 'sleep 2; exit 1']";
    let starts = |reports: &[&str]| {
        let project = project(system, &[]);
        let mut command = Command::new(env!("CARGO_BIN_EXE_holdover"));
        command.args("sweep holdover.toml -j1 -v".split(' ')).args(reports);
        let report = text(&command.current_dir(project.path()).output().unwrap().stderr);
        let line = report.lines().find_map(|line| line.strip_prefix("boot images: till: "));
        line.expect(&report).to_owned()
    };
    // The terminal and JUnit share the run for the transcript.
    assert_eq!(starts(&["--junit", "out.xml"]), "3 of 4 starts restored");
    // Only the timeline needs another.
    assert_eq!(starts(&["--junit", "out.xml", "--html", "out.html"]), "4 of 5 starts restored");
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn only_a_host_that_polls_rapidly_gets_a_hint() {
    // Bash's `read` waits without starting a process.
    let system = "clients.till.command = ['/bin/echo', 'event=paid']
        hosts.eager.command = ['bash', '-c', 'sleep infinity | while :; do read -t 0.05; done']
        hosts.calm.command = ['bash', '-c', 'sleep infinity | while :; do read -t 1; done']
        faults.longest = '1s'";
    let project = project(system, &[]);
    let mut command = Command::new(env!("CARGO_BIN_EXE_holdover"));
    command.args("sweep holdover.toml --seeds 1 -j1".split(' ')).current_dir(project.path());
    let report = text(&command.output().unwrap().stderr);
    assert!(report.contains("hint: eager wakes several times per simulated second"), "{report}");
    assert!(!report.contains("hint: calm"), "{report}");
}
