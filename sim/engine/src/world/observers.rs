//! The callbacks through which a test observes a run.

use std::ops::ControlFlow;

use super::record::Record;
use super::sight::{Sight, Watches};
use super::tap::Taps;

type Observer = Box<dyn FnMut(&Record) -> ControlFlow<()>>;
type Watcher = Box<dyn FnMut(&Sight<'_>)>;

pub(super) struct Observers {
    of_records: Vec<Observer>,
    watchers: Vec<Watcher>,
    /// The kinds of sights that any watcher wants.
    watched: Watches,
    pub(super) taps: Taps,
}

impl Observers {
    pub(super) fn new() -> Self {
        let (of_records, watchers) = (Vec::new(), Vec::new());
        Self { of_records, watchers, watched: Watches::NOTHING, taps: Taps::default() }
    }

    pub(super) fn add(&mut self, observer: Observer) {
        self.of_records.push(observer);
    }

    pub(super) fn add_watcher(&mut self, wanted: Watches, watcher: Watcher) {
        self.watched = Watches::union(&[self.watched, wanted]);
        self.watchers.push(watcher);
    }

    /// Drops the observers and watchers, but not the taps.
    pub(super) fn clear(&mut self) {
        self.of_records.clear();
        self.watchers.clear();
    }

    /// Passes a record to every observer, and returns whether any of them stops the run.
    pub(super) fn observe(&mut self, record: &Record) -> bool {
        let mut stops = false;
        for observer in &mut self.of_records {
            stops |= observer(record).is_break();
        }
        stops
    }

    pub(super) fn wants(&self, kinds: Watches) -> bool {
        self.watched.overlaps(kinds)
    }

    pub(super) fn see(&mut self, sight: &Sight<'_>) {
        for watcher in &mut self.watchers {
            watcher(sight);
        }
    }
}
