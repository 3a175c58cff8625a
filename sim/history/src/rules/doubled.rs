//! Decides whether a number has had an amount applied twice, be it in a row, a key, a file or an answer.
//!
//! It has if some work has [repeated its write](super::tally), and the number is off by an amount that a client has sent.
//! For example, an order of 30 cents makes two `INCRBY`s, and the total is 160 instead of 130.
//!
//! If failed work lacks its own write to that number, the two may offset each other. The number is then compared with the
//! reference that lacks the failed request. If nothing shows whose the writes are, an exact offset raises a doubt.

use std::cell::LazyCell;

use super::missing::Judge;
use super::numbers::{Numbers, are_equal};
use super::tally::{Pair, Tally};
use crate::history::History;
use crate::text::{Words, group};
use crate::work::Relation;

/// Whether two numbers differ by an amount, at most this many times. A difference that is no more than the number of
/// repetitions may only count them.
pub(super) fn is_off_by(
    [own, usual]: [f64; 2],
    repetitions: usize,
    is_amount: impl Fn(f64) -> bool,
) -> bool {
    let excess = (own - usual).abs();
    let repetitions = u32::try_from(repetitions).unwrap_or(u32::MAX);
    excess > f64::from(repetitions)
        && (1..=repetitions).any(|count| is_amount(excess / f64::from(count)))
}

/// The numbers that several requests have sent, so that one's can take the place of another's.
pub(super) fn shared_amounts(reference: &History) -> Vec<f64> {
    let words = group(reference.requests.iter().flat_map(|request| &request.tokens), |word| *word);
    let shared = words.into_iter().filter(|(_, copies)| copies.len() > 1);
    shared.filter_map(|(word, _)| word.parse().ok()).filter(|amount| *amount > 1.0).collect()
}

/// A number in a run and in its reference, with the writes that have set it.
pub(super) struct Amount<'a> {
    pub(super) own: f64,
    pub(super) usual: f64,
    pub(super) tally: Tally,
    /// The words among which the clients' amounts are.
    pub(super) sent: &'a Words,
}

/// A number that a repeated write has changed, or may have.
#[derive(Clone, Copy)]
pub(super) struct Doubling {
    /// The index of that write among the reference's acts, if it is seen.
    pub(super) write: Option<usize>,
    pub(super) is_certain: bool,
    /// Whether it shows against the reference without the failed requests.
    pub(super) is_against_experiment: bool,
}

/// Weighs a number that ends as usual, and whose writes have no known requests or are not seen at all. It still has the
/// failed request's amount, or else twice the equal one of another request.
pub(super) fn possible_offset(
    number: f64,
    write: Option<usize>,
    reference: &History,
    without: impl FnOnce() -> Option<f64>,
) -> Option<Doubling> {
    let amounts = shared_amounts(reference);
    let is_shared = |step: f64| amounts.iter().any(|amount| are_equal(*amount, step));
    let is_possible = !amounts.is_empty() && is_off_by([number, without()?], 1, is_shared);
    is_possible.then_some(Doubling { write, is_certain: false, is_against_experiment: true })
}

impl Amount<'_> {
    /// `without` returns the number in the reference that lacks the failed requests, which may cost runs.
    pub(super) fn doubling(
        &self,
        judge: &Judge<'_>,
        without: impl FnOnce() -> Option<f64>,
    ) -> Option<Doubling> {
        let Self { own, usual, ref tally, .. } = *self;
        let [run, reference] = judge.sides();
        let further = self.effective_repetitions(run);
        let Some(&Pair { usual: write, .. }) = further.last() else {
            let [_, .., last] = tally.made[..] else { return None };
            if !are_equal(own, usual) || tally.knows_requests(judge.sides()) {
                return None;
            }
            return possible_offset(own, Some(last.usual), reference, without);
        };
        let differs = !are_equal(own, usual);
        let has_ended = |act: usize| judge.relation_to_ended(act) == Relation::Same;
        let lacks_only_failed_work = !tally.lacking.is_empty()
            && tally.lacking.iter().all(|act| has_ended(*act))
            && tally.made.iter().all(|pair| judge.relation_to_ended(pair.usual) == Relation::Apart);
        if !differs && !lacks_only_failed_work {
            return None;
        }
        let expected = without();
        let amounts = LazyCell::new(|| shared_amounts(reference));
        let may_offset = |pair: &Pair| {
            let numbers = Numbers::of(pair.own, run);
            amounts.iter().any(|amount| numbers.as_ref().is_none_or(|all| all.has_operand(*amount)))
        };
        let is_right = match expected {
            Some(expected) => are_equal(own, expected),
            None => !differs && !further.iter().any(may_offset),
        };
        if is_right {
            return None;
        }
        // Failed work may take its amount back with the statement that has added it.
        let may_take_back = |pair: &Pair| {
            let numbers = Numbers::of(pair.own, run);
            judge.relation_to_ended(pair.usual) != Relation::Apart
                && (numbers.is_none() || numbers != Numbers::of(pair.usual, reference))
        };
        let is_only_repeated = tally.novel.is_empty() && !further.iter().any(may_take_back);
        let expected = expected.filter(|_| lacks_only_failed_work);
        let base = if tally.lacking.is_empty() { Some(usual) } else { expected };
        let is_certain =
            is_only_repeated && base.is_some_and(|base| self.is_off_from(base, &further, run));
        // The count of a failed job's own attempts is a part of its failure.
        let is_suspect = is_certain || !further.iter().all(|pair| has_ended(pair.usual));
        let is_against_experiment = expected.is_some();
        is_suspect.then_some(Doubling { write: Some(write), is_certain, is_against_experiment })
    }

    /// The further writes, apart from those that only assign the final number once more.
    fn effective_repetitions(&self, run: &History) -> Vec<Pair> {
        let Tally { made, further, .. } = &self.tally;
        let is_idle = |pair: &&Pair| {
            let Some(numbers) = Numbers::of(pair.own, run) else { return false };
            let assigns_result = |numbers: &Numbers| {
                numbers.assigned.iter().any(|number| are_equal(*number, self.own))
            };
            let mut firsts = made.iter().filter_map(|first| Numbers::of(first.own, run));
            assigns_result(&numbers) && firsts.any(|first| assigns_result(&first))
        };
        further.iter().filter(|pair| !is_idle(pair)).copied().collect()
    }

    /// Whether the `further` writes have moved the number away from `base` by an amount that a client has sent.
    fn is_off_from(&self, base: f64, further: &[Pair], run: &History) -> bool {
        // A statement that has neither the amount nor the result may compute the same sum each time.
        let may_apply = |pair: &Pair, amount: f64| {
            Numbers::of(pair.own, run).is_none_or(|numbers| {
                numbers.has_operand(amount)
                    || numbers.assigned.iter().any(|number| are_equal(*number, self.own))
            })
        };
        let is_applied = |amount: f64| {
            self.sent.contains(&amount.to_string())
                && (further.iter().any(|pair| may_apply(pair, amount))
                    || are_equal(self.own, 2.0 * self.usual))
        };
        is_off_by([self.own, base], further.len(), is_applied)
    }
}
