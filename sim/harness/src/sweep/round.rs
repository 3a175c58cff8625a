//! Parallel execution of one round of runs, under the watchdog.

use std::any::Any;
use std::ops::{ControlFlow, Range};
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, PoisonError, mpsc};
use std::thread;

use super::collector::{Collector, Summary};
use super::confirmation::Confirmation;
use super::remarks::RemarkWatch;
use super::review::SeenOutcomes;
use super::shown::{anchored, save_run};
use super::{Divergence, Sweep, divergence};
use crate::plan::Plan;
use crate::review::Standing;
use crate::run::watchdog::{self, Busy, Watchdog};
use crate::run::{Activity, Finding, Run};
use crate::search::isolation_trial::run_both_ways;
use crate::search::{Origin, Search, Survey};
use crate::system::AnySystem;
use crate::system::chores::Chore;
use crate::wire::Capture;
use crate::world::{Pulse, machine};

/// A thread and its watchdog.
struct Worker {
    busy: Arc<Busy<u64>>,
    watchdog: Watchdog,
    thread: thread::JoinHandle<()>,
}

/// Executes and collects these runs. Returns `false` if a hang or a failure ended the sweep early.
///
/// Once `control` breaks, no further run starts. Nor does one after a panic outside a host, which continues
/// here once the finished runs are collected.
pub(super) fn run(
    (sweep, system): (&Sweep, &AnySystem),
    search: &Arc<Search>,
    runs: Range<u64>,
    collector: &mut Collector,
    control: &mut dyn FnMut(&Collector) -> ControlFlow<()>,
) -> bool {
    let shared = Arc::new(Shared {
        sweep: Sweep { system: system.clone(), ..sweep.clone() },
        search: Arc::clone(search),
        next: AtomicU64::new(runs.start),
        end: runs.end,
        is_enough: AtomicBool::new(false),
        last_run: AtomicU64::new(u64::MAX),
        panic: Mutex::default(),
    });
    let (sender, summaries) = mpsc::channel();
    // Not scoped: a thread that hangs is left behind.
    let mut workers: Vec<_> = (0..sweep.jobs)
        .map(|_| {
            let (shared, sender) = (Arc::clone(&shared), sender.clone());
            let busy = Arc::new(Busy::default());
            let job = Arc::clone(&busy);
            let thread = thread::spawn(move || {
                shared.guarded(|| shared.work(&job, &sender));
                job.end();
            });
            Worker { busy, watchdog: Watchdog::new(sweep.hang_after), thread }
        })
        .collect();
    drop(sender);
    let mut is_whole = true;
    loop {
        // Returns immediately once all threads have ended.
        match summaries.recv_timeout(watchdog::LOOKS_EVERY) {
            Ok(first) => collector.extend([first].into_iter().chain(summaries.try_iter())),
            Err(_) if workers.iter().all(|worker| worker.thread.is_finished()) => break,
            Err(_) => {}
        }
        workers.retain_mut(|worker| match worker.watchdog.look(&worker.busy) {
            None => true,
            Some(found) => {
                // A second hang would only cost another core.
                shared.next.store(shared.end, Ordering::Relaxed);
                let (origin, plan) = search.plan(found.with);
                let is_unconfirmed = system.has_restored() && !shared.hangs_without_images(&plan);
                let mut hung = Summary::hung(origin, plan, found.host, sweep.hang_after);
                if is_unconfirmed {
                    hung = hung.diverging().with_advice(divergence::advice(system));
                }
                collector.add(found.with, hung);
                is_whole = false;
                false
            }
        });
        if control(collector).is_break() || collector.is_full() {
            shared.next.store(shared.end, Ordering::Relaxed);
        }
    }
    for worker in workers {
        worker.thread.join().unwrap_or_else(|panic| resume_unwind(panic));
    }
    collector.extend(summaries.try_iter());
    let panic = shared.panic.lock().unwrap_or_else(PoisonError::into_inner).take();
    if let Some(panic) = panic {
        resume_unwind(panic);
    }
    is_whole && !shared.is_enough.load(Ordering::Relaxed)
}

/// The state shared by the workers.
struct Shared {
    sweep: Sweep,
    search: Arc<Search>,
    next: AtomicU64,
    end: u64,
    /// Whether a run has met the sweep's end condition.
    is_enough: AtomicBool,
    /// The first run whose failure ends the sweep, as soon as it is known. Its confirmation takes a while.
    last_run: AtomicU64,
    /// The first panic of the sweep itself. Those on hosts are findings.
    panic: Mutex<Option<Box<dyn Any + Send>>>,
}

impl Shared {
    /// Does some work, or ends the round if that panics.
    fn guarded<T>(&self, work: impl FnOnce() -> T) -> Option<T> {
        let keep = |panic| {
            self.next.store(self.end, Ordering::Relaxed);
            self.panic.lock().unwrap_or_else(PoisonError::into_inner).get_or_insert(panic);
        };
        catch_unwind(AssertUnwindSafe(work)).map_err(keep).ok()
    }

    /// Executes runs until none are left.
    fn work(&self, busy: &Busy<u64>, done: &mpsc::Sender<(u64, Summary)>) {
        while !self.sweep.is_stopped() {
            let run = self.next.fetch_add(1, Ordering::Relaxed);
            if run >= self.end {
                return;
            }
            let (origin, plan) = self.search.plan(run);
            // The system's setup runs before its world has a pulse.
            busy.begin(run, Pulse::of_setup());
            let Some(summary) = self.run(run, origin, &plan, busy, done) else { return };
            busy.end();
            if self.sweep.may_be_disturbed() {
                return;
            }
            if summary.is_enough(&self.sweep.ends_at) {
                self.is_enough.store(true, Ordering::Relaxed);
                self.next.store(self.end, Ordering::Relaxed);
            }
            if done.send((run, summary)).is_err() {
                return; // The sweep was given up.
            }
        }
    }

    fn hangs_without_images(&self, plan: &Plan) -> bool {
        let Sweep { system, hosts, hang_after, .. } = &self.sweep;
        let (hosts, copy) = (*hosts, plan.clone());
        watchdog::run(&system.uncached(), plan, *hang_after, move |world| hosts(world, &copy))
            .is_ok_and(|run| matches!(run.finding, Some(Finding::Hang { .. })))
    }

    /// A failure counts even if examining it panics. A pass then does not, so a resumed shard repeats it.
    fn run(
        &self,
        number: u64,
        origin: Origin,
        searched: &Plan,
        busy: &Busy<u64>,
        done: &mpsc::Sender<(u64, Summary)>,
    ) -> Option<Summary> {
        let sweep = &self.sweep;
        let remarks = RemarkWatch::default();
        let run = |system: &AnySystem, plan: &Plan, capture: Option<&Capture>| {
            let mut recording = None;
            let (run, reached, activity) = sweep.run_plan(system, plan, |world| {
                busy.begin(number, world.pulse());
                recording = self.search.observe(number, origin, world);
                remarks.attach(world);
                remarks.attach_to_stand_ins(&system.stand_ins(), world);
                if let Some(capture) = capture {
                    capture.attach(world);
                }
            });
            (run, reached, activity, recording)
        };
        let watched = |system: &AnySystem, plan: &Plan, capture: Option<&Capture>| {
            machine::on_its_own(|| run(system, plan, capture))
        };
        let captured = |plan: &Plan| {
            let capture = sweep.has_programs().then(Capture::default);
            (watched(&sweep.system, plan, capture.as_ref()), capture)
        };
        let (plan, ((run, reached, mut activity, recording), capture)) =
            run_both_ways(&sweep.system, searched, sweep.hang_after, captured, |((run, ..), _)| {
                Some(run)
            });
        let needs_confirmation = run.finding.is_some() && sweep.system.has_restored();
        if run.finding.as_ref().is_some_and(|finding| sweep.ends_at.is_at(finding)) {
            self.next.store(self.end, Ordering::Relaxed);
            self.last_run.fetch_min(number, Ordering::Relaxed);
        }
        // One job would not have made this run.
        if needs_confirmation && self.last_run.load(Ordering::Relaxed) < number {
            return None;
        }
        if let (Origin::Seed(_), Some(boot_seed)) = (origin, sweep.system.boot_seed(&plan)) {
            activity.add_boot_seed(boot_seed);
        }
        if let Some(sites) = sweep.guide.survey().map(Survey::sites) {
            let labels: Vec<_> = sites.iter().map(|site| &*site.label).collect();
            activity.name_sites_as_in(&labels);
        }
        // A signal during the further runs must not lose the failure.
        if run.finding.is_some()
            && (needs_confirmation || sweep.checks_determinism)
            && !sweep.may_be_disturbed()
        {
            let result = (reached.clone(), activity.clone());
            let summary = Summary::new(origin, plan.clone(), run.clone(), result, None);
            let _ = done.send((number, summary.unconfirmed()));
        }
        let examined = self.guarded(|| {
            let feedback = self.search.feedback(number, (origin, searched), &run, recording);
            let site = activity.failure_site.as_ref();
            let is_new = |finding| !Confirmation::exists(&sweep.system, finding, site);
            let repeat = |plan: &Plan| watched(&sweep.system.uncached(), plan, None).0;
            let diverges = if needs_confirmation && run.finding.as_ref().is_some_and(is_new) {
                let _chore = sweep.system.chores().begin(Chore::Confirmation);
                let anchored = capture.as_ref().map(|capture| anchored(&plan, &run, capture));
                let again = repeat(anchored.as_ref().unwrap_or(&plan));
                let is_same = divergence::are_same(&run, &again);
                if is_same && let Some(anchored) = anchored {
                    Confirmation { plan: plan.clone(), anchored, site: site.cloned(), run: again }
                        .keep(&sweep.system);
                }
                !is_same
            } else {
                sweep.checks_determinism && !divergence::are_same(&run, &repeat(&plan))
            };
            let advice = diverges.then(|| divergence::advice(&sweep.system)).flatten();
            let divergence = diverges.then(|| {
                Divergence::locate(&sweep.system, &plan, |world| {
                    busy.begin(number, world.pulse());
                    (sweep.hosts)(world, &plan);
                })
            });
            let examples = examples(sweep, (&plan, &run, &activity), capture, |capture| {
                watched(&sweep.system, &plan, Some(capture));
            });
            (feedback, advice, divergence, examples)
        });
        if examined.is_none() && run.finding.is_none() {
            return None;
        }
        let (feedback, advice, divergence, examples) = examined.unwrap_or_default();
        let summary = Summary::new(origin, plan, run, (reached, activity), divergence)
            .with_outcomes(examples);
        Some(summary.with_feedback(feedback).with_advice(advice).with_remarks(remarks.finish()))
    }
}

/// The outcomes of a run, each with its plan. `repeat` makes the run again.
fn examples(
    sweep: &Sweep,
    (plan, run, activity): (&Plan, &Run, &Activity),
    mut capture: Option<Capture>,
    repeat: impl FnOnce(&Capture),
) -> SeenOutcomes {
    if activity.outcomes.is_empty() {
        return SeenOutcomes::default();
    }
    let has_open_outcome = || {
        let answers = sweep.answer_file().load().unwrap_or_default();
        activity.outcomes.iter().any(|outcome| answers.standing(outcome) != Standing::Accepted)
    };
    // Runs without programs are cheap, so only those that a report shows record their sites.
    if capture.is_none() && has_open_outcome() {
        repeat(capture.insert(Capture::default()));
    }
    let plan = capture.map_or_else(|| plan.clone(), |capture| anchored(plan, run, &capture));
    let saved = save_run(&sweep.system, &plan, run);
    SeenOutcomes::of_run(activity).with_plan(&saved)
}
