//! Skips a test on a machine that lacks a program which it needs.

use std::fmt::Display;
use std::io::Write as _;
use std::{env, fs, io, thread};

/// Whether a program was `found`. If not, the test says that it is skipped. CI fails instead.
pub(super) fn is_installed<T>(found: Result<T, impl Display>) -> bool {
    let Err(reason) = found else { return true };
    assert!(env::var_os("CI").is_none(), "{reason}");
    // `eprintln!` would be captured.
    let _ = writeln!(io::stderr(), "SKIPPED {}: {reason}", thread::current().name().unwrap());
    false
}

pub(super) fn has_python() -> bool {
    let python = "/usr/bin/python3";
    is_installed(fs::metadata(python).map_err(|error| format!("{python}: {error}")))
}

macro_rules! require_python {
    () => {
        if !$crate::command::tools::has_python() {
            return;
        }
    };
}
