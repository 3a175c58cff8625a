//! Tells jobs apart by their requests, where the logs of the stores [do not](super::held_items).
//!
//! For example, a broker delivers `job=7`. Each fault-free attempt has such words that no other has, and a later attempt is
//! at the job with which it shares the most of them.

use super::attempts::Attempts;
use super::jobs::Jobs;
use crate::work::claims::Claim;
use crate::work::habits::Habit;
use crate::work::messages::NamedWords;

/// For each fault-free attempt, its claim and the words that no other has.
pub(super) struct NamedJobs(Vec<(usize, NamedWords)>);

impl NamedJobs {
    pub(super) fn of(Jobs { usual, habits, .. }: &Jobs<'_>) -> Self {
        let all: Vec<_> = usual.claims.iter().map(|one| words_of(usual, one, usize::MAX)).collect();
        let mut seen = NamedWords::new();
        let mut shared = NamedWords::new();
        for word in all.iter().flatten() {
            if !seen.insert(word.clone()) {
                shared.insert(word.clone());
            }
        }
        // A worker's own name is in its vain polls too.
        for (index, call) in usual.history.operations.iter().enumerate() {
            if matches!(habits.of(call), Some(Habit::Poll { .. }))
                && !habits.is_claim(usual.history, &usual.messages, index)
            {
                shared.extend(usual.messages.named_words(index, false));
            }
        }
        let own = usual.claims.iter().zip(all).map(|(claim, words)| (claim.call, &words - &shared));
        Self(own.collect())
    }

    /// The fault-free claim of an attempt's job, by its words up to the request of a `step`. `None` if several fit equally.
    pub(super) fn nearest_claim(
        &self,
        run: &Attempts<'_>,
        attempt: &Claim,
        step: usize,
    ) -> Option<usize> {
        let words = words_of(run, attempt, step);
        let mut scores: Vec<_> =
            self.0.iter().map(|(claim, own)| (likeness(own, &words), *claim)).collect();
        scores.sort_unstable();
        let (best, claim) = scores.pop()?;
        scores.last().is_none_or(|(second, _)| *second < best).then_some(claim)
    }
}

/// A small number counts half, because a counter such as an epoch reaches another attempt's value by chance.
fn likeness(own: &NamedWords, other: &NamedWords) -> usize {
    own.intersection(other).map(|word| if word.text.parse::<u8>().is_ok() { 1 } else { 2 }).sum()
}

/// What an attempt has sent and received, up to the request of the call `last`.
fn words_of(run: &Attempts<'_>, claim: &Claim, last: usize) -> NamedWords {
    let calls = claim.calls().filter(|call| *call <= last);
    calls.flat_map(|call| run.messages.named_words(call, call < last)).collect()
}
