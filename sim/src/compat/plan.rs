//! Generation, mutation and shrinking of the reference system's plans outside a sweep.

use std::ops::RangeInclusive;

use holdover_engine::fault::{FaultKind, PlannedFault};
use holdover_engine::random::Seed;
use holdover_engine::world::{LinkProfile, Order};
use holdover_harness::plan::Plan;
use holdover_harness::run::Finding;
use holdover_harness::search::{Profile, Swarm};
use holdover_harness::shrink::{Effort, Progress, Shrunk};
use holdover_harness::sweep::Sweep;
use holdover_model::design::Design;
use holdover_reference::stack::{Effect, Intervention};
use holdover_reference::work::{self, PlannedIntervention};
use proptest::collection::vec;
use proptest::num::u64::ANY as ANY_SEED;
use proptest::prelude::{Just, Strategy, prop_oneof};
use proptest::sample::select;
use rand_chacha::ChaCha8Rng;
use serde::{Deserialize, Serialize};

use super::stack::work_of;

/// A strategy for plans of the reference system under the default design.
pub fn any() -> impl Strategy<Value = Plan> {
    any_for(Design::default())
}

/// A strategy for plans of the reference system under `design`, with up to six temporary faults.
pub fn any_for(design: Design) -> impl Strategy<Value = Plan> {
    let swarm = swarm(design.clone());
    let mut kinds = swarm.targets.kinds(&swarm.environment);
    // Several permanent faults could leave no worker.
    kinds.retain(|kind| !kind.is_for_good());
    let heal_at_us = Profile::default().heal_at_us();
    let parts = (ANY_SEED, link(), order(), work::any_for(design), faults(&kinds, 0..=6));
    parts.prop_map(move |(seed, link, order, work, faults)| {
        Plan { seed: Seed(seed), heal_at_us, order, link, work, faults }.any()
    })
}

/// A strategy for `count` faults of the given `kinds` on the reference system's hosts.
pub fn faults(
    kinds: &[FaultKind],
    count: RangeInclusive<usize>,
) -> impl Strategy<Value = Vec<PlannedFault>> + use<> {
    let swarm = swarm(Design::default());
    let generate = move |(kind, seed)| swarm.fault(kind, Seed(seed), &Profile::default());
    let fault =
        (select(kinds.to_vec()), ANY_SEED).prop_filter_map("outside the fault model", generate);
    vec(fault, count)
}

/// A strategy for ranges of network latency.
pub fn link() -> impl Strategy<Value = LinkProfile> {
    let Profile { latency_us_min, latency_us_max, .. } = Profile::default();
    (latency_us_min..=latency_us_max).prop_flat_map(move |max| {
        (latency_us_min..=max)
            .prop_map(move |min| LinkProfile { latency_us_min: min, latency_us_max: max })
    })
}

/// A strategy for packet orderings.
pub fn order() -> impl Strategy<Value = Order> {
    let priority = (1_u32..=4).prop_map(|depth| Order::Priority { depth });
    prop_oneof![Just(Order::Uniform), priority, Just(Order::Race)]
}

/// Calls [`Swarm::mutate`] for the reference system.
///
/// # Panics
///
/// Panics if `parent` belongs to another system.
pub fn mutate(parent: &Plan, other: &Plan, seed: Seed, random: &mut ChaCha8Rng) -> Plan {
    swarm(work_of(parent).design).mutate(parent.clone(), other, seed, random)
}

/// Like [`Sweep::shrink`] for the reference system, but runs each candidate with `run`.
///
/// # Panics
///
/// Panics if `plan` belongs to another system.
pub fn shrink(
    plan: &Plan,
    finding: &Finding,
    effort: Effort,
    run: &dyn Fn(&Plan) -> Option<Finding>,
    progress: &mut dyn FnMut(Progress),
) -> Option<Shrunk> {
    let Swarm { system, targets, .. } = swarm(work_of(plan).design);
    holdover_harness::shrink::shrink(
        (&system, &targets.hosts),
        plan,
        finding,
        effort,
        run,
        progress,
    )
}

fn swarm(design: Design) -> Swarm {
    let Sweep { system, guide, .. } = Sweep::new(design);
    Swarm { system, targets: guide.targets(), environment: guide.environment() }
}

/// The revocation of a lease in the reference system. Converts to a [`PlannedIntervention`].
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Revocation {
    /// The time since the start of the run.
    pub at_us: u64,
    /// The effect whose resource loses its lease.
    pub effect: Effect,
}

impl From<Revocation> for PlannedIntervention {
    fn from(Revocation { at_us, effect }: Revocation) -> Self {
        Self { at_us, intervention: Intervention::Revoke(effect) }
    }
}
