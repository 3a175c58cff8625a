//! The follow-ups that wait for a run. They take most of the places of random mutations.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use crate::plan::Plan;

/// One mutation slot in this many stays a random mutation, however many follow-ups wait.
const MUTATION_ONE_IN: u64 = 5;

/// A plan, after its rank in the queue.
pub(crate) type FollowUp = (u64, Plan);

/// The follow-ups of a site that a fault-free run lacks, after the site's fingerprint.
pub(crate) type NewSite = (u64, Vec<FollowUp>);

#[derive(Clone, Default, Serialize, Deserialize)]
pub(in crate::search) struct Queue {
    #[serde(rename = "queue")]
    waiting: Vec<FollowUp>,
    /// The number of mutation slots in earlier rounds.
    slots_before: u64,
    /// The fingerprints of the new sites and plans that have been queued or run.
    #[serde(default)]
    known: BTreeSet<u64>,
    /// The number of plans that have been queued.
    #[serde(default)]
    pub(in crate::search) found: u64,
}

impl Queue {
    /// Marks a plan or site as known. Returns whether it was new.
    pub(in crate::search) fn note(&mut self, fingerprint: u64) -> bool {
        self.known.insert(fingerprint)
    }

    pub(super) fn knows(&self, fingerprint: u64) -> bool {
        self.known.contains(&fingerprint)
    }

    /// The mutation slot of the follow-up with this number, for a sweep without random mutations.
    pub(in crate::search) fn slot_of(place: u64) -> u64 {
        place + place / (MUTATION_ONE_IN - 1)
    }

    pub(in crate::search) fn len(&self) -> u64 {
        self.waiting.len() as u64
    }

    /// The plan for a mutation slot, if enough are waiting.
    pub(in crate::search) fn get(&self, slot: u64) -> Option<&Plan> {
        let index = places(slot).checked_sub(places(self.slots_before))?;
        let (_, plan) = self.waiting.get(usize::try_from(index).ok()?)?;
        (places(slot + 1) > places(slot)).then_some(plan)
    }

    /// Drops the plans that the first `slots` mutation slots used, and adds those of the new ones that
    /// repeat no other.
    pub(in crate::search) fn end_round(
        &mut self,
        slots: u64,
        mut new: Vec<FollowUp>,
        sites: Vec<NewSite>,
    ) {
        let used = usize::try_from(places(slots) - places(self.slots_before)).unwrap_or(usize::MAX);
        self.waiting.drain(..used.min(self.waiting.len()));
        self.slots_before = slots;
        new.extend(sites.into_iter().filter(|(site, _)| self.note(*site)).flat_map(|(_, all)| all));
        new.retain(|(_, plan)| self.note(super::of_plan(plan)));
        self.found += new.len() as u64;
        self.waiting.extend(new);
        self.waiting.sort_by_key(|(rank, _)| *rank);
    }
}

/// The number of follow-ups that fit into the first `slots` mutation slots.
fn places(slots: u64) -> u64 {
    slots - slots / MUTATION_ONE_IN
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::search::quiet;

    #[test]
    fn each_follow_up_runs_once_and_leaves_room_for_mutations() {
        let follow_up = |number: u64| (number, quiet(number.into()));
        let mut queue = Queue::default();
        queue.end_round(0, [3, 1, 1, 0, 2, 5].map(follow_up).into(), vec![(9, vec![follow_up(4)])]);
        let work = |queue: &Queue, slot| queue.get(slot).and_then(|plan| plan.work.as_u64());
        assert_eq!([0, 1, 2].map(|slot| work(&queue, slot)), [0, 1, 2].map(Some));
        queue.end_round(3, vec![follow_up(0)], vec![(9, vec![follow_up(6)])]);
        let rest = [3, 4, 5, 6, 7].map(|slot| work(&queue, slot));
        assert_eq!((rest, queue.found), ([Some(3), None, Some(4), Some(5), None], 6));
    }
}
