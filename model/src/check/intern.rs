//! Interning: equal values get equal numbers.
//!
//! The numbers depend on thread scheduling, so no reported result may depend on them.

use std::collections::{HashMap, HashSet};
use std::hash::{BuildHasher, BuildHasherDefault, Hash, Hasher};
use std::sync::{Arc, RwLock};

use hashbrown::HashTable;

/// A fast hasher for trusted keys.
#[derive(Clone, Copy, Default)]
pub(crate) struct QuickHasher(u64);

const MIX: u64 = 0x9e37_79b9_7f4a_7c15;

/// Multiplies, and folds the halves of the product so that every input bit affects the result.
pub(crate) fn mix(a: u64, b: u64) -> u64 {
    let product = u128::from(a ^ MIX) * u128::from(b ^ 0xd1b5_4a32_d192_ed03);
    #[expect(clippy::cast_possible_truncation, reason = "the halves are folded together")]
    let folded = product as u64 ^ (product >> 64) as u64;
    folded
}

impl Hasher for QuickHasher {
    fn write(&mut self, bytes: &[u8]) {
        for chunk in bytes.chunks(8) {
            let mut word = [0; 8];
            word[..chunk.len()].copy_from_slice(chunk);
            self.write_u64(u64::from_le_bytes(word));
        }
    }

    fn write_u8(&mut self, value: u8) {
        self.write_u64(value.into());
    }

    fn write_u32(&mut self, value: u32) {
        self.write_u64(value.into());
    }

    fn write_u64(&mut self, value: u64) {
        self.0 = mix(self.0.rotate_left(5) ^ value, MIX);
    }

    fn write_usize(&mut self, value: usize) {
        self.write_u64(value as u64);
    }

    fn finish(&self) -> u64 {
        self.0
    }
}

pub(crate) type QuickMap<K, V> = HashMap<K, V, BuildHasherDefault<QuickHasher>>;
pub(crate) type QuickSet<T> = HashSet<T, BuildHasherDefault<QuickHasher>>;

/// A thread-safe, two-way map between values and numbers.
#[derive(Debug)]
pub(crate) struct Interner<T>(RwLock<Table<T>>);

#[derive(Debug)]
struct Table<T> {
    numbers: HashTable<u32>,
    /// The hash of each value, cached because values are large.
    hashes: Vec<u64>,
    values: Vec<Arc<T>>,
}

impl<T: Eq> Table<T> {
    fn find(&self, hash: u64, value: &T) -> Option<u32> {
        let is_match = |number: &u32| *self.values[*number as usize] == *value;
        self.numbers.find(hash, is_match).copied()
    }
}

impl<T: Eq + Hash> Interner<T> {
    pub(crate) fn new() -> Self {
        let (numbers, hashes, values) = (HashTable::new(), Vec::new(), Vec::new());
        Self(RwLock::new(Table { numbers, hashes, values }))
    }

    /// Returns the number of `value`, assigning one if it is new.
    pub(crate) fn number(&self, value: T) -> u32 {
        let hash = BuildHasherDefault::<QuickHasher>::default().hash_one(&value);
        if let Some(number) = self.0.read().expect("lock is not poisoned").find(hash, &value) {
            return number;
        }
        let mut table = self.0.write().expect("lock is not poisoned");
        if let Some(number) = table.find(hash, &value) {
            return number;
        }
        let Table { numbers, hashes, values } = &mut *table;
        let number = u32::try_from(values.len()).expect("fewer than 2^32 values");
        values.push(Arc::new(value));
        hashes.push(hash);
        numbers.insert_unique(hash, number, |number| hashes[*number as usize]);
        number
    }

    pub(crate) fn value(&self, number: u32) -> Arc<T> {
        Arc::clone(&self.0.read().expect("lock is not poisoned").values[number as usize])
    }

    pub(crate) fn len(&self) -> usize {
        self.0.read().expect("lock is not poisoned").values.len()
    }
}
