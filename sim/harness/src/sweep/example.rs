//! Failures sorted into classes, with one small example of each.

use super::{Failure, Outcome, Shown, Sweep};
use crate::plan::{Class, Plan, PlanError};
use crate::run::{Finding, Run, watchdog};
use crate::search::Origin;
use crate::shrink::{self, Effort, Shrunk, shrink};

/// How many failures with one finding are shrunk. A broken design fails in one seed of three;
/// what the first few do not show is still in the sweep's list of failures.
const SHRUNK_MAX: usize = 3;

/// How many times the steps of the failing run a simpler plan may take, and how many more.
const STEPS_TIMES: u64 = 4;
const STEPS_MORE: u64 = 20_000;

/// One class of failures, with an example that a person can read.
///
/// ```
/// use holdover::shrink::Effort;
///
/// let shop = holdover::system("shop", |world| {
///     world.host("till", || async {});
///     world.client("buyer", || async { Err("no money") });
/// });
/// let outcome = shop.sweep().seeds(0..8).run();
/// let example = &outcome.examples(Some(Effort::runs(50)), &mut |_| ())[0];
/// assert_eq!(example.count, 8);
/// assert!(!example.before.faults.is_empty());
/// assert!(example.shown.saved.plan.faults.is_empty(), "it fails without any fault");
/// ```
#[derive(Clone, Debug)]
pub struct Example {
    /// The run from which the example comes: its place among all runs of the sweep.
    pub run: u64,
    /// Where its plan came from.
    pub origin: Origin,
    /// Its class. If it was not shrunk, that is the finding alone.
    pub class: Class,
    /// How many failures of the sweep are of this class.
    pub count: usize,
    /// How it was made small; `None` if it is shown as it failed.
    pub shrunk: Option<Shrunk>,
    /// The plan as it failed first.
    pub before: Plan,
    /// The run.
    pub shown: Shown,
}

impl Outcome {
    /// One example of each class of failures, in the order in which they were found.
    ///
    /// With an `effort`, the first failures of each finding are shrunk, each with at most so
    /// much. What is left says what a failure needs, and every other failure that has that, and
    /// perhaps more, is counted to the same class.
    ///
    /// ```
    /// let shop = holdover::system("shop", |world| world.client("buyer", || async { Err("no money") }));
    /// let outcome = shop.sweep().runs(8).run();
    /// let examples = outcome.examples(None, &mut |_| ());
    /// assert_eq!((outcome.failures.len(), examples.len()), (8, 1));
    /// ```
    pub fn examples(
        &self,
        effort: Option<Effort>,
        progress: &mut dyn FnMut(shrink::Progress),
    ) -> Vec<Example> {
        let mut examples: Vec<Example> = Vec::new();
        let mut shrunk: Vec<String> = Vec::new();
        for failure in &self.failures {
            let finding = failure.finding.class();
            let class = Class::new(finding, &failure.plan);
            let known = examples.iter_mut().find(|example| class.covers(&example.class));
            if let Some(known) = known {
                known.count += 1;
                continue;
            }
            // Who has had enough wants to know what there is, and not to wait until it is small.
            let effort = effort.filter(|_| !self.sweep.is_stopped());
            let tries = shrunk.iter().filter(|shrunk| *shrunk == finding).count();
            if tries >= effort.map_or(1, |_| SHRUNK_MAX) {
                continue;
            }
            shrunk.push(finding.to_owned());
            let example = self.example(failure, effort, progress);
            match examples.iter_mut().find(|known| known.class == example.class) {
                Some(known) => known.count += 1,
                None => examples.push(example),
            }
        }
        examples
    }

    fn example(
        &self,
        failure: &Failure,
        effort: Option<Effort>,
        progress: &mut dyn FnMut(shrink::Progress),
    ) -> Example {
        let plan = &failure.plan;
        let small =
            effort.and_then(|effort| self.sweep.shrink(plan, &failure.finding, effort, progress));
        let (class, shown) = match &small {
            Some(small) => (small.class.clone(), Shown::of_plan(&self.sweep, &small.plan)),
            None => (Class::of_finding(failure.finding.class()), self.show(failure)),
        };
        let before = plan.clone();
        let Failure { run, origin, .. } = *failure;
        Example { run, origin, class, count: 1, shrunk: small, before, shown }
    }
}

impl Sweep {
    /// [Shrinks](shrink()) a failing plan with the hosts of this sweep.
    ///
    /// A simpler plan gets a multiple of the steps that the failing run took: one that needs far
    /// more is no simpler example. A run that hangs is not shrunk, for it would hang again.
    ///
    /// ```
    /// use holdover::shrink::Effort;
    ///
    /// # let shop = holdover::system("shop", |world| {
    /// #     world.host("till", || async {});
    /// #     world.client("buyer", || async { Err("no money") });
    /// # });
    /// let sweep = shop.sweep().seeds(0..8);
    /// let failure = sweep.clone().first_failure().unwrap();
    /// let small = sweep.shrink(&failure.plan, &failure.finding, Effort::runs(50), &mut |_| ()).unwrap();
    /// assert!(small.plan.faults.len() < failure.plan.faults.len());
    /// ```
    pub fn shrink(
        &self,
        plan: &Plan,
        finding: &Finding,
        effort: Effort,
        progress: &mut dyn FnMut(shrink::Progress),
    ) -> Option<Shrunk> {
        if matches!(finding, Finding::Hang { .. }) {
            return None;
        }
        let steps_max = self.run_watched(plan, u64::MAX).ok()?.steps * STEPS_TIMES + STEPS_MORE;
        // With less work there may be fewer clients, and a fault that strikes one who is not there.
        // What is not looked at any more is not simpler.
        let run = |plan: &Plan| {
            if self.is_stopped() { None } else { self.run_watched(plan, steps_max).ok()?.finding }
        };
        let hosts = self.guide.targets().hosts;
        shrink((&self.system, &hosts), plan, finding, effort, &run, progress)
    }

    fn run_watched(&self, plan: &Plan, steps_max: u64) -> Result<Run, PlanError> {
        let (hosts, of_hosts) = (self.hosts, plan.clone());
        watchdog::run(&self.system, plan, self.hang_after, move |world| {
            world.limit_steps(steps_max);
            hosts(world, &of_hosts);
        })
    }
}
