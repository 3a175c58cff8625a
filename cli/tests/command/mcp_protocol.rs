//! The agents' use of request ids, progress, cancellation and sessions.

#![cfg(all(target_os = "linux", target_env = "gnu"))]

use std::fs;

use super::{folder, holdover, text};

/// A saved plan without `on_timeout`. A handwritten one would get the default.
const RELEASED: &str =
    "[expected]\nfinding = 'none'\nexplanation = ''\nversion = '0.1.0'\ndigest = '0'";

/// Replays one call to `pay` without faults. `ending` completes the plan's workload.
#[track_caller]
fn expect_with(ending: &str, server: &str, code: i32, part: &str) {
    let folder = folder();
    let words: Vec<_> = server.split(' ').collect();
    let endpoint =
        if words[0] == "stdio" { "stdio = 'server'" } else { "url = 'http://server:8000/mcp'" };
    let system = format!(
        "name = 'shop'
        settle-timeout = '20s'
        hosts.server.command = ['/usr/bin/python3', '-S', 'protocol.py', '{}']
        clients.agent.mcp = {{ {endpoint}, effects = 'list', timeout = '1s' }}",
        words.join("', '")
    );
    let plan = format!(
        "format = 2
        system = 'shop'
        [plan]
        seed = 0
        heal_at_us = 1000
        link = {{ latency_us_min = 500, latency_us_max = 500 }}
        [plan.work]
        system_file = 'holdover.toml'
        calls = [[{{ tool = 'pay', arguments = {{ order = '' }} }}]]
        {ending}"
    );
    let server_text = include_str!("servers/protocol.py");
    for (name, text) in
        [("holdover.toml", &*system), ("plan.toml", &plan), ("protocol.py", server_text)]
    {
        fs::write(folder.path().join(name), text).unwrap();
    }
    let output = holdover(folder.path(), &["replay", "plan.toml"]);
    let all = text(&output.stdout) + &text(&output.stderr);
    assert_eq!(output.status.code(), Some(code), "{server}: {all}");
    let unwrapped = all.split_whitespace().collect::<Vec<_>>().join(" ");
    assert!(unwrapped.contains(part), "{server}: no {part:?} in {all}");
}

#[track_caller]
fn expect(server: &str, code: i32, part: &str) {
    expect_with("on_timeout = 'cancel'", server, code, part);
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn an_effect_can_follow_its_cancellation() {
    for transport in ["stdio", "session"] {
        expect(&format!("{transport} cancel buggy"), 1, "done-once");
        expect(&format!("{transport} cancel"), 0, "Unanswered {");
    }
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn an_agent_may_disconnect_without_cancelling() {
    require_python!();
    expect_with("on_timeout = 'disconnect'", "stdio cancel buggy", 0, "Unanswered {");
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_stateless_retry_has_a_new_id() {
    require_python!();
    expect("stateless ids buggy", 1, "done-once");
    expect("stateless ids", 0, "Unanswered {");
}

#[test]
fn an_unknown_method_is_a_final_error() {
    require_python!();
    expect("stateless missing", 0, "pay is switched off");
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn an_agent_ends_its_session() {
    expect("session end buggy", 1, "done-once");
    expect("session end", 0, "Done {");
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_response_names_the_task_of_its_request() {
    expect("stdio task", 0, "Done {");
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn progress_extends_the_timeout_up_to_a_bound() {
    expect("stdio progress", 0, "Done {");
    expect("session progress", 0, "Done {");
    expect("session silent", 1, "keeps retrying pay: no response within the timeout of 1 s");
    expect("session endless", 1, "pay: progress but no response for 10 times the timeout of 1 s");
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn agents_of_released_plans_disconnect_and_are_otherwise_current() {
    expect_with(RELEASED, "stdio cancel buggy", 0, "Done {");
    for server in ["stateless ids buggy", "session end buggy"] {
        expect_with(RELEASED, server, 1, "done-once");
    }
}
