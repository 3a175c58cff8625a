//! What the hosts of a fault-free run have done, in a form that does not depend on where they run.
//!
//! A table of keys in a `static` may be full before a test starts, because an earlier test has filled it. Every run in
//! that process then skips the same work, so no two of them differ. A host with fresh statics does that work.
//!
//! Ids and timings change with isolation, so steps are only counted by their kind. Fresh statics are assumed to add
//! steps. Isolation removes steps if the hosts share a fake in a `static`, which is no reason to isolate them.

use std::collections::BTreeMap;
use std::time::Duration;

use super::census::{Census, Moment};
use crate::evidence::EventName;
use crate::plan::role_of;
use crate::run::Run;
use crate::wire::{Label, ResponseClass};

/// A periodic step may fit into one run once more than into another, so a count may exceed another by this part of it.
const TOLERATED_ONE_IN: usize = 8;

#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Step {
    /// The word tells `"charged 7"` from `"replayed 7"`.
    Event {
        kind: EventName,
        first_word: Option<String>,
    },
    Write {
        from: String,
        to: String,
        label: Label,
    },
    /// The number of polls and handshakes depends on timing, so these count once.
    Other {
        roles: Vec<String>,
        label: Option<Label>,
        class: Option<ResponseClass>,
    },
}

pub(super) struct Footprint {
    counts: BTreeMap<Step, usize>,
    /// By role.
    spawned_threads: BTreeMap<String, usize>,
    duration: Duration,
    pub(super) has_passed: bool,
}

impl Footprint {
    pub(super) fn of(run: &Run, census: &Census) -> Self {
        let mut counts = BTreeMap::new();
        for moment in &census.moments {
            let step = Step::at(moment, census);
            if matches!(step, Step::Other { .. }) {
                counts.insert(step, 1);
            } else {
                *counts.entry(step).or_default() += 1;
            }
        }
        let mut spawned_threads = BTreeMap::<_, usize>::new();
        for host in &run.hosts {
            let most = spawned_threads.entry(role_of(&host.name).to_owned()).or_default();
            *most = host.most_spawned_threads.max(*most);
        }
        Self { counts, spawned_threads, duration: run.simulated, has_passed: census.has_passed }
    }

    pub(super) fn has_more_steps_than(&self, other: &Self) -> bool {
        other.has_passed
            && self.counts.iter().any(|(step, count)| {
                let usual = other.counts.get(step).copied().unwrap_or(0);
                *count > usual + usual / TOLERATED_ONE_IN
            })
    }

    /// A global thread starts with its first user in each process.
    pub(super) fn has_more_threads_than(&self, other: &Self) -> bool {
        if !other.has_passed && other.duration < self.duration {
            // The other's failure may have come before it needed the thread.
            return false;
        }
        let mut roles = self.spawned_threads.iter();
        roles.any(|(role, count)| *count > other.spawned_threads.get(role).copied().unwrap_or(0))
    }
}

impl Step {
    fn at(moment: &Moment, census: &Census) -> Self {
        let exchange = census.exchange(moment);
        match (moment, census.label(moment)) {
            (Moment::Event { kind, .. }, _) => {
                let text = census.records[moment].event.to_string();
                let word = text.split(|c: char| !c.is_alphanumeric()).find(|word| !word.is_empty());
                let first_word = word.filter(|word| word.chars().all(char::is_alphabetic));
                Self::Event { kind: kind.clone(), first_word: first_word.map(String::from) }
            }
            (Moment::Packet { from, to, .. }, Some(label))
                if exchange.is_some() && label.request.writes && !census.is_idle(moment) =>
            {
                let (from, to) = (role_of(from).to_owned(), role_of(to).to_owned());
                Self::Write { from, to, label: label.clone() }
            }
            (_, label) => Self::Other {
                roles: moment.hosts().into_iter().map(|host| role_of(host).to_owned()).collect(),
                label: label.filter(|_| exchange.is_some()).cloned(),
                class: exchange.and_then(|exchange| exchange.class.clone()),
            },
        }
    }
}
