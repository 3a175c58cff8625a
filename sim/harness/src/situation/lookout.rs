//! All detectors of one run.

use std::cell::RefCell;
use std::rc::Rc;

use super::{Detector, Situation};
use crate::world::{Sight, Watches, World};

/// Looks out for situations in one run.
///
/// ```
/// use holdover::situation::Lookout;
/// use holdover::{situation, world::Sight};
///
/// let up = situation!("up", "The till is back.", Sight::Up { host: "till", .. });
/// let down = situation!("down", "The till crashes.", Sight::Down { host: "till", .. });
/// let lookout = Lookout::new(&[up, down]);
/// lookout.sees(&Sight::Down { at_ns: 0, host: "till" });
/// assert_eq!(lookout.reached(), [1], "the second of the list");
/// ```
pub struct Lookout(Rc<RefCell<State>>);

struct State {
    detectors: Vec<Box<dyn Detector>>,
    /// What each detector wants to see: nothing, once its situation is reached. Kept apart from
    /// the detectors, because it is looked through at every sight.
    watches: Vec<Watches>,
    /// What any of them wants to see.
    any: Watches,
    reached: Vec<usize>,
}

impl Lookout {
    /// Looks out for these situations.
    ///
    /// ```
    /// # use holdover::{situation::Lookout, system::AnySystem};
    /// # let shop = holdover::system("shop", |world| world.client("buyer", || async {}));
    /// let lookout = Lookout::new(&AnySystem::from(shop).situations());
    /// assert!(lookout.reached().is_empty());
    /// ```
    pub fn new(situations: &[Situation]) -> Self {
        let watches: Vec<_> = situations.iter().map(|one| one.watches).collect();
        Self(Rc::new(RefCell::new(State {
            detectors: situations.iter().map(Situation::detector).collect(),
            any: Watches::union(&watches),
            watches,
            reached: Vec::new(),
        })))
    }

    /// Watches a world from now on.
    ///
    /// ```
    /// # use holdover::{random::Seed, situation::{Lookout, Situation}, world::{World, WorldConfig}};
    /// # #[derive(Debug, serde::Serialize)] struct Sold;
    /// let mut world = World::new(Seed(0), WorldConfig::default());
    /// world.client("buyer", || async { holdover::emit(Sold) });
    ///
    /// let lookout = Lookout::new(&[Situation::on::<Sold>("sold", "There is a sale.")]);
    /// lookout.watch(&mut world);
    /// world.run_for(std::time::Duration::from_secs(1));
    /// assert_eq!(lookout.reached(), [0]);
    /// ```
    pub fn watch(&self, world: &mut World) {
        let state = Rc::clone(&self.0);
        let wanted = self.0.borrow().any;
        world.watch_only(wanted, move |sight| state.borrow_mut().sees(sight));
    }

    /// Takes a sight that no world has shown.
    ///
    /// ```
    /// # use holdover::{situation, situation::Lookout, world::Sight};
    /// // To try a situation without any run.
    /// let down = situation!("down", "The till crashes.", Sight::Down { host: "till", .. });
    /// let lookout = Lookout::new(&[down]);
    /// lookout.sees(&Sight::Down { at_ns: 0, host: "scales" });
    /// assert!(lookout.reached().is_empty());
    /// ```
    pub fn sees(&self, sight: &Sight<'_>) {
        self.0.borrow_mut().sees(sight);
    }

    /// The places in the list of the situations that were reached so far, in their order.
    ///
    /// ```
    /// # use holdover::{situation, situation::Lookout, world::Sight};
    /// let situations = ["till", "scales"].map(|name| {
    ///     holdover::situation::Situation::new(name, "It crashes.", move || {
    ///         move |sight: &Sight<'_>| matches!(sight, Sight::Down { host, .. } if *host == name)
    ///     })
    /// });
    /// let lookout = Lookout::new(&situations);
    /// ["scales", "till"].map(|host| lookout.sees(&Sight::Down { at_ns: 0, host }));
    /// assert_eq!(lookout.reached(), [0, 1], "as they stand in the list, not as they happened");
    /// ```
    pub fn reached(&self) -> Vec<usize> {
        let mut reached = self.0.borrow().reached.clone();
        reached.sort_unstable();
        reached
    }
}

impl State {
    fn sees(&mut self, sight: &Sight<'_>) {
        let kind = Watches::only(sight.kind());
        if !self.any.overlaps(kind) {
            return;
        }
        let before = self.reached.len();
        for (place, watches) in self.watches.iter_mut().enumerate() {
            if watches.overlaps(kind) && self.detectors[place].sees(sight) {
                *watches = Watches::NOTHING;
                self.reached.push(place);
            }
        }
        if self.reached.len() > before {
            self.any = Watches::union(&self.watches);
        }
    }
}
