//! Plans without an `[expected]` table, in a replay and in a corpus.

#![cfg(all(target_os = "linux", target_env = "gnu"))]

use std::fs;
use std::path::Path;

use super::run_once::{LOST_RESPONSE, has, shop};
use super::system_files::{output, rule, system};
use super::{holdover, is_refused, json};

const PLAN: &str = "seeds/mine.toml";

fn write(folder: &Path, plan: &str) {
    fs::create_dir_all(folder.join("seeds")).unwrap();
    fs::write(folder.join(PLAN), format!("# By hand.\nsystem = 'shop'\n[plan]\n{plan}\n")).unwrap();
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_plan_in_words_is_the_run_of_the_same_words() {
    let folder = shop();
    let path = folder.path();
    write(path, &format!("faults = ['{LOST_RESPONSE}']"));
    let report = output(path, &format!("replay {PLAN}"), 1);
    has(&report, &["after `PUT /seat`", "verdict once"]);
    assert!(!report.contains("different") && !report.contains("saved by"), "{report}");

    holdover(path, &["run", "--fault", LOST_RESPONSE, "--save", "run.toml"]);
    let saved = fs::read_to_string(path.join("run.toml")).unwrap();
    has(&report, &[saved.rsplit('"').nth(1).unwrap()]);

    has(&output(path, "replay --all", 1), &["handwritten, FAILS"]);
    fs::write(path.join("run.toml"), saved.split_once("[expected]").unwrap().0).unwrap();
    is_refused(path, &["replay", "run.toml"], &["truncated"]);
}

#[test]
fn an_unknown_site_lists_the_known_ones() {
    require_python!();
    let folder = shop();
    let path = folder.path();
    write(path, "faults = ['kill anna before PUT /sofa']");
    has(&output(path, &format!("replay {PLAN}"), 2), &["unknown site `PUT /sofa`", "`PUT /seat`"]);
    write(
        path,
        "heal_at_us = 9000000\nwork.system_file = 'holdover.toml'\n[[plan.faults]]\n\
         trigger.site = { from = 'anna', to = 'store', request = 'PUT /sofa', nth = 1 }\n\
         fault.freeze = { host = 'anna', for_us = 1000 }",
    );
    let report = output(path, &format!("replay {PLAN}"), 1);
    has(&report, &["heals at 9 s", "verdict not checked", "never injected", "`PUT /seat`"]);
}

#[test]
fn a_corpus_expects_it_to_hold_and_never_rewrites_it() {
    let folder = system(&rule("unique = { event = 'paid', by = ['order'] }"), "paid order=1");
    let path = folder.path();
    write(path, "faults = ['before the start: set the wall clock of till by -2h']");
    let written = fs::read(path.join(PLAN)).unwrap();
    has(&output(path, "replay --all --update", 0), &["handwritten, holds"]);
    assert_eq!(fs::read(path.join(PLAN)).unwrap(), written);
    let report = json(&holdover(path, &["replay", PLAN, "--json"]));
    assert!(report["same_digest"].is_null() && report["digest"].is_string(), "{report}");

    write(path, "faults = ['kill till at event refunded']");
    has(&output(path, "replay --all", 1), &["handwritten, NOT CHECKED", "events are paid of till"]);
    has(&output(path, "sweep --seeds 4 -j1", 1), &["saved plan seeds/mine.toml is stale"]);

    write(path, "");
    fs::write(path.join("events"), "event=shipped\n").unwrap();
    has(&output(path, &format!("replay {PLAN}"), 1), &["rule mine: not checked", "stale"]);
}

#[test]
fn a_mistake_is_reported_with_its_line() {
    let folder = system("", "paid");
    for (plan, problem) in [
        ("faults = [\n'kill till at 1s',\n'kil till at 2s',\n]", "line 6: unknown fault"),
        ("faults = [3]", "expected a fault such as"),
        ("fault = []", "line 4: unknown field `fault`"),
        ("work.system_file = 'shop.toml'", "shop.toml was not found"),
    ] {
        write(folder.path(), plan);
        has(&output(folder.path(), &format!("replay {PLAN}"), 2), &[PLAN, problem]);
    }
}
