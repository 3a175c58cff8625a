//! The file of a system's answers. It is sorted, so that its changes merge.

use std::collections::BTreeSet;
use std::fmt::Write as _;
use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};

use holdover_events::text::file_stem;
use holdover_history::outcome::{Client, Difference, Outcome};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use toml::ser::ValueSerializer;

use super::answers::{Answers, Bookkeeping, Decision};
use crate::plan::{atomic, directory};

/// The variable that accepts each open outcome of a sweep, a run or a replay.
pub(crate) const ACCEPT: &str = "HOLDOVER_ACCEPT";

pub(super) const FORMAT: u32 = 1;

const HEADER: &str = "\
# The reviewed outcomes of this system. Commit this file.
# `holdover review` rewrites it without comments, so put yours in an answer's `reason`.
";

/// A file of outcomes that cannot be read or written.
#[derive(Debug, thiserror::Error)]
#[error("{}: {problem}", file.display())]
pub struct ReviewError {
    pub(super) file: PathBuf,
    pub(super) problem: String,
}

pub(super) fn at<E: ToString>(file: &Path) -> impl Fn(E) -> ReviewError {
    |error| ReviewError { file: file.into(), problem: error.to_string() }
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
struct Stored {
    outcomes_format: u32,
    #[serde(default)]
    bookkeeping: BTreeSet<Bookkeeping>,
    #[serde(default)]
    accepted: Vec<StoredAnswer>,
    #[serde(default)]
    bug: Vec<StoredAnswer>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct StoredAnswer {
    reason: Option<String>,
    client: Client,
    differences: BTreeSet<Difference>,
}

/// The place of one system's answers.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct AnswerFile {
    pub(super) path: PathBuf,
}

impl AnswerFile {
    /// `plan_directory` has the system's saved plans.
    pub fn of(plan_directory: &Path, system: &str) -> Self {
        let name = format!("{}.toml", file_stem(system));
        Self { path: plan_directory.join(directory::OUTCOMES).join(name) }
    }

    /// Its path.
    pub fn path(&self) -> &Path {
        &self.path
    }

    /// A missing file has no answer.
    ///
    /// # Errors
    ///
    /// Fails if the file cannot be read, or has a mistake.
    pub fn load(&self) -> Result<Answers, ReviewError> {
        let Some(stored) = read::<Stored>(&self.path)? else { return Ok(Answers::default()) };
        check_format(&self.path, stored.outcomes_format)?;
        let mut answers = Answers { bookkeeping: stored.bookkeeping, ..Answers::default() };
        // If a merge has left both answers to an outcome, it is a bug.
        for (decision, all) in [(Decision::Accept, stored.accepted), (Decision::Bug, stored.bug)] {
            for StoredAnswer { reason, client, differences } in all {
                answers.decisions.insert(Outcome { client, differences }, (decision, reason));
            }
        }
        Ok(answers)
    }

    /// Changes the answers, and returns them. Tests may do so at the same time.
    ///
    /// # Errors
    ///
    /// Fails if the file cannot be read or written.
    pub fn update(&self, change: impl FnOnce(&mut Answers)) -> Result<Answers, ReviewError> {
        let folder = self.path.parent().unwrap_or(Path::new("."));
        let locked = fs::create_dir_all(folder).and_then(|()| File::open(folder));
        let _lock = locked.and_then(|file| file.lock().map(|()| file)).map_err(at(folder))?;
        let mut answers = self.load()?;
        change(&mut answers);
        atomic::write(&self.path, &text_of(&answers)).map_err(at(&self.path))?;
        Ok(answers)
    }

    /// The answers, after accepting the open ones among some outcomes if the environment asks for that.
    pub(crate) fn settle<'a>(
        &self,
        outcomes: impl Iterator<Item = &'a Outcome>,
    ) -> Result<Answers, ReviewError> {
        let answers = self.load()?;
        let open: Vec<_> = outcomes.filter_map(|outcome| answers.open_part(outcome)).collect();
        if open.is_empty() || !accepts_all()? {
            return Ok(answers);
        }
        self.update(|answers| answers.accept_all(open))
    }
}

fn accepts_all() -> Result<bool, ReviewError> {
    match std::env::var_os(ACCEPT).unwrap_or_default().to_str() {
        Some("1" | "true") => Ok(true),
        Some("" | "0" | "false") => Ok(false),
        _ => Err(at(Path::new(ACCEPT))("expected 1 to accept each open outcome, or 0")),
    }
}

/// `None` if there is no such file.
pub(super) fn read<T: DeserializeOwned>(path: &Path) -> Result<Option<T>, ReviewError> {
    use io::ErrorKind::{NotADirectory, NotFound};
    let text = match fs::read_to_string(path) {
        Ok(text) => text,
        Err(error) if matches!(error.kind(), NotFound | NotADirectory) => return Ok(None),
        Err(error) => return Err(at(path)(error)),
    };
    toml::from_str(&text).map_err(|error| {
        let start = error.span().map_or(0, |span| span.start);
        let line = 1 + text.bytes().take(start).filter(|byte| *byte == b'\n').count();
        at(path)(format!("line {line}: {}", error.message()))
    })
}

pub(super) fn check_format(path: &Path, format: u32) -> Result<(), ReviewError> {
    if format == FORMAT {
        return Ok(());
    }
    Err(at(path)(format!("it has format {format}, and this version of holdover reads {FORMAT}")))
}

pub(super) fn inline(value: &impl Serialize) -> String {
    let mut text = String::new();
    value.serialize(ValueSerializer::new(&mut text)).expect("an outcome is plain data");
    text
}

/// A list with a line for each item.
pub(super) fn list<T: Serialize>(key: &str, items: impl IntoIterator<Item = T>) -> String {
    let lines = items.into_iter().map(|item| ["    ", &inline(&item), ",\n"].concat());
    format!("{key} = [\n{}]\n", lines.collect::<String>())
}

pub(super) fn keys_of(outcome: &Outcome) -> String {
    format!("client = {}\n{}", inline(&outcome.client), list("differences", &outcome.differences))
}

fn text_of(answers: &Answers) -> String {
    let mut text = format!("{HEADER}outcomes-format = {FORMAT}\n");
    if !answers.bookkeeping.is_empty() {
        text += &list("bookkeeping", &answers.bookkeeping);
    }
    for (wanted, table) in [(Decision::Accept, "accepted"), (Decision::Bug, "bug")] {
        for (outcome, (_, reason)) in
            answers.decisions.iter().filter(|(_, (own, _))| *own == wanted)
        {
            let reason =
                reason.as_ref().map_or_default(|text| format!("reason = {}\n", inline(text)));
            let _ = write!(text, "\n[[{table}]]\n{reason}{}", keys_of(outcome));
        }
    }
    text
}
