//! The report of a sweep in progress, which can be published at any moment.

use std::path::{Path, PathBuf};
use std::thread;

use holdover_harness::search::Shard;
use holdover_harness::sweep::shard::{Identity, ShardFile, ShardState};
use holdover_harness::sweep::{Results, UnshrunkPlans};

use crate::interrupt::Pending;
use crate::progress::Watch;
use crate::reports::{self, Reports};
use crate::store::journal::Journal;
use crate::{Problem, Verdict, page, say};

pub(crate) struct Draft {
    pub(crate) results: Results,
    pub(crate) unshrunk: UnshrunkPlans,
    pub(crate) part: Option<(Identity, Shard)>,
    pub(crate) journal: Option<Journal>,
    plan_directory: PathBuf,
    reports: Reports,
}

impl Draft {
    /// Starts the report of a sweep that saves its plans in `folder`.
    pub(crate) fn start(
        system: &str,
        folder: &Path,
        reports: &Reports,
    ) -> Result<Pending<Self>, Problem> {
        let draft = Self {
            results: Results::unstarted(system),
            unshrunk: UnshrunkPlans::new(folder),
            part: None,
            journal: None,
            plan_directory: folder.into(),
            reports: reports.clone(),
        };
        Pending::new(draft, Self::publish)
    }

    /// Prints the failures that have not been reported yet, then writes all reports.
    pub(crate) fn publish(self) -> Result<Verdict, Problem> {
        let Self { mut results, unshrunk, part, journal, plan_directory, reports } = self;
        if thread::panicking() {
            results.note_panic();
        }
        #[cfg(all(
            target_os = "linux",
            target_env = "gnu",
            any(target_arch = "x86_64", target_arch = "aarch64")
        ))]
        for line in crate::cost::lines(reports.verbose) {
            crate::note(&line);
        }
        for class in unshrunk.into_remaining() {
            if !reports.json {
                let instructions = class.file.as_deref().map(reports::replay_instructions);
                let report =
                    || results.class_report(&class, &instructions.unwrap_or_default(), page());
                match reports::unless_panicking(report) {
                    Some(report) => say(&report),
                    None => results.note_panic(),
                }
            }
            results.classes.push(class);
        }
        let reviewed = reports::review_outcomes(&mut results, &plan_directory);
        let json = |results: &Results| match part.clone() {
            Some((identity, shard)) => {
                ShardFile::new(identity, shard, ShardState::Finished(results.clone().into()))
                    .to_json()
            }
            None => results.to_json(),
        };
        let verdict = reports.write(&mut results, &json);
        if let Some(journal) = journal {
            journal.close((!results.was_interrupted()).then(|| json(&results)))?;
        }
        reviewed.and(verdict)
    }
}

/// The work before a sweep exists, such as starting services and probing timeouts. It shows progress,
/// and writes the reports of an incomplete sweep if it is interrupted or panics.
#[non_exhaustive]
pub struct Preparation {
    // The indicator ends before the draft is published.
    watch: Watch,
    draft: Pending<Draft>,
}

impl Preparation {
    pub(crate) fn new(draft: Pending<Draft>) -> Self {
        Self { watch: Watch::telling(), draft }
    }

    /// Shows the current step.
    pub fn begin(&self, step: &str) {
        self.watch.tell(format!("preparing: {step}"));
    }

    /// Sets the system's name, once it is known.
    pub fn rename(&self, system: &str) {
        self.draft.update(|draft| draft.results = Results::unstarted(system));
    }

    /// Prints a message above the progress indicator.
    pub fn note(&self, line: &str) {
        self.watch.note(line);
    }
}
