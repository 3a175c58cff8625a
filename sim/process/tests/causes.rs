//! The lines that explain why a program failed.

#[path = "../src/host/cause.rs"]
mod cause;

/// The lines to quote start with `>`.
const OUTPUTS: [&str; 11] = [
    "ERROR no cache\nTraceback (most recent call last):\n  File \"a.py\"\n    raise Unset\n>app.Unset: KEY\n>bye",
    "  throw new Error(text);\n\n>Error [ERR_X]: no module\n    at f (a.js:1) {\n  error: 1\n}\nNode.js v20",
    ">Error: no settings\n\nCaused by:\n    0: cannot read\n>    1: no file\n\nStack backtrace:\n   0: main",
    ">a.rb:1:in 'fetch': key not found (KeyError)\n\tfrom a.rb:1:in '<main>'",
    ">panic: no port\n\ngoroutine 1 [running]:\nmain.main()\n\t/a.go:1 +0x1\nexit status 2",
    ">sh: 1: serve: not found\nstopping\nsh: 1: serve: not found",
    "0 [Note] starting\n>0 [ERROR] unknown variable 'x'\n>0 [ERROR] Aborting\n>0 [Note] done",
    "starting\n>2026/01/01 PORT is required",
    ">ImportError: optional uvloop, continuing\nloading\n>SECRET_KEY must be set",
    ">ValidationError: 1 validation error for Settings\n>SECRET_KEY\n  Field required",
    ">Error: no port\n    at f (a.js:1)\nNode.js v20\nnpm error code 1",
];

#[test]
fn the_errors_of_common_runtimes_are_quoted() {
    for output in OUTPUTS {
        let lines: Vec<_> = output.lines().map(|line| line.trim_start_matches('>')).collect();
        let marked = output.lines().filter_map(|line| line.strip_prefix('>'));
        let quotes = marked.map(str::trim).collect::<Vec<_>>().join("\", and later \"");
        assert_eq!(cause::describe(&lines, true), Some(format!("it printed \"{quotes}\"")));
    }
}

#[test]
fn a_panic_is_quoted_with_its_message() {
    let lines = ["thread 'main' panicked at a.rs:1:2:", "no port", "note: run with a backtrace"];
    assert!(cause::describe(&lines, true).unwrap().ends_with("a.rs:1:2: no port\""));
}

#[test]
fn the_ordinary_output_of_a_running_program_is_no_cause() {
    assert_eq!(cause::describe(&["0 errors", "listening on 81"], false), None);
}
