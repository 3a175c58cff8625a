//! A recorded start-up, and its place in the store.

use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicBool, AtomicU32};

use holdover_engine::world::guest::Clocks;

use super::snapshot::Snapshot;
use super::{Beginning, StageEnd};
use crate::fingerprint::Hash;
use crate::image::Obstacle;
use crate::image::store::ImageStore;
use crate::machine::disk::Ledger;
use crate::machine::disk::lookups::Lookups;
use crate::machine::journal::Journal;

/// An image that has never been restored is dropped after this many start-ups that differ from it.
const MISSES_MAX: u32 = 3;

pub(crate) type Images = Arc<ImageStore<BootImage>>;

pub(crate) struct BootImage {
    /// The snapshot ends the last turn.
    pub(super) turns: Vec<Turn>,
    pub(super) snapshot: Snapshot,
    pub(super) stage_end: StageEnd,
    /// The serial of a thread counts from the root.
    pub(super) rest: Beginning,
    pub(super) lookups: Option<Lookups>,
    pub(super) was_restored: AtomicBool,
    pub(super) misses: AtomicU32,
}

/// The input and output of one call of [`Supervisor::run`].
#[derive(Clone)]
pub(super) struct Turn {
    pub(super) clocks: Clocks,
    pub(super) journal: Journal,
    pub(super) lines: Vec<(usize, Vec<u8>)>,
    pub(super) wake_at_ns: Option<u64>,
    /// The numbers of processes and threads at its end.
    pub(super) task_counts: (usize, usize),
    /// The start-up's additions so far, if it has changed files.
    pub(super) ledger: Option<Ledger>,
}

/// The place of an image in the store.
#[derive(Clone)]
pub(super) struct Slot {
    pub(super) images: Images,
    pub(super) host: Arc<str>,
    pub(super) key: Hash,
}

impl Slot {
    pub(super) fn store(&self, image: Result<BootImage, Obstacle>) {
        match image {
            Ok(image) => self.images.insert(self.key, image.size_bytes(), image),
            Err(obstacle) => self.images.refuse(self.key, &self.host, obstacle),
        }
    }

    pub(super) fn count_miss(&self, image: &BootImage, obstacle: Obstacle) {
        if !image.was_restored.load(Relaxed) && image.misses.fetch_add(1, Relaxed) + 1 == MISSES_MAX
        {
            self.store(Err(obstacle));
        }
    }
}

impl BootImage {
    pub(super) fn size_bytes(&self) -> u64 {
        let journals: u64 = self.turns.iter().map(|turn| turn.journal.size_bytes).sum();
        self.snapshot.size_bytes() + journals + self.lookups.as_ref().map_or(0, Lookups::size_bytes)
    }
}
