//! The checklists for worker takeover and operation identity, as acceptance tables.

use std::collections::BTreeMap;
use std::str::FromStr;

use serde::Serialize;
use serde_json::Value;
use sha2::{Digest as _, Sha256};

use super::{Acceptance, Evidence, Example, Judged, Origin, Status, Table};
use crate::checklist::runs::{Runs, Trial};
use crate::checklist::verdict::{RowResult, RowText};
use crate::checklist::{identity, takeover};
use crate::plan::{PlanError, as_data};
use crate::row::{Judge, Row, Verdict};
use crate::rule::witness::Gap;
use crate::sweep::{IntoSweep, Sweep, save};
use crate::world::Sight;

/// A fixed table of tests, which needs no rows or rules of your own.
///
/// ```no_run
/// use holdover::accept::Checklist;
///
/// # let system = holdover::system("routing", |_| ());
/// Checklist::Takeover.of(system).assert_accepted();
/// ```
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Checklist {
    /// Six rows: a worker that has lost its job can no longer change the resource.
    Takeover,
    /// Four rows: each intent has one operation id, and each id has one intent.
    Identity,
}

impl Checklist {
    /// The name in commands and reports.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Takeover => "takeover",
            Self::Identity => "identity",
        }
    }

    /// Applies the checklist to a system's simplest workload.
    pub fn of<Marker>(self, sweep: impl IntoSweep<Marker>) -> Reviewer {
        let sweep = sweep.into_sweep();
        Reviewer { checklist: self, workloads: vec![sweep.system.simplest()], sweep }
    }

    fn rows(self) -> &'static [RowText] {
        match self {
            Self::Takeover => &takeover::ROWS,
            Self::Identity => &identity::ROWS,
        }
    }
}

impl FromStr for Checklist {
    type Err = String;

    fn from_str(name: &str) -> Result<Self, String> {
        let mut all = [Self::Takeover, Self::Identity].into_iter();
        all.find(|one| one.as_str() == name).ok_or_else(|| "expected takeover or identity".into())
    }
}

/// A checklist and the system that it tests.
#[derive(Clone, Debug)]
#[must_use]
pub struct Reviewer {
    checklist: Checklist,
    pub(crate) sweep: Sweep,
    workloads: Vec<Value>,
}

/// The result of a checklist.
#[non_exhaustive]
pub struct Review {
    /// The checklist.
    pub checklist: Checklist,
    /// The result and the example run of each row.
    pub table: Table,
    /// What happened, for each row of the table.
    pub observations: Vec<Observation>,
    /// What the rows do not cover.
    pub notes: Vec<String>,
}

/// What happened in the example run of a row.
#[derive(Clone, Debug, Serialize)]
#[non_exhaustive]
pub struct Observation {
    /// The reason for the row's result or, if it was not exercised, what would exercise it.
    pub summary: String,
    /// The faults and the writes of the run, in order, each after its time.
    pub timeline: Vec<String>,
}

impl Review {
    /// Whether every row passed and no run failed.
    pub fn is_accepted(&self) -> bool {
        self.table.is_accepted()
    }
}

impl Reviewer {
    /// Also tests this workload, such as one with two equal requests at once.
    ///
    /// # Panics
    ///
    /// Panics if the workload cannot be serialised.
    pub fn workload<W: Serialize>(mut self, work: &W) -> Self {
        self.workloads.push(as_data(work).unwrap_or_else(|problem| panic!("{problem}")));
        self
    }

    /// Runs the checklist.
    ///
    /// # Errors
    ///
    /// Fails if a workload is invalid for the system.
    pub fn run(&self) -> Result<Review, PlanError> {
        self.run_with(|_| ())
    }

    /// Runs the checklist, and calls `progress` with the name of a row before each of its runs.
    ///
    /// # Errors
    ///
    /// Fails if a workload is invalid for the system.
    pub fn run_with(&self, progress: impl Fn(&str)) -> Result<Review, PlanError> {
        let Sweep { system, hang_after, stop, .. } = &self.sweep;
        let mut runs = Runs::new(system, *hang_after, stop.as_deref(), &progress);
        let mut results = match self.checklist {
            Checklist::Takeover => takeover::results(&mut runs, &self.workloads)?,
            Checklist::Identity => identity::results(&mut runs, &self.workloads)?,
        };
        report_defective_receipts(&mut runs, &mut results);
        let texts = self.checklist.rows().iter();
        let rows: Vec<_> =
            texts.zip(&results).map(|(text, result)| self.judged(text, result)).collect();
        Ok(Review {
            checklist: self.checklist,
            observations: results.iter().map(observation).collect(),
            table: self.table(rows, &runs),
            notes: runs.notes.into_iter().collect(),
        })
    }

    fn judged(&self, text: &RowText, result: &RowResult) -> Judged {
        let row = Row::judged(text.name, text.step, text.evidence, || Box::new(JudgedByHistory));
        let example = result.trial.as_ref().map(|trial| Example {
            origin: origin(trial),
            saved: save(
                &self.sweep.system,
                &trial.plan,
                trial.run.finding.as_ref(),
                trial.run.digest,
            ),
        });
        Judged {
            row: row.in_section(self.checklist.as_str()),
            status: result.status,
            runs: result.runs,
            example,
            wrong: (result.status == Status::Fail).then(|| result.masked_summary()),
        }
    }

    fn table(&self, rows: Vec<Judged>, runs: &Runs<'_>) -> Table {
        let mut digest = Sha256::new();
        let mut evidence = Evidence::default();
        let mut findings = Vec::new();
        for trial in &runs.trials {
            digest.update(trial.run.digest);
            evidence.add(Evidence::of(&trial.run, &origin(trial).to_string()));
            findings.extend(trial.run.finding.clone().map(|finding| (origin(trial), finding)));
        }
        Table {
            acceptance: Acceptance {
                sweep: self.sweep.clone(),
                rows: rows.iter().map(|judged| judged.row.clone()).collect(),
                seeds: 0,
                jobs: 1,
            },
            rows,
            runs: runs.trials.len() as u64,
            left_out: runs.left_out,
            findings,
            situations: BTreeMap::new(),
            evidence,
            digest: digest.finalize().into(),
        }
    }
}

fn origin(trial: &Trial) -> Origin {
    Origin::Planned(trial.index, trial.row.clone())
}

fn observation(result: &RowResult) -> Observation {
    Observation {
        summary: result.masked_summary(),
        timeline: result.trial.as_deref().map_or_default(Trial::timeline),
    }
}

/// Names the receipts that the runs lack. The rows read receipts too, so none passes while one is logged wrongly.
fn report_defective_receipts(runs: &mut Runs<'_>, results: &mut [RowResult]) {
    let interface = runs.interface();
    for (rule, gap) in runs.witnesses.blind_rules() {
        if !matches!(gap, Gap::NearMiss(_)) {
            runs.notes.insert(format!(
                "The rule {rule} was not checked, because {}.",
                gap.reason(interface)
            ));
        }
    }
    runs.notes.extend(runs.witnesses.near_misses().map(|near_miss| format!("{near_miss}.")));
    if runs.witnesses.near_misses().next().is_some() {
        for result in results.iter_mut().filter(|result| result.status == Status::Pass) {
            *result = RowResult::unexercised(
                "A receipt is logged wrongly, which could hide a failure. The notes name it.",
            );
        }
    }
}

/// A checklist compares whole runs, so the sights of one exercise none of its rows.
struct JudgedByHistory;

impl Judge for JudgedByHistory {
    fn sees(&mut self, _: &Sight<'_>) {}

    fn verdict(&self) -> Verdict {
        Verdict::NotExercised
    }
}
