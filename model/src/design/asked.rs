//! A view of a design that records which settings are read.
//!
//! Roles read settings only through [`Asked`], so a step that does not read a setting behaves the
//! same for all of its values. The model checker records these reads. The result of a search, or a
//! counterexample, then also applies to every design that differs only in unread settings.
//!
//! ```
//! use std::cell::Cell;
//! use holdover_model::design::{Design, setting::SettingSet};
//!
//! let (design, noted) = (Design::default(), Cell::new(SettingSet::default()));
//! assert!(design.asked_noting(&noted).fence().is_pushed());
//! let names: Vec<_> = noted.get().iter().map(|id| id.to_string()).collect();
//! assert_eq!(names, ["fence.enforced-at", "fence.advance"]);
//! ```

use std::cell::Cell;

use crate::design::setting::{SettingId, SettingSet};

/// A design or section whose setting reads can be recorded.
#[derive(Debug)]
pub struct Asked<'a, S> {
    pub(super) settings: &'a S,
    /// The set in which reads are recorded, if any.
    noted: Option<&'a Cell<SettingSet>>,
    /// The id of the first setting in this view.
    first: SettingId,
}

impl<S> Clone for Asked<'_, S> {
    fn clone(&self) -> Self {
        *self
    }
}

impl<S> Copy for Asked<'_, S> {}

impl<'a, S> Asked<'a, S> {
    /// Creates a view that records nothing.
    pub(super) fn unnoted(settings: &'a S) -> Self {
        Self { settings, noted: None, first: SettingId::FIRST }
    }

    /// Creates a view of a whole design that records reads in `noted`.
    pub(super) fn noting(settings: &'a S, noted: &'a Cell<SettingSet>) -> Self {
        Self { noted: Some(noted), ..Self::unnoted(settings) }
    }

    /// Narrows the view to the section that starts at `first`.
    pub(super) fn part<T>(
        self,
        first: SettingId,
        choose: impl FnOnce(&'a S) -> &'a T,
    ) -> Asked<'a, T> {
        Asked { settings: choose(self.settings), noted: self.noted, first }
    }

    /// Returns the id of the setting at this offset.
    pub(super) fn id(self, offset: u8) -> SettingId {
        self.first.plus(offset)
    }

    /// Records a read of the setting at this offset.
    pub(super) fn note(self, offset: u8) {
        if let Some(noted) = self.noted {
            noted.set(noted.get().with(self.id(offset)));
        }
    }
}
