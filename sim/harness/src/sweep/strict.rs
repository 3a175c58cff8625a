//! Strict sweeps, which pass only if their chosen sites are finished.

use super::Sweep;
use super::results::Results;
use crate::count::counted;

impl Sweep {
    /// Makes the sweep [hold](super::Outcome::holds) only if it has tried every core fault of its
    /// [`depth`](Self::depth) and [`focus`](Self::focus), and has something to check. This is `--strict`.
    ///
    /// The runs stay the same. A shard leaves the decision to the merge.
    #[must_use]
    pub fn strict(mut self) -> Self {
        self.system.settings.is_strict = true;
        self
    }
}

impl Results {
    /// Gives these results the verdict of a [strict](Sweep::strict) sweep.
    #[doc(hidden)]
    pub fn make_strict(&mut self) {
        self.is_strict = true;
    }

    /// Names all that a strict sweep does not accept, whether or not this one is strict.
    pub(crate) fn open_points(&self) -> Vec<String> {
        let mut points = self.unreviewable_gaps();
        if let untried @ 1.. = self.untried_in_scope() {
            points.push(counted(untried, "untried core fault"));
        }
        points
    }

    /// The reason why a sweep without failures does not pass, if it is strict and has left something open.
    pub(crate) fn strict_shortfall(&self) -> Option<String> {
        if !self.is_strict || !self.decides_coverage() {
            return None;
        }
        let points = self.open_points();
        (!points.is_empty())
            .then(|| format!("a strict sweep does not pass with {}", points.join("; ")))
    }
}
