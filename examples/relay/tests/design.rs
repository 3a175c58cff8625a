//! The observed design of each variant gets the code's verdict, and `conforms_to` tells designs apart.

#![cfg(all(target_os = "linux", target_env = "gnu"))]

mod system;

use std::collections::BTreeMap;
use std::fs;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::{Path, PathBuf};

use holdover::model::check::bounds::small_portfolio;
use holdover::model::check::{Judgement, Options, check};
use holdover::model::design::Design;
use holdover::model::design::setting::SettingId;
use holdover::prelude::*;
use holdover::report::terminal;
use holdover_harness::sweep::{Agreement, ObservedDesign};
use relay::{Bug, Config};

fn relay(bug: Bug, receipts: bool) -> SystemBuilder {
    system::relay(Config { bug, receipts, ..Config::default() }).destination("destination")
}

fn observe(system: SystemBuilder) -> ObservedDesign {
    system.without_core_faults().sweep().run_experiments(&[], &[], &|_| ()).unwrap().0
}

fn failure_of(system: SystemBuilder) -> String {
    let sweep = system.sweep().runs(4);
    *catch_unwind(AssertUnwindSafe(|| sweep.assert_holds())).unwrap_err().downcast().unwrap()
}

fn empty_directory(name: &str) -> PathBuf {
    let directory = Path::new(env!("CARGO_TARGET_TMPDIR")).join(name);
    let _ = fs::remove_dir_all(&directory);
    fs::create_dir_all(&directory).unwrap();
    directory
}

fn assert_variants(receipts: bool) {
    for (bug, line) in [
        (Bug::None, "advance = \"before-ready\""),
        (Bug::AdapterCheck, "enforced-at = \"nowhere\""),
        (Bug::HighestSeen, "advance = \"on-first-write\""),
        (Bug::MemoryEpoch, "durability = \"memory\""),
        (Bug::TimestampIds, "allocated-by = \"run-and-millisecond\""),
        (Bug::NewIdOnRetry, "allocated-by = \"per-attempt\""),
        (Bug::LostJob, "orphans = \"abandoned\""),
    ] {
        let text = observe(relay(bug, receipts)).to_toml();
        let design = Design::from_toml("observed", &text).unwrap();
        let verdict = check(&design, &small_portfolio(&design), Options::default()).verdict;
        assert!(text.lines().any(|own| own == line), "{bug:?}: {text}");
        assert_eq!(verdict == Judgement::Safe, bug == Bug::None, "{bug:?}: {text}");
    }
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn each_bug_is_a_setting_that_the_checker_rejects() {
    assert_variants(false);
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn receipts_give_the_same_designs() {
    assert_variants(true);
}

/// docs/evidence/benchmarks.md has these counts.
#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn every_changed_setting_fails_or_is_listed() {
    let design = Design::from_toml("design", &fs::read_to_string("design.toml").unwrap()).unwrap();
    let observed = observe(relay(Bug::None, false));
    assert_eq!(observed.differences(&design), [""; 0]);
    let mut counts = BTreeMap::<_, usize>::new();
    let mut satisfied = Vec::new();
    for change in SettingId::all().flat_map(|setting| design.alternatives(setting)) {
        let changed = design.with(change);
        let name = change.setting.to_string();
        let result = match observed.agreement(&changed, change.setting) {
            Agreement::Differs { .. } => {
                let start = format!("{name}: the design has {}, but the code has ", change.to);
                assert!(observed.differences(&changed).iter().any(|line| line.starts_with(&start)));
                "fails"
            }
            Agreement::NotCompared(_) => {
                let notes = observed.coverage(&changed);
                let lists = |note: &String| note.split([' ', ',']).any(|word| word == name);
                assert!(notes.iter().any(|note| note.contains("not compared") && lists(note)));
                "listed"
            }
            _ => {
                satisfied.push(change.to_string());
                "satisfied"
            }
        };
        *counts.entry(result).or_default() += 1;
    }
    // These only claim less than the code keeps.
    let weaker = [
        "fenced-from = \"first-write\"",
        "fenced-from = \"never\"",
        "stable-identity = false",
        "definite-outcomes = false",
        "rejects-invented-epochs = false",
    ];
    assert_eq!(satisfied, weaker.map(|claim| format!("guarantee.{claim}")));
    assert_eq!(counts, [("fails", 19), ("listed", 70), ("satisfied", 5)].into());
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_difference_names_the_setting_and_both_values() {
    let system = relay(Bug::None, false).conforms_to("deployed.toml");
    let sweep = system.without_core_faults().sweep().runs(2);
    let difference =
        "fence.advance: the design has \"on-first-write\", but the code has \"before-ready\".";
    let outcome = sweep.run();
    let summary = terminal::summary(&outcome);
    assert!(!outcome.holds() && summary.lines().last().unwrap().contains(difference), "{summary}");
    sweep.clone().assert_finds("as-designed");
    let panic = catch_unwind(AssertUnwindSafe(|| sweep.assert_holds())).unwrap_err();
    let report = panic.downcast_ref::<String>().unwrap();
    assert!(report.contains(difference) && report.contains("not compared:"), "{report}");
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_missing_design_is_proposed_and_then_conforms() {
    for receipts in [false, true] {
        let file = empty_directory("proposed").join("design.toml");
        let proposal = file.with_extension("toml.new");
        let report = failure_of(relay(Bug::None, receipts).conforms_to(&file));
        assert!(report.contains(&*proposal.to_string_lossy()) && !file.exists(), "{report}");
        fs::rename(proposal, &file).unwrap();
        let outcome = relay(Bug::None, receipts).conforms_to(&file).sweep().runs(40).run();
        let summary = terminal::summary(&outcome);
        assert_eq!(outcome.holds(), receipts, "{summary}");
        // Without receipts, nothing shows what a late write has changed at the destination.
        let is_unjudged = summary.contains("\nUNDECIDED relay: no failure")
            && summary.contains("Not checked: an unseen change");
        assert_eq!(is_unjudged, !receipts, "{summary}");
    }
}

#[test]
fn an_edited_proposal_is_kept() {
    let file = empty_directory("edited").join("design.toml");
    let proposal = file.with_extension("toml.new");
    fs::write(&proposal, "# mine").unwrap();
    let report = failure_of(relay(Bug::TimestampIds, true).conforms_to(&file));
    assert!(
        report.contains("was left as it is") && report.contains("The code has failed."),
        "{report}"
    );
    assert_eq!(fs::read_to_string(proposal).unwrap(), "# mine");
}
