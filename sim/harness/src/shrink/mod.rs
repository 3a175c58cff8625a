//! Shrinking of failing plans: fewer faults, a smaller workload and rounder numbers.
//!
//! [`Sweep::shrink`](crate::sweep::Sweep::shrink) uses delta debugging (Zeller and Hildebrandt,
//! *Simplifying and isolating failure-inducing input*, 2002). It runs simpler plans and keeps each
//! one that fails with the same [`Class`]. Shrinking is deterministic, and it terminates because
//! every step decreases a fixed measure of size. A fully shrunk plan shrinks to itself.
//!
//! In the workload, it removes list entries and optional fields, reduces numbers, shortens strings
//! and selects earlier enum variants. [Fixed](crate::system::System::fixed) fields never change.
//!
//! ```
//! use holdover::shrink::Effort;
//! use holdover::sweep::Sweep;
//!
//! let shop = holdover::system("shop", |world| {
//!     world.host("till", || async {});
//!     world.client("buyer", || async { holdover::ensure!("cheap", false, "it costs 3") });
//! });
//! let sweep = Sweep::new(shop);
//! let failure = sweep.clone().runs(40).run().failures.pop().unwrap();
//! let effort = Effort::runs(100);
//! let small = sweep.shrink(&failure.plan, &failure.finding, effort, &mut |_| ()).expect("the failure reproduces");
//! assert!(small.plan.faults.is_empty(), "the failure needs no fault");
//! ```

mod numbers;
mod passes;
mod size;
mod words;

use std::collections::BTreeSet;
use std::rc::Rc;
use std::time::Duration;

use sha2::{Digest, Sha256};

use crate::plan::{Class, Plan};
use crate::policy::Policy;
use crate::run::Finding;
use crate::system::AnySystem;
use crate::time::Instant;
use size::Size;
use words::Words;

/// The budget for shrinking one plan. Shrinking stops at the first limit reached.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Effort {
    /// The maximum number of runs.
    pub runs_max: u64,
    /// The maximum real time.
    pub within: Duration,
}

impl Effort {
    /// Limits only the number of runs, so the result is the same on every machine.
    pub fn runs(runs_max: u64) -> Self {
        Self { runs_max, within: Duration::MAX }
    }

    /// Limits only the real time.
    pub fn seconds(seconds: u64) -> Self {
        Self { runs_max: u64::MAX, within: Duration::from_secs(seconds) }
    }
}

/// The progress of shrinking.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Progress {
    /// The number of runs so far.
    pub runs: u64,
    /// The number of faults in the smallest failing plan.
    pub faults: usize,
    /// The size of its workload, in characters.
    pub work: usize,
}

/// The result of shrinking.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Shrunk {
    /// The smallest failing plan found.
    pub plan: Plan,
    /// The finding of that plan.
    pub finding: Finding,
    /// The finding and the faults that it requires.
    pub class: Class,
    /// The number of runs used.
    pub runs: u64,
    /// The elapsed real time.
    pub wall: Duration,
    /// Whether shrinking completed within its budget.
    pub is_finished: bool,
}

/// Searches for the smallest plan with a failure of the same class. `run` returns a plan's finding,
/// and `progress` is called after every run.
///
/// Returns `None` if the plan does not reproduce `finding`.
#[doc(hidden)]
pub fn shrink(
    (system, hosts): (&AnySystem, &[String]),
    plan: &Plan,
    finding: &Finding,
    effort: Effort,
    run: &dyn Fn(&Plan) -> Option<Finding>,
    progress: &mut dyn FnMut(Progress),
) -> Option<Shrunk> {
    let began = Instant::now();
    let again = run(plan)?;
    if again.class() != finding.class() {
        return None;
    }
    let mut shrinker = Shrinker {
        system,
        fixed: system.fixed(),
        policy: system.rehearse(plan).map_or(Policy::RUST_HOSTS, |world| Policy::of(&world)),
        words: Rc::new(Words::new(system, hosts)),
        class: Class::new(again.class(), plan),
        plan: plan.clone(),
        finding: again,
        tried: BTreeSet::new(),
        runs: 1,
        effort,
        began,
        is_exhausted: false,
        run,
        progress,
    };
    while passes::all(&mut shrinker) {}
    let Shrinker { plan, finding, runs, is_exhausted, .. } = shrinker;
    let class = Class::new(finding.class(), &plan);
    Some(Shrunk { plan, finding, class, runs, wall: began.elapsed(), is_finished: !is_exhausted })
}

/// The smallest failing plan so far, and the rejected candidates.
struct Shrinker<'a> {
    system: &'a AnySystem,
    /// The workload fields that must not change.
    fixed: Vec<String>,
    policy: Policy,
    words: Rc<Words>,
    /// The class of the original failure.
    class: Class,
    plan: Plan,
    finding: Finding,
    /// The hashes of rejected candidates.
    tried: BTreeSet<[u8; 32]>,
    runs: u64,
    effort: Effort,
    began: Instant,
    is_exhausted: bool,
    run: &'a dyn Fn(&Plan) -> Option<Finding>,
    progress: &'a mut dyn FnMut(Progress),
}

impl Shrinker<'_> {
    /// Adopts a candidate if it is simpler and fails in the same way. Returns whether it was
    /// adopted.
    fn accept(&mut self, candidate: Plan) -> bool {
        let size = |plan: &Plan| Size::of(plan, &self.fixed, &self.words);
        let is_simpler = size(&candidate) < size(&self.plan);
        let is_worth_a_run = is_simpler && self.system.admits(&candidate).is_ok();
        if !is_worth_a_run || !self.tried.insert(hash(&candidate)) {
            return false;
        }
        let is_over =
            self.runs >= self.effort.runs_max || self.began.elapsed() >= self.effort.within;
        if is_over {
            self.is_exhausted = true;
            return false;
        }
        self.runs += 1;
        let finding = (self.run)(&candidate)
            .filter(|finding| self.class.covers(&Class::new(finding.class(), &candidate)));
        let is_same = finding.is_some();
        if let Some(finding) = finding {
            self.finding = finding;
            self.plan = candidate;
        }
        (self.progress)(Progress {
            runs: self.runs,
            faults: self.plan.faults.len(),
            work: self.plan.work.to_string().len(),
        });
        is_same
    }

    /// Like `accept`, for a modified copy of the current plan.
    fn accept_with(&mut self, change: impl FnOnce(&mut Plan)) -> bool {
        let mut candidate = self.plan.clone();
        change(&mut candidate);
        self.accept(candidate)
    }
}

fn hash(plan: &Plan) -> [u8; 32] {
    Sha256::digest(postcard::to_vec(plan).expect("a plan is plain data")).into()
}

#[cfg(test)]
mod tests {

    use super::*;
    use crate::random::Seed;

    #[test]
    fn shrinking_stops_at_the_run_limit() {
        let sweep = crate::system("shop", |world| {
            world.client("buyer", || async {
                holdover_engine::ensure!("cheap", false, "it costs 3");
            });
        })
        .sweep();
        let (plan, found) = (sweep.plan(Seed(9)), sweep.run_seed(Seed(9)).finding.unwrap());
        let small = sweep.shrink(&plan, &found, Effort::runs(2), &mut |_| ()).unwrap();
        assert_eq!((small.runs, small.is_finished), (2, false), "two runs are not enough");
    }

    #[test]
    fn shrinking_stops_at_the_time_limit() {
        let sweep = crate::system("shop", |world| {
            world.client("buyer", || async {
                holdover_engine::ensure!("cheap", false, "it costs 3");
            });
        })
        .sweep();
        let (plan, found) = (sweep.plan(Seed(9)), sweep.run_seed(Seed(9)).finding.unwrap());
        let small = sweep.shrink(&plan, &found, Effort::seconds(10), &mut |_| ()).unwrap();
        assert!(small.is_finished, "10 s are more than enough");

        let same = sweep.shrink(&plan, &found, Effort::seconds(0), &mut |_| ()).unwrap();
        assert_eq!(same.plan, plan, "there was no time for anything");
    }

    #[test]
    fn the_number_of_faults_never_grows() {
        let sweep = crate::system("shop", |world| {
            world.client("buyer", || async {
                holdover_engine::ensure!("cheap", false, "it costs 3");
            });
        })
        .sweep();
        let (plan, found) = (sweep.plan(Seed(9)), sweep.run_seed(Seed(9)).finding.unwrap());
        let mut faults = vec![plan.faults.len()];
        sweep
            .shrink(&plan, &found, Effort::runs(100), &mut |progress| faults.push(progress.faults));
        assert!(faults.is_sorted_by(|before, after| before >= after), "it only ever gets simpler");
        assert_eq!(faults.last(), Some(&0));
    }
}
