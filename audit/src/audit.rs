//! [`Audit`], the entry point of the crate.

use holdover_model::design::Design;

use crate::citations::Citations;
use crate::judge::Claims;
use crate::merge::{Conclusion, Merge};
use crate::order::Waits;
use crate::report::{Report, Step};
use crate::source::Source;

/// Checks the events of several sources against the built-in invariants.
#[derive(Debug)]
pub struct Audit<S> {
    sources: Vec<S>,
    merge: Merge,
}

impl<S: Source> Audit<S> {
    /// Creates an audit that checks the guarantees of `design`.
    pub fn new(design: &Design, sources: Vec<S>) -> Self {
        let claims = Claims { guarantee: design.guarantee, ..Claims::default() };
        Self { merge: Merge::new(claims, sources.len()), sources }
    }

    /// Assumes that the system waits as `design` says: a successor is ready only after its fence is
    /// installed, and an outcome stays unknown until it is reconciled. This decides more findings
    /// in logs without `order`, provided that the system follows the design.
    #[must_use]
    pub fn waiting_as_in(mut self, design: &Design) -> Self {
        self.merge.findings.claims.waits = Waits::of(design);
        self
    }

    /// Assumes that the system was idle when the logs end, as after a drain or a test. An
    /// unfinished operation is then a violation.
    #[must_use]
    pub fn ending_at_rest(mut self) -> Self {
        self.merge.findings.claims.is_at_rest = true;
        self
    }

    /// Reads until there is a result, or for at most 10,000 lines.
    pub fn step(&mut self) -> Step {
        self.merge.step(&mut self.sources)
    }

    /// Returns the logged fields of the lines that findings have cited so far.
    pub fn citations(&self) -> &Citations {
        &self.merge.findings.citations
    }

    /// Decides all pending findings and returns the report.
    pub fn finish(self) -> Report {
        self.conclude().report
    }

    /// Like [`finish`](Self::finish), but also returns the result for each rule.
    pub fn conclude(self) -> Conclusion {
        self.merge.conclude()
    }
}
