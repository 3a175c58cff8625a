//! The answers that a run has got from a source, and its reference has not.
//!
//! A *source* is a host that is only read: it gets no write, makes no call, writes no table and has not been restarted.
//! Its answers are taken for inputs. For example, a scanner says `clean` to a worker that then crashes, and `infected` to
//! its successor. The reference stores `clean`, but that does not show that `infected` is wrong.
//!
//! Only a value that copies the answer's words is recognised. Equal words may be chance, and a read may consume
//! something, so it still raises a doubt.

use std::collections::{BTreeMap, BTreeSet};

use crate::history::History;
use crate::operation::{HostKind, Kind};
use crate::text::{Words, surplus, text_of};
use crate::work::messages::{WORDS_MAX, words};

/// The requests to sources that a run has had answered in new words.
pub(super) struct ChangedInputs(Vec<ChangedAnswer>);

struct ChangedAnswer {
    /// The words of the reference's answers.
    usual: Words,
    /// Those that an answer in the run has more often than any of these. A value may also be the name of a field.
    new: Words,
}

/// The most occurrences of each word in one answer.
type WordCounts = BTreeMap<String, usize>;

impl ChangedInputs {
    pub(super) fn of(run: &History, reference: &History) -> Self {
        let own = answers(run);
        let changes = answers(reference).into_iter().filter_map(|(request, usual)| {
            let counts = own.get(&request)?.iter();
            let further = counts.filter(|(word, count)| usual.get(*word) < Some(count));
            let new: Words = further.map(|(word, _)| word.clone()).collect();
            (!new.is_empty()).then(|| ChangedAnswer { usual: usual.into_keys().collect(), new })
        });
        Self(changes.collect())
    }

    /// Whether a value of the run differs from the reference's only as the answers to one request do.
    pub(super) fn explain(&self, own: &str, usual: &str) -> bool {
        // Any damage after the first words would go unseen.
        if self.0.is_empty() || [own, usual].iter().any(|text| words(text).len() == WORDS_MAX) {
            return false;
        }
        let added = further_words(own, usual);
        let removed = further_words(usual, own);
        // A doubled count goes from 1 to 2, as a source's own counter does.
        let is_distinct = added.iter().any(|word| word.len() > 1);
        let is_origin = |answer: &ChangedAnswer| {
            added.is_subset(&answer.new) && removed.is_subset(&answer.usual)
        };
        is_distinct && !removed.is_empty() && self.0.iter().any(is_origin)
    }
}

/// The words that a text has more often than another.
fn further_words(text: &str, other: &str) -> Words {
    surplus(words(text), words(other), String::clone).into_iter().collect()
}

/// The words of the successful answers that servers have received, for each source and request.
fn answers(history: &History) -> BTreeMap<(&str, String), WordCounts> {
    let mut active_roles: BTreeSet<_> =
        history.row_writes.iter().map(|write| &write.store).collect();
    for call in history.operations.iter().filter(|call| call.kind == Kind::Call) {
        active_roles.insert(&call.host.role);
        if call.writes || call.delivery.store.is_some() {
            active_roles.extend(call.peer.as_ref().map(|peer| &peer.role));
        }
    }
    let mut answers = BTreeMap::<_, WordCounts>::new();
    for (call, outcome) in history.operations.iter().zip(&history.outcomes) {
        if let Some(peer) = &call.peer
            && !active_roles.contains(&peer.role)
            && call.host.kind == HostKind::Server
            && outcome.is_confirmed
            && !history.has_stopped(&peer.name, [0, call.end_ns()])
        {
            let request = (&*peer.role, text_of(&call.sent));
            let counts = answers.entry(request).or_default();
            let mut answer = words(&text_of(&call.returned));
            answer.sort_unstable();
            for copies in answer.chunk_by(String::eq) {
                let count = counts.entry(copies[0].clone()).or_default();
                *count = copies.len().max(*count);
            }
        }
    }
    answers
}
