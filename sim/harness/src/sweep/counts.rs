//! The statistics of a sweep that add up across shards.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::{Observations, Strikes, Tally};
use crate::rule::subscription::{Subscription, as_pairs};

#[derive(Clone, Default, Debug, Serialize, Deserialize)]
pub(crate) struct Counts {
    pub(crate) runs: u64,
    pub(crate) random_runs: u64,
    pub(crate) runs_with_faults: u64,
    pub(crate) events: u64,
    pub(crate) faults: Strikes,
    pub(crate) situations: Tally,
    pub(crate) observations: Observations,
    /// Each event that a rule subscribes to, and whether it was received.
    #[serde(with = "as_pairs")]
    pub(crate) subscriptions: BTreeMap<Subscription, bool>,
}

impl Counts {
    pub(crate) fn add(&mut self, other: Self) {
        self.runs += other.runs;
        self.random_runs += other.random_runs;
        self.runs_with_faults += other.runs_with_faults;
        self.events += other.events;
        self.faults.add(other.faults);
        self.situations.add(&other.situations);
        self.observations.add(other.observations);
        self.add_subscriptions(other.subscriptions);
    }

    pub(super) fn add_subscriptions(
        &mut self,
        more: impl IntoIterator<Item = (Subscription, bool)>,
    ) {
        for (event, was_received) in more {
            *self.subscriptions.entry(event).or_default() |= was_received;
        }
    }

    /// The subscriptions that never received their event.
    pub(crate) fn unheard(&self) -> Vec<Subscription> {
        self.subscriptions
            .iter()
            .filter(|(_, was_received)| !**was_received)
            .map(|(event, _)| event.clone())
            .collect()
    }
}
