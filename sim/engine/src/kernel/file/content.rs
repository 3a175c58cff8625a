//! What is in a file, and what a crash would leave of it.
//!
//! The bytes are kept as they are now. Of what was synced last only those pages are kept beside them that have
//! been written over since. So reading and appending cost what they cost in memory, and a sync or a crash what
//! was written since the last sync, however long the file is.

use std::collections::BTreeMap;
use std::ops::Range;

pub(super) const PAGE: usize = 4_096;

/// See the module.
#[derive(Clone, Default, Debug)]
pub(super) struct Content {
    bytes: Vec<u8>,
    synced: Earlier,
}

/// How to come back to what was there earlier from what came after it.
#[derive(Clone, Default, Debug)]
pub(super) struct Earlier {
    length: usize,
    /// What has changed since then, by the number of the page.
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

    /// Replaces what is there, and goes on beyond the end. Between the end and `offset` come zeros.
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

    /// Cuts off the end, or adds zeros.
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

    /// Keeps what was synced of these bytes, which are about to change. A page that is not kept is still
    /// there as it was synced.
    fn keep(&mut self, changed: Range<usize>) {
        let Earlier { length, pages } = &mut self.synced;
        let end = changed.end.min(*length);
        if changed.start >= end {
            return;
        }
        for page in changed.start / PAGE..end.div_ceil(PAGE) {
            let whole = page * PAGE..(*length).min((page + 1) * PAGE);
            pages.entry(page).or_insert_with(|| self.bytes[whole].into());
        }
    }

    /// From now on a crash leaves what is there now. Gives what it would have left until now, if that was
    /// something else.
    pub(super) fn sync(&mut self) -> Option<Earlier> {
        if !self.is_dirty() {
            return None;
        }
        let synced = Earlier { length: self.bytes.len(), pages: BTreeMap::new() };
        Some(std::mem::replace(&mut self.synced, synced))
    }

    /// Leaves what was synced.
    pub(super) fn lose_unsynced(&mut self) {
        let synced = std::mem::take(&mut self.synced);
        self.put_back(&synced);
        self.synced.length = self.bytes.len();
    }

    /// Writes what was there earlier, if all that came after it was taken back.
    pub(super) fn put_back(&mut self, earlier: &Earlier) {
        self.set_length(earlier.length);
        for (page, bytes) in &earlier.pages {
            self.write(page * PAGE, bytes);
        }
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::super::tries;
    use super::*;

    proptest! {
        #![proptest_config(tries(200))]

        /// Compared with copies of the whole file.
        #[test]
        fn it_knows_what_was_synced_and_each_earlier_state(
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
                content.put_back(&earlier);
                prop_assert_eq!(content.bytes(), &before);
            }
        }
    }
}
