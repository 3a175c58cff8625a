//! The matrix cells of one scenario.

use super::Use;
use crate::fault::PlannedFault;
use crate::plan::Plan;

/// The faults of a scenario, in priority order.
pub(super) struct Block {
    plan: Plan,
    pace: usize,
    /// Each fault with the index of its trigger.
    faults: Vec<(usize, PlannedFault)>,
    /// For each fault, the number of pairs among it and the earlier faults.
    pairs_up_to: Vec<u64>,
}

impl Block {
    /// Orders a scenario's faults by rank, and returns the turn of each.
    pub(super) fn new(used: Use) -> (Self, Vec<usize>) {
        let Use { plan, pace, mut faults } = used;
        faults.sort_by_key(|fault| fault.rank);
        let turns = faults.iter().map(|fault| (fault.rank + 1) * pace).collect();
        let faults: Vec<_> = faults.into_iter().map(|fault| (fault.scene, fault.fault)).collect();
        let mut of_scene = vec![0; faults.iter().map(|(scene, _)| scene + 1).max().unwrap_or(0)];
        let mut pairs = 0;
        let pairs_up_to = (0_u64..)
            .zip(&faults)
            .map(|(before, (scene, _))| {
                let same: &mut u64 = &mut of_scene[*scene];
                pairs += before - *same;
                *same += 1;
                pairs
            })
            .collect();
        (Self { plan, pace, faults, pairs_up_to }, turns)
    }

    /// The base plan.
    pub(super) fn plan(&self) -> &Plan {
        &self.plan
    }

    /// The fault with this index.
    pub(super) fn fault(&self, number: usize) -> &PlannedFault {
        &self.faults[number].1
    }

    /// The number of pairs of faults with different triggers.
    pub(super) fn pairs(&self) -> u64 {
        self.pairs_up_to.last().copied().unwrap_or(0)
    }

    /// The base plan with one added fault.
    pub(super) fn single(&self, number: usize) -> Plan {
        self.plan_with(&[number])
    }

    /// The number of pairs scheduled within this many turns.
    pub(super) fn pairs_within(&self, turns: u64) -> u64 {
        (turns / self.pace as u64).min(self.pairs())
    }

    /// The plan with the pair of a turn.
    pub(super) fn pair_of_turn(&self, turn: u64) -> Option<Plan> {
        let number = self.pairs_within(turn);
        let is_its_turn = number > self.pairs_within(turn - 1);
        is_its_turn.then(|| self.plan_with(&self.pair(number - 1)))
    }

    /// All pairs of the first faults come before any with a later one.
    fn pair(&self, number: u64) -> [usize; 2] {
        let other = self.pairs_up_to.partition_point(|pairs| *pairs <= number);
        let before = other.checked_sub(1).map_or(0, |last| self.pairs_up_to[last]);
        let is_elsewhere = |one: &usize| self.faults[*one].0 != self.faults[other].0;
        let place = usize::try_from(number - before).expect("an index fits in usize");
        let one = (0..other).filter(is_elsewhere).nth(place);
        [one.expect("the index is below the count"), other]
    }

    fn plan_with(&self, faults: &[usize]) -> Plan {
        let mut plan = self.plan.clone();
        plan.faults.extend(faults.iter().map(|number| self.faults[*number].1.clone()));
        plan
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::super::tests::a_use;
    use super::*;

    #[test]
    fn faults_of_different_scenes_pair_once_earliest_first() {
        let (block, _) = Block::new(a_use(1));
        let pairs: Vec<_> = (0..block.pairs()).map(|number| block.pair(number)).collect();
        let scene = |number: usize| block.faults[number].0;
        assert!(pairs.iter().all(|[one, other]| one < other && scene(*one) != scene(*other)));
        assert!(pairs.is_sorted_by_key(|[_, other]| *other));
        let different: BTreeSet<_> = pairs.iter().collect();
        assert_eq!(different.len(), pairs.len());
        let all = 0..block.faults.len();
        let of_one_scene =
            all.clone().map(|other| (0..other).filter(|one| scene(*one) == scene(other)).count());
        let expected = all.len() * (all.len() - 1) / 2 - of_one_scene.sum::<usize>();
        assert_eq!(pairs.len(), expected);
    }

    #[test]
    fn the_pace_sets_the_interval_between_pairs() {
        let pace = 3;
        let (block, _) = Block::new(a_use(3));
        let had = (1..=30).filter(|turn| block.pair_of_turn(*turn).is_some());
        assert_eq!(had.count(), 10);
        assert!(block.pair_of_turn(pace * block.pairs()).is_some());
        assert!(block.pair_of_turn(pace * (block.pairs() + 1)).is_none());
    }
}
