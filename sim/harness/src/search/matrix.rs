//! Every moment of a few runs with every fault, singly and in pairs.
//!
//! Most of these bugs need one fault at the right moment, some need two (Yuan et al., *Simple
//! Testing Can Prevent Most Critical Failures*, OSDI 2014). There are so few moments in a run that
//! all can be tried, which no draw of times would do: a worker that is frozen in the millisecond
//! before its write leaves is one cell here. So is every moment that there is only because
//! something has gone wrong before.
//!
//! The cells stand in an order in which what has been seen to break systems comes first: each kind
//! of moment at its first occurrence with the most telling fault, then with the next, then later
//! occurrences; and pairs of what comes first come early, too. Most uses have most moments in
//! common, so one of them goes ahead and the others follow at a slower pace. Whoever runs only a
//! part of the matrix so runs the better part.

mod block;
mod observed;

use crate::fault::PlannedFault;
use crate::plan::Plan;
use block::Block;

/// Every cell of the matrix, and the plan that each is.
///
/// ```
/// # use holdover::fault::{Fault, PlannedFault, Trigger};
/// use holdover::search::{Candidate, Matrix, Use, quiet};
///
/// // The till freezes at the beginning, a moment later, or both.
/// let freeze = |scene, at_us| {
///     let fault = Fault::Freeze { host: "till".into(), for_us: 1_000 };
///     Candidate { scene, rank: scene, fault: PlannedFault { trigger: Trigger::At { at_us }, fault } }
/// };
/// let plan = quiet("two loaves".into());
/// let sale = Use { plan, pace: 1, faults: vec![freeze(0, 0), freeze(1, 500)] };
/// let matrix = Matrix::new(vec![sale], Vec::new());
/// assert_eq!([0, 1, 2].map(|faults| matrix.cells_with(faults)), [1, 2, 1]);
/// ```
#[derive(Default)]
pub struct Matrix {
    /// What can go wrong in each use.
    blocks: Vec<Block>,
    /// The cells in which nothing or one thing goes wrong, in their order.
    singles: Vec<Single>,
}

/// A way to use the system, and what can go wrong in it.
///
/// ```
/// use holdover::search::{Matrix, Use, quiet};
///
/// let sale = |work: &str, pace| Use { plan: quiet(work.into()), pace, faults: Vec::new() };
/// let matrix = Matrix::new(vec![sale("two loaves", 1), sale("three loaves", 4)], Vec::new());
/// assert_eq!(matrix.plan(1).unwrap().work, "three loaves");
/// ```
pub struct Use {
    /// What is done. Nothing goes wrong in it but what the system is to recover from.
    pub plan: Plan,
    /// Only every so many turns is one of its cells next: the more it has in common with another
    /// use, the fewer.
    pub pace: usize,
    /// What can go wrong in it.
    pub faults: Vec<Candidate>,
}

/// A fault at a moment of a use.
///
/// ```
/// # use holdover::fault::{Fault, PlannedFault, Trigger};
/// use holdover::search::{Candidate, Matrix, Use, quiet};
///
/// # let freeze = |for_us| PlannedFault {
/// #     trigger: Trigger::At { at_us: 0 },
/// #     fault: Fault::Freeze { host: "till".into(), for_us },
/// # };
/// let short = Candidate { scene: 0, rank: 5, fault: freeze(1_000) };
/// let long = Candidate { scene: 0, rank: 0, fault: freeze(900_000) };
/// let sale = Use { plan: quiet("two loaves".into()), pace: 1, faults: vec![short, long] };
/// let matrix = Matrix::new(vec![sale], Vec::new());
/// assert_eq!(matrix.plan(1).unwrap().faults, [freeze(900_000)], "the lower rank comes first");
/// assert_eq!(matrix.cells_with(2), 0, "they strike at the same moment");
/// ```
pub struct Candidate {
    /// Which moment: two faults at one are no pair.
    pub scene: usize,
    /// How soon it is worth a run: the lower, the more telling.
    pub rank: usize,
    /// The fault.
    pub fault: PlannedFault,
}

/// A cell in which nothing or one thing goes wrong.
enum Single {
    Quiet(Box<Plan>),
    /// One of the faults of a block, by their places.
    Fault {
        block: usize,
        fault: usize,
    },
}

impl Matrix {
    /// The matrix of these uses, and of plans that are run as they are, each at its turn.
    ///
    /// ```
    /// use holdover::search::{Matrix, Use, quiet};
    ///
    /// let sale = Use { plan: quiet("two loaves".into()), pace: 1, faults: Vec::new() };
    /// let known = quiet("what went wrong last week".into());
    /// let matrix = Matrix::new(vec![sale], vec![(0, known.clone())]);
    /// assert_eq!(matrix.plan(0), Some(known), "its turn is the first");
    /// ```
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
        // What has the same turn keeps its order.
        ranked.sort_by_key(|(turn, _)| *turn);
        Self { blocks, singles: ranked.into_iter().map(|(_, single)| single).collect() }
    }

    /// How many cells have so many faults.
    ///
    /// ```
    /// # let shop = holdover::system("shop", |world| {
    /// #     world.client("buyer", || async {
    /// #         holdover::point("at-the-till").await;
    /// #         holdover::point("paid").await;
    /// #     });
    /// # });
    /// let search = shop.sweep().search();
    /// let matrix = search.matrix();
    /// assert!(matrix.cells_with(0) < matrix.cells_with(1));
    /// ```
    pub fn cells_with(&self, faults: usize) -> u64 {
        let quiet = |single: &&Single| matches!(single, Single::Quiet(_));
        let quiet = if faults == 0 { self.singles.iter().filter(quiet).count() as u64 } else { 0 };
        let of_block = |block: &Block| match faults.checked_sub(block.plan().faults.len()) {
            Some(1) => block.singles(),
            Some(2) => block.pairs(),
            _ => 0,
        };
        quiet + self.blocks.iter().map(of_block).sum::<u64>()
    }

    /// How many cells there are.
    ///
    /// ```
    /// # let shop = holdover::system("shop", |world| {
    /// #     world.client("buyer", || async {
    /// #         holdover::point("at-the-till").await;
    /// #         holdover::point("paid").await;
    /// #     });
    /// # });
    /// let search = shop.sweep().search();
    /// let cells = search.matrix().cells();
    /// assert!(cells < 1_000, "the usual sweep does not get to the end of {cells}");
    /// ```
    pub fn cells(&self) -> u64 {
        self.singles.len() as u64 + self.pairs()
    }

    fn pairs(&self) -> u64 {
        self.blocks.iter().map(Block::pairs).sum()
    }

    /// The plan of a cell; `None` beyond the last.
    ///
    /// Every third cell is one of a pair, as long as there are others.
    ///
    /// ```
    /// # let shop = holdover::system("shop", |world| {
    /// #     world.client("buyer", || async {
    /// #         holdover::point("at-the-till").await;
    /// #         holdover::point("paid").await;
    /// #     });
    /// # });
    /// let search = shop.sweep().search();
    /// let matrix = search.matrix();
    /// assert_eq!(matrix.plan(1).unwrap().faults.len(), 1);
    /// assert!(matrix.plan(matrix.cells()).is_none());
    /// ```
    pub fn plan(&self, cell: u64) -> Option<Plan> {
        let (singles, pairs) = (self.singles.len() as u64, self.pairs());
        // As long as there are two of the others for each pair, and a pair for each two of them.
        let threes = pairs.min(singles / 2);
        match (cell / 3, cell % 3) {
            (three, 2) if three < threes => self.pair(three),
            (three, place) if three < threes => Some(self.single(2 * three + place)),
            _ if cell < threes + singles => Some(self.single(cell - threes)),
            _ => self.pair(cell - singles),
        }
    }

    fn single(&self, number: u64) -> Plan {
        let number = usize::try_from(number).expect("a list of that many was made");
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
        // The first turn within which that many have had theirs: it lies in this range.
        let (mut low, mut high) = (1, 1);
        while within(high) <= number {
            (low, high) = (high + 1, 2 * high);
        }
        while low < high {
            let middle = low.midpoint(high);
            if within(middle) > number { high = middle } else { low = middle + 1 }
        }
        let place = usize::try_from(number - within(low - 1)).expect("there are few blocks");
        self.blocks.iter().filter_map(|block| block.pair_of_turn(low)).nth(place)
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;
    use crate::fault::{Fault, Trigger};
    use crate::random::Seed;
    use crate::world::{LinkProfile, Order};

    /// A use with two faults at each of nine moments.
    pub(super) fn a_use(pace: usize) -> Use {
        let plan = Plan {
            seed: Seed(0),
            heal_at_us: 1,
            order: Order::Uniform,
            link: LinkProfile { latency_us_min: 1, latency_us_max: 1 },
            work: pace.into(),
            faults: Vec::new(),
        };
        let candidate = |number: u64| {
            let scene = usize::try_from(number / 2).unwrap();
            let trigger = Trigger::At { at_us: number / 2 };
            let fault = Fault::Freeze { host: "a".into(), for_us: 1 + number % 2 };
            let rank = scene * 2 % 7;
            Candidate { scene, rank, fault: PlannedFault { trigger, fault } }
        };
        Use { plan, pace, faults: (0..18).map(candidate).collect() }
    }

    /// Faults at one moment make no pairs.
    #[test]
    fn there_is_no_gap_where_there_are_few_pairs() {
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
    fn every_cell_is_another_plan_up_to_the_last() {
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
}
