//! A reusable buffer of successor states.

use crate::check::action::Action;

/// The successors of one state.
#[derive(Default)]
pub(crate) struct Successors {
    pub(super) words: Vec<u32>,
    pub(super) found: Vec<(Action, usize, usize)>,
}

impl Successors {
    pub(crate) fn clear(&mut self) {
        self.words.clear();
        self.found.clear();
    }

    pub(crate) fn len(&self) -> usize {
        self.found.len()
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.found.is_empty()
    }

    /// Each action with its target state, or `None` if it violates an invariant.
    pub(crate) fn iter(&self) -> impl Iterator<Item = (Action, Option<&[u32]>)> {
        self.found
            .iter()
            .map(|(action, start, end)| (*action, (start < end).then(|| &self.words[*start..*end])))
    }
}
