//! Saved plans: the regression corpus in `seeds/`, and the plan file format.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

use holdover::plan::{NOTHING, PlanError, SavedPlan};
use holdover::shrink::Effort;
use holdover::system::AnySystem;
use holdover_harness::report::terminal;
use holdover_harness::sweep::{Corpus, Replayed, Shown, Standing, replay, save};
use holdover_model::check::{Options, check, small_portfolio};
use holdover_model::design::{Design, NAMED};
use holdover_reference::directed::{self, Found};
use holdover_reference::stack::Misuse;
use holdover_reference::{Plan, Reference, Work, sweep as sweep_of};
use holdover_tests::plan_of;

fn seeds_directory() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../seeds")
}

/// `HOLDOVER_RENDER=1` rewrites the plans, including their header comments.
#[test]
fn every_saved_plan_keeps_its_verdict() {
    let replayed = Corpus::load(&seeds_directory()).unwrap().replay(&Reference::of).unwrap();
    println!("{}", terminal::corpus(&replayed));
    assert!(replayed.len() >= 5, "only {} plans in seeds/", replayed.len());
    for Replayed { file, shown } in &replayed {
        assert!(shown.divergence.is_none(), "{}: {:?}", file.display(), shown.divergence);
        assert!(
            shown.has_same_verdict(),
            "{}: expected {}, found {:?}",
            file.display(),
            shown.saved.expected.finding,
            shown.run.finding
        );
        if std::env::var_os("HOLDOVER_RENDER").is_some() {
            let system = Reference::of(&shown.saved).unwrap();
            let (finding, digest) = (shown.run.finding.as_ref(), shown.run.digest);
            save(&system, &shown.saved.plan, finding, digest).save_again(file).unwrap();
        }
    }
}

fn broken() -> impl Iterator<Item = Design> {
    let designs = NAMED.iter().map(|(name, _)| Design::named(name).unwrap());
    designs.filter(|design| !design.expect.is_empty())
}

fn design_of(saved: &SavedPlan) -> Design {
    saved.plan.of::<Work>().unwrap().work.design
}

/// Whether a plan's finding is one that its design expects, or none for a safe design.
fn is_known(saved: &SavedPlan) -> bool {
    let known = design_of(saved).expect;
    let found = &saved.expected.finding;
    if known.is_empty() {
        return found == NOTHING;
    }
    known.iter().any(|invariant| invariant.as_str() == found)
}

/// To generate missing plans:
/// `HOLDOVER_RENDER=1 cargo test --release -p holdover-tests --test world corpus -- --nocapture`.
#[test]
fn every_broken_design_has_a_saved_plan() {
    let corpus = || Corpus::load(&seeds_directory()).unwrap();
    let has_plan = |corpus: &Corpus, design: &Design| {
        let mut plans = corpus.plans().iter();
        plans.any(|(_, saved)| {
            // Descriptions and repair constraints do not affect a run.
            let Design { summary, source, fixed, cost, .. } = design.clone();
            let shown = Design { summary, source, fixed, cost, ..design_of(saved) };
            shown == *design && is_known(saved)
        })
    };
    if std::env::var_os("HOLDOVER_RENDER").is_some() {
        let corpus = corpus();
        broken().filter(|design| !has_plan(&corpus, design)).for_each(find);
    }
    let corpus = corpus();
    for design in broken() {
        assert!(has_plan(&corpus, &design), "{}: no plan in seeds/ shows it broken", design.name);
    }
}

/// Saves a shrunk plan for each expected violation that the first seeds find.
fn find(design: Design) {
    let name = design.name.clone();
    for seeds in [0..400, 400..1_200, 1_200..4_000] {
        let outcome = sweep_of(design.clone()).seeds(seeds).run();
        let mut saved = BTreeSet::new();
        for example in outcome.examples(Some(Effort::runs(2_000)), &mut |_| ()) {
            let finding = example.class.finding.clone();
            if is_known(&example.shown.saved) && saved.insert(finding) {
                let file = example.shown.saved.save(&seeds_directory()).unwrap();
                println!("{name}: {}", file.display());
            }
        }
        if !saved.is_empty() {
            return;
        }
    }
    // The bug is too rare for random seeds, so use the checker's counterexample.
    let verdict = check(&design, &small_portfolio(&design), Options::default());
    let found = directed::replay(&design, &verdict, &mut |_| ());
    let Found { plan, .. } = found.unwrap_or_else(|why| panic!("{name}: {why}"));
    let file =
        Shown::of_plan(&sweep_of(design), &plan.any()).saved.save(&seeds_directory()).unwrap();
    println!("{name}: {} from a counterexample", file.display());
}

#[test]
fn every_shipped_plan_is_small_and_has_a_header() {
    for (file, saved) in Corpus::load(&seeds_directory()).unwrap().plans() {
        let file = file.display();
        assert!(
            saved.plan.faults.len() <= 3 && saved.plan.of::<Work>().unwrap().work.tasks.len() <= 4,
            "{file} is large"
        );
        assert!(is_known(saved), "{file}: its design does not expect this finding");
        let text = fs::read_to_string(file.to_string()).unwrap();
        let first = format!("# {} in {}\n", saved.expected.class(), saved.system);
        let head = text.lines().take_while(|line| line.starts_with('#'));
        assert!(head.count() <= 14, "{file} begins with a long text");
        assert!(text.starts_with(&first), "{file} does not begin with {first:?}");
    }
}

fn broken_system() -> AnySystem {
    Reference::new(Design::named("highest-seen").unwrap()).into()
}

fn saved() -> SavedPlan {
    let sweep = sweep_of(Design::named("highest-seen").unwrap());
    let failure = sweep.clone().seeds(0..200).run().failures[0].clone();
    Shown::of_plan(&sweep, &failure.plan).saved
}

#[test]
fn a_saved_plan_replays_to_the_same_digest_from_its_text() {
    let saved = saved();
    let again = SavedPlan::from_toml("plan.toml", &saved.to_toml()).unwrap();
    assert_eq!(again, saved);
    let shown = replay(&broken_system(), again).unwrap();
    assert!(shown.has_same_digest() && shown.has_same_verdict());
}

#[test]
fn repair_constraints_are_saved_and_do_not_change_the_run() {
    let original = saved();
    let constraints = "fixed = [\"fence.enforced-at\", \"destination\"]\n[cost]\nfence = 9\n";
    let Design { fixed, cost, .. } = Design::from_toml("said.toml", constraints).unwrap();
    let mut plan: Plan = original.plan.of().unwrap();
    plan.work.design = Design { fixed, cost, ..plan.work.design };
    let sweep = sweep_of(plan.work.design.clone());
    let saved = Shown::of_plan(&sweep, &plan.any()).saved;
    let again = SavedPlan::from_toml("plan.toml", &saved.to_toml()).unwrap();
    assert_eq!(again.plan.of::<Work>().unwrap(), plan);
    assert_eq!(saved.expected.digest, original.expected.digest);
    assert_ne!(saved.expected.plan_sha256, original.expected.plan_sha256);
}

#[test]
fn every_generated_plan_round_trips() {
    let sweep = sweep_of(Design::named("push-before-ready").unwrap());
    for seed in 0..200 {
        let plan = plan_of(&sweep, seed);
        let saved = save(&sweep.system, &plan.any(), None, [7; 32]);
        let again = SavedPlan::from_toml("plan.toml", &saved.to_toml()).unwrap();
        assert_eq!(again.plan.of::<Work>().unwrap(), plan);
    }
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_truncated_plan_is_refused() {
    let text = saved().to_toml();
    let whole = text.trim_end().len();
    for length in 0..whole {
        let cut = &text.as_bytes()[..length];
        let Ok(cut) = std::str::from_utf8(cut) else { continue };
        let error = SavedPlan::from_toml("plan.toml", cut)
            .expect_err(&format!("{length} of {whole} bytes were accepted"));
        let message = error.to_string();
        assert!(message.starts_with("plan.toml: ") && !message.contains('\n'), "{message}");
    }
}

#[test]
fn a_damaged_plan_is_refused() {
    let text = saved().to_toml();
    let damaged = text.replacen("for_us = ", "for_us = 1", 1).replacen("nth = ", "nth = 1", 1);
    assert_ne!(damaged, text);
    let error = SavedPlan::from_toml("plan.toml", &damaged).unwrap_err();
    assert!(matches!(error, PlanError::Altered { .. }), "{error}");
}

#[test]
fn an_edited_plan_replays_without_its_hash() {
    let mut saved = saved();
    saved.plan.faults.clear();
    saved.expected.plan_sha256 = None;
    let again = SavedPlan::from_toml("plan.toml", &saved.to_toml()).unwrap();
    assert_eq!(again.plan.faults, []);
}

#[test]
fn an_invalid_plan_is_refused() {
    let saved = saved();
    let error_after = |change: &dyn Fn(&mut Plan)| {
        let mut plan = saved.plan.of().unwrap();
        change(&mut plan);
        let text = save(&broken_system(), &plan.any(), None, [0; 32]).to_toml();
        let saved = SavedPlan::from_toml("plan.toml", &text).unwrap();
        replay(&broken_system(), saved).unwrap_err().to_string()
    };
    let message = error_after(&|plan| plan.work.tasks[0].agent = "agent-9".into());
    assert!(message.contains("agent-9") && message.contains("agent-1"), "{message}");
    let message = error_after(&|plan| {
        plan.faults = vec![holdover::fault::PlannedFault {
            trigger: holdover::fault::Trigger::At { at_us: 0 },
            fault: holdover::fault::Fault::Freeze { host: "worker-Z".into(), for_us: 1 },
        }];
    });
    assert!(message.contains("worker-Z") && message.contains("worker-A"), "{message}");
    let message = error_after(&|plan| {
        plan.work.tasks[0].misuse = Some(Misuse::ApprovalReplayed { of_task: 99 });
    });
    assert!(message.contains("task 99") && message.contains("the last task is"), "{message}");
    let message = error_after(&|plan| plan.link.latency_us_min = plan.link.latency_us_max + 1);
    assert!(message.contains("latency"), "{message}");
}

#[test]
fn saving_never_overwrites() {
    let directory = tempfile::tempdir().unwrap();
    let saved = saved();
    let first = saved.save(directory.path()).unwrap();
    assert_eq!(saved.save(directory.path()).unwrap(), first, "the same plan needs no second file");
    fs::write(&first, "precious").unwrap();
    let second = saved.save(directory.path()).unwrap();
    assert_ne!(first, second);
    assert_eq!(fs::read_to_string(first).unwrap(), "precious");
    assert_eq!(SavedPlan::load(&second).unwrap(), saved);
}

/// Saves a plan in a new directory, and returns the directory and the file.
fn corpus_of(saved: &SavedPlan) -> (tempfile::TempDir, PathBuf) {
    let directory = tempfile::tempdir().unwrap();
    let file = saved.save(directory.path()).unwrap();
    (directory, file)
}

#[test]
fn a_stale_digest_is_reported_and_updated() {
    let mut old = saved();
    old.expected.digest = "00".repeat(32);
    let (directory, file) = corpus_of(&old);
    let system = broken_system();
    let replay =
        || Corpus::load(directory.path()).unwrap().replay(&Reference::of).unwrap().remove(0);
    let stale = replay();
    assert_eq!(stale.standing(), Standing::StaleDigest);
    assert!(terminal::corpus(std::slice::from_ref(&stale)).contains("stale digest"));
    assert!(stale.update(&system).unwrap(), "a stale digest is updated");
    assert_eq!(SavedPlan::load(&file).unwrap(), saved());
    assert_eq!(replay().standing(), Standing::Same);
    assert!(!replay().update(&system).unwrap(), "the plan is up to date");
}

#[test]
fn another_verdict_is_never_updated() {
    let mut wrong = saved();
    wrong.expected.finding = "epoch-monotonic".into();
    let (directory, file) = corpus_of(&wrong);
    let replayed =
        Corpus::load(directory.path()).unwrap().replay(&Reference::of).unwrap().remove(0);
    assert_eq!(replayed.standing(), Standing::OtherVerdict);
    assert!(!replayed.update(&broken_system()).unwrap());
    assert_eq!(SavedPlan::load(&file).unwrap(), wrong);
}

#[test]
fn a_repaired_design_replays_its_saved_plans() {
    let (directory, _) = corpus_of(&saved());
    let replay =
        |design: Design| sweep_of(design).corpus(directory.path()).replay_corpus().unwrap().pop();
    let broken = Design::named("highest-seen").unwrap();
    assert!(replay(broken.clone()).unwrap().has_failed());
    let repaired = Design { name: broken.name, ..Design::named("push-before-ready").unwrap() };
    let replayed = replay(repaired).unwrap();
    assert!(!replayed.has_failed(), "{:?}", replayed.shown.run.finding);
    assert!(
        replay(Design::named("push-before-ready").unwrap()).is_none(),
        "the plan belongs to another design"
    );
}

#[test]
fn a_damaged_plan_in_the_corpus_is_an_error() {
    let (directory, file) = corpus_of(&saved());
    fs::write(directory.path().join("notes.md"), "not a plan").unwrap();
    assert_eq!(Corpus::load(directory.path()).unwrap().plans().len(), 1);
    fs::write(&file, "precious").unwrap();
    let error = Corpus::load(directory.path()).unwrap_err().to_string();
    assert!(error.starts_with(&file.display().to_string()), "{error}");
    assert_eq!(Corpus::load(&directory.path().join("absent")).unwrap().plans(), []);
}
