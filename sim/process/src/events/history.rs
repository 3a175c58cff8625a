//! The latest lines of a stream, for examining a record that turns out to be unreadable.

use std::collections::VecDeque;

const LINES_MAX: usize = 256;

#[derive(Default)]
pub(super) struct History {
    /// Each line, and whether a readable record starts on it.
    lines: VecDeque<(String, bool)>,
    /// The number of the latest line, counted from 1.
    pub(super) latest: u64,
}

impl History {
    pub(super) fn push(&mut self, line: String) {
        if self.lines.len() == LINES_MAX {
            self.lines.pop_front();
        }
        self.lines.push_back((line, false));
        self.latest += 1;
    }

    fn index(&self, number: u64) -> Option<usize> {
        self.lines.len().checked_sub(self.latest.checked_sub(number)? as usize + 1)
    }

    pub(super) fn mark_read(&mut self, number: u64) {
        if let Some(index) = self.index(number) {
            self.lines[index].1 = true;
        }
    }

    /// A line and the later ones that may continue it, unless it is too old.
    pub(super) fn unread_from(&self, number: u64) -> Option<String> {
        let mut lines = self.lines.range(self.index(number)?..);
        let lines = lines.next().into_iter().chain(lines.filter(|(_, is_read)| !is_read));
        Some(lines.flat_map(|(line, _)| [line, "\n"]).collect())
    }
}
