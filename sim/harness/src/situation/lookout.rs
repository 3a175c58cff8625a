//! All detectors of one run.

use std::cell::RefCell;
use std::rc::Rc;

use super::{Detector, Situation};
use crate::world::{Sight, Watches, World};

/// Tracks the situations that one run reaches.
#[doc(alias = "SituationTracker")]
pub struct Lookout(Rc<RefCell<State>>);

struct State {
    detectors: Vec<Box<dyn Detector>>,
    /// Each detector's subscriptions, cleared once its situation is reached.
    watches: Vec<Watches>,
    /// For each kind of observation so far, the indices of the detectors that subscribe to it.
    subscribers: Vec<(Watches, Vec<usize>)>,
    /// The union of `watches`.
    any: Watches,
    /// Whether each detector continues after its first match.
    is_counted: Vec<bool>,
    reached: Vec<usize>,
}

impl Lookout {
    /// Creates a tracker for these situations.
    pub fn new(situations: &[Situation]) -> Self {
        let watches: Vec<_> = situations.iter().map(|one| one.watches).collect();
        Self(Rc::new(RefCell::new(State {
            detectors: situations.iter().map(Situation::detector).collect(),
            any: Watches::union(&watches),
            watches,
            subscribers: Vec::new(),
            is_counted: situations.iter().map(|one| one.is_counted).collect(),
            reached: Vec::new(),
        })))
    }

    /// Subscribes to a world's observations.
    pub fn watch(&self, world: &mut World) {
        let state = Rc::clone(&self.0);
        let wanted = self.0.borrow().any;
        world.watch_only(wanted, move |sight| state.borrow_mut().sees(sight));
    }

    /// Processes one observation, for testing a detector without a world.
    pub fn sees(&self, sight: &Sight<'_>) {
        self.0.borrow_mut().sees(sight);
    }

    /// The indices of the situations reached so far, in ascending order.
    pub fn reached(&self) -> Vec<usize> {
        let mut reached = self.occurrences();
        reached.dedup();
        reached
    }

    /// Like [`reached`](Self::reached), with one entry per occurrence of a counted situation.
    pub(crate) fn occurrences(&self) -> Vec<usize> {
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
        let known = self.subscribers.iter().position(|(known, _)| known.overlaps(kind));
        let index = known.unwrap_or_else(|| {
            let places = 0..self.watches.len();
            let subscribers = places.filter(|place| self.watches[*place].overlaps(kind));
            self.subscribers.push((kind, subscribers.collect()));
            self.subscribers.len() - 1
        });
        let before = self.reached.len();
        for &place in &self.subscribers[index].1 {
            if self.watches[place].overlaps(kind) && self.detectors[place].sees(sight) {
                if !self.is_counted[place] {
                    self.watches[place] = Watches::NOTHING;
                }
                self.reached.push(place);
            }
        }
        if self.reached.len() > before {
            self.any = Watches::union(&self.watches);
        }
    }
}

#[cfg(test)]
mod tests {

    use super::*;

    #[test]
    fn indices_are_sorted() {
        let situations = ["till", "scales"].map(|name| {
            crate::situation::Situation::new(name, "It crashes.", move || {
                move |sight: &Sight<'_>| matches!(sight, Sight::Down { host, .. } if *host == name)
            })
        });
        let lookout = Lookout::new(&situations);
        for host in ["scales", "till"] {
            lookout.sees(&Sight::Down { at_ns: 0, host });
        }
        assert_eq!(lookout.reached(), [0, 1], "as they stand in the list, not as they happened");
    }
}
