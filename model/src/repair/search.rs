//! Best-first search for repairs, pruned by conflicts.

use std::collections::BTreeSet;
use std::sync::atomic::{AtomicUsize, Ordering};

use crate::check::{Bounds, Judge, Judged, Scope, deep_portfolio, portfolio, small_portfolio};
use crate::design::Design;
use crate::design::change::Change;
use crate::parallel;
use crate::repair::candidate::{Candidate, Domain};
use crate::repair::conflict::Conflict;
use crate::repair::{Options, Progress, Refused, Repair};

/// The results that successive searches share.
pub(super) struct RepairSearch<'a> {
    pub(super) judge: Judge<'a>,
    options: &'a Options<'a>,
    conflicts: Vec<Conflict>,
    /// The number of violations found in each bound. Bounds with more are checked first.
    hits: Vec<(Bounds, u64)>,
    pub(super) judged: u64,
}

pub(super) struct SearchResult {
    /// The repairs, cheapest first.
    pub(super) repairs: Vec<Repair>,
    /// The original design's conflict, if any.
    pub(super) conflict: Option<Conflict>,
    /// Whether the domain contains no other minimal repair.
    pub(super) is_exhausted: bool,
    /// Whether no other repair has as few changes.
    pub(super) are_all: bool,
    /// The number of candidates whose check was incomplete.
    pub(super) undecided: usize,
    /// The candidates that failed only in simulation.
    pub(super) refused: Vec<Refused>,
}

impl<'a> RepairSearch<'a> {
    pub(super) fn new(options: &'a Options<'a>) -> Self {
        Self {
            judge: Judge::new(options.memory_mib_max, options.stop).with_threads(options.threads),
            options,
            conflicts: Vec::new(),
            hits: Vec::new(),
            judged: 0,
        }
    }

    /// Finds up to `repairs_max` repairs of the minimum size.
    pub(super) fn run(
        &mut self,
        stage: &'static str,
        domain: &Domain,
        repairs_max: usize,
    ) -> SearchResult {
        let mut result = SearchResult {
            repairs: Vec::new(),
            conflict: None,
            is_exhausted: true,
            are_all: false,
            undecided: 0,
            refused: Vec::new(),
        };
        let mut found: Vec<Candidate> = Vec::new();
        let mut open = BTreeSet::from([Candidate::default()]);
        while found.len() < repairs_max
            && !self.judge.is_stopped()
            && let Some(candidate) = open.pop_first()
        {
            if found.iter().any(|found| candidate.contains(found)) {
                continue;
            }
            if found.first().is_some_and(|found| found.size() < candidate.size()) {
                break;
            }
            self.judged += 1;
            let design = candidate.design(domain);
            if let Some(conflict) = self.refuting(&design, domain, &candidate).cloned() {
                self.branch(&candidate, &conflict, domain, &mut open, &mut result);
                continue;
            }
            (self.options.progress)(Progress {
                stage,
                judged: self.judged,
                waiting: open.len() + 1,
                changes: candidate.size(),
                found: found.len(),
            });
            match self.verdict(&design, domain) {
                Verdict::Holds(within) => {
                    let (changes, cost) = (candidate.changes().to_vec(), candidate.cost());
                    let trial = self.options.trial;
                    if let Some(objection) = trial.and_then(|trial| (trial.objection)(&design)) {
                        let conflict = Conflict::suggested(&design, &objection);
                        self.branch(&candidate, &conflict, domain, &mut open, &mut result);
                        result.refused.push(Refused { changes, objection });
                        continue;
                    }
                    let runs = trial.map_or(0, |trial| trial.runs);
                    result.repairs.push(Repair { changes, cost, within, runs, design });
                    found.push(candidate);
                }
                Verdict::Breaks(within, conflict) => {
                    self.hit(within);
                    self.branch(&candidate, &conflict, domain, &mut open, &mut result);
                    self.conflicts.push(*conflict);
                }
                Verdict::Unknown => result.undecided += 1,
            }
        }
        // Conflicts from simulation are heuristic, so they can hide repairs.
        let is_decided =
            result.undecided == 0 && result.refused.is_empty() && !self.judge.is_stopped();
        let could_be_another = |left: &Candidate| {
            found.first().is_none_or(|first| left.size() == first.size())
                && !found.iter().any(|found| left.contains(found))
        };
        result.are_all = is_decided && !open.iter().any(could_be_another);
        result.is_exhausted &= is_decided && open.is_empty();
        result
    }

    /// The conflict that refutes `design` and has the fewest resolving changes.
    fn refuting(
        &self,
        design: &Design,
        domain: &Domain,
        candidate: &Candidate,
    ) -> Option<&Conflict> {
        let refuting = self.conflicts.iter().filter(|conflict| conflict.refutes(design));
        refuting.min_by_key(|conflict| resolving_changes(candidate, conflict, domain).count())
    }

    /// Queues each extension of `candidate` by one change that resolves the conflict.
    fn branch(
        &mut self,
        candidate: &Candidate,
        conflict: &Conflict,
        domain: &Domain,
        open: &mut BTreeSet<Candidate>,
        result: &mut SearchResult,
    ) {
        if candidate.size() == 0 {
            result.conflict = Some(conflict.clone());
        }
        let resolving_changes: Vec<_> = resolving_changes(candidate, conflict, domain).collect();
        if candidate.size() < self.options.changes_max {
            open.extend(resolving_changes.into_iter().map(|change| candidate.with(change, domain)));
        } else if !resolving_changes.is_empty() {
            result.is_exhausted = false;
        }
    }

    fn verdict(&self, design: &Design, domain: &Domain) -> Verdict {
        let mut bounds = match &self.options.scope {
            Scope::Own(bounds) => bounds.clone(),
            Scope::Small | Scope::Portfolio => small_portfolio(design),
        };
        if self.options.is_verified || self.options.scope == Scope::Portfolio {
            let larger = portfolio(design).into_iter().filter(|larger| !bounds.contains(larger));
            bounds.extend(larger.collect::<Vec<_>>());
        }
        let hits = |bounds: &Bounds| {
            self.hits.iter().find(|(known, _)| known == bounds).map_or(0, |(_, hits)| *hits)
        };
        bounds.sort_by_key(|bounds| std::cmp::Reverse(hits(bounds)));
        // The deep bounds are slow, so they run only if all others pass.
        let deep = deep_portfolio();
        let (deep, other): (Vec<_>, Vec<_>) =
            bounds.into_iter().partition(|bounds| deep.contains(bounds));
        let mut within = Vec::new();
        for bounds in [other, deep] {
            match self.verdict_within(design, domain, bounds) {
                Verdict::Holds(held) => within.extend(held),
                verdict => return verdict,
            }
        }
        Verdict::Holds(within)
    }

    fn verdict_within(&self, design: &Design, domain: &Domain, bounds: Vec<Bounds>) -> Verdict {
        // Bounds after the first violation are skipped.
        let broken = AtomicUsize::new(usize::MAX);
        let indexed: Vec<_> = bounds.iter().enumerate().collect();
        let judged = parallel::map(self.options.threads, &indexed, |(index, bounds)| {
            if broken.load(Ordering::Relaxed) < *index {
                return None;
            }
            let judged = self.judge.within(design, bounds);
            if matches!(judged, Judged::Breaks(_)) {
                broken.fetch_min(*index, Ordering::Relaxed);
            }
            Some(judged)
        });
        let is_known = judged.iter().all(|judged| !matches!(judged, Some(Judged::NotExhausted)));
        for (bounds, judged) in bounds.iter().zip(judged) {
            if let Some(Judged::Breaks(found)) = judged {
                let conflict = Conflict::new(design, &found, domain);
                return Verdict::Breaks(bounds.clone(), Box::new(conflict));
            }
        }
        if is_known { Verdict::Holds(bounds) } else { Verdict::Unknown }
    }

    fn hit(&mut self, bounds: Bounds) {
        match self.hits.iter_mut().find(|(known, _)| *known == bounds) {
            Some((_, hits)) => *hits += 1,
            None => self.hits.push((bounds, 1)),
        }
    }
}

/// The result of checking a candidate.
enum Verdict {
    /// It is safe within these bounds.
    Holds(Vec<Bounds>),
    /// It has a violation within this bound.
    Breaks(Bounds, Box<Conflict>),
    /// A search was incomplete.
    Unknown,
}

/// The single changes to settings on which a conflict depends.
fn resolving_changes(
    candidate: &Candidate,
    conflict: &Conflict,
    domain: &Domain,
) -> impl Iterator<Item = Change> {
    let changed = candidate.changed();
    let blamed = conflict.because().iter().filter(move |setting| !changed.contains(*setting));
    blamed.flat_map(|setting| {
        let own = domain.design.value(setting);
        let others = domain.values(setting).iter().filter(move |value| **value != own);
        others.map(move |to| Change { setting, to: *to })
    })
}
