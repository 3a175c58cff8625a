//! `service = "model"`, and the stand-ins that need a real server.

#![cfg(all(target_os = "linux", target_env = "gnu"))]

use std::fs;

use tempfile::TempDir;

use super::lost_work::assert_run;
use super::system_files::{output, system};
use super::{folder, is_refused};

const MODEL: &str = "[hosts.model]\nservice = 'model'\n";

/// The model fails once the tool has run.
const REJECTED: &str =
    "reject a request agent -> model with HTTP 503 at POST /v1/chat/completions (occurrence 2)";

fn agent(function: &str, version: &str, tables: &str) -> TempDir {
    let folder = folder();
    let file = format!(
        "name = 'agent'
         [clients.agent]
         command = ['python3', '-S', 'agent.py', '{function}', '{version}']
         [hosts.pay]
         service = 'http'
         idempotency = {{ header = 'Key' }}
         same-data = true
         {MODEL}{tables}"
    );
    fs::write(folder.path().join("holdover.toml"), file).unwrap();
    fs::write(folder.path().join("agent.py"), include_str!("models/agent.py")).unwrap();
    folder
}

#[test]
fn a_key_from_the_id_of_a_call_repeats_its_tool() {
    require_python!();
    let replies =
        "replies = [{ user = 'refund', call = [{ tool = 'refund', arguments = { order = 9 } }] }]";
    let parts = ["FAILS agent: effect-once", "POST /credits order=9"];
    assert_run(agent("key_from_id", "buggy", replies).path(), REJECTED, 1, &parts);
}

#[test]
fn a_key_from_reworded_text_repeats_a_tool_and_a_stable_key_does_not() {
    require_python!();
    let parts = ["FAILS agent: effect-once", "POST /credits order=7"];
    assert_run(agent("key_from_text", "buggy", "").path(), REJECTED, 1, &parts);
    let parts = ["rule effect-once: holds", "as no effect: `POST /v1/chat/completions`"];
    assert_run(agent("key_from_text", "fixed", "").path(), REJECTED, 0, &parts);
}

#[test]
fn half_an_answer_is_other_data_but_another_wording_is_not() {
    require_python!();
    let fault = "limit a stream model -> agent to 3 events at POST /v1/chat/completions";
    assert_run(agent("stream", "buggy", "").path(), fault, 1, &["FAILS agent: same-data"]);
    assert_run(agent("stream", "fixed", "").path(), fault, 0, &["rule same-data: holds"]);
}

#[test]
fn bad_replies_are_refused_at_their_line() {
    for (keys, problem) in [
        ("replies = [{ user = 'a' }]", "a reply needs `say`, or `call`"),
        ("replies = [{ after = '', say = 'a' }]", "`after` is the name of a tool"),
        ("replies = [{ call = [{ tool = '' }] }]", "expected the name of a tool"),
        (
            "replies = [{ call = [{ tool = 'a', arguments = 7 }] }]",
            "expected arguments by their names",
        ),
        ("replies = [{ says = 'a' }]", "unknown key `says`"),
        ("cwd = '.'", "`service = \"model\"` runs no program"),
        ("[hosts.api]\nservice = 'http'\nreplies = []", "`service = \"http\"` is no model"),
        ("[hosts.second]\nservice = 'model'", "`api.openai.com`, and so has `model`"),
    ] {
        let place = format!("holdover.toml:{}: ", 5 + keys.lines().count());
        is_refused(system(&format!("{MODEL}{keys}"), "paid").path(), &["run"], &[&place, problem]);
    }
}

#[test]
fn a_built_in_name_has_one_host() {
    require_python!();
    let other = "[hosts.other]\nservice = 'http'\naliases = 'api.anthropic.com'";
    let folder = system(&format!("{MODEL}{other}"), "paid");
    is_refused(folder.path(), &["run"], &["`api.anthropic.com`, and so has `other`"]);
    let folder = agent("key_from_id", "fixed", &format!("aliases = 'llm.example'\n{other}"));
    assert!(output(folder.path(), "run", 0).contains("comes from a stand-in"));
}

#[test]
fn a_consumer_of_a_stand_in_is_a_blind_spot() {
    require_python!();
    let folder = agent("receive", "fixed", "");
    let report = output(folder.path(), "sweep --seeds 1 -j1", 0);
    assert!(report.contains("asks the stand-in pay for messages"), "{report}");
}
