//! Measurement of timeouts that no timer reveals, such as a lease's expiry time in a database row.
//!
//! A probe holds one host for minutes and times the others' recovery. Its verdict is ignored, because
//! nothing says yet that the system is meant to survive a fault of that length.

use std::collections::BTreeSet;
use std::time::Duration;

use serde_json::Value;

use super::census::{self, Census, Moment, TimedMoment};
use super::hold::Reactions;
use super::quiet;
use super::sites::{self, RankedMoment};
use super::targets::Observed;
use crate::fault::{Fault, PlannedFault};
use crate::plan::{DAY_US, Plan, role_of};
use crate::run::Finding;
use crate::run::watchdog::HungPlan;
use crate::world::nanoseconds;

const HOLD_US: u64 = 150_000_000;

/// The duration of one more probe, if the workload waited for the whole of a shorter one.
const LONG_HOLD_US: u64 = 20 * 60_000_000;

/// A probe ends after this many more steps than the fault-free run, in case the system polls rapidly.
const EXTRA_STEPS: u64 = 20_000;

/// A recovery that a probe observed.
pub(super) struct Recovery {
    pub(super) took_us: u64,
    /// Plans that release the held host during the recovery.
    pub(super) releases: Vec<Plan>,
}

pub(super) struct Prober<'a> {
    pub(super) observed: &'a Observed,
    /// A workload, and its fault-free run.
    pub(super) work: &'a Value,
    pub(super) baseline: &'a Census,
    pub(super) hang_after: Duration,
}

enum Probed {
    Recovered(Recovery),
    /// The workload waited for the held host.
    Blocked,
    Inconclusive,
}

impl Prober<'_> {
    /// Finds a recovery that takes longer than the fault-free workload explains. `count` receives
    /// the number of probes whose result was used, which does not depend on the number of jobs.
    pub(super) fn recovery(&self, count: &mut u64) -> Result<Option<Recovery>, Box<HungPlan>> {
        let (mut blocked, mut longest) = (None, None::<Recovery>);
        let mut moments = self.moments();
        moments.truncate(self.baseline.policy().probes_max);
        // The first probe usually suffices, so only the others run in parallel.
        let (first, rest) = moments.split_at(moments.len().min(1));
        let jobs = self.observed.system.preparation_jobs();
        let batches = std::iter::once(first).chain(rest.chunks(jobs));
        let results = batches
            .flat_map(|batch| census::in_parallel(batch, |moment| self.probe(moment, HOLD_US)));
        for (moment, probed) in moments.iter().zip(results) {
            *count += 1;
            match probed? {
                Probed::Recovered(new) => {
                    // A similar time is the same timeout, seen from a less promising moment.
                    longest = longest
                        .filter(|old| new.took_us < old.took_us + old.took_us / 4)
                        .or(Some(new));
                }
                Probed::Blocked => blocked = blocked.or(Some(moment)),
                Probed::Inconclusive => {}
            }
            // A longer recovery is not just the other hosts working through the backlog.
            if longest.as_ref().is_some_and(|one| one.took_us > 2 * self.baseline.busy_until_us)
                && self.baseline.policy().saves_runs
            {
                return Ok(longest);
            }
        }
        if let Some(moment) = blocked.filter(|moment| self.is_replaceable(moment.host())) {
            *count += 1;
            if let Probed::Recovered(recovery) = self.probe(moment, LONG_HOLD_US)? {
                return Ok(Some(recovery));
            }
        }
        Ok(longest)
    }

    /// Whether the workload could finish without this host.
    fn is_replaceable(&self, host: &str) -> bool {
        let is_replica = |other: &String| other != host && role_of(other) == role_of(host);
        !self.baseline.clients.contains(host) && self.observed.targets.hosts.iter().any(is_replica)
    }

    /// The moments at which a host most likely holds a lease: next to its events.
    fn moments(&self) -> Vec<TimedMoment> {
        let mut steps = sites::of(self.baseline);
        steps.retain(RankedMoment::is_step);
        let requesters: BTreeSet<_> =
            steps.iter().filter(|step| step.is_request).map(|step| step.moment.host()).collect();
        steps.retain(|step| requesters.contains(step.moment.host()));
        let (mut kinds, mut moments) = (BTreeSet::new(), Vec::new());
        for (index, step) in steps.iter().enumerate() {
            if step.is_event() && kinds.insert(self.baseline.likeness(step.moment)) {
                let is_same_host =
                    |other: &&RankedMoment<'_>| other.moment.host() == step.moment.host();
                let previous = steps[..index].iter().rfind(is_same_host);
                // A held request takes effect as soon as it is released.
                let next =
                    steps[index..].iter().filter(is_same_host).find(|other| other.is_request);
                let around = [previous, next.or(Some(step))].into_iter().flatten();
                moments.extend(around.map(RankedMoment::timed));
            }
        }
        // The first events often only announce a start.
        moments.reverse();
        steps.sort_by_key(|step| step.rank);
        moments.extend(steps.iter().map(RankedMoment::timed));
        moments.sort_by_key(|moment| self.baseline.clients.contains(moment.host()));
        let mut seen = BTreeSet::new();
        moments.retain(|timed| {
            seen.insert(timed.moment.clone()) && self.hold(timed, HOLD_US).is_some()
        });
        moments
    }

    /// A fault that keeps the moment's host away, if the fault model allows one.
    fn hold(&self, moment: &Moment, for_us: u64) -> Option<PlannedFault> {
        let host = || moment.host().to_owned();
        let faults = [
            Fault::Freeze { host: host(), for_us },
            self.observed.targets.isolate(moment.host(), for_us),
            Fault::Kill { host: host(), restart_after_us: for_us },
            Fault::Crash { host: host(), restart_after_us: for_us },
        ];
        let environment = self.observed.environment();
        faults
            .into_iter()
            .find_map(|fault| environment.fit(PlannedFault { trigger: moment.trigger(), fault }))
    }

    fn probe(&self, moment: &TimedMoment, for_us: u64) -> Result<Probed, Box<HungPlan>> {
        let system = &self.observed.system.without_verdict();
        let heal_at_us = (moment.at_us + for_us).min(DAY_US);
        let faults = self.hold(moment, for_us).into_iter().collect();
        let plan = Plan { heal_at_us, faults, ..quiet(self.work.clone()) };
        let steps_max = self.baseline.steps + EXTRA_STEPS;
        let Ok((run, census)) = census::limited(system, &plan, self.hang_after, steps_max) else {
            return Ok(Probed::Inconclusive);
        };
        if let Some(hung) = HungPlan::of(&plan, &run, self.hang_after) {
            return Err(hung.into());
        }
        let ended_early = nanoseconds(run.simulated) / 1_000 < heal_at_us;
        let gave_up = |finding: &Finding| ["client-succeeds", "panic"].contains(&finding.class());
        let Some(reactions) = Reactions::of(&census, for_us, self.baseline)
            .filter(|_| !(ended_early && run.finding.as_ref().is_some_and(gave_up)))
        else {
            return Ok(Probed::Inconclusive);
        };
        let settled_at_us = nanoseconds(run.settled_at) / 1_000;
        let is_blocked = settled_at_us >= heal_at_us && !reactions.has_takeover();
        Ok(match reactions.recovery_us(settled_at_us, self.baseline) {
            Some(took_us) if !is_blocked || took_us > 2 * self.baseline.busy_until_us => {
                Probed::Recovered(Recovery { took_us, releases: reactions.releases(&plan) })
            }
            _ if is_blocked => Probed::Blocked,
            _ => Probed::Inconclusive,
        })
    }
}
