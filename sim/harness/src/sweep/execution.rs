//! A sweep in progress, which can be limited to a shard, checkpointed and resumed.

use std::ops::ControlFlow;
use std::sync::Arc;
use std::time::{Duration, Instant};

use serde::{Deserialize, Serialize};

use super::collector::{Collected, Collector, Summary};
use super::confirmation::Confirmation;
use super::digests::RunDigests;
use super::results::{Definition, Ending, Results};
use super::{Failure, Outcome, Progress, Sweep, round, save};
use crate::plan::SavedPlan;
use crate::run::watchdog::HungPlan;
use crate::run::{FailureSite, Finding};
use crate::search::{Learned, Origin, Search, Shard};
use crate::system::AnySystem;

/// A sweep whose search has been prepared.
#[non_exhaustive]
pub struct Execution<'a> {
    pub(crate) sweep: &'a Sweep,
    pub(crate) shard: Option<Shard>,
    /// The sweep's system, with a cache of boots.
    system: AnySystem,
    search: Arc<Search>,
    hung: Option<HungPlan>,
    collector: Collector,
    round_start: u64,
    began: Instant,
    /// The time that earlier processes spent on this shard.
    resumed_after: Duration,
}

/// The state from which an execution continues as if it had never stopped.
#[derive(Clone, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Checkpoint {
    collected: Collected,
    learned: Learned,
    round_start: u64,
    elapsed: Duration,
}

impl Checkpoint {
    /// The runs that need not be repeated.
    pub fn progress(&self) -> Progress {
        Progress { runs: self.collected.counts.runs, failures: self.collected.failed_runs() }
    }

    /// The first failing plan of each finding and site, unshrunk.
    pub fn failing_plans(&self, sweep: &Sweep) -> Vec<SavedPlan> {
        self.collected
            .first_failures()
            .into_iter()
            .map(|(first, _)| save(&sweep.system, &first.plan, Some(&first.finding), first.digest))
            .collect()
    }
}

/// A view of a running execution.
#[non_exhaustive]
pub struct Status<'a> {
    /// The runs completed so far.
    pub progress: Progress,
    /// The real time spent, including the time before a checkpoint.
    pub elapsed: Duration,
    sweep: &'a Sweep,
    shard: Option<Shard>,
    collector: &'a Collector,
    search: &'a Search,
    round_start: u64,
}

impl Status<'_> {
    /// Captures all runs before the first unfinished one.
    pub fn checkpoint(&self) -> Checkpoint {
        let Self { elapsed, round_start, .. } = *self;
        Checkpoint {
            collected: self.collector.collected.clone(),
            learned: self.search.learned.clone(),
            round_start,
            elapsed,
        }
    }

    /// The first failure of each finding and site, in the order in which they were found.
    pub(super) fn first_failures(&self) -> &[(Failure, Option<FailureSite>)] {
        &self.collector.first_failures
    }

    pub(super) fn has_programs(&self) -> bool {
        self.sweep.has_programs()
    }

    /// The number of failures so far that differ in their finding or site.
    pub fn distinct_failures(&self) -> usize {
        self.first_failures().len()
    }

    /// Like [`Execution::runs`], but a quick sweep ends with its last fault.
    pub fn planned_runs(&self) -> u64 {
        planned_runs(self.sweep, self.shard).min(self.search.quick_runs().unwrap_or(u64::MAX))
    }

    /// What the sweep is doing beside its counted runs, if anything.
    pub fn chore(&self) -> Option<&'static str> {
        self.sweep.system.chores().describe()
    }

    /// The real time of all such work, also before the search.
    pub fn chore_time(&self) -> Duration {
        self.sweep.system.chores().time()
    }

    /// The results of the runs that have finished.
    pub fn results(&self) -> Results {
        let Self { sweep, shard, collector, search, elapsed, .. } = *self;
        conclude(sweep, shard, collector.clone(), search, elapsed, false).1
    }
}

type Control<'a> = &'a mut dyn FnMut(&Status<'_>) -> ControlFlow<()>;

impl<'a> Execution<'a> {
    /// Prepares a sweep, or one shard of it. Only a shard can be resumed or merged.
    pub fn new(sweep: &'a Sweep, shard: Option<Shard>) -> Self {
        #[cfg(feature = "model")]
        sweep.compare_with_design();
        let began = Instant::now();
        let Sweep { system, guide, profile, mix, seeds, hang_after, .. } = sweep;
        Confirmation::forget_all(system);
        let part = shard.unwrap_or(Shard::WHOLE);
        let (search, hung) =
            Search::within(system, guide, *profile, *mix, seeds.start, part, *hang_after);
        let collector = Collector::new(sweep, shard);
        Self {
            sweep,
            shard,
            system: system.cached(),
            search: Arc::new(search),
            hung,
            collector,
            round_start: 0,
            began,
            resumed_after: Duration::ZERO,
        }
    }

    /// The number of runs that this execution is to make.
    pub fn runs(&self) -> u64 {
        planned_runs(self.sweep, self.shard)
    }

    /// Ends the sweep this many runs after its last failure at a new site, as if its time had run out. If the
    /// system has rules, a client that fails or hangs after a fault does not count.
    pub fn end_after_failure(&mut self, runs: u64) {
        self.collector.has_rules = self.definition().rules.len() > Finding::always_demanded().len();
        self.collector.runs_after_failure = Some(runs);
    }

    /// Ends the sweep after its first run with a fault, as if its time had run out. This is for a system that
    /// seems to have nothing to check, so a failure, an assertion or a built-in event until then cancels it.
    pub fn end_unless_checked(&mut self) {
        self.collector.expects_no_check = true;
    }

    pub(crate) fn definition(&self) -> Definition {
        Definition::of(self.sweep, self.search.matrix().cells())
    }

    /// Continues from a checkpoint of the same shard of the same sweep.
    pub fn resume(&mut self, checkpoint: Checkpoint) {
        Arc::get_mut(&mut self.search).expect("no round is running").learned = checkpoint.learned;
        self.collector.resume(checkpoint.collected);
        self.round_start = checkpoint.round_start;
        self.resumed_after = checkpoint.elapsed;
    }

    /// The current state.
    pub fn status(&self) -> Status<'_> {
        Status {
            progress: self.collector.progress(),
            elapsed: self.resumed_after + self.began.elapsed(),
            sweep: self.sweep,
            shard: self.shard,
            collector: &self.collector,
            search: &self.search,
            round_start: self.round_start,
        }
    }

    /// Makes the remaining runs, calling `control` periodically. Once it breaks, no further run
    /// starts. Returns whether that happened.
    pub fn run(&mut self, control: Control<'_>) -> bool {
        if let Some(HungPlan { plan, host, after }) = self.hung.take() {
            let hung = Summary::hung(Origin::Matrix { cell: 0 }, plan, host, after);
            self.collector.add(self.collector.progress().runs, hung);
            return false;
        }
        let mut is_cut_short = false;
        let total = self.runs();
        while self.round_start < total {
            let (search, round_start) = (&self.search, self.round_start);
            let length =
                if search.is_learning() { search.round_length(round_start) } else { total };
            if length == 0 {
                self.collector.is_exhausted = true;
                break;
            }
            let end = total.min(round_start + length);
            let runs = self.collector.progress().runs..end;
            let is_whole = round::run(
                (self.sweep, &self.system),
                search,
                runs,
                &mut self.collector,
                &mut |collector| {
                    let flow = control(&Status {
                        progress: collector.progress(),
                        elapsed: self.resumed_after + self.began.elapsed(),
                        sweep: self.sweep,
                        shard: self.shard,
                        collector,
                        search,
                        round_start,
                    });
                    is_cut_short |= flow.is_break();
                    flow
                },
            );
            if !is_whole || self.sweep.is_stopped() {
                return false;
            }
            if is_cut_short || self.collector.is_full() {
                return true;
            }
            let search = Arc::get_mut(&mut self.search).expect("the threads of a round have ended");
            self.collector.end_round(search, end);
            self.round_start = end;
        }
        false
    }

    pub(super) fn into_outcome(self) -> Outcome {
        let wall = self.status().elapsed;
        self.collector.finish(self.sweep, self.search.matrix().cells(), wall).0
    }

    /// Returns the failures to shrink, and the results to report. `is_out_of_time` is the value of
    /// [`run`](Self::run): unlike an interrupt, a time limit is a normal end.
    pub fn finish(self, is_out_of_time: bool) -> (Outcome, Results) {
        let wall = self.status().elapsed;
        conclude(self.sweep, self.shard, self.collector, &self.search, wall, is_out_of_time)
    }
}

fn planned_runs(sweep: &Sweep, shard: Option<Shard>) -> u64 {
    shard.unwrap_or(Shard::WHOLE).runs(sweep.mix, sweep.run_count())
}

fn conclude(
    sweep: &Sweep,
    shard: Option<Shard>,
    collector: Collector,
    search: &Search,
    wall: Duration,
    is_out_of_time: bool,
) -> (Outcome, Results) {
    let planned_runs =
        if collector.is_exhausted { collector.progress().runs } else { planned_runs(sweep, shard) };
    let (outcome, collected) = collector.finish(sweep, search.matrix().cells(), wall);
    let mut results = Results {
        shard,
        planned_runs,
        ending: if is_out_of_time && outcome.runs < planned_runs {
            Ending::OutOfTime
        } else {
            Ending::of(&outcome, planned_runs)
        },
        counts: collected.counts,
        divergences: collected.divergences,
        run_digests: collected.run_digests,
        probes: search.probes(),
        follow_ups_found: search.follow_ups_found(),
        ..Results::of(&outcome)
    };
    if let Some(part) = shard.zip(results.run_digests.as_ref()) {
        results.digest = RunDigests::combine(&[part], sweep.mix);
    } else if is_out_of_time {
        results.definition.seeds.end = sweep.seeds.start + outcome.runs;
    }
    (outcome, results)
}
