//! Outages, responses that end early, other occurrences of a site, and equivalent faults.

use std::fs;

use tempfile::TempDir;

use super::light_http::write_script;
use super::{folder, output};

const STAND_IN: &str = "service = 'http'\nidempotency = { header = 'Idempotency-Key' }";
const FAKE: &str = "command = ['/usr/bin/python3', '-S', 'programs.py', 'api']\nready.port = 80\n\
    [[rules]]\nname = 'right'\nnever = { event = 'result', where = { right = false } }";

fn system(client: &str, api: &str, faults: &str, is_fixed: bool) -> TempDir {
    let (folder, fixed) = (folder(), if is_fixed { "1" } else { "" });
    // Clients are never killed or terminated.
    let table = match client {
        "stop" => "[clients.wait]\ncommand = ['sleep', '2']\n[hosts.app]",
        _ => "[clients.app]",
    };
    let text = format!(
        "name = 'shop'\n[faults]\nlongest = '10s'\nnever-crash = ['api']\n{faults}\n\
         {table}\ncommand = ['/usr/bin/python3', '-S', 'programs.py', '{client}']\n\
         after = ['api']\nrestart = 'on-failure'\nenv.FIXED = '{fixed}'\n[hosts.api]\n{api}\n"
    );
    fs::write(folder.path().join("holdover.toml"), text).unwrap();
    write_script(folder.path(), "programs.py", include_str!("outages.py"));
    folder
}

/// Checks that exactly `count` core faults find the bug and pass the fix. Returns both reports.
#[track_caller]
fn finds(client: &str, api: &str, only: &str, count: u32, options: &str) -> [String; 2] {
    let command = format!("sweep --depth all --seeds {count} --fail-fast {options}");
    let [bug, fix] = [false, true].map(|is_fixed| {
        let folder = system(client, api, &format!("only = [{only}]"), is_fixed);
        output(folder.path(), command.trim_end(), (!is_fixed).into())
    });
    assert!(bug.contains("FAILED right") || bug.contains("FAILED effect-once"), "{bug}");
    // No fault kills the client that sends these effects.
    let verdict = if api == STAND_IN { "PARTIAL shop: no failure in" } else { "HOLDS shop:" };
    assert!(fix.contains(&format!("{verdict} all {count} core faults")), "{fix}");
    [bug, fix]
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn an_outage_over_tls_ends_for_a_new_key_and_shrinks_to_the_attempts_of_one_try() {
    let [bug, _] = finds("pay", STAND_IN, "'outage-after'", 2, "-j 1");
    assert!(
        bug.contains("fail up to 3 attempts app -> api with errors, delivering the first"),
        "{bug}"
    );
}

#[test]
fn a_stream_ends_between_two_events() {
    require_python!();
    finds("stream", FAKE, "'end-stream', 'cut-response'", 2, "--no-shrink");
}

#[test]
fn the_middle_of_a_series_has_faults_too() {
    require_python!();
    finds("pages", FAKE, "'http-error-before'", 4, "--no-shrink");
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_status_is_tried_although_two_others_had_the_same_result() {
    finds("retry_bad_gateway", STAND_IN, "'http-error-after'", 3, "--no-shrink");
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_termination_is_skipped_only_where_it_repeats_a_kill() {
    require_python!();
    let [_, fix] = finds("stop", FAKE, "'kill', 'terminate'", 10, "--no-shrink");
    assert!(fix.contains("(1 more skipped as equivalent)"), "{fix}");
    let without_kills = system("stop", FAKE, "only = ['terminate']", true);
    let report = output(without_kills.path(), "sweep --seeds 1 --json", 0);
    assert!(report.contains("\"equivalent\": 0"), "{report}");
}
