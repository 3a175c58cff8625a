//! Situation coverage of a sweep.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use crate::search::Origin;
use crate::situation::Situation;

/// The coverage of one situation.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Reached {
    /// The situation's name.
    pub name: String,
    /// The number of runs that reached it.
    pub runs: u64,
    /// The first run that reached it.
    pub first: Option<Origin>,
}

/// The coverage of all situations, in the order of their definition.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Tally {
    reached: Vec<Reached>,
    /// The total of each counted situation.
    occurrences: Vec<Option<u64>>,
    /// The index of the first run that reached each situation.
    first_runs: Vec<Option<u64>>,
}

impl Tally {
    pub(crate) fn new(situations: &[Situation]) -> Self {
        let unreached =
            |one: &Situation| Reached { name: one.name().to_owned(), runs: 0, first: None };
        Self {
            reached: situations.iter().map(unreached).collect(),
            occurrences: situations.iter().map(|one| one.is_counted.then_some(0)).collect(),
            first_runs: vec![None; situations.len()],
        }
    }

    /// Counts a run that reached the situations with these indices. Runs must be counted in order.
    pub(super) fn count(&mut self, run: u64, origin: Origin, reached: &[usize]) {
        for repeats in reached.chunk_by(usize::eq) {
            if let Some(total) = &mut self.occurrences[repeats[0]] {
                *total += repeats.len() as u64;
            }
            let one = &mut self.reached[repeats[0]];
            one.runs += 1;
            one.first.get_or_insert(origin);
            self.first_runs[repeats[0]].get_or_insert(run);
        }
    }

    /// The required situations that are undefined or, if these are all of a sweep's runs, unreached.
    pub(super) fn missing<'a>(
        &self,
        required: &'a BTreeSet<String>,
        is_whole: bool,
    ) -> Vec<&'a str> {
        let is_missing = |name: &&str| self.of(name).is_none_or(|one| one.runs == 0 && is_whole);
        required.iter().map(String::as_str).filter(is_missing).collect()
    }

    /// Adds another shard's coverage of the same situations.
    pub(super) fn add(&mut self, other: &Self) {
        for (total, more) in self.occurrences.iter_mut().zip(&other.occurrences) {
            *total = total.map(|total| total + more.unwrap_or(0));
        }
        let ours = self.reached.iter_mut().zip(&mut self.first_runs);
        for ((one, first_run), (more, other_run)) in ours.zip(other.iter().zip(&other.first_runs)) {
            one.runs += more.runs;
            if other_run.is_some() && (first_run.is_none() || other_run < first_run) {
                (one.first, *first_run) = (more.first, *other_run);
            }
        }
    }

    /// Iterates over all situations.
    pub fn iter(&self) -> impl Iterator<Item = &Reached> {
        self.reached.iter()
    }

    /// The name of each [counted](Situation::counted) situation, with its total over all runs.
    pub fn occurrences(&self) -> impl Iterator<Item = (&str, u64)> {
        self.iter()
            .zip(&self.occurrences)
            .filter_map(|(one, total)| Some((one.name.as_str(), (*total)?)))
    }

    /// Looks up a situation by name.
    pub fn of(&self, name: &str) -> Option<&Reached> {
        self.reached.iter().find(|one| one.name == name)
    }

    /// The names of the situations that no run reached.
    pub fn unreached(&self) -> impl Iterator<Item = &str> {
        self.reached.iter().filter(|one| one.runs == 0).map(|one| one.name.as_str())
    }
}

#[cfg(test)]
mod tests {

    use super::*;

    #[test]
    fn runs_are_counted_from_the_first_seed() {
        let shop = crate::system("shop", |world| {
            world.client("buyer", || async { holdover_engine::emit(5) });
        });
        let shop = shop.situation(Situation::on::<i32>("pays", "A buyer pays."));
        let outcome = shop.sweep().seeds(3..8).run();
        let pays = outcome.tally.of("pays").unwrap();
        assert_eq!((pays.runs, pays.first.unwrap().to_string()), (5, "seed 3".to_owned()));
    }
}
