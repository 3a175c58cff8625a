//! References: the runs with which the rules compare, in which the servers see no fault.
//!
//! If a client has failed, a reference must have only the requests that it submitted. Such a reference starts
//! from a whole one, and loses the other requests on the client's link. Most runs share a few, so all are cached.

pub(super) mod denial;
mod outputs;
mod source_lines;

use std::sync::Arc;
use std::time::Duration;

use holdover_history::rows::teardown_ns;
use holdover_history::rules::cleanup::Cleanup;
use holdover_history::{Alignment, Baseline, Bound, History, Operation};

use super::located::Located;
use super::reference_plan::{DENIAL_MARGIN_US, ReferencePlan, WAIT};
use super::timetable::Timetable;
use super::{Purpose, Run, execute, settle_time, watchdog};
use crate::fault::{ClockRange, PlannedFault, Trigger};
use crate::plan::Plan;
use crate::policy::Policy;
use crate::system::AnySystem;
use crate::system::chores::Chore;
use crate::system::references::{Observation, Outputs, Skip};
use crate::wire::{self, Site};
use crate::world::{HostFacts, Pulse, World};

/// The timings of a baseline: a fast and a slow network, and both orders of the clients.
const BASELINE_TIMINGS: [u8; 4] = [0, 3, 4, 5];

/// One run does not show what varies.
const BASELINE_RUNS_MIN: usize = 2;

/// The most runs in which requests are denied until the rest are those of the compared run.
const ROUNDS_MAX: usize = 6;

/// The references of one run. Of its plan and hosts, they use only what the workload determines.
pub(super) struct References<'a> {
    pub(super) system: &'a AnySystem,
    pub(super) plan: &'a Plan,
    pub(super) hosts: Vec<HostFacts>,
    pub(super) pulse: Arc<Pulse>,
    /// The time that a reference gives jobs.
    pub(super) wait: Duration,
    /// The request before which each reference stops, if any.
    pub(super) cleanup: Option<Cleanup>,
    /// The time that the run has skipped before its final checks. A reference of its age skips the same.
    pub(super) skips: Vec<Skip>,
}

/// A reference that has passed.
#[derive(Clone)]
pub(super) struct Made {
    pub(super) recipe: ReferencePlan,
    pub(super) observation: Arc<Observation>,
    pub(super) history: Arc<History>,
}

/// The trigger at the first packet of a call.
pub(super) fn trigger_at(call: &Operation) -> Option<Trigger> {
    Some(Trigger::BeforePacket {
        from: call.host.name.to_string(),
        to: call.peer_name()?.into(),
        nth: call.delivery.packet?,
    })
}

impl Made {
    /// The trigger at a call, by the number of its packet.
    pub(super) fn packet(&self, call: usize) -> Option<Trigger> {
        trigger_at(&self.history.operations[call])
    }

    /// The index of the call at a trigger, which may name its site.
    pub(super) fn call_at(&self, trigger: &Trigger) -> Option<usize> {
        let packet = match Site::of(trigger) {
            Some((site, nth)) => {
                let nth = self.observation.anchors.packet_number(&site, nth)?;
                Trigger::BeforePacket { from: site.from, to: site.to, nth }
            }
            None => trigger.clone(),
        };
        (0..self.history.operations.len()).find(|call| self.packet(*call).as_ref() == Some(&packet))
    }
}

impl<'a> References<'a> {
    /// It has no hosts, which only the timings with pauses and clock steps need.
    pub(super) fn new(
        system: &'a AnySystem,
        plan: &'a Plan,
        policy: Policy,
        pulse: Arc<Pulse>,
    ) -> Self {
        let wait = wait_within(settle_time(system, plan, policy));
        Self { system, plan, hosts: Vec::new(), pulse, wait, cleanup: None, skips: Vec::new() }
    }

    /// `None` if that run fails.
    pub(super) fn make(&self, recipe: ReferencePlan) -> Option<Made> {
        let observation = self.observe(&recipe);
        Some(Made { history: observation.history.clone()?, recipe, observation })
    }

    pub(super) fn timed(&self, index: u8) -> ReferencePlan {
        let whole = ReferencePlan::timed(self.system, self.plan, &self.hosts, index, self.wait);
        ReferencePlan { cleanup: self.cleanup.clone(), ..whole }
    }

    /// See [`ReferencePlan::twin`].
    pub(super) fn twin(&self, until: Duration) -> ReferencePlan {
        let whole = ReferencePlan::twin(self.system, self.plan, self.wait, until);
        self.with_skips(ReferencePlan { cleanup: self.cleanup.clone(), ..whole })
    }

    /// Lets a reference reach its age as the run has.
    pub(super) fn with_skips(&self, recipe: ReferencePlan) -> ReferencePlan {
        let mut skips = self.skips.clone();
        skips.retain(|skip| Duration::from_nanos(skip.at_ns) < recipe.until);
        ReferencePlan { skips, ..recipe }
    }

    pub(super) fn observe(&self, recipe: &ReferencePlan) -> Arc<Observation> {
        observe(self.system, recipe, &self.pulse)
    }

    /// The same references, whose progress another pulse follows.
    pub(super) fn following(&self, pulse: &Pulse) -> Self {
        let own = Arc::<Pulse>::default();
        pulse.follow(Some(Arc::clone(&own)));
        let (hosts, cleanup, skips) =
            (self.hosts.clone(), self.cleanup.clone(), self.skips.clone());
        Self { hosts, pulse: own, cleanup, skips, ..*self }
    }

    /// Makes several references side by side.
    pub(super) fn observe_all(
        &self,
        recipes: &[ReferencePlan],
        pulse: &Pulse,
    ) -> Vec<Arc<Observation>> {
        let system = self.system;
        let run = |recipe: &ReferencePlan, pulse: &Pulse| observe(system, recipe, pulse);
        watchdog::side_by_side(recipes, system.preparation_jobs(), pulse, run)
    }

    /// What the workload's whole references have in common.
    pub(super) fn baseline(&self) -> Arc<Baseline> {
        let workload = self.system.calibration_key(self.plan);
        let key = format!("{:?} {:?} {workload}", self.wait, self.cleanup);
        self.system.caches.references.baselines.get(key, &self.pulse, |pulse| {
            let observations =
                self.observe_all(&BASELINE_TIMINGS.map(|index| self.timed(index)), pulse);
            let runs: Vec<_> = observations.iter().filter_map(|one| one.history.clone()).collect();
            if runs.len() < BASELINE_RUNS_MIN {
                return Baseline::default();
            }
            Baseline::learn(runs)
        })
    }

    /// The reference that starts from `whole`, and has the requests of `run`. `None` if its clients cannot be
    /// brought to send those.
    pub(super) fn matched(
        &self,
        whole: &ReferencePlan,
        run: &History,
        baseline: &Baseline,
        bound: Bound,
    ) -> Option<Made> {
        let mut recipe = whole.clone();
        for _ in 0..=ROUNDS_MAX {
            let observation = self.observe(&recipe);
            let history = observation.history.clone()?;
            let alignment = Alignment::of(run, &history, baseline);
            let requests = alignment
                .denials(bound)
                .map(|(call, is_denied)| (&observation.triggers[&call], is_denied));
            let mut faults = denial::faults(&requests.collect::<Vec<_>>());
            if faults.is_empty() {
                return alignment.is_covered(bound).then_some(Made {
                    recipe,
                    observation,
                    history,
                });
            }
            faults.retain(|fault| !recipe.denials.contains(fault));
            if faults.is_empty() {
                return None;
            }
            let last_ns =
                alignment.denials(bound).map(|(call, _)| history.operations[call].at_ns).max();
            recipe.deny(faults, last_ns.unwrap_or(0));
        }
        None
    }
}

pub(super) fn observe(
    system: &AnySystem,
    recipe: &ReferencePlan,
    pulse: &Pulse,
) -> Arc<Observation> {
    if let Some(cleanup) = &recipe.cleanup {
        let uncut = ReferencePlan { cleanup: None, ..recipe.clone() };
        let whole = observe(system, &ReferencePlan { retries: Vec::new(), ..uncut.clone() }, pulse);
        let stop_ns = whole.history.as_ref().and_then(|history| cleanup.time_ns(history));
        let Some(stop_ns) = stop_ns else { return observe(system, &uncut, pulse) };
        let timetable = Some(Timetable::ending_before(stop_ns));
        return observe(system, &ReferencePlan { timetable, has_outputs: false, ..uncut }, pulse);
    }
    let key = format!("{} {recipe:?}", system.calibration_key(&recipe.plan));
    system.caches.references.observations.get(key, pulse, |pulse| {
        let _chore = system.chores().begin(Chore::Reference);
        let system =
            if recipe.shares_boots { system.clone() } else { system.with_unshared_boots() };
        let attempt = |recipe: &ReferencePlan| make(&system, recipe, pulse, |_| (), |_| ()).0;
        let observe = |recipe: &ReferencePlan| {
            let first = attempt(recipe);
            if first.writing_reads.is_empty() {
                return first;
            }
            attempt(&ReferencePlan { writing_reads: first.writing_reads, ..recipe.clone() })
        };
        let observation = observe(recipe);
        let teardown_ns = observation.history.as_deref().and_then(teardown_ns);
        let Some(teardown_ns) = teardown_ns.filter(|_| observation.has_databases) else {
            return observation;
        };
        let timetable = Some(Timetable::ending_before(teardown_ns));
        let cut = observe(&ReferencePlan { timetable, ..recipe.clone() });
        Observation { outputs: observation.outputs, ..cut }
    })
}

/// The lines of code at which harmless `faults` find the programs of a reference, and the plan index of each fault.
pub(super) fn locate(
    system: &AnySystem,
    recipe: &ReferencePlan,
    faults: &[PlannedFault],
    until_us: u64,
    instrumented: &[String],
) -> (Located, Vec<Option<usize>>) {
    let mut recipe = ReferencePlan { has_outputs: false, ..recipe.clone() };
    recipe.plan.heal_at_us = recipe.plan.heal_at_us.max(until_us + DENIAL_MARGIN_US);
    let mut planned = Vec::new();
    let capture = wire::Capture::default();
    let prepare = |world: &mut World| {
        world.locate_faults_instrumenting(instrumented);
        capture.attach_at_both_ends(world);
        planned.extend(faults.iter().map(|fault| world.plan(fault.clone()).ok()));
    };
    let lines = |world: &mut World| Located::of(world, capture.calls(&capture.labels()));
    let located = make(system, &recipe, &Pulse::default(), prepare, lines).1;
    (located.unwrap_or_default(), planned)
}

fn make<T: Send>(
    system: &AnySystem,
    recipe: &ReferencePlan,
    pulse: &Pulse,
    prepare: impl FnOnce(&mut World) + Send,
    epilogue: impl FnOnce(&mut World) -> T + Send,
) -> (Observation, Option<T>) {
    // A thread has one world at a time, and the caller's is still alive.
    watchdog::on_another_thread(|| {
        let plan = Plan { faults: Vec::new(), ..recipe.plan.clone() };
        let prepare = |world: &mut World| {
            pulse.follow(Some(world.pulse()));
            prepare(world);
            for fault in &recipe.plan.faults {
                // An unknown host is one that the caller's run has added for itself.
                let _ = wire::schedule(world, fault);
            }
            deny(world, &recipe.denials);
        };
        let mut collected = Collected::default();
        let mut result = None;
        let purpose = Purpose::Refer { recipe, collected: &mut collected };
        let epilogue = |world: &mut World, _: &Run| result = Some(epilogue(world));
        // A reference is not compared with others.
        let run = execute(&system.without_verdict(), &plan, prepare, purpose, epilogue);
        let Collected { mut observation, outputs } = collected;
        match run {
            Ok((Run { finding: Some(finding), records, .. }, _)) => {
                observation.failure = Some(format!("`{}`", finding.class()));
                observation.records = records;
            }
            Ok((run, _)) => {
                let duration = run.simulated + plan.fast_forwarded();
                observation.outputs =
                    Some((outputs, ClockRange::shifted(recipe.clock_step_us, duration)));
                observation.records = run.records;
            }
            Err(error) => observation.failure = Some(error.to_string()),
        }
        (observation, result)
    })
}

/// The time that a reference gives jobs, in a system with this settle timeout.
pub(super) fn wait_within(settles_within: Duration) -> Duration {
    WAIT.min(settles_within)
}

/// Schedules denials, and lets the clients fail because of them.
pub(super) fn deny(world: &mut World, denials: &[PlannedFault]) {
    for denial in denials {
        let _ = wire::schedule(world, denial);
    }
    if !denials.is_empty() {
        for client in world.busy_clients() {
            world.may_fail(&client);
        }
    }
}

/// What a reference collects while it runs.
#[derive(Default)]
pub(super) struct Collected {
    pub(super) observation: Observation,
    pub(super) outputs: Outputs,
}
