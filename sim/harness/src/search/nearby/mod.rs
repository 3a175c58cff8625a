//! Plans near a saved one, which may show its failure after the code has changed.
//!
//! A nearby plan combines a [move](moves) of the faults with a [timing](timing). Both lists start with
//! their most promising entry, and the combinations are ordered by the product of the two ranks.

mod moves;
mod timing;

use std::collections::BTreeSet;
use std::time::Duration;

use super::census::{self, Census};
use super::hold::{self, Reactions};
use crate::plan::Plan;
use crate::run::Run;
use crate::system::AnySystem;
use crate::wire::Capture;
use crate::world::World;
use timing::Timing;

/// A variation of a saved plan.
#[derive(Clone)]
pub(crate) struct Nearby {
    pub(crate) plan: Plan,
    /// The differences from the saved plan, as phrases.
    pub(crate) changes: Vec<String>,
    /// The index of the fault that was moved to another site, if any.
    pub(crate) displaced: Option<usize>,
    /// Whether a fault lasts longer than in the saved plan.
    pub(crate) is_longer: bool,
}

impl Nearby {
    fn new(plan: Plan, change: String) -> Self {
        Self { plan, changes: vec![change], displaced: None, is_longer: false }
    }
}

/// The surroundings of a saved plan.
pub(crate) struct Neighbourhood<'a> {
    pub(crate) system: &'a AnySystem,
    pub(crate) plan: &'a Plan,
    /// The plan's run with the current code.
    pub(crate) run: &'a Run,
    /// Adds extra hosts to the world of a plan.
    pub(crate) hosts: fn(&mut World, &Plan),
    pub(crate) hang_after: Duration,
}

impl Neighbourhood<'_> {
    /// Returns up to `count` distinct plans, the most promising first. Finding them takes a run for each
    /// fault, and one more for a single long fault.
    pub(crate) fn plans(&self, count: usize) -> Vec<Nearby> {
        let (mut lists, mut baseline) = (Vec::new(), None);
        for index in 0..self.plan.faults.len() {
            let mut without = self.plan.clone();
            without.faults.remove(index);
            let capture = Capture::default();
            let Some(census) = self.census(&without, &capture) else { continue };
            lists.push(moves::of_fault(self.plan, index, &census, &capture.anchors(), count));
            baseline = Some(census);
        }
        lists.push(moves::of_all_faults(self.plan, &self.run.hosts));
        let mut moves = interleave(lists);
        let unmoved =
            Nearby { changes: Vec::new(), ..Nearby::new(self.plan.clone(), String::new()) };
        // No other timing is likely to bring back a trigger that no longer occurs.
        let is_injected = self.run.faults_fired.len() >= self.plan.faults.len();
        moves.insert(if is_injected { 0 } else { moves.len().min(2) }, unmoved);
        let mut seen = BTreeSet::new();
        moves.retain(|moved| seen.insert(moved.plan.faults.clone()));

        let releases = baseline.and_then(|baseline| self.releases_us(&moves[0].plan, &baseline));
        let timings = timing::ranked(&releases.unwrap_or_default(), count);
        let mut ranks: Vec<_> = (0..moves.len().min(count))
            .flat_map(|moved| (0..timings.len()).map(move |timing| (moved, timing)))
            .collect();
        ranks.sort_by_key(|(moved, timing)| (moved + 1) * (timing + 1));
        let environment = self.system.environment();
        let mut seen = BTreeSet::from([(self.plan.seed, self.plan.faults.clone())]);
        ranks
            .into_iter()
            .filter_map(|(moved, timing)| timings[timing].apply(&moves[moved], &environment))
            .filter(|nearby| seen.insert((nearby.plan.seed, nearby.plan.faults.clone())))
            .take(count)
            .collect()
    }

    fn census(&self, plan: &Plan, capture: &Capture) -> Option<Census> {
        let (hosts, copy, capture) = (self.hosts, plan.clone(), capture.clone());
        let observed = census::prepared(self.system, plan, self.hang_after, move |world| {
            hosts(world, &copy);
            capture.attach(world);
        });
        observed.ok().map(|(_, census)| census)
    }

    /// If the plan is a single [hold], the durations that end it between the other hosts' reactions.
    fn releases_us(&self, plan: &Plan, baseline: &Census) -> Option<Vec<u64>> {
        let nearby = Nearby::new(plan.clone(), String::new());
        let long = Timing::LONGEST.apply(&nearby, &self.system.environment())?.plan;
        let for_us = hold::duration_us(&long)?;
        let census = self.census(&long, &Capture::default())?;
        let releases = Reactions::of(&census, for_us, baseline)?.releases(&long);
        releases.iter().map(hold::duration_us).collect()
    }
}

/// Takes one item of each list in turn.
fn interleave<T>(lists: impl IntoIterator<Item = Vec<T>>) -> Vec<T> {
    let mut ranked: Vec<_> =
        lists.into_iter().flat_map(|list| list.into_iter().enumerate()).collect();
    ranked.sort_by_key(|(rank, _)| *rank);
    ranked.into_iter().map(|(_, item)| item).collect()
}
