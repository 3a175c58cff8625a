//! A timestamped log of host activity, for observing the effects of faults.

use std::cell::RefCell;
use std::rc::Rc;

use holdover::world;

/// A simulated time in milliseconds, and a note.
pub type Entry = (u64, String);

/// The notes of all hosts, in order. Clones share their entries.
#[derive(Clone, Default)]
pub struct Diary(Rc<RefCell<Vec<Entry>>>);

impl Diary {
    /// Records a note at the current simulated time.
    ///
    /// # Panics
    ///
    /// Panics outside a host.
    pub fn note(&self, text: impl Into<String>) {
        // Use the world's time, because faults can change a host's clocks.
        let since_start = world::since_start().expect("`note` is called on a host");
        let at_ms = u64::try_from(since_start.as_millis()).expect("the time fits in a `u64`");
        self.0.borrow_mut().push((at_ms, text.into()));
    }

    /// Returns all entries.
    pub fn entries(&self) -> Vec<Entry> {
        self.0.borrow().clone()
    }

    /// Returns the times of the entries with this text.
    pub fn times(&self, text: &str) -> Vec<u64> {
        self.0.borrow().iter().filter(|entry| entry.1 == text).map(|entry| entry.0).collect()
    }

    /// Asserts that the entries equal `expected`.
    ///
    /// # Panics
    ///
    /// Panics if they differ.
    #[track_caller]
    pub fn assert_entries(&self, expected: &[(u64, &str)]) {
        let expected: Vec<_> = expected.iter().map(|(at, text)| (*at, (*text).into())).collect();
        assert_eq!(*self.0.borrow(), expected);
    }
}
