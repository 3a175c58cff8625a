//! A file in the page cache: its content and a log of its unsynced changes.
//!
//! Write-back is not simulated as it happens. A power loss replays part of the log on the synced
//! content instead, so a write costs one extra copy and an idle disk schedules no events.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use super::content::{Content, PAGE, UndoRecord};
use super::guarantee::{Progress, Stamp, Survivors, prefix_length};
use crate::random::{between, choose};

/// The unit that a disk writes atomically.
pub(crate) const SECTOR: usize = 512;

/// The log is compacted when it exceeds twice the file's size by this much.
const LOG_SLACK_BYTES: usize = 1 << 20;

#[derive(Clone, Default, Debug)]
pub(super) struct CachedFile {
    content: Content,
    log: Log,
    /// Pages that a failed sync marked clean, by number. Reads see them, but the disk does not.
    unwritten: BTreeMap<usize, Vec<u8>>,
}

#[derive(Clone, Default, Debug)]
struct Log {
    changes: Vec<(Stamp, Change)>,
    /// The bytes of all writes.
    bytes: Vec<u8>,
    /// The greatest length that the file has had.
    peak_length: usize,
    /// The last change that was compacted. On ext4, compaction counts as write-back.
    compacted: Stamp,
}

#[derive(Clone, Debug)]
enum Change {
    Write {
        offset: usize,
        /// A range of [`Log::bytes`].
        bytes: Range<usize>,
    },
    SetLength(usize),
    /// ext4 writes all earlier data before it commits this point (`auto_da_alloc`).
    Flush,
}

impl CachedFile {
    /// A file whose content is already durable.
    pub(super) fn durable(bytes: &[u8]) -> Self {
        let mut file = Self::default();
        file.content.write(0, bytes);
        file.sync();
        file
    }

    /// The content that a sync would make durable.
    pub(super) fn bytes(&self) -> &[u8] {
        self.content.bytes()
    }

    /// Returns the number of bytes read.
    pub(super) fn read(&self, offset: usize, buffer: &mut [u8]) -> usize {
        let start = offset.min(self.bytes().len());
        let end = self.bytes().len().min(start + buffer.len());
        buffer[..end - start].copy_from_slice(&self.bytes()[start..end]);
        for (page, bytes) in self.unwritten.range(units(start..end, PAGE)) {
            let base = page * PAGE;
            let (from, to) = (start.max(base), end.min(base + bytes.len()));
            if from < to {
                buffer[from - start..to - start].copy_from_slice(&bytes[from - base..to - base]);
            }
        }
        end - start
    }

    pub(super) fn write(&mut self, stamp: Stamp, offset: usize, bytes: &[u8]) {
        self.bound_log();
        // Writing to a clean page makes all of it dirty again.
        for page in units(offset..offset + bytes.len(), PAGE) {
            if let Some(cached) = self.unwritten.remove(&page) {
                self.write(stamp, page * PAGE, &cached);
            }
        }
        self.log.push_write(stamp, offset, bytes);
        self.content.write(offset, bytes);
    }

    pub(super) fn set_length(&mut self, stamp: Stamp, length: usize) {
        self.bound_log();
        self.unwritten.retain(|page, bytes| {
            bytes.truncate(length.saturating_sub(page * PAGE));
            !bytes.is_empty()
        });
        self.log.changes.push((stamp, Change::SetLength(length)));
        self.content.set_length(length);
    }

    /// Records that ext4 orders the data written so far before later metadata changes.
    pub(super) fn flush(&mut self, stamp: Stamp) {
        if !matches!(self.log.changes.last(), None | Some((_, Change::Flush))) {
            self.log.changes.push((stamp, Change::Flush));
        }
    }

    pub(super) fn is_dirty(&self) -> bool {
        !self.log.changes.is_empty() || self.content.is_dirty()
    }

    /// Whether a sync has a new length to record.
    pub(super) fn is_resized(&self) -> bool {
        self.content.synced_length() != self.bytes().len()
    }

    /// The stamps of the unsynced changes, in order.
    pub(super) fn stamps(&self) -> impl Iterator<Item = Stamp> {
        self.log.changes.iter().map(|(stamp, _)| *stamp)
    }

    pub(super) fn compacted(&self) -> Stamp {
        self.log.compacted
    }

    /// Makes the content durable, and returns the previous durable state if it differs.
    pub(super) fn sync(&mut self) -> Option<UndoRecord> {
        self.log = Log::default();
        self.content.sync()
    }

    /// Like [`sync`](Self::sync), but writes to pages outside `range` stay unsynced.
    pub(super) fn sync_range(&mut self, range: &Range<usize>) -> Option<UndoRecord> {
        let pages = units(range.clone(), PAGE);
        let (start, end) = (pages.start * PAGE, pages.end.saturating_mul(PAGE));
        let is_outside = |(_, change): &(Stamp, Change)| matches!(change, Change::Write { offset, bytes } if *offset < start || offset + bytes.len() > end);
        if !self.log.changes.iter().any(is_outside) {
            return self.sync();
        }
        let log = std::mem::take(&mut self.log);
        let mut left: Vec<(Stamp, usize, &[u8])> = Vec::new();
        self.content.lose_unsynced();
        for (stamp, change) in &log.changes {
            match change {
                Change::Write { offset, bytes } => {
                    let bytes = &log.bytes[bytes.clone()];
                    let [from, to] =
                        [start, end].map(|at| at.saturating_sub(*offset).min(bytes.len()));
                    if from < to {
                        self.content.write(offset + from, &bytes[from..to]);
                    }
                    left.extend([
                        (*stamp, *offset, &bytes[..from]),
                        (*stamp, offset + to, &bytes[to..]),
                    ]);
                }
                Change::SetLength(length) => {
                    self.content.set_length(*length);
                    for (_, offset, bytes) in &mut left {
                        *bytes = &bytes[..length.saturating_sub(*offset).min(bytes.len())];
                    }
                }
                // The flushed writes count as written back.
                Change::Flush => {
                    for (_, offset, bytes) in left.drain(..).filter(|(.., bytes)| !bytes.is_empty())
                    {
                        self.content.write(offset, bytes);
                    }
                }
            }
        }
        let earlier = self.content.sync();
        (self.log.compacted, self.log.peak_length) = (log.compacted, log.peak_length);
        for (stamp, offset, bytes) in left.into_iter().filter(|(.., bytes)| !bytes.is_empty()) {
            self.log.push_write(stamp, offset, bytes);
            self.content.write(offset, bytes);
        }
        earlier
    }

    pub(super) fn lose_unsynced(&mut self) {
        self.log = Log::default();
        self.content.lose_unsynced();
    }

    /// Returns to an earlier state. The caller syncs the result.
    pub(super) fn undo(&mut self, earlier: &UndoRecord) {
        self.content.undo(earlier);
    }

    pub(super) fn has_dirty_pages(&self, progress: Progress) -> bool {
        let recent = &self.log.changes[self.log.written_back(progress)..];
        recent.iter().any(|(_, change)| matches!(change, Change::Write { .. }))
    }

    /// Marks the dirty pages clean without writing them, as Linux does when a sync fails.
    pub(super) fn drop_dirty_pages(&mut self, stamp: Stamp, progress: Progress) {
        let length = self.bytes().len();
        let mut recent = self.log.changes.split_off(self.log.written_back(progress));
        for (page, bytes) in written_pages(&recent, self.content.bytes()) {
            self.unwritten.insert(page, bytes.to_vec());
        }
        recent.retain(|(_, change)| matches!(change, Change::SetLength(_)));
        self.log.changes.extend(recent);
        self.log.changes.push((stamp, Change::SetLength(length)));
        self.content.lose_unsynced();
        self.log.replay(self.log.changes.len(), &mut self.content);
    }

    pub(super) fn has_unwritten_pages(&self) -> bool {
        !self.unwritten.is_empty()
    }

    /// Evicts the pages that a failed sync marked clean.
    pub(super) fn evict(&mut self) {
        self.unwritten.clear();
    }

    /// Reduces the content to the state after a power loss. The caller syncs the result.
    ///
    /// `ext4` is the state of the journal, or `None` if only POSIX's guarantees apply.
    pub(super) fn lose_power(&mut self, ext4: Option<Progress>, survivors: &mut Survivors) {
        if matches!(survivors, Survivors::Everything) {
            return;
        }
        let last = match ext4 {
            Some(progress) => progress.metadata,
            None => survivors.last_of(&self.stamps().collect::<Vec<_>>()),
        };
        let log = std::mem::take(&mut self.log);
        let written_back = ext4.map_or(0, |progress| log.written_back(progress));
        self.content.lose_unsynced();
        log.replay(written_back, &mut self.content);

        let changes = &log.changes[written_back..];
        let committed = changes.partition_point(|(stamp, _)| *stamp <= last);
        // Writes after a lost truncation went to blocks that the file does not own on the disk.
        let is_resize = |(_, change): &(Stamp, Change)| matches!(change, Change::SetLength(_));
        let lost_resize = changes[committed..].iter().position(is_resize);
        let changes = &changes[..lost_resize.map_or(changes.len(), |index| committed + index)];

        let (length, appended) =
            surviving_length(self.bytes().len(), &changes[..committed], survivors);
        let mut version_of = sector_versions(changes.len(), survivors);
        for (index, (_, change)) in changes.iter().enumerate() {
            match change {
                Change::Write { offset, bytes } => {
                    let bytes = &log.bytes[bytes.clone()];
                    let end = offset + bytes.len();
                    for sector in units(*offset..end, SECTOR) {
                        let is_ordered = ext4.is_some() && appended.get(&sector) >= Some(&index);
                        if is_ordered || index < version_of(sector) {
                            let from = (sector * SECTOR).max(*offset);
                            let to = ((sector + 1) * SECTOR).min(end);
                            self.content.write(from, &bytes[from - offset..to - offset]);
                        }
                    }
                }
                Change::SetLength(length) => self.content.set_length(*length),
                Change::Flush => {}
            }
        }
        self.content.set_length(length);
    }

    /// Bounds the memory of a file that is never synced, by forgetting intermediate versions.
    fn bound_log(&mut self) {
        let (log, bytes) = (&mut self.log, self.content.bytes());
        log.peak_length = log.peak_length.max(bytes.len());
        let size = log.bytes.len() + size_of_val(&log.changes[..]);
        let Some(&(stamp, _)) = log.changes.last() else { return };
        if size <= 2 * log.peak_length + LOG_SLACK_BYTES {
            return;
        }
        let old = std::mem::replace(log, Log { compacted: stamp, ..Log::default() });
        let lengths = old.changes.iter().filter_map(|(_, change)| match change {
            Change::SetLength(length) => Some(*length),
            _ => None,
        });
        if let Some(shortest) = lengths.min() {
            log.changes.extend([shortest, bytes.len()].map(|to| (stamp, Change::SetLength(to))));
        }
        for (page, bytes) in written_pages(&old.changes, bytes) {
            log.push_write(stamp, page * PAGE, bytes);
        }
    }
}

impl Log {
    fn push_write(&mut self, stamp: Stamp, offset: usize, bytes: &[u8]) {
        let start = self.bytes.len();
        self.bytes.extend_from_slice(bytes);
        self.changes.push((stamp, Change::Write { offset, bytes: start..self.bytes.len() }));
    }

    /// The number of leading changes that ext4 has completely written.
    fn written_back(&self, progress: Progress) -> usize {
        let is_written = |(stamp, change): &(Stamp, Change)| {
            *stamp <= progress.data.max(self.compacted)
                || matches!(change, Change::Flush) && *stamp <= progress.metadata
        };
        self.changes.iter().rposition(is_written).map_or(0, |index| index + 1)
    }

    /// Applies the first `count` changes.
    fn replay(&self, count: usize, content: &mut Content) {
        for (_, change) in &self.changes[..count] {
            match change {
                Change::Write { offset, bytes } => {
                    content.write(*offset, &self.bytes[bytes.clone()]);
                }
                Change::SetLength(length) => content.set_length(*length),
                Change::Flush => {}
            }
        }
    }
}

/// Chooses a file's length after its committed changes. Delayed allocation lets appends lag behind
/// the journal, so only a prefix of them counts, and the last may stop at a page boundary.
///
/// Also returns the index of the last counted append to each sector.
fn surviving_length(
    mut length: usize,
    committed: &[(Stamp, Change)],
    survivors: &mut Survivors,
) -> (usize, BTreeMap<usize, usize>) {
    let mut appended = BTreeMap::new();
    let allocated = match survivors {
        Survivors::Random(random) => prefix_length(random, committed.len()),
        _ => 0,
    };
    for (index, (_, change)) in committed.iter().enumerate() {
        match change {
            Change::SetLength(to) => length = *to,
            Change::Write { offset, bytes } if index < allocated => {
                let (start, mut end) = (length.max(*offset), offset + bytes.len());
                if start >= end {
                    continue;
                }
                if let (true, Survivors::Random(random)) = (index + 1 == allocated, &mut *survivors)
                {
                    let pages = units(start..end, PAGE);
                    let last_page = pages.start + prefix_length(random, pages.len() - 1);
                    end = end.min((last_page + 1) * PAGE);
                }
                appended.extend(units(start..end, SECTOR).map(|sector| (sector, index)));
                length = end;
            }
            _ => {}
        }
    }
    (length, appended)
}

/// Chooses how many of a file's `changes` had happened when each sector was last written. Sectors
/// are written together for the whole file, by page or singly.
fn sector_versions(changes: usize, survivors: &mut Survivors) -> impl FnMut(usize) -> usize {
    let (mut group_size, mut versions) = (None, BTreeMap::new());
    move |sector| {
        let Survivors::Random(random) = survivors else { return 0 };
        let group_size =
            *group_size.get_or_insert_with(|| *choose(random, &[usize::MAX, PAGE / SECTOR, 1, 1]));
        *versions.entry(sector / group_size).or_insert_with(|| {
            if between(random, 0, 4) == 0 { 0 } else { prefix_length(random, changes) }
        })
    }
}

/// The number and current content of each page that `changes` wrote to.
fn written_pages<'a>(changes: &[(Stamp, Change)], content: &'a [u8]) -> Vec<(usize, &'a [u8])> {
    let pages = changes.iter().flat_map(|(_, change)| match change {
        Change::Write { offset, bytes } => units(*offset..offset + bytes.len(), PAGE),
        _ => 0..0,
    });
    let pages: BTreeSet<_> = pages.collect();
    pages.into_iter().filter_map(|page| Some((page, content.chunks(PAGE).nth(page)?))).collect()
}

/// The numbers of the sectors or pages that overlap a range of bytes.
fn units(bytes: Range<usize>, size: usize) -> Range<usize> {
    bytes.start / size..bytes.end.div_ceil(size)
}
