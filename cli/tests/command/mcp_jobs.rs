//! MCP adapters whose tools only queue jobs, and the doubts of the state check.

#![cfg(all(target_os = "linux", target_env = "gnu"))]

use std::fs;

use tempfile::TempDir;

use super::host_keys::assert_has;
use super::light_http::write_script;
use super::system_files::output;
use super::{folder, holdover, holdover_with, text};

const FENCE: &str = "[[hosts.routing.routes]]\nrequest = 'PUT /rules/{rule}'\nfence = 'epoch'\n";
const PAUSE: &str = "freeze worker-1 for 30s before PUT /rules/{id}";
const LOSS: &str = "lose a request worker-1 -> routing before PUT /rules/{id} (occurrence 2)";

fn routing(mode: &str, routes: &str) -> TempDir {
    let folder = folder();
    let system = format!(
        "name = 'jobs'\nsettle-timeout = '30s'\n[faults]\nnever-crash = 'adapter'\n\
         [hosts.adapter]\ncommand = ['python3', '-S', 'jobs.py', 'adapter', '{mode}']\n\
         [hosts.worker]\ncommand = ['python3', '-S', 'jobs.py', 'worker', '{mode}']\nreplicas = 2\nafter = 'adapter'\n\
         [clients.agent]\nmcp = {{ url = 'http://adapter:80/mcp' }}\nafter = 'worker'\n\
         [hosts.routing]\nservice = 'http'\n{routes}"
    );
    fs::write(folder.path().join("holdover.toml"), system).unwrap();
    write_script(folder.path(), "jobs.py", include_str!("servers/jobs.py"));
    folder
}

#[track_caller]
fn run(folder: &TempDir, fault: &str, code: i32) -> String {
    let run = holdover(folder.path(), &["run", "--fault", fault]);
    let report = text(&run.stderr) + &text(&run.stdout);
    assert_eq!(run.status.code(), Some(code), "{report}");
    report.split_whitespace().collect::<Vec<_>>().join(" ")
}

#[test]
fn a_job_that_lands_after_a_later_one_is_found_unless_a_fence_refuses_it() {
    require_python!();
    let report = run(&routing("careful", ""), PAUSE, 1);
    assert_has(&report, "set_route writes in the background with PUT /rules/{id}");
    assert_has(&report, "no-stale-overwrite");
    assert_has(&report, "`fence = { field = \"epoch\" }`");
    assert_has(&run(&routing("careful", FENCE), PAUSE, 0), "no-stale-overwrite: holds");
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_job_that_is_acknowledged_before_its_write_is_lost() {
    assert_has(&run(&routing("hasty", FENCE), LOSS, 1), "FAILS jobs: work-finishes");
    assert_has(&run(&routing("careful", FENCE), LOSS, 0), "work-finishes: holds");
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn the_takeover_is_a_core_fault_and_a_checklist() {
    let folder = routing("careful", FENCE);
    let report =
        output(folder.path(), "sweep --depth effects --seeds 20 -j1 --html report.html", 1);
    assert!(!report.contains("FAILED"), "{report}");
    assert_has(&fs::read_to_string(folder.path().join("report.html")).unwrap(), "takeover");
    let report = output(folder.path(), "accept --checklist takeover", 1);
    assert_has(&report, "3. fail: Resume A before B's first write");
    assert_has(&report, "4. pass: Let B write, then retry A");
    let plan = fs::read_dir(folder.path().join("checklist-runs")).unwrap().next().unwrap().unwrap();
    assert_has(
        &output(folder.path(), &format!("replay {}", plan.path().display()), 0),
        "same digest",
    );
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn the_recorded_failure_of_a_job_excuses_no_other_job() {
    let loss = "lose a request worker-1 -> routing before POST /upstreams";
    let setup = "setup = [{ tool = 'set_route', arguments = { rule = '', upstream = '' } }], url =";
    let [own, all] = ["gives-up", "gives-up-all"].map(|mode| {
        let folder = routing(mode, "");
        let path = folder.path().join("holdover.toml");
        fs::write(&path, fs::read_to_string(&path).unwrap().replace("url =", setup)).unwrap();
        folder
    });
    run(&own, loss, 0);
    fs::rename(own.path().join("seeds"), all.path().join("seeds")).unwrap();
    super::lost_work::assert_undecided(all.path(), loss, "(several)");
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_record_of_a_job_that_shows_its_attempts_is_an_outcome() {
    let folder = routing("shows-attempts", FENCE);
    super::lost_work::assert_undecided(folder.path(), LOSS, "attempts");
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_doubt_is_an_outcome_without_a_stand_in_too() {
    require_python!();
    for (mode, code, expected) in [("forgetful", 1, "UNDECIDED"), ("careful", 0, "HOLDS")] {
        let folder = folder();
        let system = format!(
            "name = 'roster'\n[hosts.web]\ncommand = ['python3', '-S', 'roster.py', '{mode}']\n\
             [clients.agent]\nmcp = {{ url = 'http://web:80/mcp' }}\nafter = 'web'\n"
        );
        fs::write(folder.path().join("holdover.toml"), system).unwrap();
        write_script(folder.path(), "roster.py", include_str!("servers/roster.py"));
        let fault = "lose a response web -> agent after tools/call hand_over";
        let run = holdover_with(folder.path(), &["run", "--fault", fault], &[]);
        assert_has(&text(&run.stdout), expected);
        assert_eq!(run.status.code(), Some(code));
    }
}
