//! The images of long start-ups change nothing that a program or the world can observe.

use std::time::Duration;

use holdover_engine::world::{RestartPolicy, RunEnd};
use holdover_process::{BootCache, Program, Starts};

use crate::support::{PYTHON, Scene, python, require, shell};

const KILL: &str = "kill = { host = 'a', restart_after_us = 1000 }";
const CRASH: &str = "crash = { host = 'a', restart_after_us = 1000 }";

/// Runs a world with and without `cache`, and returns its lines.
#[track_caller]
fn compare(seed: u64, cache: &BootCache, build: impl Fn(Scene) -> Scene) -> Vec<String> {
    let [booted, cached] = [None, Some(cache)].map(|cache| {
        let mut scene = Scene::booting(seed, Some(0), cache);
        scene.world.align_starts(Duration::MAX);
        let mut scene = build(scene);
        let end = scene.world.run_until_clients_end(Duration::from_secs(60));
        assert_eq!(end, RunEnd::Stopped, "{:#?}", scene.output.borrow());
        (scene.output.take(), scene.world.digest())
    });
    assert_eq!(cached, booted, "seed {seed}");
    booted.0.into_iter().map(|(.., line)| line).collect()
}

fn with_client(mut scene: Scene, program: &Program) -> Scene {
    scene.world.program_client("a", program.clone());
    scene.world.restart_policy("a", RestartPolicy::on_failure());
    scene
}

/// The starts of host `a` in a number of seeds, and the last lines.
#[track_caller]
fn sweep(seeds: u64, build: impl Fn(Scene) -> Scene) -> (Starts, Vec<String>) {
    let cache = BootCache::default();
    let lines = (0..seeds).fold(Vec::new(), |_, seed| compare(seed, &cache, &build));
    (cache.starts().remove(0), lines)
}

fn tree() -> Program {
    shell(&format!("{PYTHON} -S tests/images/tree.py && true"))
}

#[test]
fn a_restored_tree_has_all_its_state() {
    require!(PYTHON);
    let (starts, lines) = sweep(2, |scene| with_client(scene, &tree()));
    assert_eq!((starts.booted, starts.restored, starts.obstacle), (1, 1, None));
    assert_eq!(lines.last().unwrap(), r"b'\x07\x07' b'abp' b'unnamed'");
    assert_eq!(lines.concat().matches(r"b'x\x00c'").count(), 2, "{lines:#?}");
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn faults_during_the_replay_of_a_tree_have_their_usual_effect() {
    require!(PYTHON);
    let cache = BootCache::default();
    let undisturbed = compare(0, &cache, |scene| with_client(scene, &tree()));
    let (between_forks, second_write) =
        ("at.at_us = 30_000", "point = { host = 'a', name = 'write', nth = 2 }");
    for (trigger, fault) in [
        (between_forks, KILL),
        (between_forks, CRASH),
        (between_forks, "freeze-one = { host = 'a', unit = 'process', nth = 2, for_us = 90_000 }"),
        ("at.at_us = 0", "disk.fail = { host = 'a', for_us = 20_000 }"),
        (between_forks, "disk.latency = { host = 'a', by_us = 5000, for_us = 90_000 }"),
        (second_write, KILL),
        (second_write, CRASH),
        (second_write, "freeze = { host = 'a', for_us = 200_000 }"),
    ] {
        let lines = compare(0, &cache, |scene| with_client(scene, &tree()).fault(trigger, fault));
        assert_ne!(lines, undisturbed, "{trigger}: {fault}");
    }
    let before = cache.starts()[0].restored;
    compare(1, &cache, |scene| with_client(scene, &tree()));
    assert_eq!(cache.starts()[0].restored, before + 1);
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_restarted_tree_is_restored_over_the_files_of_its_predecessor() {
    require!(PYTHON);
    let (starts, _) =
        sweep(3, |scene| with_client(scene, &tree()).fault("at.at_us = 300_000", KILL));
    assert_eq!((starts.booted, starts.restored, starts.obstacle), (3, 3, None));
}

/// Runs `look` at each start, and `change` in the last of four runs. Returns the restored restarts.
fn restored_restarts(look: &str, change: &str) -> u64 {
    let program = python(&format!(
        "import os, time
os.chdir('/run')
print({look}); time.sleep(1.1)
if not os.path.exists('d'): os.mkdir('d'); open('d/old', 'w').write('1'); os.symlink('d', 'link')
open(os.urandom(4).hex(), 'w'); start = time.time(); time.sleep(0.3)
if time.time() > start + 0.4: {change}
time.sleep(0.9)"
    ));
    let cache = BootCache::default();
    for (seed, pause_us) in (0..).zip([1, 1, 1, 500_000]) {
        let freeze = format!("freeze = {{ host = 'a', for_us = {pause_us} }}");
        compare(seed, &cache, |scene| {
            with_client(scene, &program).fault("at.at_us = 1_200_000", &freeze).fault_at(2, KILL)
        });
    }
    cache.starts()[0].restored - 3
}

#[test]
fn a_restart_is_restored_unless_a_path_that_it_uses_has_changed() {
    require!(PYTHON);
    let look = "os.access('link/new', 0)";
    assert_eq!(restored_restarts(look, "open('d/other', 'w')"), 2);
    assert_eq!(restored_restarts(look, "open('d/new', 'w')"), 1);
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn every_kind_of_change_outdates_the_image_of_a_restart() {
    require!(PYTHON);
    let read = "os.access('link/old', 0) and os.pread(os.open('link/old', 0), 9, 0)";
    for (look, change) in [
        (read, "open('d/old', 'r+').write('2')"),
        (read, "os.rename('d', 'e')"),
        (read, "os.remove('link'); os.symlink('e', 'link')"),
        ("os.access('d/old', os.X_OK)", "os.chmod('d/old', 0o700)"),
        ("os.access('d', 0) and os.stat('d').st_mtime", "open('d/new', 'w')"),
    ] {
        assert_eq!(restored_restarts(look, change), 1, "{change}");
    }
    assert_eq!(restored_restarts("os.access('d', 0) and os.listdir('d')", "pass"), 0);
}

#[test]
fn the_interim_image_serves_if_the_final_one_is_refused() {
    require!(PYTHON);
    let program = python(
        "import fcntl, os
f = open('/tmp/lock', 'w'); fcntl.lockf(f, fcntl.LOCK_EX | fcntl.LOCK_NB)
print(os.urandom(4)); os.fsync(f); print(os.urandom(4))",
    );
    let (starts, _) = sweep(2, |scene| with_client(scene, &program));
    assert_eq!((starts.booted, starts.restored), (1, 1));
    assert!(starts.obstacle.unwrap().contains("lock on `/tmp/lock`"));
}

#[test]
fn a_failed_restore_leaves_no_file_behind() {
    require!(PYTHON);
    // The limit moves the child's libraries, and a restore sets it only after `execve`.
    let program = shell(
        "mkdir /tmp/undone && echo 1 >>/tmp/undone/x; ulimit -s 400000; sleep 2; cat /tmp/undone/x",
    );
    let (starts, lines) = sweep(2, |scene| with_client(scene, &program));
    assert_eq!(lines, ["1"]);
    assert!(starts.obstacle.unwrap().contains("different layout"));
}

/// Two connections start together, and a third follows.
fn with_stdio_server(mut scene: Scene, launcher: &str) -> Scene {
    let script = "import os, time
seen = os.getpid(), os.getppid(), os.urandom(4), time.time(), os.path.exists('/tmp/served')
input(); print(os.urandom(4), *seen); open('/tmp/served', 'w')";
    let server = shell(&format!("{launcher} {PYTHON} -S -c \"{script}\"; true"));
    scene.world.program("a", server.serve_stdio(80));
    let client = python(
        "import socket, time
for count in [2, 1]:
    time.sleep(0.1)
    for one in [socket.create_connection(('a', 80)) for _ in range(count)]:
        one.send(b'\\n'); print(one.makefile().readline(), end='')",
    );
    scene.world.program_client("b", client);
    scene
}

#[test]
fn each_process_of_a_stdio_server_is_restored() {
    require!(PYTHON);
    let (starts, lines) = sweep(3, |scene| with_stdio_server(scene, ""));
    assert!(starts.restored >= 2, "{starts:?}");
    let has_seen_file: Vec<_> = lines.iter().map(|line| line.ends_with("True")).collect();
    assert_eq!(has_seen_file, [false, false, true], "{lines:#?}");
}

#[test]
#[ignore = "slow: run by `.ci/slow`"]
fn a_stdio_server_boots_if_its_restore_fails() {
    require!(PYTHON);
    let (starts, _) = sweep(3, |scene| with_stdio_server(scene, "ulimit -s 400000;"));
    assert!(starts.obstacle.unwrap().contains("different layout"));
}
