//! The states that were seen: 64 bits of each and, for a search that tells the way to them, 64 bits
//! of the state before it.
//!
//! Two states with the same 64 bits would be taken for one. Among n states that happens
//! with probability n^2 / 2^65: for a hundred million, less than one in three thousand.

use std::sync::Mutex;
use std::sync::atomic::{AtomicUsize, Ordering};

const SHARDS: usize = 256;
/// A shard grows when more than this part of it is in use.
const LOAD_MAX: (usize, usize) = (3, 4);
/// A smaller shard grows fourfold, to rehash rarely. A larger one grows by half, to save memory.
const SMALL_ENTRIES_MAX: usize = 1024;

/// Fingerprints of states, each with what is to be known of it: the fingerprint of a state one step
/// before it, or nothing.
pub(crate) struct Visited<T> {
    shards: Vec<Apart<Mutex<Shard<T>>>>,
    bytes: AtomicUsize,
}

/// In memory that processors hand over as one piece: so threads that use neighbours do not wait for
/// each other.
#[repr(align(128))]
struct Apart<T>(T);

/// Linear probing from a place that the fingerprint's upper bits give; 0 is empty.
struct Shard<T> {
    entries: Vec<(u64, T)>,
    used: usize,
}

impl<T: Copy + Default> Shard<T> {
    fn place(&self, fingerprint: u64) -> usize {
        let length = self.entries.len();
        let product = u128::from(fingerprint) * length as u128;
        let mut place = usize::try_from(product >> 64).expect("less than the length");
        while self.entries[place].0 != 0 && self.entries[place].0 != fingerprint {
            place = if place + 1 == length { 0 } else { place + 1 };
        }
        place
    }

    fn grow(&mut self) -> usize {
        let length = match self.entries.len() {
            small @ ..SMALL_ENTRIES_MAX => (small * 4).max(16),
            large => large * 3 / 2,
        };
        let added = (length - self.entries.len()) * size_of::<(u64, T)>();
        let old = std::mem::replace(&mut self.entries, vec![(0, T::default()); length]);
        for entry in old.into_iter().filter(|(fingerprint, _)| *fingerprint != 0) {
            let place = self.place(entry.0);
            self.entries[place] = entry;
        }
        added
    }
}

impl<T: Copy + Default> Visited<T> {
    pub(crate) fn new() -> Self {
        let shard = |_| Apart(Mutex::new(Shard { entries: Vec::new(), used: 0 }));
        Self { shards: (0..SHARDS).map(shard).collect(), bytes: AtomicUsize::new(0) }
    }

    fn shard(&self, fingerprint: u64) -> &Mutex<Shard<T>> {
        let shard = usize::try_from(fingerprint % SHARDS as u64).expect("there are few shards");
        &self.shards[shard].0
    }

    /// Adds a state; false if it was there.
    pub(crate) fn insert(&self, fingerprint: u64, known: T) -> bool {
        let mut shard = self.shard(fingerprint).lock().expect("no thread panics");
        if shard.used * LOAD_MAX.1 >= shard.entries.len() * LOAD_MAX.0 {
            let added = shard.grow();
            self.bytes.fetch_add(added, Ordering::Relaxed);
        }
        let place = shard.place(fingerprint);
        if shard.entries[place].0 == fingerprint {
            return false;
        }
        shard.entries[place] = (fingerprint, known);
        shard.used += 1;
        true
    }

    /// What is known of a state that is there.
    pub(crate) fn known(&self, fingerprint: u64) -> Option<T> {
        let shard = self.shard(fingerprint).lock().expect("no thread panics");
        if shard.entries.is_empty() {
            return None;
        }
        let (found, known) = shard.entries[shard.place(fingerprint)];
        (found == fingerprint).then_some(known)
    }

    /// Whether a state is there.
    pub(crate) fn contains(&self, fingerprint: u64) -> bool {
        self.known(fingerprint).is_some()
    }

    /// What it takes, in bytes.
    pub(crate) fn bytes(&self) -> usize {
        self.bytes.load(Ordering::Relaxed)
    }
}
