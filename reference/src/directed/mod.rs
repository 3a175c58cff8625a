//! Reproduction of a checker counterexample in simulation.
//!
//! A counterexample says which messages were late or lost and which roles crashed, but has no
//! durations. Each of its steps therefore yields several candidate faults. Plans with zero, one or
//! two candidates run in a fixed order until one violates the same invariant.
//!
//! ```
//! use holdover_reference::directed::{self, Found};
//! use holdover_model::check::{Bounds, Budget, Options, check};
//! use holdover_model::design::Design;
//!
//! let design = Design::named("highest-seen")?;
//! let bounds = Bounds { operations: 1, ..Bounds::default() }.with(Budget::Takeovers, 1);
//! let verdict = check(&design, &[bounds], Options::default());
//! let Found { plan, finding, tried, .. } =
//!     directed::replay(&design, &verdict, &mut |_| ()).expect("simulation reproduces it");
//! assert_eq!(finding.class(), "no-stale-effect");
//! println!("{plan:?} found after {tried} plans");
//! # Ok::<(), holdover_model::design::DesignError>(())
//! ```

mod faults;
mod why_not;
mod workload;

use std::collections::BTreeSet;

use holdover_model::check::{Bounds, Consents, Counterexample, Happening, Verdict};
use holdover_model::design::Design;
use holdover_model::invariant::InvariantId;
use holdover_model::role::Signal;

pub use why_not::{NotInTheWorld, NotShown};

use crate::stack::WORKERS;
use crate::work::{Plan, Work};
use holdover_engine::fault::PlannedFault;
use holdover_engine::world::LinkProfile;
use holdover_harness::run::Finding;
use holdover_harness::shrink::Effort;

/// The maximum number of plans that are run for one counterexample.
pub const TRIES_MAX: usize = 4_000;

const SHRINK_EFFORT: Effort = Effort { runs_max: 400, within: std::time::Duration::MAX };

/// A fixed latency, so that only the plan determines the order of messages.
const LATENCY_US: u64 = 1_000;

/// The step limit of a plan, several times that of a run that settles.
const STEPS_MAX: u64 = 50_000;

/// A plan that reproduces a counterexample.
#[derive(Clone, Debug)]
pub struct Found {
    /// The plan, shrunk.
    pub plan: Plan,
    /// The violation, of the same invariant as in the counterexample.
    pub finding: Finding,
    /// The number of plans run.
    pub tried: u64,
}

/// Searches for a plan that reproduces the verdict's counterexample. `progress` receives the number
/// of plans run so far.
///
/// # Errors
///
/// Fails if there is no counterexample, if directed plans cannot express it, or if none reproduces
/// it.
pub fn replay(
    design: &Design,
    verdict: &Verdict,
    progress: &mut dyn FnMut(u64),
) -> Result<Found, NotShown> {
    let (Some(counterexample), Some(report)) = (&verdict.counterexample, verdict.bounds.last())
    else {
        return Err(NotShown::NoCounterexample);
    };
    if let Some(why_not) = not_in_the_world(&report.bounds, counterexample) {
        return Err(NotShown::NotInTheWorld(why_not));
    }
    let invariant = counterexample.violation.invariant;
    let (mut tried, mut instead) = (0, BTreeSet::new());
    for plan in plans(design, &report.bounds, counterexample) {
        tried += 1;
        let finding = run(&plan, invariant);
        progress(tried);
        match finding {
            Some(finding) if finding.class() == invariant.as_str() => {
                return Ok(shrink(plan, finding, tried));
            }
            Some(finding) => {
                instead.insert(finding.class().to_owned());
            }
            None => {}
        }
    }
    Err(NotShown::NotFound { tried, instead })
}

/// The first feature of a counterexample that directed plans cannot express.
fn not_in_the_world(bounds: &Bounds, counterexample: &Counterexample) -> Option<NotInTheWorld> {
    let is_about_consent = counterexample.violation.invariant == InvariantId::ApprovalBound;
    if is_about_consent && bounds.consents != Consents::Own {
        return Some(NotInTheWorld::BorrowedConsent);
    }
    counterexample.steps.iter().find_map(|step| match &step.happening {
        Happening::Signal(Signal::InventEpoch(_)) => Some(NotInTheWorld::InventedEpoch),
        _ if step.actor.starts_with("worker") && !WORKERS.contains(&step.actor.as_str()) => {
            Some(NotInTheWorld::ThirdWorker)
        }
        _ => None,
    })
}

/// Candidate plans, most likely first: those with at most one fault, then those with two.
fn plans(design: &Design, bounds: &Bounds, counterexample: &Counterexample) -> Vec<Plan> {
    let workloads = workload::of(design, bounds, counterexample);
    let interventions = workload::interventions(bounds, counterexample);
    let timings = workload::timings(counterexample);
    let faults = faults::of(design, counterexample);
    let one = faults.iter().map(|fault| vec![fault.clone()]);
    let few = std::iter::once(Vec::new()).chain(one).collect();
    let two = pairs(&faults);
    let mut plans = Vec::new();
    for (timing, choices) in
        [few, two].iter().flat_map(|choices| timings.iter().map(move |timing| (*timing, choices)))
    {
        for (faults, tasks) in
            choices.iter().flat_map(|faults| workloads.iter().map(move |tasks| (faults, tasks)))
        {
            let work = Work { timing, ..Work::new(design, tasks.clone()) };
            let link = LinkProfile { latency_us_min: LATENCY_US, latency_us_max: LATENCY_US };
            let quiet = holdover_harness::search::quiet(().into()).with_work(work);
            let quiet = Plan { link, faults: faults.clone(), ..quiet };
            let with = |actions: &Vec<_>| {
                let mut plan = quiet.clone();
                plan.work.interventions.clone_from(actions);
                plan
            };
            plans.extend(interventions.iter().map(with));
            if plans.len() >= TRIES_MAX {
                plans.truncate(TRIES_MAX);
                return plans;
            }
        }
    }
    plans
}

/// All pairs of faults, ordered by the sum of their indexes.
fn pairs(faults: &[PlannedFault]) -> Vec<Vec<PlannedFault>> {
    let indexes = (0..faults.len()).flat_map(|other| (0..other).map(move |one| (one, other)));
    let mut indexes: Vec<_> = indexes.collect();
    indexes.sort_by_key(|(one, other)| one + other);
    indexes
        .into_iter()
        .map(|(one, other)| vec![faults[one].clone(), faults[other].clone()])
        .collect()
}

fn run(plan: &Plan, invariant: InvariantId) -> Option<Finding> {
    // A liveness violation needs a full run. Safety violations appear early.
    let steps_max = match invariant {
        InvariantId::EveryOperationSettles => u64::MAX,
        _ => STEPS_MAX,
    };
    let run = crate::run_with(plan, |world| world.limit_steps(steps_max));
    run.expect("counterexamples name only hosts of the reference system").finding
}

fn shrink(plan: Plan, finding: Finding, tried: u64) -> Found {
    let sweep = crate::sweep(plan.work.design.clone());
    let shrunk = sweep.shrink(&plan.any(), &finding, SHRINK_EFFORT, &mut |_| ());
    let small = shrunk.and_then(|shrunk| Some((shrunk.plan.of().ok()?, shrunk.finding)));
    let (plan, finding) = small.unwrap_or((plan, finding));
    Found { plan, finding, tried }
}
