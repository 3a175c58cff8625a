//! A check that gives each invariant its own verdict.
//!
//! When a search finds a violation, the bound is searched again without that invariant. Runs then
//! continue past the violation, which reveals its consequences.

use crate::check::bounds::{Bounds, deep_portfolio};
use crate::check::rule_set::RuleSet;
use crate::check::rule_verdict::{Failure, RuleStatus, RuleVerdict, RuleVerdicts, Unchecked};
use crate::check::verdict::{BoundReport, Judgement, Verdict};
use crate::check::{Explored, Options, Query, explore};
use crate::design::Design;
use crate::design::guarantee::Guarantee;
use crate::invariant::InvariantId::{
    self, ApprovalBound, AtMostOneEffect, ClaimBeforeDispatch, CollisionBlocks, DurableEvidence,
    EpochMonotonic, EveryOperationSettles, NoForgedEpoch, NoLostUpdate, NoPayloadInEvidence,
    NoStaleEffect, OneIntentPerOperation, OneOperationPerIntent, ReceiptBindsIntent,
    RejectionLeavesNoTrace, SingleHolder, UnknownStaysUnknown,
};

/// The invariants in report order. Each precaution names the harm that it prevents.
const BY_HARM: [(InvariantId, Option<InvariantId>); InvariantId::ALL.len()] = [
    (NoStaleEffect, None),
    (AtMostOneEffect, None),
    (NoLostUpdate, None),
    (OneIntentPerOperation, None),
    (ReceiptBindsIntent, None),
    (UnknownStaysUnknown, None),
    (NoForgedEpoch, None),
    (ApprovalBound, None),
    (RejectionLeavesNoTrace, None),
    (NoPayloadInEvidence, None),
    (EveryOperationSettles, None),
    (ClaimBeforeDispatch, Some(AtMostOneEffect)),
    (OneOperationPerIntent, Some(AtMostOneEffect)),
    (DurableEvidence, Some(AtMostOneEffect)),
    (CollisionBlocks, Some(ReceiptBindsIntent)),
    (EpochMonotonic, Some(NoStaleEffect)),
    (SingleHolder, Some(NoStaleEffect)),
];

/// Options for [`check_rules`].
#[derive(Default)]
#[non_exhaustive]
pub struct RuleOptions<'a> {
    /// The invariants to check; all claimed ones if empty. A precaution also selects the harm that
    /// it prevents, and `no-stale-effect` selects `epoch-monotonic`, on which it relies.
    pub only: &'a [InvariantId],
    /// A limit on the states of each search after the first violation. If set, the
    /// [deep](deep_portfolio) bounds are also skipped from then on.
    pub states_max_once_broken: Option<u64>,
    /// Called as soon as an invariant is found to be broken.
    pub on_broken: Option<&'a dyn Fn(&Failure)>,
}

/// Returns whether a design with `guarantee` claims `rule`.
pub fn is_claimed(rule: InvariantId, guarantee: Guarantee) -> bool {
    RuleSet::claimed_by(guarantee).contains(rule)
}

/// Like [`check`](super::check), but continues after a violation to give every invariant a verdict.
///
/// ```
/// use holdover_model::check::{Bounds, Budget, Options, RuleOptions, RuleStatus, check_rules};
/// use holdover_model::design::Design;
/// use holdover_model::invariant::InvariantId;
///
/// // A hung job keeps its lease forever, but fencing still works.
/// let design = Design::named("renewal-thread")?;
/// let one = Bounds { operations: 1, ..Bounds::default() };
/// let bounds = [Budget::StuckJobs, Budget::Takeovers].map(|fault| one.clone().with(fault, 1));
/// let found = check_rules(&design, &bounds, Options::default(), &RuleOptions::default());
/// assert!(found.status(InvariantId::EveryOperationSettles).failure().is_some());
/// assert_eq!(*found.status(InvariantId::NoStaleEffect), RuleStatus::Holds);
/// # Ok::<(), holdover_model::design::DesignError>(())
/// ```
pub fn check_rules(
    design: &Design,
    bounds: &[Bounds],
    mut options: Options<'_>,
    rules: &RuleOptions<'_>,
) -> RuleVerdicts {
    let mut tally = Tally::new(design.guarantee, rules.only, &options);
    let mut first = Verdict::new(&design.name, options.reductions, options.assumptions);
    let deep = deep_portfolio();
    for bounds in bounds {
        let is_limited = rules.states_max_once_broken.is_some() && !tally.failures.is_empty();
        if is_limited && deep.contains(bounds) {
            continue;
        }
        while !tally.watched.is_empty() {
            let is_unbroken = tally.failures.is_empty();
            let mut query = Query::new(design, bounds, options.reductions);
            query.system.watched = tally.watched;
            if is_unbroken {
                query.settings_to_test = first.not_exercised();
            } else {
                query.states_max = rules.states_max_once_broken;
            }
            let Explored { report, counterexample, checked } =
                explore(query, &mut options, &mut |_| ());
            tally.checked = tally.checked.or(checked);
            if is_unbroken {
                first.add(report.clone(), counterexample.clone());
            }
            let is_last = counterexample.is_none();
            if let Some(counterexample) = counterexample {
                let broken = counterexample.violation.invariant;
                tally.watched = tally.watched.without(broken);
                if broken == NoStaleEffect
                    && !rules.only.is_empty()
                    && !rules.only.contains(&EpochMonotonic)
                {
                    // It was selected only as a premise.
                    tally.watched = tally.watched.without(EpochMonotonic);
                }
                let failure = Failure { counterexample, within: bounds.clone() };
                rules.on_broken.inspect(|on_broken| on_broken(&failure));
                tally.failures.push(failure);
            }
            if is_last || tally.watched.is_empty() {
                tally.searched.push(report);
                break;
            }
        }
    }
    // A rule that was requested by name must not pass without evidence.
    if first.verdict == Judgement::Safe
        && rules.only.iter().any(|rule| tally.status(*rule) != RuleStatus::Holds)
    {
        first.verdict = Judgement::NotExhausted;
    }
    RuleVerdicts { first, rules: tally.verdicts(), searched: tally.searched }
}

/// The evidence about each invariant from a series of searches.
pub(super) struct Tally {
    guarantee: Guarantee,
    /// The invariants to check in the next search.
    pub(super) watched: RuleSet,
    /// The invariants that have checked an event.
    pub(super) checked: RuleSet,
    pub(super) failures: Vec<Failure>,
    pub(super) searched: Vec<BoundReport>,
}

impl Tally {
    /// Selects invariants as described for [`RuleOptions::only`].
    pub(super) fn new(guarantee: Guarantee, only: &[InvariantId], options: &Options<'_>) -> Self {
        let selected = BY_HARM.iter().filter(|(rule, _)| only.is_empty() || only.contains(rule));
        let mut watched: RuleSet =
            selected.flat_map(|(rule, harm)| harm.iter().chain([rule])).copied().collect();
        if watched.contains(NoStaleEffect) {
            watched = watched.or(RuleSet::from_iter([EpochMonotonic]));
        }
        if !options.checks_settling {
            watched = watched.without(EveryOperationSettles);
        }
        Self {
            guarantee,
            watched: watched.and(RuleSet::claimed_by(guarantee)),
            checked: RuleSet::default(),
            failures: Vec::new(),
            searched: Vec::new(),
        }
    }

    pub(super) fn verdicts(&self) -> Vec<RuleVerdict> {
        BY_HARM
            .map(|(rule, protects)| RuleVerdict { rule, status: self.status(rule), protects })
            .into()
    }

    pub(super) fn status(&self, rule: InvariantId) -> RuleStatus {
        let failure = |rule| {
            self.failures.iter().find(|found| found.counterexample.violation.invariant == rule)
        };
        if let Some(failure) = failure(rule) {
            return RuleStatus::Broken(Box::new(failure.clone()));
        }
        let exhausted = self.searched.iter().filter(|report| report.exhausted).count();
        RuleStatus::NotChecked(if !is_claimed(rule, self.guarantee) {
            Unchecked::NotClaimed
        } else if !self.watched.contains(rule) {
            Unchecked::NotSelected
        } else if rule == NoStaleEffect && failure(EpochMonotonic).is_some() {
            Unchecked::Needs(EpochMonotonic)
        } else if exhausted < self.searched.len() {
            Unchecked::Incomplete { exhausted, of: self.searched.len() }
        } else if self.checked.contains(rule) {
            return RuleStatus::Holds;
        } else {
            Unchecked::NoEvents
        })
    }
}
