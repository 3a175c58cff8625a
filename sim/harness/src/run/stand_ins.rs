//! The check of the stand-ins' default rules, and the fault-free runs with which it compares.

use std::cell::RefCell;
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use super::finding::Finding;
use super::same_result::{Purpose, Runs, WAIT, replicas};
use super::{Course, is_inspector, watchdog};
use crate::plan::Plan;
use crate::rule::Broken;
use crate::stand_in::facts::{Fact, FactWatch, Facts};
use crate::stand_in::log::Log;
use crate::stand_in::reference::Reference;
use crate::stand_in::rules::{self, Violation};
use crate::stand_in::wording::Wording;
use crate::stand_in::{DefaultRule, StandIn, Write, keys, once, stale};
use crate::system::AnySystem;
use crate::world::World;

/// The timings of the fault-free runs: a fast and a slow network, and both orders of the clients.
const TIMINGS: [u8; 4] = [0, 3, 4, 5];

/// One run does not show what varies.
const RUNS_MIN: usize = 2;

/// The stand-ins of a run.
pub(super) struct StandIns {
    /// Those with the default rules.
    judged: Vec<StandIn>,
    facts: Rc<RefCell<FactWatch>>,
}

impl StandIns {
    pub(super) fn attach(system: &AnySystem, world: &mut World) -> Option<Rc<Self>> {
        let mut judged = Some(system.stand_ins()).filter(|all| !all.is_empty())?;
        let facts = FactWatch::attach(&judged, world);
        judged.retain(|stand_in| stand_in.has_rules);
        Some(Rc::new(Self { judged, facts }))
    }

    pub(super) fn facts(&self, world: &World, finding: Option<&Finding>) -> Facts {
        let (mut facts, records, mut repeated_ns) =
            (self.facts.borrow_mut(), world.records(), 0..0);
        if let Some(Finding::Broken(broken)) = finding
            && let Some(&[first, second]) = rules::evidence(broken, &records).as_deref()
        {
            if broken.rule == DefaultRule::EffectOnce.name() {
                repeated_ns = records[first].at_ns..records[second].at_ns;
            }
        } else if finding.is_some() && world.faults_fired().is_empty() {
            facts.blame_latest_guess();
        } else if finding.is_none() && !world.faults_fired().is_empty() {
            facts.excuse_effects();
        }
        facts.finish(world, &repeated_ns)
    }
}

impl Course {
    /// A refund or a newer write may still follow, so a violation has to last.
    pub(super) fn check_stand_ins(
        &mut self,
        system: &AnySystem,
        plan: &Plan,
    ) -> Result<(), Finding> {
        let mut waits = [self.settles_within / 5, self.settles_within * 4 / 5].into_iter();
        while let Some(broken) = self.stand_in_violations(system, plan).into_iter().next() {
            let wait = waits.next().filter(|_| broken.rule != DefaultRule::OneIntentPerKey.name());
            if wait.is_none_or(|wait| self.part(|world| world.wait_for(wait)).is_err()) {
                return Err(Finding::Broken(broken));
            }
        }
        Ok(())
    }

    /// A client that fails or hangs after a rejected key is only the symptom.
    pub(super) fn root_cause(
        &mut self,
        finding: Finding,
        system: &AnySystem,
        plan: &Plan,
    ) -> Finding {
        let is_symptom = finding.aborts_run() || finding.is_saved_as(super::EVERYTHING_SETTLES);
        if !is_symptom || keys::reuses(&self.log()).next().is_none() {
            return finding;
        }
        let mut all = self.stand_in_violations(system, plan).into_iter();
        all.find(|one| one.rule == DefaultRule::OneIntentPerKey.name())
            .map_or(finding, Finding::Broken)
    }

    /// The violations so far, apart from known ones.
    pub(super) fn stand_in_violations(&mut self, system: &AnySystem, plan: &Plan) -> Vec<Broken> {
        let Some(stand_ins) = self.stand_ins.clone().filter(|_| !system.skips_verdict()) else {
            return Vec::new();
        };
        let log = self.log();
        let Some(last) = log.entries.last() else { return Vec::new() };
        // Otherwise this is one of the fault-free runs, which define what is right.
        let is_compared =
            !self.world.faults_fired().is_empty() || self.runner.muted.borrow().is_some();
        // A short run does not show whether a write is periodic.
        let may_repeat = log.has_repetition() || self.world.now() < WAIT;
        let reference = (is_compared || may_repeat).then(|| self.reference(system, plan));
        let is_usable = reference.as_ref().is_none_or(|reference| !reference.runs.is_empty());
        let reference = reference.unwrap_or_default();
        let applies = [
            (DefaultRule::EffectOnce, is_usable && once::applies(&log, &reference)),
            (DefaultRule::OneIntentPerKey, keys::applies(&log)),
            (DefaultRule::NoStaleOverwrite, stale::applies(&reference)),
        ];
        self.compared.extend(
            applies.iter().filter(|(_, applies)| *applies).map(|(rule, _)| rule.subscription()),
        );
        // Without faults, there is no retry that could explain another nonce.
        let literal = Reference::default();
        let mut found = keys::violations(&log, if is_compared { &reference } else { &literal });
        let mut facts = stand_ins.facts.borrow_mut();
        once::gaps(&reference).for_each(|(host, operation, gap)| facts.add(host, operation, gap));
        for [_, retry] in keys::reuses(&log).filter(|_| found.is_empty()) {
            facts.add(&retry.host, &retry.write.operation, Fact::RetryDiffers);
        }
        let wording = Wording { stand_ins: &stand_ins.judged, interface: system.interface() };
        let compare = |reference: &Reference| {
            let mut found =
                once::violations(&log, reference, !self.world.has_failed_client(), &wording);
            found.extend(stale::violations(&log, reference, &wording));
            found
        };
        if !is_usable {
            facts.add(&last.host, "", Fact::NoReference);
        } else if is_compared && !compare(&reference).is_empty() {
            let twin = self.twin(system, plan, Duration::from_nanos(last.at_ns));
            found.extend(compare(&Reference::learn([&reference.runs[..], &twin.runs].concat())));
        }
        let records = self.world.records();
        let is_new =
            |one: &Violation| !self.triage.accepts(one.rule.name(), Some(&records[one.records[1]]));
        found.into_iter().filter(is_new).map(|one| one.into_broken(&records)).collect()
    }

    fn log(&self) -> Log {
        let Some(stand_ins) = self.stand_ins.as_ref().filter(|all| !all.judged.is_empty()) else {
            return Log::default();
        };
        let (records, hosts) = (self.world.records(), self.world.hosts());
        // Decoding the traffic takes time, and only a pair of writes needs it.
        let has_pair = records.iter().filter_map(|one| one.event.get::<Write>()).nth(1).is_some();
        let calls = if has_pair { self.triage.calls() } else { Vec::new() };
        let mut log = Log::new(&records, &calls, &hosts, &replicas(&hosts));
        log.entries.retain(|entry| {
            !is_inspector(&entry.sending.client)
                && stand_ins.judged.iter().any(|one| *one.name == *entry.host)
        });
        log
    }

    /// Waits for the jobs of a fault-free run, and at least `until` this time.
    pub(super) fn collect_writes(&mut self, until: Duration) -> Result<Option<Log>, Finding> {
        let wait = WAIT.min(self.settles_within).max(until.saturating_sub(self.world.now()));
        match self.part(|world| world.wait_for(wait)) {
            // Hosts with plain timers can use up the step limit in a long wait.
            Ok(()) | Err(Finding::OutOfSteps { .. }) => {
                Ok((!self.world.has_failed_client()).then(|| self.log()))
            }
            Err(finding) => Err(finding),
        }
    }

    /// It has no runs if too few have passed.
    fn reference(&self, system: &AnySystem, plan: &Plan) -> Arc<Reference> {
        let (key, hosts) = (system.calibration_key(plan.work.clone()), self.world.hosts());
        system.usual_writes.get(key, &self.world.pulse(), |pulse| {
            let run = |index: &u8, pulse: &_| {
                // Only the first has a boot seed that other runs share.
                let system = if *index == 0 { system.clone() } else { system.uncached() };
                let runs = Runs { system, plan, hosts: &hosts, pulse };
                writes(&runs, &runs.plan(*index), Duration::ZERO)
            };
            let logs = watchdog::side_by_side(&TIMINGS, system.preparation_jobs(), pulse, run);
            let logs: Vec<_> = logs.into_iter().flatten().collect();
            if logs.len() < RUNS_MIN { Reference::default() } else { Reference::learn(logs) }
        })
    }

    /// This run without its faults. Its clients draw the same random workload, and it lasts until the
    /// `last` write, so that a periodic job runs as often.
    fn twin(&self, system: &AnySystem, plan: &Plan, last: Duration) -> Arc<Reference> {
        // Skipped time has a control of its own.
        let longest = Duration::from_micros(plan.heal_at_us) + 2 * self.settles_within;
        // Rounding lets the candidates of a shrinking share the run.
        let until = Duration::from_secs((last.min(longest) + WAIT).as_secs().next_power_of_two());
        let mut work = plan.work.clone();
        system.set_quiet_us(&mut work, None);
        let (key, hosts) = (format!("{} {until:?} {work}", plan.seed), self.world.hosts());
        system.usual_writes.get(key, &self.world.pulse(), |pulse| {
            let runs = Runs { system: system.clone(), plan, hosts: &hosts, pulse };
            let twin = Plan { seed: plan.seed, work, ..runs.plan(0) };
            Reference::learn(writes(&runs, &twin, until).into_iter().collect())
        })
    }
}

fn writes(runs: &Runs<'_>, plan: &Plan, until: Duration) -> Option<Arc<Log>> {
    let mut log = None;
    runs.execute(plan, Purpose::CollectWrites { until, log: &mut log }).ok()?;
    log.map(Arc::new)
}
