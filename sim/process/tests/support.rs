//! A world that records its programs' output.

use std::cell::RefCell;
use std::io::Write as _;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::rc::Rc;
use std::sync::LazyLock;
use std::time::Duration;

use holdover_engine::random::Seed;
use holdover_engine::world::{RunEnd, Sight, World, WorldConfig};
use holdover_process::{BootCache, OutputLine, Program, check_machine};

pub(crate) const PYTHON: &str = "/usr/bin/python3";

/// Whether the test must be skipped, which it then says. CI fails instead.
pub(crate) fn lacks(tools: &[&str]) -> bool {
    static MACHINE: LazyLock<Option<String>> =
        LazyLock::new(|| check_machine().err().map(|found| found.problem));
    let path = std::env::var_os("PATH").unwrap_or_default();
    let missing = tools
        .iter()
        .find(|tool| !std::env::split_paths(&path).any(|directory| directory.join(tool).exists()));
    let Some(reason) = MACHINE.clone().or(missing.map(|tool| format!("{tool} is not installed")))
    else {
        return false;
    };
    assert!(std::env::var_os("CI").is_none(), "{reason}");
    // `eprintln!` would be captured.
    let notice = format!("SKIPPED {}: {reason}\n", std::thread::current().name().unwrap());
    std::io::stderr().write_all(notice.as_bytes()).unwrap();
    true
}

macro_rules! require {
    ($($tool:expr),*) => {
        if $crate::support::lacks(&[$($tool),*]) {
            return;
        }
    };
}
pub(crate) use require;

pub(crate) fn shell(script: &str) -> Program {
    Program::new("sh").args(["-c", script])
}

pub(crate) fn python(script: &str) -> Program {
    Program::new(PYTHON).args(["-S", "-c", script])
}

/// Runs one of this binary's tests, which does its part as a program if `ROLE` is set.
pub(crate) fn this_test(role: &str) -> Command {
    let mut command = Command::new(std::env::current_exe().unwrap());
    command
        .args([
            "--exact",
            std::thread::current().name().unwrap(),
            "--include-ignored",
            "--nocapture",
        ])
        .env("ROLE", role);
    command
}

pub(crate) fn compile_c(directory: &Path, source: &str) -> PathBuf {
    std::fs::write(directory.join("main.c"), source).unwrap();
    assert!(
        Command::new("cc")
            .args(["-O1", "-pthread", "main.c"])
            .current_dir(directory)
            .status()
            .unwrap()
            .success()
    );
    directory.join("a.out")
}

pub(crate) struct Scene {
    pub(crate) world: World,
    /// The time, host and text of each line.
    pub(crate) output: Rc<RefCell<Vec<(u64, String, String)>>>,
}

impl Scene {
    pub(crate) fn new(seed: u64) -> Self {
        let mut scene =
            Self { world: World::new(Seed(seed), WorldConfig::default()), output: Rc::default() };
        let output = Rc::clone(&scene.output);
        scene.world.watch(move |sight| {
            if let Sight::Shown { at_ns, host, what } = *sight
                && let Some(line) = what.downcast_ref::<OutputLine>()
            {
                output.borrow_mut().push((at_ns, host.into(), line.text.clone()));
            }
        });
        scene
    }

    /// A world that may have a boot seed, and may use the images and sandboxes of `cache`.
    pub(crate) fn booting(seed: u64, boot_seed: Option<u64>, cache: Option<&BootCache>) -> Self {
        let mut scene = Self::new(seed);
        if let Some(boot_seed) = boot_seed {
            scene.world.set_boot_seed(Seed(boot_seed));
        }
        if let Some(cache) = cache {
            cache.attach(&mut scene.world, true);
        }
        scene
    }

    /// A world whose only host is the client `a`.
    pub(crate) fn of(program: Program) -> Self {
        let mut scene = Self::new(1);
        scene.world.program_client("a", program);
        scene
    }

    /// Plans a fault, in the syntax of saved plans.
    pub(crate) fn fault(mut self, trigger: &str, fault: &str) -> Self {
        self.world
            .plan(toml::from_str(&format!("trigger.{trigger}\nfault.{fault}")).unwrap())
            .unwrap();
        self
    }

    pub(crate) fn fault_at(self, seconds: u64, fault: &str) -> Self {
        self.fault(&format!("at.at_us = {}", seconds * 1_000_000), fault)
    }

    /// Runs until the clients succeed. Returns each line after the whole seconds at which it appeared.
    pub(crate) fn lines(mut self) -> Vec<String> {
        let end = self.world.run_until_clients_end(Duration::from_secs(600));
        assert_eq!(end, RunEnd::Stopped, "{:#?}", self.output.borrow());
        self.output
            .take()
            .iter()
            .map(|(at_ns, _, text)| format!("{} {text}", at_ns / 1_000_000_000))
            .collect()
    }

    #[track_caller]
    pub(crate) fn assert_breaks(mut self, expected_rule: &str, parts: &[&str]) {
        let end = self.world.run_for(Duration::from_secs(600));
        let RunEnd::Broken { rule, explanation, .. } = &end else { panic!("{end:?}") };
        assert!(
            rule == expected_rule && parts.iter().all(|part| explanation.contains(part)),
            "{end:?}"
        );
    }
}
