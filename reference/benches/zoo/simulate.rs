//! Searches of the named designs, for the `zoo` benchmark and `tests/tests/search.rs`.
//!
//! Each broken design is searched from several starting seeds until an expected invariant fails.
//! Safe designs must pass. The baseline injects all kinds of faults at random times.

use std::collections::BTreeMap;

use holdover_harness::run;
use holdover_harness::search::{self, Mix, Search, features};
use holdover_harness::system::AnySystem;
use holdover_model::design::{Design, NAMED};
use holdover_model::parallel;
use holdover_reference::{Reference, work};

/// A search strategy.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Method {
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
    pub(crate) const ALL: &'static [Self] =
        &[Self::Matrix, Self::Swarm, Self::Feedback, Self::Mix, Self::Uniform];

    /// The strategy's name in reports.
    pub(crate) fn as_str(self) -> &'static str {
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
        let sweep = system.sweep();
        Search::new(&sweep.system, &sweep.guide, profile, mix, base)
    }
}

/// The benchmark's budget.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Limits {
    /// The number of starting seeds for each randomised strategy.
    pub(crate) bases: u64,
    /// The run limit of each search.
    pub(crate) runs_max: u64,
    /// The number of runs that a safe design must pass.
    pub(crate) survives: u64,
}

/// The distance between starting seeds, so that no two searches share a seed.
const BASES_APART: u64 = 1_000_000;

/// The number of runs until the bug was found, for each starting seed, or `None` if it was not.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Detections(pub(crate) Vec<Option<u64>>);

impl Detections {
    /// Returns the number of runs that sufficed for `percent` of the starting seeds, or `None` if
    /// fewer found the bug.
    pub(crate) fn percentile(&self, percent: usize) -> Option<u64> {
        let mut runs = self.0.clone();
        // Searches that found nothing sort last.
        runs.sort_unstable_by_key(|runs| runs.unwrap_or(u64::MAX));
        let index = (runs.len() * percent).div_ceil(100).max(1) - 1;
        *runs.get(index)?
    }
}

/// The results for one broken design.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Hunt {
    /// The design's name.
    pub(crate) design: String,
    /// The first invariant that any search found broken.
    pub(crate) found: Option<String>,
    /// The runs that each strategy needed.
    pub(crate) methods: BTreeMap<Method, Detections>,
}

/// The results for one safe design.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Survivor {
    /// The design's name.
    pub(crate) design: String,
    /// The number of runs that it had to pass.
    pub(crate) runs: u64,
    /// The run number and rule of an unexpected failure, if any.
    pub(crate) found: Option<(u64, String)>,
}

/// The benchmark's results.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(crate) struct Simulated {
    /// The broken designs.
    pub(crate) hunts: Vec<Hunt>,
    /// The safe designs.
    pub(crate) survivors: Vec<Survivor>,
}

impl Simulated {
    /// Returns `true` if the default mix found every bug from at least half of the starting seeds,
    /// and every safe design passed.
    pub(crate) fn agrees(&self) -> bool {
        self.hunts.iter().all(|hunt| hunt.methods[&Method::Mix].percentile(50).is_some())
            && self.survivors.iter().all(|survivor| survivor.found.is_none())
    }

    /// The median, over all broken designs, of a strategy's median runs. Returns `None` if it exceeds the run limit.
    pub(crate) fn median(&self, method: Method) -> Option<u64> {
        let medians = self.hunts.iter().map(|hunt| hunt.methods[&method].percentile(50));
        Detections(medians.collect()).percentile(50)
    }
}

/// Runs the benchmark on every named design, in parallel.
pub(crate) fn simulate(methods: &[Method], limits: Limits, threads: usize) -> Simulated {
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
    let found = parallel::map(threads, &jobs, |job| job.run(limits));
    for (job, found) in jobs.iter().zip(found) {
        simulated.add(&job.design.name, job.method, found, limits);
    }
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
    fn run(&self, limits: Limits) -> Found {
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
        (0..bases).map(of_base).collect()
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
