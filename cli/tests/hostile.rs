//! Mutated logs, plans, designs and traces are read or refused, without a panic or a hang.
//!
//! `HOLDOVER_HOSTILE=100000` sets the number of mutants of each kind. Add failing inputs to
//! `hostile/`, whose files are also mutated.

use std::fs;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use holdover::plan::SavedPlan;
use holdover::trace::Trace;
use holdover_audit::read::Logs;
use holdover_audit::{Audit, Step};
use holdover_model::design::Design;
use holdover_reference::Reference;
use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::{Index, select};
use proptest::test_runner::{Config, RngSeed, TestRunner};

const ROOT: &str = env!("CARGO_MANIFEST_DIR");

/// A generous time limit for one input.
const ANSWERED_WITHIN: Duration = Duration::from_secs(20);

/// The fragments to insert.
const STRANGE: [&[u8]; 24] = [
    b"\"",
    b"{",
    b"}",
    b"[",
    b"]",
    b",",
    b":",
    b"=",
    b"\\",
    b"\\u",
    b"\n",
    b"\0",
    b"\xff",
    b"\xf0\x9f",
    b"null",
    b"-1",
    b"0.5",
    b"1e999",
    b"4294967296",
    b"18446744073709551615",
    b"18446744073709551616",
    b"''",
    b" ",
    b"sha256:",
];

#[derive(Clone, Debug)]
enum Edit {
    /// Replaces this many bytes with a fragment.
    Put(&'static [u8], usize),
    /// Duplicates this many bytes.
    Repeat(usize),
    /// Inserts a copy of this many bytes from another offset.
    Bring(Index, usize),
    /// Truncates the input.
    Cut,
}

fn edit() -> impl Strategy<Value = (Index, Edit)> {
    let edit = prop_oneof![
        6 => (select(&STRANGE[..]), 0..12_usize).prop_map(|(text, count)| Edit::Put(text, count)),
        2 => (1..400_usize).prop_map(Edit::Repeat),
        2 => (any::<Index>(), 1..200_usize).prop_map(|(from, count)| Edit::Bring(from, count)),
        1 => Just(Edit::Cut),
    ];
    (any::<Index>(), edit)
}

fn edited(mut text: Vec<u8>, edits: &[(Index, Edit)]) -> Vec<u8> {
    for (at, edit) in edits {
        let at = at.index(text.len() + 1);
        let until = |begin: usize, count: usize| (begin + count).min(text.len());
        let (there, here) = match edit {
            Edit::Put(strange, count) => (at..until(at, *count), strange.to_vec()),
            Edit::Repeat(count) => (at..at, text[at..until(at, *count)].to_vec()),
            Edit::Bring(from, count) => {
                let from = from.index(text.len() + 1);
                (at..at, text[from..until(from, *count)].to_vec())
            }
            Edit::Cut => (at..text.len(), Vec::new()),
        };
        text.splice(there, here);
    }
    text
}

/// The files with this suffix in these directories.
fn files(folders: &[&str], ending: &str) -> Vec<PathBuf> {
    let of_folder = |folder: &&str| fs::read_dir(Path::new(ROOT).join(folder)).unwrap();
    let files = folders.iter().flat_map(of_folder).map(|entry| entry.unwrap().path());
    let mut files: Vec<_> =
        files.filter(|file| file.extension().is_some_and(|end| end == ending)).collect();
    files.sort();
    assert!(!files.is_empty(), "{folders:?}");
    files
}

/// Runs a reader on each file and on its mutants.
fn answers(files: &[PathBuf], read: impl Fn(&[u8]) + std::panic::RefUnwindSafe) {
    let texts: Vec<_> = files.iter().map(|file| fs::read(file).unwrap()).collect();
    for text in &texts {
        read(text);
    }
    let cases = std::env::var("HOLDOVER_HOSTILE").ok().and_then(|cases| cases.parse().ok());
    let config = Config {
        cases: cases.unwrap_or(100),
        rng_seed: RngSeed::Fixed(1),
        failure_persistence: None,
        ..Config::default()
    };
    let mutants = (any::<Index>(), vec(edit(), 1..6));
    let outcome = TestRunner::new(config).run(&mutants, |(text, edits)| {
        let text = edited(text.get(&texts).clone(), &edits);
        let began = Instant::now();
        let is_answered = std::panic::catch_unwind(|| read(&text)).is_ok();
        let shown = || String::from_utf8_lossy(&text).into_owned();
        prop_assert!(is_answered, "no answer to: {}", shown());
        prop_assert!(began.elapsed() < ANSWERED_WITHIN, "a late answer to: {}", shown());
        Ok(())
    });
    if let Err(failure) = outcome {
        panic!("{failure}");
    }
}

/// Adapts a reader of UTF-8 text.
fn as_text(read: impl Fn(&str)) -> impl Fn(&[u8]) {
    move |text| {
        if let Ok(text) = std::str::from_utf8(text) {
            read(text);
        }
    }
}

#[test]
fn an_audit_accounts_for_every_line() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("log");
    answers(&files(&["tests/hostile"], "jsonl"), |text| {
        fs::write(&path, text).unwrap();
        let Logs { logs, notes, .. } = Logs::open(std::slice::from_ref(&path), false).unwrap();
        let mut audit = Audit::new(&Design::default(), logs);
        while !matches!(audit.step(), Step::Done) {}
        let report = audit.finish();
        // Other lines may be parts of a record that spans lines.
        let is_written = |line: &&[u8]| line.windows(8).any(|key| key == b"\"event\":");
        let lines = text.split(|byte| *byte == b'\n').filter(is_written).count() as u64;
        let accounted = report.counts.lines + notes.progress().others + notes.trouble_count();
        assert!(accounted >= lines, "{accounted} of {lines} lines are accounted for");
    });
}

#[test]
fn a_saved_plan_is_read_or_refused() {
    answers(
        &files(&["../seeds"], "toml"),
        as_text(|text| {
            if let Ok(saved) = SavedPlan::from_toml("plan.toml", text) {
                let _ = Reference::of(&saved);
            }
        }),
    );
}

#[test]
fn a_design_is_read_or_refused() {
    answers(
        &files(&["../model/designs"], "toml"),
        as_text(|text| {
            if let Ok(design) = Design::from_toml("design.toml", text) {
                assert_eq!(
                    Design::from_toml("again.toml", &design.to_toml_in_full()).unwrap(),
                    design
                );
            }
        }),
    );
}

#[test]
fn a_trace_is_read_or_refused() {
    answers(
        &files(&["tests/hostile"], "json"),
        as_text(|text| {
            if let Ok(trace) = Trace::from_json("trace.json", text) {
                holdover_harness::report::html::timeline(&trace);
            }
        }),
    );
}

#[test]
fn design_files_are_bounded_and_their_names_stay_text() {
    let directory = tempfile::tempdir().unwrap();
    for (text, code, expected) in [
        ("\u{feff}# nothing\n \n".to_owned(), 2, "the design is empty"),
        ("#".repeat(Design::FILE_BYTES_MAX + 1), 2, "limit of 1 MiB"),
        (r#"name = "a\n::error::b\u001b[8m""#.to_owned(), 0, r"a\n::error::b\u{1b}[8m"),
    ] {
        fs::write(directory.path().join("ours.TOML"), text).unwrap();
        let output = std::process::Command::new(env!("CARGO_BIN_EXE_holdover"))
            .args(["check", "ours.TOML", "--operations", "1"])
            .current_dir(&directory)
            .output()
            .unwrap();
        let printed = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
        assert!(output.status.code() == Some(code) && printed.contains(expected), "{printed}");
    }
}
