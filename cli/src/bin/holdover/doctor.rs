//! `holdover doctor`.

use holdover_cli::{Verdict, say};

/// Check whether this machine can run programs as hosts, and say what to change if not.
#[derive(clap::Args)]
#[command(after_help = "Examples:\n  holdover doctor")]
pub(crate) struct Arguments {}

#[cfg(all(
    target_os = "linux",
    target_env = "gnu",
    any(target_arch = "x86_64", target_arch = "aarch64")
))]
pub(crate) fn run() -> Verdict {
    let Err(diagnosis) = holdover_process::check_machine() else {
        say("This machine can run programs and isolated hosts.");
        for warning in holdover_process::machine_warnings() {
            say(&format!("warning: {warning}"));
        }
        return Verdict::Holds;
    };
    say(&format!("This machine cannot run programs: {}", diagnosis.problem));
    for remedy in diagnosis.remedies {
        say(&format!("* {remedy}"));
    }
    Verdict::Found
}

#[cfg(not(all(
    target_os = "linux",
    target_env = "gnu",
    any(target_arch = "x86_64", target_arch = "aarch64")
)))]
pub(crate) fn run() -> Verdict {
    say(
        "Programs and isolated hosts need x86-64 or aarch64 Linux with glibc. Use a virtual machine, or in-process hosts.",
    );
    Verdict::Found
}
