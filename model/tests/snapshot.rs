//! Snapshot tests, which detect unintended changes but do not show correctness.
//!
//! After changing the protocol, run `HOLDOVER_RENDER=1 cargo test -p holdover-model --test model`
//! and review the diff.

use std::{env, fs};

/// Compares `text` with a file in `tests/`, or rewrites the file.
#[track_caller]
pub(crate) fn snapshot(file: &str, text: &str) {
    let path = format!("{}/tests/{file}", env!("CARGO_MANIFEST_DIR"));
    if env::var_os("HOLDOVER_RENDER").is_some() {
        fs::write(path, text).expect("the snapshot is writable");
        return;
    }
    let known = fs::read_to_string(path).expect("the snapshot exists");
    for (line, known) in text.lines().zip(known.lines()) {
        assert_eq!(
            line, known,
            "{file} differs; if that is intended, rerun with HOLDOVER_RENDER=1"
        );
    }
    assert_eq!(text.lines().count(), known.lines().count(), "{file}");
}
