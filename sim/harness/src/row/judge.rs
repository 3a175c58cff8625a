//! What one row of an acceptance table makes of one run.

use crate::world::Sight;

/// What a row makes of a run.
///
/// ```
/// use holdover::row::{Row, Verdict};
/// # use holdover::{situation, world::Sight};
/// # let comes = situation!("comes", "A buyer comes.", Sight::Point { name: "at-the-till", .. });
/// # let pays = situation!("pays", "A buyer pays.", Sight::Point { name: "paid", .. });
///
/// let row = Row::new("payment", "A buyer comes to the till", "It is paid", comes, pays);
/// let mut judge = row.judge();
/// judge.sees(&Sight::Point { at_ns: 1, host: "buyer", name: "paid" });
/// assert_eq!(judge.verdict(), Verdict::NotExercised, "nobody had come to the till");
/// ```
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Verdict {
    /// The run did not come to what the row is about. It says nothing.
    NotExercised,
    /// It did, and the evidence that the row requires has not come.
    Open,
    /// It did, and the evidence is there.
    Right,
    /// It did, and the answer was wrong: what happened, in one sentence.
    Wrong(String),
}

/// Judges one row in one run. Open is not right: evidence that is missing stays missing.
///
/// ```
/// use holdover::row::{Judge, Verdict};
/// use holdover::world::Sight;
///
/// /// Whoever is at the till pays before somebody else comes.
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
    /// Takes the next sight of the run.
    ///
    /// ```
    /// # use holdover::{row::{Row, Verdict}, situation, world::Sight};
    /// # let crashes = situation!("crashes", "The till crashes.", Sight::Down { host: "till", .. });
    /// # let is_back = situation!("is-back", "The till is back.", Sight::Up { host: "till", .. });
    /// # let row = Row::new("reboot", "The till crashes", "It comes back", crashes, is_back);
    /// # let mut judge = row.judge();
    /// // A row can be tried without a run.
    /// judge.sees(&Sight::Down { at_ns: 1_000, host: "till" });
    /// judge.sees(&Sight::Up { at_ns: 9_000, host: "till" });
    /// assert_eq!(judge.verdict(), Verdict::Right);
    /// ```
    fn sees(&mut self, sight: &Sight<'_>);

    /// What is to be said so far.
    ///
    /// ```
    /// # use holdover::{row::{Row, Verdict}, situation, world::Sight};
    /// # let crashes = situation!("crashes", "The till crashes.", Sight::Down { host: "till", .. });
    /// # let is_back = situation!("is-back", "The till is back.", Sight::Up { host: "till", .. });
    /// # let row = Row::new("reboot", "The till crashes", "It comes back", crashes, is_back);
    /// # let mut judge = row.judge();
    /// judge.sees(&Sight::Down { at_ns: 1_000, host: "till" });
    /// assert_eq!(judge.verdict(), Verdict::Open, "if the run ends here, the evidence is missing");
    /// ```
    fn verdict(&self) -> Verdict;
}
