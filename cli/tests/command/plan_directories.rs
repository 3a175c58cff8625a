//! Where plans are saved, and what programs see of them.

#![cfg(all(target_os = "linux", target_env = "gnu"))]

use std::fs;
use std::path::Path;

use holdover::sweep::Corpus;
use tempfile::TempDir;

use super::host_keys::project;
use super::system_files::output;

/// A system whose only event, and so its digest, has the name of every file that its client sees.
fn listing(files: &[(&str, &str)]) -> TempDir {
    let system = "clients.app.command = ['sh', '-c', 'echo event=listed names=$(find . | sort | tr \"\\n\" :)']\n\
                  [[rules]]\nname = 'listed-once'\nunique = { event = 'listed' }";
    project(system, files)
}

fn names(folder: &Path) -> String {
    let report = output(folder, "run", 0);
    report.split_once("names=").unwrap().1.split(' ').next().unwrap().into()
}

#[track_caller]
fn assert_keeps_digest(folder: &Path, command: &str) {
    let report = output(folder, &format!("{command} --json"), 0);
    assert!(report.contains("\"same_digest\": true") && !report.contains("\"same_digest\": false"));
}

/// A system that fails in every run that restarts its worker.
fn failing_with(files: &[(&str, &str)]) -> TempDir {
    let system = "hosts.worker.command = ['sh', '-c', 'echo event=started saw=$(ls . seeds | tr -d \"\\n\"); exec sleep 9999']\n\
                  clients.app = { command = ['sleep', '1'], after = 'worker' }\n\
                  faults.only = ['kill']\n\
                  [[rules]]\nname = 'starts-once'\nunique = { event = 'started', by = 'saw' }";
    project(system, files)
}

#[test]
fn a_sweep_leaves_the_projects_seeds_alone_and_finds_its_plans_again() {
    let folder = failing_with(&[("seeds/users.toml", "name = 'ann'")]);
    let path = folder.path();
    let first = output(path, "sweep --seeds 2 --no-shrink", 1);
    assert!(first.contains("note: plans are saved in holdover-seeds, to leave seeds"), "{first}");
    assert!(first.contains("saved as holdover-seeds/shop-starts-once-"), "{first}");
    assert!(first.contains("holdover.tomlseedsseeds:users.toml"), "{first}");
    assert_eq!(fs::read_dir(path.join("seeds")).unwrap().count(), 1);

    assert!(output(path, "sweep --fail-fast", 1).contains("a saved plan still fails"));
    assert_keeps_digest(path, "replay --all");
    assert_eq!(Corpus::load(&path.join("seeds")).unwrap().plans().len(), 1);
}

#[test]
fn a_rust_sweep_leaves_the_projects_seeds_alone_and_finds_its_plans_again() {
    let folder = project("", &[("seeds/.gitkeep", "")]);
    let seeds = folder.path().join("seeds");
    let report = || {
        let system = holdover::system("shop", |world| {
            world.client("buyer", async || Err::<(), _>("out of stock"));
        });
        let sweep = system.sweep().runs(1).corpus(&seeds);
        let test = std::panic::AssertUnwindSafe(|| sweep.assert_holds());
        *std::panic::catch_unwind(test).unwrap_err().downcast::<String>().unwrap()
    };
    assert!(report().contains("/holdover-seeds/shop-client-succeeds-"));
    assert!(report().starts_with("FAILED on a saved plan"));
    assert_eq!(fs::read_dir(&seeds).unwrap().count(), 1);
}

#[test]
fn a_directory_without_plans_is_visible() {
    let folder = listing(&[("seeds/.gitkeep", ""), ("db/seeds/.gitkeep", "")]);
    let before = names(folder.path());
    assert!(before.contains("./db/seeds/.gitkeep:") && before.contains("./seeds/.gitkeep:"));
    assert!(output(folder.path(), "run --save seeds", 0).contains("saved as holdover-seeds/"));
    assert_eq!(names(folder.path()), before);
    assert_keeps_digest(folder.path(), "replay --all");
}

/// Earlier releases saved plans there.
#[test]
fn a_plan_among_the_projects_seeds_still_runs_and_is_not_listed() {
    let folder = listing(&[("seeds/pricing.toml", "[plan]\nname = 'pro'")]);
    output(folder.path(), "run --save seeds/old.toml", 0);
    assert_eq!(names(folder.path()), ".:./holdover.toml:./seeds:./seeds/pricing.toml:");
    assert_keeps_digest(folder.path(), "replay --all");
}

#[test]
fn no_place_for_a_plan_changes_its_digest() {
    for (target, replay) in [
        ("empty", "replay --all empty"),
        ("out/nightly/plans", "replay --all out/nightly/plans"),
        ("plan.toml", "replay plan.toml"),
    ] {
        let folder = listing(&[("empty/.gitkeep", "")]);
        output(folder.path(), &format!("run --save {target}"), 0);
        assert_keeps_digest(folder.path(), replay);
    }
}

#[test]
fn the_plans_of_other_systems_get_one_note() {
    let folder = project("", &[]);
    let seeds = folder.path().join("seeds");
    fs::create_dir(&seeds).unwrap();
    for (systems, note) in [
        (0..2, "note: skipped 2 saved plans of `other-0`, `other-1`. If you renamed"),
        (2..9, "note: skipped 9 saved plans of 9 other systems"),
    ] {
        for number in systems {
            let plan = format!("system = 'other-{number}'\n[plan]\nfaults = []");
            fs::write(seeds.join(format!("{number}.toml")), plan).unwrap();
        }
        let report = output(folder.path(), "sweep --design push-before-ready --seeds 5", 0);
        assert!(report.contains(note) && !report.contains("warning"), "{report}");
    }
}
