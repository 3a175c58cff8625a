//! The source of each run's plan. It follows the [`Mix`], except while a sweep works on its first
//! core faults.

use super::mix::{Mix, Slot};
use super::shard::Shard;

/// The length of the first rounds with programs, whose whole sweep is hardly longer than a usual round.
pub(super) const PROGRAM_ROUND: u64 = 24;

/// In the first depth, one run in this many is a random seed, so that a short sweep varies the workload.
const RANDOM_ONE_IN: u64 = 24;

/// The same for follow-ups, and for those of the probes, which pause a worker past its measured lease.
const FOLLOW_UP_ONE_IN: u64 = 8;
const RELEASE_ONE_IN: u64 = 4;

#[derive(Clone)]
pub(super) struct Schedule {
    mix: Mix,
    /// The runs that precede the mix. They are whole cycles, so that each shard continues with one.
    opening: Vec<Slot>,
}

impl Schedule {
    pub(super) fn plain(mix: Mix) -> Self {
        Self { mix, opening: Vec::new() }
    }

    /// Gives nearly all runs to the matrix until it has had `cells`. In the first round, the only
    /// follow-ups are the probes' `releases`.
    pub(super) fn opening_with(mix: Mix, mut cells: u64, releases: u64) -> Self {
        let mut opening = Vec::new();
        for run in 0_u64.. {
            let is_follow_up = if run < PROGRAM_ROUND {
                run % RELEASE_ONE_IN == 2 && run / RELEASE_ONE_IN < releases
            } else {
                run % FOLLOW_UP_ONE_IN == 2
            };
            opening.push(match cells {
                0 if run.is_multiple_of(mix.cycle()) => break,
                0 => mix.slot(run).0,
                _ if is_follow_up => Slot::Mutation,
                _ if (run + 1).is_multiple_of(RANDOM_ONE_IN) => Slot::Swarm,
                _ => {
                    cells -= 1;
                    Slot::Matrix
                }
            });
        }
        Self { mix, opening }
    }

    /// The source of a run of the whole sweep, and the number of earlier runs from that source.
    pub(super) fn slot(&self, run: u64) -> (Slot, u64) {
        let (slot, later) = match run.checked_sub(self.opening.len() as u64) {
            Some(run) => self.mix.slot(run),
            None => (self.opening_slot(run), 0),
        };
        let earlier = (0..run).zip(&self.opening).filter(|(_, other)| **other == slot);
        (slot, earlier.count() as u64 + later)
    }

    fn opening_slot(&self, run: u64) -> Slot {
        self.opening[usize::try_from(run).expect("an index fits in usize")]
    }

    /// The schedule of one shard, whose runs are numbered from 0.
    pub(super) fn of_shard(&self, shard: Shard) -> Self {
        let runs = 0..shard.runs(self.mix, self.opening.len() as u64);
        let opening = runs.map(|run| self.opening_slot(shard.run_in_sweep(self.mix, run)));
        Self { mix: self.mix, opening: opening.collect() }
    }

    /// The number of runs that include the first `cells` of the matrix, whose share must not be 0.
    pub(super) fn runs_with_cells(&self, mut cells: u64) -> u64 {
        for (run, slot) in (0..).zip(&self.opening) {
            if cells == 0 {
                return run;
            }
            cells -= u64::from(*slot == Slot::Matrix);
        }
        self.opening.len() as u64 + self.mix.runs_with_cells(cells)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_source_numbers_its_runs_without_a_gap() {
        for (cells, releases) in [(0, 0), (1, 8), (7, 0), (60, 3)] {
            let (schedule, mut had) =
                (Schedule::opening_with(Mix::PROGRAMS, cells, releases), [0; 3]);
            for run in 0..200 {
                let (slot, number) = schedule.slot(run);
                assert_eq!(number, had[slot as usize]);
                had[slot as usize] += 1;
                if slot == Slot::Matrix {
                    assert_eq!(schedule.runs_with_cells(number + 1), run + 1);
                }
            }
        }
    }

    #[test]
    fn a_shard_has_the_sources_of_its_runs() {
        let (mix, shard) = (Mix::PROGRAMS, Shard::new(2, 3).unwrap());
        let whole = Schedule::opening_with(mix, 45, 2);
        let part = whole.of_shard(shard);
        assert!((0..99).all(|run| part.slot(run).0 == whole.slot(shard.run_in_sweep(mix, run)).0));
    }

    #[test]
    fn the_first_depth_gets_nearly_all_runs() {
        let schedule = Schedule::opening_with(Mix::PROGRAMS, 160, 0);
        assert_eq!([20, 160].map(|cells| schedule.runs_with_cells(cells)), [20, 188]);
    }
}
