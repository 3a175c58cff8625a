//! Situations: coverage goals that show whether a sweep tested the cases that matter.
//!
//! A sweep that never freezes a worker before its write proves nothing about frozen workers. Each
//! sweep counts the runs that reach each situation, and fails if a
//! [required](crate::sweep::Sweep::require) one is never reached. Situations record what happened;
//! [rules](crate::rule) decide whether it was correct.
//!
//! ```
//! use holdover::situation;
//! use holdover::situation::Situation;
//! use holdover::sweep::Sweep;
//! use holdover::world::Sight;
//!
//! # #[derive(Debug, serde::Serialize)] struct Sold;
//! let shop = holdover::system("shop", |world| {
//!     world.host("till", || async {});
//!     world.client("buyer", || async {
//!         holdover::emit(Sold);
//!         holdover::emit(Sold);
//!     });
//! });
//! // A pattern matches a single observation.
//! let down = situation!("till-down", "The till crashes.", Sight::Down { host: "till", .. });
//! // A closure can keep state. It is created again for each run.
//! let twice = Situation::new("two-sales", "A run has a second sale.", || {
//!     let mut sales = 0;
//!     move |sight: &Sight<'_>| {
//!         if let Sight::Event(record) = sight {
//!             sales += usize::from(record.event.get::<Sold>().is_some());
//!         }
//!         sales == 2
//!     }
//! });
//! let outcome = Sweep::new(shop).runs(100).situations([down, twice]).require(["two-sales"]).run();
//! assert!(outcome.holds());
//! assert!(outcome.reached("till-down") > 0);
//! ```

mod lookout;

use std::fmt;
use std::sync::Arc;

use crate::world::{Sight, SightKind, Watches};

pub use lookout::Lookout;

/// Detects a situation in one run. Implemented for closures.
pub trait Detector {
    /// Processes the next observation and returns whether the situation is reached. It is not
    /// called again after returning `true`.
    fn sees(&mut self, sight: &Sight<'_>) -> bool;
}

impl<F: FnMut(&Sight<'_>) -> bool> Detector for F {
    fn sees(&mut self, sight: &Sight<'_>) -> bool {
        self(sight)
    }
}

/// A named coverage goal. See the [module documentation](self).
#[derive(Clone)]
#[doc(alias = "coverage")]
pub struct Situation {
    name: Arc<str>,
    meaning: Arc<str>,
    source: Option<Arc<str>>,
    watches: Watches,
    pub(crate) is_required: bool,
    pub(crate) is_counted: bool,
    make: Arc<dyn Fn() -> Box<dyn Detector> + Send + Sync>,
}

impl Situation {
    /// Creates a situation with a custom detector. `make` is called for each run.
    pub fn new<D: Detector + 'static>(
        name: &str,
        meaning: &str,
        make: impl Fn() -> D + Send + Sync + 'static,
    ) -> Self {
        Self {
            name: name.into(),
            meaning: meaning.into(),
            source: None,
            watches: Watches::ALL,
            is_required: false,
            is_counted: false,
            make: Arc::new(move || Box::new(make())),
        }
    }

    /// Creates a situation that any event of type `E` reaches.
    pub fn on<E: 'static>(name: &str, meaning: &str) -> Self {
        Self::when(name, meaning, |_: &E| true)
    }

    /// Creates a situation that is reached by an event of type `E` that satisfies a predicate.
    ///
    /// ```
    /// use holdover::situation::Situation;
    ///
    /// #[derive(Debug, serde::Serialize)]
    /// struct Taken { attempt: u32 }
    ///
    /// let queue = holdover::system("queue", |world| {
    ///     world.client("worker", || async { holdover::emit(Taken { attempt: 1 }) });
    /// });
    /// let again = Situation::when("again", "A job is taken again.", |taken: &Taken| taken.attempt > 1);
    /// assert_eq!(queue.situation(again).sweep().runs(5).run().unreached(), ["again"]);
    /// ```
    pub fn when<E: 'static>(
        name: &str,
        meaning: &str,
        is_it: impl Fn(&E) -> bool + Clone + Send + Sync + 'static,
    ) -> Self {
        Self::new(name, meaning, move || {
            let is_it = is_it.clone();
            move |sight: &Sight<'_>| matches!(sight, Sight::Event(record) if record.event.get().is_some_and(&is_it))
        })
    }

    /// Records the incident report or other source that motivates the situation.
    #[must_use]
    pub fn from(self, source: &str) -> Self {
        Self { source: Some(source.into()), ..self }
    }

    /// Passes only these kinds of observation to the detector, which speeds up runs.
    #[must_use]
    pub fn watching(self, kinds: &[SightKind]) -> Self {
        Self { watches: Watches::of(kinds), ..self }
    }

    /// Makes every sweep with this situation [require](crate::sweep::Sweep::require) it.
    #[must_use]
    pub fn required(self) -> Self {
        Self { is_required: true, ..self }
    }

    /// Also counts all [occurrences](crate::sweep::Tally::occurrences), not only the runs with one.
    #[must_use]
    pub fn counted(self) -> Self {
        Self { is_counted: true, ..self }
    }

    /// The name, in kebab case.
    pub fn name(&self) -> &str {
        &self.name
    }

    /// The one-sentence description.
    pub fn meaning(&self) -> &str {
        &self.meaning
    }

    /// The source set by [`from`](Self::from).
    pub fn source(&self) -> Option<&str> {
        self.source.as_deref()
    }

    /// Creates the detector for one run.
    pub fn detector(&self) -> Box<dyn Detector> {
        (self.make)()
    }
}

impl fmt::Debug for Situation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.name)
    }
}

/// Creates a [`Situation`] from a name, a description and a pattern over [`Sight`].
///
/// ```
/// use holdover::situation;
/// use holdover::world::Sight;
///
/// // With a guard, as in a `match`.
/// let late =
///     situation!("late", "A machine is up late.", Sight::Up { at_ns, .. } if at_ns > 5_000_000_000);
/// assert!(!late.detector().sees(&Sight::Up { at_ns: 0, host: "till" }));
/// ```
#[macro_export]
macro_rules! situation {
    ($name:expr, $meaning:expr, $pattern:pat $(if $guard:expr)? $(,)?) => {
        $crate::situation::Situation::new($name, $meaning, || {
            |sight: &$crate::world::Sight<'_>| matches!(*sight, $pattern $(if $guard)?)
        })
    };
}

#[cfg(test)]
mod tests {

    use super::*;

    #[test]
    fn a_detector_sees_only_the_kinds_it_watches() {
        // The detector accepts any sight, but receives only `Up`.
        let first = Situation::new("first", "A machine is up.", || |_: &Sight<'_>| true);
        let lookout = Lookout::new(&[first.watching(&[SightKind::Up])]);
        lookout.sees(&Sight::Down { at_ns: 0, host: "till" });
        assert!(lookout.reached().is_empty());
    }
}
