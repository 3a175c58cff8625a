//! Core faults: the few single faults that any production request meets, at every site of a system
//! with programs.
//!
//! The list is finite, so a verdict can say how much of it was tried. Rainmaker fails each HTTP call in
//! a few fixed ways too (Chen et al., NSDI 2023).
//!
//! Sites come from several fault-free runs with different seeds and latencies, called scenarios. A cell
//! repeats one of them exactly until its fault, so the fault is certain to be injected.

pub(super) mod catalogue;
pub(super) mod pauses;
pub(super) mod scenarios;
pub(super) mod site;

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::census::Census;
use super::hold;
use crate::fault::PlannedFault;
use crate::plan::{DAY_US, Plan};
use catalogue::{Catalogue, Cell, CoreFault, Place};
use site::{Occurrence, SiteKey};

/// The matrix runs this many core faults before each of its other cells.
pub(super) const PER_OTHER_CELL: u64 = 4;

/// The size of a system's list of core faults.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(crate) struct CoreSize {
    pub(crate) sites: u64,
    pub(crate) total: u64,
    /// The length of a sweep that tries them all.
    pub(crate) runs: u64,
}

/// The core faults of a system, most promising first.
#[derive(Default)]
pub(super) struct CoreFaults {
    /// The plans that run first: fault-free ones that failed, and those that the system suspects.
    pub(super) first: Vec<Plan>,
    scenarios: Vec<Plan>,
    /// Each core fault, in every scenario that suits it, with the index of that scenario.
    cells: Vec<Vec<(usize, Cell)>>,
    /// The most occurrences of each site in one scenario, idle ones apart.
    pub(super) sites: BTreeMap<SiteKey, usize>,
    /// The number of sites at which the fault model allows a core fault.
    pub(super) sites_with_faults: u64,
}

impl CoreFaults {
    pub(super) fn new(catalogue: &Catalogue, scenarios: &[(Plan, &Census)]) -> Self {
        let mut core = Self::default();
        let mut options = BTreeMap::<(SiteKey, CoreFault), Vec<_>>::new();
        for (plan, census) in scenarios {
            if !census.has_passed {
                core.first.push(plan.clone());
                continue;
            }
            let mut counts = BTreeMap::new();
            let distinct = site::distinct(site::occurrences(census).inspect(|occurrence| {
                *counts.entry(occurrence.key.clone()).or_insert(0) +=
                    usize::from(!occurrence.is_idle());
            }));
            for (key, count) in counts {
                let most = core.sites.entry(key).or_default();
                *most = count.max(*most);
            }
            let landmarks = site::landmarks(&distinct);
            for occurrence in &distinct {
                let is_landmark = landmarks.contains(&occurrence.site.scene);
                let place =
                    Place { is_landmark, is_covered: is_covered(occurrence, &distinct, census) };
                for cell in catalogue.cells(occurrence, census, place) {
                    let all = options.entry((occurrence.key.clone(), cell.kind)).or_default();
                    all.push((core.scenarios.len(), cell));
                }
            }
            core.scenarios.push(plan.clone());
        }
        let sites: BTreeSet<_> = options.keys().map(|(site, _)| site).collect();
        core.sites_with_faults = sites.len() as u64;
        core.cells = options.into_values().collect();
        core.order();
        core
    }

    /// Keeps the best scenarios of each cell, and sorts the cells so that their kinds take turns.
    fn order(&mut self) {
        for options in &mut self.cells {
            options.sort_by_key(|(_, cell)| cell.rank);
            let best = options[0].1.rank;
            options.retain(|(_, cell)| cell.rank <= best + 1);
        }
        // Of two equal sites, the later one is closer to the result of the work.
        self.cells
            .sort_by_key(|options| (options[0].1.rank, std::cmp::Reverse(options[0].1.at_us)));
        let mut earlier = Vec::new();
        for options in &mut self.cells {
            let cell = &mut options[0].1;
            let family = std::mem::discriminant(&cell.kind);
            cell.rank = 2 * cell.rank + earlier.iter().filter(|other| **other == family).count();
            earlier.push(family);
        }
        self.cells.sort_by_key(|options| (options[0].1.rank, options[0].1.kind));
    }

    /// The number of core faults.
    pub(super) fn len(&self) -> u64 {
        self.cells.len() as u64
    }

    /// The number of matrix cells up to the last core fault.
    pub(super) fn matrix_cells(&self) -> u64 {
        self.first.len() as u64 + self.len() + self.len().saturating_sub(1) / PER_OTHER_CELL
    }

    /// The plan of a core fault. Sweeps with different first seeds choose different scenarios.
    pub(super) fn plan(&self, index: u64, first_seed: u64) -> Plan {
        let place = |number: u64| usize::try_from(number).expect("an index fits in usize");
        let options = &self.cells[place(index)];
        let (scenario, cell) =
            &options[place(index.wrapping_add(first_seed) % options.len() as u64)];
        with_faults(&self.scenarios[*scenario], &cell.faults, cell.at_us)
    }

    /// The number of faults in each plan.
    pub(super) fn fault_counts(&self) -> impl Iterator<Item = usize> {
        let cells = self.cells.iter().map(|options| options[0].1.faults.len());
        self.first.iter().map(|plan| plan.faults.len()).chain(cells)
    }

    /// Whether `plan` is a fault-free run that has already passed.
    pub(super) fn has_scenario(&self, plan: &Plan) -> bool {
        self.scenarios.contains(plan)
    }

    /// The single faults of the cells for the scenario `plan`.
    pub(super) fn faults_in(&self, plan: &Plan) -> BTreeSet<&PlannedFault> {
        let options = self.cells.iter().flatten();
        let cells = options.filter(|(scenario, _)| self.scenarios[*scenario] == *plan);
        cells
            .filter_map(|(_, cell)| cell.faults.first().filter(|_| cell.faults.len() == 1))
            .collect()
    }
}

/// Adds faults that are injected at `at_us`. The plan heals late enough not to cut them short.
pub(super) fn with_faults(plan: &Plan, faults: &[PlannedFault], at_us: u64) -> Plan {
    /// The time for which a fault without a duration stays armed.
    const MARGIN_US: u64 = 1_000_000;
    let mut faults = faults.to_vec();
    let held_us = faults.iter_mut().filter_map(|one| hold::held_us(&mut one.fault).copied()).max();
    let ends_us = (at_us + held_us.unwrap_or(0) + MARGIN_US).next_multiple_of(MARGIN_US);
    let mut plan = Plan { heal_at_us: plan.heal_at_us.max(ends_us.min(DAY_US)), ..plan.clone() };
    plan.faults.extend(faults);
    plan
}

/// Whether the next step of an event's host is a request among `distinct`, in the same instant.
fn is_covered(event: &Occurrence<'_>, distinct: &[Occurrence<'_>], census: &Census) -> bool {
    let (moment, scene) = (event.site.moment, event.site.scene);
    let later = census.moments.iter().enumerate().skip(scene + 1);
    let mut at_once =
        later.take_while(|(_, next)| census.times_us[*next] == census.times_us[moment]);
    at_once.find(|(_, next)| next.host() == moment.host()).is_some_and(|(next, _)| {
        distinct.iter().any(|other| other.site.scene == next && other.site.is_request)
    })
}
