//! What the hosts of a fault-free run have done, in a form that does not depend on where they run.
//!
//! A table of keys in a `static` may be full before a test starts, because an earlier test has filled it. Every run in
//! that process then skips the same work, so no two of them differ. A host with fresh statics does that work.
//!
//! Ids and timings change with isolation, so steps are only counted by their kind. Fresh statics are assumed to add
//! steps. Isolation removes steps if the hosts share a fake in a `static`, which is no reason to isolate them.

use std::collections::BTreeMap;

use super::census::{Census, Moment};
use crate::evidence::EventName;
use crate::plan::role_of;
use crate::wire::{Label, ResponseClass};

/// A longer number is probably an id or a time.
const AMOUNT_DIGITS_MAX: usize = 6;

#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Step {
    /// Its words and short numbers tell `"order 7 charged"` from `"order 7 skipped"`, and one amount from another.
    Event {
        kind: EventName,
        words: Vec<String>,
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

pub(super) struct Footprint(BTreeMap<Step, usize>);

impl Footprint {
    pub(super) fn of(census: &Census) -> Self {
        let mut counts = BTreeMap::new();
        for moment in &census.moments {
            let step = Step::at(moment, census);
            if matches!(step, Step::Other { .. }) {
                counts.insert(step, 1);
            } else {
                *counts.entry(step).or_default() += 1;
            }
        }
        Self(counts)
    }

    pub(super) fn exceeds(&self, other: &Self) -> bool {
        self.0.iter().any(|(step, count)| Some(count) > other.0.get(step))
    }
}

impl Step {
    fn at(moment: &Moment, census: &Census) -> Self {
        let exchange = census.exchange(moment);
        match (moment, census.label(moment)) {
            (Moment::Event { kind, .. }, _) => {
                let words = words_without_ids(&census.records[moment].event.to_string());
                Self::Event { kind: kind.clone(), words }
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

fn words_without_ids(text: &str) -> Vec<String> {
    // A group of a UUID may have no digit, or nothing else.
    let is_id =
        |word: &str| word.contains(char::is_numeric) || word.chars().all(|c| c.is_ascii_hexdigit());
    let mut words = Vec::new();
    for token in text.split(|c: char| !c.is_alphanumeric() && c != '-') {
        if token.len() <= AMOUNT_DIGITS_MAX && token.parse::<i32>().is_ok() {
            words.push(token.into());
        } else {
            words.extend(token.split('-').filter(|word| !is_id(word)).map(String::from));
        }
    }
    words
}
