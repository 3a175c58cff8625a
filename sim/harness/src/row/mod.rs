//! Rows of an acceptance table: what happens, and which evidence has to come then.
//!
//! A row is judged in every run, whoever planned it. It is data: a name, what happens, what has to be
//! shown, and runs in which it surely happens.
//!
//! ```
//! use holdover::row::Row;
//! use holdover::situation;
//! use holdover::world::Sight;
//!
//! # #[derive(Debug, serde::Serialize)] struct Refunded;
//! let row = Row::new(
//!     "refund-after-a-crash",
//!     "The till crashes",
//!     "Whoever had paid is refunded",
//!     situation!("till-down", "The till crashes.", Sight::Down { host: "till", .. }),
//!     situation!("refunded", "There is a refund.", Sight::Event(one) if one.event.get::<Refunded>().is_some()),
//! );
//! assert_eq!(row.name, "refund-after-a-crash");
//! ```
//!
//! `holdover::row::handover` has those of the two articles about worker takeover and operation identity.

mod judge;

use std::sync::Arc;

use serde::Serialize;

pub use judge::{Judge, Verdict};

use crate::fault::PlannedFault;
use crate::plan::as_data;
use crate::situation::{Detector, Situation};
use crate::world::Sight;

/// The part of the table in which rows stand that are in no other.
const ROWS: &str = "Rows";

/// One row of an acceptance table.
///
/// ```
/// use holdover::accept::{Acceptance, Status};
/// # use holdover::{row::Row, situation, sweep::Sweep, world::Sight};
/// # let shop = holdover::system("shop", |world| {
/// #     world.client("buyer", || async { holdover::point("at-the-till").await });
/// # });
/// # let comes = situation!("comes", "A buyer comes.", Sight::Point { name: "at-the-till", .. });
/// # let pays = situation!("pays", "A buyer pays.", Sight::Point { name: "paid", .. });
///
/// let row = Row::new("payment", "A buyer comes to the till", "It is paid", comes, pays);
/// let acceptance = Acceptance { rows: vec![row], ..Acceptance::new(Sweep::new(shop)).seeds(1) };
/// assert_eq!(acceptance.run()?.rows[0].status, Status::Fail, "nobody has paid");
/// # Ok::<(), holdover::plan::PlanError>(())
/// ```
#[derive(Clone)]
pub struct Row {
    /// The part of the table.
    pub section: String,
    /// The name, in kebab case.
    pub name: String,
    /// What happens.
    pub step: String,
    /// What has to be shown.
    pub evidence: String,
    /// Rules that decide against the row if they are broken in a run that comes to it.
    pub breaks: Vec<String>,
    /// Runs in which it happens: what is asked for, and what goes wrong.
    pub runs: Vec<(serde_json::Value, Vec<PlannedFault>)>,
    judge: Arc<dyn Fn() -> Box<dyn Judge> + Send + Sync>,
}

impl Row {
    /// A row that a run comes to with one situation, and for which it then has to come to another.
    ///
    /// ```
    /// use holdover::row::{Row, Verdict};
    /// use holdover::situation;
    /// use holdover::world::Sight;
    ///
    /// let comes = situation!("comes", "A buyer comes.", Sight::Point { name: "at-the-till", .. });
    /// let pays = situation!("pays", "A buyer pays.", Sight::Point { name: "paid", .. });
    /// let row = Row::new("payment", "A buyer comes to the till", "It is paid", comes, pays);
    ///
    /// let mut judge = row.judge();
    /// judge.sees(&Sight::Point { at_ns: 1, host: "buyer", name: "at-the-till" });
    /// assert_eq!(judge.verdict(), Verdict::Open);
    /// judge.sees(&Sight::Point { at_ns: 2, host: "buyer", name: "paid" });
    /// assert_eq!(judge.verdict(), Verdict::Right);
    /// ```
    pub fn new(
        name: &str,
        step: &str,
        evidence: &str,
        happens: Situation,
        is_shown: Situation,
    ) -> Self {
        Self::judged(name, step, evidence, move || {
            Box::new(Then {
                happens: happens.detector(),
                is_shown: is_shown.detector(),
                verdict: Verdict::NotExercised,
            })
        })
    }

    /// A row with a judge of its own, who is made anew for each run.
    ///
    /// ```
    /// use holdover::row::{Judge, Row, Verdict};
    /// # use holdover::world::Sight;
    /// # #[derive(Clone)] struct NoQueue(Verdict);
    /// # impl Judge for NoQueue {
    /// #     fn sees(&mut self, sight: &Sight<'_>) {
    /// #         let Sight::Point { name: "at-the-till", .. } = sight else { return };
    /// #         self.0 = match self.0 {
    /// #             Verdict::NotExercised => Verdict::Open,
    /// #             _ => Verdict::Wrong("two are at the till".into()),
    /// #         };
    /// #     }
    /// #     fn verdict(&self) -> Verdict { self.0.clone() }
    /// # }
    ///
    /// // `NoQueue` is a judge of one's own, as at `Judge`.
    /// let row = Row::judged("no-queue", "Buyers come", "Nobody waits", || {
    ///     Box::new(NoQueue(Verdict::NotExercised))
    /// });
    /// let mut judge = row.judge();
    /// for host in ["anna", "ben"] {
    ///     judge.sees(&Sight::Point { at_ns: 1, host, name: "at-the-till" });
    /// }
    /// assert_eq!(judge.verdict(), Verdict::Wrong("two are at the till".into()));
    /// ```
    pub fn judged(
        name: &str,
        step: &str,
        evidence: &str,
        judge: impl Fn() -> Box<dyn Judge> + Send + Sync + 'static,
    ) -> Self {
        Self {
            section: ROWS.into(),
            name: name.into(),
            step: step.into(),
            evidence: evidence.into(),
            breaks: Vec::new(),
            runs: Vec::new(),
            judge: Arc::new(judge),
        }
    }

    /// The same in another part of the table.
    ///
    /// ```
    /// # use holdover::{row::Row, situation, world::Sight};
    /// # let comes = situation!("comes", "A buyer comes.", Sight::Point { name: "at-the-till", .. });
    /// # let pays = situation!("pays", "A buyer pays.", Sight::Point { name: "paid", .. });
    /// # let row = Row::new("payment", "A buyer comes to the till", "It is paid", comes, pays);
    /// assert_eq!(row.section, "Rows", "if nothing is said");
    /// assert_eq!(row.in_section("At the till").section, "At the till");
    /// ```
    #[must_use]
    pub fn in_section(self, section: &str) -> Self {
        Self { section: section.into(), ..self }
    }

    /// The same, but a run that comes to it and breaks one of these rules decides against it.
    ///
    /// ```
    /// # use holdover::accept::{Acceptance, Status};
    /// # use holdover::{row::Row, situation, sweep::Sweep, world::Sight};
    /// # let shop = holdover::system("shop", |world| {
    /// #     world.client("buyer", || async {
    /// #         holdover::point("at-the-till").await;
    /// #         holdover::point("paid").await;
    /// #         holdover::ensure!("cheap", false, "it costs 3");
    /// #     });
    /// # });
    /// # let comes = situation!("comes", "A buyer comes.", Sight::Point { name: "at-the-till", .. });
    /// # let pays = situation!("pays", "A buyer pays.", Sight::Point { name: "paid", .. });
    /// # let row = Row::new("payment", "A buyer comes to the till", "It is paid", comes, pays);
    /// # let sweep = Sweep::new(shop);
    /// # let status = |row| {
    /// #     let sweep = sweep.clone();
    /// #     let acceptance = Acceptance { rows: vec![row], ..Acceptance::new(sweep).seeds(1) };
    /// #     acceptance.run().unwrap().rows[0].status
    /// # };
    /// // It is paid in this shop, but too much.
    /// assert_eq!(status(row.clone()), Status::Pass);
    /// assert_eq!(status(row.unless_broken(["cheap"])), Status::Fail);
    /// ```
    #[must_use]
    pub fn unless_broken<N: Into<String>>(mut self, rules: impl IntoIterator<Item = N>) -> Self {
        self.breaks.extend(rules.into_iter().map(Into::into));
        self
    }

    /// The same with one more run in which it happens.
    ///
    /// ```
    /// use holdover::fault::{Fault, PlannedFault, Trigger};
    /// # use holdover::accept::Acceptance;
    /// # use holdover::{row::Row, situation, sweep::Sweep, world::Sight};
    /// # let shop = holdover::system("shop", |world| {
    /// #     world.client("buyer", || async { holdover::point("at-the-till").await });
    /// # });
    /// # let stops = situation!("stops", "The buyer stops.", Sight::Frozen { host: "buyer", .. });
    /// # let goes_on = situation!("goes-on", "The buyer goes on.", Sight::Thawed { host: "buyer", .. });
    /// # let row = Row::new("patience", "A buyer stops at the till", "The buyer goes on", stops, goes_on);
    ///
    /// let trigger = Trigger::Point { host: "buyer".into(), name: "at-the-till".into(), nth: 1 };
    /// let fault = Fault::Freeze { host: "buyer".into(), for_us: 5_000 };
    /// let row = row.happens_in(&(), vec![PlannedFault { trigger, fault }]);
    ///
    /// // Even without any seeds one run comes to it.
    /// let acceptance = Acceptance { rows: vec![row], ..Acceptance::new(Sweep::new(shop)).seeds(0) };
    /// assert_eq!(acceptance.run()?.rows[0].runs, 1);
    /// # Ok::<(), holdover::plan::PlanError>(())
    /// ```
    ///
    /// # Panics
    ///
    /// When the work is not plain data.
    #[must_use]
    pub fn happens_in<W: Serialize>(mut self, work: &W, faults: Vec<PlannedFault>) -> Self {
        let work = as_data(work).unwrap_or_else(|problem| panic!("{problem}"));
        self.runs.push((work, faults));
        self
    }

    /// A judge for one more run.
    ///
    /// ```
    /// # use holdover::{row::{Row, Verdict}, situation, world::Sight};
    /// # let comes = situation!("comes", "A buyer comes.", Sight::Point { name: "at-the-till", .. });
    /// # let pays = situation!("pays", "A buyer pays.", Sight::Point { name: "paid", .. });
    /// # let row = Row::new("payment", "A buyer comes to the till", "It is paid", comes, pays);
    /// let (mut one, other) = (row.judge(), row.judge());
    /// one.sees(&Sight::Point { at_ns: 1, host: "buyer", name: "at-the-till" });
    /// assert_eq!(one.verdict(), Verdict::Open);
    /// assert_eq!(other.verdict(), Verdict::NotExercised, "it judges another run");
    /// ```
    pub fn judge(&self) -> Box<dyn Judge> {
        (self.judge)()
    }
}

/// First one situation, then another.
struct Then {
    happens: Box<dyn Detector>,
    is_shown: Box<dyn Detector>,
    verdict: Verdict,
}

impl Judge for Then {
    fn sees(&mut self, sight: &Sight<'_>) {
        match self.verdict {
            Verdict::NotExercised if self.happens.sees(sight) => self.verdict = Verdict::Open,
            Verdict::Open if self.is_shown.sees(sight) => self.verdict = Verdict::Right,
            _ => {}
        }
    }

    fn verdict(&self) -> Verdict {
        self.verdict.clone()
    }
}
