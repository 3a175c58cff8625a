//! Model checking of many similar designs, without repeating equivalent searches.
//!
//! A search depends only on the settings that it [reads](crate::design::asked::Asked). Its result
//! therefore holds for a design that differs in unread settings. It also holds if the design
//! differs in a setting that was read, provided that every step that read it has the same result
//! under the other value.

use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{PoisonError, RwLock};

use crate::check::bounds::Bounds;
use crate::check::cache::SpaceCache;
use crate::check::counterexample::Counterexample;
use crate::check::neighbour::asked_by;
use crate::check::reduction::premises::ReductionSet;
use crate::check::{Explored, Options, Query, Reductions, explore};
use crate::design::Design;
use crate::design::setting::SettingSet;

/// A search with more states than this restarts on several threads, if they are available.
const SINGLE_THREAD_STATES_MAX: u64 = 100_000;

/// Searches already run in parallel, and each additional thread has a cache of its own.
const THREADS_MAX: usize = 4;

/// A passing search, which covers every design that agrees with `design` on the `asked` settings.
#[derive(Clone, Debug)]
struct Proof {
    design: Design,
    /// The reductions used. The proof covers only designs for which they are sound.
    reduction_set: ReductionSet,
    asked: SettingSet,
}

/// The result for one design within one bound.
#[derive(Debug)]
pub enum Judged {
    /// No invariant is violated.
    Holds {
        /// The settings that the search read.
        asked: SettingSet,
        /// Whether the result was reused from a design that is equivalent within this bound.
        is_spared: bool,
    },
    /// A shortest counterexample.
    Breaks(Box<Counterexample>),
    /// The search was incomplete.
    NotExhausted,
}

/// A model checker that reuses results across similar designs.
pub struct Judge<'a> {
    memory_mib_max: usize,
    stop: Option<&'a AtomicBool>,
    threads: usize,
    proofs: RwLock<Vec<(Bounds, Vec<Proof>)>>,
    searches: AtomicU64,
    spared: AtomicU64,
}

impl<'a> Judge<'a> {
    /// Creates a checker with a memory limit for each search. Setting `stop` interrupts all
    /// searches.
    pub fn new(memory_mib_max: usize, stop: Option<&'a AtomicBool>) -> Self {
        Self {
            memory_mib_max,
            stop,
            threads: 1,
            proofs: RwLock::default(),
            searches: AtomicU64::new(0),
            spared: AtomicU64::new(0),
        }
    }

    /// Lets a large search of one design use several threads, so that it does not leave cores idle.
    pub(crate) fn with_threads(self, threads: usize) -> Self {
        Self { threads: threads.min(THREADS_MAX), ..self }
    }

    pub(crate) fn is_stopped(&self) -> bool {
        self.stop.is_some_and(|stop| stop.load(Ordering::Relaxed))
    }

    /// Returns the number of searches performed.
    pub fn searches(&self) -> u64 {
        self.searches.load(Ordering::Relaxed)
    }

    /// Returns the number of searches avoided by reusing a result.
    pub fn spared(&self) -> u64 {
        self.spared.load(Ordering::Relaxed)
    }

    /// Whether the design has at most `states_max` states within a bound, with symmetry as the only
    /// reduction. That is the worst case for its variants.
    pub(crate) fn fits(&self, design: &Design, bounds: &Bounds, states_max: u64) -> bool {
        let reductions = Reductions { symmetry: true, ..Reductions::none() };
        let query =
            Query { states_max: Some(states_max), ..Query::new(design, bounds, reductions) };
        let mut options =
            Options { threads: 1, checks_settling: false, stop: self.stop, ..Options::default() };
        explore(query, &mut options, &mut |_| ()).report.exhausted
    }

    /// Checks a design within one bound.
    pub(crate) fn within(&self, design: &Design, bounds: &Bounds) -> Judged {
        self.within_sharing(design, bounds, &[])
    }

    /// Checks several designs within one bound. Designs with identical steps share one search.
    pub fn each_within(&self, designs: &[&Design], bounds: &Bounds) -> Vec<Judged> {
        let indexed = designs.iter().enumerate();
        indexed
            .map(|(index, design)| self.within_sharing(design, bounds, &designs[index + 1..]))
            .collect()
    }

    /// Checks a design, and extends the result to those `others` that allow the same reductions.
    fn within_sharing(&self, design: &Design, bounds: &Bounds, others: &[&Design]) -> Judged {
        let reduction_set = |design: &Design| ReductionSet::of(design, bounds, Reductions::all());
        let own = reduction_set(design);
        if let Some(Proof { asked, .. }) = self.proof(design, bounds, own) {
            self.spared.fetch_add(1, Ordering::Relaxed);
            return Judged::Holds { asked, is_spared: true };
        }
        let is_open = |other: &&Design| {
            reduction_set(other) == own && self.proof(other, bounds, own).is_none()
        };
        let open: Vec<_> = others.iter().copied().filter(is_open).collect();
        self.search(design, bounds, own, &open)
    }

    /// Checks a design, and extends the result to the neighbours that take the same steps.
    /// Neighbours that allow fewer reductions need another search, one per group.
    pub(crate) fn survey(&self, design: &Design, bounds: &Bounds, neighbours: &[Design]) -> Judged {
        let mut groups = groups(design, bounds, neighbours.iter()).into_iter();
        let (reduction_set, group) = groups.next().expect("the design's own group is first");
        let judged = self.search(design, bounds, reduction_set, &group);
        if matches!(judged, Judged::Holds { .. }) {
            groups.for_each(|(reduction_set, group)| {
                self.search(design, bounds, reduction_set, &group);
            });
        }
        judged
    }

    /// Like [`survey`](Self::survey) for a design that is known to hold. It makes only the searches
    /// that can save at least two others.
    pub(crate) fn extend_proof(&self, design: &Design, bounds: &Bounds, neighbours: &[Design]) {
        let is_open = |other: &&Design| {
            self.proof(other, bounds, ReductionSet::of(other, bounds, Reductions::all())).is_none()
        };
        for (reduction_set, group) in groups(design, bounds, neighbours.iter().filter(is_open)) {
            if group.len() > 1 {
                self.search(design, bounds, reduction_set, &group);
            }
        }
    }

    fn search(
        &self,
        design: &Design,
        bounds: &Bounds,
        reduction_set: ReductionSet,
        neighbours: &[&Design],
    ) -> Judged {
        if self.is_stopped() {
            return Judged::NotExhausted;
        }
        self.searches.fetch_add(1, Ordering::Relaxed);
        let mut options = Options {
            // Comparing neighbours needs every step in one cache.
            threads: 1,
            memory_mib_max: self.memory_mib_max,
            stop: self.stop,
            ..Options::default()
        };
        let mut equivalent = Vec::new();
        let examine = &mut |cache: &SpaceCache<'_>| {
            let asked =
                neighbours.iter().filter_map(|other| Some((*other, asked_by(cache, other)?)));
            equivalent = asked.collect();
        };
        let query = |states_max| Query {
            reduction_set,
            states_max,
            ..Query::new(design, bounds, reduction_set.reductions)
        };
        let states_max =
            (self.threads > 1 && neighbours.is_empty()).then_some(SINGLE_THREAD_STATES_MAX);
        let mut explored = explore(query(states_max), &mut options, examine);
        if !explored.report.exhausted
            && states_max.is_some_and(|max| explored.report.unique_states > max)
        {
            options.threads = self.threads;
            explored = explore(query(None), &mut options, examine);
        }
        let Explored { report, counterexample, .. } = explored;
        if let Some(counterexample) = counterexample {
            return Judged::Breaks(Box::new(counterexample));
        }
        if !report.exhausted {
            return Judged::NotExhausted;
        }
        let asked = report.asked;
        equivalent.push((design, asked));
        let proof =
            |(design, asked): (&Design, _)| Proof { design: design.clone(), reduction_set, asked };
        self.add_proofs(bounds, equivalent.into_iter().map(proof));
        Judged::Holds { asked, is_spared: false }
    }

    fn add_proofs(&self, bounds: &Bounds, new: impl Iterator<Item = Proof>) {
        let mut known = self.proofs.write().unwrap_or_else(PoisonError::into_inner);
        match known.iter_mut().find(|(known, _)| known == bounds) {
            Some((_, proofs)) => proofs.extend(new),
            None => known.push((bounds.clone(), new.collect())),
        }
    }

    /// Finds a proof that covers `design` and used no reductions beyond `reduction_set`.
    fn proof(
        &self,
        design: &Design,
        bounds: &Bounds,
        reduction_set: ReductionSet,
    ) -> Option<Proof> {
        let known = self.proofs.read().unwrap_or_else(PoisonError::into_inner);
        let (_, proofs) = known.iter().find(|(known, _)| known == bounds)?;
        let covers = |proof: &&Proof| {
            // The invariants depend on the claims.
            proof.reduction_set.and(reduction_set) == proof.reduction_set
                && proof.design.guarantee.includes(design.guarantee)
                && !design.differing(&proof.design).meets(proof.asked)
        };
        proofs.iter().find(covers).cloned()
    }
}

/// Groups neighbours by the reductions that they share with `design`. The first group has all of the
/// design's own.
fn groups<'a>(
    design: &Design,
    bounds: &Bounds,
    neighbours: impl Iterator<Item = &'a Design>,
) -> Vec<(ReductionSet, Vec<&'a Design>)> {
    let own = ReductionSet::of(design, bounds, Reductions::all());
    let mut groups: Vec<(ReductionSet, Vec<&Design>)> = vec![(own, Vec::new())];
    for neighbour in neighbours {
        let reduction_set = own.and(ReductionSet::of(neighbour, bounds, Reductions::all()));
        match groups.iter_mut().find(|(known, _)| *known == reduction_set) {
            Some((_, group)) => group.push(neighbour),
            None => groups.push((reduction_set, vec![neighbour])),
        }
    }
    groups
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::check::bounds::{Budget, Consents};
    use crate::check::{Judgement, check};
    use crate::design::change::Change;

    fn bounds() -> Vec<Bounds> {
        let one = Bounds { operations: 1, ..Bounds::default() };
        vec![
            one.clone().with(Budget::Takeovers, 1),
            one.clone().with(Budget::Expiries, 1),
            one.clone().with(Budget::Retries, 1).with(Budget::WorkerCrashes, 1),
            one.clone().with(Budget::AuthorityCrashes, 1),
            one.with(Budget::Recreations, 1),
            Bounds { consents: Consents::Shared, attempts_max: 1, ..Bounds::default() },
        ]
    }

    /// Compares reused results with fresh searches, for every second neighbour within one bound, or
    /// for each with `HOLDOVER_TABLES=1`.
    #[test]
    fn reused_results_match_fresh_searches() {
        let every = if std::env::var_os("HOLDOVER_TABLES").is_some() { 1 } else { 2 };
        for name in ["push-before-ready", "co-located-gate"] {
            let design = Design::named(name).unwrap();
            let changes: Vec<Change> = crate::design::setting::SettingId::safeguards()
                .flat_map(|setting| design.alternatives(setting))
                .collect();
            let neighbours: Vec<_> = changes.iter().map(|change| design.with(*change)).collect();
            let mut spared = 0;
            for (turn, bounds) in bounds().into_iter().enumerate() {
                let judge = Judge::new(1024, None);
                assert!(matches!(
                    judge.survey(&design, &bounds, &neighbours),
                    Judged::Holds { .. }
                ));
                let each = changes
                    .iter()
                    .zip(&neighbours)
                    .skip(turn)
                    .step_by(every * self::bounds().len());
                for (change, neighbour) in each {
                    let own = check(
                        neighbour,
                        std::slice::from_ref(&bounds),
                        Options { threads: 1, ..Options::default() },
                    );
                    let judged = match judge.within(neighbour, &bounds) {
                        Judged::Holds { is_spared, .. } => {
                            spared += usize::from(is_spared);
                            Judgement::Safe
                        }
                        Judged::Breaks(_) => Judgement::Violated,
                        Judged::NotExhausted => Judgement::NotExhausted,
                    };
                    assert_eq!(judged, own.verdict, "{name} with {change} within {bounds}");
                }
            }
            assert!(spared > 4, "{name}: only {spared} searches were avoided");
        }
    }

    /// The same design without its fencing claim.
    fn weaker(design: &Design) -> Design {
        design.with(Change {
            setting: "guarantee.fenced-from".parse().unwrap(),
            to: crate::design::change::SettingValue::Word("never"),
        })
    }

    #[test]
    fn a_proof_covers_only_weaker_claims() {
        let design = Design::named("highest-seen").unwrap();
        let weaker = weaker(&design);
        let bounds = &bounds()[0];
        let judge = Judge::new(1024, None);
        assert!(matches!(judge.within(&weaker, bounds), Judged::Holds { .. }));
        assert!(matches!(judge.within(&design, bounds), Judged::Breaks(_)));

        // A proof covers weaker claims.
        let safe = Design::default();
        assert!(matches!(judge.within(&safe, bounds), Judged::Holds { is_spared: false, .. }));
        let weaker = Design { guarantee: weaker.guarantee, ..safe };
        assert!(matches!(judge.within(&weaker, bounds), Judged::Holds { is_spared: true, .. }));
    }

    /// Both designs take the same steps, but only one violates its claims.
    #[test]
    fn a_stronger_claim_needs_its_own_search() {
        let stronger = Design::named("highest-seen").unwrap();
        let judged =
            Judge::new(1024, None).each_within(&[&weaker(&stronger), &stronger], &bounds()[0]);
        assert!(matches!(judged[..], [Judged::Holds { .. }, Judged::Breaks(_)]), "{judged:?}");
    }

    /// Designs that take the same steps share a search, regardless of their names.
    #[test]
    fn equivalent_designs_share_a_search() {
        let bounds = &bounds()[0];
        let [safe, broken] =
            ["push-before-ready", "highest-seen"].map(|name| Design::named(name).unwrap());
        let renamed = Design { name: "ours".into(), ..safe.clone() };
        let judge = Judge::new(1024, None);
        let judged = judge.each_within(&[&safe, &broken, &renamed], bounds);
        let breaks = |judged: &Judged| matches!(judged, Judged::Breaks(_));
        assert_eq!(judged.iter().map(breaks).collect::<Vec<_>>(), [false, true, false]);
        assert_eq!((judge.searches(), judge.spared()), (2, 1));
    }

    #[test]
    fn a_stopped_search_is_not_exhausted() {
        let stop = AtomicBool::new(true);
        let judge = Judge::new(1024, Some(&stop));
        assert!(matches!(judge.within(&Design::default(), &bounds()[0]), Judged::NotExhausted));
    }
}
