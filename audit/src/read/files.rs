//! File discovery, and grouping of rotated files into logs.
//!
//! The grouping orders lines that have no `number`.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::{fs, io};

use thiserror::Error;

/// The reason why logs could not be opened.
#[derive(Debug, Error)]
pub enum OpenError {
    /// Files that are missing or inaccessible, each with its error.
    #[error("{}", list_missing(.0))]
    Missing(Vec<(PathBuf, io::Error)>),
    /// No path was given, or only empty directories.
    #[error("no log files found")]
    Nothing,
}

fn list_missing(files: &[(PathBuf, io::Error)]) -> String {
    let each = files.iter().map(|(file, error)| format!("{}: {error}", file.display()));
    each.collect::<Vec<_>>().join("; ")
}

/// The age of a file within its log. The oldest sorts first.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
enum Age {
    /// The name has a date or a zero-padded number.
    Dated(String),
    /// The negated rotation count.
    Numbered(i64),
    /// The active file.
    Current,
}

/// Returns the files of each log, oldest first. A file that is named twice appears once.
pub(super) fn logs(named: &[&Path]) -> Result<Vec<Vec<PathBuf>>, OpenError> {
    let mut files = Vec::new();
    let mut missing = Vec::new();
    for path in named {
        missing.extend(find(path, &mut files).err());
    }
    if !missing.is_empty() {
        return Err(OpenError::Missing(missing));
    }
    let mut known = BTreeSet::new();
    files.retain(|file| known.insert(fs::canonicalize(file).unwrap_or_else(|_| file.clone())));
    Ok(grouped(&files))
}

/// Adds a file, or all files under a directory.
fn find(path: &Path, files: &mut Vec<PathBuf>) -> Result<(), (PathBuf, io::Error)> {
    let of_path = |error| (path.to_owned(), error);
    let metadata = fs::metadata(path).map_err(of_path)?;
    if metadata.is_dir() {
        return entries(path).map_err(of_path)?.iter().try_for_each(|entry| find(entry, files));
    }
    if metadata.is_file() {
        // Opening and closing a pipe would disconnect its writer.
        fs::File::open(path).map_err(of_path)?;
    }
    files.push(path.to_owned());
    Ok(())
}

/// Lists a directory by name, without hidden files, and without pipes and sockets, which may never
/// end.
fn entries(directory: &Path) -> io::Result<Vec<PathBuf>> {
    let mut entries = Vec::new();
    for entry in fs::read_dir(directory)? {
        let entry = entry?;
        let path = entry.path();
        let is_hidden = entry.file_name().to_string_lossy().starts_with('.');
        let is_log = fs::metadata(&path).map_or(true, |target| {
            // A link to a directory may form a cycle.
            target.is_file() || target.is_dir() && entry.file_type().is_ok_and(|kind| kind.is_dir())
        });
        if is_log && !is_hidden {
            entries.push(path);
        }
    }
    entries.sort();
    Ok(entries)
}

pub(super) fn grouped(files: &[PathBuf]) -> Vec<Vec<PathBuf>> {
    let mut logs: BTreeMap<PathBuf, Vec<(Age, PathBuf)>> = BTreeMap::new();
    let mut order = Vec::new();
    for file in files {
        let (name, age) = rotated(&file.file_name().unwrap_or_default().to_string_lossy());
        let log = file.with_file_name(&name);
        // `worker.1` is rotated if there is `worker`, or else may be the first of several workers.
        let is_alone =
            matches!(age, Age::Numbered(_)) && !name.contains('.') && !files.contains(&log);
        let log = if is_alone { file.clone() } else { log };
        if !logs.contains_key(&log) {
            order.push(log.clone());
        }
        logs.entry(log).or_default().push((age, file.clone()));
    }
    let in_order = |log| {
        let mut files = logs.remove(&log).expect("each log is listed once");
        files.sort();
        files.into_iter().map(|(_, file)| file).collect()
    };
    order.into_iter().map(in_order).collect()
}

/// The name of the log to which a file belongs, and when it was written: `routes.jsonl.2.gz` is older than
/// `routes.jsonl.1` and `routes.jsonl`, and `routes.2026-12-17.jsonl` than `routes.2026-12-18.jsonl`.
fn rotated(name: &str) -> (String, Age) {
    let plain =
        [".gz", ".zst", ".zstd"].iter().find_map(|end| name.strip_suffix(end)).unwrap_or(name);
    if let Some((log, number)) = plain.rsplit_once('.')
        && number.len() < 6
        && let Ok(number) = number.parse::<u32>()
    {
        return (log.to_owned(), Age::Numbered(-i64::from(number)));
    }
    if let Some((begin, end)) = date(plain) {
        let log = format!("{}{}", &plain[..begin], &plain[end..]);
        return (log, Age::Dated(plain[begin + 1..end].to_owned()));
    }
    (plain.to_owned(), Age::Current)
}

/// Finds the date and time in a name, including the separator before them.
fn date(name: &str) -> Option<(usize, usize)> {
    let is_sign = |letter: char| matches!(letter, '-' | '.' | '_');
    let begins = name.match_indices(is_sign).map(|(begin, _)| begin);
    begins.into_iter().find_map(|begin| {
        let rest = &name[begin + 1..];
        let is_time =
            |letter: char| letter.is_ascii_digit() || matches!(letter, '-' | '_' | ':' | 'T' | 'Z');
        // In `2026-12-18T10-00-00.000.jsonl`, the fraction is part of the time.
        let mut length = rest.find(|letter| !is_time(letter)).unwrap_or(rest.len());
        let fraction = rest[length..].strip_prefix('.').unwrap_or_default();
        let digits =
            fraction.find(|letter: char| !letter.is_ascii_digit()).unwrap_or(fraction.len());
        if digits > 0 {
            length += 1 + digits;
        }
        let digits = rest[..length].chars().filter(char::is_ascii_digit).count();
        // A rotated receipt file is named after its last number, padded to 20 digits.
        let is_date = digits >= 8 && rest.starts_with("20") || digits == 20;
        is_date.then_some((begin, begin + 1 + length))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[track_caller]
    fn are_grouped(files: &[&str], logs: &[&[&str]]) {
        let files: Vec<_> = files.iter().map(PathBuf::from).collect();
        let found = grouped(&files);
        let logs: Vec<Vec<_>> =
            logs.iter().map(|files| files.iter().map(PathBuf::from).collect()).collect();
        assert_eq!(found, logs);
    }

    #[test]
    fn rotated_files_sort_oldest_first() {
        are_grouped(
            &["a/r.jsonl", "a/r.jsonl.1", "a/r.jsonl.10.gz", "a/r.jsonl.2.gz", "b/r.jsonl"],
            &[&["a/r.jsonl.10.gz", "a/r.jsonl.2.gz", "a/r.jsonl.1", "a/r.jsonl"], &["b/r.jsonl"]],
        );
        are_grouped(&["r.jsonl", "r.jsonl-20261218.zst"], &[&["r.jsonl-20261218.zst", "r.jsonl"]]);
        are_grouped(
            &["r.2026-12-18-10.jsonl", "r.2026-12-18-09.jsonl", "r.jsonl"],
            &[&["r.2026-12-18-09.jsonl", "r.2026-12-18-10.jsonl", "r.jsonl"]],
        );
        are_grouped(
            &["r-2026-12-18T10-00-00.000.jsonl", "r.jsonl"],
            &[&["r-2026-12-18T10-00-00.000.jsonl", "r.jsonl"]],
        );
    }

    #[test]
    fn receipt_files_sort_by_number() {
        let [old, new] = [7, 12].map(|last| format!("r.{last:020}.jsonl"));
        are_grouped(&[&new, "r.jsonl", &old], &[&[&old, &new, "r.jsonl"]]);
    }

    #[test]
    fn numbered_workers_have_separate_logs() {
        are_grouped(
            &["worker-1.jsonl", "worker-2.jsonl"],
            &[&["worker-1.jsonl"], &["worker-2.jsonl"]],
        );
        are_grouped(&["worker.1", "worker.2"], &[&["worker.1"], &["worker.2"]]);
        are_grouped(&["worker.1", "worker"], &[&["worker.1", "worker"]]);
    }
}
