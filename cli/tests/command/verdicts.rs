//! The verdict of a system file says what was checked, and no failure is lost.

#![cfg(all(target_os = "linux", target_env = "gnu"))]

use std::fs;
use std::io::{BufRead, BufReader};
use std::path::Path;
use std::process::{Command, Stdio};

use super::system_files::{output, rule, system};
use super::{folder, holdover, json};

#[track_caller]
fn sweep(rest: &str, events: &str, code: i32, expected: &[&str]) -> String {
    let report = output(system(rest, events).path(), "sweep --seeds 3", code);
    for part in expected {
        assert!(report.contains(part), "no {part:?} in {report}");
    }
    report
}

fn plans(folder: &Path) -> Vec<String> {
    let files = fs::read_dir(folder.join("seeds")).unwrap();
    files.map(|file| fs::read_to_string(file.unwrap().path()).unwrap()).collect()
}

#[test]
fn an_idle_system_does_not_pass() {
    let folder = folder();
    let file = format!(
        "name = 'idle'\n[clients.c]\ncommand = ['sleep', '1']\n{}",
        rule("command = ['true']")
    );
    fs::write(folder.path().join("holdover.toml"), file).unwrap();
    assert!(output(folder.path(), "sweep --seeds 3", 1).contains("no host sent a packet"));
    output(folder.path(), "accept --seeds 2", 1);
}

#[test]
fn a_fault_model_that_does_not_apply_does_not_pass() {
    let rest = "[faults]\nonly = ['disk.tear', 'lose-response']";
    sweep(rest, "paid", 1, &["no fault was injected", "`[faults]`"]);
    output(system(rest, "paid").path(), "accept --seeds 2", 1);
}

#[test]
fn the_verdict_lists_its_rules() {
    sweep("", "paid", 0, &["no rule was declared"]);
    let rare = "[[rules]]\nname = 'rare'\nunique.event = 'refunded'\nallow-absent = true";
    let rules = rule("unique.event = 'paid'") + rare;
    sweep(
        &rules,
        "paid",
        0,
        &["rules checked without a failure: mine 3 runs", "HOLDS", "The rule was not checked"],
    );
    let report =
        json(&holdover(system(&rules, "paid").path(), &["sweep", "--seeds", "2", "--json"]));
    let status = |index: usize| {
        (report["rules"][index]["name"].as_str(), report["rules"][index]["status"].as_str())
    };
    assert_eq!(
        [status(0), status(1)],
        [(Some("mine"), Some("holds")), (Some("rare"), Some("not-checked"))]
    );
}

#[test]
fn an_evident_misspelling_fails() {
    for (form, written, printed) in [
        ("unique.event = ['paid', 'refudned']", "event=refudned", "event=refunded"),
        ("never.event = 'refundd'", "event=refundd", "event=refunded"),
        ("never = { event = 'paid', where.state = 'Settled' }", "state=Settled", "state=settled"),
        (
            "eventually = { event = 'paid', then = ['refunded', 'clsoed'] }",
            "event=clsoed",
            "event=closed",
        ),
    ] {
        let events = "paid state=settled; refunded; closed";
        sweep(
            &rule(form),
            events,
            1,
            &[&format!("`{written}` never occurred but `{printed}` did")],
        );
        sweep(&rule(&format!("{form}\nallow-absent = true")), events, 0, &[written, printed]);
    }
}

#[test]
fn one_cause_is_not_reported_under_several_headings() {
    for event in ["refudned", "shipped"] {
        let rules = rule(&format!("unique.event = '{event}'"))
            + "[[rules]]\nname = 'second'\nunique.event = 'lost'";
        let result = holdover(system(&rules, "refunded").path(), &["sweep", "--seeds", "3"]);
        let report = String::from_utf8_lossy(&result.stdout);
        for once in ["mine", event, "rule second", "lost"] {
            assert_eq!(report.matches(once).count(), 1, "{once}: {report}");
        }
        assert_eq!(report.matches("was not checked").count(), 2, "{report}");
    }
}

#[test]
fn a_failing_report_ends_with_a_command_that_draws_the_failure() {
    let folder = restarting(WORKER);
    // The second sweep fails on the saved plan.
    for _ in 0..2 {
        let report = output(folder.path(), "sweep --fail-fast --no-shrink", 1);
        output(folder.path(), report.split_once(" next: holdover ").expect(&report).1, 1);
        fs::remove_file(folder.path().join("failure.html")).unwrap();
    }
}

#[test]
fn a_plan_is_not_mistaken_for_the_system_file_of_its_name() {
    let folder = system("", "paid");
    let root = folder.path();
    output(root, "run --save seeds", 0);
    fs::write(root.join("seeds/holdover.toml"), &plans(root)[0]).unwrap();
    output(root, "replay --all", 0);
    fs::remove_file(root.join("holdover.toml")).unwrap();
    let error = output(root, "replay seeds/holdover.toml", 2);
    assert!(error.contains("its system file holdover.toml was not found"), "{error}");
}

#[test]
fn the_failure_of_a_rules_command_quotes_its_output_unchanged() {
    for (end, expected) in
        [("false", "the command returned an error"), ("sleep 9999", "had not finished")]
    {
        let rules = rule(&format!("command = ['sh', '-c', 'echo the client owes; {end}']"));
        let report = output(system(&rules, "paid").path(), "run", 1);
        assert!(report.contains(expected) && !report.contains("the command owes"), "{report}");
    }
}

#[test]
fn a_rare_event_or_value_is_only_named() {
    let rules = rule("never = { event = ['paid', 'repaid'], where.status = 500 }");
    let expected = [
        "`event=repaid` of the rule mine never occurred; the nearest that did is `event=paid`",
        "`status=500` of the rule mine never occurred; the nearest that did is `status=200`",
    ];
    sweep(&rules, "paid status=200", 0, &expected);
    // A similar name is no mistake if a rule selects it too.
    sweep(&rule("unique.event = ['refused', 'reused']"), "reused", 0, &["HOLDS"]);
}

#[test]
fn a_silent_host_is_named() {
    let buffered =
        "[hosts.worker]\ncommand = ['sh', '-c', '(echo event=up; sleep 9999) | sed s/x/x/']";
    let report = sweep(buffered, "paid", 0, &["warning: worker never printed a line", "buffered"]);
    assert!(!report.contains("till never printed"), "{report}");
}

#[test]
fn a_silent_client_is_named_only_if_it_writes_a_file() {
    let clients = "[clients.wait]\ncommand = ['sleep', '1']\n\
                   [clients.job]\ncommand = ['sh', '-c', 'echo event=paid >job.log']";
    sweep(clients, "paid", 0, &["warning: job never printed a line"]);
}

#[test]
fn a_forbidden_boolean_needs_no_warning_if_its_opposite_occurs() {
    for (value, is_warned) in [("False", false), ("No", true)] {
        let rules = rule(&format!("never = {{ event = 'paid', where.right = '{value}' }}"));
        let report = sweep(&rules, "paid right=True", 0, &[]);
        assert_eq!(report.contains("never occurred"), is_warned, "{report}");
    }
}

#[test]
fn messages_name_the_keys_of_the_file() {
    let folder = system("[faults]\nlongest = '10m'", "paid");
    let verbose = output(folder.path(), "sweep --seeds 3 --verbose", 0);
    assert!(verbose.contains("at most 600 s") && !verbose.contains("::"), "{verbose}");
    let report = output(folder.path(), "sweep --seeds 3", 0);
    assert!(!report.contains("random faults lasted"), "no host can take over: {report}");
    assert!(
        !report.contains("::") && !report.contains("static") && !report.contains('%'),
        "{report}"
    );
}

#[test]
fn other_reports_do_not_mention_rust_either() {
    let folder = system("", "paid");
    assert!(!output(folder.path(), "accept --seeds 1", 0).contains("statics"));
    output(folder.path(), "replay 0 --html run.html", 0);
    assert!(!fs::read_to_string(folder.path().join("run.html")).unwrap().contains("statics"));
    sweep("limits.output-bytes = 3", "paid", 1, &["raise the limit `limits.output-bytes`"]);
}

#[test]
fn a_finished_duration_is_not_an_interrupt() {
    let folder = system("[faults]\nonly = ['disk.tear']", "paid");
    let report = output(folder.path(), "sweep --duration 1ms", 1);
    assert!(!report.contains("interrupt") && !report.contains("STOPPED"), "{report}");
}

/// The worker repeats its event after each restart.
fn restarting(script: &str) -> tempfile::TempDir {
    let rest = format!(
        "[clients.wait]\ncommand = ['sleep', '1']\n[hosts.worker]\ncommand = ['sh', 'worker.sh']\n\
         [faults]\nonly = ['kill']\n{}",
        rule("unique.event = 'started'")
    );
    let folder = system(&rest, "paid");
    fs::write(folder.path().join("worker.sh"), script).unwrap();
    folder
}

const WORKER: &str = "echo event=started; exec sleep 9999";

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_default_sweep_ends_a_fixed_number_of_runs_after_its_first_failure() {
    for jobs in ["1", "3"] {
        let folder = restarting(WORKER);
        let report =
            json(&holdover(folder.path(), &["sweep", "--json", "--no-shrink", "-j", jobs]));
        assert_eq!(report["runs"], report["failures"][0]["run"].as_u64().unwrap() + 25);
        assert_eq!(plans(folder.path()).len(), 1);
    }
}

#[test]
fn fail_fast_stops_at_a_new_or_a_saved_failure() {
    let folder = restarting(WORKER);
    let sweep = || json(&holdover(folder.path(), &["sweep", "--json", "--fail-fast", "-j1"]));
    let first = sweep();
    assert_eq!(first["runs"], first["failures"][0]["run"].as_u64().unwrap() + 1);
    let second = sweep();
    assert_eq!((&second["runs"], &second["holds"]), (&0.into(), &false.into()));
    assert_eq!(second["saved_plans"][0]["status"], "still-fails");
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_saved_plan_is_fixed_stale_or_of_another_system() {
    let folder = restarting(WORKER);
    let path = folder.path();
    output(path, "sweep --fail-fast", 1);
    let plan = fs::read_dir(path.join("seeds")).unwrap().next().unwrap().unwrap().path();
    let replay = format!("replay {}", plan.display());
    fs::write(
        path.join("worker.sh"),
        "[ -e up ] || { : > up; echo event=started; }; exec sleep 9999",
    )
    .unwrap();
    assert!(
        output(path, &replay, 0)
            .contains("fixed: the fault was injected at its site, and 32 nearby runs hold")
    );
    fs::write(path.join("worker.sh"), "exec sleep 9999").unwrap();
    assert!(output(path, &replay, 1).contains("stale: the rule receives no event"));
    let file = fs::read_to_string(path.join("holdover.toml")).unwrap();
    fs::write(path.join("holdover.toml"), file.replace("'shop'", "'store'")).unwrap();
    let report = output(path, "sweep --seeds 1", 1);
    assert!(report.contains("was not replayed: it was saved for `shop`"), "{report}");
}

/// Sends a signal once the sweep has printed a line that starts with `after`. Returns its exit code.
fn signalled(folder: &Path, signal: &str, after: &str) -> Option<i32> {
    let mut sweep = Command::new(env!("CARGO_BIN_EXE_holdover"))
        .args(["sweep", "--seeds", "9999", "--junit", "report.xml", "--html", "report.html"])
        .current_dir(folder)
        .stdout(Stdio::null())
        .stderr(Stdio::piped())
        .spawn()
        .unwrap();
    let mut lines = BufReader::new(sweep.stderr.take().unwrap()).lines().map(Result::unwrap);
    assert!(lines.any(|line| line.starts_with(after)), "it never printed {after:?}");
    assert!(
        Command::new("kill").args([signal, &sweep.id().to_string()]).status().unwrap().success()
    );
    lines.for_each(drop);
    sweep.wait().unwrap().code()
}

#[test]
fn a_failure_survives_any_signal() {
    for (signal, code) in [("-TERM", Some(1)), ("-INT", Some(1)), ("-KILL", None)] {
        let folder = restarting(WORKER);
        assert_eq!(signalled(folder.path(), signal, "found mine in "), code);
        assert!(plans(folder.path()).concat().contains("finding = \"mine\""));
        for report in code.iter().flat_map(|_| ["report.xml", "report.html"]) {
            assert!(fs::read_to_string(folder.path().join(report)).unwrap().contains("mine"));
        }
    }
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_signal_does_not_wait_for_a_run() {
    // Without the signal, the fault-free run would last until its limit of an hour.
    let folder = system("limits.computation = '1h'", "paid");
    let file = fs::read_to_string(folder.path().join("holdover.toml")).unwrap();
    let endless = file.replace("['cat', 'events']", "['awk', 'BEGIN { for (;;) i++ }']");
    fs::write(folder.path().join("holdover.toml"), endless).unwrap();
    assert_eq!(signalled(folder.path(), "-TERM", "preparing: running the system"), Some(1));
    let report = fs::read_to_string(folder.path().join("report.xml")).unwrap();
    assert!(report.contains("the sweep was interrupted"), "{report}");
}

/// A process and all its descendants, parents first.
fn process_tree(root: u32) -> Vec<String> {
    let processes: Vec<_> = fs::read_dir("/proc")
        .unwrap()
        .filter_map(|entry| {
            let stat = fs::read_to_string(entry.ok()?.path().join("stat")).ok()?;
            let parent = stat.rsplit_once(") ")?.1.split(' ').nth(1)?;
            Some((stat.split(' ').next()?.to_owned(), parent.to_owned()))
        })
        .collect();
    let (mut tree, mut next) = (vec![root.to_string()], 0);
    while let Some(id) = tree.get(next).cloned() {
        let children = processes.iter().filter(|(_, parent)| *parent == id);
        tree.extend(children.map(|(child, _)| child.clone()));
        next += 1;
    }
    tree
}

/// Slurm and systemd stop a job in this way.
#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_signal_to_every_process_is_no_failure() {
    let busy = "[clients.busy]\ncommand = ['awk', 'BEGIN { while (i < 5e6) i++ }']";
    let folder = system(busy, "paid");
    let mut sweep = Command::new(env!("CARGO_BIN_EXE_holdover"))
        .args(["sweep", "--seeds", "9999", "--no-boot-images", "--json"])
        .current_dir(folder.path())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .unwrap();
    let mut lines = BufReader::new(sweep.stderr.take().unwrap()).lines().map(Result::unwrap);
    assert!(lines.any(|line| line.starts_with("runs: ")));
    // Some of them may have ended already.
    Command::new("kill").arg("-TERM").args(process_tree(sweep.id())).output().unwrap();
    lines.for_each(drop);
    let report = json(&sweep.wait_with_output().unwrap());
    assert_eq!(report["failures"], serde_json::json!([]), "{report:#}");
}

#[test]
fn the_cpu_time_of_programs_is_reported() {
    let busy = "[clients.busy]\ncommand = ['awk', 'BEGIN { while (i < 5e6) i++ }']";
    let report = output(system(busy, "paid").path(), "sweep --seeds 2", 0);
    let programs_s = report.split("of which ").nth(1).and_then(|rest| rest.split(' ').next());
    assert!(programs_s.is_some_and(|time| time.parse::<f64>().unwrap() > 0.0), "{report}");
}

#[test]
fn a_filter_selects_a_word_that_is_read_as_null() {
    for (printed, status) in [("none", 1), ("some", 0)] {
        let text = format!(
            "name = 'log'\n[clients.app]\ncommand = ['echo', 'event=ended missed={printed}']\n\
             [[rules]]\nname = 'any'\nnever = {{ event = 'ended', where = {{ missed = 'none' }} }}"
        );
        let folder = super::folder();
        std::fs::write(folder.path().join("holdover.toml"), text).unwrap();
        super::system_files::output(folder.path(), "run", status);
    }
}
