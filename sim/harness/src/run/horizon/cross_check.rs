//! The runs that show whether a late violation is due to the faults, to time alone or to a skip.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use holdover_history::History;
use holdover_history::rules::late::Recurrences;

use super::pacer::{Pacer, Search};
use super::schedule;
use super::skipper::{Inspections, Skipper, Stop};
use super::violation::{Source, Violation};
use crate::plan::Plan;
use crate::run::Purpose;
use crate::run::reach::HORIZON;
use crate::run::side_run::side_run;
use crate::run::trial::Trial;
use crate::system::AnySystem;
use crate::system::chores::Chore;
use crate::system::horizon::{Action, Control, Rerun, Symptom};
use crate::world::Pulse;

/// A late violation, and how a run came to see it.
pub(super) struct Sighting {
    pub(super) symptom: Symptom,
    pub(super) source: Source,
    /// Whether the run has checked the state. A check is traffic too, and may itself break a rule.
    pub(super) has_checked_state: bool,
    /// The time of the previous check of the state.
    pub(super) since: Duration,
    /// The work that came just before it.
    pub(super) work: BTreeSet<Action>,
}

/// The fault-free run of a workload. Jobs that outlast their clients get a quarter of a minute.
fn fault_free(plan: &Plan) -> Plan {
    let fast_forwards = plan.fast_forwards.clone();
    Plan { fast_forwards, ..Plan::new(plan.work.clone(), 15_000_000 + plan.waits_us()) }
}

/// Runs a plan up to the point from which it would look ahead, and continues with `then`.
fn continue_run<T: Send>(
    (system, plan): (&AnySystem, &Plan),
    pulse: &Pulse,
    then: impl Fn(Skipper<'_, '_>) -> T + Sync,
) -> Option<T> {
    side_run(pulse, |prepare| {
        let mut trial = Trial::new(system, plan, prepare, lasting_history).ok()?;
        // The caller checks the state again, and an event's violation stops the world again.
        let _ = trial.execute(Purpose::Compare);
        Some(then(Skipper::new(&mut trial)))
    })
}

/// The calls of a workload without faults, through all the time that its runs may skip.
pub(in crate::run) fn lasting_history(
    system: &AnySystem,
    plan: &Plan,
    pulse: &Pulse,
) -> Option<Arc<History>> {
    control(system, plan, pulse, false).history.clone()
}

/// A plan's workload without faults, taken past any run's horizon.
fn control(system: &AnySystem, plan: &Plan, pulse: &Pulse, checks_state: bool) -> Arc<Control> {
    let plan = &fault_free(plan);
    let key = format!("{checks_state} {}", system.calibration_key(plan));
    system.horizon().controls.get(key, pulse, |pulse| {
        let _chore = system.chores().begin(Chore::Reference);
        continue_run((system, plan), pulse, |skipper| skipper.into_control(checks_state))
            .unwrap_or_default()
    })
}

impl Skipper<'_, '_> {
    pub(super) fn control(&self, checks_state: bool) -> Arc<Control> {
        control(self.system, self.plan, &self.trial.execution.world.pulse(), checks_state)
    }

    fn into_control(mut self, checks_state: bool) -> Control {
        let mut control = Control::default();
        let mut stops = schedule::stops(self.now());
        stops.extend([2 * HORIZON, 4 * HORIZON].map(|delay| self.now() + delay));
        let idle_from = stops[1];
        self.steps_max *= 2;
        control.work = self.routine.borrow_mut().forget_workload(self.now());
        for (index, stop) in stops.iter().copied().enumerate() {
            // Commands are expensive, and a rerun finds the exact time.
            let is_due = index % 4 == 1 || index + 3 >= stops.len();
            let is_checked = |has_news| checks_state && (has_news || is_due);
            if self.control_step(stop, is_checked, &mut control).is_err() {
                break;
            }
            control.reached = self.now();
            if index == 0 {
                control.work.extend(self.routine.borrow().actions_since(Duration::ZERO));
            }
        }
        control.work = &control.work - &self.routine.borrow().actions_since(idle_from);
        let settings = &self.trial.execution.settings;
        if !settings.stand_ins.is_empty() || settings.has_rows() {
            let history = self.trial.execution.history();
            control.recurrences = Recurrences::of(&history, self.workload_records);
            control.history = (!checks_state).then(|| Arc::new(history));
        }
        control
    }

    fn control_step(
        &mut self,
        stop: Duration,
        is_checked: impl Fn(bool) -> bool,
        control: &mut Control,
    ) -> Result<(), Stop> {
        loop {
            let result = self.advance(stop).and_then(|has_news| {
                if is_checked(has_news) {
                    self.check_state(Inspections::Repeated)
                } else {
                    Ok(Vec::new())
                }
            });
            let (of_state, of_events) = self.with_events(result)?;
            let is_done = of_state.is_some();
            for Violation { symptom, .. } in of_state.into_iter().flatten().chain(of_events) {
                if symptom.site.is_none() && symptom.details.is_empty() {
                    self.drop_rule(&symptom.rule);
                }
                control.add(symptom, self.now());
            }
            if is_done {
                return Ok(());
            }
        }
    }

    /// Whether this run's plan has the violation by now if less time is skipped. `digest` is the run's before
    /// its first skip.
    pub(super) fn rerun(&self, sighting: &Sighting, digest: [u8; 32]) -> Rerun {
        let Sighting { symptom, source, since, work: suspects, .. } = sighting;
        let world = &self.trial.execution.world;
        let until = self.now();
        let Plan { seed, link, order, work, .. } = self.plan;
        let control = self.control(sighting.has_checked_state);
        let expiry = |symptom: &Symptom| control.broken_at(symptom).unwrap_or(Duration::MAX);
        // A poller that acts on every tenth tick is in another phase there, and may need all ten.
        let latest = (until + until / 2).min(expiry(symptom) / 2).max(until);
        // What time alone does earlier, as a periodic job, confirms nothing.
        let is_wanted = &|other: &Symptom| expiry(other) >= expiry(symptom);
        let search = Search {
            rule: &symptom.rule,
            source: *source,
            is_wanted,
            work: &control.work,
            since: *since,
            until,
            latest,
        };
        let key = format!(
            "{symptom:?} {until:?} {latest:?} {seed} {link:?} {order} {work} {:?}",
            world.digest()
        );
        *self.system.horizon().reruns.get(key, &world.pulse(), |pulse| {
            let result = continue_run((self.system, self.plan), pulse, |skipper| {
                skipper.routine.borrow_mut().suspects.clone_from(suspects);
                // The caller may have changed its world in a way that the plan does not record.
                (skipper.trial.execution.world.digest() == digest)
                    .then(|| Pacer::run(skipper, &search))
            });
            result.flatten().unwrap_or(Rerun::Inconclusive)
        })
    }

    /// Whether the workload has the violation by `until` without faults.
    pub(super) fn rerun_without_faults(&self, sighting: &Sighting, until: Duration) -> Rerun {
        let Sighting { symptom, source, .. } = sighting;
        let system = self.system;
        let plan = &fault_free(self.plan);
        let until = Duration::from_secs((until.as_secs() + 5).next_multiple_of(30));
        let control = self.control(sighting.has_checked_state);
        let expiry = |symptom: &Symptom| control.broken_at(symptom).unwrap_or(Duration::MAX);
        let Symptom { rule, site, .. } = symptom;
        let is_wanted = &|other: &Symptom| other.site == *site && expiry(other) >= expiry(symptom);
        let search = Search {
            rule,
            source: *source,
            is_wanted,
            work: &control.work,
            since: Duration::ZERO,
            until,
            latest: until,
        };
        let workload = system.calibration_key(plan);
        let key = format!("{rule} {site:?} {source:?} {:?} {until:?} {workload}", expiry(symptom));
        *system.horizon().reruns.get(key, &self.trial.execution.world.pulse(), |pulse| {
            continue_run((system, plan), pulse, |skipper| Pacer::run(skipper, &search))
                .unwrap_or(Rerun::Inconclusive)
        })
    }
}
