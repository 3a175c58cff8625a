//! The origin of a divergence, with a program that uses the processor's random numbers.

#![cfg(all(target_os = "linux", target_env = "gnu"))]

use std::fs;

use tempfile::TempDir;

use super::run_once::{has, with_file};
use super::system_files::output;
use super::{holdover, json};

/// Prints its roll a second before an event shows it. The machine code is `rdrand rax; ret`.
const DICE: &str = r#"
import ctypes, mmap, os, random, sys, time
code = mmap.mmap(-1, 4096, prot=7)
code.write(bytes.fromhex("480fc7f0c3"))
rdrand = ctypes.CFUNCTYPE(ctypes.c_uint64)(ctypes.addressof(ctypes.c_char.from_buffer(code)))
time.sleep(1)
print("ready", flush=True)
roll = random.getrandbits(64) if sys.argv[1] == "seeded" else rdrand()
if sys.argv[1] == "shuffle":
    roll = ",".join(map(str, random.Random(roll).sample(range(20), 20)))
if sys.argv[1] != "silent":
    print(os.environ["KEY"], "rolled", roll, flush=True)
time.sleep(1)
if sys.argv[1] == "silent":
    time.sleep(roll % 10**6 / 10**6)
    roll = 6
print(f"event=moved by={roll}", flush=True)
"#;

const ORIGIN: [&str; 5] = [
    "DIVERGES seed",
    "the first output that differs is line 2 of dice, at 1.",
    "one run: <env:KEY> rolled",
    "other run: <env:KEY> rolled",
    "event: moved",
];

fn game(mode: &str) -> TempDir {
    let folder = with_file(&format!(
        "name = 'game'\n[clients.clock]\ncommand = ['date']\n[clients.dice]\n\
         command = ['/usr/bin/python3', '-S', 'dice.py', '{mode}']\nsecrets = ['KEY']"
    ));
    fs::write(folder.path().join("dice.py"), DICE).unwrap();
    fs::write(folder.path().join("plan.toml"), "system = 'game'\n[plan]").unwrap();
    folder
}

const REPLAY: &str = "replay plan.toml --env KEY=not-a-real-key";

#[test]
fn a_replay_names_the_first_line_that_differs_and_the_causes_that_fit() {
    require_python!();
    let report = output(game("rdrand").path(), REPLAY, 1);
    has(&report, &ORIGIN);
    has(&report, &["A value differs", "`rdrand`", "a real file that changes"]);
    assert!(!report.contains("not-a-real-key") && !report.contains("static"), "{report}");
    has(&output(game("shuffle").path(), REPLAY, 1), &["line 2 of dice", "in another order"]);
    has(&output(game("silent").path(), REPLAY, 1), &["dice: event: moved", "at another time"]);
    has(&output(game("seeded").path(), REPLAY, 0), &["verdict everything held"]);
}

#[test]
fn a_sweep_and_a_merge_name_it_too() {
    require_python!();
    let sweep = |folder: &TempDir| {
        std::process::Command::new(env!("CARGO_BIN_EXE_holdover"))
            .args("sweep --seeds 1 -j1 --check-determinism --shard 1/1 --store shards".split(' '))
            .env("KEY", "not-a-real-key")
            .current_dir(folder.path())
            .output()
            .unwrap()
    };
    let folder = game("rdrand");
    has(&super::text(&sweep(&folder).stdout), &ORIGIN[..2]);
    let report = output(folder.path(), "merge shards", 1);
    has(&report, &ORIGIN);
    has(&report, &["A value differs"]);
    let merged = json(&holdover(folder.path(), &["merge", "shards", "--json"]));
    assert_eq!(merged["divergences"][0]["host"], "dice");
    assert_eq!(sweep(&game("seeded")).status.code(), Some(0));
}

#[test]
fn a_divergence_that_ends_a_sweep_is_no_hang() {
    require_python!();
    let folder = game("rdrand");
    let sweep = std::process::Command::new(env!("CARGO_BIN_EXE_holdover"))
        .args("sweep --seeds 9 -j1 --check-determinism --fail-fast".split(' '))
        .env("KEY", "not-a-real-key")
        .current_dir(folder.path())
        .output()
        .unwrap();
    let report = super::text(&sweep.stdout);
    assert!(
        report.contains("1 of 1 runs are nondeterministic") && !report.contains("hung"),
        "{report}"
    );
}
