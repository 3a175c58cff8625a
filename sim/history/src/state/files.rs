//! Tells the files that have data from logs and temporary files.

use std::sync::Arc;

use bytes::Bytes;
use holdover_standin::words;

use super::leaves::{self, Leaf};
use super::record::{BYTES_MAX, Omission, PRESENCE, Record, Source};
use crate::rows::sqlite;

const SYSTEM_ROOTS: [&str; 5] = ["/dev/", "/etc/", "/proc/", "/run/", "/var/run/"];
const RUNTIME_DIRECTORIES: &str = "__pycache__ node_modules node-compile-cache .cache .npm";
const TEMPORARY_ROOTS: [&str; 3] = ["/tmp/", "/var/tmp/", "/var/cache/"];
const TEMPORARY_EXTENSIONS: &str = "tmp temp part pid lock bak swp";
const LOG_NAMES: &str = "log logs wal journal";
const LOG_LEVELS: &str = "DEBUG INFO WARN WARNING ERROR";

/// Whether a file belongs to the operating system or a runtime, or to SQLite, whose rows are read instead.
pub fn is_system_file(path: &str, bytes: &[u8]) -> bool {
    SYSTEM_ROOTS.iter().any(|root| path.starts_with(root))
        || path.split('/').any(|part| words::is_among(part, RUNTIME_DIRECTORIES))
        || bytes.starts_with(sqlite::MAGIC)
        || ["-wal", "-shm", "-journal"].iter().any(|suffix| path.ends_with(suffix))
}

fn is_temporary(path: &str) -> bool {
    TEMPORARY_ROOTS.iter().any(|root| path.starts_with(root))
        || path.rsplit_once('.').is_some_and(|(_, end)| words::is_among(end, TEMPORARY_EXTENSIONS))
}

fn is_log(path: &str, bytes: &[u8]) -> bool {
    let has_level = |line: &&str| words::tokens(line).any(|word| words::is_among(word, LOG_LEVELS));
    let has_levels = |text: &str| 2 * text.lines().filter(has_level).count() > text.lines().count();
    path.to_lowercase().split(['/', '.']).any(|part| words::is_among(part, LOG_NAMES))
        || !bytes.starts_with(b"{") && leaves::as_text(bytes).is_some_and(has_levels)
}

impl Record {
    /// A file beyond [`BYTES_MAX`] has only its size and its hash.
    pub fn of_file(role: &Arc<str>, path: &str, bytes: &[u8]) -> Self {
        let mut record = Self::new(Source::File, role, path);
        let start = &bytes[..bytes.len().min(BYTES_MAX)];
        if is_temporary(path) {
            return record.omitted(Omission::Temporary);
        }
        if is_log(path, start) {
            return record.omitted(Omission::Log);
        }
        let is_large = bytes.len() > BYTES_MAX;
        record.leaves =
            if is_large { leaves::of_binary(bytes) } else { leaves::of_document(bytes) };
        record.leaves.push(Leaf::new(PRESENCE, "exists"));
        record.bytes = Bytes::copy_from_slice(start);
        record
    }
}

/// Whether a file is what an interrupted write leaves of another: its start, perhaps with zeros or a second attempt after it.
pub(super) fn is_torn(own: &[u8], whole: &[u8]) -> bool {
    let is_document = |bytes| serde_json::from_slice::<serde::de::IgnoredAny>(bytes).is_ok();
    if is_document(whole) {
        return !is_document(own);
    }
    let written = &own[..own.iter().rposition(|byte| *byte != 0).map_or(0, |last| last + 1)];
    let first_attempt = own.strip_suffix(whole).filter(|start| !start.ends_with(b"\n"));
    own != whole && whole.starts_with(first_attempt.unwrap_or(written))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn logs_and_temporary_files_are_left_out() {
        for (path, text, expected) in [
            ("/data/app.log", "a", Some(Omission::Log)),
            ("/data/out.txt", "00:01 INFO up\n00:02 ERROR down", Some(Omission::Log)),
            ("/data/a.csv.tmp", "a", Some(Omission::Temporary)),
            ("/data/catalog.csv", "id,state\n1,ERROR\n2,done", None),
            ("/data/blog/template.html", "a", None),
        ] {
            let record = Record::of_file(&"web".into(), path, text.as_bytes());
            assert_eq!(record.omission, expected, "{path}");
        }
    }

    #[test]
    fn a_torn_file_has_a_part_of_the_whole() {
        for own in ["", "a,1\nb", "a,\0\0\0", "a,a,1\nb,2\n"] {
            assert!(is_torn(own.as_bytes(), b"a,1\nb,2\n"), "{own:?}");
        }
        assert!(!is_torn(b"a,1\nb,3\n", b"a,1\nb,2\n"));
        assert!(is_torn(b"{\"at\": 2", b"{\"at\": 1}") && !is_torn(b"1", b"12"));
    }
}
