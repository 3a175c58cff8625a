//! Decides whether a number has had an amount applied twice, be it in a row, a key, a file or an answer.
//!
//! It has if some work has [repeated its write](super::tally), and the number is off by an amount that a client has sent.
//! For example, an order of 30 cents makes two `INCRBY`s, and the total is 160 instead of 130.
//!
//! If failed work lacks its own write to that number, the two may offset each other. The number is then compared with the
//! reference that lacks the failed request. If nothing shows whose the writes are, an exact offset raises a question.

use holdover_standin::words;
use holdover_wire::{Cell, Change};

use super::missing::Judge;
use super::tally::{Pair, Tally};
use crate::history::History;
use crate::text::{Words, text_of};
use crate::work::Relation;

/// The difference of two decimal amounts is not exact in binary.
const ROUNDING_MAX: f64 = 1e-6;

/// The commands of Redis that replace a value.
const ASSIGNMENTS: &str = "SET GETSET HMSET HSET MSET PSETEX SETEX ZADD";

pub(super) fn are_equal(number: f64, other: f64) -> bool {
    (number - other).abs() < ROUNDING_MAX
}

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

/// The numbers in one write.
#[derive(Default, PartialEq)]
pub(super) struct Numbers {
    /// Those that replace a value.
    assigned: Vec<f64>,
    /// Those that it may add or subtract.
    operands: Vec<f64>,
}

impl Numbers {
    /// `None` for a write to a SQLite file. It has no statement, but is known to have changed its row.
    pub(super) fn of(act: usize, history: &History) -> Option<Self> {
        let call = history.operations.get(act)?;
        let number = |text: &str| text.parse::<f64>().ok().filter(|number| number.is_finite());
        if let Some(cells) = &history.cells()[act] {
            // The values of an upsert may be added to those of an existing row.
            let is_assigned = |cell: &&Cell| cell.column.is_some() && call.change() != Change::Add;
            let (assigned, mut operands): (Vec<_>, Vec<_>) =
                cells.written.iter().flatten().partition(is_assigned);
            operands.extend(cells.conditions.iter().filter(|cell| cell.column.is_none()));
            let [assigned, operands] = [assigned, operands]
                .map(|cells| cells.iter().filter_map(|cell| number(&cell.value)).collect());
            return Some(Self { assigned, operands });
        }
        let text = text_of(&call.sent);
        let parts = text.split(|letter: char| !letter.is_alphanumeric() && !"-.".contains(letter));
        let numbers = parts.filter_map(number).collect();
        let command = words::tokens(&text).next().unwrap_or_default().to_uppercase();
        Some(if call.delivery.store.is_some() && words::is_among(&command, ASSIGNMENTS) {
            Self { assigned: numbers, ..Self::default() }
        } else {
            Self { operands: numbers, ..Self::default() }
        })
    }

    pub(super) fn has_operand(&self, amount: f64) -> bool {
        self.operands.iter().any(|operand| are_equal(operand.abs(), amount))
    }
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
    /// The index of that write among the reference's acts.
    pub(super) write: usize,
    pub(super) is_certain: bool,
    /// Whether it shows against the reference without the failed requests.
    pub(super) is_against_experiment: bool,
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
            return self.possible_offset(judge, without);
        };
        let differs = !are_equal(own, usual);
        let has_ended = |act: usize| judge.relation_to_ended(act) == Relation::Same;
        // Nothing but the experiment shows a number that ends as usual to be wrong.
        let lacks_only_failed_work = !tally.lacking.is_empty()
            && tally.lacking.iter().all(|act| has_ended(*act))
            && tally.made.iter().all(|pair| judge.relation_to_ended(pair.usual) == Relation::Apart);
        if !differs && !lacks_only_failed_work {
            return None;
        }
        let expected = without();
        if expected.map_or(!differs, |expected| are_equal(own, expected)) {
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
        is_suspect.then_some(Doubling { write, is_certain, is_against_experiment })
    }

    /// A number that ends as usual still has the failed request's amount, or else twice the equal one of another request.
    /// Only the owners of its writes tell those apart.
    fn possible_offset(
        &self,
        judge: &Judge<'_>,
        without: impl FnOnce() -> Option<f64>,
    ) -> Option<Doubling> {
        let [_, .., last] = self.tally.made[..] else { return None };
        if !are_equal(self.own, self.usual) || self.tally.knows_requests(judge.sides()) {
            return None;
        }
        let [_, reference] = judge.sides();
        let is_of_two_requests = |amount: f64| {
            let amount = amount.to_string();
            reference.requests.iter().filter(|request| request.tokens.contains(&amount)).count() > 1
        };
        let doubling =
            Doubling { write: last.usual, is_certain: false, is_against_experiment: true };
        is_off_by([self.own, without()?], 1, is_of_two_requests).then_some(doubling)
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
