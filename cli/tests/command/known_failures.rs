//! Several bugs under one rule, and those that a system file accepts.

#![cfg(all(target_os = "linux", target_env = "gnu"))]

use std::fs;

use tempfile::TempDir;

use super::depths::{report, system};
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
    let delay = "--fault=delay app -> api by 60ms for 30s before POST /charge";
    let loss = "--fault=lose a response api -> app after POST /refund";
    let run = holdover(calling("'email', 'charge', 'refund'", "").path(), &["run", delay, loss]);
    let words = text(&run.stdout).split_whitespace().collect::<Vec<_>>().join(" ");
    assert!(words.contains("app retried `POST /refund`"), "{words}");
}
