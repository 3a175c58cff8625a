//! Acceptance tables: the evidence required before enabling automatic worker replacement.
//!
//! Each row is checked in planned runs and in a sweep of random seeds. It passes if at least one
//! run exercises it and every such run produces the evidence. An unexercised row never passes.
//!
//! Define rows in [`System::acceptance`](crate::system::System::acceptance). Systems that emit
//! built-in events can use the three tables in `holdover::row::handover`.
//!
//! ```
//! use holdover::accept::Acceptance;
//! use holdover::prelude::*;
//! use holdover::row::Row;
//!
//! # struct Shop;
//! impl System for Shop {
//!     // `name`, `work` and `build` are omitted here.
//! #     type Work = ();
//! #     fn name(&self) -> String { "shop".into() }
//! #     fn work(&self) -> impl Strategy<Value = ()> { Just(()) }
//! #     fn build(&self, world: &mut World, (): &()) {
//! #         world.client("buyer", || async {
//! #             emit(Asked);
//! #             emit(Paid);
//! #         });
//! #     }
//!     fn acceptance(&self) -> Vec<Row> {
//!         let asked = Situation::on::<Asked>("asked", "A price is asked.");
//!         let paid = Situation::on::<Paid>("paid", "It is paid.");
//!         vec![Row::new("payment", "A price is asked", "It is paid", asked, paid)]
//!     }
//! }
//! # #[derive(Debug, serde::Serialize)] struct Asked;
//! # #[derive(Debug, serde::Serialize)] struct Paid;
//!
//! let table = Acceptance::new(Sweep::new(Shop)).seeds(5).run()?;
//! assert!(table.is_accepted());
//! # Ok::<(), holdover::plan::PlanError>(())
//! ```

mod checklist;
mod evidence;

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::fmt;
use std::rc::Rc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};

use holdover_events::parallel;
use sha2::{Digest, Sha256};

pub use checklist::{Checklist, Observation, Review, Reviewer};
pub use evidence::{Collision, Evidence, Unresolved};

pub use crate::checklist::status::Status;
use crate::plan::{Plan, PlanError, SavedPlan};
use crate::random::Seed;
use crate::row::{Row, Verdict};
use crate::rule::Broken;
use crate::run::{Finding, Run, watchdog};
use crate::search::quiet;
use crate::situation::{Lookout, Situation};
use crate::sweep::divergence;
use crate::sweep::{IntoSweep, Sweep, save};
use crate::system::AnySystem;

/// The default number of random seeds, enough to also exercise most rows by chance.
pub const SEEDS: u64 = 500;

/// The configuration of an acceptance test.
#[derive(Clone, Debug)]
pub struct Acceptance {
    /// The sweep that generates the random plans.
    pub sweep: Sweep,
    /// The rows.
    pub rows: Vec<Row>,
    /// The number of random seeds, starting at 0.
    pub seeds: u64,
    /// The number of parallel runs.
    pub jobs: usize,
}

/// The source of a run.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Origin {
    /// A planned run: its index and the name of its row.
    Planned(usize, String),
    /// A random seed.
    Swept(Seed),
}

/// A row and its result.
pub struct Judged {
    /// The row.
    pub row: Row,
    /// The result.
    pub status: Status,
    /// The number of runs that exercised the row.
    pub runs: u64,
    /// The first failing run, or else a passing one.
    pub example: Option<Example>,
    /// The reason for a failure.
    pub wrong: Option<String>,
}

/// A run that can be replayed.
#[derive(Clone, Debug)]
pub struct Example {
    /// The source of the run.
    pub origin: Origin,
    /// Its plan, ready to be saved.
    pub saved: SavedPlan,
}

/// The result of an acceptance test.
pub struct Table {
    /// The configuration.
    pub acceptance: Acceptance,
    /// Every row, in order.
    pub rows: Vec<Judged>,
    /// The number of runs completed.
    pub runs: u64,
    /// The number of runs skipped because one hung or the sweep was [stopped](Sweep::stopped_by).
    pub left_out: usize,
    /// Every failing run and its finding.
    pub findings: Vec<(Origin, Finding)>,
    /// The number of runs that reached each situation.
    pub situations: BTreeMap<String, u64>,
    /// Rejected writes, collisions and unresolved operations.
    pub evidence: Evidence,
    /// SHA-256 over the runs' digests, the planned ones first.
    pub digest: [u8; 32],
}

/// The progress of an acceptance test.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Progress {
    /// The number of runs completed.
    pub runs: usize,
    /// The total number of runs.
    pub of: usize,
    /// The number of failing runs so far.
    pub findings: usize,
}

/// The shared counters behind [`Progress`].
#[derive(Default)]
struct Over {
    runs: AtomicUsize,
    findings: AtomicUsize,
}

/// The result of one run.
struct Outcome {
    verdicts: Vec<Verdict>,
    finding: Option<Finding>,
    digest: [u8; 32],
    reached: Vec<usize>,
    evidence: Evidence,
}

impl Acceptance {
    /// Creates an acceptance test for a sweep's system, with [`SEEDS`] seeds on all cores.
    pub fn new<Marker>(sweep: impl IntoSweep<Marker>) -> Self {
        let sweep = sweep.into_sweep();
        let rows = sweep.system.acceptance();
        Self { sweep, rows, seeds: SEEDS, jobs: parallel::cores() }
    }

    /// Sets the number of random seeds.
    #[must_use]
    pub fn seeds(self, seeds: u64) -> Self {
        Self { seeds, ..self }
    }

    /// Sets the number of parallel runs.
    #[must_use]
    pub fn jobs(self, jobs: usize) -> Self {
        Self { jobs: jobs.max(1), ..self }
    }

    /// Runs the test.
    ///
    /// # Errors
    ///
    /// Fails if a row's planned run is invalid for the system.
    pub fn run(&self) -> Result<Table, PlanError> {
        self.run_with(|_| ())
    }

    /// Runs the test and calls `progress` after each run, from several threads.
    ///
    /// # Errors
    ///
    /// Fails if a row's planned run is invalid for the system.
    ///
    /// # Panics
    ///
    /// Panics if a worker thread panics. A panic on a host is a finding instead.
    pub fn run_with(&self, progress: impl Fn(Progress) + Sync) -> Result<Table, PlanError> {
        let situations = self.sweep.situations.clone();
        let planned = self.planned();
        let origins = planned
            .iter()
            .enumerate()
            .map(|(place, (row, _))| Origin::Planned(place, row.clone()))
            .chain((0..self.seeds).map(|seed| Origin::Swept(Seed(seed))));
        let origins: Vec<_> = origins.collect();
        let over = Over::default();
        let has_hung = AtomicBool::new(false);
        let system = self.sweep.system.cached();
        let outcomes = parallel::map(self.jobs, &origins, |origin| {
            // Each hung run keeps a thread spinning, so the first one ends the table.
            if self.sweep.is_stopped() || has_hung.load(Ordering::Relaxed) {
                return Ok::<_, PlanError>(None);
            }
            let outcome =
                self.confirm(&system, origin, &self.plan(origin, &planned), &situations)?;
            has_hung
                .fetch_or(matches!(outcome.finding, Some(Finding::Hang { .. })), Ordering::Relaxed);
            over.runs.fetch_add(1, Ordering::Relaxed);
            over.findings.fetch_add(usize::from(outcome.finding.is_some()), Ordering::Relaxed);
            progress(Progress {
                runs: over.runs.load(Ordering::Relaxed),
                of: origins.len(),
                findings: over.findings.load(Ordering::Relaxed),
            });
            Ok(Some(outcome))
        });
        let outcomes = outcomes.into_iter().collect::<Result<Vec<_>, _>>()?;
        let of = origins.len();
        let judged = origins.into_iter().zip(outcomes);
        let judged = judged.filter_map(|(origin, outcome)| Some((origin, outcome?)));
        let outcomes: BTreeMap<_, _> = judged.collect();
        let left_out = of - outcomes.len();
        Ok(Table { left_out, ..self.table(&situations, &planned, outcomes) })
    }

    /// The planned runs, each with the name of its row.
    fn planned(&self) -> Vec<(String, Plan)> {
        let heal_at_us = self.sweep.profile.heal_at_us();
        let plan = |(work, faults): &(serde_json::Value, Vec<_>)| Plan {
            heal_at_us,
            faults: faults.clone(),
            ..quiet(work.clone())
        };
        let of_row = |row: &Row| {
            row.runs.iter().map(|run| (row.name.clone(), plan(run))).collect::<Vec<_>>()
        };
        self.rows.iter().flat_map(of_row).collect()
    }

    fn plan(&self, origin: &Origin, planned: &[(String, Plan)]) -> Plan {
        match origin {
            Origin::Planned(place, _) => planned[*place].1.clone(),
            Origin::Swept(seed) => self.sweep.plan(*seed),
        }
    }

    /// Like [`judge`](Self::judge). A failure must recur without boot images.
    fn confirm(
        &self,
        system: &AnySystem,
        origin: &Origin,
        plan: &Plan,
        situations: &[Situation],
    ) -> Result<Outcome, PlanError> {
        let first = self.judge(system, origin, plan, situations)?;
        let is_wrong =
            |verdict: &Verdict| !matches!(verdict, Verdict::Right | Verdict::NotExercised);
        let has_failed = first.finding.is_some() || first.verdicts.iter().any(is_wrong);
        let Some(advice) = has_failed.then(|| divergence::advice(system)).flatten() else {
            return Ok(first);
        };
        let second = self.judge(&system.uncached(), origin, plan, situations)?;
        if (first.digest, &first.finding) == (second.digest, &second.finding) {
            return Ok(second);
        }
        let found = first.finding.as_ref().map_or("a failing row", Finding::class);
        let explanation = format!("the run with {found} differs from its repetition. {advice}");
        let broken = Broken::new("repeatable", explanation);
        Ok(Outcome { finding: Some(Finding::Broken(broken)), ..second })
    }

    /// Runs a plan and evaluates every row.
    fn judge(
        &self,
        system: &AnySystem,
        origin: &Origin,
        plan: &Plan,
        situations: &[Situation],
    ) -> Result<Outcome, PlanError> {
        let (rows, situations) = (self.rows.clone(), situations.to_vec());
        let (run, seen) = watchdog::observe(system, plan, self.sweep.hang_after, move |world| {
            let judges = Rc::new(RefCell::new(rows.iter().map(Row::judge).collect::<Vec<_>>()));
            let lookout = Lookout::new(&situations);
            lookout.watch(world);
            let watchers = Rc::clone(&judges);
            world.watch(move |sight| {
                watchers.borrow_mut().iter_mut().for_each(|judge| judge.sees(sight));
            });
            move |_: &mut crate::world::World, _: &Run| {
                (judges.borrow().iter().map(|judge| judge.verdict()).collect(), lookout.reached())
            }
        })?;
        let (verdicts, reached) =
            seen.unwrap_or_else(|| (vec![Verdict::NotExercised; self.rows.len()], Vec::new()));
        let evidence = Evidence::of(&run, &origin.to_string());
        let Run { finding, digest, .. } = run;
        Ok(Outcome { verdicts, finding, digest, reached, evidence })
    }

    fn table(
        &self,
        situations: &[Situation],
        planned: &[(String, Plan)],
        outcomes: BTreeMap<Origin, Outcome>,
    ) -> Table {
        let rows = self
            .rows
            .iter()
            .enumerate()
            .map(|(place, row)| {
                let verdicts: Vec<_> = outcomes
                    .iter()
                    .map(|(origin, outcome)| (origin, outcome.verdict(place, row)))
                    .filter(|(_, verdict)| *verdict != Verdict::NotExercised)
                    .collect();
                let wrong = verdicts.iter().find(|(_, verdict)| *verdict != Verdict::Right);
                // Among passing runs, the one planned for this row is the easiest to read.
                let made_for =
                    |origin: &Origin| matches!(origin, Origin::Planned(_, of) if *of == row.name);
                let deciding = wrong
                    .or_else(|| verdicts.iter().find(|(origin, _)| made_for(origin)))
                    .or(verdicts.first());
                let example = deciding.map(|(origin, _)| {
                    let outcome = &outcomes[*origin];
                    let plan = self.plan(origin, planned);
                    let finding = outcome.finding.as_ref();
                    let saved = save(&self.sweep.system, &plan, finding, outcome.digest);
                    Example { origin: (*origin).clone(), saved }
                });
                Judged {
                    row: row.clone(),
                    status: match (wrong, verdicts.is_empty()) {
                        (Some(_), _) => Status::Fail,
                        (None, false) => Status::Pass,
                        (None, true) => Status::NotExercised,
                    },
                    runs: verdicts.len() as u64,
                    example,
                    wrong: wrong.map(|(_, verdict)| match verdict {
                        Verdict::Wrong(what) => what.clone(),
                        _ => "the required evidence is missing".into(),
                    }),
                }
            })
            .collect();
        let mut digest = Sha256::new();
        let mut counts = vec![0; situations.len()];
        let mut evidence = Evidence::default();
        let (runs, mut findings) = (outcomes.len() as u64, Vec::new());
        for (origin, outcome) in outcomes {
            digest.update(outcome.digest);
            outcome.reached.iter().for_each(|place| counts[*place] += 1);
            evidence.add(outcome.evidence);
            findings.extend(outcome.finding.map(|finding| (origin, finding)));
        }
        Table {
            acceptance: self.clone(),
            rows,
            runs,
            left_out: 0,
            findings,
            situations: situations.iter().map(|one| one.name().to_owned()).zip(counts).collect(),
            evidence,
            digest: digest.finalize().into(),
        }
    }
}

impl Outcome {
    /// A row's result in this run, taking its finding into account.
    fn verdict(&self, place: usize, row: &Row) -> Verdict {
        let broken = self.finding.as_ref().map(Finding::class);
        let is_against = broken.is_some_and(|rule| row.breaks.iter().any(|one| one == rule));
        match &self.verdicts[place] {
            Verdict::Right | Verdict::Open if is_against => {
                Verdict::Wrong(self.finding.as_ref().map_or_default(Finding::explanation))
            }
            // An unrelated failure ended the run before the evidence could appear.
            Verdict::Open if self.finding.is_some() => Verdict::NotExercised,
            verdict => verdict.clone(),
        }
    }
}

impl Table {
    /// Whether every row passed and no run failed.
    pub fn is_accepted(&self) -> bool {
        let passes = |judged: &Judged| judged.status == Status::Pass;
        let is_whole = self.left_out == 0 && !self.rows.is_empty();
        is_whole && self.rows.iter().all(passes) && self.findings.is_empty()
    }

    /// Looks up a row by name.
    pub fn row(&self, name: &str) -> Option<&Judged> {
        self.rows.iter().find(|judged| judged.row.name == name)
    }
}

impl fmt::Display for Origin {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Planned(place, row) => write!(f, "planned run {place}, for {row}"),
            Self::Swept(seed) => write!(f, "seed {seed}"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::situation::Situation;

    fn acceptance() -> Acceptance {
        let shop = crate::system("shop", |world| {
            world.client("buyer", || async {
                holdover_engine::emit("order");
                holdover_engine::emit(300_u32);
            });
        });
        let orders = Situation::on::<&str>("orders", "A buyer orders.");
        let pays = Situation::on::<u32>("pays", "A buyer pays.");
        let rows = vec![Row::new("payment", "A buyer orders", "The order is paid", orders, pays)];
        Acceptance { rows, ..Acceptance::new(shop.sweep()).seeds(5) }
    }

    #[test]
    fn an_example_replays() {
        let table = acceptance().run().unwrap();
        let saved = table.rows[0].example.clone().unwrap().saved;
        assert!(
            crate::sweep::replay(&table.acceptance.sweep.system, saved).unwrap().has_same_digest()
        );
    }

    #[test]
    fn the_result_does_not_depend_on_jobs() {
        let digest = |jobs| acceptance().jobs(jobs).run().unwrap().digest;
        assert_eq!(digest(1), digest(3));
    }

    #[test]
    fn progress_counts_every_run() {
        let most = AtomicUsize::new(0);
        acceptance()
            .run_with(|progress| _ = most.fetch_max(progress.runs, Ordering::Relaxed))
            .unwrap();
        assert_eq!(most.into_inner(), 5);
    }

    #[test]
    fn an_unexercised_row_is_not_accepted() {
        assert!(acceptance().run().unwrap().is_accepted());
        assert!(!acceptance().seeds(0).run().unwrap().is_accepted());
    }
}
