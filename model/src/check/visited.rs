//! The visited set, which stores a 64-bit fingerprint of each state.
//!
//! A collision would hide a state. Among n states its probability is n^2 / 2^65, which is below one
//! in three thousand for a hundred million.

use std::sync::Mutex;
use std::sync::atomic::{AtomicUsize, Ordering};

const SHARDS: usize = 256;
/// The maximum load factor of a shard, as a fraction.
const LOAD_MAX: (usize, usize) = (3, 4);
/// A smaller shard grows fourfold, to rehash rarely. A larger one grows by half, to save memory.
const SMALL_ENTRIES_MAX: usize = 1024;

/// A concurrent map from fingerprints to a value, such as the parent's fingerprint.
pub(crate) struct Visited<T> {
    shards: Vec<CachePadded<Mutex<Shard<T>>>>,
    bytes: AtomicUsize,
}

/// Aligns a value to avoid false sharing.
#[repr(align(128))]
struct CachePadded<T>(T);

/// A linear-probing table indexed by the fingerprint's upper bits. Fingerprint 0 marks an empty
/// entry.
struct Shard<T> {
    entries: Vec<(u64, T)>,
    used: usize,
}

impl<T: Copy + Default> Shard<T> {
    fn probe(&self, fingerprint: u64) -> usize {
        let length = self.entries.len();
        let product = u128::from(fingerprint) * length as u128;
        let mut index = usize::try_from(product >> 64).expect("the index is below the length");
        while self.entries[index].0 != 0 && self.entries[index].0 != fingerprint {
            index = if index + 1 == length { 0 } else { index + 1 };
        }
        index
    }

    fn grow(&mut self) -> usize {
        let length = match self.entries.len() {
            small @ ..SMALL_ENTRIES_MAX => (small * 4).max(16),
            large => large * 3 / 2,
        };
        let added = (length - self.entries.len()) * size_of::<(u64, T)>();
        let old = std::mem::replace(&mut self.entries, vec![(0, T::default()); length]);
        for entry in old.into_iter().filter(|(fingerprint, _)| *fingerprint != 0) {
            let index = self.probe(entry.0);
            self.entries[index] = entry;
        }
        added
    }
}

impl<T: Copy + Default> Visited<T> {
    pub(crate) fn new() -> Self {
        let shard = |_| CachePadded(Mutex::new(Shard { entries: Vec::new(), used: 0 }));
        Self { shards: (0..SHARDS).map(shard).collect(), bytes: AtomicUsize::new(0) }
    }

    fn shard(&self, fingerprint: u64) -> &Mutex<Shard<T>> {
        let shard =
            usize::try_from(fingerprint % SHARDS as u64).expect("the index is below SHARDS");
        &self.shards[shard].0
    }

    /// Adds a state. Returns `false` if it was already present.
    pub(crate) fn insert(&self, fingerprint: u64, value: T) -> bool {
        let mut shard = self.shard(fingerprint).lock().expect("lock is not poisoned");
        if shard.used * LOAD_MAX.1 >= shard.entries.len() * LOAD_MAX.0 {
            let added = shard.grow();
            self.bytes.fetch_add(added, Ordering::Relaxed);
        }
        let index = shard.probe(fingerprint);
        if shard.entries[index].0 == fingerprint {
            return false;
        }
        shard.entries[index] = (fingerprint, value);
        shard.used += 1;
        true
    }

    pub(crate) fn get(&self, fingerprint: u64) -> Option<T> {
        let shard = self.shard(fingerprint).lock().expect("lock is not poisoned");
        if shard.entries.is_empty() {
            return None;
        }
        let (found, value) = shard.entries[shard.probe(fingerprint)];
        (found == fingerprint).then_some(value)
    }

    pub(crate) fn contains(&self, fingerprint: u64) -> bool {
        self.get(fingerprint).is_some()
    }

    /// The memory use.
    pub(crate) fn bytes(&self) -> usize {
        self.bytes.load(Ordering::Relaxed)
    }
}
