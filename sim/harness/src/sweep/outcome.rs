//! What a sweep showed.

use std::time::Duration;

use super::{Divergence, Shown, Strikes, Sweep, Tally};
use crate::fault::FaultKind;
use crate::plan::Plan;
use crate::run::Finding;
use crate::search::Origin;

/// In so many runs something goes wrong, if it can.
const MANY: u64 = 50;

/// One run that failed.
///
/// ```
/// let shop = holdover::system("shop", |world| world.client("buyer", || async { Err("no money") }));
/// let outcome = shop.sweep().runs(5).run();
/// let failure = &outcome.failures[3];
/// assert_eq!((failure.run, failure.finding.class()), (3, "client-succeeds"));
/// ```
#[derive(Clone, Debug)]
pub struct Failure {
    /// Its place among all runs of the sweep, from 0.
    pub run: u64,
    /// Where its plan came from.
    pub origin: Origin,
    /// Its plan.
    pub plan: Plan,
    /// What was found.
    pub finding: Finding,
    /// The digest of the run; zeros if it never came back.
    pub digest: [u8; 32],
}

/// What a sweep showed.
///
/// ```
/// let shop = holdover::system("shop", |world| world.client("buyer", || async { Err("no money") }));
/// let outcome = shop.sweep().runs(5).run();
/// assert_eq!(outcome.failures.len(), 5);
/// assert_eq!(outcome.events, 0, "the shop has not said a word");
/// ```
#[derive(Clone, Debug)]
pub struct Outcome {
    /// The sweep.
    pub sweep: Sweep,
    /// How many runs it took. They are fewer than was asked for if one hung, or
    /// one failure was to be enough.
    pub runs: u64,
    /// How many of them were seeds: draws from the profile, each independent of the others. Cells of
    /// the matrix and mutants are chosen.
    pub seeds_drawn: u64,
    /// How many events there were in all runs together.
    pub events: u64,
    /// In how many runs a fault has struck.
    pub struck: u64,
    /// Which faults they were, at which moments, and what came of it.
    pub strikes: Strikes,
    /// How long it took in real time.
    pub wall: Duration,
    /// How many cells the matrix has; 0 if none of it was to be run.
    pub matrix_cells: u64,
    /// The runs that failed, in order.
    pub failures: Vec<Failure>,
    /// The seeds whose two runs were not the same, in order, if that was to be checked.
    pub divergences: Vec<Divergence>,
    /// How often each situation was reached.
    pub tally: Tally,
    /// What rules wanted to hear of and never did: each rule, and the events. Such a rule has held for
    /// lack of evidence.
    pub unheard: Vec<String>,
    /// SHA-256 over the runs' digests in their order.
    pub digest: [u8; 32],
}

impl Outcome {
    /// Whether nothing was found, and all was reached that has to be.
    ///
    /// ```
    /// # let shop = holdover::system("shop", |world| world.client("buyer", || async {}));
    /// let sweep = shop.sweep().runs(5);
    /// assert!(sweep.run().holds());
    /// assert!(!sweep.require(["refund"]).run().holds(), "nobody was refunded");
    /// ```
    pub fn holds(&self) -> bool {
        self.found_nothing()
            && self.missing().is_empty()
            && !self.is_idle()
            && !self.is_silent()
            && !self.was_stopped()
    }

    /// Whether nothing has gone wrong in many runs, although it may: so nothing was tried. The work is
    /// over at once, or its code talks past the world.
    ///
    /// ```
    /// # use holdover::sweep::Outcome;
    /// # let shop = holdover::system("shop", |world| world.client("buyer", || async {}));
    /// let outcome = shop.sweep().runs(5).run();
    /// assert!(!outcome.is_idle(), "five runs may be lucky");
    /// let outcome = Outcome { runs: 1_000, struck: 0, ..outcome };
    /// assert!(outcome.is_idle() && !outcome.holds(), "a thousand are not");
    /// ```
    pub fn is_idle(&self) -> bool {
        let environment = self.sweep.guide.environment();
        let may_go_wrong = || FaultKind::ALL.iter().any(|kind| environment.has(*kind));
        self.struck == 0 && self.runs >= MANY && may_go_wrong()
    }

    /// Whether nobody has said anything in many runs, although there are rules about what is said: so nothing was judged.
    /// The runs are over before anything happens, or the code says it where nobody listens.
    ///
    /// ```
    /// # use holdover::prelude::*;
    /// # use holdover::sweep::Outcome;
    /// # #[derive(serde::Serialize)]
    /// # struct Sold(u8);
    /// let shop = holdover::system("shop", |world| world.client("buyer", || async {})).rule(|| {
    ///     Rule::new("cheap", "Nothing costs more than 5.", ())
    ///         .on(|(), Sold(price): &Sold| holds(*price <= 5, || format!("it costs {price}")))
    /// });
    /// let outcome = shop.sweep().runs(5).run();
    /// assert!(!outcome.is_silent(), "in five runs nobody may have bought anything");
    /// let outcome = Outcome { runs: 1_000, struck: 500, ..outcome };
    /// assert!(outcome.is_silent() && !outcome.holds(), "in a thousand somebody would have");
    /// ```
    pub fn is_silent(&self) -> bool {
        self.events == 0 && self.runs >= MANY && !self.unheard.is_empty()
    }

    /// Whether it was [stopped](Sweep::stopped_by) before all runs were done.
    ///
    /// ```
    /// # let shop = holdover::system("shop", |world| world.client("buyer", || async {}));
    /// assert!(!shop.sweep().runs(5).run().was_stopped());
    /// ```
    pub fn was_stopped(&self) -> bool {
        self.runs < self.sweep.seeds.end - self.sweep.seeds.start && self.sweep.is_stopped()
    }

    /// Whether no run failed and none diverged.
    ///
    /// ```
    /// # let shop = holdover::system("shop", |world| world.client("buyer", || async {}));
    /// let outcome = shop.sweep().runs(5).require(["refund"]).run();
    /// assert!(outcome.found_nothing());
    /// assert!(!outcome.holds(), "nobody was refunded");
    /// ```
    pub fn found_nothing(&self) -> bool {
        self.failures.is_empty() && self.divergences.is_empty()
    }

    /// In how many runs a situation was reached.
    ///
    /// ```
    /// # use holdover::situation::Situation;
    /// # let shop = holdover::system("shop", |world| world.client("buyer", || async { holdover::emit(5) }));
    /// let shop = shop.situation(Situation::on::<i32>("pays", "Somebody pays."));
    /// let outcome = shop.sweep().runs(5).run();
    /// assert_eq!((outcome.reached("pays"), outcome.reached("refund")), (5, 0));
    /// ```
    pub fn reached(&self, name: &str) -> u64 {
        self.tally.of(name).map_or(0, |reached| reached.runs)
    }

    /// The names of the situations that no run reached.
    ///
    /// ```
    /// # use holdover::situation::Situation;
    /// # let shop = holdover::system("shop", |world| world.client("buyer", || async {}));
    /// let shop = shop.situation(Situation::on::<i32>("pays", "Somebody pays."));
    /// assert_eq!(shop.sweep().runs(5).run().unreached(), ["pays"]);
    /// ```
    pub fn unreached(&self) -> Vec<&str> {
        self.tally.unreached().collect()
    }

    /// The names of those that had to be reached and were not.
    ///
    /// ```
    /// # let shop = holdover::system("shop", |world| world.client("buyer", || async {}));
    /// let outcome = shop.sweep().runs(5).require(["refund"]).run();
    /// assert_eq!(outcome.missing(), ["refund"]);
    /// ```
    pub fn missing(&self) -> Vec<&str> {
        let required = self.sweep.required.iter().map(String::as_str);
        required.filter(|name| self.reached(name) == 0).collect()
    }

    /// How fast the sweep was.
    ///
    /// ```
    /// # use std::time::Duration;
    /// # use holdover::sweep::Outcome;
    /// # let shop = holdover::system("shop", |world| world.client("buyer", || async {}));
    /// let outcome = shop.sweep().runs(5).run();
    /// let outcome = Outcome { wall: Duration::from_millis(10), ..outcome };
    /// assert_eq!(outcome.runs_per_second(), 500.0);
    /// ```
    pub fn runs_per_second(&self) -> f64 {
        as_float(self.runs) / self.wall.as_secs_f64().max(1e-9)
    }

    /// The failure rate of seeds that no failure in so many of them excludes with 95 % confidence
    /// (3/N); `None` if something was found, or no run was a seed.
    ///
    /// ```
    /// # let shop = holdover::system("shop", |world| world.client("buyer", || async {}));
    /// let outcome = shop.sweep().seeds(0..20).run();
    /// assert_eq!(outcome.failure_rate_below(), Some(0.15));
    /// ```
    pub fn failure_rate_below(&self) -> Option<f64> {
        let is_known = self.found_nothing() && self.seeds_drawn > 0;
        is_known.then(|| (3.0 / as_float(self.seeds_drawn)).min(1.0))
    }

    /// The first failure of each class of findings.
    ///
    /// ```
    /// let shop = holdover::system("shop", |world| world.client("buyer", || async { Err("no money") }));
    /// let outcome = shop.sweep().runs(5).run();
    /// assert_eq!(outcome.first_of_each_class().len(), 1, "all five have one reason");
    /// ```
    pub fn first_of_each_class(&self) -> Vec<&Failure> {
        let mut firsts: Vec<&Failure> = Vec::new();
        for failure in &self.failures {
            if firsts.iter().all(|first| first.finding.class() != failure.finding.class()) {
                firsts.push(failure);
            }
        }
        firsts
    }

    /// Runs a failing seed once more, to verify that it replays and to have its timeline.
    ///
    /// If it does not replay, what is shown says where its runs part. One that hung is not
    /// run again: it would hang again.
    ///
    /// ```
    /// let shop = holdover::system("shop", |world| world.client("buyer", || async { Err("no money") }));
    /// let outcome = shop.sweep().runs(5).run();
    /// let shown = outcome.show(&outcome.failures[0]);
    /// assert!(shown.has_same_digest() && shown.divergence.is_none());
    /// ```
    pub fn show(&self, failure: &Failure) -> Shown {
        Shown::of_failure(&self.sweep, failure)
    }
}

#[allow(clippy::cast_precision_loss, reason = "counts stay far below 2^53")]
fn as_float(count: u64) -> f64 {
    count as f64
}
