//! Output and exit codes of the command line that `holdover_cli::main` provides.

use std::path::Path;
use std::process::{Command, Output};

/// Runs `examples/billing.rs`, which `cargo test` builds along with the tests.
fn billing(directory: &Path, arguments: &[&str], is_fixed: bool) -> (Option<i32>, String) {
    let tests = std::env::current_exe().unwrap();
    let program = tests
        .ancestors()
        .find(|path| path.ends_with("build"))
        .unwrap()
        .parent()
        .unwrap()
        .join("examples/billing");
    let mut command = Command::new(program);
    if is_fixed {
        command.env("FIXED", "1");
    }
    let Output { status, stdout, stderr } =
        command.args(arguments).current_dir(directory).output().expect("`cargo test` builds it");
    (status.code(), String::from_utf8([stdout, stderr].concat()).unwrap())
}

#[test]
fn a_custom_system_gets_its_own_command_line() {
    let directory = tempfile::tempdir().unwrap();
    let run = |arguments: &[&str], is_fixed| billing(directory.path(), arguments, is_fixed);
    let (code, printed) = run(&["sweep", "--seeds", "60"], false);
    assert_eq!(code, Some(1), "{printed}");
    let again = printed.lines().find_map(|line| line.strip_prefix("replay with: billing "));
    let again: Vec<_> = again.expect("the report has a replay command").split(' ').collect();
    let (code, printed) = run(&again, false);
    assert_eq!(code, Some(1), "{printed}");
    assert!(printed.contains("same digest, same verdict"), "{printed}");
    let (code, printed) = run(&again, true);
    assert_eq!(code, Some(0), "the other form holds: {printed}");
    let (code, printed) = run(&["sweep", "--seeds", "30", "--require", "update-refused"], true);
    assert_eq!(code, Some(0), "{printed}");
    let saved = std::fs::read_dir(directory.path().join("seeds")).unwrap().count();
    assert!(
        printed.contains(&format!("{saved} hold now")),
        "what failed once was tried first: {printed}"
    );
    assert!(run(&["situations"], false).1.contains("answered-again\n"));
    let (code, printed) = run(&["replay", "no-such-file.toml"], false);
    assert_eq!((code, printed.contains("no-such-file.toml")), (Some(2), true), "{printed}");
}
