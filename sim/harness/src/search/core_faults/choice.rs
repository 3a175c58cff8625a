//! The choice of the scenarios in which a core fault is tried.
//!
//! With several tests, a site has its core faults once for each request that reaches it. For example, `UPDATE orders`
//! has them under `POST /pay` and under `POST /refund`. Of the tests in which a fault is equally promising, the
//! cheapest gets it.

use std::collections::{BTreeMap, BTreeSet};

use super::catalogue::{Cell, CoreFault};
use super::outcome::StepKind;
use super::relation::Part;
use super::site::{Entry, Occurrence, SiteKey};
use crate::system::Depth;

/// The steps of a test's run, and then its first scenario. Without tests, all scenarios have the same.
type TestCost = (u64, usize);

/// A core fault in one scenario.
pub(super) struct Choice {
    pub(super) scenario: usize,
    pub(super) cell: Cell,
    pub(super) step: StepKind,
    pub(super) entry: Option<Entry>,
    /// The start of its slow job, or else 0. A request has its faults once for the workload and once for each such job.
    pub(super) job_us: u64,
    /// Set on the best choice of a quick fault, once all are known.
    pub(super) is_quick: bool,
    test: TestCost,
    remoteness: (Depth, usize, Part, bool),
    is_idle: bool,
}

type ByEntry = BTreeMap<Option<Entry>, Vec<Choice>>;

/// The choices so far, by site, kind and [job](Choice::job_us), and then by [entry](Occurrence::entry).
#[derive(Default)]
pub(super) struct Options {
    choices: BTreeMap<(SiteKey, CoreFault, u64), ByEntry>,
    scenario: usize,
    test: TestCost,
    /// The time before which the scenario gets no fault.
    from_us: u64,
    /// The sites at which it gets none.
    spared: BTreeSet<SiteKey>,
}

impl Options {
    /// Sets the scenario of the cells that follow.
    pub(super) fn begin_scenario(&mut self, scenario: usize, test: TestCost) {
        self.scenario = scenario;
        self.test = test;
        (self.from_us, self.spared) = Default::default();
    }

    /// Limits the scenario to the steps of a slow job that starts at `from_us`.
    pub(super) fn limit_to_slow_job(&mut self, from_us: u64, heartbeats: BTreeSet<SiteKey>) {
        (self.from_us, self.spared) = (from_us, heartbeats);
    }

    pub(super) fn takes(&self, occurrence: &Occurrence<'_>) -> bool {
        let is_poll_after_jump = self.from_us > 0 && occurrence.is_idle();
        occurrence.site.at_us >= self.from_us
            && !is_poll_after_jump
            && !self.spared.contains(&occurrence.key)
    }

    pub(super) fn add(&mut self, occurrence: &Occurrence<'_>, cell: Cell) {
        if !self.takes(occurrence) || cell.at_us < self.from_us {
            return;
        }
        let by_entry =
            self.choices.entry((occurrence.key.clone(), cell.kind, self.from_us)).or_default();
        by_entry.entry(occurrence.entry.clone()).or_default().push(Choice {
            scenario: self.scenario,
            cell,
            step: StepKind::of(occurrence),
            entry: occurrence.entry.clone(),
            job_us: self.from_us,
            is_quick: false,
            test: self.test,
            remoteness: occurrence.relation.remoteness(),
            is_idle: occurrence.is_idle(),
        });
    }

    /// Adds a cell at the nearest occurrence of its site, among `all` those of the scenario.
    pub(super) fn add_at_site(&mut self, key: &SiteKey, all: &[Occurrence<'_>], cell: Cell) {
        let alike = all.iter().filter(|occurrence| occurrence.key == *key);
        let nearest = alike.min_by_key(|occurrence| occurrence.site.at_us.abs_diff(cell.at_us));
        self.add(nearest.expect("a cell's site occurs in its scenario"), cell);
    }

    pub(super) fn has(&self, key: &SiteKey, kind: CoreFault) -> bool {
        self.choices.range((key.clone(), kind, 0)..=(key.clone(), kind, u64::MAX)).next().is_some()
    }

    /// Each core fault's site, with its best scenarios in order.
    pub(super) fn into_best(self) -> Vec<(SiteKey, Vec<Choice>)> {
        let mut all = Vec::new();
        for ((key, ..), mut by_entry) in self.choices {
            // A poll that takes a job also occurs without any request.
            if by_entry.len() > 1
                && by_entry.get(&None).is_some_and(|own| own.iter().all(|choice| choice.is_idle))
            {
                by_entry.remove(&None);
            }
            // Of a request's occurrences, those next to an effect stand for the others.
            let near = by_entry.keys().flatten().filter(|entry| entry.work.is_some());
            let remote: Vec<_> =
                near.map(|entry| Some(Entry { work: None, ..entry.clone() })).collect();
            by_entry.retain(|entry, _| !remote.contains(entry));
            all.extend(by_entry.into_values().map(|choices| (key.clone(), best(choices))));
        }
        all
    }
}

fn best(mut choices: Vec<Choice>) -> Vec<Choice> {
    choices.sort_by_key(|Choice { cell, .. }| (cell.depth, !cell.leads, cell.rank));
    let Cell { depth, leads, rank, kind, .. } = choices[0].cell;
    choices.retain(|Choice { cell, .. }| {
        (cell.depth, cell.leads) == (depth, leads) && cell.rank <= rank + 1
    });
    let cheapest =
        choices.iter().min_by_key(|choice| (choice.remoteness, choice.is_idle, choice.test));
    let test = cheapest.map(|choice| choice.test);
    choices.retain(|choice| Some(choice.test) == test);
    // Concurrent jobs change places between scenarios, so only those of one are certain to differ.
    if matches!(kind, CoreFault::HeldJob(_)) {
        choices.truncate(1);
    }
    choices
}
