//! Staged takeovers, which find the late write of a replaced worker without any receipt.

#![cfg(all(target_os = "linux", target_env = "gnu"))]

use std::fs;

use tempfile::TempDir;

use super::folder;
use super::light_http::write_script;
use super::lost_work::{assert_output, assert_run};

const HOLDS: &str = "rule no-stale-effect: holds";

/// `threads` in the `mode` puts both workers into one process, and `edge` adds a destination.
fn renders(mode: &str, lease_s: &str) -> TempDir {
    let program = |role: &str| {
        format!(
            "command = ['python3', '-S', 'renders.py', '{role}']
             env = {{ MODE = '{mode}', LEASE_S = '{lease_s}' }}"
        )
    };
    let [queue, edge, work, threads, test] =
        ["queue", "edge", "work", "threads", "test"].map(program);
    let workers = if mode.contains("threads") { threads } else { work + "\nreplicas = 2" };
    let mut file = format!(
        "name = 'renders'
         faults.only = ['takeover', 'freeze', 'freeze-one', 'suspend', 'hold-request', 'lose-request']
         [clients.user]\n{test}\nafter = 'web'
         [hosts.web]\n{queue}\nready = {{ port = 80 }}
         [hosts.worker]\n{workers}\nafter = 'web'\n"
    );
    if mode.contains("edge") {
        file.extend(["[hosts.edge]\nready = { port = 80 }\ndestination = true\n", &edge]);
    }
    let folder = folder();
    fs::write(folder.path().join("holdover.toml"), file).unwrap();
    write_script(folder.path(), "renders.py", include_str!("takeovers/renders.py"));
    folder
}

fn state_guarantee(folder: &TempDir, fenced_from: &str, expiry: bool) {
    let path = folder.path().join("holdover.toml");
    let hosts = fs::read_to_string(&path).unwrap();
    let guarantee = format!("fenced-from = '{fenced_from}'\nexpiry = {expiry}");
    fs::write(path, format!("{hosts}\n[guarantee]\n{guarantee}")).unwrap();
}

fn make_web_a_destination(folder: &TempDir) {
    let path = folder.path().join("holdover.toml");
    let file = fs::read_to_string(&path).unwrap();
    fs::write(&path, file.replace("[hosts.web]", "[hosts.web]\ndestination = true")).unwrap();
}

fn stall(link: &str, progress: &str, route: &str) -> String {
    format!("stall {link} until a successor has {progress} the job before POST {route}")
}

#[test]
fn a_sweep_starts_with_a_takeover_whose_plan_replays() {
    require_python!();
    let folder = renders("gives-up unfenced-finish", "20");
    let parts = [
        "FAILED no-stale-effect",
        "`jobs.result` of the row",
        "ends as `incomplete`, but as `rendered` if",
        "claimed a job with `POST /claim` to web",
        "took over with `POST /claim` to web",
        "its old attempt's `POST /finish` to web took effect",
        "first in plan 1 of the systematic search at `table jobs`",
    ];
    assert_output(folder.path(), &["sweep", "--seeds", "2", "-j1", "--no-shrink"], 1, &parts);
    let plan = fs::read_dir(folder.path().join("seeds")).unwrap().next().unwrap().unwrap().path();
    let plan = plan.to_str().unwrap();
    let replayed = assert_output(folder.path(), &["replay", plan], 1, &["FAILED no-stale-effect"]);
    assert!(!replayed.contains("DIVERGES"), "{replayed}");
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_receipt_alone_does_not_replace_takeovers() {
    require_python!();
    let sweep = ["sweep", "--seeds", "2", "-j1", "--no-shrink"];
    for receipt in ["logs-approval", "logs-effect"] {
        let unfenced = renders(&format!("{receipt} gives-up unfenced-finish"), "20");
        assert_output(unfenced.path(), &sweep, 1, &["FAILED no-stale-effect", "never resumes"]);
        let fenced = renders(&format!("{receipt} gives-up"), "20");
        let report = assert_output(fenced.path(), &sweep, 0, &["no failure"]);
        assert!(!report.contains("NOT CHECKED: no-stale-effect"), "{report}");
    }
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_guarantee_with_receipts_does_not_replace_takeovers() {
    require_python!();
    let folder = renders("logs-effect gives-up unfenced-finish", "20");
    state_guarantee(&folder, "first-write", false);
    let sweep = ["sweep", "--seeds", "2", "-j1", "--no-shrink"];
    assert_output(folder.path(), &sweep, 1, &["FAILED no-stale-effect", "never resumes"]);
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_stated_guarantee_limits_the_moments_of_takeovers() {
    require_python!();
    let sweep = ["sweep", "--seeds", "4", "-j1", "--no-shrink", "--fail-fast"];
    // Only the second bug shows after the successor's first write.
    for (bug, fenced_from, expiry, status) in [
        ("edge highest-seen", "first-write", false, 0),
        ("edge highest-seen", "first-write", true, 1),
        ("gives-up unfenced-finish", "first-write", false, 1),
        ("gives-up unfenced-finish", "never", false, 0),
    ] {
        let folder = renders(bug, "20");
        state_guarantee(&folder, fenced_from, expiry);
        let part = if status == 0 { "no failure" } else { "FAILED no-stale-effect" };
        assert_output(folder.path(), &sweep, status, &[part]);
    }
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_fenced_worker_is_a_witness_at_both_moments() {
    require_python!();
    let folder = renders("gives-up", "20");
    for progress in ["claimed", "finished"] {
        let fault = stall("worker-1 -> web", progress, "/progress");
        assert_run(folder.path(), &fault, 0, &[HOLDS, "HOLDS renders"]);
    }
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_late_write_to_a_file_is_shown_among_its_versions() {
    require_python!();
    let fault = stall("worker-1 -> web", "finished", "/progress");
    let unfenced = renders("files gives-up unfenced-file", "20");
    let parts = [
        "versions of the file `/render-1.json`",
        "web, handling `POST /finish`, set result from rendered to incomplete",
    ];
    let report = assert_output(unfenced.path(), &["run", "--fault", &fault], 1, &parts);
    assert!(!report.contains("5f0c2a9e41d7b3c8"), "{report}");
    assert_run(renders("files gives-up", "20").path(), &fault, 0, &[HOLDS]);
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_timer_that_repairs_a_file_of_a_destination_hides_no_late_write() {
    let fault = stall("worker-1 -> web", "finished", "/progress");
    for (mode, code, part) in [("unfenced-file", 1, "FAILED no-stale-effect"), ("", 0, HOLDS)] {
        let folder = renders(&format!("files repairs gives-up {mode}"), "20");
        make_web_a_destination(&folder);
        assert_run(folder.path(), &fault, code, &[part]);
    }
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_write_of_another_thread_is_late_unless_the_twin_has_it_too() {
    let fault = stall("worker-1 -> web", "finished", "/progress");
    let unfenced = renders("files settings writes-behind gives-up unfenced-file", "20");
    let parts = ["FAILED no-stale-effect", "ends as `incomplete`"];
    let report = assert_output(unfenced.path(), &["run", "--fault", &fault], 1, &parts);
    assert!(!report.contains("hunter"), "{report}");
    let fenced = renders("files ticks", "20");
    make_web_a_destination(&fenced);
    assert_run(fenced.path(), &fault, 0, &[HOLDS]);
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_short_timeout_does_not_hide_the_reaction_to_a_rejection() {
    require_python!();
    let fault = stall("worker-1 -> web", "finished", "/progress");
    let unfenced = renders("impatient gives-up unfenced-finish", "20");
    assert_run(unfenced.path(), &fault, 1, &["ends as `incomplete`"]);
    assert_run(renders("impatient gives-up", "20").path(), &fault, 0, &[HOLDS]);
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_replaced_worker_must_not_record_its_error() {
    require_python!();
    let sweep = ["sweep", "--seeds", "5", "-j1", "--no-shrink", "--fail-fast"];
    let unfenced = renders("records-errors unfenced-finish", "20");
    let parts = ["FAILED no-stale-effect", "ends as `failed`", "fault: lose a request worker-1"];
    assert_output(unfenced.path(), &sweep, 1, &parts);
    let parts = ["without a failure: no-stale-effect"];
    assert_output(renders("records-errors", "20").path(), &sweep, 0, &parts);
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_release_must_not_free_the_successors_claim() {
    require_python!();
    let fault = stall("worker-1 -> web", "claimed", "/progress");
    let parts =
        ["freed the claim of its successor", "went from `running` to `queued`", "a third time"];
    assert_run(renders("unfenced-release", "20").path(), &fault, 1, &parts);
    assert_run(renders("", "20").path(), &fault, 0, &[HOLDS]);
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn the_first_finisher_may_win_unless_the_host_is_a_destination() {
    require_python!();
    let fault = stall("worker-1 -> web", "claimed", "/finish");
    let folder = renders("unfenced-finish", "20");
    let parts = ["`POST /finish` still changed data on web", "`destination = true` in [hosts.web]"];
    assert_run(folder.path(), &fault, 0, &parts);
    make_web_a_destination(&folder);
    let parts = ["wrote to the destination web", "went from `running` to `done`"];
    assert_run(folder.path(), &fault, 1, &parts);
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_destination_must_know_of_the_successor_before_its_first_write() {
    require_python!();
    let fault = stall("worker-1 -> edge", "claimed", "/publish");
    let parts = ["wrote to the destination edge", "must raise that fence"];
    assert_run(renders("edge highest-seen", "20").path(), &fault, 1, &parts);
    let fenced = renders("edge", "20");
    assert_run(fenced.path(), &fault, 0, &[HOLDS]);
    // The successor is not held before it has raised the fence.
    assert_run(fenced.path(), &stall("worker-1 -> edge", "claimed", "/fence"), 0, &[HOLDS]);
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn leases_of_seconds_and_of_an_hour_need_no_setting() {
    require_python!();
    let fault = stall("worker-1 -> web", "finished", "/progress");
    for lease_s in ["5", "3600"] {
        let folder = renders("gives-up unfenced-finish", lease_s);
        assert_run(folder.path(), &fault, 1, &["ends as `incomplete`"]);
    }
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_thread_is_replaced_by_another_of_its_process() {
    require_python!();
    let fault = stall("worker -> web", "finished", "/progress");
    let parts = ["another attempt on worker took over", "ends as `incomplete`"];
    assert_run(renders("threads gives-up unfenced-finish", "20").path(), &fault, 1, &parts);
    assert_run(renders("threads gives-up", "20").path(), &fault, 0, &[HOLDS]);
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_deposed_leader_must_not_publish() {
    require_python!();
    let passed = "without a failure: no-stale-effect";
    for (mode, code, part) in
        [("unfenced-publish", 1, "wrote to the destination web"), ("", 0, passed)]
    {
        let folder = renders(mode, "20");
        let path = folder.path().join("holdover.toml");
        let file = fs::read_to_string(&path)
            .unwrap()
            .replace("'queue'", "'board'")
            .replace("'work'", "'lead'");
        fs::write(&path, file.replace("[hosts.web]", "[hosts.web]\ndestination = true")).unwrap();
        assert_output(
            folder.path(),
            &["sweep", "--seeds", "1", "-j1", "--no-shrink"],
            code,
            &[part],
        );
    }
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_job_that_nobody_takes_over_earns_no_pass() {
    require_python!();
    let fault = stall("worker-1 -> web", "claimed", "/progress");
    let parts = ["no other attempt claimed the job within", "its takeover was not judged"];
    let report = assert_output(renders("", "1e9").path(), &["run", "--fault", &fault], 1, &parts);
    assert!(!report.contains(HOLDS), "{report}");
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_retry_that_only_stores_the_fence_has_no_second_effect() {
    for (mode, row) in [
        ("deduplicates", "6. pass"),
        ("repeats", "6. fail"),
        ("repeats-hits", "6. not-exercised"),
        ("patch-repeats-hits", "6. not-exercised"),
        ("patch-deduplicates", "6. pass"),
    ] {
        let [web, edge, test] = ["web", "edge", "test"].map(|role| {
            format!("command = ['python3', '-S', 'credits.py', '{role}']\nenv.MODE = '{mode}'")
        });
        let file = format!(
            "name = 'credits'
             hosts.cache.service = 'redis'
             [hosts.edge]\n{edge}\nready.port = 80\nafter = 'cache'\ndestination = true
             [hosts.web]\n{web}\nready.port = 80\nafter = 'edge'
             [clients.user]\n{test}\nafter = 'web'"
        );
        let folder = folder();
        fs::write(folder.path().join("holdover.toml"), file).unwrap();
        write_script(folder.path(), "credits.py", include_str!("takeovers/credits.py"));
        // It has no leases, so the other rows are not exercised.
        assert_output(
            folder.path(),
            &["accept", "holdover.toml", "--checklist", "takeover"],
            1,
            &[row],
        );
    }
}

fn deposits(mode: &str) -> TempDir {
    let roles = ["'web'", "'work'", "'deposit', 'ann', '1200'", "'deposit', 'bob', '700'"];
    let [web, work, ann, bob] = roles.map(|role| {
        format!("command = ['python3', '-S', 'deposits.py', {role}]\nenv.MODE = '{mode}'")
    });
    let has_log = if mode.contains("snapshots") { "no" } else { "yes" };
    let mut file = format!(
        "name = 'deposits'
         [hosts.db]\nservice = 'redis'\nsettings.appendonly = '{has_log}'\nignore = ['attempts']
         [hosts.web]\n{web}\nready.port = 80\nafter = 'db'
         [hosts.worker]\n{work}\nreplicas = 2\nafter = 'db'
         [clients.ann]\n{ann}\nafter = 'web'
         [clients.bob]\n{bob}\nafter = 'web'"
    );
    if mode.contains("notifies") {
        file +=
            "\n[hosts.inbox]\ncommand = ['python3', '-S', 'deposits.py', 'inbox']\nenv.MODE = ''";
    }
    let folder = folder();
    fs::write(folder.path().join("holdover.toml"), file).unwrap();
    write_script(folder.path(), "deposits.py", include_str!("takeovers/deposits.py"));
    folder
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_redis_server_without_a_log_starts_one_for_a_takeover() {
    let fault = "stall worker-1 -> db until a successor has finished the job before EVAL #8ab612";
    let parts = ["FAILED no-stale-effect", "versions of the key `balances`", "worker-1's `EVAL"];
    assert_run(deposits("snapshots unfenced").path(), fault, 1, &parts);
    let parts = [HOLDS, "the changes of db were not read"];
    assert_run(deposits("snapshots").path(), fault, 0, &parts);
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn the_log_of_redis_shows_a_successor_whose_requests_name_no_job() {
    let fault = "stall worker-1 -> db until a successor has finished the job before EVAL #690847";
    let parts = ["FAILED no-stale-effect", "versions of the key `balances`"];
    assert_run(deposits("anonymous unfenced").path(), fault, 1, &parts);
    assert_run(deposits("anonymous").path(), fault, 0, &[HOLDS]);
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_key_of_the_successors_own_worker_does_not_hide_its_job() {
    let fault = "stall worker-1 -> db until a successor has finished the job before EVAL #7fa976";
    assert_run(deposits("lists unfenced").path(), fault, 1, &["FAILED no-stale-effect"]);
    assert_run(deposits("lists").path(), fault, 0, &[HOLDS]);
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn an_amount_that_is_added_twice_fails_unless_its_key_expires_within_a_day() {
    let fault = "duplicate a request ann -> web at POST /deposits";
    assert_run(deposits("counts").path(), fault, 1, &["FAILED same-data: the key `usage`"]);
    assert_run(deposits("counts hourly").path(), fault, 0, &["rule same-data: holds"]);
}

/// `expected` has a letter for each row: `p` passes, `F` fails, `-` is not exercised and `?` may be any.
#[track_caller]
fn assert_deposits(checklist: &str, mode: &str, expected: &str) {
    let folder = deposits(mode);
    let rows = (1..).zip(expected.chars()).map(|(row, letter)| match letter {
        'p' => format!("{row}. pass"),
        'F' => format!("{row}. fail"),
        '?' => format!("{row}. "),
        _ => format!("{row}. not-exercised"),
    });
    let rows: Vec<_> = rows.collect();
    let parts: Vec<_> = rows.iter().map(String::as_str).collect();
    let arguments = ["accept", "holdover.toml", "--checklist", checklist];
    assert_output(folder.path(), &arguments, expected.contains(['F', '-']).into(), &parts);
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn the_takeover_checklist_judges_a_database_without_receipts() {
    assert_deposits("takeover", "patient", "pppppp");
    assert_deposits("takeover", "unfenced", "pFFF-p");
    assert_deposits("takeover", "snapshots", "ppppFp");
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn the_identity_checklist_judges_a_database_without_receipts() {
    assert_deposits("identity", "", "pppp");
    assert_deposits("identity", "requeues", "pFpp");
    assert_deposits("identity", "ignores-payload", "ppFp");
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_keyed_request_to_another_service_does_not_hide_the_database() {
    assert_deposits("takeover", "notifies snapshots", "????F?");
    assert_deposits("identity", "notifies ignores-payload", "??F?");
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn the_database_passes_no_row_for_a_service_whose_requests_have_no_known_cause() {
    assert_deposits("identity", "notifies-at-boot", "----");
    assert_deposits("identity", "notifies-at-boot ignores-payload", "--F-");
}

#[test]
fn a_client_is_no_destination() {
    let folder = folder();
    let file = "name = 'a'\n[clients.user]\ncommand = ['true']\ndestination = true";
    fs::write(folder.path().join("holdover.toml"), file).unwrap();
    assert_output(folder.path(), &["run"], 2, &["`destination` needs a table under [hosts]"]);
}
