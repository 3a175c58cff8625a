//! Failing plans made small: fewer faults, fewer tasks, rounder numbers, the same finding.
//!
//! A sweep fails with seven tasks and five faults, of which most have nothing to do with what
//! broke. [`shrink`] takes away what is not needed, as delta debugging does (Zeller and
//! Hildebrandt, *Simplifying and isolating failure-inducing input*, 2002): it runs simpler
//! plans, and goes on from each that still shows a failure of the same [`Class`].
//!
//! It is a function of the plan and of how plans are run: it draws nothing, and a plan that was
//! shrunk to the end shrinks to itself. Every step makes the plan simpler by one fixed
//! order (`size`), so it ends. The work is data like all else: lists lose entries, what is optional
//! goes, numbers become smaller, enums earlier variants, texts shorter. What a system says is
//! [fixed](crate::system::System::fixed) is never changed: that is what is tested.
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
//! let small = sweep.shrink(&failure.plan, &failure.finding, effort, &mut |_| ()).expect("it replays");
//! assert!(small.plan.faults.is_empty(), "that is how it is anyway");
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
use crate::run::Finding;
use crate::system::AnySystem;
use crate::time::Instant;
use size::Size;
use words::Words;

/// How much may be spent on one plan: what is used up first ends it.
///
/// ```
/// use holdover::shrink::Effort;
///
/// # let sweep = holdover::system("shop", |world| {
/// #     world.client("buyer", || async { holdover::ensure!("cheap", false, "it costs 3") });
/// # }).sweep();
/// // For each failure that is to be shown: at most 200 runs, and at most 10 s.
/// let effort = Effort { runs_max: 200, ..Effort::seconds(10) };
/// let examples = sweep.runs(5).run().examples(Some(effort), &mut |_| ());
/// assert!(examples[0].shrunk.as_ref().is_some_and(|small| small.is_finished));
/// ```
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Effort {
    /// How many runs, at most.
    pub runs_max: u64,
    /// How long, at most, in real time.
    pub within: Duration,
}

impl Effort {
    /// So many runs, however long they take: the result is then the same on every machine.
    ///
    /// ```
    /// use holdover::random::Seed;
    /// use holdover::shrink::Effort;
    ///
    /// # let sweep = holdover::system("shop", |world| {
    /// #     world.client("buyer", || async { holdover::ensure!("cheap", false, "it costs 3") });
    /// # }).sweep();
    /// let (plan, found) = (sweep.plan(Seed(9)), sweep.run_seed(Seed(9)).finding.unwrap());
    /// let small = sweep.shrink(&plan, &found, Effort::runs(2), &mut |_| ()).unwrap();
    /// assert_eq!((small.runs, small.is_finished), (2, false), "two runs are not enough");
    /// ```
    pub fn runs(runs_max: u64) -> Self {
        Self { runs_max, within: Duration::MAX }
    }

    /// So long, however many runs that allows.
    ///
    /// ```
    /// # use holdover::{random::Seed, shrink::Effort};
    /// # let sweep = holdover::system("shop", |world| {
    /// #     world.client("buyer", || async { holdover::ensure!("cheap", false, "it costs 3") });
    /// # }).sweep();
    /// # let (plan, found) = (sweep.plan(Seed(9)), sweep.run_seed(Seed(9)).finding.unwrap());
    /// let small = sweep.shrink(&plan, &found, Effort::seconds(10), &mut |_| ()).unwrap();
    /// assert!(small.is_finished, "10 s are more than enough");
    ///
    /// let same = sweep.shrink(&plan, &found, Effort::seconds(0), &mut |_| ()).unwrap();
    /// assert_eq!(same.plan, plan, "there was no time for anything");
    /// ```
    pub fn seconds(seconds: u64) -> Self {
        Self { runs_max: u64::MAX, within: Duration::from_secs(seconds) }
    }
}

/// How far it has come.
///
/// ```
/// # use holdover::{random::Seed, shrink::Effort};
/// # let sweep = holdover::system("shop", |world| {
/// #     world.client("buyer", || async { holdover::ensure!("cheap", false, "it costs 3") });
/// # }).sweep();
/// # let (plan, found) = (sweep.plan(Seed(9)), sweep.run_seed(Seed(9)).finding.unwrap());
/// let mut faults = vec![plan.faults.len()];
/// sweep.shrink(&plan, &found, Effort::runs(100), &mut |progress| faults.push(progress.faults));
/// assert!(faults.is_sorted_by(|before, after| before >= after), "it only ever gets simpler");
/// assert_eq!(faults.last(), Some(&0));
/// ```
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Progress {
    /// How many runs it took so far.
    pub runs: u64,
    /// How many faults the smallest failing plan has.
    pub faults: usize,
    /// How much data its work is, in characters.
    pub work: usize,
}

/// A failing plan of which nothing more could be taken away.
///
/// ```
/// # use holdover::{random::Seed, shrink::Effort};
/// # let sweep = holdover::system("shop", |world| {
/// #     world.client("buyer", || async { holdover::ensure!("cheap", false, "it costs 3") });
/// # }).sweep();
/// # let (plan, found) = (sweep.plan(Seed(9)), sweep.run_seed(Seed(9)).finding.unwrap());
/// let small = sweep.shrink(&plan, &found, Effort::runs(100), &mut |_| ()).unwrap();
/// assert!(small.plan.faults.len() < plan.faults.len());
/// assert_eq!(small.class.to_string(), "cheap without any fault");
/// ```
#[derive(Clone, PartialEq, Debug)]
pub struct Shrunk {
    /// The plan.
    pub plan: Plan,
    /// What it shows.
    pub finding: Finding,
    /// Its class: what is needed for such a failure.
    pub class: Class,
    /// How many runs it took.
    pub runs: u64,
    /// How long it took in real time.
    pub wall: Duration,
    /// Whether everything was tried; if not, the effort was used up before.
    pub is_finished: bool,
}

/// Looks for the smallest plan with a failure of the same class.
///
/// `hosts` are those of the system, `run` runs a plan; `None` means that nothing was found. `progress`
/// is told of every run.
///
/// Returns `None` if the plan does not show `finding` when it is run again.
pub(crate) fn shrink(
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

/// The smallest failing plan so far, and what was tried.
struct Shrinker<'a> {
    system: &'a AnySystem,
    /// The fields of the work that are never changed.
    fixed: Vec<String>,
    words: Rc<Words>,
    /// The class that the original has.
    class: Class,
    plan: Plan,
    finding: Finding,
    /// Hashes of the plans that were run and are of no use.
    tried: BTreeSet<[u8; 32]>,
    runs: u64,
    effort: Effort,
    began: Instant,
    is_exhausted: bool,
    run: &'a dyn Fn(&Plan) -> Option<Finding>,
    progress: &'a mut dyn FnMut(Progress),
}

impl Shrinker<'_> {
    /// Goes on from this plan if it is simpler and fails in the same way; says whether it does.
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

    /// The same with a change to the plan.
    fn accept_with(&mut self, change: impl FnOnce(&mut Plan)) -> bool {
        let mut candidate = self.plan.clone();
        change(&mut candidate);
        self.accept(candidate)
    }
}

fn hash(plan: &Plan) -> [u8; 32] {
    Sha256::digest(postcard::to_stdvec(plan).expect("a plan is plain data")).into()
}
