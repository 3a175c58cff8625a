//! Evaluation of an acceptance row in one run.

use crate::world::Sight;

/// The result of a row in one run.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Verdict {
    /// The run did not reach the test step.
    NotExercised,
    /// The run reached the step, but the evidence is missing.
    Open,
    /// The run reached the step and produced the evidence.
    Right,
    /// The run reached the step and behaved incorrectly, as described.
    Wrong(String),
}

/// Evaluates one row in one run. A run that ends with [`Verdict::Open`] does not pass.
///
/// ```
/// use holdover::row::{Judge, Verdict};
/// use holdover::world::Sight;
///
/// /// Each buyer pays before the next one arrives.
/// struct NoQueue(Verdict);
///
/// impl Judge for NoQueue {
///     fn sees(&mut self, sight: &Sight<'_>) {
///         let Sight::Point { name, .. } = sight else { return };
///         self.0 = match (*name, &self.0) {
///             ("at-the-till", Verdict::Open) => Verdict::Wrong("two are at the till".into()),
///             ("at-the-till", Verdict::NotExercised | Verdict::Right) => Verdict::Open,
///             ("paid", Verdict::Open) => Verdict::Right,
///             (_, verdict) => verdict.clone(),
///         };
///     }
///
///     fn verdict(&self) -> Verdict {
///         self.0.clone()
///     }
/// }
///
/// let mut judge = NoQueue(Verdict::NotExercised);
/// for (host, name) in [("anna", "at-the-till"), ("anna", "paid"), ("ben", "at-the-till")] {
///     judge.sees(&Sight::Point { at_ns: 1, host, name });
/// }
/// assert_eq!(judge.verdict(), Verdict::Open, "ben has not paid");
/// ```
pub trait Judge {
    /// Processes the next observation.
    fn sees(&mut self, sight: &Sight<'_>);

    /// The result so far.
    fn verdict(&self) -> Verdict;
}
