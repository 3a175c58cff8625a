//! A takeover is judged by every rule, whatever the length of its lease.

#![cfg(all(target_os = "linux", target_env = "gnu"))]

use tempfile::TempDir;

use super::host_keys::project;
use super::light_http::write_script;
use super::lost_work::{assert_output, assert_run};

const STALL: &str =
    "stall worker-1 -> pay until a successor has finished the job before POST /v1/charges";

/// The wait for the second lease is skipped.
const SHORT_LEASE_S: u32 = 20;
const LONG_LEASE_S: u32 = 300;

const AUDIT: &str =
    "[[rules]]\nname = 'audit'\ncommand = ['python3', '-S', 'charges.py', 'audit']\nenv.MODE = ''";
const REPEATABLE: &str = "routes = [{ request = 'POST /v1/charges', repeatable = true }]";

/// `tables` continues the table of the stand-in.
fn shop(mode: &str, lease_s: u32, tables: &str) -> TempDir {
    let [queue, work, test] = ["queue", "work", "test"].map(|role| {
        format!(
            "command = ['python3', '-S', 'charges.py', '{role}']
             env = {{ MODE = '{mode}', LEASE_S = '{lease_s}' }}"
        )
    });
    let system = format!(
        "[hosts.web]\n{queue}\nready = {{ port = 80 }}
         [hosts.worker]\n{work}\nafter = 'web'\nreplicas = 2
         [clients.user]\n{test}\nafter = 'web'
         [hosts.pay]\nservice = 'http'\nidempotency = {{ header = 'Idempotency-Key' }}\n{tables}"
    );
    let folder = project(&system, &[]);
    write_script(folder.path(), "charges.py", include_str!("takeover_rules/charges.py"));
    folder
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_second_charge_breaks_effect_once() {
    require_python!();
    let report = assert_output(
        shop("", LONG_LEASE_S, "").path(),
        &["run", "--fault", STALL],
        1,
        &["FAILS shop: effect-once"],
    );
    assert!(!report.contains("but not the result"), "{report}");
    let holds = ["rule effect-once: holds", "rule no-stale-effect: holds", "HOLDS shop"];
    assert_run(shop("keyed", LONG_LEASE_S, "").path(), STALL, 0, &holds);
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_sweep_finds_the_second_charge_after_any_lease() {
    require_python!();
    let sweep = ["sweep", "--depth", "quick", "--fail-fast", "--no-shrink", "-j1"];
    for lease_s in [SHORT_LEASE_S, LONG_LEASE_S, 3_600] {
        let parts = ["FAILS shop: effect-once", "until a successor"];
        assert_output(shop("", lease_s, "").path(), &sweep, 1, &parts);
    }
}

#[test]
fn a_rule_of_events_outlasts_the_skipped_lease() {
    require_python!();
    let rule = "[[rules]]\nname = 'logged-once'\nunique = { event = 'charged', by = ['order'] }";
    assert_run(shop("keyed", LONG_LEASE_S, rule).path(), STALL, 1, &["FAILS shop: logged-once"]);
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_command_judges_a_whole_workload_and_is_named_if_that_was_cut() {
    require_python!();
    let tables = format!("{REPEATABLE}\n{AUDIT}");
    assert_run(shop("", SHORT_LEASE_S, &tables).path(), STALL, 1, &["FAILS shop: audit"]);
    assert_run(shop("keyed", SHORT_LEASE_S, &tables).path(), STALL, 0, &["rule audit: holds"]);
    let parts = ["rule audit: not checked, because a race or a takeover ended", "UNDECIDED shop"];
    assert_run(shop("keyed lingers", SHORT_LEASE_S, &tables).path(), STALL, 1, &parts);
}
