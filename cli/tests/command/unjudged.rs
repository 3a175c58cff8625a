//! What was not checked does not pass: a run without a verdict, a copy that has a key, and a plan that tests nothing.

#![cfg(all(target_os = "linux", target_env = "gnu"))]

use std::fs;
use std::path::Path;

use tempfile::TempDir;

use super::host_keys::{assert_has, project};
use super::light_http::write_script;
use super::lost_work::{assert_output, assert_run};
use super::system_files::output;

const LOSS: &str = "lose a response bank -> tests at POST /deposits";

/// The first word of `mode` is the place of the request's key.
fn bank(mode: &str) -> TempDir {
    let folder = project("", &[]);
    write_bank(folder.path(), mode);
    folder
}

fn write_bank(folder: &Path, mode: &str) {
    let [serve, deposit] = ["serve", "deposit"].map(|role| {
        format!("command = ['python3', '-S', 'bank.py', '{role}']\nenv.MODE = '{mode}'")
    });
    let file = format!(
        "name = 'shop'
         [hosts.bank]\n{serve}\nready = {{ port = 80 }}
         [clients.tests]\n{deposit}\nafter = 'bank'\nmay-fail = true"
    );
    fs::write(folder.join("holdover.toml"), file).unwrap();
    write_script(folder, "bank.py", include_str!("unjudged/bank.py"));
}

#[test]
fn a_run_that_no_reference_matches_is_incomplete() {
    require_python!();
    // The deposit is doubled, but the client has also made a request that no reference has.
    let folder = bank("header reconnects");
    let parts = [
        "rule same-data: not checked, because no fault-free run has its requests",
        "UNDECIDED shop",
    ];
    assert_run(folder.path(), LOSS, 1, &parts);
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_saved_failure_that_is_no_longer_judged_is_not_fixed() {
    require_python!();
    let folder = bank("header");
    assert_output(folder.path(), &["run", "--fault", LOSS, "--save", "bug.toml"], 1, &[]);
    write_bank(folder.path(), "header once reconnects");
    assert_output(folder.path(), &["replay", "bug.toml"], 1, &["stale: its run was not judged"]);
    write_bank(folder.path(), "header once");
    assert_output(folder.path(), &["replay", "bug.toml"], 0, &["fixed: "]);
}

#[test]
fn a_rule_that_compares_with_references_does_not_hold_without_a_fault() {
    require_python!();
    let report =
        assert_output(bank("header").path(), &["run"], 0, &["rule same-data: applies, but"]);
    assert!(!report.contains("same-data: holds"), "{report}");
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_key_counts_wherever_it_is() {
    require_python!();
    for place in ["query", "form", "nested", "dedup", "client-token"] {
        assert_run(bank(place).path(), LOSS, 1, &["FAILS shop: same-data"]);
    }
    assert_run(bank("form once").path(), LOSS, 0, &["rule same-data: holds"]);
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn another_field_and_an_issued_client_token_are_no_keys() {
    require_python!();
    for mode in ["nowhere", "client-token logs-in", "fixed-token"] {
        assert_run(bank(mode).path(), LOSS, 0, &["HOLDS shop"]);
    }
}

/// Its client reports `paid` with this script, and its plan has a fault at that event.
fn till(script: &str) -> TempDir {
    let system = "clients.app.command = ['sh', 'app.sh']
                  [[rules]]
                  name = 'paid-once'
                  unique = { event = 'paid' }";
    let folder = project(system, &[("app.sh", script)]);
    let run =
        ["run", "--fault", "freeze app for 1s at event opened", "--save", "seeds/my plan.toml"];
    assert_output(folder.path(), &run, 1, &["FAILS shop: paid-once"]);
    folder
}

const PAYS_TWICE: &str = "echo event=opened; echo event=paid; echo event=paid; sleep 9";
const SWEEP: &str = "sweep --seeds 0..4 -j1 --junit results.xml";

#[test]
fn a_stale_plan_fails_a_sweep_until_it_is_retired() {
    let folder = till(PAYS_TWICE);
    fs::write(folder.path().join("app.sh"), "echo event=paid; sleep 9").unwrap();
    let report = output(folder.path(), SWEEP, 1);
    assert_has(&report, "saved plan seeds/my plan.toml is stale: ");
    assert_has(&report, "retire with: rm 'seeds/my plan.toml'");
    assert_has(&report, "FAILS shop: a saved plan no longer applies");
    assert_has(&fs::read_to_string(folder.path().join("results.xml")).unwrap(), "<failure");
    fs::remove_file(folder.path().join("seeds/my plan.toml")).unwrap();
    output(folder.path(), SWEEP, 0);
}

#[test]
fn a_plan_for_a_host_that_has_gone_comes_with_the_command_that_retires_it() {
    let folder = till(PAYS_TWICE);
    fs::write(folder.path().join("app.sh"), "echo event=opened; echo event=paid; sleep 9").unwrap();
    let file = folder.path().join("holdover.toml");
    fs::write(&file, fs::read_to_string(&file).unwrap().replace("clients.app", "clients.till"))
        .unwrap();
    assert_has(&output(folder.path(), SWEEP, 2), "retire it with: rm 'seeds/my plan.toml'");
}

#[test]
fn the_plan_of_a_renamed_system_fails_a_sweep_until_it_is_mended() {
    let folder = till(PAYS_TWICE);
    let path = folder.path();
    fs::write(path.join("app.sh"), "echo event=opened; echo event=paid; sleep 9").unwrap();
    let renamed =
        fs::read_to_string(path.join("holdover.toml")).unwrap().replace("'shop'", "'store'");
    // A second file is another system, which shares the directory.
    fs::write(path.join("other.toml"), &renamed).unwrap();
    assert_has(
        &output(path, &format!("{SWEEP} other.toml"), 0),
        "note: skipped 1 saved plan of `shop`",
    );

    fs::write(path.join("holdover.toml"), renamed).unwrap();
    let report = output(path, SWEEP, 1);
    assert_has(
        &report,
        "mend with: holdover replay 'seeds/my plan.toml' --system holdover.toml --update",
    );
    let mend = ["replay", "seeds/my plan.toml", "--system", "holdover.toml", "--update"];
    assert_output(path, &mend, 0, &["plans updated: 1"]);
    assert_has(&output(path, SWEEP, 0), "my plan");
}

#[test]
fn a_mended_plan_follows_its_renamed_file() {
    let folder = till(PAYS_TWICE);
    let path = folder.path();
    fs::write(path.join("app.sh"), "echo event=opened; echo event=paid; sleep 9").unwrap();
    let system = fs::read_to_string(path.join("holdover.toml")).unwrap();
    fs::write(path.join("store.toml"), system.replace("'shop'", "'store'")).unwrap();
    fs::remove_file(path.join("holdover.toml")).unwrap();
    assert_has(&output(path, &format!("{SWEEP} store.toml"), 1), "--system store.toml --update");
    assert_output(
        path,
        &["replay", "seeds/my plan.toml", "--system", "store.toml", "--update"],
        0,
        &[],
    );
    assert_output(path, &["replay", "seeds/my plan.toml"], 0, &["fixed: "]);
}

#[test]
fn projects_may_share_a_directory_of_plans() {
    let first = till(PAYS_TWICE);
    let system = fs::read_to_string(first.path().join("holdover.toml")).unwrap();
    let second = project("", &[("app.sh", "echo event=paid; sleep 9")]);
    fs::write(second.path().join("holdover.toml"), system.replace("'shop'", "'store'")).unwrap();
    let sweep = format!("{SWEEP} --save {}", first.path().join("seeds").display());
    assert_has(&output(second.path(), &sweep, 0), "note: skipped 1 saved plan of `shop`");
}
