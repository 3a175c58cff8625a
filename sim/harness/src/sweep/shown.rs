//! One run with everything that a report shows of it, and replays of saved plans.

use std::time::Duration;

use super::{Difference, Divergence, Failure, Install, Sweep, divergence};
use crate::plan::{NOTHING, Plan, PlanError, SavedPlan};
use crate::random::Seed;
use crate::run::{Finding, Run, watchdog};
use crate::system::AnySystem;

/// A run, with everything that a report shows of it.
///
/// ```
/// # use holdover::random::Seed;
/// # use holdover::sweep::Shown;
/// let shop = holdover::system("shop", |world| world.client("buyer", || async { Err("no money") }));
/// let shown = Shown::of_seed(&shop.sweep(), Seed(7));
/// assert_eq!(shown.found(), "client-succeeds");
/// assert!(shown.saved.to_toml().contains("no money"));
/// ```
#[derive(Clone, Debug)]
pub struct Shown {
    /// The plan, ready to be saved.
    pub saved: SavedPlan,
    /// The run, done once more.
    pub run: Run,
    /// How it differs from one more run of the same plan, which it should not.
    pub divergence: Option<Divergence>,
}

impl Shown {
    /// Runs one seed of a sweep, twice.
    ///
    /// ```
    /// # use holdover::random::Seed;
    /// # use holdover::sweep::Shown;
    /// # let shop = holdover::system("shop", |world| world.client("buyer", || async { Err("no money") }));
    /// let shown = Shown::of_seed(&shop.sweep(), Seed(7));
    /// assert!(shown.divergence.is_none(), "both runs were the same");
    /// ```
    pub fn of_seed(sweep: &Sweep, seed: Seed) -> Self {
        Self::of_plan(sweep, &sweep.plan(seed))
    }

    /// Runs a plan with the hosts of a sweep, twice.
    ///
    /// ```
    /// # use holdover::random::Seed;
    /// # use holdover::sweep::Shown;
    /// # let shop = holdover::system("shop", |world| {
    /// #     world.host("till", || async {});
    /// #     world.client("buyer", || async { Err("no money") });
    /// # });
    /// let sweep = shop.sweep();
    /// let mut plan = sweep.plan(Seed(7));
    /// assert!(!plan.faults.is_empty());
    /// plan.faults.clear();
    /// assert_eq!(Shown::of_plan(&sweep, &plan).found(), "client-succeeds", "no fault is needed");
    /// ```
    ///
    /// # Panics
    ///
    /// When it names a host that is not there.
    pub fn of_plan(sweep: &Sweep, plan: &Plan) -> Self {
        let (run, divergence) = run_twice(&sweep.system, plan, sweep.hosts, sweep.hang_after)
            .expect("a plan for these hosts names no others");
        let saved = save(&sweep.system, plan, run.finding.as_ref(), run.digest);
        Self { saved, run, divergence }
    }

    pub(super) fn of_failure(sweep: &Sweep, failure: &Failure) -> Self {
        if let Finding::Hang { host, after_s } = &failure.finding {
            let run = Run::hung(host.clone(), Duration::from_secs(*after_s));
            let saved = save(&sweep.system, &failure.plan, run.finding.as_ref(), run.digest);
            return Self { saved, run, divergence: None };
        }
        let mut shown = Self::of_plan(sweep, &failure.plan);
        let is_same = shown.run.digest == failure.digest
            && shown.run.finding.as_ref() == Some(&failure.finding);
        if !is_same {
            shown.divergence.get_or_insert(Divergence { seed: failure.plan.seed, first: None });
            // What was found is what is saved, even if it is not found again.
            let finding = Some(&failure.finding);
            shown.saved = save(&sweep.system, &failure.plan, finding, failure.digest);
        }
        shown
    }

    /// Whether the run was, to the last packet, the one that was saved.
    ///
    /// ```
    /// # use holdover::random::Seed;
    /// # use holdover::sweep::{Shown, replay};
    /// # let shop = holdover::system("shop", |world| world.client("buyer", || async { Err("no money") }));
    /// # let sweep = shop.sweep();
    /// let mut saved = Shown::of_seed(&sweep, Seed(7)).saved;
    /// assert!(replay(&sweep.system, saved.clone())?.has_same_digest());
    /// saved.expected.digest = "00".repeat(32);
    /// assert!(!replay(&sweep.system, saved)?.has_same_digest());
    /// # Ok::<(), holdover::plan::PlanError>(())
    /// ```
    pub fn has_same_digest(&self) -> bool {
        hex::encode(self.run.digest) == self.saved.expected.digest
    }

    /// Whether the run showed what was saved.
    ///
    /// ```
    /// # use holdover::random::Seed;
    /// # use holdover::sweep::{Shown, replay};
    /// # use holdover::system::AnySystem;
    /// # let shop = holdover::system("shop", |world| world.client("buyer", || async { Err("no money") }));
    /// # let saved = Shown::of_seed(&shop.sweep(), Seed(7)).saved;
    /// let repaired = holdover::system("shop", |world| world.client("buyer", || async {}));
    /// let shown = replay(&AnySystem::from(repaired), saved)?;
    /// assert!(!shown.has_same_verdict());
    /// # Ok::<(), holdover::plan::PlanError>(())
    /// ```
    pub fn has_same_verdict(&self) -> bool {
        self.found() == self.saved.expected.finding
    }

    /// What the run showed: an invariant's name, what else it was, or `none`.
    ///
    /// ```
    /// # use holdover::random::Seed;
    /// # use holdover::sweep::Shown;
    /// let shop = holdover::system("shop", |world| world.client("buyer", || async {}));
    /// assert_eq!(Shown::of_seed(&shop.sweep(), Seed(7)).found(), "none");
    /// ```
    pub fn found(&self) -> &str {
        self.run.finding.as_ref().map_or(NOTHING, Finding::class)
    }
}

/// A plan of a system together with what a run of it showed, if anything.
///
/// ```
/// # use holdover::random::Seed;
/// # use holdover::sweep::save;
/// # let shop = holdover::system("shop", |world| world.client("buyer", || async { Err("no money") }));
/// let sweep = shop.sweep();
/// let (plan, run) = (sweep.plan(Seed(7)), sweep.run_seed(Seed(7)));
/// let saved = save(&sweep.system, &plan, run.finding.as_ref(), run.digest);
/// assert!(saved.expected.explanation.ends_with("no money"));
/// ```
pub fn save(
    system: &AnySystem,
    plan: &Plan,
    finding: Option<&Finding>,
    digest: [u8; 32],
) -> SavedPlan {
    let explanation = finding.map_or_else(String::new, Finding::explanation);
    let (name, told) = (system.name(), system.tell(plan));
    let found = finding.map_or(NOTHING, Finding::class);
    SavedPlan::new(&name, &told, plan.clone(), found, explanation, digest)
}

/// Replays a saved plan, twice.
///
/// ```
/// # use holdover::random::Seed;
/// # use holdover::sweep::{Shown, replay};
/// # let shop = holdover::system("shop", |world| world.client("buyer", || async { Err("no money") }));
/// # let sweep = shop.sweep();
/// use holdover::plan::SavedPlan;
///
/// # let text = Shown::of_seed(&sweep, Seed(7)).saved.to_toml();
/// let saved = SavedPlan::from_toml("seeds/shop.toml", &text)?;
/// let shown = replay(&sweep.system, saved)?;
/// assert!(shown.has_same_verdict() && shown.has_same_digest());
/// # Ok::<(), holdover::plan::PlanError>(())
/// ```
///
/// # Errors
///
/// When it names a host that does not exist.
pub fn replay(system: &AnySystem, saved: SavedPlan) -> Result<Shown, PlanError> {
    replay_with(system, saved, |_, _| (), watchdog::HANG_AFTER)
}

/// The same in a world with more hosts, and with another patience for code that never
/// awaits.
///
/// ```
/// # use std::time::Duration;
/// # use holdover::random::Seed;
/// # use holdover::sweep::{Shown, replay_with};
/// # let shop = holdover::system("shop", |world| world.client("buyer", || async { Err("no money") }));
/// # let sweep = shop.sweep();
/// # let saved = Shown::of_seed(&sweep, Seed(7)).saved;
/// let patience = Duration::from_secs(120);
/// let with_guard = |world: &mut _, _: &_| holdover::world::World::host(world, "guard", || async {});
/// let shown = replay_with(&sweep.system, saved, with_guard, patience)?;
/// assert_eq!(shown.run.hosts.len(), 2);
/// # Ok::<(), holdover::plan::PlanError>(())
/// ```
///
/// # Errors
///
/// When it names a host that does not exist.
pub fn replay_with(
    system: &AnySystem,
    saved: SavedPlan,
    hosts: Install,
    hang_after: Duration,
) -> Result<Shown, PlanError> {
    let (run, divergence) = run_twice(system, &saved.plan, hosts, hang_after)?;
    Ok(Shown { saved, run, divergence })
}

/// Runs a plan, and once more to see whether that is the same run.
fn run_twice(
    system: &AnySystem,
    plan: &Plan,
    hosts: Install,
    hang_after: Duration,
) -> Result<(Run, Option<Divergence>), PlanError> {
    let run = || {
        let of_hosts = plan.clone();
        watchdog::run(system, plan, hang_after, move |world| {
            world.record_trace();
            hosts(world, &of_hosts);
        })
    };
    let mut first = run()?;
    if matches!(first.finding, Some(Finding::Hang { .. })) {
        return Ok((first, None));
    }
    let second = run()?;
    let divergence = (!divergence::are_same(&first, &second)).then(|| Divergence {
        seed: plan.seed,
        first: Difference::between(&first.trace, &second.trace),
    });
    first.trace = Vec::new();
    Ok((first, divergence))
}
