//! Records the source commit for `--version`.
//!
//! The commit comes from cargo's metadata in a package, or from git in a checkout. Otherwise it is
//! omitted.

use std::path::Path;
use std::process::Command;

fn main() {
    println!("cargo::rerun-if-changed=build.rs");
    let commit = of_the_package().or_else(of_the_checkout);
    let commit = commit.map_or_else(String::new, |commit| format!(" ({})", &commit[..12]));
    println!("cargo::rustc-env=HOLDOVER_COMMIT={commit}");
}

/// Reads the commit that `cargo package` records beside the manifest.
fn of_the_package() -> Option<String> {
    let text = std::fs::read_to_string(".cargo_vcs_info.json").ok()?;
    commit(text.split("\"sha1\": \"").nth(1)?.split('"').next()?)
}

fn of_the_checkout() -> Option<String> {
    // A vendored copy must not report the commit of the repository that contains it.
    if !Path::new("../ARCHITECTURE.md").exists() {
        return None;
    }
    let git = |arguments: &[&str]| {
        let output = Command::new("git").args(arguments).output().ok()?;
        let text = String::from_utf8(output.stdout).ok()?;
        output.status.success().then(|| text.trim().to_owned())
    };
    // `HEAD` names a branch, whose file changes with each commit.
    for name in ["HEAD".to_owned(), git(&["rev-parse", "--symbolic-full-name", "HEAD"])?] {
        let file = git(&["rev-parse", "--git-path", &name])?;
        if Path::new(&file).exists() {
            println!("cargo::rerun-if-changed={file}");
        }
    }
    commit(&git(&["rev-parse", "HEAD"])?)
}

fn commit(text: &str) -> Option<String> {
    let is_one = text.len() >= 40 && text.chars().all(|letter| letter.is_ascii_hexdigit());
    is_one.then(|| text.to_owned())
}
