//! Evaluation of the invariants over a group of lines, in the orders that the evidence allows.

use holdover_model::design::guarantee::Guarantee;
use holdover_model::event::EventKind;
use holdover_model::event::line::Field;
use holdover_model::invariant::{InvariantId, Monitor, PartialMonitor, Violation};

use crate::line::Line;
use crate::order::{Orders, Waits};
use crate::support::Support;

/// The assumptions of an audit.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Claims {
    pub(crate) guarantee: Guarantee,
    pub(crate) waits: Waits,
    /// Whether the system was idle when the logs end.
    pub(crate) is_at_rest: bool,
}

/// A violation in at least one possible order.
#[derive(Clone, Debug)]
pub(crate) struct Judged {
    pub(crate) violation: Violation,
    /// The index of the violating line.
    pub(crate) at: usize,
    /// Whether the violation occurs in every possible order.
    pub(crate) is_certain: bool,
    /// The lines before the violating one, in an order that shows the violation.
    earlier: Vec<usize>,
}

/// Returns the violations of the `asked` invariants.
pub(crate) fn judge(lines: &[Line], asked: &[InvariantId], claims: Claims) -> Vec<Judged> {
    let mut found = in_all_orders(lines, asked, claims);
    if !found.is_empty() && lines.iter().any(|line| line.may_be_repeat) {
        let originals: Vec<_> = lines.iter().filter(|line| !line.may_be_repeat).cloned().collect();
        let certain = in_all_orders(&originals, asked, claims);
        for one in &mut found {
            one.is_certain &= certain
                .iter()
                .any(|other| other.is_certain && other.invariant() == one.invariant());
        }
    }
    found
}

fn in_all_orders(lines: &[Line], asked: &[InvariantId], claims: Claims) -> Vec<Judged> {
    let orders = Orders::of(lines, claims.waits);
    let check = |order: &[usize]| in_order(lines, order, asked, claims.guarantee);
    let mut found = check(&orders.lenient);
    let Some(strict) = &orders.strict else { return found };
    let mut strict = check(strict);
    // A violation that only a missing line causes confirms no other violation, and hides none. Nor
    // does a late reconcile confirm a denied effect: an order in between may have neither.
    let class = |one: &Judged| {
        let support = one.support(lines);
        (
            one.invariant(),
            support.excuses().first().map(|excuse| excuse.need),
            support.denies_effect(),
        )
    };
    let strict_classes: Vec<_> = strict.iter().map(class).collect();
    let lenient_classes: Vec<_> = found.iter().map(class).collect();
    for (one, class) in found.iter_mut().zip(&lenient_classes) {
        one.is_certain = if one.invariant() == InvariantId::NoStaleEffect {
            // More lines only fence more, so the lines that must precede the write decide.
            let forced = check(&orders.up_to(one.at));
            let same = forced
                .into_iter()
                .find(|other| (other.at, other.invariant()) == (one.at, one.invariant()));
            same.map(|same| *one = same).is_some()
        } else {
            // Both orders may put a reconcile outside the attempt that it belongs to.
            let is_same =
                |other: &Judged| (other.at, other.invariant()) == (one.at, one.invariant());
            let reconciles = one.support(lines).possible_reconciles().into_iter();
            let mut between = reconciles.filter_map(|line| orders.up_to_both(line, one.at));
            strict_classes.contains(class) && between.all(|order| check(&order).iter().any(is_same))
        };
    }
    strict.retain(|one| !lenient_classes.contains(&class(one)));
    found.extend(strict.into_iter().map(|one| Judged { is_certain: false, ..one }));
    found
}

fn in_order(
    lines: &[Line],
    order: &[usize],
    asked: &[InvariantId],
    guarantee: Guarantee,
) -> Vec<Judged> {
    // A log may lack any grant. With this claim, a write under an unknown epoch still fences
    // lower epochs. The caller drops `no-forged-epoch` if the design does not claim it.
    let guarantee = Guarantee { rejects_invented_epochs: true, ..guarantee };
    let mut monitor = Monitor::new(guarantee);
    // A placeholder must not count as a second intent, so that rule gets the other lines only.
    let is_identity =
        |violation: &Violation| violation.invariant == InvariantId::OneIntentPerOperation;
    let lacks_intent = |line: &Line| {
        line.event.intent_hash().is_some()
            && !line.has(Field::IntentHash)
            && !line.has(Field::ReceiptIntentHash)
    };
    let mut identity = lines.iter().any(lacks_intent).then(|| Monitor::new(guarantee));
    let mut found = Vec::new();
    for (count, at) in order.iter().copied().enumerate() {
        let (line, earlier) = (&lines[at], &order[..count]);
        let mut violations = monitor.observe_each(&line.event);
        if let Some(identity) = &mut identity {
            violations.retain(|violation| !is_identity(violation));
            if !lacks_intent(line) {
                violations
                    .extend(identity.observe_each(&line.event).into_iter().filter(is_identity));
            }
        }
        for violation in violations {
            let invariant = violation.invariant;
            if asked.contains(&invariant)
                && (Support { invariant, lines, earlier, line }).is_logged()
            {
                found.push(Judged { violation, at, is_certain: true, earlier: earlier.to_vec() });
            }
        }
    }
    found
}

/// Returns the first request or operation that has not settled.
pub(crate) fn unsettled(lines: &[Line], claims: Claims) -> Option<Violation> {
    let mut monitor = Monitor::new(claims.guarantee);
    for line in Orders::of(lines, claims.waits).lenient {
        monitor.observe_each(&lines[line].event);
    }
    monitor.finish().err().map(|violation| *violation)
}

/// Returns whether all that is unsettled may have settled in a commit that lost its receipt.
pub(crate) fn may_have_settled(lines: &[Line], claims: Claims) -> bool {
    let mut doubts = watch(lines, Orders::of(lines, claims.waits).lenient, claims).doubts();
    doubts.retain(|doubt| doubt.violation.invariant == InvariantId::EveryOperationSettles);
    !doubts.is_empty() && doubts.iter().all(|doubt| doubt.may_be_lost)
}

/// Feeds lines to a monitor, with their indices as positions.
fn watch(lines: &[Line], order: impl IntoIterator<Item = usize>, claims: Claims) -> PartialMonitor {
    let mut monitor = PartialMonitor::new(claims.guarantee);
    for index in order {
        monitor.observe(index as u64, &lines[index].event);
    }
    monitor
}

/// The violating line, the explanation, whether it is certain, and the missing line if any.
type Signature<'a> = ((usize, u64), &'a str, bool, Option<(EventKind, bool)>);

impl Judged {
    pub(crate) fn invariant(&self) -> InvariantId {
        self.violation.invariant
    }

    pub(crate) fn support<'a>(&'a self, lines: &'a [Line]) -> Support<'a> {
        Support {
            invariant: self.invariant(),
            lines,
            earlier: &self.earlier,
            line: &lines[self.at],
        }
    }

    /// Returns whether a commit that lost its receipt would explain the violation.
    pub(crate) fn may_lack_receipt(&self, lines: &[Line], claims: Claims) -> bool {
        if !self.support(lines).may_follow_lost_line() {
            return false;
        }
        let later =
            (0..lines.len()).filter(|index| *index != self.at && !self.earlier.contains(index));
        let order = self.earlier.iter().copied().chain([self.at]).chain(later);
        watch(lines, order, claims).doubts().iter().any(|doubt| {
            doubt.may_be_lost
                && doubt.position == self.at as u64
                && doubt.violation.invariant == self.invariant()
        })
    }

    /// Returns everything that a subset of the lines has to reproduce.
    fn signature(&self, lines: &[Line]) -> Signature<'_> {
        let support = self.support(lines);
        let missing = support.missing_line().map(|kind| (kind, support.covers_missing_line()));
        (lines[self.at].id(), &self.violation.explanation, self.is_certain, missing)
    }

    /// Shrinks the lines to those that give the same finding on their own, including those that
    /// only establish the order. The violating line comes last.
    pub(crate) fn evidence(&self, lines: &[Line], claims: Claims) -> Vec<usize> {
        let signature = self.signature(lines);
        let reproduces = |kept: &[usize]| {
            let subset: Vec<_> = kept.iter().map(|index| lines[*index].clone()).collect();
            judge(&subset, &[self.invariant()], claims)
                .iter()
                .any(|other| other.signature(&subset) == signature)
        };
        let mut kept: Vec<_> = (0..lines.len()).collect();
        let mut chunk = kept.len();
        while chunk > 1 {
            chunk = chunk.div_ceil(2);
            for removed in kept.clone().rchunks(chunk) {
                let stays = |index: &usize| *index == self.at || !removed.contains(index);
                let candidate: Vec<_> = kept.iter().copied().filter(stays).collect();
                if reproduces(&candidate) {
                    kept = candidate;
                }
            }
        }
        let position =
            |index: usize| self.earlier.iter().position(|own| *own == index).unwrap_or(usize::MAX);
        kept.sort_by_key(|index| (*index == self.at, position(*index)));
        kept
    }

    /// Returns two lines of the `evidence` whose order is unknown.
    pub(crate) fn unordered(&self, lines: &[Line], evidence: &[usize]) -> Option<(usize, usize)> {
        let is_unordered = |line: &&usize| lines[**line].is_before(&lines[self.at]).is_none();
        evidence
            .iter()
            .rev()
            .find(is_unordered)
            .filter(|_| !self.is_certain)
            .map(|line| (*line, self.at))
    }
}
