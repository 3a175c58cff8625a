//! The files in `tests/recordings`, which has a directory for each protocol.

use std::fs;
use std::path::{Path, PathBuf};

use holdover_wire::Protocol;

pub(crate) fn directory(protocol: &Protocol) -> PathBuf {
    let name = protocol.name.to_lowercase().replace(['/', '-'], "");
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/recordings").join(name)
}

/// The name and content of each recording.
pub(crate) fn of(protocol: &Protocol) -> Vec<(String, Vec<u8>)> {
    let entries = fs::read_dir(directory(protocol)).expect("every protocol has recordings");
    let read = |entry: fs::DirEntry| {
        (entry.file_name().into_string().unwrap(), fs::read(entry.path()).unwrap())
    };
    let mut recordings: Vec<_> = entries.map(|entry| read(entry.unwrap())).collect();
    recordings.sort();
    recordings
}
