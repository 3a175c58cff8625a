//! The content of a file, and its last synced state.
//!
//! The current bytes are stored in full, and the synced state only as the pages that have since
//! been overwritten. Reads and appends therefore cost the same as in memory. A sync or a crash
//! costs in proportion to the unsynced data, not the file's size.

use std::collections::BTreeMap;
use std::ops::Range;

pub(super) const PAGE: usize = 4_096;

/// The current bytes of a file, and the undo record that restores its synced state.
#[derive(Clone, Default, Debug)]
pub(super) struct Content {
    bytes: Vec<u8>,
    synced: UndoRecord,
}

/// An undo record: the difference between an earlier state and the one that followed it.
#[derive(Clone, Default, Debug)]
pub(super) struct UndoRecord {
    length: usize,
    /// The earlier content of each changed page, by page number.
    pages: BTreeMap<usize, Box<[u8]>>,
}

impl Content {
    pub(super) fn bytes(&self) -> &[u8] {
        &self.bytes
    }

    pub(super) fn synced_length(&self) -> usize {
        self.synced.length
    }

    pub(super) fn is_dirty(&self) -> bool {
        !self.synced.pages.is_empty() || self.synced.length != self.bytes.len()
    }

    /// Overwrites or extends the content. A gap before `offset` is filled with zeros.
    pub(super) fn write(&mut self, offset: usize, bytes: &[u8]) {
        let end = offset + bytes.len();
        self.keep(offset..end);
        if offset == self.bytes.len() {
            self.bytes.extend_from_slice(bytes);
        } else {
            self.resize(self.bytes.len().max(end));
            self.bytes[offset..end].copy_from_slice(bytes);
        }
    }

    /// Truncates the content or extends it with zeros.
    pub(super) fn set_length(&mut self, length: usize) {
        self.keep(length..self.bytes.len());
        self.resize(length);
    }

    /// Databases preallocate large logs. A zeroed allocation leaves their unused pages untouched.
    fn resize(&mut self, length: usize) {
        if length > 2 * self.bytes.capacity() {
            let mut grown = vec![0; length];
            grown[..self.bytes.len()].copy_from_slice(&self.bytes);
            self.bytes = grown;
        } else {
            self.bytes.resize(length, 0);
        }
    }

    /// Saves the synced pages of a range that is about to change. An unsaved page still has its
    /// synced content.
    fn keep(&mut self, changed: Range<usize>) {
        let UndoRecord { length, pages } = &mut self.synced;
        let end = changed.end.min(*length);
        if changed.start >= end {
            return;
        }
        for page in changed.start / PAGE..end.div_ceil(PAGE) {
            let whole = page * PAGE..(*length).min((page + 1) * PAGE);
            pages.entry(page).or_insert_with(|| self.bytes[whole].into());
        }
    }

    /// Makes the current content durable. Returns the record that undoes this, unless nothing has
    /// changed.
    pub(super) fn sync(&mut self) -> Option<UndoRecord> {
        if !self.is_dirty() {
            return None;
        }
        let synced = UndoRecord { length: self.bytes.len(), pages: BTreeMap::new() };
        Some(std::mem::replace(&mut self.synced, synced))
    }

    /// Reverts to the synced state.
    pub(super) fn lose_unsynced(&mut self) {
        let synced = std::mem::take(&mut self.synced);
        self.undo(&synced);
        self.synced.length = self.bytes.len();
    }

    /// Applies an undo record. All later ones must have been applied first.
    pub(super) fn undo(&mut self, earlier: &UndoRecord) {
        self.set_length(earlier.length);
        for (page, bytes) in &earlier.pages {
            self.write(page * PAGE, bytes);
        }
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::super::property_config;
    use super::*;

    proptest! {
        #![proptest_config(property_config(200))]

        /// The model is a copy of the whole file.
        #[test]
        fn undo_records_restore_every_synced_state(
            steps in prop::collection::vec((0..5_u8, 0..3 * PAGE, 1..2 * PAGE), 1..40),
        ) {
            let mut content = Content::default();
            let mut synced = Vec::new();
            let mut past = Vec::new();
            for (number, (kind, offset, length)) in steps.into_iter().enumerate() {
                match kind {
                    0 => content.set_length(offset),
                    1 => {
                        let before = std::mem::replace(&mut synced, content.bytes().to_vec());
                        if let Some(earlier) = content.sync() {
                            past.push((before, earlier));
                        } else {
                            prop_assert_eq!(&before, &synced);
                        }
                    }
                    2 => {
                        content.lose_unsynced();
                        prop_assert_eq!(content.bytes(), &synced);
                    }
                    _ => content.write(offset, &vec![u8::try_from(number).unwrap() + 1; length]),
                }
            }
            content.lose_unsynced();
            for (before, earlier) in past.into_iter().rev() {
                content.undo(&earlier);
                prop_assert_eq!(content.bytes(), &before);
            }
        }
    }
}
