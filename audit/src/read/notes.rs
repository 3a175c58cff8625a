//! The readers' shared state: file names, unreadable input and progress.

use std::fmt;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use holdover_logs::{Problem, Record, Survey};

use crate::source::Place;

/// A shared handle to the state of the readers of all logs.
#[derive(Clone, Debug, Default)]
pub struct Notes(Arc<Mutex<Kept>>);

#[derive(Debug, Default)]
struct Kept {
    /// The files of each log.
    files: Vec<Vec<File>>,
    unrelated: Survey,
    unreadable: Survey,
    troubles: Vec<Trouble>,
    trouble_count: u64,
    progress: Progress,
}

#[derive(Debug)]
struct File {
    name: String,
    /// The number of lines in the log's earlier files.
    lines_before: u64,
    has_event: bool,
    is_reversed: bool,
}

/// The readers' progress.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub struct Progress {
    /// The number of bytes read from disk.
    pub bytes: u64,
    /// The number of records and lines that are not receipts.
    pub others: u64,
}

/// A line of a file.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct FileLine {
    /// The file, as it was named.
    pub file: String,
    /// The line, counted from 1, or `None` for the whole file.
    pub line: Option<u64>,
}

impl fmt::Display for FileLine {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.line {
            Some(line) => write!(f, "{}:{line}", self.file),
            None => f.write_str(&self.file),
        }
    }
}

/// Input that could not be read.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Trouble {
    /// The location.
    pub at: FileLine,
    /// The reason.
    pub problem: Problem,
}

impl fmt::Display for Trouble {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.at, self.problem)
    }
}

impl Notes {
    /// The number of troubles that are stored. All are counted.
    pub(crate) const TROUBLES_MAX: usize = 100;

    fn kept(&self) -> MutexGuard<'_, Kept> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns the file and line of a place.
    pub fn file_line(&self, place: Place) -> FileLine {
        let kept = self.kept();
        let files = kept.files.get(place.source).map_or(&[][..], Vec::as_slice);
        let file = files.iter().rev().find(|file| file.lines_before < place.line);
        let Some(file) = file else {
            return FileLine { file: place.to_string(), line: None };
        };
        FileLine { file: file.name.clone(), line: Some(place.line - file.lines_before) }
    }

    /// Returns the stored troubles, skipping the first `known`.
    pub fn troubles(&self, known: usize) -> Vec<Trouble> {
        self.kept().troubles.get(known..).unwrap_or_default().to_vec()
    }

    /// Returns the total number of troubles.
    pub fn trouble_count(&self) -> u64 {
        self.kept().trouble_count
    }

    /// Returns the readers' progress.
    pub fn progress(&self) -> Progress {
        self.kept().progress
    }

    /// Returns the files that have yielded no readable event.
    pub fn files_without_events(&self) -> Vec<String> {
        self.files(|file| !file.has_event)
    }

    /// Returns the files that list the newest event first and were read in reverse.
    pub fn reversed_files(&self) -> Vec<String> {
        self.files(|file| file.is_reversed)
    }

    fn files(&self, is_wanted: fn(&&File) -> bool) -> Vec<String> {
        self.kept().files.iter().flatten().filter(is_wanted).map(|file| file.name.clone()).collect()
    }

    /// Returns the names in unreadable receipts or, if there are none, in unrelated records.
    pub fn survey(&self) -> Survey {
        let kept = self.kept();
        if kept.unreadable.fields().is_empty() { &kept.unrelated } else { &kept.unreadable }.clone()
    }

    /// Registers a log and returns its index.
    pub(super) fn begin_log(&self) -> usize {
        let mut kept = self.kept();
        kept.files.push(Vec::new());
        kept.files.len() - 1
    }

    /// Registers the next file of a log.
    pub(super) fn begin_file(&self, log: usize, lines_before: u64, file: String) {
        self.kept().files[log].push(File {
            name: file,
            lines_before,
            has_event: false,
            is_reversed: false,
        });
    }

    pub(super) fn trouble(&self, at: FileLine, problem: Problem) {
        let mut kept = self.kept();
        kept.trouble_count += 1;
        if kept.troubles.len() < Self::TROUBLES_MAX {
            kept.troubles.push(Trouble { at, problem });
        }
    }

    pub(super) fn read_on(&self, bytes: u64) {
        self.kept().progress.bytes += bytes;
    }

    pub(super) fn mark_event(&self, log: usize) {
        self.kept().files[log].last_mut().expect("a file is open").has_event = true;
    }

    pub(super) fn mark_reversed(&self, log: usize) {
        self.kept().files[log].last_mut().expect("a file is open").is_reversed = true;
    }

    pub(super) fn unreadable(&self, record: &Record<'_>) {
        self.kept().unreadable.add(record);
    }

    pub(super) fn unrelated(&self, record: Option<&Record<'_>>) {
        let mut kept = self.kept();
        kept.progress.others += 1;
        if let Some(record) = record {
            kept.unrelated.add(record);
        }
    }
}
