//! MCP servers that call an outside API, and the stand-ins that `holdover mcp` adds for them.

#![cfg(all(target_os = "linux", target_env = "gnu"))]

use std::fs;

use serde_json::json;
use tempfile::TempDir;

use super::host_keys::assert_has;
use super::system_files::output;
use super::{folder, holdover, is_refused, text};

const LOST_RESULT: &str = "lose a response server -> agent-1 after tools/call create_charge";
const LOST_RESPONSE: &str = "lose a response api-pay-example -> server after POST /charges";
const LOST_REQUEST: &str = "lose a request server -> api-pay-example before POST /charges";

fn adapter() -> TempDir {
    let folder = folder();
    fs::write(folder.path().join("adapter.py"), include_str!("servers/adapter.py")).unwrap();
    folder
}

fn command(options: &str, mode: &str) -> String {
    format!("mcp -j1 {options} -- /usr/bin/python3 -S adapter.py {mode}")
}

/// Saves the generated system as `holdover.toml`.
fn printed(options: &str, mode: &str) -> TempDir {
    let (folder, command) = (adapter(), command(&format!("--print-system {options}"), mode));
    let system = holdover(folder.path(), &command.split_whitespace().collect::<Vec<_>>());
    assert!(system.status.success(), "{}", text(&system.stderr));
    fs::write(folder.path().join("holdover.toml"), system.stdout).unwrap();
    folder
}

#[track_caller]
fn assert_run(mode: &str, fault: &str, code: i32, expected: &str) {
    let run = holdover(printed("", mode).path(), &["run", "--fault", fault]);
    let report = text(&run.stderr) + &text(&run.stdout);
    assert_eq!(run.status.code(), Some(code), "{mode}: {report}");
    assert_has(&report.split_whitespace().collect::<Vec<_>>().join(" "), expected);
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_tool_is_judged_by_its_writes_to_an_added_stand_in() {
    require_python!();
    let report = output(adapter().path(), &command("--seeds 1 --no-shrink", "plain"), 1);
    for part in [
        "the server calls api.pay.example",
        "create_charge is unsafe to retry",
        "POST /charges order=agent-1-1 2 times",
    ] {
        assert_has(&report, part);
    }
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn an_adapter_with_stable_keys_passes_despite_its_telemetry() {
    let report = output(adapter().path(), &command("--seeds 12", "telemetry"), 0);
    assert_has(&report, "honours its idempotency keys");
    assert_has(&report, "POST /events at metrics-example. A route makes one count");
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn each_way_to_repeat_or_lose_a_write_is_explained() {
    assert_run("random", LOST_RESULT, 1, "Send the same idempotency key in every attempt");
    assert_run("resends", LOST_RESPONSE, 1, "although the agent did not retry");
    assert_run("swallows", LOST_REQUEST, 1, "did not carry out POST /charges");
    assert_run("relays", LOST_REQUEST, 0, "done-once: holds");
    assert_run("keyed", LOST_RESPONSE, 0, "safe-to-retry: holds");
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_retry_that_rewords_the_calls_string_is_a_repetition() {
    require_python!();
    assert_run("rewords", LOST_RESPONSE, 1, "and then POST /charges currency=eur");
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn one_key_for_two_calls_is_found() {
    let report = output(adapter().path(), &command("--seeds 4 --no-shrink", "counter"), 1);
    assert_has(&report, "FAILED one-intent-per-key");
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_description_replaces_a_guess_that_the_adapter_cannot_read() {
    let folder = adapter();
    let report = output(folder.path(), &command("--seeds 2", "strict"), 1);
    assert_has(&report, "after the guessed response to POST /charges");
    let content = json!({ "application/json": { "example": { "receipt": { "url": "r" } } } });
    let paths =
        json!({ "/charges": { "post": { "responses": { "200": { "content": content } } } } });
    fs::write(
        folder.path().join("pay.json"),
        json!({ "openapi": "3.0.0", "paths": paths }).to_string(),
    )
    .unwrap();
    let report = output(folder.path(), &command("--seeds 2 --openapi pay.json", "strict"), 0);
    assert_has(&report, "create_charge writes with POST /charges");
    is_refused(
        folder.path(),
        &["mcp", "--openapi", "none.json", "--", "true"],
        &["--openapi: none.json"],
    );
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_plan_replays_without_storing_a_secret_name() {
    let (folder, secret) = (adapter(), "--env PAY_HOST=acme.pay.example");
    output(folder.path(), &command(&format!("--seeds 1 --no-shrink {secret}"), "plain"), 1);
    let plan = fs::read_dir(folder.path().join("seeds")).unwrap().next().unwrap().unwrap().path();
    assert!(!fs::read_to_string(&plan).unwrap().contains("acme"));
    assert_has(
        &output(folder.path(), &format!("replay {} {secret}", plan.display()), 1),
        "unsafe to retry",
    );
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_write_that_lands_after_a_later_calls_is_found() {
    let report =
        output(adapter().path(), &command("--seeds 16 --fail-fast --no-shrink", "renames"), 1);
    assert_has(&report, "FAILED no-stale-overwrite");
    assert_has(&report, "order=agent-1-1 replaced PATCH /carts/7 order=agent-1-2");
    let report = output(adapter().path(), &command("--seeds 16", "renames-once"), 0);
    assert!(!report.contains("no-stale-overwrite: second update"), "{report}");
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_stand_in_learns_the_field_that_an_adapter_misses() {
    require_python!();
    let system = fs::read_to_string(printed("", "curious").path().join("holdover.toml")).unwrap();
    assert_has(&system, "request = \"POST /charges\"");
    assert_has(&system, "receipt_url = ");
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn many_tools_are_surveyed_in_batches() {
    let report = output(adapter().path(), &command("--seeds 1 --no-shrink", "many"), 1);
    assert_eq!(report.matches(" writes with POST ").count(), 42, "{report}");
    assert_has(&report, "no idempotency key was seen in such a request: create_au,");
}

#[test]
fn a_run_without_the_stand_in_is_not_a_pass() {
    require_python!();
    let report = output(printed("--no-stand-ins", "plain").path(), "run", 1);
    assert_has(&report, "UNDECIDED mcp-adapter: the rule done-once was not checked");
    assert_has(&report, "the server looked up api.pay.example");
    assert!(!report.contains("--argument"), "{report}");
}

/// The report of two calls, of which the first loses its charge and the second its mail.
fn after_two_losses(mode: &str, lines: &str) -> String {
    let folder = printed("", mode);
    let path = folder.path().join("holdover.toml");
    let setup = "[[clients.agent.mcp.setup]]\ntool = 'create_charge'\narguments = { order = '' }\n";
    fs::write(&path, fs::read_to_string(&path).unwrap() + setup + lines).unwrap();
    let lost_mail = LOST_REQUEST.replace("charges", "mails");
    let arguments = ["run", "--fault", LOST_REQUEST, "--fault", &lost_mail];
    let run = super::holdover_with(folder.path(), &arguments, &[]);
    let report = text(&run.stderr) + &text(&run.stdout);
    report.lines().map(str::trim).collect::<Vec<_>>().join("\n")
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_failed_call_hides_no_lost_write_of_another() {
    assert_has(&after_two_losses("mails-or-not", ""), "FAILS mcp-adapter: done-once");
    assert_has(&after_two_losses("mails", ""), "HOLDS mcp-adapter");
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn each_setting_settles_the_doubt_about_a_fallback() {
    let yes = "[[known]]\nrule = \"done-once\"\nsite = \"POST /mails to api-pay-example\"\nreason = \"It is intended.\"";
    let no = "[[hosts.api-pay-example.routes]]\nrequest = \"POST /mails\"\neffect = true";
    let report = after_two_losses("mails-or-texts", "");
    assert_has(&report, "right only if another request takes its place");
    let report = after_two_losses("mails-or-texts", yes);
    assert_has(&report, "It is intended.");
    assert!(!report.contains("REVIEW") && !report.contains("FAILS"), "{report}");
    assert_has(&after_two_losses("mails-or-texts", no), "FAILS mcp-adapter: done-once");
    assert_has(&after_two_losses("mails-or-not", yes), "FAILS mcp-adapter: done-once");
}
