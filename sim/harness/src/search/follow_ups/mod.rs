//! Follow-ups: plans that are derived from a run with a fault.
//!
//! Runs are deterministic, so a follow-up repeats its parent exactly until it differs in one of these
//! ways:
//!
//! * A [hold](super::hold) ends between two reactions of the other hosts.
//! * A replica of the held host restarts during the hold, and may then take over its work.
//! * A request that only the fault caused, such as a retry, gets a core fault.

mod queue;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;

use super::census::Census;
use super::core_faults::catalogue::{Catalogue, Place};
use super::core_faults::{CoreFaults, site, with_faults};
use super::fingerprint::fingerprint;
use super::hold::{self, Reactions};
use crate::fault::{Fault, Trigger};
use crate::plan::Plan;
use crate::run::staged::is_takeover;
use crate::world::LinkProfile;
pub(super) use queue::Queue;
pub(crate) use queue::{FollowUp, NewSite};

/// A run's next follow-up ranks with the first follow-up of a run this many runs later.
pub(super) const SPACING_RUNS: u64 = 16;

/// The extra places that a release waits if no other host took over during the hold, and that a restart
/// waits if one did.
const WITHOUT_TAKEOVER: u64 = 4;

/// The time from the start of a hold to the restart of a replica.
const RESTART_AFTER_US: u64 = 1_000_000;

/// A request that occurs this many more times than without faults is periodic, not a retry.
const REPEATS_MAX: usize = 3;

/// A finished run, from which follow-ups are derived.
pub(super) struct Parent<'a> {
    /// The run's number, which is the rank of its best follow-up.
    pub(super) run: u64,
    pub(super) plan: &'a Plan,
    pub(super) census: &'a Census,
    pub(super) baseline: &'a Census,
    pub(super) catalogue: &'a Catalogue,
}

impl Parent<'_> {
    /// The follow-ups of a long hold: its releases, and restarts during it.
    pub(super) fn of_hold(&self) -> Vec<FollowUp> {
        let Some(first) = self.plan.faults.first() else { return Vec::new() };
        let for_us = hold::held_us(&first.fault);
        let for_us = for_us.filter(|us| *us >= self.catalogue.pauses.long_us);
        let is_restart =
            |fault: &Fault| matches!(fault, Fault::Kill { .. } | Fault::Terminate { .. });
        let others =
            || self.plan.faults[1..].iter().filter(|other| !hold::is_part_of(first, other));
        let Some(reactions) = for_us
            .filter(|_| others().all(|other| is_restart(&other.fault)))
            .and_then(|for_us| Reactions::of(self.census, for_us, self.baseline))
        else {
            return Vec::new();
        };
        let has_takeover = reactions.has_takeover()
            || reactions.has_second_claim()
            || self.repeats_held_write(&first.trigger);
        let after = |places: u64| self.run + places * SPACING_RUNS;
        let (first_rank, spacing) = match (has_takeover, others().count()) {
            (false, _) => (after(WITHOUT_TAKEOVER), SPACING_RUNS),
            (true, 0) => (after(0), SPACING_RUNS),
            // A takeover that needed a restart has already waited for one follow-up.
            (true, _) => (self.run / 2, SPACING_RUNS / 4),
        };
        let ranks = (0..).map(|place| first_rank + place * spacing);
        let restart_rank = after(if has_takeover { WITHOUT_TAKEOVER } else { 0 });
        let restart = self.with_restart().map(|plan| (restart_rank, plan));
        ranks.zip(reactions.releases(self.plan)).chain(restart).collect()
    }

    /// Whether the write at which a host was held occurred more often than without faults. A replacement
    /// that resumes recorded work may show in no event.
    fn repeats_held_write(&self, trigger: &Trigger) -> bool {
        let Some(held) = self.census.moments.iter().find(|one| one.trigger() == *trigger) else {
            return false;
        };
        let likeness = self.census.likeness(held);
        let count = |census: &Census| {
            let alike = census.moments.iter().filter(|one| census.likeness(one) == likeness);
            alike.filter(|one| census.exchange(one).is_some() && !census.is_idle(one)).count()
        };
        self.census.label(held).is_some_and(|label| label.request.writes)
            && count(self.census) > count(self.baseline)
    }

    /// The plan with a restart of another replica, if its only fault pauses a host.
    fn with_restart(&self) -> Option<Plan> {
        let [only] = &self.plan.faults[..] else { return None };
        let Fault::Freeze { host, .. } = &only.fault else { return None };
        let peer = self.catalogue.replicas(host).find(|replica| *replica != host)?;
        let at_us = (self.census.first_fault_us? + RESTART_AFTER_US).next_multiple_of(100_000);
        Some(with_faults(self.plan, &[self.catalogue.restart(peer, at_us)?], at_us))
    }

    /// The core faults of the sites that followed the plan's only fault, and that no fault-free run has.
    /// A write that is repeated, as in a retry or a takeover, is a new site too.
    pub(super) fn new_sites(&self, core: &CoreFaults, queue: &Queue) -> Vec<NewSite> {
        // A takeover is staged only if it is alone.
        let is_extensible = self.plan.faults.len() == 1 && !is_takeover(self.plan);
        let Some(fault_us) = self.census.first_fault_us.filter(|_| is_extensible) else {
            return Vec::new();
        };
        let mut counts = BTreeMap::new();
        let new: Vec<_> = site::occurrences(self.census)
            .filter(|one| {
                let count = counts.entry(one.key.clone()).or_insert(0);
                *count += usize::from(!one.is_idle());
                let is_repeat = |usual: &usize| one.writes() && !one.is_idle() && *count > *usual;
                core.sites.get(&one.key).is_none_or(is_repeat)
                    && (fault_us + 1..self.plan.heal_at_us).contains(&one.site.at_us)
            })
            .collect();
        let is_periodic = |key| {
            core.sites
                .get(key)
                .zip(counts.get(key))
                .is_some_and(|(usual, count)| *count > usual + REPEATS_MAX)
        };
        let new = site::distinct(new.into_iter());
        let new =
            new.iter().filter(|one| !is_periodic(&one.key) && !queue.knows(fingerprint(&one.key)));
        let follow_ups = |one: &site::Occurrence<'_>| {
            let cells = self.catalogue.cells(one, Place::default()).into_iter();
            let plans = cells.map(|cell| {
                let rank = self.run + (1 + cell.rank as u64) * SPACING_RUNS;
                (rank, with_faults(self.plan, &cell.faults, cell.at_us))
            });
            (fingerprint(&one.key), plans.collect())
        };
        new.map(follow_ups).collect()
    }
}

/// The fingerprint of a plan. Plans that differ only in their heal time repeat each other.
pub(super) fn of_plan(plan: &Plan) -> u64 {
    let LinkProfile { latency_us_min, latency_us_max } = plan.link;
    fingerprint(&(plan.seed, latency_us_min, latency_us_max, plan.order, &plan.work, &plan.faults))
}
