//! Tells the files that have data from logs and temporary files.

use std::sync::Arc;

use bytes::Bytes;
use holdover_standin::words;
use serde_json::{Map, Value};

use super::compression::{self, BYTES_MAX, Undecoded};
use super::leaves::{self, Leaf};
use super::record::{Omission, PRESENCE, Record, Source};
use crate::rows::sqlite;

const SYSTEM_ROOTS: [&str; 5] = ["/dev/", "/etc/", "/proc/", "/run/", "/var/run/"];
const RUNTIME_DIRECTORIES: &str = "__pycache__ node_modules node-compile-cache .cache .npm";
const TEMPORARY_ROOTS: [&str; 3] = ["/tmp/", "/var/tmp/", "/var/cache/"];
const TEMPORARY_EXTENSIONS: &str = "tmp temp part pid lock bak swp";
const SQLITE_SUFFIXES: [&str; 3] = ["-wal", "-shm", "-journal"];
const LOG_NAMES: &str = "log logs wal";
const LOG_LEVELS: &str = "TRACE DEBUG INFO NOTICE WARN WARNING ERROR CRITICAL FATAL";
const LEVEL_FIELDS: &str = "level levelname loglevel lvl severity";
const MESSAGE_FIELDS: &str = "msg message event fields";

/// The path of a file, which is judged from the project's directory: a checkout may be in `/tmp`, or be named `logs`.
#[derive(Clone, Copy)]
pub struct FilePath<'a> {
    whole: &'a str,
    /// The part after the directories that it shares with the project, or else all of it.
    local: &'a str,
}

impl<'a> FilePath<'a> {
    /// `project` is an absolute directory, or empty.
    pub fn new(whole: &'a str, project: &str) -> Self {
        let pairs = whole.split_inclusive('/').zip(project.split('/'));
        let shared = pairs.take_while(|(own, other)| own.strip_suffix('/') == Some(other));
        let (start, local) = whole.split_at(shared.map(|(own, _)| own.len()).sum());
        let is_of_machine =
            SYSTEM_ROOTS.iter().chain(&TEMPORARY_ROOTS).any(|root| root.starts_with(start));
        Self { whole, local: if is_of_machine { whole } else { local } }
    }

    /// Whether the file belongs to the operating system or a runtime, or to SQLite, whose rows are read instead.
    pub fn is_of_system<'d>(self, read: impl Fn(&str) -> Option<&'d [u8]>) -> bool {
        let is_sqlite = |path| read(path).is_some_and(|bytes| bytes.starts_with(sqlite::MAGIC));
        SYSTEM_ROOTS.iter().any(|root| self.local.starts_with(root))
            || self.local.split('/').any(|part| words::is_among(part, RUNTIME_DIRECTORIES))
            || is_sqlite(self.whole)
            || self.database().is_some_and(is_sqlite)
    }

    /// The database to which a file with this name would belong.
    fn database(self) -> Option<&'a str> {
        SQLITE_SUFFIXES.iter().find_map(|suffix| self.whole.strip_suffix(suffix))
    }

    fn is_temporary(self) -> bool {
        TEMPORARY_ROOTS.iter().any(|root| self.local.starts_with(root))
            || self
                .local
                .rsplit_once('.')
                .is_some_and(|(_, end)| words::is_among(end, TEMPORARY_EXTENSIONS))
    }

    /// Whether the file is temporary or a log, whatever its content.
    pub fn is_left_out(self) -> bool {
        self.is_temporary() || self.has_name_of_log()
    }

    fn has_name_of_log(self) -> bool {
        self.local.to_lowercase().split(['/', '.']).any(|part| words::is_among(part, LOG_NAMES))
    }

    fn is_log(self, bytes: &[u8]) -> bool {
        let path = self.local.to_lowercase();
        let text = leaves::as_text(bytes).filter(|text| !text.is_empty());
        // Further up, `journal` may be the name of the application, unless the file has a format of its own.
        let near = path.rsplit('/').take(if text.is_some() { 2 } else { usize::MAX });
        self.has_name_of_log()
            || near.flat_map(|name| name.split('.')).any(|part| part == "journal")
            || text.map_or(self.database().is_some(), has_log_lines)
    }
}

fn has_log_lines(text: &str) -> bool {
    if let Ok(document) = serde_json::from_str::<Value>(text) {
        return text.trim().lines().count() == 1 && document.as_object().is_some_and(is_log_entry);
    }
    2 * text.lines().filter(|line| is_log_line(line)).count() > text.lines().count()
}

fn is_level(word: &str) -> bool {
    words::is_among(&word.to_ascii_uppercase(), LOG_LEVELS)
}

fn is_log_line(line: &str) -> bool {
    if line.starts_with('{') {
        return serde_json::from_str(line).is_ok_and(|fields| is_log_entry(&fields));
    }
    // In lower case, a level needs its mark: `info@example.com` is none.
    let mut marked = line.split_whitespace().filter_map(|word| {
        word.strip_prefix("level=").or_else(|| word.strip_prefix('[')?.split(']').next())
    });
    marked.any(is_level) || words::tokens(line).any(|word| words::is_among(word, LOG_LEVELS))
}

fn is_log_entry(fields: &Map<String, Value>) -> bool {
    let has_level = fields.iter().any(|(name, value)| {
        // pino and Bunyan number their levels.
        let is_numbered = matches!(value.as_u64(), Some(10 | 20 | 30 | 40 | 50 | 60))
            && fields.contains_key("time");
        (is_numbered || value.as_str().is_some_and(is_level)) && words::has_any(name, LEVEL_FIELDS)
    });
    has_level && fields.keys().any(|name| words::has_any(name, MESSAGE_FIELDS))
}

impl Record {
    /// A file beyond [`BYTES_MAX`] has only its size and its hash.
    pub fn of_file(role: &Arc<str>, path: FilePath<'_>, bytes: &[u8]) -> Self {
        let mut record = Self::new(Source::File, role, path.whole);
        record.project_depth = path.whole.matches('/').count() - path.local.matches('/').count();
        if path.is_temporary() {
            return record.omitted(Omission::Temporary);
        }
        let unpacked = compression::unpack(bytes);
        let bytes = if let Some(Ok(plain)) = &unpacked { plain } else { bytes };
        let start = &bytes[..bytes.len().min(BYTES_MAX)];
        if path.is_log(start) {
            return record.omitted(Omission::Log);
        }
        let is_large = bytes.len() > BYTES_MAX;
        record.leaves =
            if is_large { leaves::of_binary(bytes) } else { leaves::of_document(bytes) };
        record.leaves.push(Leaf::new(PRESENCE, "exists"));
        // Nothing is left of a damaged archive, so it counts as torn.
        if unpacked != Some(Err(Undecoded::Invalid)) {
            record.bytes = Bytes::copy_from_slice(start);
        }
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
            ("/srv/journal/data/orders.csv", "info@shop.example", None),
            ("/data/sales-journal", "mug", None),
            ("/data/a", r#"{"level": "INFO", "msg": "up"}"#, Some(Omission::Log)),
            (
                "/data/a",
                &"{\"level\":30,\"time\":1,\"msg\":\"up\"}\n".repeat(2),
                Some(Omission::Log),
            ),
            ("/data/a", "level=info msg=up\n00:02 [error] down", Some(Omission::Log)),
            ("/data/a", r#"{"level": 30, "player": "ann", "message": "hi"}"#, None),
            ("/data/a", r#"[{"state": "ERROR"}]"#, None),
        ] {
            let record = Record::of_file(&"web".into(), FilePath::new(path, ""), text.as_bytes());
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

    #[test]
    fn the_place_of_the_project_does_not_matter() {
        for root in ["/srv/shop", "/tmp/shop", "/home/ann/logs", "/home/ann/.cache/journal"] {
            for project in [root.into(), format!("{root}/tests")] {
                for (path, expected) in [
                    (format!("{root}/orders.csv"), None),
                    (format!("{root}/log/web"), Some(Omission::Log)),
                    ("/tmp/shop2/upload".into(), Some(Omission::Temporary)),
                ] {
                    let file = FilePath::new(&path, &project);
                    assert!(!file.is_of_system(|_| None), "{path}");
                    assert_eq!(
                        Record::of_file(&"web".into(), file, b"a").omission,
                        expected,
                        "{path}"
                    );
                }
            }
        }
    }

    #[test]
    fn a_journal_of_sqlite_has_its_database_beside_it() {
        let read = |path: &str| (path == "/shop").then_some(sqlite::MAGIC);
        assert!(FilePath::new("/shop-journal", "").is_of_system(read));
        assert!(!FilePath::new("/sales-journal", "").is_of_system(read));
    }

    #[test]
    fn a_compressed_file_is_compared_by_its_content() {
        let file = |bytes| Record::of_file(&"web".into(), FilePath::new("/a", ""), bytes);
        let packed = compression::tests::gzip(b"mug,25");
        assert_eq!(file(&packed).leaves, file(b"mug,25").leaves);
        assert!(is_torn(&file(&packed[..14]).bytes, &file(&packed).bytes));
    }
}
