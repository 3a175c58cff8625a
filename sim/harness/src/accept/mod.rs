//! The acceptance table: what has to be shown before a handover is switched on, and what was.
//!
//! Each row says what happens and which evidence is required. It is judged in every run: in those
//! that are planned to come to it, and in a sweep of seeds. A row passes if at least one run came
//! to it and every run that did has the evidence. One that no run came to is *not exercised*, and
//! evidence that did not come is missing: neither is ever a pass.
//!
//! The rows are a system's own: [`System::acceptance`](crate::system::System::acceptance). For whoever
//! emits the events of the vocabulary, three tables are built in: `holdover::row::handover`.
//!
//! ```
//! use holdover::accept::Acceptance;
//! use holdover::prelude::*;
//! use holdover::row::Row;
//!
//! # struct Shop;
//! impl System for Shop {
//!     // Its name, its work and its hosts are as always.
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

mod evidence;

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::fmt;
use std::rc::Rc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};

use holdover_events::parallel;
use serde::Serialize;
use sha2::{Digest, Sha256};

pub use evidence::{Collision, Evidence, Unresolved};

use crate::plan::{Plan, PlanError, SavedPlan};
use crate::random::Seed;
use crate::row::{Row, Verdict};
use crate::run::{Finding, Run, watchdog};
use crate::search::quiet;
use crate::situation::{Lookout, Situation};
use crate::sweep::{IntoSweep, Sweep, save};

/// How many seeds are swept beside the planned runs, if nothing else is asked for: enough for
/// most rows to be met by chance as well.
///
/// ```
/// # use holdover::accept::{Acceptance, SEEDS};
/// # let shop = holdover::system("shop", |world| world.client("buyer", || async {}));
/// let nightly = Acceptance::new(shop.sweep()).seeds(10 * SEEDS);
/// assert_eq!(nightly.seeds, 5_000);
/// ```
pub const SEEDS: u64 = 500;

/// An acceptance that is to be done.
///
/// ```
/// use holdover::accept::{Acceptance, Status};
/// use holdover::row::Row;
/// use holdover::situation;
/// use holdover::sweep::Sweep;
/// use holdover::world::Sight;
///
/// # let shop = holdover::system("shop", |world| {
/// #     world.client("buyer", || async { holdover::point("at-the-till").await; });
/// # });
/// let comes = situation!("comes", "A buyer comes.", Sight::Point { name: "at-the-till", .. });
/// let pays = situation!("pays", "A buyer pays.", Sight::Point { name: "paid", .. });
/// let row = Row::new("payment", "A buyer comes to the till", "It is paid", comes, pays);
///
/// let acceptance = Acceptance { rows: vec![row], ..Acceptance::new(Sweep::new(shop)).seeds(5) };
/// let table = acceptance.run()?;
/// assert_eq!(table.rows[0].status, Status::Fail, "nobody has paid");
/// # Ok::<(), holdover::plan::PlanError>(())
/// ```
#[derive(Clone)]
pub struct Acceptance {
    /// What draws the plans of the seeds.
    pub sweep: Sweep,
    /// The rows.
    pub rows: Vec<Row>,
    /// How many seeds are swept, from 0 on.
    pub seeds: u64,
    /// How many runs happen at once.
    pub jobs: usize,
}

/// Which run it was.
///
/// ```
/// # use holdover::{accept::*, prelude::*, row::Row};
/// # let shop = system("shop", |world| world.client("buyer", || async { emit('?'); emit("paid") }));
/// # let asked = Situation::on::<char>("asked", "A price is asked.");
/// # let paid = Situation::on::<&str>("paid", "It is paid.");
/// # let row = Row::new("payment", "A price is asked", "It is paid", asked, paid);
/// # let acceptance = Acceptance { rows: vec![row], ..Acceptance::new(shop.sweep()) }.seeds(5);
/// let table = acceptance.run()?;
/// let example = table.rows[0].example.as_ref().unwrap();
/// assert_eq!(example.origin, Origin::Swept(Seed(0)));
/// assert_eq!(example.origin.to_string(), "seed 0");
/// # Ok::<(), holdover::plan::PlanError>(())
/// ```
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Origin {
    /// The n-th of those that are planned, and the row for which it is.
    Planned(usize, String),
    /// One of the sweep.
    Swept(Seed),
}

/// What became of a row.
///
/// ```
/// # use holdover::{accept::*, prelude::*, row::Row};
/// # let shop = system("shop", |world| world.client("buyer", || async { emit('?'); emit("paid") }));
/// # let asked = Situation::on::<char>("asked", "A price is asked.");
/// # let paid = Situation::on::<&str>("paid", "It is paid.");
/// # let row = Row::new("payment", "A price is asked", "It is paid", asked, paid);
/// # let acceptance = Acceptance { rows: vec![row], ..Acceptance::new(shop.sweep()) }.seeds(5);
/// assert_eq!(acceptance.run()?.rows[0].status, Status::Pass);
/// let unseen = acceptance.seeds(0).run()?;
/// assert_eq!(unseen.rows[0].status, Status::NotExercised, "no run is no pass");
/// # Ok::<(), holdover::plan::PlanError>(())
/// ```
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Status {
    /// Every run that came to it has the evidence.
    Pass,
    /// At least one run that came to it has not.
    Fail,
    /// No run came to it.
    NotExercised,
}

impl Status {
    /// The name in tables and reports.
    ///
    /// ```
    /// # use holdover::accept::Status;
    /// assert_eq!(Status::NotExercised.as_str(), "not-exercised");
    /// ```
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Pass => "pass",
            Self::Fail => "fail",
            Self::NotExercised => "not-exercised",
        }
    }
}

/// A row with what was found about it.
///
/// ```
/// # use holdover::{accept::*, prelude::*, row::Row};
/// # let shop = system("shop", |world| world.client("buyer", || async { emit('?'); emit("paid") }));
/// # let asked = Situation::on::<char>("asked", "A price is asked.");
/// # let paid = Situation::on::<&str>("paid", "It is paid.");
/// # let row = Row::new("payment", "A price is asked", "It is paid", asked, paid);
/// # let acceptance = Acceptance { rows: vec![row], ..Acceptance::new(shop.sweep()) }.seeds(5);
/// let table = acceptance.run()?;
/// let payment = &table.rows[0];
/// assert_eq!((payment.status, payment.runs), (Status::Pass, 5));
/// assert_eq!(payment.wrong, None);
/// # Ok::<(), holdover::plan::PlanError>(())
/// ```
pub struct Judged {
    /// The row.
    pub row: Row,
    /// What became of it.
    pub status: Status,
    /// How many runs came to it.
    pub runs: u64,
    /// The first run that decides: one that failed, or else one that passed.
    pub example: Option<Example>,
    /// What was wrong in it.
    pub wrong: Option<String>,
}

/// A run that can be replayed.
///
/// ```
/// # use holdover::{accept::*, prelude::*, row::Row};
/// # let shop = system("shop", |world| world.client("buyer", || async { emit('?'); emit("paid") }));
/// # let asked = Situation::on::<char>("asked", "A price is asked.");
/// # let paid = Situation::on::<&str>("paid", "It is paid.");
/// # let row = Row::new("payment", "A price is asked", "It is paid", asked, paid);
/// # let acceptance = Acceptance { rows: vec![row], ..Acceptance::new(shop.sweep()) }.seeds(5);
/// let table = acceptance.run()?;
/// let example = table.rows[0].example.clone().unwrap();
/// let shown = holdover::sweep::replay(&acceptance.sweep.system, example.saved)?;
/// assert!(shown.has_same_digest());
/// # Ok::<(), holdover::plan::PlanError>(())
/// ```
#[derive(Clone, Debug)]
pub struct Example {
    /// Which run it was.
    pub origin: Origin,
    /// Its plan, ready to be saved.
    pub saved: SavedPlan,
}

/// The table.
///
/// ```
/// # use holdover::{accept::*, prelude::*, row::Row};
/// # let shop = system("shop", |world| world.client("buyer", || async { emit('?'); emit("paid") }));
/// # let asked = Situation::on::<char>("asked", "A price is asked.");
/// # let paid = Situation::on::<&str>("paid", "It is paid.");
/// # let row = Row::new("payment", "A price is asked", "It is paid", asked, paid);
/// # let acceptance = Acceptance { rows: vec![row], ..Acceptance::new(shop.sweep()) }.seeds(5);
/// let table = acceptance.run()?;
/// assert_eq!((table.runs, table.findings.len()), (5, 0));
/// for judged in &table.rows {
///     assert_eq!(judged.status, Status::Pass, "{}: {:?}", judged.row.name, judged.wrong);
/// }
/// # Ok::<(), holdover::plan::PlanError>(())
/// ```
pub struct Table {
    /// What was asked for.
    pub acceptance: Acceptance,
    /// Every row, in order.
    pub rows: Vec<Judged>,
    /// How many runs there were.
    pub runs: u64,
    /// How many were left out, because the sweep was [stopped](Sweep::stopped_by).
    pub left_out: usize,
    /// Every run in which something was found, and what.
    pub findings: Vec<(Origin, Finding)>,
    /// In how many runs each situation was reached.
    pub situations: BTreeMap<String, u64>,
    /// What the runs leave behind for a review.
    pub evidence: Evidence,
    /// SHA-256 over the runs' digests, the planned ones first.
    pub digest: [u8; 32],
}

/// How far an acceptance is.
///
/// ```
/// # let shop = holdover::system("shop", |world| world.client("buyer", || async {}));
/// let acceptance = holdover::accept::Acceptance::new(shop.sweep()).seeds(3);
/// acceptance.run_with(|progress| assert_eq!((progress.of, progress.findings), (3, 0)))?;
/// # Ok::<(), holdover::plan::PlanError>(())
/// ```
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Progress {
    /// How many runs are over.
    pub runs: usize,
    /// How many there will be.
    pub of: usize,
    /// In how many of those that are over something was found.
    pub findings: usize,
}

/// The same as it is counted.
#[derive(Default)]
struct Over {
    runs: AtomicUsize,
    findings: AtomicUsize,
}

/// What is kept of one run.
struct Outcome {
    verdicts: Vec<Verdict>,
    finding: Option<Finding>,
    digest: [u8; 32],
    reached: Vec<usize>,
    evidence: Evidence,
}

impl Acceptance {
    /// An acceptance with [`SEEDS`] seeds on all cores, of the system that a sweep is about.
    ///
    /// ```
    /// # use holdover::accept::{Acceptance, SEEDS};
    /// # let shop = holdover::system("shop", |world| world.client("buyer", || async {}));
    /// let acceptance = Acceptance::new(shop.sweep());
    /// assert_eq!(acceptance.seeds, SEEDS);
    /// assert!(acceptance.rows.is_empty(), "a closure has none of its own");
    /// ```
    pub fn new<Marker>(sweep: impl IntoSweep<Marker>) -> Self {
        let sweep = sweep.into_sweep();
        let rows = sweep.system.acceptance();
        Self { sweep, rows, seeds: SEEDS, jobs: parallel::cores() }
    }

    /// The same with so many seeds.
    ///
    /// ```
    /// # use holdover::{accept::*, prelude::*, row::Row};
    /// # let shop = system("shop", |world| world.client("buyer", || async { emit('?'); emit("paid") }));
    /// # let asked = Situation::on::<char>("asked", "A price is asked.");
    /// # let paid = Situation::on::<&str>("paid", "It is paid.");
    /// # let row = Row::new("payment", "A price is asked", "It is paid", asked, paid);
    /// # let acceptance = Acceptance { rows: vec![row], ..Acceptance::new(shop.sweep()) }.seeds(5);
    /// assert_eq!(acceptance.seeds(3).run()?.runs, 3);
    /// # Ok::<(), holdover::plan::PlanError>(())
    /// ```
    #[must_use]
    pub fn seeds(self, seeds: u64) -> Self {
        Self { seeds, ..self }
    }

    /// The same with so many runs at once.
    ///
    /// ```
    /// # use holdover::{accept::*, prelude::*, row::Row};
    /// # let shop = system("shop", |world| world.client("buyer", || async { emit('?'); emit("paid") }));
    /// # let asked = Situation::on::<char>("asked", "A price is asked.");
    /// # let paid = Situation::on::<&str>("paid", "It is paid.");
    /// # let row = Row::new("payment", "A price is asked", "It is paid", asked, paid);
    /// # let acceptance = Acceptance { rows: vec![row], ..Acceptance::new(shop.sweep()) }.seeds(5);
    /// let (one, three) = (acceptance.clone().jobs(1), acceptance.jobs(3));
    /// assert_eq!(one.run()?.digest, three.run()?.digest);
    /// # Ok::<(), holdover::plan::PlanError>(())
    /// ```
    #[must_use]
    pub fn jobs(self, jobs: usize) -> Self {
        Self { jobs: jobs.max(1), ..self }
    }

    /// Does all runs.
    ///
    /// ```
    /// # use holdover::{accept::*, prelude::*, row::Row};
    /// # let shop = system("shop", |world| world.client("buyer", || async { emit('?'); emit("paid") }));
    /// # let asked = Situation::on::<char>("asked", "A price is asked.");
    /// # let paid = Situation::on::<&str>("paid", "It is paid.");
    /// # let row = Row::new("payment", "A price is asked", "It is paid", asked, paid);
    /// # let acceptance = Acceptance { rows: vec![row], ..Acceptance::new(shop.sweep()) }.seeds(5);
    /// let table = acceptance.run()?;
    /// assert!(table.is_accepted());
    /// # Ok::<(), holdover::plan::PlanError>(())
    /// ```
    ///
    /// # Errors
    ///
    /// When a run that is planned for a row is not one of the system.
    pub fn run(&self) -> Result<Table, PlanError> {
        self.run_with(|_| ())
    }

    /// Does all runs, and tells after each how many of how many are over. That is told from
    /// several threads.
    ///
    /// ```
    /// # use holdover::{accept::*, prelude::*, row::Row};
    /// # let shop = system("shop", |world| world.client("buyer", || async { emit('?'); emit("paid") }));
    /// # let asked = Situation::on::<char>("asked", "A price is asked.");
    /// # let paid = Situation::on::<&str>("paid", "It is paid.");
    /// # let row = Row::new("payment", "A price is asked", "It is paid", asked, paid);
    /// # let acceptance = Acceptance { rows: vec![row], ..Acceptance::new(shop.sweep()) }.seeds(5);
    /// use std::sync::atomic::{AtomicUsize, Ordering};
    ///
    /// let most = AtomicUsize::new(0);
    /// acceptance.run_with(|progress| {
    ///     most.fetch_max(progress.runs, Ordering::Relaxed);
    /// })?;
    /// assert_eq!(most.into_inner(), 5);
    /// # Ok::<(), holdover::plan::PlanError>(())
    /// ```
    ///
    /// # Errors
    ///
    /// When a run that is planned for a row is not one of the system.
    ///
    /// # Panics
    ///
    /// When a thread of its own panics; a panic in a run is a finding.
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
        let outcomes = parallel::map(self.jobs, &origins, |origin| {
            // Each hung run keeps a thread spinning, so the first one ends the table.
            if self.sweep.is_stopped() || has_hung.load(Ordering::Relaxed) {
                return Ok::<_, PlanError>(None);
            }
            let outcome = self.judge(origin, &self.plan(origin, &planned), &situations)?;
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

    /// The runs that are planned, each with the row for which it is.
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

    /// Runs a plan and has every row judge it.
    fn judge(
        &self,
        origin: &Origin,
        plan: &Plan,
        situations: &[Situation],
    ) -> Result<Outcome, PlanError> {
        let (rows, situations) = (self.rows.clone(), situations.to_vec());
        let (run, seen) =
            watchdog::observe(&self.sweep.system, plan, self.sweep.hang_after, move |world| {
                let judges = Rc::new(RefCell::new(rows.iter().map(Row::judge).collect::<Vec<_>>()));
                let lookout = Lookout::new(&situations);
                lookout.watch(world);
                let watchers = Rc::clone(&judges);
                world.watch(move |sight| {
                    watchers.borrow_mut().iter_mut().for_each(|judge| judge.sees(sight));
                });
                move || {
                    (
                        judges.borrow().iter().map(|judge| judge.verdict()).collect(),
                        lookout.reached(),
                    )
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
                // Of those that pass, the one that was made for this row is the easiest to read.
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
                        _ => "the evidence never came".into(),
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
    /// What a row makes of the run, its finding considered.
    fn verdict(&self, place: usize, row: &Row) -> Verdict {
        let broken = self.finding.as_ref().map(Finding::class);
        let is_against = broken.is_some_and(|rule| row.breaks.iter().any(|one| one == rule));
        match &self.verdicts[place] {
            Verdict::Right | Verdict::Open if is_against => {
                Verdict::Wrong(self.finding.as_ref().map(Finding::explanation).unwrap_or_default())
            }
            // The run was ended by something else before the evidence could come.
            Verdict::Open if self.finding.is_some() => Verdict::NotExercised,
            verdict => verdict.clone(),
        }
    }
}

impl Table {
    /// Whether every row passes and nothing else was found.
    ///
    /// ```
    /// # use holdover::{accept::*, prelude::*, row::Row};
    /// # let shop = system("shop", |world| world.client("buyer", || async { emit('?'); emit("paid") }));
    /// # let asked = Situation::on::<char>("asked", "A price is asked.");
    /// # let paid = Situation::on::<&str>("paid", "It is paid.");
    /// # let row = Row::new("payment", "A price is asked", "It is paid", asked, paid);
    /// # let acceptance = Acceptance { rows: vec![row], ..Acceptance::new(shop.sweep()) }.seeds(5);
    /// assert!(acceptance.run()?.is_accepted());
    /// assert!(!acceptance.seeds(0).run()?.is_accepted(), "nobody has paid in no run");
    /// # Ok::<(), holdover::plan::PlanError>(())
    /// ```
    pub fn is_accepted(&self) -> bool {
        let passes = |judged: &Judged| judged.status == Status::Pass;
        let is_whole = self.left_out == 0 && !self.rows.is_empty();
        is_whole && self.rows.iter().all(passes) && self.findings.is_empty()
    }

    /// The row of that name.
    ///
    /// ```
    /// # use holdover::{accept::*, prelude::*, row::Row};
    /// # let shop = system("shop", |world| world.client("buyer", || async { emit('?'); emit("paid") }));
    /// # let asked = Situation::on::<char>("asked", "A price is asked.");
    /// # let paid = Situation::on::<&str>("paid", "It is paid.");
    /// # let row = Row::new("payment", "A price is asked", "It is paid", asked, paid);
    /// # let acceptance = Acceptance { rows: vec![row], ..Acceptance::new(shop.sweep()) }.seeds(5);
    /// let table = acceptance.run()?;
    /// assert_eq!(table.row("payment").unwrap().runs, 5);
    /// assert!(table.row("refund").is_none());
    /// # Ok::<(), holdover::plan::PlanError>(())
    /// ```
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
