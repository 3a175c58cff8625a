//! A panic outside any run leaves the failures that were found, and the reports.

use std::fs;
use std::path::Path;
use std::process::Command;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::thread;

use clap::Parser;
use holdover::proptest::strategy::Strategy;
use holdover::sweep::Sweep;
use holdover::system::System;
use holdover::world::World;

/// Names the stage of the sweep that panics, and then says whether runs fail.
const SCENARIO: &str = "PANIC_SCENARIO";

/// The search and the verdict call `work`, and only shrinking passes `admit` a price outside its range.
struct Shop {
    stage: String,
    has_bug: bool,
}

impl System for Shop {
    type Work = u32;

    fn name(&self) -> String {
        "shop".into()
    }

    fn work(&self) -> impl Strategy<Value = u32> {
        static DRAWS: AtomicUsize = AtomicUsize::new(0);
        assert!(self.stage != "preparation", "a bug in the preparation");
        // The sweep's workers have no name.
        if thread::current().name().is_none() {
            let is_late = DRAWS.fetch_add(1, Ordering::Relaxed) > 40;
            assert!(self.stage != "planning" || !is_late, "a bug in the planning");
        } else if self.stage == "verdict" {
            assert!(!Path::new("seeds").exists(), "a bug in the verdict");
        }
        10..20_u32
    }

    fn admit(&self, price: &u32) -> Result<(), String> {
        assert!(self.stage != "shrinking" || *price >= 10, "a bug in the shrinking");
        Ok(())
    }

    fn build(&self, world: &mut World, price: &u32) {
        let is_cheap = !self.has_bug || *price < 15;
        world.client("buyer", move || async move {
            holdover::point("at-the-till").await;
            holdover::ensure!("cheap", is_cheap, "it costs too much");
        });
    }
}

#[derive(Parser)]
struct CommandLine {
    #[command(flatten)]
    sweep: holdover_cli::sweep::Arguments,
}

#[test]
#[ignore = "a fixture: the command installs signal handlers, so it needs its own process"]
fn sweep_fixture() {
    let scenario = std::env::var(SCENARIO).unwrap();
    let (stage, has_bug) = scenario.split_once(' ').unwrap();
    let shop = Shop { stage: stage.into(), has_bug: has_bug == "true" };
    let words = "sweep --seeds 0..200 -j 2 --junit junit.xml --html page.html".split(' ');
    let arguments = CommandLine::parse_from(words).sweep;
    let preparation = arguments.prepare("shop").unwrap();
    let sweep = Sweep::new(shop);
    drop(preparation);
    holdover_cli::sweep::run(&arguments, sweep).unwrap();
}

#[test]
fn a_sweep_that_panics_reports_what_it_has_found_and_does_not_pass() {
    for (stage, has_bug) in [
        ("preparation", false),
        ("planning", false),
        ("planning", true),
        ("verdict", true),
        ("shrinking", true),
    ] {
        let folder = tempfile::tempdir().unwrap();
        let output = Command::new(std::env::current_exe().unwrap())
            .args(["--exact", "panics::sweep_fixture", "--ignored", "--nocapture"])
            .env(SCENARIO, format!("{stage} {has_bug}"))
            .current_dir(folder.path())
            .output()
            .unwrap();
        let all = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
        assert_eq!(output.status.code(), Some(101), "{all}");
        let verdict = if has_bug { "FAILS shop: cheap" } else { "STOPPED shop" };
        for part in [&format!("a bug in the {stage}"), "a panic ended the sweep", verdict] {
            assert!(all.contains(part), "no {part:?} in {all}");
        }
        let read = |file| fs::read_to_string(folder.path().join(file)).unwrap();
        assert!(read("junit.xml").contains("a panic ended the sweep"), "{stage}");
        assert!(read("page.html").contains("a panic ended the sweep"), "{stage}");
        assert_eq!(read("junit.xml").contains("it costs too much"), has_bug, "{stage}");
        assert_eq!(folder.path().join("seeds").exists(), has_bug, "{stage}");
    }
}
