//! Rows of an acceptance table: a test step and the evidence that must follow it.
//!
//! A row is checked in every run, and can list planned runs that exercise it.
//! `holdover::row::handover` provides rows for worker takeover and operation identity.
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
//!     "Every payment is refunded",
//!     situation!("till-down", "The till crashes.", Sight::Down { host: "till", .. }),
//!     situation!("refunded", "There is a refund.", Sight::Event(one) if one.event.get::<Refunded>().is_some()),
//! );
//! assert_eq!(row.name, "refund-after-a-crash");
//! ```

mod judge;

use std::fmt;
use std::sync::Arc;

use serde::Serialize;

pub use judge::{Judge, Verdict};

use crate::fault::PlannedFault;
use crate::plan::as_data;
use crate::situation::{Detector, Situation};
use crate::world::Sight;

/// The default section.
const ROWS: &str = "Rows";

/// One row of an acceptance table.
#[derive(Clone)]
pub struct Row {
    /// The section of the table.
    pub section: String,
    /// The name, in kebab case.
    pub name: String,
    /// The test step.
    pub step: String,
    /// The required evidence.
    pub evidence: String,
    /// The row fails if a run exercises it and breaks one of these rules.
    pub breaks: Vec<String>,
    /// The workload and faults of each planned run.
    pub runs: Vec<(serde_json::Value, Vec<PlannedFault>)>,
    judge: Arc<dyn Fn() -> Box<dyn Judge> + Send + Sync>,
}

impl fmt::Debug for Row {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Row").field("name", &self.name).finish_non_exhaustive()
    }
}

impl Row {
    /// Creates a row that requires every run that reaches `happens` to reach `is_shown` afterwards.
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

    /// Creates a row with a custom [`Judge`]. The closure is called for each run.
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

    /// Sets the section of the table.
    #[must_use]
    pub fn in_section(self, section: &str) -> Self {
        Self { section: section.into(), ..self }
    }

    /// Fails the row if a run exercises it and breaks one of these rules.
    #[must_use]
    pub fn unless_broken<N: Into<String>>(mut self, rules: impl IntoIterator<Item = N>) -> Self {
        self.breaks.extend(rules.into_iter().map(Into::into));
        self
    }

    /// Adds a planned run that exercises the row.
    ///
    /// # Panics
    ///
    /// Panics if the workload cannot be serialised.
    #[must_use]
    pub fn happens_in<W: Serialize>(mut self, work: &W, faults: Vec<PlannedFault>) -> Self {
        let work = as_data(work).unwrap_or_else(|problem| panic!("{problem}"));
        self.runs.push((work, faults));
        self
    }

    /// Creates the judge for one run.
    pub fn judge(&self) -> Box<dyn Judge> {
        (self.judge)()
    }
}

/// Requires one situation to follow another.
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

#[cfg(test)]
mod tests {

    use super::*;
    use crate::accept::{Acceptance, Status};
    use crate::fault::{Fault, Trigger};
    use crate::situation;
    use crate::sweep::Sweep;

    #[test]
    fn a_row_is_open_until_its_evidence_arrives() {
        let comes = situation!("comes", "A buyer comes.", Sight::Point { name: "at-the-till", .. });
        let pays = situation!("pays", "A buyer pays.", Sight::Point { name: "paid", .. });
        let row = Row::new("payment", "A buyer comes to the till", "It is paid", comes, pays);

        let mut judge = row.judge();
        judge.sees(&Sight::Point { at_ns: 1, host: "buyer", name: "at-the-till" });
        assert_eq!(judge.verdict(), Verdict::Open);
        judge.sees(&Sight::Point { at_ns: 2, host: "buyer", name: "paid" });
        assert_eq!(judge.verdict(), Verdict::Right);
    }

    #[test]
    fn a_broken_rule_fails_the_row() {
        let shop = crate::system("shop", |world| {
            world.client("buyer", || async {
                holdover_engine::point("at-the-till").await;
                holdover_engine::point("paid").await;
                holdover_engine::ensure!("cheap", false, "it costs 3");
            });
        });
        let comes = situation!("comes", "A buyer comes.", Sight::Point { name: "at-the-till", .. });
        let pays = situation!("pays", "A buyer pays.", Sight::Point { name: "paid", .. });
        let row = Row::new("payment", "A buyer comes to the till", "It is paid", comes, pays);
        let sweep = Sweep::new(shop);
        let status = |row| {
            let sweep = sweep.clone();
            let acceptance = Acceptance { rows: vec![row], ..Acceptance::new(sweep).seeds(1) };
            acceptance.run().unwrap().rows[0].status
        };
        // The row's evidence arrives, although the run breaks `cheap`.
        assert_eq!(status(row.clone()), Status::Pass);
        assert_eq!(status(row.unless_broken(["cheap"])), Status::Fail);
    }

    #[test]
    fn a_planned_run_needs_no_seed() -> Result<(), crate::plan::PlanError> {
        let shop = crate::system("shop", |world| {
            world.client("buyer", || async { holdover_engine::point("at-the-till").await });
        });
        let stops = situation!("stops", "The buyer stops.", Sight::Frozen { host: "buyer", .. });
        let goes_on =
            situation!("goes-on", "The buyer goes on.", Sight::Thawed { host: "buyer", .. });
        let row =
            Row::new("patience", "A buyer stops at the till", "The buyer goes on", stops, goes_on);

        let trigger = Trigger::Point { host: "buyer".into(), name: "at-the-till".into(), nth: 1 };
        let fault = Fault::Freeze { host: "buyer".into(), for_us: 5_000 };
        let row = row.happens_in(&(), vec![PlannedFault { trigger, fault }]);

        // The planned run reaches the row without any seeds.
        let acceptance =
            Acceptance { rows: vec![row], ..Acceptance::new(Sweep::new(shop)).seeds(0) };
        assert_eq!(acceptance.run()?.rows[0].runs, 1);
        Ok(())
    }
}
