//! Situations: named moments that a run has to come to, so that nothing passes because nothing
//! happened.
//!
//! A sweep in which no worker was ever paused before its write says nothing about paused
//! workers. So every sweep counts in how many runs each situation was reached, names those that
//! were not, and fails if one was [required](crate::sweep::Sweep::require).
//!
//! A situation says what happened, not whether it was dealt with well: that is for
//! [rules](crate::rule).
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
//! // One sight is enough: a pattern does.
//! let down = situation!("till-down", "The till crashes.", Sight::Down { host: "till", .. });
//! // It takes several: a closure that remembers, made anew for each run.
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

/// Recognises a situation in one run.
///
/// ```
/// # use holdover::situation::{Detector, Situation};
/// # use holdover::world::Sight;
/// /// Counts who comes to the till.
/// # #[derive(Default)]
/// struct Queue(usize);
///
/// impl Detector for Queue {
///     fn sees(&mut self, sight: &Sight<'_>) -> bool {
///         self.0 += usize::from(matches!(sight, Sight::Point { name: "at-the-till", .. }));
///         self.0 == 2
///     }
/// }
/// let queue = Situation::new("queue", "There are two buyers.", Queue::default);
/// # let shop = holdover::system("shop", |world| {
/// #     for name in ["anna", "ben"] {
/// #         world.client(name, || async { holdover::point("at-the-till").await });
/// #     }
/// # });
/// assert_eq!(shop.situation(queue).sweep().runs(1).run().reached("queue"), 1);
/// ```
pub trait Detector {
    /// Takes the next sight of the run; tells whether the situation is reached with it. Not
    /// asked any more once it was.
    ///
    /// ```
    /// use holdover::situation::Detector;
    /// use holdover::world::Sight;
    ///
    /// // A closure is one, too.
    /// let mut is_down = |sight: &Sight<'_>| matches!(sight, Sight::Down { host: "till", .. });
    /// assert!(!is_down.sees(&Sight::Up { at_ns: 5, host: "till" }));
    /// assert!(is_down.sees(&Sight::Down { at_ns: 7, host: "till" }));
    /// ```
    fn sees(&mut self, sight: &Sight<'_>) -> bool;
}

impl<F: FnMut(&Sight<'_>) -> bool> Detector for F {
    fn sees(&mut self, sight: &Sight<'_>) -> bool {
        self(sight)
    }
}

/// A named moment worth reaching.
///
/// ```
/// use holdover::situation;
/// use holdover::world::Sight;
///
/// # let shop = holdover::system("shop", |world| world.client("buyer", || async {}));
/// let down = situation!("till-down", "The till crashes.", Sight::Down { host: "till", .. });
/// let outcome = shop.sweep().runs(5).situations([down]).require(["till-down"]).run();
/// assert!(!outcome.holds(), "there is no till, so nothing was shown");
/// ```
#[derive(Clone)]
pub struct Situation {
    name: Arc<str>,
    meaning: Arc<str>,
    source: Option<Arc<str>>,
    watches: Watches,
    make: Arc<dyn Fn() -> Box<dyn Detector> + Send + Sync>,
}

impl Situation {
    /// A situation with what recognises it: `make` is called for each run.
    ///
    /// ```
    /// use holdover::situation::Situation;
    /// # use holdover::world::Sight;
    ///
    /// // The till crashes while somebody is there.
    /// let alone = Situation::new("alone", "A buyer stands at a dead till.", || {
    ///     let mut is_there = false;
    ///     move |sight: &Sight<'_>| {
    ///         is_there |= matches!(sight, Sight::Point { name: "at-the-till", .. });
    ///         is_there && matches!(sight, Sight::Down { host: "till", .. })
    ///     }
    /// });
    /// assert!(!alone.detector().sees(&Sight::Down { at_ns: 0, host: "till" }), "nobody was there");
    /// ```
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
            make: Arc::new(move || Box::new(make())),
        }
    }

    /// A situation that is reached with the first event of a type.
    ///
    /// ```
    /// use holdover::situation::Situation;
    ///
    /// #[derive(Debug, serde::Serialize)]
    /// struct Refused;
    ///
    /// let shop = holdover::system("shop", |world| {
    ///     world.client("buyer", || async { holdover::emit(Refused) });
    /// });
    /// let refused = Situation::on::<Refused>("refused", "Somebody is refused.");
    /// assert_eq!(shop.situation(refused).sweep().runs(5).run().reached("refused"), 5);
    /// ```
    pub fn on<E: 'static>(name: &str, meaning: &str) -> Self {
        Self::when(name, meaning, |_: &E| true)
    }

    /// A situation that is reached with the first event of a type of which something is true.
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

    /// The same, with the article or report that it comes from.
    ///
    /// ```
    /// # use holdover::{situation, world::Sight};
    /// let down = situation!("till-down", "The till crashes.", Sight::Down { host: "till", .. });
    /// assert_eq!(down.from("The power cut of May").source(), Some("The power cut of May"));
    /// ```
    #[must_use]
    pub fn from(self, source: &str) -> Self {
        Self { source: Some(source.into()), ..self }
    }

    /// The same, but its detector is only shown sights of these kinds. That makes it cheaper.
    ///
    /// ```
    /// use holdover::situation::{Lookout, Situation};
    /// use holdover::world::{Sight, SightKind};
    ///
    /// // Any sight would do, but it is only shown those of machines that come up.
    /// let first = Situation::new("first", "A machine is up.", || |_: &Sight<'_>| true);
    /// let lookout = Lookout::new(&[first.watching(&[SightKind::Up])]);
    /// lookout.sees(&Sight::Down { at_ns: 0, host: "till" });
    /// assert!(lookout.reached().is_empty());
    /// ```
    #[must_use]
    pub fn watching(self, kinds: &[SightKind]) -> Self {
        Self { watches: Watches::of(kinds), ..self }
    }

    /// The name, in kebab case.
    ///
    /// ```
    /// # use holdover::{situation, world::Sight};
    /// let down = situation!("till-down", "The till crashes.", Sight::Down { host: "till", .. });
    /// assert_eq!(down.name(), "till-down");
    /// ```
    pub fn name(&self) -> &str {
        &self.name
    }

    /// What happens, in one sentence.
    ///
    /// ```
    /// # use holdover::{situation, world::Sight};
    /// let down = situation!("till-down", "The till crashes.", Sight::Down { host: "till", .. });
    /// assert_eq!(down.meaning(), "The till crashes.");
    /// ```
    pub fn meaning(&self) -> &str {
        &self.meaning
    }

    /// The article or report that it comes from.
    ///
    /// ```
    /// # use holdover::{situation, world::Sight};
    /// let down = situation!("till-down", "The till crashes.", Sight::Down { host: "till", .. });
    /// assert_eq!(down.source(), None, "it comes from nowhere but this test");
    /// ```
    pub fn source(&self) -> Option<&str> {
        self.source.as_deref()
    }

    /// A detector for one more run.
    ///
    /// ```
    /// # use holdover::{situation, world::Sight};
    /// let down = situation!("till-down", "The till crashes.", Sight::Down { host: "till", .. });
    /// assert!(down.detector().sees(&Sight::Down { at_ns: 0, host: "till" }));
    /// assert!(!down.detector().sees(&Sight::Down { at_ns: 0, host: "scales" }));
    /// ```
    pub fn detector(&self) -> Box<dyn Detector> {
        (self.make)()
    }
}

impl fmt::Debug for Situation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.name)
    }
}

/// A situation that is reached with the first sight that matches a pattern: name, meaning,
/// pattern. See [`situation`](mod@crate::situation).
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
