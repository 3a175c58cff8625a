//! Saved plans of programs, replayed from another directory.

use std::fs;
use std::path::Path;

use holdover::plan::SavedPlan;
use holdover::prelude::*;
use holdover::process::{Program, Redis};
use holdover::sweep::{Corpus, Shown, replay};
use holdover_harness::report::terminal;

use crate::support::{assert_prints, is_child, is_skipped, this_test};

/// Retries an increment whose response was lost.
const CLIENT: &str = "until timeout 1 redis-cli -h db incr count; do sleep 1; done
until count=$(timeout 1 redis-cli -h db get count); do sleep 1; done
[ $count = 1 ]
";

const WARNING: &str = "programs differ from the saved plan";

fn check_out(directory: &Path) {
    fs::create_dir_all(directory).unwrap();
    fs::write(directory.join("client.sh"), CLIENT).unwrap();
    fs::write(directory.join("init.redis"), "SET count 0").unwrap();
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_plan_replays_in_another_checkout_and_reports_changed_files() {
    if is_skipped() {
        return;
    }
    if is_child() {
        let system = system("counter", |world| {
            world.program("db", Redis::new().init_file("init.redis"));
            world.program_client("client", Program::new("sh").arg("client.sh").after("db"));
        });
        let system = system.environment(Environment::default().only([FaultKind::LoseResponse]));
        return system.sweep().corpus("seeds").runs(20).assert_finds("client-succeeds");
    }
    let root = tempfile::tempdir().unwrap();
    let [first, second] = ["a", "another/much longer path"].map(|name| root.path().join(name));
    check_out(&first);
    assert_prints(this_test().current_dir(&first), &["saved as"]);
    check_out(&second);
    fs::rename(first.join("seeds"), second.join("seeds")).unwrap();
    fs::remove_dir_all(first).unwrap();

    let corpus = Corpus::load(&second.join("seeds")).unwrap();
    let mut replay = this_test();
    replay.current_dir(&second).env("HOLDOVER_REPLAY", &corpus.plans()[0].0);
    replay.env("HOLDOVER_CACHE", root.path().join("cache"));
    assert!(!assert_prints(&mut replay, &["same digest, same verdict"]).contains(WARNING));

    fs::write(second.join("client.sh"), CLIENT.replace("incr count", "set count 1")).unwrap();
    fs::write(second.join("init.redis"), "SET count 5").unwrap();
    let warning = format!("{WARNING}: client.sh on client, initial data on db\n");
    assert_prints(&mut replay, &["different verdict", &warning]);
    assert_prints(replay.env_remove("HOLDOVER_REPLAY"), &["no longer breaks", &warning]);
}

#[test]
fn a_changed_executable_is_reported_until_the_plan_is_updated() {
    if is_skipped() {
        return;
    }
    let directory = tempfile::tempdir().unwrap();
    let executable = directory.path().join("job\n1");
    let program = Program::new(&executable);
    let link = |target| std::os::unix::fs::symlink(target, &executable).unwrap();
    link("/bin/true");
    let sweep = system("job", move |world| world.program_client("a", program.clone())).sweep();
    let saved = Shown::of_seed(&sweep, Seed(0)).saved;
    saved.save(directory.path()).unwrap();
    fs::remove_file(&executable).unwrap();
    link("/bin/echo");

    let sweep = sweep.corpus(directory.path());
    let replayed = sweep.replay_corpus().unwrap();
    assert_eq!(replayed[0].shown.saved.changed_programs(), ["job\\n1 on a"]);
    assert!(terminal::corpus(&replayed).contains(WARNING));
    assert!(replayed[0].update(&sweep.system).unwrap());
    assert!(!terminal::corpus(&sweep.replay_corpus().unwrap()).contains(WARNING));

    let without_hashes = SavedPlan::new("job", "", saved.plan, "none", "", [0; 32]);
    assert!(replay(&sweep.system, without_hashes).unwrap().saved.changed_programs().is_empty());
}

#[test]
fn a_plan_from_another_architecture_may_have_another_digest() {
    if is_skipped() {
        return;
    }
    let directory = tempfile::tempdir().unwrap();
    let sweep = system("job", |world| world.program_client("a", Program::new("false"))).sweep();
    let mut saved = Shown::of_seed(&sweep, Seed(0)).saved;
    assert_eq!(saved.program_warning(), None);
    saved.expected.digest = "0".repeat(64);
    let text = saved.to_toml().replace(std::env::consts::ARCH, "riscv64");
    fs::write(directory.path().join("plan.toml"), text).unwrap();

    let report = terminal::corpus(&sweep.corpus(directory.path()).replay_corpus().unwrap());
    assert!(report.contains("the plan was saved on riscv64"), "{report}");
    assert!(report.ends_with("1 of 1 plans reproduce their verdict"), "{report}");
}
