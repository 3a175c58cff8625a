//! The searches of a rollout: each design alone, both together, and rollbacks.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use crate::check::bounds::{Bounds, Budget};
use crate::check::deployment::{Deployment, Impact, Schedule, Tier};
use crate::check::reduction::premises::ReductionSet;
use crate::check::rollout::order::{Orders, Upgrade};
use crate::check::rollout::result::{Forbidden, Rollback};
use crate::check::rollout::schedule;
use crate::check::rule_set::RuleSet;
use crate::check::rule_verdict::Failure;
use crate::check::rules::Tally;
use crate::check::system::System;
use crate::check::verdict::Verdict;
use crate::check::{Explored, Options, Query, explore};
use crate::design::Design;
use crate::design::setting::SettingId;
use crate::invariant::InvariantId;
use crate::parallel;

/// A search with more states than this can use all threads by itself.
const AHEAD_STATES_MAX: u64 = 150_000;

/// The side on which every component starts, the bounds, and the permitted switches.
pub(super) type Task = (usize, Bounds, Schedule);

pub(super) struct Explorer<'a> {
    /// The old and the new design, with their common claims.
    pub(super) designs: [Design; 2],
    /// The verdict on each design alone.
    pub(super) alone: [Verdict; 2],
    options: Options<'a>,
    /// Whether mixed searches with takeovers omit the livelock search, which is slow for them.
    pub(super) limits_livelocks: bool,
    pub(super) impact: Impact,
    pub(super) tally: Tally,
    pub(super) forbidden: Vec<Forbidden>,
    /// Every search so far, for the totals.
    pub(super) all: Verdict,
    /// Whether every search without a violation was exhausted.
    pub(super) is_exhausted: bool,
    /// Results that were computed before they were needed; `None` if the search must be repeated.
    ahead: Vec<(Task, Option<(Explored, Impact)>)>,
}

impl<'a> Explorer<'a> {
    pub(super) fn new(designs: [Design; 2], only: &[InvariantId], options: Options<'a>) -> Self {
        let [old, new] = &designs;
        let mut impact = Impact::default();
        if old.identity.binds != new.identity.binds {
            // The switch itself changes which stored fingerprints match.
            impact.tiers = impact.tiers.with(Tier::Ledger);
            impact.settings = impact.settings.with(SettingId::of("identity", "binds"));
        }
        let verdict =
            |design: &Design| Verdict::new(&design.name, options.reductions, options.assumptions);
        Self {
            alone: [old, new].map(verdict),
            all: verdict(new),
            tally: Tally::new(old.guarantee, only, &options),
            designs,
            options,
            limits_livelocks: false,
            impact,
            forbidden: Vec::new(),
            is_exhausted: true,
            ahead: Vec::new(),
        }
    }

    pub(super) fn is_broken_alone(&self) -> bool {
        self.alone.iter().any(|verdict| verdict.counterexample.is_some())
    }

    /// Checks one design alone. A passing search enters its verdict only if `is_listed`.
    pub(super) fn check_alone(&mut self, side: usize, bounds: &Bounds, is_listed: bool) {
        if self.is_broken_alone() {
            return;
        }
        let Explored { report, counterexample, .. } =
            self.search(side, bounds, Schedule::default());
        if is_listed || counterexample.is_some() {
            self.alone[side].add(report, counterexample);
        }
    }

    pub(super) fn forbidden_sequences(&self) -> Vec<Vec<Upgrade>> {
        self.forbidden.iter().map(Forbidden::sequence).collect()
    }

    /// Forbids the steps of each counterexample until the remaining orders are safe, and returns
    /// those orders.
    pub(super) fn safe_orders(
        &mut self,
        steps: &[Upgrade],
        bounds: &[Bounds],
        on_forbidden: &dyn Fn(&Forbidden),
    ) -> Vec<Vec<Upgrade>> {
        if steps.is_empty() {
            return vec![Vec::new()];
        }
        // From here on, only runs with both designs count as evidence.
        self.tally.checked = RuleSet::default();
        self.tally.searched.clear();
        let mut remaining = bounds;
        loop {
            let orders = Orders { steps, forbidden: &self.forbidden_sequences() };
            let Some(bounds) = remaining.first() else { return orders.complete() };
            self.search_ahead(
                remaining
                    .iter()
                    .map(|bounds| (0, bounds.clone(), schedule::forward(orders, bounds))),
            );
            let Explored { report, counterexample, .. } =
                self.search(0, bounds, schedule::forward(orders, bounds));
            let Some(counterexample) = counterexample else {
                self.tally.searched.push(report);
                remaining = if orders.complete().is_empty() { &[] } else { &remaining[1..] };
                continue;
            };
            let mut after =
                schedule::upgrades_in(&counterexample, &System::new(&self.designs[0], bounds));
            self.forbidden.retain(|longer| !longer.after.starts_with(&after));
            let Some(step) = after.pop() else {
                self.alone[0].add(report, Some(counterexample));
                return Vec::new();
            };
            let found = Forbidden {
                after,
                step,
                failure: Failure { counterexample, within: bounds.clone() },
            };
            on_forbidden(&found);
            self.forbidden.push(found);
        }
    }

    /// Checks a rollback after each step of a safe order.
    pub(super) fn rollbacks(&mut self, order: &[Upgrade], bounds: &[Bounds]) -> Vec<Rollback> {
        let mut rollbacks: Vec<_> =
            order.iter().map(|step| Rollback { after: *step, failure: None }).collect();
        for remaining in (0..bounds.len()).map(|index| &bounds[index..]) {
            let bounds = &remaining[0];
            while rollbacks.iter().any(|rollback| rollback.failure.is_none()) {
                let may_turn = |steps: usize| rollbacks[steps - 1].failure.is_none();
                let schedule = |bounds| schedule::with_rollback(order, may_turn, bounds);
                self.search_ahead(
                    remaining.iter().map(|bounds| (0, bounds.clone(), schedule(bounds))),
                );
                let Some(counterexample) = self.search(0, bounds, schedule(bounds)).counterexample
                else {
                    break;
                };
                let taken =
                    schedule::upgrades_in(&counterexample, &System::new(&self.designs[0], bounds));
                let turn =
                    rollbacks[..taken.len()].last_mut().filter(|turn| turn.failure.is_none());
                let Some(turn) = turn else {
                    // The run has no rollback, so the forward search missed it within its limits.
                    self.is_exhausted = false;
                    break;
                };
                turn.failure = Some(Failure { counterexample, within: bounds.clone() });
            }
        }
        rollbacks
    }

    /// Runs upcoming small searches in parallel, until one fails or is large. Their results take
    /// effect only in [`search`](Self::search), so the answer does not depend on the threads.
    pub(super) fn search_ahead(&mut self, tasks: impl Iterator<Item = Task>) {
        let tasks: Vec<_> = tasks.collect();
        let Options {
            threads,
            memory_mib_max,
            reductions,
            assumptions,
            checks_settling,
            explores_past_violations,
            stop,
            ..
        } = self.options;
        if threads < 2 || tasks.len() < 2 || self.ahead.iter().any(|(task, ..)| *task == tasks[0]) {
            return;
        }
        let queries: Vec<_> = tasks.iter().map(|task| (task, self.query(task))).collect();
        let has_ended = AtomicBool::new(false);
        let results =
            parallel::map(threads, &queries, |(task, (query, deployment, checks_livelocks))| {
                if has_ended.load(Ordering::Relaxed) {
                    return None;
                }
                let mut options = Options {
                    threads: 1,
                    memory_mib_max: memory_mib_max / threads,
                    reductions,
                    assumptions,
                    checks_settling,
                    checks_livelocks: *checks_livelocks,
                    explores_past_violations,
                    stop,
                    progress: None,
                };
                let query = Query { states_max: Some(AHEAD_STATES_MAX), ..query.clone() };
                let explored = explore(query, &mut options, &mut |_| ());
                let Explored { report, counterexample, .. } = &explored;
                has_ended
                    .fetch_or(!report.exhausted || counterexample.is_some(), Ordering::Relaxed);
                // After a deadlock, the rest of the search could still find another violation.
                let is_final = report.exhausted
                    || counterexample.as_ref().is_some_and(|found| {
                        found.violation.invariant != InvariantId::EveryOperationSettles
                    });
                Some(((*task).clone(), is_final.then(|| (explored, deployment.impact()))))
            });
        self.ahead = results.into_iter().flatten().collect();
    }

    /// Returns a task's query, its deployment, and whether to look for livelocks.
    fn query(&self, (side, bounds, schedule): &Task) -> (Query, Arc<Deployment>, bool) {
        let (from, to) = (&self.designs[*side], &self.designs[1 - side]);
        let Options { reductions, mut checks_livelocks, .. } = self.options;
        let mut query = Query::new(from, bounds, reductions);
        let switching = schedule.start.pending;
        if !switching.is_empty() {
            query.reduction_set = ReductionSet::of_mix([from, to], switching, bounds, reductions);
            query.system.shares_keys |= System::new(to, bounds).shares_keys;
            checks_livelocks &= !self.limits_livelocks || bounds.budgets[Budget::Takeovers] == 0;
        }
        let deployment = Arc::new(Deployment::new(from, to, schedule.clone(), self.impact));
        query.system.deployment = Some(Arc::clone(&deployment));
        query.system.watched = self.tally.watched;
        (query, deployment, checks_livelocks)
    }

    fn explore(&mut self, task: &Task) -> (Explored, Impact) {
        if let Some(index) = self.ahead.iter().position(|(known, ..)| known == task)
            && let (_, Some(result)) = self.ahead.swap_remove(index)
        {
            return result;
        }
        let (query, deployment, checks_livelocks) = self.query(task);
        let requested = std::mem::replace(&mut self.options.checks_livelocks, checks_livelocks);
        let explored = explore(query, &mut self.options, &mut |_| ());
        self.options.checks_livelocks = requested;
        (explored, deployment.impact())
    }

    /// Searches from a state in which every component runs the design on `side`.
    fn search(&mut self, side: usize, bounds: &Bounds, schedule: Schedule) -> Explored {
        let switching = schedule.start.pending;
        let (explored, Impact { tiers, settings }) =
            self.explore(&(side, bounds.clone(), schedule));
        self.impact = Impact {
            tiers: self.impact.tiers.or(tiers),
            settings: self.impact.settings.or(settings),
        };
        if !switching.is_empty() || self.impact.tiers.is_empty() {
            self.tally.checked = self.tally.checked.or(explored.checked);
        }
        self.is_exhausted &= explored.report.exhausted || explored.counterexample.is_some();
        self.all.bounds.push(explored.report.clone());
        explored
    }
}
