//! The fault matrix: every trigger of a few scenarios with every fault, singly and in pairs.
//!
//! Most of these bugs need one fault at the right moment, and some need two (Yuan et al., *Simple
//! Testing Can Prevent Most Critical Failures*, OSDI 2014). A run has few enough triggers to try
//! them all, which random times would not: freezing a worker just before its write is one cell.
//! Triggers that occur only during recovery are included.
//!
//! Cells are ordered so that a partial sweep runs the most productive ones: each trigger's first
//! occurrence with the most effective fault, then with the next fault, then later occurrences.
//! Pairs of early cells also come early. Scenarios share most triggers, so one leads and the others
//! advance more slowly.
//!
//! If the system has [core faults](super::core_faults), they come first.

mod block;
mod observed;
mod operating_system;
mod unmodified;

use std::sync::Arc;

use super::core_faults::{CoreFaults, PER_OTHER_CELL, listing};
use crate::fault::PlannedFault;
use crate::plan::Plan;
use crate::system::Scope;
use block::Block;

/// An ordered enumeration of plans, called cells.
pub struct Matrix {
    /// The faults of each scenario.
    blocks: Vec<Block>,
    /// The cells with at most one added fault, in order.
    singles: Vec<Single>,
    singles_per_pair: u64,
    core: Arc<CoreFaults>,
    /// The indices of the core faults that the sweep tries.
    selected: Vec<u64>,
    /// Selects the scenarios of the core faults.
    first_seed: u64,
    /// The number of runs with a fault that were made to build it.
    pub(super) probes: u64,
}

/// The list that a cell is from, and its index there.
enum Source {
    First(usize),
    Core(u64),
    Other(u64),
}

impl Default for Matrix {
    fn default() -> Self {
        Self::new(Vec::new(), Vec::new())
    }
}

/// A scenario and the faults to try in it.
pub struct Use {
    /// The base plan. It has faults only if the scenario tests recovery from them.
    pub plan: Plan,
    /// The scenario advances once in this many turns. Use a higher value if it overlaps with
    /// another.
    pub pace: usize,
    /// The faults to try.
    pub faults: Vec<Candidate>,
}

/// A fault at one trigger of a scenario.
pub struct Candidate {
    /// Identifies the trigger. Faults with the same value are never paired.
    pub scene: usize,
    /// The priority: lower ranks run first.
    pub rank: usize,
    /// The fault.
    pub fault: PlannedFault,
}

/// A cell with at most one added fault.
enum Single {
    Quiet(Box<Plan>),
    /// The indices of a block and one of its faults.
    Fault {
        block: usize,
        fault: usize,
    },
}

impl Matrix {
    /// Builds the matrix from scenarios, and from fixed plans that each run at a given turn.
    pub fn new(uses: Vec<Use>, as_they_are: Vec<(usize, Plan)>) -> Self {
        let mut blocks = Vec::new();
        let mut ranked = Vec::new();
        for (number, used) in uses.into_iter().enumerate() {
            if used.plan.faults.is_empty() {
                ranked.push((1 + number, Single::Quiet(Box::new(used.plan.clone()))));
            }
            let (block, turns) = Block::new(used);
            let fault = |(fault, turn)| (turn, Single::Fault { block: number, fault });
            ranked.extend(turns.into_iter().enumerate().map(fault));
            blocks.push(block);
        }
        let quiet = |(turn, plan)| (turn, Single::Quiet(Box::new(plan)));
        ranked.extend(as_they_are.into_iter().map(quiet));
        // The sort is stable within a turn.
        ranked.sort_by_key(|(turn, _)| *turn);
        Self {
            blocks,
            singles: ranked.into_iter().map(|(_, single)| single).collect(),
            singles_per_pair: 2,
            core: Arc::default(),
            selected: Vec::new(),
            first_seed: 0,
            probes: 0,
        }
    }

    /// Puts the core faults first, and removes the cells that repeat them or a fault-free run.
    pub(super) fn add_core(&mut self, core: &Arc<CoreFaults>, scope: &Scope, first_seed: u64) {
        self.selected = listing::faults_in(&core.listed, scope);
        if core.len() > 0 {
            let covered: Vec<_> =
                self.blocks.iter().map(|block| core.faults_in(block.plan())).collect();
            self.singles.retain(|single| match single {
                Single::Quiet(plan) => !core.has_scenario(plan),
                Single::Fault { block, fault } => {
                    !covered[*block].contains(self.blocks[*block].fault(*fault))
                }
            });
        }
        (self.core, self.first_seed) = (Arc::clone(core), first_seed);
    }

    /// Moves the first cell with a fault to the front, so that even the shortest sweep injects one.
    pub(super) fn start_with_fault(&mut self) {
        let first = self.singles.iter().position(|single| matches!(single, Single::Fault { .. }));
        if let Some(first) = first {
            self.singles[..=first].rotate_right(1);
        }
    }

    /// The number of cells with exactly this many faults.
    pub fn cells_with(&self, faults: usize) -> u64 {
        let of_single = |single: &Single| match single {
            Single::Quiet(_) => 0,
            Single::Fault { block, .. } => self.blocks[*block].plan().faults.len() + 1,
        };
        let singles = self.singles.iter().map(of_single).chain(self.core.fault_counts());
        let blocks = self.blocks.iter().filter(|block| block.plan().faults.len() + 2 == faults);
        singles.filter(|count| *count == faults).count() as u64
            + blocks.map(Block::pairs).sum::<u64>()
    }

    /// The total number of cells.
    pub fn cells(&self) -> u64 {
        self.core.first.len() as u64 + self.selected.len() as u64 + self.other_cells()
    }

    fn other_cells(&self) -> u64 {
        self.singles.len() as u64 + self.pairs()
    }

    fn pairs(&self) -> u64 {
        self.blocks.iter().map(Block::pairs).sum()
    }

    /// The plan of a cell, or `None` past the end. Every third cell is a pair, or every tenth with
    /// programs, until singles or pairs run out.
    pub fn plan(&self, cell: u64) -> Option<Plan> {
        match self.source(cell) {
            Source::First(index) => Some(self.core.first[index].clone()),
            Source::Core(index) => Some(self.core.plan(index, self.first_seed)),
            Source::Other(cell) => {
                match interleave(
                    cell,
                    self.singles.len() as u64,
                    self.singles_per_pair,
                    self.pairs(),
                ) {
                    Ok(single) => Some(self.single(single)),
                    Err(pair) => self.pair(pair),
                }
            }
        }
    }

    /// The index of a cell's core fault, if it is one.
    pub(super) fn core_fault(&self, cell: u64) -> Option<u64> {
        match self.source(cell) {
            Source::Core(index) => Some(index),
            Source::First(_) | Source::Other(_) => None,
        }
    }

    fn source(&self, cell: u64) -> Source {
        let Some(cell) = cell.checked_sub(self.core.first.len() as u64) else {
            return Source::First(usize::try_from(cell).expect("an index fits in usize"));
        };
        let count = self.selected.len() as u64;
        // At most one of these is above zero.
        let pairs = self.core.alternating.min(count).min(self.other_cells());
        let leading = self.core.uninterrupted.min(count) + pairs;
        let place = match cell.checked_sub(leading + pairs) {
            None => interleave(cell, leading, 1, pairs),
            Some(cell) => {
                interleave(cell, count - leading, PER_OTHER_CELL, self.other_cells() - pairs)
                    .map(|place| leading + place)
                    .map_err(|place| pairs + place)
            }
        };
        place.map_or_else(Source::Other, |place| {
            Source::Core(self.selected[usize::try_from(place).expect("an index fits in usize")])
        })
    }

    fn single(&self, number: u64) -> Plan {
        let number = usize::try_from(number).expect("an index fits in usize");
        match &self.singles[number] {
            Single::Quiet(plan) => Plan::clone(plan),
            Single::Fault { block, fault } => self.blocks[*block].single(*fault),
        }
    }

    /// The plan of a pair, in the order of their turns.
    fn pair(&self, number: u64) -> Option<Plan> {
        if number >= self.pairs() {
            return None;
        }
        let within = |turns| self.blocks.iter().map(|block| block.pairs_within(turns)).sum::<u64>();
        // Search this range for the first turn by which that many pairs have run.
        let (mut low, mut high) = (1, 1);
        while within(high) <= number {
            (low, high) = (high + 1, 2 * high);
        }
        while low < high {
            let middle = low.midpoint(high);
            if within(middle) > number { high = middle } else { low = middle + 1 }
        }
        let place = usize::try_from(number - within(low - 1)).expect("an index fits in usize");
        self.blocks.iter().filter_map(|block| block.pair_of_turn(low)).nth(place)
    }
}

/// Merges two lists, with one item of the second after every `size` of the first, until either runs out.
/// Returns the index of the item at `place` in the first list, or as the error that in the second.
fn interleave(place: u64, first_length: u64, size: u64, second_length: u64) -> Result<u64, u64> {
    let groups = second_length.min(first_length / size);
    match (place / (size + 1), place % (size + 1)) {
        (group, within) if group < groups && within == size => Err(group),
        (group, within) if group < groups => Ok(size * group + within),
        _ if place < groups + first_length => Ok(place - groups),
        _ => Err(place - first_length),
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;
    use crate::fault::{Fault, Trigger};
    use crate::search::quiet;
    use crate::world::LinkProfile;

    /// A scenario with two faults at each of nine triggers.
    pub(super) fn a_use(pace: usize) -> Use {
        let link = LinkProfile { latency_us_min: 1, latency_us_max: 1 };
        let plan = Plan { link, ..Plan::new(pace.into(), 1) };
        let candidate = |number: u64| {
            let scene = usize::try_from(number / 2).unwrap();
            let trigger = Trigger::At { at_us: number / 2 };
            let fault = Fault::Freeze { host: "a".into(), for_us: 1 + number % 2 };
            let rank = scene * 2 % 7;
            Candidate { scene, rank, fault: PlannedFault { trigger, fault } }
        };
        Use { plan, pace, faults: (0..18).map(candidate).collect() }
    }

    /// Faults at the same trigger are not paired.
    #[test]
    fn cells_are_contiguous_even_with_few_pairs() {
        let mut alone = a_use(1);
        alone.faults.truncate(5);
        for candidate in &mut alone.faults[1..] {
            candidate.scene = 0;
        }
        let matrix = Matrix::new(vec![alone], Vec::new());
        assert!(matrix.cells_with(2) < matrix.cells_with(1) / 2);
        assert!((0..matrix.cells()).all(|cell| matrix.plan(cell).is_some()));
        assert!(matrix.plan(matrix.cells()).is_none());
    }

    #[test]
    fn every_cell_has_a_distinct_plan() {
        let as_it_is = Plan { work: "as it is".into(), ..a_use(9).plan };
        let matrix = Matrix::new(vec![a_use(1), a_use(4)], vec![(3, as_it_is)]);
        let cells = matrix.cells();
        let plans: Vec<_> = (0..cells).map(|cell| matrix.plan(cell).unwrap()).collect();
        assert!(matrix.plan(cells).is_none());
        let different: BTreeSet<_> = plans.iter().map(|plan| format!("{plan:?}")).collect();
        assert_eq!(different.len(), plans.len());
        for faults in 0..=2 {
            let with = plans.iter().filter(|plan| plan.faults.len() == faults).count() as u64;
            assert_eq!(with, matrix.cells_with(faults));
        }
        assert_eq!(matrix.cells_with(0), 3);
    }

    #[test]
    fn two_faults_give_two_singles_and_one_pair() {
        // The till freezes at the beginning, a moment later, or both.
        let freeze = |scene, at_us| {
            let fault = Fault::Freeze { host: "till".into(), for_us: 1_000 };
            Candidate {
                scene,
                rank: scene,
                fault: PlannedFault { trigger: Trigger::At { at_us }, fault },
            }
        };
        let plan = quiet("two loaves".into());
        let sale = Use { plan, pace: 1, faults: vec![freeze(0, 0), freeze(1, 500)] };
        let matrix = Matrix::new(vec![sale], Vec::new());
        assert_eq!([0, 1, 2].map(|faults| matrix.cells_with(faults)), [1, 2, 1]);
    }

    #[test]
    fn a_lower_rank_runs_first() {
        let freeze = |for_us| PlannedFault {
            trigger: Trigger::At { at_us: 0 },
            fault: Fault::Freeze { host: "till".into(), for_us },
        };
        let short = Candidate { scene: 0, rank: 5, fault: freeze(1_000) };
        let long = Candidate { scene: 0, rank: 0, fault: freeze(900_000) };
        let sale = Use { plan: quiet("two loaves".into()), pace: 1, faults: vec![short, long] };
        let matrix = Matrix::new(vec![sale], Vec::new());
        assert_eq!(matrix.plan(1).unwrap().faults, [freeze(900_000)], "the lower rank comes first");
        assert_eq!(matrix.cells_with(2), 0, "both faults have the same trigger");
    }
}
