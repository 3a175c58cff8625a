//! Source files and package records, as a sandbox sees them.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::{self, File};
use std::io::Read as _;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

use crate::sandbox::View;

const FILE_BYTES_MAX: u64 = 8 << 20;

/// Longer lines are generated, and would fill a report.
const LINE_CHARS_MAX: usize = 300;

/// Opens a regular file. Opening anything else could block.
pub(super) fn open(view: &View, path: &Path) -> Option<File> {
    let entry = view.entry(&view.canonicalize(path).ok()?).ok()?;
    fs::symlink_metadata(&entry).ok().filter(fs::Metadata::is_file)?;
    File::open(&entry).ok()
}

pub(super) fn is_newer(view: &View, path: &Path, than_s: i64) -> bool {
    open(view, path).and_then(|file| file.metadata().ok()).is_some_and(|it| it.mtime() > than_s)
}

fn read(view: &View, path: &Path) -> Option<String> {
    let file = open(view, path)?;
    file.metadata().ok().filter(|metadata| metadata.len() <= FILE_BYTES_MAX)?;
    let mut bytes = Vec::new();
    (&file).read_to_end(&mut bytes).ok()?;
    Some(String::from_utf8_lossy(&bytes).into_owned())
}

/// The trimmed text of a line, counted from 1.
pub(super) fn line_text(view: &View, path: &Path, line: u32) -> Option<String> {
    let source = read(view, path)?;
    let text = source.lines().nth(line.checked_sub(1)? as usize)?.trim();
    let is_fit = !text.is_empty() && text.chars().count() <= LINE_CHARS_MAX;
    is_fit.then(|| text.replace(char::is_control, " "))
}

/// The files that `pip` has installed in each directory that was examined.
#[derive(Default)]
pub(super) struct Packages(BTreeMap<PathBuf, BTreeSet<PathBuf>>);

impl Packages {
    pub(super) fn contain(&mut self, view: &View, file: &Path) -> bool {
        file.ancestors().skip(1).any(|directory| {
            let installed = self.0.entry(directory.into());
            installed.or_insert_with(|| installed_in(view, directory)).contains(file)
        })
    }
}

fn installed_in(view: &View, directory: &Path) -> BTreeSet<PathBuf> {
    let list = || fs::read_dir(view.entry(&view.canonicalize(directory).ok()?).ok()?).ok();
    let names = list().into_iter().flatten().flatten().map(|entry| entry.file_name());
    let mut files = BTreeSet::new();
    for name in names.filter(|name| name.to_string_lossy().ends_with(".dist-info")) {
        let record = read(view, &directory.join(name).join("RECORD")).unwrap_or_default();
        let paths = record.lines().filter_map(|row| row.split(',').next());
        files.extend(paths.map(|path| directory.join(path)));
    }
    files
}
