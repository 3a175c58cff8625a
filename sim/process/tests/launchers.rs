//! Launchers are told from programs by what they do.

use std::cell::RefCell;
use std::rc::Rc;
use std::time::Duration;

use holdover_engine::world::RunEnd;
use holdover_process::{Launcher, LauncherWatch, Program};

use crate::support::{PYTHON, Scene, python, require, shell};

const SLOW: &str = "for i in $(seq 30); do /bin/true; done";
const SERVE: &str = "import socket; server = socket.create_server(('', 80)); server.accept()";

/// Runs the program as a server that is not restarted.
fn launcher(program: Program) -> Option<Launcher> {
    let (mut scene, watch) = (Scene::new(1), Rc::new(RefCell::new(LauncherWatch::default())));
    let watcher = Rc::clone(&watch);
    scene.world.watch(move |sight| watcher.borrow_mut().add(sight));
    scene.world.secret("TOKEN", "hunter2-hunter2");
    scene.world.program("a", program.env("SERVE", SERVE).env("PYTHON", PYTHON));
    let end = scene.world.run_for(Duration::from_millis(500));
    assert!(!matches!(end, RunEnd::Broken { .. }), "{end:?}");
    watch.borrow().launchers().pop()
}

#[test]
fn a_slow_launcher_is_reported_with_its_final_command() {
    require!(PYTHON);
    for exec in ["exec", ""] {
        let script = format!("echo starting; {SLOW}; {exec} $PYTHON -S -c \"$SERVE\"; exit");
        let found = launcher(shell(&script)).unwrap();
        assert!(found.path.ends_with("/sh") && found.percent > 50, "{found:?}");
        assert_eq!(found.command.unwrap(), [PYTHON, "-S", "-c", SERVE]);
    }
}

#[test]
fn the_command_has_no_secret_and_no_file_from_the_run() {
    require!();
    let found = launcher(shell(&format!("{SLOW}; exec /bin/echo hunter2-hunter2"))).unwrap();
    assert!(!found.command.unwrap().concat().contains("hunter2"));
    let script = format!("{SLOW}; cp /bin/sh /run/built; exec /run/built -c 'echo ready'");
    assert_eq!(launcher(shell(&script)).unwrap().command, None);
}

#[test]
fn a_cheap_parent_is_not_reported() {
    require!(PYTHON);
    let long = "import os; [os.stat('/') for _ in range(1000)];";
    assert_eq!(launcher(shell(&format!("$PYTHON -S -c \"{long} $SERVE\"; exit"))), None);
    assert_eq!(launcher(shell(&format!("exec $PYTHON -S -c \"{long} $SERVE\""))), None);
    assert_eq!(launcher(shell("(exec sh -c 'echo ready; sleep 9'); exit")), None);
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_program_that_runs_subprocesses_is_no_launcher() {
    require!(PYTHON);
    let run = "import os, subprocess; [os.stat('/') for _ in range(1000)]; subprocess.run";
    for program in [
        python(SERVE),
        python(&format!("{run}(['echo', 'helper']); {SERVE}")),
        python(&format!("{run}(['echo', 'last step'])")),
        python(&format!("{run}(['echo', 'helper']); print('done')")),
        shell(&format!("{SLOW}; /bin/echo first job; exec /bin/echo second job")),
    ] {
        assert_eq!(launcher(program), None);
    }
}
