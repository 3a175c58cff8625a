//! The search from the effect outward: depths, first plans, and the choice of sites.

#![cfg(all(target_os = "linux", target_env = "gnu"))]

use std::fs;
use std::path::Path;

use serde_json::Value;
use tempfile::TempDir;

use super::system_files::output;
use super::{folder, holdover, json};

/// A system of the API, a rule on its effects and `rest`, in which `JOBS` starts a command.
pub(super) fn system(rest: &str) -> TempDir {
    let text = format!(
        "name = 'shop'\n[hosts.api]\ncommand = [JOBS, 'api']\nready.port = 80\n\
         [[rules]]\nname = 'once'\nunique = {{ event = 'applied', by = 'key' }}\n{rest}\n"
    );
    let (folder, text) = (folder(), text.replace("JOBS", "'/usr/bin/python3', '-S', 'jobs.py'"));
    fs::write(folder.path().join("holdover.toml"), text).unwrap();
    fs::write(folder.path().join("jobs.py"), include_str!("depths/jobs.py")).unwrap();
    folder
}

fn shop(order: &str, faults: &str, is_fixed: bool) -> TempDir {
    system(&format!(
        "[hosts.queue]\ncommand = [JOBS, 'queue']\nready.port = 80\n\
         [hosts.worker]\ncommand = [JOBS, 'worker', '{order}']\nafter = ['queue', 'api']\n\
         ready.line = 'ready'\nenv.FIXED = '{}'\n\
         [clients.customer]\ncommand = [JOBS, 'customer']\nafter = 'worker'\n\
         [faults]\nnever-crash = ['api', 'queue']\nlongest = '20s'\nonly = [{faults}]",
        if is_fixed { "1" } else { "" }
    ))
}

pub(super) fn report(folder: &Path, command: &str) -> Value {
    json(&holdover(folder, &format!("{command} --json").split(' ').collect::<Vec<_>>()))
}

#[test]
fn the_read_that_decides_a_write_is_at_its_effect_despite_later_reads() {
    require_python!();
    let folder = system(
        "[hosts.queue]\ncommand = [JOBS, 'queue']\nready.port = 80\n\
         [clients.editor]\ncommand = [JOBS, 'editor']\nafter = 'queue'",
    );
    let listing = report(folder.path(), "sites");
    let sites = listing["sites"].as_array().unwrap();
    let depth = |label| &sites.iter().find(|site| site["label"] == label).unwrap()["depth"];
    assert_eq!(["GET /page", "GET /user"].map(depth), ["effects", "workload"]);
}

#[test]
fn sites_have_the_depth_of_their_cause() {
    require_python!();
    let listing = report(shop("after", "'lose-request'", false).path(), "sites");
    let labels = |depth: &str| -> Vec<_> {
        let sites = listing["sites"].as_array().unwrap().iter();
        sites.filter(|site| site["depth"] == depth).map(|site| site["label"].clone()).collect()
    };
    assert_eq!(labels("effects"), ["GET /next", "POST /charge", "POST /mark"]);
    assert_eq!(labels("workload"), ["POST /signup", "GET /products", "POST /jobs"]);
    assert_eq!(
        labels("all"),
        ["colours", "prices", "taxes"].map(|one| format!("GET /settings/{one}"))
    );
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn the_first_plan_loses_the_write_after_the_effect() {
    require_python!();
    let failure =
        output(shop("after", "'lose-request'", false).path(), "sweep --seeds 1 --no-shrink", 1);
    assert!(failure.contains("lose a request worker -> queue at `POST /mark`"), "{failure}");
    let pass =
        output(shop("after", "'lose-request'", true).path(), "sweep --depth effects --verbose", 0);
    let verdict = "PARTIAL shop: no failure in 3 of 3 core faults at effects, 0 of 3 in the workload \
                   and 0 of 3 others. Next: --depth workload would try 3 more";
    assert!(pass.contains("at most 20s") && pass.contains("`faults.longest`"), "{pass}");
    assert!(pass.contains(verdict) && pass.contains(" and 0 random seeds"), "{pass}");
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_quick_sweep_tries_one_fault_for_each_outcome_and_starts_the_deeper_ones() {
    require_python!();
    let faults = "'lose-request', 'lose-response', 'http-error-after', 'http-error-before', 'kill'";
    let folder = shop("after", faults, true);
    let path = folder.path();
    let listing = report(path, "sites --depth effects");
    let sites = listing["sites"].as_array().unwrap().iter();
    let counts: Vec<_> = sites.map(|site| [&site["quick_faults"], &site["core_faults"]]).collect();
    // The read is only lost, and each write gets two of its five statuses.
    assert_eq!(counts, [[1, 9], [6, 9], [6, 9]]);

    let ending =
        "PARTIAL shop: no failure in 13 of 13 quick faults, which are only the likeliest of";
    let summary = output(path, "sweep --depth quick --strict", 0);
    assert!(
        summary.contains(ending) && summary.contains("--depth effects would try 14 more"),
        "{summary}"
    );
    let deeper = report(path, "sweep --depth all --seeds 13");
    assert_eq!(
        deeper["core_faults"]["quick"],
        serde_json::json!({ "sites": 3, "total": 13, "tried": 13 })
    );
    assert!(output(path, "sweep --depth quick --seeds 2", 1).contains("2 of 13 quick faults"));
    let broken = shop("after", faults, false);
    assert!(
        output(broken.path(), "sweep --depth quick --fail-fast --no-shrink", 1)
            .contains("FAILED once")
    );
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_write_that_was_not_awaited_is_held_back_while_its_sender_dies() {
    require_python!();
    let folder = shop("early", "'late', 'kill'", false);
    let failure = output(folder.path(), "sweep --seeds 3 --no-shrink --fail-fast", 1);
    let plan = failure.split_once("plan network:").unwrap().1.split("digest").next().unwrap();
    assert!(plan.contains("at `POST /mark`") && plan.contains("kill worker"), "{failure}");
    output(shop("early", "'late', 'kill'", true).path(), "sweep --seeds 3", 0);
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn the_first_plans_hold_back_the_write_that_a_later_one_supersedes() {
    require_python!();
    let sweep = |variant: &str, command: &str, code| {
        let folder = system(&format!(
            "[hosts.index]\ncommand = [JOBS, 'index']\nready.port = 80\nenv.{variant} = '1'\n\
             [hosts.edits]\ncommand = [JOBS, 'edits']\nready.port = 80\n\
             [clients.indexer-1]\ncommand = [JOBS, 'indexer', '1', '1']\n\
             [clients.indexer-2]\ncommand = [JOBS, 'indexer', '9']\n\
             [clients.tests]\ncommand = [JOBS, 'caller', 'email']\nmay-fail = true\n\
             [[rules]]\nname = 'newest'\nmonotonic = {{ event = 'stored', field = 'revision', by = 'page' }}\n\
             [faults]\nlongest = '20s'\nonly = ['freeze']"
        ));
        output(folder.path(), command, code)
    };
    for (variant, moment) in
        [("PLAIN", "before `PUT /page`"), ("TIMED", "before the response to `POST /next`")]
    {
        let failure = sweep(variant, "sweep --seeds 3 --no-shrink --fail-fast", 1);
        assert!(failure.contains(&format!("freeze indexer-1 for 20 s {moment}")), "{failure}");
    }
    sweep("FIXED", "sweep --seeds 3", 0);
}

#[test]
fn every_report_shows_an_unfinished_search() {
    require_python!();
    let folder = shop("after", "'lose-request'", true);
    let sweep = report(folder.path(), "sweep --seeds 2 --junit j.xml --html r.html");
    let effects = serde_json::json!({ "sites": 3, "total": 3, "tried": 2 });
    assert_eq!(
        (&sweep["holds"], &sweep["core_faults"]["depths"]["effects"]),
        (&true.into(), &effects)
    );
    let read = |name: &str| fs::read_to_string(folder.path().join(name)).unwrap();
    assert!(read("j.xml").contains("<skipped message=\"the search is partial: it tried 2 of 3 "));
    let page = read("r.html");
    assert!(page.contains("<h1>shop: no failure in a partial search"), "{page}");
    assert!(page.contains("worker -&gt; api <code>POST /charge</code>"), "{page}");
    assert_eq!(
        ["held", "untried"].map(|class| page.matches(&format!("<td class=\"{class}")).count()),
        [2, 7]
    );
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_strict_sweep_or_merge_passes_only_with_its_chosen_sites_finished() {
    require_python!();
    let folder = shop("after", "'lose-request'", true);
    let path = folder.path();
    let finished = output(path, "sweep --depth effects --strict", 0);
    assert!(finished.contains("others. Next: --depth workload"), "{finished}");
    output(path, "sweep --seeds 2 --store results", 0);
    for command in ["sweep --seeds 2 --strict", "merge results --strict"] {
        let unfinished = output(path, command, 1);
        assert!(unfinished.contains("does not pass with 7 untried core faults"), "{unfinished}");
    }
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_chosen_depth_must_be_finished_by_a_sweep_or_its_shards() {
    let folder = shop("after", "'lose-request', 'lose-response'", true);
    let path = folder.path();
    assert!(
        output(path, "sweep --depth effects --seeds 2", 1)
            .contains("PARTIAL shop: no failure in 2 of 6")
    );
    for shard in ["1/2", "2/2"] {
        output(path, &format!("sweep --depth workload --shard {shard} --store shards"), 0);
    }
    let merged = output(path, "merge shards", 0);
    assert!(
        merged.contains("6 of 6 core faults at effects, 6 of 6 in the workload and 0 of 6"),
        "{merged}"
    );
    let digest = |jobs| report(path, &format!("sweep --depth effects -j {jobs}"))["digest"].clone();
    assert_eq!(digest(1), digest(3));
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_focus_selects_sites_by_label_or_host() {
    require_python!();
    let folder = shop("after", "'lose-request'", false);
    let path = folder.path();
    assert!(
        output(path, "sweep --focus Taxes", 0).contains("0 of 3 in the workload and 1 of 3 others")
    );
    assert_eq!(report(path, "sites --focus customer")["sites"].as_array().unwrap().len(), 3);
    assert!(output(path, "sweep --focus refund", 2).contains("no site matches"));
    assert!(output(path, "sweep --depth deep", 2).contains("effects, workload, all"));
    assert!(output(path, "sweep --depth all --design highest-seen", 2).contains("with programs"));
}

#[test]
fn faults_that_only_fail_a_test_come_last() {
    require_python!();
    let folder = system(
        "[clients.tests]\ncommand = [JOBS, 'caller', 'email']\nafter = 'api'\nmay-fail = true\n\
         [faults]\nonly = ['lose-response', 'duplicate-request']",
    );
    let failure = output(folder.path(), "sweep --seeds 1 --no-shrink -v", 1);
    assert!(failure.contains("runs per fault: duplicate-request 1 "), "{failure}");
}
