//! How often each situation was reached in many runs.

use crate::search::Origin;
use crate::situation::Situation;

/// One situation in many runs.
///
/// ```
/// # use holdover::situation::Situation;
/// # let shop = holdover::system("shop", |world| world.client("buyer", || async { holdover::emit(5) }));
/// let shop = shop.situation(Situation::on::<i32>("pays", "Somebody pays."));
/// let outcome = shop.sweep().seeds(3..8).run();
/// let pays = outcome.tally.of("pays").unwrap();
/// assert_eq!((pays.runs, pays.first.unwrap().to_string()), (5, "seed 3".to_owned()));
/// ```
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Reached {
    /// The situation's name.
    pub name: String,
    /// How many runs reached it.
    pub runs: u64,
    /// The first run that did.
    pub first: Option<Origin>,
}

/// Every situation in many runs, in the order of the list.
///
/// ```
/// # use holdover::situation::Situation;
/// # let shop = holdover::system("shop", |world| world.client("buyer", || async { holdover::emit(5) }));
/// let pays = Situation::on::<i32>("pays", "Somebody pays.");
/// let asks = Situation::on::<char>("asks", "Somebody asks.");
/// let tally = shop.sweep().situations([pays, asks]).runs(5).run().tally;
/// assert!(tally.iter().map(|one| one.runs).eq([5, 0]));
/// ```
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Tally(Vec<Reached>);

impl Tally {
    pub(super) fn new(situations: &[Situation]) -> Self {
        let unreached =
            |one: &Situation| Reached { name: one.name().to_owned(), runs: 0, first: None };
        Self(situations.iter().map(unreached).collect())
    }

    /// Counts a run that has reached the situations at these places. Runs are counted in
    /// their order.
    pub(super) fn count(&mut self, origin: Origin, reached: &[usize]) {
        for place in reached {
            let one = &mut self.0[*place];
            one.runs += 1;
            one.first.get_or_insert(origin);
        }
    }

    /// Every situation.
    ///
    /// ```
    /// # use holdover::situation::Situation;
    /// # let shop = holdover::system("shop", |world| world.client("buyer", || async { holdover::emit(5) }));
    /// # let shop = shop.situation(Situation::on::<i32>("pays", "Somebody pays."));
    /// let tally = shop.sweep().runs(5).run().tally;
    /// let lines: Vec<_> = tally.iter().map(|one| format!("{}: {}", one.name, one.runs)).collect();
    /// assert_eq!(lines, ["pays: 5"]);
    /// ```
    pub fn iter(&self) -> impl Iterator<Item = &Reached> {
        self.0.iter()
    }

    /// The situation of that name.
    ///
    /// ```
    /// # use holdover::situation::Situation;
    /// # let shop = holdover::system("shop", |world| world.client("buyer", || async { holdover::emit(5) }));
    /// # let shop = shop.situation(Situation::on::<i32>("pays", "Somebody pays."));
    /// let tally = shop.sweep().runs(5).run().tally;
    /// assert_eq!(tally.of("pays").unwrap().runs, 5);
    /// assert!(tally.of("refund").is_none(), "nobody has counted that");
    /// ```
    pub fn of(&self, name: &str) -> Option<&Reached> {
        self.0.iter().find(|one| one.name == name)
    }

    /// The names of those that no run reached.
    ///
    /// ```
    /// # use holdover::situation::Situation;
    /// # let shop = holdover::system("shop", |world| world.client("buyer", || async { holdover::emit(5) }));
    /// let shop = shop.situation(Situation::on::<char>("asks", "Somebody asks."));
    /// let tally = shop.sweep().runs(5).run().tally;
    /// assert!(tally.unreached().eq(["asks"]));
    /// ```
    pub fn unreached(&self) -> impl Iterator<Item = &str> {
        self.0.iter().filter(|one| one.runs == 0).map(|one| one.name.as_str())
    }
}
