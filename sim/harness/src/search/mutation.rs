//! Mutation of plans that reached new coverage.
//!
//! Mutations follow the plan's structure: they move a fault to another occurrence, change its
//! duration, combine it with another fault, or make two requests start together.

use rand_chacha::ChaCha8Rng;
use serde_json::Value;

use super::Swarm;
use crate::fault::{DiskFault, Fault, PlannedFault, Trigger};
use crate::plan::Plan;
use crate::plan::data::{Kind, columns, places};
use crate::random::{Seed, between, choose};
use crate::world::Order;

/// The most changes per mutation.
const CHANGES_MAX: u64 = 3;

/// Adding faults beyond this number does not help.
const FAULTS_MAX: usize = 8;

impl Swarm {
    /// Applies one to three changes to `parent`, taking new faults and requests from `other`.
    /// `seed` determines the latencies.
    pub fn mutate(&self, parent: Plan, other: &Plan, seed: Seed, random: &mut ChaCha8Rng) -> Plan {
        // A fault that moves before a fast-forward would seem to last for all of it.
        let mut plan = Plan { seed, fast_forwards: Vec::new(), ..parent };
        for _ in 0..between(random, 1, CHANGES_MAX) {
            self.change(&mut plan, other, random);
        }
        self.spare_the_absent(&mut plan);
        plan
    }

    fn change(&self, plan: &mut Plan, other: &Plan, random: &mut ChaCha8Rng) {
        let has_faults = !plan.faults.is_empty();
        match between(random, 0, 9) {
            // Add a fault from the other plan, or a copy of an existing one.
            0 | 1 if plan.faults.len() < FAULTS_MAX && !other.faults.is_empty() => {
                plan.faults.push(choose(random, &other.faults).clone());
                self.environment.spare_the_last(&mut plan.faults);
            }
            2 if has_faults && plan.faults.len() < FAULTS_MAX => {
                let mut twin = choose(random, &plan.faults).clone();
                self.shift(&mut twin.trigger, plan.heal_at_us, random);
                plan.faults.push(twin);
            }
            3 if plan.faults.len() > 1 => {
                let index = place(random, plan.faults.len());
                plan.faults.remove(index);
            }
            // Change a fault's trigger.
            4 | 5 if has_faults => {
                let index = place(random, plan.faults.len());
                self.shift(&mut plan.faults[index].trigger, plan.heal_at_us, random);
            }
            6 if has_faults && !other.faults.is_empty() => {
                let index = place(random, plan.faults.len());
                plan.faults[index].trigger = choose(random, &other.faults).trigger.clone();
            }
            7 if has_faults => {
                let index = place(random, plan.faults.len());
                let mut changed = plan.faults[index].clone();
                last_longer_or_shorter(&mut changed, random);
                if let Some(changed) = self.environment.fit(changed) {
                    plan.faults[index] = changed;
                }
            }
            // Change the workload.
            8 if self.ask_at_once(plan, random) => {}
            9 if self.ask_for_something_else(plan, other, random) => {}
            _ => {
                let orders = [Order::Uniform, Order::Priority { depth: 2 }, Order::Race];
                plan.order = *choose(random, &orders);
                plan.link = other.link;
            }
        }
    }

    /// Copies a number between two entries of a workload list. If it is a time, the two now
    /// coincide.
    fn ask_at_once(&self, plan: &mut Plan, random: &mut ChaCha8Rng) -> bool {
        let mut columns = columns(&plan.work, &self.system.fixed());
        columns.retain(|(list, _)| {
            plan.work
                .pointer(list)
                .and_then(Value::as_array)
                .is_some_and(|entries| entries.len() > 1)
        });
        let (list, field) = match &columns[..] {
            [] => return false,
            [only] => only,
            several => choose(random, several),
        };
        let Some(Value::Array(items)) = plan.work.pointer_mut(list) else { return false };
        let (one, another) = (place(random, items.len()), place(random, items.len()));
        items[one][field] = items[another][field].clone();
        true
    }

    /// Takes a list entry from the other workload: it is added if this list is shorter, and
    /// replaces an entry otherwise. A workload without lists is replaced whole.
    fn ask_for_something_else(
        &self,
        plan: &mut Plan,
        other: &Plan,
        random: &mut ChaCha8Rng,
    ) -> bool {
        let entries = |list: &str| other.work.pointer(list).and_then(Value::as_array);
        let mut lists = places(&plan.work, &self.system.fixed());
        lists.retain(|(at, kind)| {
            *kind == Kind::List && entries(at).is_some_and(|entries| !entries.is_empty())
        });
        let before = plan.work.clone();
        if lists.is_empty() {
            plan.work.clone_from(&other.work);
        } else {
            let (list, _) = choose(random, &lists);
            let others = entries(list).expect("the other values were filtered out");
            let new = choose(random, others).clone();
            let Some(Value::Array(items)) = plan.work.pointer_mut(list) else { return false };
            if items.len() < others.len() {
                items.push(new);
            } else {
                let index = place(random, items.len());
                items[index] = new;
            }
        }
        // The new workload may be invalid or have no client.
        if self.system.rehearse(plan).is_err() {
            plan.work = before.clone();
        }
        plan.work != before
    }

    /// Moves a trigger by one occurrence, or to another replaceable host.
    fn shift(&self, trigger: &mut Trigger, heal_at_us: u64, random: &mut ChaCha8Rng) {
        match trigger {
            Trigger::At { at_us } | Trigger::After { at_us: Some(at_us) } => {
                *at_us = between(random, 0, heal_at_us / 2);
            }
            Trigger::After { at_us: None } | Trigger::Written { .. } => {}
            Trigger::Point { host, nth, .. } => {
                let replaceable = &self.targets.replaceable;
                if replaceable.contains(host) && is_heads(random) {
                    host.clone_from(choose(random, replaceable));
                }
                step(nth, random);
            }
            Trigger::BeforePacket { nth, .. }
            | Trigger::Site { nth, .. }
            | Trigger::Event { nth, .. }
            | Trigger::BlockingEvent { nth, .. } => step(nth, random),
        }
    }
}

fn place(random: &mut ChaCha8Rng, length: usize) -> usize {
    let last = (length as u64).saturating_sub(1);
    usize::try_from(between(random, 0, last)).expect("an index fits in usize")
}

fn is_heads(random: &mut ChaCha8Rng) -> bool {
    between(random, 0, 1) == 1
}

fn step(nth: &mut u64, random: &mut ChaCha8Rng) {
    *nth = if is_heads(random) { *nth + between(random, 1, 3) } else { (*nth - 1).max(1) };
}

/// Doubles or halves a fault's duration.
fn last_longer_or_shorter(planned: &mut PlannedFault, random: &mut ChaCha8Rng) {
    let doubles = is_heads(random);
    let scale = |us: &mut u64| *us = if doubles { us.saturating_mul(2) } else { (*us / 2).max(1) };
    match &mut planned.fault {
        Fault::Freeze { for_us, .. }
        | Fault::Stall { for_us, .. }
        | Fault::Partition { for_us, .. }
        | Fault::PartitionOneWay { for_us, .. }
        | Fault::PartitionGroups { for_us, .. }
        | Fault::Delay { for_us, .. }
        | Fault::ClockDrift { for_us, .. }
        | Fault::SlowLink { for_us, .. }
        | Fault::Suspend { for_us, .. }
        | Fault::FreezeOne { for_us, .. }
        | Fault::ShortReads { for_us, .. }
        | Fault::ShortWrites { for_us, .. }
        | Fault::DnsFailure { for_us, .. }
        | Fault::Throttle { for_us, .. } => scale(for_us),
        Fault::Crash { restart_after_us, .. }
        | Fault::Kill { restart_after_us, .. }
        | Fault::Terminate { restart_after_us, .. }
        | Fault::Upgrade { restart_after_us, .. }
        | Fault::Rollback { restart_after_us, .. } => scale(restart_after_us),
        Fault::CrashLoop { up_us, .. } => scale(up_us),
        Fault::Late { extra_us, .. } | Fault::DnsDelay { extra_us, .. } => scale(extra_us),
        Fault::Disk(DiskFault::Latency { by_us, .. }) => scale(by_us),
        Fault::Redeliver { after_us, .. } => scale(after_us),
        Fault::ClockStep { by_us, .. } => {
            *by_us = if doubles { by_us.saturating_mul(2) } else { by_us.saturating_neg() };
        }
        Fault::LoseMessage { times, .. } => *times = if doubles { *times * 2 } else { 1 },
        _ => {}
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::search::{Profile, a_swarm};

    /// A mutated plan is valid and rarely equals its parent.
    #[test]
    fn mutants_are_valid_plans_that_differ_from_their_parents() {
        let swarm = a_swarm();
        let plan = |seed| swarm.plan(Seed(seed), &Profile::default());
        let mut same = 0;
        for seed in 0..1_000 {
            let (parent, other) = (plan(seed), plan(seed + 1_000));
            let mut random = Seed(seed).stream("mutation");
            let mut mutant = swarm.mutate(parent.clone(), &other, Seed(seed), &mut random);
            swarm.environment.admits(&mutant.faults).unwrap();
            assert!(mutant.faults.len() <= FAULTS_MAX.max(parent.faults.len()));
            assert_eq!(mutant.heal_at_us, parent.heal_at_us);
            mutant.seed = parent.seed;
            same += usize::from(mutant == parent);
        }
        assert!(same < 150, "{same} of 1000");
    }
}
