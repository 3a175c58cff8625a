//! A total order on plans, which guarantees that shrinking terminates.

use serde_json::Value;

use super::numbers;
use super::words::Words;
use crate::fault::simpler;
use crate::plan::Plan;
use crate::plan::data::{Kind, places};
use crate::world::LinkProfile;

/// The size of a plan. Fields are compared in order.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) struct Size {
    faults: usize,
    /// The number of list entries in the workload.
    entries: usize,
    /// The complexity of the fault kinds, plus the number of workload fields.
    complexity: u64,
    /// The number of hosts that the faults name.
    hosts: usize,
    /// The number of references to hosts other than the first of their role.
    others: usize,
    /// The lengths of the workload's strings and the indices of its variants.
    words: usize,
    /// The complexity of the network settings.
    network: u64,
    /// The sum of the weights of all numbers.
    numbers: u128,
}

/// The constant latencies to try, simplest first.
pub(super) const STEADY_LATENCY_US: [u64; 4] = [1_000, 200, 5_000, 10_000];

impl Size {
    pub(super) fn of(plan: &Plan, fixed: &[String], words: &Words) -> Self {
        let targets = plan.faults.iter().flat_map(|planned| planned.fault.hosts());
        let places = places(&plan.work, fixed);
        let lists = places.iter().filter(|(_, kind)| *kind == Kind::List);
        let entries =
            |list: &str| plan.work.pointer(list).and_then(Value::as_array).map_or(0, Vec::len);
        let kinds = plan.faults.iter().map(|planned| simpler::complexity(planned.fault.kind()));
        Self {
            faults: plan.faults.len(),
            entries: lists.map(|(list, _)| entries(list)).sum(),
            complexity: kinds.sum::<u64>() + places.len() as u64,
            hosts: targets.count(),
            others: words.named(plan).into_iter().filter(|host| !words.is_first(host)).count(),
            words: words.weight(&plan.work, &places),
            network: 2 * network(plan.link) + u64::from(!plan.order.is_uniform()),
            numbers: numbers::of(plan, fixed)
                .iter()
                .map(|number| u128::from(number.weight()))
                .sum(),
        }
    }
}

fn network(link: LinkProfile) -> u64 {
    let LinkProfile { latency_us_min, latency_us_max } = link;
    let place = STEADY_LATENCY_US.iter().position(|us| *us == latency_us_min);
    match place {
        Some(place) if latency_us_min == latency_us_max => place as u64,
        _ => STEADY_LATENCY_US.len() as u64 + latency_us_max - latency_us_min,
    }
}

#[cfg(test)]
mod tests {
    use crate::fault::FaultKind;
    use crate::fault::simpler::{complexity, kinds, one_step};
    use crate::random::Seed;
    use crate::search::{Profile, a_swarm};

    /// The table of simpler kinds must agree with the simplifications actually produced.
    #[test]
    fn every_simplification_has_a_kind_listed_as_simpler() {
        let swarm = a_swarm();
        let general = FaultKind::ALL.iter().filter(|kind| kind.as_proxy().is_none());
        let cases = general.flat_map(|kind| (0..20).map(|seed| (*kind, Seed(seed))));
        let faults = cases.filter_map(|(kind, seed)| swarm.fault(kind, seed, &Profile::default()));
        let mut simplified = std::collections::BTreeSet::new();
        for fault in faults.map(|planned| planned.fault) {
            for form in one_step(&fault) {
                assert!(kinds(fault.kind()).contains(&form.kind()), "{fault} became {form}");
                assert!(complexity(form.kind()) < complexity(fault.kind()));
                simplified.insert((fault.kind(), form.kind()));
            }
        }
        let expected =
            FaultKind::ALL.iter().flat_map(|kind| kinds(*kind).iter().map(|to| (*kind, *to)));
        assert_eq!(simplified, expected.collect());
    }
}
