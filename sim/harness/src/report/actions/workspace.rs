//! Finds a program's file in the checkout, because an annotation's path is relative to that.
//!
//! A program may have another working directory than its system file, or run from a container image. A file is
//! therefore recognised by its name and by the text of the line. A line that two files have is not annotated.

use std::fs;
use std::path::{Path, PathBuf};

use crate::sweep::records::SourceRecord;

/// Bounds the search of a large checkout.
const ENTRIES_MAX: usize = 200_000;

/// The directories that hold no source of the repository.
const GENERATED: [&str; 3] = ["node_modules", "site-packages", "target"];

pub(super) struct Workspace {
    root: PathBuf,
}

impl Workspace {
    /// `GITHUB_WORKSPACE`, or else the working directory.
    pub(super) fn current() -> Self {
        let root = std::env::var_os("GITHUB_WORKSPACE").map_or(".".into(), PathBuf::from);
        Self { root: root.canonicalize().unwrap_or(root) }
    }

    /// The path of an existing file from the root, if it lies there.
    pub(super) fn relative(&self, file: &Path) -> Option<PathBuf> {
        Some(file.canonicalize().ok()?.strip_prefix(&self.root).ok()?.into())
    }

    /// The path of a source file from the root.
    pub(super) fn find(&self, source: &SourceRecord) -> Option<PathBuf> {
        let usual = source.directory.join(&source.file);
        if let Some(file) = self.relative(&usual).filter(|_| has_line(&usual, source)) {
            return Some(file);
        }
        source.text.as_ref()?;
        let mut files = self.files_named_like(&source.file);
        files.retain(|file| has_line(file, source));
        let [file] = &files[..] else { return None };
        self.relative(file)
    }

    fn files_named_like(&self, file: &Path) -> Vec<PathBuf> {
        let mut found = Vec::new();
        let mut directories = vec![self.root.clone()];
        let mut count = 0;
        while let Some(directory) = directories.pop().filter(|_| count < ENTRIES_MAX) {
            for entry in fs::read_dir(directory).into_iter().flatten().flatten() {
                count += 1;
                let name = entry.file_name();
                let is_generated = name
                    .to_str()
                    .is_some_and(|name| name.starts_with('.') || GENERATED.contains(&name));
                // Symbolic links are not followed.
                match entry.file_type() {
                    Ok(kind) if kind.is_dir() && !is_generated => directories.push(entry.path()),
                    Ok(kind) if kind.is_file() && file.file_name() == Some(&name) => {
                        found.push(entry.path());
                    }
                    _ => {}
                }
            }
        }
        found
    }
}

fn has_line(file: &Path, source: &SourceRecord) -> bool {
    let Some(content) = file.is_file().then(|| fs::read(file).ok()).flatten() else { return false };
    let content = String::from_utf8_lossy(&content);
    let line = content.lines().nth((source.line as usize).saturating_sub(1));
    line.is_some_and(|line| {
        source.text.as_ref().is_none_or(|text| line.split_whitespace().eq(text.split_whitespace()))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_is_recognised_by_its_line() {
        let folder = tempfile::tempdir().unwrap();
        let workspace = Workspace { root: folder.path().canonicalize().unwrap() };
        let write = |directory: &str, line: &str| {
            fs::create_dir_all(workspace.root.join(directory)).unwrap();
            fs::write(
                workspace.root.join(directory).join("app.py"),
                format!("import pay\n\t{line}\n"),
            )
            .unwrap();
        };
        let find = |file: &str, directory: &str| {
            let directory = workspace.root.join(directory);
            workspace.find(&SourceRecord {
                file: file.into(),
                line: 2,
                text: Some("charge()".into()),
                directory,
            })
        };
        write("web", "charge()");
        write("tests", "check()");
        write("node_modules", "charge()");
        for (file, directory) in
            [("app.py", "web"), ("app.py", "tests"), ("/srv/in-an-image/app.py", "")]
        {
            assert_eq!(find(file, directory), Some("web/app.py".into()), "{file} in {directory}");
        }
        write("copy", "charge()");
        assert_eq!(find("app.py", "copy"), Some("copy/app.py".into()));
        assert_eq!(find("app.py", "tests"), None);
    }
}
