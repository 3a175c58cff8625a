//! Sites: those of several bugs under one rule, those that a system file accepts, and those in `--fault`.

#![cfg(all(target_os = "linux", target_env = "gnu"))]

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

use tempfile::TempDir;

use super::depths::{report, system};
use super::run_once::{has, with_file};
use super::system_files::output;
use super::{holdover, is_refused, text};

/// A client that calls each route, and retries without a key.
fn calling(routes: &str, rest: &str) -> TempDir {
    system(&format!(
        "[clients.app]\ncommand = [JOBS, 'caller', {routes}]\nafter = 'api'\n\
         [faults]\nonly = ['lose-response', 'http-error-after', 'delay']\nlongest = '40s'\n{rest}"
    ))
}

fn known(rule: &str, site: &str) -> String {
    let site = if site.is_empty() { String::new() } else { format!("site = '{site}'\n") };
    format!("[[known]]\nrule = '{rule}'\n{site}reason = 'It is harmless.'\n")
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn each_offending_request_has_one_report_and_plan() {
    let folder = calling("'email', 'charge', 'refund'", "");
    let sweep = output(folder.path(), "sweep --seeds 6 --junit j.xml --html r.html", 1);
    assert_eq!(sweep.matches("FAILS shop: once in 2 of 6 runs").count(), 3, "{sweep}");
    let read = |name: &str| fs::read_to_string(folder.path().join(name)).unwrap();
    let plans = fs::read_dir(folder.path().join("seeds")).unwrap();
    let plans: Vec<_> =
        plans.map(|file| fs::read_to_string(file.unwrap().path()).unwrap()).collect();
    assert_eq!((plans.len(), read("j.xml").matches("<failure").count()), (3, 3));
    for route in ["email", "charge", "refund"] {
        let site = format!("`POST /{route}` to api");
        assert_eq!(sweep.matches(&format!("site: {site}")).count(), 1, "{sweep}");
        assert!(read("r.html").contains(&site) && read("j.xml").contains(&site));
        assert!(plans.iter().any(|plan| plan.contains(&format!("key=/{route}"))));
    }
}

#[test]
fn a_known_failure_is_listed_and_its_saved_plan_no_longer_fails() {
    require_python!();
    let folder = calling("'email', 'charge'", "");
    let (path, file) = (folder.path(), folder.path().join("holdover.toml"));
    assert_eq!(output(path, "sweep --seeds 4 --no-shrink", 1).matches("FAILED once").count(), 2);
    let entries =
        ["POST /email", "POST /charge to api", "POST /emails"].map(|site| known("once", site));
    fs::write(&file, fs::read_to_string(&file).unwrap() + &entries.concat()).unwrap();
    let sweep = report(path, "sweep --seeds 4");
    assert_eq!(sweep["holds"], true, "{sweep:#}");
    assert_eq!([0, 1, 2].map(|index| sweep["known"][index]["runs"].clone()), [2, 2, 0]);
    assert_eq!(sweep["rules"][0]["status"], "broken");
    assert_eq!(sweep["saved_plans"].to_string().matches("\"known\"").count(), 2, "{sweep:#}");
    assert!(sweep["warnings"].to_string().contains("`POST /emails` matched nothing"), "{sweep:#}");
}

#[test]
fn a_known_failure_hides_no_other_in_its_run() {
    require_python!();
    let email = known("once", "POST /email");
    assert!(
        output(calling("'email', 'email'", &email).path(), "run", 0).contains("It is harmless.")
    );
    let twice = output(calling("'email', 'email', 'pay', 'pay'", &email).path(), "run", 1);
    assert!(twice.contains("`applied` for key=/pay occurred"), "{twice}");

    let goal =
        "[[rules]]\nname = 'done'\neventually = { event = 'applied', then = 'done', by = 'key' }\n";
    let goal = goal.to_owned() + &known("done", "POST /email");
    let open = output(calling("'email', 'pay'", &goal).path(), "run", 1);
    assert!(open.contains("key=/pay was never followed"), "{open}");
    output(calling("'email'", &goal).path(), "run", 0);

    let commands = ["first", "second"]
        .map(|name| format!("[[rules]]\nname = '{name}'\ncommand = ['false']\n"));
    let commands = commands.concat() + &known("first", "");
    assert!(output(calling("'email'", &commands).path(), "run", 1).contains("second is broken"));
}

#[test]
fn an_entry_that_cannot_work_is_refused() {
    let command = "[[rules]]\nname = 'books'\ncommand = ['true']\n";
    for (entry, problem) in [
        (known("client-succeeds", ""), "use `may-fail = true`"),
        (known("once", " "), "`site` must not be empty"),
        (known("books", "POST /email") + command, "have no `site`"),
        ("[[known]]\nrule = 'once'".into(), "missing key `reason`"),
    ] {
        is_refused(calling("'email'", &entry).path(), &["run"], &["holdover.toml:1", problem]);
    }
}

#[test]
fn an_explanation_follows_the_fault_next_to_the_evidence() {
    require_python!();
    let delay = "--fault=delay app -> api by 60ms for 30s before POST /charge";
    let loss = "--fault=lose a response api -> app after POST /refund";
    let output = holdover(calling("'email', 'charge', 'refund'", "").path(), &["run", delay, loss]);
    let words = text(&output.stdout).split_whitespace().collect::<Vec<_>>().join(" ");
    assert!(words.contains("app retried `POST /refund`"), "{words}");
}

/// The output of a run with these faults, unwrapped.
#[track_caller]
fn run(folder: &Path, faults: &[&str], code: i32) -> String {
    let faults = faults.iter().flat_map(|fault| ["--fault", fault]);
    let output = holdover(folder, &["run"].into_iter().chain(faults).collect::<Vec<_>>());
    let all = text(&output.stderr) + &text(&output.stdout);
    assert_eq!(output.status.code(), Some(code), "{all}");
    all.split_whitespace().collect::<Vec<_>>().join(" ")
}

/// A client of stand-ins that retries without a key. It logs each job as `queued`, and as `done` if it succeeds.
fn outside(jobs: &str, rest: &str) -> TempDir {
    let hosts = ["mail", "sms"].map(|name| format!("hosts.{name}.service = 'http'\n")).concat();
    let folder = with_file(&format!(
        "name = 'shop'\n{hosts}clients.app.command = ['python3', '-S', 'app.py', {jobs}]\n{rest}"
    ));
    fs::write(folder.path().join("app.py"), include_str!("known_failures/app.py")).unwrap();
    folder
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn an_entry_that_accepts_two_bugs_is_told_the_exact_ones() {
    require_python!();
    for (jobs, sites) in [
        (
            "'mail/rpc?op=email', 'mail/rpc?op=payout'",
            ["POST /rpc op=email to mail", "POST /rpc op=payout to mail"],
        ),
        ("'mail/rpc', 'sms/rpc'", ["POST /rpc to mail", "POST /rpc to sms"]),
    ] {
        let faults = sites.map(|site| {
            let (label, host) = site.rsplit_once(" to ").unwrap();
            format!("lose a response {host} -> app after {label}")
        });
        let faults = faults.each_ref().map(String::as_str);
        let broad = run(outside(jobs, &known("effect-once", "POST /rpc")).path(), &faults, 0);
        let entries = sites.map(|site| format!("`site = \"{site}\"`"));
        has(&broad, &["has accepted failures at 2 sites", &entries[0], &entries[1]]);

        let exact = outside(jobs, &known("effect-once", sites[0]));
        assert!(!run(exact.path(), &faults[..1], 0).contains("warning"));
        run(exact.path(), &faults, 1);
    }
}

#[test]
fn an_open_goal_has_the_site_of_its_missing_work() {
    require_python!();
    let system = |entry: &str| {
        let rule = "settle-timeout = '20s'\nclients.app.env.GIVES_UP = '1'\nfaults.only = ['lose-request']\n\
                    [[rules]]\nname = 'done'\neventually = { event = 'queued', then = 'done', by = 'job' }\n";
        outside("'mail/letters', 'sms/texts'", &(rule.to_owned() + entry))
    };
    let sweep = report(system("").path(), "sweep --seeds 3 --depth effects --no-shrink");
    let failures = sweep["failures"].as_array().unwrap().iter();
    let sites: BTreeSet<_> = failures.filter_map(|failure| failure["site"].as_str()).collect();
    assert_eq!(sites, BTreeSet::from(["POST /letters", "POST /texts"]), "{sweep:#}");

    let faults =
        ["lose a request app -> mail at POST /letters", "lose a request app -> sms at POST /texts"];
    // An earlier release placed the lost text at the last write before it was queued.
    run(system(&known("done", "POST /letters")).path(), &faults[1..], 0);
    let exact = system(&known("done", "`POST /letters` to mail (missing)"));
    run(exact.path(), &faults[..1], 0);
    has(&run(exact.path(), &faults[1..], 1), &["job=sms/texts was never followed"]);
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_fault_accepts_each_listed_site_and_then_its_own_line() {
    require_python!();
    let folder = with_file(
        "name = 'shop'\n[hosts.store-1]\ncommand = ['python3', '-S', 'sites.py', 'store']\nready.port = 80\n\
         [clients.app]\ncommand = ['python3', '-S', 'sites.py', 'client']\nafter = 'store-1'\n\
         [[rules]]\nname = 'orders'\neventually = { event = 'stored', then = 'ordered' }",
    );
    fs::write(folder.path().join("sites.py"), include_str!("known_failures/sites.py")).unwrap();
    let listing = report(folder.path(), "sites");
    let sites = listing["sites"].as_array().unwrap();
    for label in ["POST /orders", "undecoded request 2", "event stored", "sync 2 before a response"]
    {
        assert!(sites.iter().any(|site| site["label"] == label), "no {label} in {listing:#}");
    }
    // The line of a fault, and the one with the time at which it was injected.
    let inject = |fault: &str| {
        let output = holdover(folder.path(), &["run", "--fault", fault]);
        let all = text(&output.stderr) + &text(&output.stdout);
        assert!(output.status.success(), "{fault}: {all}");
        let line = |part| all.lines().find(|line| line.contains(part)).expect(&all).to_owned();
        (line("fault: "), line("FAULT"))
    };
    for site in sites {
        let hosts: Vec<_> =
            [&site["host"], &site["peer"]].iter().filter_map(|host| host.as_str()).collect();
        let label = site["label"].as_str().unwrap();
        let first =
            inject(&format!("freeze store-1 for 1s after {label} ({})", hosts.join(" -> ")));
        assert_eq!(inject(&first.0), first);
    }
}
