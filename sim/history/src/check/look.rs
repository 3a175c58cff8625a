//! A check, and what it can see of a run.

use std::cell::OnceCell;
use std::sync::Arc;

use holdover_events::clock_range::ClockRange;

use super::anomaly::Anomaly;
use super::not_judged::NotJudged;
use super::outcome::{Halt, Outcome};
use super::references::{References, Seed};
use super::rule::DefaultRule;
use crate::history::History;
use crate::outside::OutsideWrite;
use crate::rules::Doubt;
use crate::rules::cleanup::Cleanup;

/// In fifths of the settle timeout. Most work recovers in the short wait, and the rest may need a lease to expire.
pub(super) const SHORT_WAIT: u32 = 1;
pub(super) const LONG_WAIT: u32 = 4;

/// Compares a run with its references. A check decides neither what becomes of an anomaly, nor how long it may last.
pub trait Check {
    /// Brings the run into the state that the next look judges. The driver omits this after skipped time.
    fn prepare(&mut self, _: &Look<'_>) -> Result<(), Halt> {
        Ok(())
    }

    /// Sends refused requests once more, after all the skipped time. Returns whether there were any.
    fn prepare_last(&mut self, _: &Look<'_>) -> Result<bool, Halt> {
        Ok(false)
    }

    /// Returns every difference, with its doubt if that is evident.
    fn judge(&mut self, look: &Look<'_>, references: &dyn References) -> Result<Outcome, Halt>;

    /// Returns a doubt that costs a run. The driver asks only before an anomaly would fail.
    fn cross_check(&self, _: &Anomaly, _: &dyn Run) -> Option<Doubt> {
        None
    }
}

/// A run in progress. Reading its rows, output or state takes simulated time, and enters its digest.
pub trait Run: References {
    fn settings(&self) -> &dyn Settings;

    fn status(&self) -> Status;

    /// The readings that its clocks can have had.
    fn clocks(&self) -> ClockRange;

    /// The run up to now, without rows.
    fn history(&self) -> Arc<History>;

    /// `None` if a store cannot be read.
    fn read_rows(&self) -> Option<ReadRows>;

    /// Whether it has a client that is read back, a Redis server or a file. This needs no reference.
    fn may_have_state(&self) -> bool;

    /// The run up to now, with its [state](crate::state) and the latest rows. `None` if the run halts during the reads.
    fn read_state(&self) -> Option<Arc<History>>;

    /// The run up to now, with the rows of the latest reading if there was one.
    fn with_latest_rows(&self) -> Arc<History>;

    /// Sends the clients' requests with these indices again, each once the previous one is answered.
    fn send_again(&self, requests: &[usize]) -> Result<(), Halt>;

    /// Repeats the run until a clean-up is due, and then sends these requests again. Returns that run with its rows, and
    /// references that stop there too. `None` if it fails.
    fn before(
        &self,
        cleanup: &Cleanup,
        requests: &[usize],
    ) -> Option<(Arc<History>, Box<dyn References + '_>)>;

    /// Runs the command of the `same-result` rule with this index.
    fn output(&self, rule: usize) -> Result<Output, Halt>;

    /// Lets the rules that inspect the state do so.
    fn inspect(&self) -> Result<Vec<Complaint>, Halt>;

    /// Whether such a rule still awaits the writes of a job. `None` if none knows of jobs.
    fn has_open_job(&self) -> Option<bool>;

    /// Continues for this many fifths of the settle timeout.
    fn wait(&self, fifths: u32) -> Result<(), Halt>;

    /// Whether the system lists an anomaly as a known failure.
    fn is_known(&self, anomaly: &Anomaly) -> bool;
}

/// A stand-in by its name, or a table by its store's role and its name.
#[derive(Clone, Copy)]
pub enum Place<'a> {
    StandIn(&'a str),
    Table(&'a str, &'a str),
    /// The answers, keys and files of a role.
    Records(&'a str),
}

/// The user's settings of stand-ins and stores.
pub trait Settings {
    fn has_rule(&self, rule: DefaultRule, place: Place<'_>) -> bool;

    /// Whether its differences are outcomes. They are unless the user has turned off one of its rules.
    fn compares(&self, place: Place<'_>) -> bool {
        use DefaultRule::{EffectOnce, SameData, WorkFinishes};
        let rules = match place {
            Place::Table(..) => &DefaultRule::OF_ROWS[..],
            Place::Records(_) => &[SameData, WorkFinishes],
            Place::StandIn(_) => &[EffectOnce, SameData, WorkFinishes],
        };
        rules.iter().all(|rule| self.has_rule(*rule, place))
    }

    /// Whether a difference in its data fails without direct evidence.
    fn is_exact(&self, place: Place<'_>) -> bool;

    fn compares_table(&self, role: &str, table: &str) -> bool;

    /// Whether the user has declared that some row waits for a person, or records a failure.
    fn has_declared_states(&self) -> bool;

    /// Whether the writes that a client saw fail are sent again.
    fn retries(&self, client: &str) -> bool;
}

/// The facts about a run that need no history, which is costly to build.
#[derive(Clone, Copy, Default)]
#[expect(clippy::struct_excessive_bools, reason = "each is an independent fact")]
pub struct Status {
    pub has_faults: bool,
    pub has_failed_client: bool,
    /// Whether a stand-in has received more than plain reads.
    pub has_outside_write: bool,
    /// Whether the run has rows that can be compared.
    pub has_rows: bool,
    /// Whether its servers may work on after its clients have ended.
    pub outlasts_clients: bool,
    /// Whether the system declares background jobs.
    pub has_jobs: bool,
    /// Whether it is shorter than its references.
    pub is_short: bool,
    /// Whether a retry could be judged. It cannot after a known failure or a quiet period.
    pub may_retry: bool,
    pub has_stand_ins: bool,
    pub has_known_failure: bool,
    pub has_clock_step: bool,
}

pub struct ReadRows {
    pub history: Arc<History>,
    /// Whether the rows were read before a client removed them, so that late work was not waited for.
    pub is_cut_short: bool,
}

pub struct Output {
    pub text: String,
    pub clocks: ClockRange,
}

/// A violation that an inspection reports.
pub struct Complaint {
    pub rule: String,
    pub explanation: String,
    pub remedies: Vec<String>,
    /// Its doubt, and what that is about.
    pub guess: Option<(Doubt, Inspected)>,
}

/// What an inspection has looked at.
pub enum Inspected {
    Write(Box<OutsideWrite>),
    /// The result of a tool, on a server with this role.
    Read {
        server: String,
        tool: String,
    },
}

/// The time of a look.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Moment {
    /// The work may still get more time.
    Early,
    /// The work has had its time.
    Deadline,
    /// Time has been skipped since `from_ns`, and a late retry may have done new damage.
    Late { from_ns: u64 },
    /// Time has been skipped, and the work that was missing may have been done.
    Recovery,
}

impl Moment {
    pub(super) fn follows_skip(self) -> bool {
        matches!(self, Self::Late { .. } | Self::Recovery)
    }
}

/// A run at one moment. A confirmation sees the same rows as the comparison before it.
pub struct Look<'a> {
    pub(super) run: &'a dyn Run,
    pub(super) settings: &'a dyn Settings,
    pub(super) status: Status,
    pub(super) moment: Moment,
    /// The seed of the references to compare with.
    pub(super) seed: Seed,
    /// Whether an inspecting rule has found the writes of all jobs.
    pub(super) has_finished_jobs: bool,
    /// Whether a check of another stage has a doubt, which may explain further differences.
    pub(super) has_doubt: bool,
    /// Whether one has seen that some work will not finish.
    pub(super) has_given_up: bool,
    rows: OnceCell<Option<ReadRows>>,
    state: OnceCell<Option<Arc<History>>>,
}

impl<'a> Look<'a> {
    pub(super) fn at(run: &'a dyn Run, moment: Moment, has_finished_jobs: bool) -> Self {
        let status = run.status();
        Self {
            run,
            settings: run.settings(),
            status,
            moment,
            seed: Seed::Shared,
            has_finished_jobs,
            has_doubt: false,
            has_given_up: false,
            rows: OnceCell::new(),
            state: OnceCell::new(),
        }
    }

    /// The look at a [repetition](Run::before) of the run that stops before a clean-up, and its references.
    pub(super) fn before(
        &self,
        cleanup: &Cleanup,
        retries: &[usize],
    ) -> Option<(Self, Box<dyn References + 'a>)> {
        let (history, references) = self.run.before(cleanup, retries)?;
        let state = OnceCell::from(Some(Arc::clone(&history)));
        let rows = OnceCell::from(Some(ReadRows { history, is_cut_short: true }));
        Some((Self { rows, state, ..*self }, references))
    }

    /// A run without faults or skipped time is not compared, because such runs define what is right.
    pub(super) fn is_compared(&self) -> bool {
        self.status.has_faults || self.moment.follows_skip()
    }

    pub(super) fn state(&self) -> Result<&Arc<History>, NotJudged> {
        self.state.get_or_init(|| self.run.read_state()).as_ref().ok_or(NotJudged::UnreadState)
    }

    pub(super) fn rows(&self) -> Result<&ReadRows, NotJudged> {
        self.rows.get_or_init(|| self.run.read_rows()).as_ref().ok_or(NotJudged::UnreadRows)
    }
}
