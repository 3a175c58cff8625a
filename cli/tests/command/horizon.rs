//! Effects that follow long after their fault.

#![cfg(all(target_os = "linux", target_env = "gnu"))]

use std::collections::BTreeSet;
use std::fs;

use tempfile::TempDir;

use super::{folder, holdover, json, text};

/// The charge lands, and the worker sees an error.
const ERROR_AFTER: &str = "replace a response store -> worker with HTTP 500 at POST /charge";
const ERROR_AT_STAND_IN: &str = "replace a response store -> worker with HTTP 500 at POST /charges";
/// The worker has claimed the job, and never charges.
const LOST_CLAIM: &str = "kill worker, restart after 1s after POST /claim";

const UNIQUE: &str = "unique = { event = 'charged' }";
const EVENTUALLY: &str = "eventually = { event = 'submitted', then = 'charged' }";
const EXACTLY_ONE: &str = "command = ['bash', 'rules.sh', 'exactly_one']";
const AT_MOST_ONE: &str = "command = ['bash', 'rules.sh', 'at_most_one']";
const SAME_RESULT: &str = "same-result = ['bash', 'rules.sh', 'dump']";
const NO_BANNER: &str = "command = ['bash', 'rules.sh', 'no_banner']";
const SAME_BANNER: &str = "same-result = ['bash', 'rules.sh', 'banner']";
const UNIQUE_BY_JOB: &str = "unique = { event = 'charged', by = 'job' }";
const SAME_WITH_REPORTS: &str = "same-result = ['bash', 'rules.sh', 'dump_with_reports']";
const ONE_REPORT: &str = "unique = { event = 'reported' }\nallow-absent = true";
const ONE_LEADER: &str = "never = { event = 'deposed' }";

struct Jobs(TempDir);

impl Jobs {
    /// The rules are named `rule-1` and so on.
    fn new(settings: &str, rules: &[&str]) -> Self {
        let settings = settings.replace(' ', "', '");
        let command =
            |role| format!("command = ['python3', '-S', 'jobs.py', '{role}', '{settings}']");
        let [store, worker, cron, submit] = ["store", "worker", "cron", "submit"].map(command);
        let mut file = format!(
            "name = 'jobs'\n[faults]\nnever-crash = ['store']\n\
             [hosts.store]\n{store}\nready.port = 80\n[hosts.worker]\n{worker}\n\
             [clients.app]\n{submit}\nafter = ['store']\n"
        );
        if settings.contains("reports") || rules.contains(&ONE_LEADER) {
            file.extend([format!("[hosts.cron]\n{cron}\n")]);
        }
        let table = |(number, rule)| format!("[[rules]]\nname = 'rule-{number}'\n{rule}\n");
        file.extend((1..).zip(rules).map(table));
        let folder = folder();
        fs::write(folder.path().join("holdover.toml"), file).unwrap();
        fs::write(folder.path().join("jobs.py"), include_str!("horizon/jobs.py")).unwrap();
        fs::write(folder.path().join("rules.sh"), include_str!("horizon/rules.sh")).unwrap();
        Self(folder)
    }

    /// A program that calls a stand-in, as a `job`, a late `batch` or an MCP `adapter`.
    fn biller(role: &str, settings: &str) -> Self {
        let settings = settings.replace(' ', "', '");
        let client = match role {
            "adapter" => "mcp.url = 'http://worker/mcp'",
            _ => "command = ['sleep', '2']",
        };
        let file = format!(
            "name = 'biller'\n[hosts.store]\nservice = 'http'\naliases = ['pay']\n\
             idempotency.header = 'Idempotency-Key'\n\
             [hosts.worker]\ncommand = ['python3', '-S', 'biller.py', '{role}', '{settings}']\n\
             [clients.app]\n{client}\n"
        );
        let folder = folder();
        fs::write(folder.path().join("holdover.toml"), file).unwrap();
        fs::write(folder.path().join("biller.py"), include_str!("horizon/biller.py")).unwrap();
        Self(folder)
    }

    fn edit(&self, file: &str, from: &str, to: &str) {
        let path = self.0.path().join(file);
        let old = fs::read_to_string(&path).unwrap();
        assert!(old.contains(from), "{old}");
        fs::write(path, old.replace(from, to)).unwrap();
    }

    #[track_caller]
    fn expect(&self, arguments: &[&str], code: i32, parts: &[&str]) {
        let output = holdover(self.0.path(), arguments);
        let all = text(&output.stdout) + &text(&output.stderr);
        assert_eq!(output.status.code(), Some(code), "{all}");
        let unwrapped = all.split_whitespace().collect::<Vec<_>>().join(" ");
        for part in parts {
            assert!(unwrapped.contains(part), "no {part:?} in {all}");
        }
    }

    #[track_caller]
    fn run(&self, fault: &str, code: i32, parts: &[&str]) {
        self.expect(&["run", "--fault", fault], code, parts);
    }

    /// Returns the plan's path.
    #[track_caller]
    fn save(&self, fault: &str, code: i32) -> String {
        self.expect(&["run", "--fault", fault, "--save", "seeds"], code, &[]);
        let entry = fs::read_dir(self.0.path().join("seeds")).unwrap().next().unwrap();
        entry.unwrap().path().to_str().unwrap().into()
    }
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_fault_reaches_a_job_that_starts_in_the_night() {
    require_python!();
    let jumps = "all clocks jumped ahead by";
    let doubles = Jobs::biller("batch", "after=40000 retry=1");
    doubles.run(ERROR_AT_STAND_IN, 1, &["FAILED effect-once", jumps]);
    let plan = doubles.save(ERROR_AT_STAND_IN, 1);
    doubles.expect(&["replay", &plan], 1, &["FAILED effect-once", jumps]);
    Jobs::biller("batch", "after=40000 retry=1 keyed=1").run(ERROR_AT_STAND_IN, 0, &[]);
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_quick_sweep_gives_a_slow_job_its_faults() {
    require_python!();
    for after in ["after=120", "after=86400", "after=7200 signup=1"] {
        let doubles = Jobs::biller("batch", &format!("{after} retry=1"));
        doubles.expect(&["sweep", "--depth", "quick"], 1, &["effect-once", "POST /charges"]);
    }
    let keyed = Jobs::biller("batch", "after=120 retry=1 keyed=1");
    let output = holdover(keyed.0.path(), &["sweep", "--depth", "quick"]);
    let all = text(&output.stdout) + &text(&output.stderr);
    assert!(output.status.success() && !all.contains("never used"), "{all}");
}

#[test]
fn a_slow_job_whose_time_breaks_a_rule_is_named() {
    require_python!();
    let jobs = Jobs::biller("batch", "after=120 retry=1");
    let rule = "[[rules]]\nname = 'early'\ncommand = ['bash', '-c', '[ $(date +%M) -lt 3 ]']\n";
    jobs.edit("holdover.toml", "[clients.app]", &format!("{rule}[clients.app]"));
    let output = holdover(jobs.0.path(), &["sweep", "--seeds", "1"]);
    let words = text(&output.stdout).split_whitespace().collect::<Vec<_>>().join(" ");
    assert!(words.contains("that skips to it breaks `early`"), "{words}");
}

#[test]
fn a_run_outlasts_a_timer_that_its_fault_started() {
    require_python!();
    Jobs::new("sleep=180", &[UNIQUE]).run(ERROR_AFTER, 1, &["confirmed without skipping"]);
    Jobs::new("sleep=180 dedupe=inf", &[UNIQUE]).run(ERROR_AFTER, 0, &["looked 24 h ahead"]);
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn each_kind_of_rule_sees_a_stored_retry_before_the_evidence_expires() {
    for rule in [UNIQUE, AT_MOST_ONE, SAME_RESULT] {
        let found = ["FAILED rule-1", "confirmed without skipping"];
        Jobs::new("backoff=600 ttl=7200", &[rule]).run(ERROR_AFTER, 1, &found);
    }
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_retry_after_a_day_says_that_it_needed_a_skip() {
    let found = "to 24 h, and too expensive to confirm";
    Jobs::new("backoff=86400", &[UNIQUE]).run(ERROR_AFTER, 1, &[found]);
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_poller_that_acts_on_every_tenth_tick_is_caught_in_any_phase() {
    for (backoff, rule) in [(3_600, UNIQUE), (14_900, UNIQUE), (14_900, AT_MOST_ONE)] {
        let jobs = Jobs::new(&format!("backoff={backoff} ticks=10 pings=8"), &[rule]);
        jobs.run(ERROR_AFTER, 1, &["FAILED rule-1"]);
    }
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_cron_job_a_ttl_and_a_lease_raise_no_alarm_and_hide_no_bug() {
    let rules = [ONE_REPORT, ONE_LEADER, EXACTLY_ONE, SAME_RESULT, EVENTUALLY, UNIQUE];
    let dropped = ["rule-1 breaks even", "rule-2 breaks even", "rule-3 breaks", "rule-4 breaks"];
    Jobs::new("backoff=600 lease=30 ttl=7200 dedupe=inf", &rules).run(ERROR_AFTER, 0, &dropped);
    Jobs::new("backoff=600 lease=30 ttl=7200", &rules).run(ERROR_AFTER, 1, &["FAILED rule-6"]);
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_retry_that_only_a_skip_delays_past_its_key_is_no_failure() {
    Jobs::new("backoff=420 dedupe=480", &[UNIQUE]).run(ERROR_AFTER, 0, &["looked less than 24 h"]);
    Jobs::new("backoff=420 dedupe=400", &[UNIQUE]).run(ERROR_AFTER, 1, &["FAILED rule-1"]);
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_visibility_timeout_meets_a_goal_unless_there_is_a_limit() {
    for rule in [EVENTUALLY, EXACTLY_ONE, SAME_RESULT] {
        Jobs::new("lease=inf", &[rule]).run(LOST_CLAIM, 1, &["FAILED rule-1"]);
        let jobs = Jobs::new("lease=3600", &[rule]);
        jobs.run(LOST_CLAIM, 0, &["rule-1 was met only after"]);
        jobs.edit("holdover.toml", "[faults]", "settle-timeout = '5m'\n[faults]");
        jobs.run(LOST_CLAIM, 1, &["FAILED rule-1"]);
    }
}

#[test]
fn a_plan_of_an_earlier_release_gets_late_recovery_too() {
    require_python!();
    let jobs = Jobs::new("lease=3600", &[EVENTUALLY]);
    let plan = jobs.save(LOST_CLAIM, 0);
    jobs.edit(&plan, "format = 3", "format = 2");
    jobs.edit(&plan, "[plan.work]", "[plan.work]\nboot_seed = 0\nlate_recovery = false");
    jobs.edit(&plan, "plan_sha256", "# plan_sha256");
    jobs.expect(&["replay", &plan], 0, &["same digest, same verdict"]);
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_sweep_says_how_far_it_looked() {
    let jobs = Jobs::new("backoff=60 lease=30 ttl=7200 dedupe=inf", &[UNIQUE, EXACTLY_ONE]);
    let parts =
        ["runs with faults looked 24 h ahead", "warning: rule-2 breaks even without faults"];
    // The first four runs are takeovers, which do not look ahead.
    jobs.expect(&["sweep", "--seeds", "8", "--verbose"], 0, &parts);
}

/// The retry is due after 20 minutes, and a run that skips meets it after 33.
#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn damage_that_expires_is_confirmed_after_its_cause() {
    require_python!();
    for rule in [NO_BANNER, SAME_BANNER] {
        let found = ["FAILED rule-1", "to 34 min, and confirmed without skipping"];
        Jobs::new("sleep=1200 banner=120", &[rule]).run(ERROR_AFTER, 1, &found);
    }
    let fixed = Jobs::new("sleep=1200 banner=120 dedupe=inf", &[NO_BANNER]);
    fixed.run(ERROR_AFTER, 0, &["looked 24 h ahead"]);
}

#[test]
fn a_late_duplicate_counts_unless_it_is_refunded_within_the_settle_timeout() {
    require_python!();
    Jobs::biller("job", "retry=1200 refund=600").run(ERROR_AT_STAND_IN, 1, &["FAILED effect-once"]);
    let doubt = ["effect-once broke when time skipped to 34 min, but held"];
    Jobs::biller("job", "retry=1200 refund=120").run(ERROR_AT_STAND_IN, 0, &doubt);
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn the_rules_of_mcp_agents_see_a_late_retry() {
    require_python!();
    let found = ["FAILED done-once", "2 times instead of 1", "found by skipping"];
    Jobs::biller("adapter", "retry=1200").run(ERROR_AT_STAND_IN, 1, &found);
    Jobs::biller("adapter", "retry=1200 keyed=1").run(ERROR_AT_STAND_IN, 0, &["looked 24 h ahead"]);
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_periodic_request_to_a_stand_in_hides_no_late_retry() {
    require_python!();
    for path in ["/reports", "/charges"] {
        let settings = format!("retry=21600 hourly={path}");
        Jobs::biller("job", &settings).run(
            ERROR_AT_STAND_IN,
            1,
            &["FAILED effect-once", "order=book"],
        );
        Jobs::biller("job", &(settings + " keyed=1")).run(
            ERROR_AT_STAND_IN,
            0,
            &["looked 24 h ahead"],
        );
    }
}

#[test]
fn a_periodic_request_that_differs_only_in_a_number_hides_no_late_retry() {
    require_python!();
    for (settings, code, verdict) in [("", 1, "order=1017"), (" keyed=1", 0, "looked 24 h ahead")] {
        let biller = Jobs::biller("job", &format!("retry=21600 hourly=/charges{settings}"));
        biller.edit("biller.py", "\"book\"", "1017");
        biller.edit("biller.py", "\"subscription\"", "2044");
        biller.run(ERROR_AT_STAND_IN, code, &[verdict]);
    }
}

#[test]
fn a_periodic_request_hides_no_late_retry_with_a_new_nonce() {
    require_python!();
    let biller = Jobs::biller("job", "retry=21600 hourly=/charges");
    biller.edit("biller.py", "\"book\"", "1017");
    biller.edit("biller.py", "\"subscription\"", "2044");
    biller.edit("biller.py", "import json", "import json, os");
    biller.edit(
        "biller.py",
        "json.dumps(body)",
        "json.dumps(body | {'nonce': os.urandom(8).hex()})",
    );
    biller.run(ERROR_AT_STAND_IN, 1, &["FAILED effect-once", "order=1017"]);
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn the_events_and_rows_of_a_periodic_job_hide_no_late_retry() {
    require_python!();
    for (rule, damage) in [(UNIQUE_BY_JOB, "job=1 occurred"), (SAME_WITH_REPORTS, "+ charges: 2")] {
        Jobs::new("sleep=16000 reports=1", &[rule]).run(ERROR_AFTER, 1, &["FAILED rule-1", damage]);
    }
    let fixed = Jobs::new("sleep=16000 reports=1 dedupe=inf", &[UNIQUE_BY_JOB, SAME_WITH_REPORTS]);
    fixed.run(
        ERROR_AFTER,
        0,
        &["rule-1 breaks even", "rule-2 breaks even", "only violations unlike"],
    );
}

#[test]
fn expired_evidence_is_no_recovery() {
    require_python!();
    Jobs::new("sleep=1 ttl=600", &[AT_MOST_ONE]).run(ERROR_AFTER, 1, &["FAILED rule-1"]);
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_longer_backoff_is_no_fix() {
    let jobs = Jobs::new("sleep=2", &[UNIQUE]);
    let plan = jobs.save(ERROR_AFTER, 1);
    jobs.edit("holdover.toml", "'sleep=2'", "'sleep=900'");
    jobs.expect(&["replay", &plan], 1, &["still fails"]);
    jobs.edit("holdover.toml", "'sleep=900'", "'sleep=900', 'dedupe=inf'");
    jobs.expect(&["replay", &plan], 0, &["fixed"]);
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_fix_that_recovers_late_says_so() {
    let jobs = Jobs::new("lease=inf", &[EVENTUALLY]);
    let plan = jobs.save(LOST_CLAIM, 1);
    jobs.edit("holdover.toml", "lease=inf", "lease=3600");
    jobs.expect(&["replay", &plan], 0, &["fixed", "rule-1 was met only after"]);
}

#[test]
fn random_seeds_vary_a_clients_random_numbers() {
    require_python!();
    let jobs = Jobs::new("dedupe=inf", &["never = { event = 'drew' }"]);
    jobs.edit("holdover.toml", "'submit'", "'draw'");
    // Faults that delay the client's start would also change its numbers.
    jobs.edit("holdover.toml", "[faults]", "[faults]\nonly = ['duplicate-request']");
    let sweep = ["sweep", "--json", "--no-shrink", "--mix", "swarm=1", "--seeds", "4"];
    let numbers = || -> BTreeSet<String> {
        let report = json(&holdover(jobs.0.path(), &sweep));
        let explanations =
            report["failures"].as_array().unwrap().iter().map(|one| &one["explanation"]);
        explanations.map(|text| text.to_string().matches(char::is_numeric).collect()).collect()
    };
    // The fault-free run must pass, and seed 0 draws the same number.
    let usual = numbers().pop_first().unwrap();
    jobs.edit("jobs.py", "USUAL = None", &format!("USUAL = {usual}"));
    fs::remove_dir_all(jobs.0.path().join("seeds")).unwrap();
    assert_eq!(numbers().len(), 3);
}
