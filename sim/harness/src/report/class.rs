//! The parts of a failure's report that cost additional runs.

use std::path::Path;

use super::{Page, explanation, terminal};
use crate::sweep::{ClassRecord, Example, Sweep};

impl ClassRecord {
    /// Records an example that was saved in `file`, or has an empty path if it was not. JUnit needs
    /// its story and HTML its trace; a shard needs both.
    pub fn new(
        sweep: &Sweep,
        example: &Example,
        file: &Path,
        with_details: bool,
        with_trace: bool,
    ) -> Self {
        let trace = with_trace.then(|| explanation::trace(sweep, &example.shown));
        Self {
            file: (file != Path::new("")).then(|| file.to_string_lossy().into_owned().into()),
            story: with_details
                .then(|| terminal::failure_details(&sweep.system, &example.shown, Page::default())),
            is_explained: with_details,
            source: with_details
                .then(|| explanation::source(&sweep.system, &example.shown))
                .flatten(),
            trace: trace
                .map(|trace| trace.map(|trace| trace.to_json()).map_err(|error| error.to_string())),
            ..Self::of(&sweep.system, example)
        }
    }
}
