//! System files, with shell scripts as programs.

#![cfg(all(target_os = "linux", target_env = "gnu"))]

use std::fs;
use std::path::Path;

use super::{folder, holdover, is_refused, json, text};

const CLIENT: &str = "name = 'shop'\n[clients.till]\ncommand = ['cat', 'events']\n";

/// Writes a system whose client prints `events`, which are separated by semicolons.
pub(super) fn system(rest: &str, events: &str) -> tempfile::TempDir {
    let folder = folder();
    fs::write(folder.path().join("holdover.toml"), format!("{CLIENT}{rest}\n")).unwrap();
    let lines: Vec<_> = events.split("; ").map(|event| format!("event={event}\n")).collect();
    fs::write(folder.path().join("events"), lines.concat()).unwrap();
    folder
}

/// Runs a command, checks its exit code and returns all of its output, unwrapped.
#[track_caller]
pub(super) fn output(folder: &Path, command: &str, code: i32) -> String {
    let output = holdover(folder, &command.split(' ').collect::<Vec<_>>());
    let all = text(&output.stderr) + &text(&output.stdout);
    assert_eq!(output.status.code(), Some(code), "{command}: {all}");
    all.split_whitespace().collect::<Vec<_>>().join(" ")
}

#[track_caller]
fn sweep(rest: &str, events: &str, code: i32, expected: &str) {
    let report = output(system(rest, events).path(), "sweep holdover.toml --seeds 1 -j1", code);
    assert!(report.contains(expected), "no {expected:?} in {report}");
}

pub(super) fn rule(form: &str) -> String {
    format!("[[rules]]\nname = 'mine'\n{form}\n")
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn each_rule_form_passes_and_fails() {
    for (form, right, wrong, explanation) in [
        (
            "unique = { event = 'paid', by = ['order_id'] }",
            "paid orderId=1; paid order_id=2",
            "paid order_id=1",
            "`paid` for order_id=1 occurred on till and again on till",
        ),
        ("never = { event = 'lost' }", "paid", "lost", "till printed lost"),
        (
            "never = { event = 'paid', where = { cents = 0 } }",
            "paid cents=1",
            "paid cents=0",
            "till printed paid cents=",
        ),
        (
            "monotonic = { event = 'wrote', field = 'fencing_token', by = 'job' }",
            "wrote job=a fencing_token=9; wrote job=a fencing_token=10; wrote job=a fencing_token=10; wrote job=b fencing_token=1",
            "wrote job=a fencing_token=9",
            "has fencing_token=9 on till after fencing_token=10",
        ),
        (
            "maps-to-one = { event = ['paid', 'shown'], field = 'cart', by = 'id' }",
            "paid id=1 cart=a; shown id=1 cart=a; paid id=2 cart=b",
            "shown id=1 cart=b",
            "for id=1 has cart=b on till after cart=a",
        ),
        (
            "eventually = { event = 'paid', then = 'sent', by = 'id' }",
            "paid id=1; sent id=1",
            "sent id=2; paid id=2",
            "`paid` for id=2 was never followed by `sent`",
        ),
        (
            "command = ['sh', '-c', '! grep $WORD events']\nenv = { WORD = 'lost' }",
            "paid",
            "lost",
            "FAILED mine",
        ),
    ] {
        sweep(&rule(form), right, 0, "PARTIAL shop");
        sweep(&rule(form), &format!("{right}; {wrong}"), 1, explanation);
    }
}

#[test]
fn a_follow_up_from_another_host_may_come_first() {
    let late = "[clients.late]\nafter = 'till'\ncommand = ['echo', 'event=paid']\n";
    sweep(
        &(late.to_owned() + &rule("eventually = { event = 'paid', then = 'sent' }")),
        "sent",
        0,
        "PARTIAL",
    );
}

#[test]
fn a_rule_without_its_evidence_does_not_pass() {
    for (form, expected) in [
        ("unique = { event = 'payed' }", "not checked"),
        ("never = { event = 'paid', where = { cetns = 0 } }", "not checked"),
        ("unique = { event = 'paid', by = 'cart' }", "has no field `cart`, only id, host"),
        ("monotonic = { event = 'paid', field = 'id' }", "is not a number"),
    ] {
        sweep(&rule(form), "paid id=a", 1, expected);
    }
}

#[test]
fn built_in_events_activate_the_invariants() {
    let log = "[log]\nevents.effect-committed = 'wrote'\nfields.epoch = 'token'";
    let [old, new] =
        [41, 42].map(|n| format!("wrote operation_id=op{n} resource=r worker=w{n} token={n}"));
    sweep(log, &format!("{old}; {new}"), 0, "no-stale-effect (in part)");
    sweep(log, &format!("{new}; {old}"), 1, "FAILED no-stale-effect");
}

#[test]
fn a_claimed_fence_needs_a_takeover_of_a_resource_with_effects() {
    let claim = "[guarantee]\nexpiry = false\nrevocation = false";
    let effect = "effect-committed operation_id=op resource=job-1 worker=w2 epoch=2";
    let after_takeover = |resource: &str| {
        let [first, second] =
            [1, 2].map(|n| format!("takeover-complete resource={resource} worker=w{n} epoch={n}"));
        format!("{first}; {second}; {effect}")
    };
    sweep(
        claim,
        &after_takeover("job-1"),
        0,
        "rules checked without a failure: at-most-one-effect, no-stale-effect",
    );
    sweep(claim, effect, 1, "set `guarantee.fenced-from`");
    sweep("", effect, 0, "NOT CHECKED: no-stale-effect");
    sweep("", &after_takeover("job/1"), 1, "has the resource `job/1`");
    let report = output(system(claim, effect).path(), "run", 1);
    assert!(
        report.contains("rule no-stale-effect: not checked") && report.contains("UNDECIDED"),
        "{report}"
    );
}

#[test]
fn a_receipt_that_a_fault_may_have_lost_is_missing_evidence() {
    let about = "intent_hash=a resource=r";
    let folder = system(
        "",
        &format!(
            "effect-committed operation_id=op0 resource=r worker=w epoch=1 version_after=1; \
             operation-claimed operation_id=op1 {about}; \
             operation-completed operation_id=op1 {about} receipt_intent_hash=a receipt_version_after=2"
        ),
    );
    assert!(output(folder.path(), "run", 1).contains("which the operation had not produced"));
    let run = holdover(folder.path(), &["run", "--fault", "freeze till for 1s at 0s"]);
    let report = text(&run.stdout) + &text(&run.stderr);
    assert_eq!(run.status.code(), Some(1), "{report}");
    assert!(
        report.contains("receipt-binds-intent: not checked") && report.contains("UNDECIDED"),
        "{report}"
    );
}

#[test]
fn a_fault_free_failure_comes_first_with_all_output() {
    let folder = system(
        "[clients.bad]\nafter = 'till'\ncommand = ['sh', '-c', 'echo oops >&2; exit 3']",
        "paid",
    );
    for command in ["sweep --junit report.xml", "accept holdover.toml --junit report.xml"] {
        let report = output(folder.path(), command, 1);
        assert!(report.contains("The fault-free run fails (client-succeeds)"), "{report}");
        assert!(
            report.contains("last output of bad oops last output of till event=paid"),
            "{report}"
        );
        assert!(fs::read_to_string(folder.path().join("report.xml")).unwrap().contains("<failure"));
    }
}

/// Each replica repeats its event after a restart.
const WORKERS: &str = r"
[clients.wait]
command = ['sleep', '1']
[hosts.worker]
command = ['sh', '-c', 'echo event=started; exec sleep 9999']
replicas = 2
[[rules]]
name = 'starts-once'
unique = { event = 'started', by = 'host' }
[faults]
only = ['kill', 'freeze']
";

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_failure_replays_in_another_checkout() {
    let (first, second) = (system(WORKERS, "paid"), folder());
    assert!(output(first.path(), "sweep --seeds 10", 1).contains("FAILS shop: starts-once"));
    fs::rename(first.path(), second.path().join("moved")).unwrap();
    let plan =
        fs::read_dir(second.path().join("moved/seeds")).unwrap().next().unwrap().unwrap().path();
    let replay = format!("replay {}", plan.display());
    assert!(output(second.path(), &replay, 1).contains("same digest, same verdict"));
    output(second.path(), "replay --all moved/seeds", 0);
    fs::rename(plan.with_file_name("../holdover.toml"), plan.with_file_name("../new.toml"))
        .unwrap();
    assert!(output(second.path(), &replay, 2).contains("pass --system"));
    output(second.path(), &format!("{replay} --system moved/new.toml"), 1);
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn assumptions_cover_every_replica() {
    let safe = system(&format!("{WORKERS}never-crash = ['worker']"), "paid");
    let report = output(safe.path(), "sweep --seeds 10 --verbose", 0);
    assert!(report.contains("worker-1 never crashes; worker-2 never crashes"), "{report}");
    output(safe.path(), "accept --seeds 1", 0);
    assert!(output(system(WORKERS, "paid").path(), "accept --seeds 1", 1).contains("starts-once"));
}

#[test]
fn a_rollback_keeps_the_disk_of_the_next_version() {
    let versions = r"
[clients.wait]
command = ['sleep', '1']
[hosts.store]
command = ['sh', '-c', '[ -e migrated ] && echo event=unreadable; echo event=up; exec sleep 9999']
upgrade = ['sh', '-c', ': > migrated; echo event=up; exec sleep 9999']
[[rules]]
name = 'readable'
never.event = 'unreadable'
[faults]
";
    let report = |kinds: &str, code| {
        output(
            system(&format!("{versions}only = [{kinds}]"), "paid").path(),
            "sweep --seeds 12 --verbose",
            code,
        )
    };
    let failure = report("'upgrade', 'rollback'", 1);
    assert!(failure.contains("upgrade store") && failure.contains("roll back store"), "{failure}");
    assert!(report("'upgrade', 'terminate'", 0).contains("runs per fault: terminate"));
}

#[test]
fn an_invalid_file_is_refused_with_its_line() {
    for (rest, line, expected) in [
        ("replica = 2", 4, "unknown key `replica` (did you mean replicas?)"),
        ("replicas =\u{a0}2", 4, "no-break space"),
        ("replicas = 0", 4, "at least 1 replica"),
        ("replicas = 4000000000", 4, "at most 64 hosts"),
        ("restart = 'on_failure'", 4, "did you mean on-failure?"),
        ("restart = 'always'", 4, "a client has to finish"),
        ("after = ['til']", 4, "unknown host `til` (did you mean till?)"),
        ("after = ['till']", 4, "cycle"),
        ("env = { 'A=B' = 1 }", 4, "without `=`"),
        ("limits.startup = 30", 4, "such as 500ms"),
        ("[hosts.till]\ncommand = ['true']", 2, "two hosts are named `till`"),
        ("[hosts.'../a']\ncommand = ['true']", 4, "a host name starts with a letter"),
        ("[hosts.a]", 4, "either `command` or `service`"),
        ("[hosts.a]\ncommand = 'node a.js'", 5, "a list of strings"),
        ("[hosts.a]\ncommand = []", 5, "executable"),
        ("[hosts.a]\nservice = 'postgresql'", 5, "did you mean postgres?"),
        ("[hosts.a]\nservice = 'redis'\ninit = 'event'", 6, "is not a file"),
        ("[faults]\nnever-crash = ['db']", 5, "unknown host `db`"),
        ("[faults]\nwithout = ['frezee']", 5, "did you mean freeze?"),
        ("[faults]\nlongest = '7h'", 5, "between 10ms and 6h"),
        (&rule("command = ['true']\nallow-absent = true"), 7, "not to a `command`"),
        ("[log.fields]\nepohc = 'token'", 5, "did you mean epoch?"),
        (&rule(""), 5, "exactly one of"),
        (&rule("never.event = 'a'\nunique.event = 'a'"), 5, "exactly one of"),
        (&rule("never.event = 'a'").repeat(2), 8, "already taken"),
        (&rule("monotonic = { event = 'a' }"), 6, "missing key `field`"),
        (&rule("maps-to-one = { event = 'a', field = 'b', by = 'b' }"), 6, "could never fail"),
    ] {
        let place = format!("holdover.toml:{line}: ");
        is_refused(system(rest, "").path(), &["sweep", "holdover.toml"], &[&place, expected]);
    }
}

#[test]
fn init_writes_a_schema_and_replaces_no_system_file() {
    let folder = folder();
    output(folder.path(), "init", 0);
    is_refused(folder.path(), &["init"], &["holdover.toml", "exists"]);
    let schema = json(&holdover(folder.path(), &["init", "--schema"]));
    assert!(schema["definitions"]["Rule"]["properties"]["maps-to-one"].is_object());
    let written = fs::read(folder.path().join("holdover.schema.json")).unwrap();
    assert_eq!(schema, serde_json::from_slice::<serde_json::Value>(&written).unwrap());
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn the_system_of_init_charges_twice_without_its_key() {
    require_python!();
    let folder = folder();
    output(folder.path(), "init", 0);
    let run = || holdover(folder.path(), &["run", "--fault", "kill worker after POST /charges"]);
    let report = text(&run().stdout);
    assert!(
        report.contains("rule effect-once: holds") && report.contains("HOLDS shop"),
        "{report}"
    );
    let file = folder.path().join("holdover.toml");
    let template = fs::read_to_string(&file).unwrap();
    let kept = template.split_inclusive('\n').filter(|line| !line.contains("Delete this line"));
    fs::write(file, kept.collect::<String>()).unwrap();
    let report = text(&run().stdout);
    assert!(report.contains("took effect 2 times"), "{report}");
}

#[test]
fn a_spent_time_budget_is_a_normal_end() {
    let folder = folder();
    assert!(output(folder.path(), "sweep --duration 1s --mix swarm=1", 0).contains("HOLDS"));
    assert!(output(folder.path(), "sweep --duration 1h --seeds 0..2", 0).contains(" 2 runs"));
    is_refused(folder.path(), &["sweep", "--duration", "10"], &["such as 500ms"]);
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn shards_of_an_edited_system_do_not_merge() {
    for edited in ["events", "holdover.toml"] {
        let folder = system(&rule("unique = { event = 'paid', by = ['order'] }"), "paid order=1");
        let path = folder.path();
        assert!(
            output(path, "sweep --seeds 0..2 --shard 1/2 --store first", 0)
                .contains("PARTIAL shop")
        );
        output(path, "sweep --seeds 0..2 --shard 2/2 --store before", 0);
        fs::write(path.join(edited), fs::read_to_string(path.join(edited)).unwrap() + "\n")
            .unwrap();
        output(path, "sweep --seeds 0..2 --shard 2/2 --store after", 0);
        assert!(output(path, "merge first before", 0).contains("PARTIAL shop"));
        assert!(output(path, "merge first after", 1).contains("another sweep"));
    }
}

#[test]
fn a_settle_timeout_of_one_minute_is_not_taken_for_the_default() {
    for (setting, code) in [("settle-timeout = '60s'", 1), ("", 0)] {
        let folder = folder();
        let file = format!(
            "name = 'slow'\n{setting}\n[clients.till]\ncommand = ['sh', '-c', 'echo event=up; sleep 200']"
        );
        fs::write(folder.path().join("holdover.toml"), file).unwrap();
        output(folder.path(), "sweep --seeds 1", code);
    }
}

#[test]
fn a_new_plan_has_a_boot_seed_and_images_change_no_digest() {
    let server = "[hosts.server]\ncommand = ['sleep', '1000']\n";
    let folder = system(&(rule("never = { event = 'lost' }") + server), "paid");
    let digest = |flag: &str| {
        let command = ["sweep", "holdover.toml", "--seeds", "0..6", "--json", flag];
        let report = json(&holdover(folder.path(), &command));
        assert_eq!(report["divergences"], serde_json::json!([]));
        report["digest"].as_str().unwrap().to_owned()
    };
    assert_eq!(digest("--no-boot-images"), digest("--check-determinism"));

    fs::write(folder.path().join("events"), "event=lost\n").unwrap();
    output(folder.path(), "sweep holdover.toml --seeds 1", 1);
    let plan = fs::read_dir(folder.path().join("seeds")).unwrap().next().unwrap().unwrap().path();
    let saved = holdover::plan::SavedPlan::load(&plan).unwrap();
    assert_eq!(saved.plan.start_ups.boot_seed().map(|seed| seed.0), Some(0));
}
