//! A benchmark of search strategies on the named designs.
//!
//! Each broken design is searched from several starting seeds until an expected invariant fails.
//! Safe designs must pass. The baseline injects all kinds of faults at random times.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::atomic::{AtomicBool, Ordering};

use holdover_harness::run;
use holdover_harness::search::{self, Mix, Search, features};
use holdover_harness::system::AnySystem;
use holdover_model::design::{Design, NAMED};
use holdover_model::parallel;
use serde::Serialize;

use crate::Reference;
use crate::guided::sweep_of;
use crate::work;

/// A search strategy.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Method {
    /// The fault matrix alone. It is deterministic, so it runs once.
    Matrix,
    /// Random seeds alone.
    Swarm,
    /// Random seeds, and mutations of plans that found new coverage.
    Feedback,
    /// The default [`Mix`] of all three.
    Mix,
    /// The baseline: any fault at a random time, without triggers, swarm testing or order bias.
    Uniform,
}

impl Method {
    /// Every strategy.
    pub const ALL: &'static [Self] =
        &[Self::Matrix, Self::Swarm, Self::Feedback, Self::Mix, Self::Uniform];

    /// The strategy's name in reports.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Matrix => "matrix",
            Self::Swarm => "swarm",
            Self::Feedback => "feedback",
            Self::Mix => "mix",
            Self::Uniform => "uniform",
        }
    }

    fn search(self, design: &Design, base: u64) -> Search {
        let mix = match self {
            Self::Matrix => Mix { matrix: 1, swarm: 0, mutation: 0 },
            Self::Swarm | Self::Uniform => Mix::SWARM,
            Self::Feedback => Mix { matrix: 0, swarm: 1, mutation: 1 },
            Self::Mix => Mix::default(),
        };
        let (work, profile) = match self {
            Self::Uniform => (work::Profile::uniform(), search::Profile::uniform()),
            _ => (work::Profile::default(), search::Profile::default()),
        };
        let system = Reference { profile: work, ..Reference::new(design.clone()) };
        let sweep = sweep_of(system, profile).mix(mix);
        Search::new(&sweep.system, &sweep.guide, profile, mix, base)
    }
}

/// The benchmark's budget.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Limits {
    /// The number of starting seeds for each randomised strategy.
    pub bases: u64,
    /// The run limit of each search.
    pub runs_max: u64,
    /// The number of runs that a safe design must pass.
    pub survives: u64,
}

impl Default for Limits {
    fn default() -> Self {
        Self { bases: 20, runs_max: 1_000, survives: 5_000 }
    }
}

/// Progress: one search has finished.
#[derive(Clone, Copy, Debug)]
pub struct Done<'a> {
    /// The finished search.
    pub what: Looked<'a>,
    /// The total number of searches.
    pub of: u64,
}

/// A design and the strategy used on it.
#[derive(Clone, Copy, Debug)]
pub struct Looked<'a> {
    /// The design's name.
    pub design: &'a str,
    /// The strategy, or `None` for a safe design.
    pub method: Option<Method>,
}

impl fmt::Display for Looked<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} ({})", self.design, self.method.map_or("safe", Method::as_str))
    }
}

/// The distance between starting seeds, so that no two searches share a seed.
const BASES_APART: u64 = 1_000_000;

/// The number of runs until the bug was found, for each starting seed, or `None` if it was not.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
pub struct Detections(pub Vec<Option<u64>>);

impl Detections {
    /// Returns the number of runs that sufficed for `percent` of the starting seeds, or `None` if
    /// fewer found the bug.
    pub fn percentile(&self, percent: usize) -> Option<u64> {
        let mut runs = self.0.clone();
        // Searches that found nothing sort last.
        runs.sort_unstable_by_key(|runs| runs.unwrap_or(u64::MAX));
        let index = (runs.len() * percent).div_ceil(100).max(1) - 1;
        *runs.get(index)?
    }
}

/// The results for one broken design.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
pub struct Hunt {
    /// The design's name.
    pub design: String,
    /// The first invariant that any search found broken.
    pub found: Option<String>,
    /// The runs that each strategy needed.
    pub methods: BTreeMap<Method, Detections>,
}

/// The results for one safe design.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
pub struct Survivor {
    /// The design's name.
    pub design: String,
    /// The number of runs that it had to pass.
    pub runs: u64,
    /// The run number and rule of an unexpected failure, if any.
    pub found: Option<(u64, String)>,
}

/// The benchmark's results.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize)]
pub struct Simulated {
    /// The broken designs.
    pub hunts: Vec<Hunt>,
    /// The safe designs.
    pub survivors: Vec<Survivor>,
    /// The number of searches that an interrupt skipped.
    pub left_out: usize,
}

impl Simulated {
    /// Returns `true` if the benchmark is complete, the default mix found every bug from at least
    /// half of the starting seeds, and every safe design passed.
    pub fn agrees(&self) -> bool {
        self.left_out == 0
            && self.hunts.iter().all(|hunt| hunt.methods[&Method::Mix].percentile(50).is_some())
            && self.survivors.iter().all(|survivor| survivor.found.is_none())
    }

    /// The median, over all broken designs, of a strategy's median runs. Returns `None` if it exceeds the run limit.
    pub fn median(&self, method: Method) -> Option<u64> {
        let medians = self.hunts.iter().map(|hunt| hunt.methods[&method].percentile(50));
        Detections(medians.collect()).percentile(50)
    }
}

/// Runs the benchmark on every named design, in parallel.
///
/// Calls `seen` as each search finishes. No new search starts once `stop` is set.
pub fn simulate(
    methods: &[Method],
    limits: Limits,
    threads: usize,
    stop: Option<&AtomicBool>,
    seen: &(dyn Fn(Done<'_>) + Sync),
) -> Simulated {
    let mut simulated = Simulated::default();
    let mut jobs = Vec::new();
    for (name, _) in NAMED {
        let design = Design::named(name).expect("a named design is well formed");
        if design.expect.is_empty() {
            jobs.push(Job { design, method: None });
        } else {
            let of_design = |method: &Method| Job { design: design.clone(), method: Some(*method) };
            jobs.extend(methods.iter().map(of_design));
        }
    }
    let found = parallel::map(threads, &jobs, |job| {
        let found = job.run(limits, &|| stop.is_some_and(|stop| stop.load(Ordering::Relaxed)))?;
        let what = Looked { design: &job.design.name, method: job.method };
        seen(Done { what, of: jobs.len() as u64 });
        Some(found)
    });
    for (job, found) in jobs.iter().zip(found) {
        match found {
            Some(found) => simulated.add(&job.design.name, job.method, found, limits),
            None => simulated.left_out += 1,
        }
    }
    // Strategies are compared, so drop designs for which some were skipped.
    simulated.hunts.retain(|hunt| hunt.methods.len() == methods.len());
    simulated
}

/// One design and strategy. A safe design has no strategy.
struct Job {
    design: Design,
    method: Option<Method>,
}

/// For each starting seed, the first failing run and its rule.
type Found = Vec<Option<(u64, String)>>;

impl Job {
    /// Returns `None` if interrupted.
    fn run(&self, limits: Limits, is_stopped: &dyn Fn() -> bool) -> Option<Found> {
        let bases = match self.method {
            Some(Method::Matrix) | None => 1,
            Some(_) => limits.bases,
        };
        let runs_max = if self.method.is_some() { limits.runs_max } else { limits.survives };
        let of_base = |base| {
            let method = self.method.unwrap_or(Method::Mix);
            let search = method.search(&self.design, base * BASES_APART);
            first_detection(search, &self.design, runs_max)
        };
        (0..bases).map(|base| (!is_stopped()).then(|| of_base(base))).collect()
    }
}

/// The first run, counted from 1, that breaks an expected invariant, and that invariant. For a safe design, any failure
/// counts.
fn first_detection(mut search: Search, design: &Design, runs_max: u64) -> Option<(u64, String)> {
    let system = AnySystem::from(Reference::new(design.clone()));
    let mut coverage = Vec::new();
    for number in 0..runs_max {
        if number % search::ROUND == 0 {
            coverage
                .drain(..)
                .for_each(|(plan, reached): (_, Vec<_>)| search.learn(&plan, &reached));
        }
        let (_, plan) = search.plan(number);
        let run = run::run(&system, &plan).expect("generated plans name only hosts that exist");
        let found = run.finding.as_ref().map(run::Finding::class);
        let is_known = |found: &str| design.expect.iter().any(|id| id.as_str() == found);
        match found {
            Some(found) if design.expect.is_empty() || is_known(found) => {
                return Some((number + 1, found.to_owned()));
            }
            None if search.is_learning() => coverage.push((plan, features(&run))),
            _ => {}
        }
    }
    None
}

impl Simulated {
    fn add(&mut self, design: &str, method: Option<Method>, found: Found, limits: Limits) {
        let Some(method) = method else {
            let (design, found) = (design.to_owned(), found.into_iter().next().flatten());
            self.survivors.push(Survivor { design, runs: limits.survives, found });
            return;
        };
        if self.hunts.last().is_none_or(|hunt| hunt.design != design) {
            let design = design.to_owned();
            self.hunts.push(Hunt { design, found: None, methods: BTreeMap::new() });
        }
        let hunt = self.hunts.last_mut().expect("one was just added");
        let first = found.iter().flatten().next().map(|(_, found)| found.clone());
        hunt.found = hunt.found.take().or(first);
        let runs = found.into_iter().map(|found| found.map(|(runs, _)| runs)).collect();
        hunt.methods.insert(method, Detections(runs));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_percentile_ranks_misses_last() {
        let runs = |runs: &[Option<u64>]| Detections(runs.to_vec());
        let some = runs(&[Some(4), Some(2), Some(8), Some(6)]);
        assert_eq!((some.percentile(50), some.percentile(90)), (Some(4), Some(8)));
        let few = runs(&[None, Some(3), None, Some(1), None]);
        assert_eq!((few.percentile(40), few.percentile(50)), (Some(3), None));
        assert_eq!(runs(&[]).percentile(50), None);
    }
}
