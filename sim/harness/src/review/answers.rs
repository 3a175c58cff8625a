//! The user's answers, and which outcomes they cover.
//!
//! An answer is about a whole outcome. Single differences would not do: `orders.state = failed` with a missing shipment may
//! be right, but the missing shipment alone is a lost order. A union of accepted outcomes is accepted, because a run may
//! have several faults.

use std::collections::{BTreeMap, BTreeSet};
use std::str::FromStr;
use std::{fmt, slice};

use holdover_history::outcome::{Change, Client, Difference, Outcome, Times};
use serde::{Deserialize, Serialize};
use wildmatch::WildMatch;

/// What a user says about an outcome.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Decision {
    /// A run may end like that.
    Accept,
    /// A run that ends like that fails.
    Bug,
}

/// Data that may differ after any fault, such as `db jobs.attempts` or `redis bull:*`.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct Bookkeeping {
    host: String,
    /// A collection or one of its fields. `*` stands for any text.
    pattern: String,
}

impl FromStr for Bookkeeping {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        match text.trim().split_once(char::is_whitespace) {
            Some((host, pattern)) => Ok(Self { host: host.into(), pattern: pattern.trim().into() }),
            None => {
                Err("expected a host and its data, such as `db jobs.attempts` or `redis rq:*`"
                    .into())
            }
        }
    }
}

impl TryFrom<String> for Bookkeeping {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        text.parse()
    }
}

impl From<Bookkeeping> for String {
    fn from(entry: Bookkeeping) -> Self {
        entry.to_string()
    }
}

impl fmt::Display for Bookkeeping {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{} {}", self.host, self.pattern)
    }
}

impl Bookkeeping {
    /// The narrowest entry that covers a difference. An effect is never bookkeeping.
    pub fn of(difference: &Difference) -> Option<Self> {
        let pattern = difference.place();
        difference.kind.is_data().then(|| Self { host: difference.host.clone(), pattern })
    }

    /// A collection that no fault-free run has, such as `bull:mail:failed`, is covered only by its whole name.
    pub fn covers(&self, difference: &Difference) -> bool {
        let Difference { kind, host, data, field, change, .. } = difference;
        if *host != self.host || !kind.is_data() {
            return false;
        }
        if *change == Change::New {
            return self.pattern == *data;
        }
        let pattern = WildMatch::new(&self.pattern);
        let ends = field.match_indices(['.', '[']).map(|(end, _)| end).chain([field.len()]);
        pattern.matches(data)
            || !field.is_empty()
                && ends.into_iter().any(|end| pattern.matches(&format!("{data}.{}", &field[..end])))
    }
}

/// What the answers say about an outcome.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Standing {
    Accepted,
    /// Each of these has the outcome without its bookkeeping.
    Bug(Outcome),
    Open(Outcome),
}

/// The answers for one system.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct Answers {
    pub(super) bookkeeping: BTreeSet<Bookkeeping>,
    /// Each with the reason that the user has written, if any.
    pub(super) decisions: BTreeMap<Outcome, (Decision, Option<String>)>,
}

impl Answers {
    /// Replaces any earlier decision about an outcome.
    pub fn decide(&mut self, outcome: Outcome, decision: Decision) {
        self.decisions.entry(outcome).or_insert((decision, None)).0 = decision;
    }

    /// Accepts those of some outcomes that are open. A union of smaller ones needs no answer of its own.
    pub fn accept_all(&mut self, mut outcomes: Vec<Outcome>) {
        outcomes.sort_by_key(|outcome| (outcome.differences.len(), outcome.client));
        for outcome in outcomes {
            if let Some(rest) = self.open_part(&outcome) {
                self.decide(rest, Decision::Accept);
            }
        }
    }

    /// Leaves some data out of every outcome.
    pub fn declare(&mut self, entry: Bookkeeping) {
        self.bookkeeping.insert(entry);
    }

    /// The part of an outcome that still needs a decision, if any.
    pub fn open_part(&self, outcome: &Outcome) -> Option<Outcome> {
        match self.standing(outcome) {
            Standing::Open(rest) => Some(rest),
            Standing::Accepted | Standing::Bug(_) => None,
        }
    }

    pub(crate) fn standing(&self, outcome: &Outcome) -> Standing {
        let rest = self.without_bookkeeping(outcome);
        let accepted = self.accepted_parts(&rest);
        let bugs: Vec<_> = self.parts_of(&rest, Decision::Bug).map(|(_, part)| part).collect();
        let is_same =
            |bug: &Outcome| bug.client == rest.client && covers_all(slice::from_ref(bug), &rest);
        // A bug may be part of an accepted outcome, as a missing shipment is of a cancelled order, but not of a mere union.
        let is_explained =
            |bug: &Outcome| accepted.iter().any(|part| covers_all(slice::from_ref(part), bug));
        if rest.differences.is_empty() {
            Standing::Accepted
        } else if bugs.iter().any(is_same) {
            Standing::Bug(rest)
        } else if covers_all(&accepted, &rest) && bugs.iter().all(is_explained) {
            Standing::Accepted
        } else {
            Standing::Open(rest)
        }
    }

    /// Describes the answers that none of these outcomes has needed.
    pub(crate) fn unused<'a>(&self, outcomes: impl Iterator<Item = &'a Outcome>) -> Vec<String> {
        let mut entries = self.bookkeeping.clone();
        let mut decided: BTreeSet<_> = self.decisions.keys().collect();
        for outcome in outcomes {
            entries.retain(|entry| !outcome.differences.iter().any(|one| entry.covers(one)));
            let rest = self.without_bookkeeping(outcome);
            for decision in [Decision::Accept, Decision::Bug] {
                for (stored, _) in self.parts_of(&rest, decision) {
                    decided.remove(stored);
                }
            }
        }
        // A bug that no longer occurs has been fixed, and its answer guards against its return.
        decided.retain(|outcome| self.decisions[*outcome].0 == Decision::Accept);
        let entries = entries.iter().map(|entry| format!("the bookkeeping `{entry}`"));
        entries.chain(decided.into_iter().map(brief)).collect()
    }

    fn without_bookkeeping(&self, outcome: &Outcome) -> Outcome {
        let mut rest = outcome.clone();
        rest.differences.retain(|one| !self.bookkeeping.iter().any(|entry| entry.covers(one)));
        rest
    }

    fn accepted_parts(&self, outcome: &Outcome) -> Vec<Outcome> {
        self.parts_of(outcome, Decision::Accept).map(|(_, part)| part).collect()
    }

    /// The outcomes with a decision all of whose differences are in `whole`, as they are stored and without bookkeeping.
    /// What may happen although the client sees success may also happen if it does not.
    fn parts_of<'a>(
        &'a self,
        whole: &Outcome,
        decision: Decision,
    ) -> impl Iterator<Item = (&'a Outcome, Outcome)> {
        let own = self.decisions.iter().filter(move |(_, (own, _))| *own == decision);
        own.map(|(stored, _)| (stored, self.without_bookkeeping(stored))).filter(
            move |(_, part)| {
                let occurs = |one| whole.differences.iter().any(|other| is_alike(one, other));
                [whole.client, Client::SawSuccess].contains(&part.client)
                    && !part.differences.is_empty()
                    && part.differences.iter().all(occurs)
                    && (decision == Decision::Bug || !has_fewer_records(whole, part))
            },
        )
    }
}

/// One line that is enough to find an answer in its file.
fn brief(outcome: &Outcome) -> String {
    let places = outcome.differences.iter().map(|one| format!("{} {}", one.host, one.place()));
    format!("the outcome with {}", places.collect::<Vec<_>>().join(", "))
}

/// Whether two differences are equal apart from their counts.
fn is_alike(one: &Difference, other: &Difference) -> bool {
    *one == Difference { times: one.times, ..other.clone() }
}

/// Whether an outcome has lost as much as an `accepted` one, with less to show for it. Two failed orders explain two missing
/// labels, but one does not.
fn has_fewer_records(whole: &Outcome, accepted: &Outcome) -> bool {
    let is_fewer = |one: &Difference| {
        one.times > Times::Once
            && whole.differences.contains(&Difference { times: Times::Once, ..one.clone() })
    };
    let (losses, records): (Vec<_>, Vec<_>) =
        accepted.differences.iter().partition(|one| one.change == Change::Missing);
    records.into_iter().any(is_fewer) && !losses.into_iter().all(is_fewer)
}

/// An answer about several items covers one, but no number of answers about one item covers several.
fn covers_all(parts: &[Outcome], whole: &Outcome) -> bool {
    whole.differences.iter().all(|wanted| {
        let mut all = parts.iter().flat_map(|part| &part.differences);
        all.any(|one| is_alike(one, wanted) && one.times >= wanted.times)
    })
}
