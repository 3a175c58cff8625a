//! Log files: compressed, rotated, mixed with other output, growing or damaged.
//!
//! Each [`Log`] is a source of events for an [`Audit`](crate::Audit). Input that cannot be read is
//! recorded in [`Notes`], by file and line.
//!
//! ```
//! use std::fs;
//!
//! use holdover_audit::read::{Logs, Problem};
//! use holdover_audit::{Audit, Step};
//! use holdover_model::design::Design;
//!
//! let directory = tempfile::tempdir()?;
//! let line = |epoch| {
//!     format!(r#"{{"event":"takeover-complete","resource":"routes","worker":"B","epoch":{epoch}}}"#)
//! };
//! fs::write(directory.path().join("worker.jsonl.1"), line(41) + "\nsomething else\n")?;
//! fs::write(directory.path().join("worker.jsonl"), line(42) + "\n{\"event\":\"takeo")?;
//!
//! let Logs { logs, notes, .. } = Logs::open(&[directory.path().into()], false)?;
//! let mut audit = Audit::new(&Design::default(), logs);
//! while !matches!(audit.step(), Step::Done) {}
//! assert_eq!(audit.finish().counts.lines, 2);
//! assert_eq!(notes.progress().others, 1);
//! let trouble = &notes.troubles(0)[0];
//! assert!(trouble.at.to_string().ends_with("worker.jsonl:2"));
//! assert_eq!(trouble.problem, Problem::Cut);
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```

mod copies;
mod files;
mod follow;
mod lines;
mod log;
mod notes;
mod queue;
mod standard_input;
mod unpack;
mod utf16;

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::{fs, io};

use holdover_logs::Mapping;
pub use holdover_logs::Problem;

pub use files::OpenError;
pub use log::Log;
pub use notes::{FileLine, Notes, Progress, Trouble};
use standard_input::StandardInput;

/// Logs that were opened together.
pub struct Logs {
    /// The logs.
    pub logs: Vec<Log>,
    /// The readers' progress and problems.
    pub notes: Notes,
    /// The total size of the files on disk.
    pub bytes: u64,
    /// Each file that is skipped as a copy, with its original.
    pub copies: Vec<(PathBuf, PathBuf)>,
}

impl Logs {
    /// Opens files, directories (recursively), and standard input for `-`. With `follows`, the
    /// newest file of each log is read as it grows.
    ///
    /// # Errors
    ///
    /// Fails if a file cannot be opened, or if there are no files.
    pub fn open(named: &[PathBuf], follows: bool) -> Result<Self, OpenError> {
        Self::open_mapped(named, follows, Mapping::default())
    }

    /// Like [`open`](Self::open), for logs with their own field and event names.
    ///
    /// # Errors
    ///
    /// Fails if a file cannot be opened, or if there are no files.
    pub fn open_mapped(
        named: &[PathBuf],
        follows: bool,
        mapping: Mapping,
    ) -> Result<Self, OpenError> {
        let mapping = Arc::new(mapping);
        let is_input = |path: &&Path| *path == Path::new("-");
        let (input, files): (Vec<&Path>, Vec<&Path>) =
            named.iter().map(PathBuf::as_path).partition(is_input);
        let mut files = files::logs(&files)?;
        let copies = if follows { Vec::new() } else { copies::without_copies(&mut files) };
        let length = |file| fs::metadata(file).map_or(0, |metadata| metadata.len());
        let bytes = files.iter().flatten().map(length).sum();
        let notes = Notes::default();
        let mut logs: Vec<_> =
            files.into_iter().map(|log| Log::new(log, follows, &mapping, &notes)).collect();
        if !input.is_empty() {
            let mut log = Log::new(Vec::new(), follows, &mapping, &notes);
            log.begin(
                "standard input".into(),
                Box::new(io::BufReader::new(StandardInput::open())),
                None,
            );
            logs.push(log);
        }
        if logs.is_empty() {
            return Err(OpenError::Nothing);
        }
        Ok(Self { logs, notes, bytes, copies })
    }
}
