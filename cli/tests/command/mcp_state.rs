//! The survey of an MCP server's tools and the check of its state, with buggy servers and their twins.

#![cfg(all(target_os = "linux", target_env = "gnu"))]

use std::fs;
use std::path::Path;

use super::{folder, holdover, is_refused, text};

const CREATE: &str = "{ tool = 'create_account', arguments = { owner = '' } }";

/// Loses the response to the first attempt of the second call.
const LOST_RESPONSE: &str = "trigger.event = { kind = 'sent', nth = 2 }
    fault.lose-response = { from = 'agent', to = 'server' }";

/// Injects a crash or a kill after the second call has succeeded.
fn after_success(kind: &str) -> String {
    format!(
        "trigger.event = {{ kind = 'done', nth = 2 }}
        fault.{kind} = {{ host = 'server', restart_after_us = 1000 }}"
    )
}

fn with_server() -> tempfile::TempDir {
    let folder = folder();
    fs::write(folder.path().join("bank.py"), include_str!("servers/bank.py")).unwrap();
    folder
}

#[track_caller]
fn expect(folder: &Path, command: &str, code: i32, parts: &[&str]) {
    let output = holdover(folder, &command.split_whitespace().collect::<Vec<_>>());
    let all = text(&output.stderr) + &text(&output.stdout);
    assert_eq!(output.status.code(), Some(code), "{command}: {all}");
    let unwrapped = all.split_whitespace().collect::<Vec<_>>().join(" ");
    assert!(parts.iter().all(|part| unwrapped.contains(part)), "{command}: {parts:?} in {all}");
}

/// Replays the creation of an account and a credit to it, with one fault.
#[track_caller]
fn replay(traits: &str, keys: &str, fault: &str, code: i32, parts: &[&str]) {
    let folder = with_server();
    let endpoint =
        if traits.contains("http") { "url = 'http://server:8000/mcp'" } else { "stdio = 'server'" };
    let system = format!(
        "name = 'bank'
        hosts.server.command = ['/usr/bin/python3', '-S', 'bank.py', '{}']
        clients.agent.mcp = {{ {endpoint}{keys} }}",
        traits.replace(' ', "', '")
    );
    let id = if traits.contains("prose") { "#1" } else { "id" };
    let key = if traits.contains("key") { ", idempotency_key = ''" } else { "" };
    let credit = format!("id = '{{from create_account {id}}}', amount = 5{key}");
    let plan = format!(
        "system = 'bank'
        [plan.work]
        system_file = 'holdover.toml'
        calls = [[{CREATE}, {{ tool = 'add_credit', arguments = {{ {credit} }} }}]]
        [[plan.faults]]
        {fault}"
    );
    fs::write(folder.path().join("holdover.toml"), system).unwrap();
    fs::write(folder.path().join("plan.toml"), plan).unwrap();
    expect(folder.path(), "replay plan.toml", code, parts);
}

#[track_caller]
fn sweep(flags: &str, traits: &str, code: i32, parts: &[&str]) {
    let command = format!("mcp {flags} -- /usr/bin/python3 -S bank.py {traits}");
    expect(with_server().path(), &command, code, parts);
}

#[track_caller]
fn only_a_credit_without_a_key_fails(traits: &str) {
    replay(traits, "", LOST_RESPONSE, 1, &["safe-to-retry", "add_credit is unsafe to retry"]);
    replay(&format!("{traits} keyed"), "", LOST_RESPONSE, 0, &["Unanswered {"]);
}

#[test]
fn a_double_credit_is_found_in_a_list() {
    require_python!();
    only_a_credit_without_a_key_fails("list");
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_double_credit_is_found_through_any_other_kind_of_read() {
    for traits in ["random-ids", "prose", "getter", "resource", "http stateless resource"] {
        only_a_credit_without_a_key_fails(traits);
    }
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_repeat_breaks_done_once_if_the_tool_has_promised_otherwise() {
    replay("hinted", "", LOST_RESPONSE, 1, &["done-once", "declares `idempotentHint`"]);
    replay("ignores-key", "", LOST_RESPONSE, 1, &["done-once", "key `idempotency_key`"]);
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_list_of_effects_may_have_updates_and_a_path() {
    let keys = ", effects = 'list_accounts:accounts'";
    replay("list", keys, LOST_RESPONSE, 1, &["unsafe to retry"]);
    replay("keyed", keys, LOST_RESPONSE, 0, &["Unanswered {"]);
    sweep("--effects list_accounts:acounts", "", 2, &["the response has no `acounts`"]);
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn an_acknowledged_write_has_to_survive_a_power_loss() {
    replay("unsynced", "", &after_success("crash"), 1, &["done-once", "write was lost"]);
    replay("synced", "", &after_success("crash"), 0, &["crash"]);
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_file_that_a_call_names_may_be_lost_in_any_power_loss() {
    let folder = with_server();
    fs::create_dir(folder.path().join("notes")).unwrap();
    let system = "name = 'notes'
        hosts.server.command = ['/usr/bin/python3', '-S', 'bank.py', 'files', 'notes']
        clients.agent.mcp.stdio = 'server'";
    fs::write(folder.path().join("holdover.toml"), system).unwrap();
    for (kind, keys, expected) in [
        ("kill", "", "everything held"),
        ("crash", "", "verdict not checked"),
        ("disk.tear", "kept_bytes = 1,", "verdict not checked"),
        ("disk.power-loss", "survivors = 0,", "verdict not checked"),
    ] {
        let plan = format!(
            "system = 'notes'
            [plan.work]
            system_file = 'holdover.toml'
            calls = [[{{ tool = 'write_file', arguments = {{ path = 'notes/{{call}}', content = '' }} }}]]
            [[plan.faults]]
            trigger.event = {{ kind = 'done', nth = 1 }}
            fault.{kind} = {{ host = 'server', {keys} restart_after_us = 1000 }}"
        );
        fs::write(folder.path().join("plan.toml"), plan).unwrap();
        expect(folder.path(), "replay plan.toml", i32::from(kind != "kill"), &[expected]);
    }
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_sweep_starts_with_the_retry_that_the_survey_suspects() {
    // A second `create_account` changes only a time.
    let parts =
        ["in plan 0", "add_credit is unsafe to retry. The result of", "as the effect. timeline"];
    sweep("--seeds 1 --no-shrink", "list", 1, &parts);
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_tool_that_refuses_the_first_value_of_an_enumeration_is_checked() {
    let parts = ["\"source\":\"cash\"", "add_credit is unsafe to retry"];
    sweep("--seeds 1 --no-shrink --agents 1", "choice", 1, &parts);
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn state_in_memory_is_checked_only_until_a_restart() {
    replay("http in-memory", "", &after_success("kill"), 1, &["verdict not checked"]);
    replay("http in-memory", "", LOST_RESPONSE, 1, &["unsafe to retry"]);
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_lost_update_between_processes_is_found() {
    sweep("--seeds 1", "keyed unlocked", 1, &["Two agents", "done-once"]);
    let parts = [
        "add_credit changes the state, as shown by list_accounts",
        "--argument send_statement.address=VALUE",
        "--exclude-tool send_statement",
        "without a failure: own-answer, done-once",
    ];
    sweep("--seeds 2", "keyed", 0, &parts);
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn two_agents_also_race_on_a_disk_that_never_fails() {
    for (locking, code, part) in [("unlocked", 1, "Two agents"), ("locked", 0, "done-once")] {
        let folder = with_server();
        let system = format!(
            "name = 'bank'
            hosts.server.command = ['/usr/bin/python3', '-S', 'bank.py', 'keyed', 'quick', '{locking}']
            clients.agent = {{ mcp.stdio = 'server', replicas = 2 }}
            faults.disk-never-fails = ['server']"
        );
        fs::write(folder.path().join("holdover.toml"), system).unwrap();
        expect(folder.path(), "sweep --seeds 1", code, &[part]);
    }
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_sweep_that_compares_nothing_says_what_to_supply() {
    sweep("", "blind prose", 1, &["nothing can be checked", "--calls FILE"]);
    let parts = ["a new connection does not see the same state", "done-once is not checked"];
    sweep("--seeds 1", "in-memory", 1, &parts);
    sweep("--seeds 1 --no-state-check", "in-memory", 0, &["without a failure: own-answer"]);
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn calls_can_be_given_in_a_file() {
    let folder = with_server();
    let calls = format!(
        "setup = [{CREATE}]
        calls = [{{ tool = 'add_credit', arguments = {{ id = '{{from create_account id}}', amount = 7 }} }}]
        reads = [{{ tool = 'account', arguments = {{ id = '{{from add_credit id}}' }} }}]"
    );
    fs::write(folder.path().join("calls.toml"), calls).unwrap();
    let command = "mcp --calls calls.toml --agents 1 --seeds 1 --no-shrink -- /usr/bin/python3 -S bank.py getter";
    expect(folder.path(), command, 1, &["\"amount\":7", "unsafe to retry"]);
    for (calls, error) in [
        ("", "expected a [[setup]]"),
        ("[[call]]", "calls.toml:1"),
        ("[[reads]]\ntool = 'acount'", "unknown tool `acount`"),
    ] {
        fs::write(folder.path().join("calls.toml"), calls).unwrap();
        is_refused(folder.path(), &command.split(' ').collect::<Vec<_>>(), &[error]);
    }
}
