//! The outcomes that a sweep has left for review, and the file that lists them.

use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::fmt::Write as _;
use std::fs;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use holdover_history::outcome::{Change, Client, Difference, Kind, Outcome};
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};

use super::file::{AnswerFile, FORMAT, ReviewError, at, check_format, inline, keys_of, list, read};
use crate::plan::{atomic, directory};

const SUFFIX: &str = ".new.toml";

const HEADER: &str = "\
# The outcomes that the last sweep and later replays have left for `holdover review`. Do not commit this file.
";

/// An outcome that needs a decision, with an example of its runs.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct OpenOutcome {
    /// 0 if it is one of the whole sweep.
    pub(crate) runs: u64,
    /// The faults of the example, in words.
    pub(crate) faults: Vec<String>,
    /// What a check has seen in it, if that is in doubt.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) evidence: Vec<String>,
    /// The command that replays it.
    pub(crate) replay: Option<String>,
    pub(crate) client: Client,
    pub(crate) differences: BTreeSet<Difference>,
}

impl OpenOutcome {
    /// The outcome of one run.
    pub(crate) fn of(Outcome { client, differences }: Outcome) -> Self {
        Self {
            runs: 1,
            faults: Vec::new(),
            evidence: Vec::new(),
            replay: None,
            client,
            differences,
        }
    }

    /// The outcome alone.
    pub fn outcome(&self) -> Outcome {
        Outcome { client: self.client, differences: self.differences.clone() }
    }

    /// The same example, for a part of its outcome.
    #[must_use]
    pub fn reduced_to(self, part: Outcome) -> Self {
        Self { differences: part.differences, ..self }
    }

    /// A short name, which is the same in each sweep.
    pub fn id(&self) -> String {
        hex::encode(&Sha256::digest(keys_of(&self.outcome()))[..3])
    }

    /// The likeliest bugs come first: work that is done twice, and then work that is lost without a trace.
    pub(crate) fn rank(&self) -> impl Ord + use<> {
        let is_doubled = self.differences.iter().any(|one| {
            matches!(one.change, Change::Duplicate | Change::Higher | Change::Lower)
                || one.kind == Kind::Effect && one.change == Change::Extra
        });
        let is_silent_loss = self.differences.iter().all(|one| one.value.is_none())
            && self
                .differences
                .iter()
                .any(|one| matches!(one.change, Change::Missing | Change::Unset));
        let has_effect = self.differences.iter().any(|one| one.kind == Kind::Effect);
        let suspicion = (is_doubled && has_effect, is_doubled || is_silent_loss, has_effect);
        (Reverse(suspicion), self.runs == 0, self.client, self.differences.len(), self.outcome())
    }
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
struct Stored {
    outcomes_format: u32,
    system: String,
    #[serde(default)]
    open: Vec<OpenOutcome>,
}

/// The open outcomes of one sweep.
pub struct PendingFile {
    path: PathBuf,
    /// The name of its system.
    pub system: String,
    /// The likeliest bugs come first.
    pub open: Vec<OpenOutcome>,
}

impl PendingFile {
    /// Several tests may sweep systems of one name, so each `test` has a file of its own.
    pub(crate) fn new(
        answers: &AnswerFile,
        system: &str,
        test: Option<&str>,
        open: Vec<OpenOutcome>,
    ) -> Self {
        let stem = answers.path.file_stem().unwrap_or_default().to_string_lossy();
        let test =
            test.map_or_default(|test| format!("-{}", hex::encode(&Sha256::digest(test)[..4])));
        let path = answers.path.with_file_name(format!("{stem}{test}{SUFFIX}"));
        Self { path, system: system.into(), open }
    }

    /// Reads those below a directory of saved plans.
    ///
    /// # Errors
    ///
    /// Fails if one cannot be read.
    pub fn all_in(plan_directory: &Path) -> Result<Vec<Self>, ReviewError> {
        let folder = plan_directory.join(directory::OUTCOMES);
        let mut paths = directory::list(&folder).map_err(at(plan_directory))?;
        paths.retain(|path| {
            directory::is_toml_file(path) && path.to_string_lossy().ends_with(SUFFIX)
        });
        let mut all = Vec::new();
        for path in paths {
            if let Some(Stored { outcomes_format, system, open }) = read(&path)? {
                check_format(&path, outcomes_format)?;
                all.push(Self { path, system, open });
            }
        }
        Ok(all)
    }

    /// Keeps those that the file lists already, and then [saves](Self::save) it.
    pub(crate) fn save_with_earlier(mut self) -> Result<(), ReviewError> {
        if let Some(Stored { outcomes_format, open, .. }) = read(&self.path)? {
            check_format(&self.path, outcomes_format)?;
            self.open.retain(|new| open.iter().all(|earlier| earlier.outcome() != new.outcome()));
            self.open.extend(open);
            self.open.sort_by_key(OpenOutcome::rank);
        }
        self.save()
    }

    /// Writes the file, or removes it if nothing is open.
    ///
    /// # Errors
    ///
    /// Fails if that is not possible.
    pub fn save(&self) -> Result<(), ReviewError> {
        let Self { path, system, open } = self;
        if open.is_empty() {
            return match path.exists().then(|| fs::remove_file(path)) {
                Some(Err(error)) if error.kind() != ErrorKind::NotFound => Err(at(path)(error)),
                _ => Ok(()),
            };
        }
        let mut text = format!("{HEADER}outcomes-format = {FORMAT}\nsystem = {}\n", inline(system));
        for one in open {
            let _ =
                write!(text, "\n[[open]]\nruns = {}\n{}", one.runs, list("faults", &one.faults));
            if !one.evidence.is_empty() {
                text += &list("evidence", &one.evidence);
            }
            if let Some(command) = &one.replay {
                let _ = writeln!(text, "replay = {}", inline(command));
            }
            text += &keys_of(&one.outcome());
        }
        let folder = path.parent().unwrap_or(Path::new("."));
        fs::create_dir_all(folder).and_then(|()| atomic::write(path, &text)).map_err(at(path))
    }
}
