//! A map that evicts old entries, so that memory does not grow with the length of a log.

use std::collections::BTreeMap;

/// A map with two generations. Entries are inserted into the young one, which replaces the old one
/// when it is full.
#[derive(Clone, Debug)]
pub(super) struct Bounded<K, V> {
    young: BTreeMap<K, V>,
    old: BTreeMap<K, V>,
    generation_max: usize,
}

impl<K: Ord + Clone, V> Bounded<K, V> {
    /// Creates a map that retains between `generation_max` and twice as many recent entries.
    pub(super) fn new(generation_max: usize) -> Self {
        Self { young: BTreeMap::new(), old: BTreeMap::new(), generation_max }
    }

    pub(super) fn get(&self, key: &K) -> Option<&V> {
        self.young.get(key).or_else(|| self.old.get(key))
    }

    pub(super) fn insert(&mut self, key: K, value: V) {
        self.old.remove(&key);
        self.young.insert(key, value);
        if self.young.len() > self.generation_max {
            self.old = std::mem::take(&mut self.young);
        }
    }

    pub(super) fn remove(&mut self, key: &K) {
        self.young.remove(key);
        self.old.remove(key);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn evicts_only_entries_that_are_not_reinserted() {
        let mut map = Bounded::new(10);
        map.insert("kept".to_owned(), 0);
        for number in 0..1_000 {
            map.insert(number.to_string(), number);
            assert_eq!(map.get(&"kept".to_owned()), Some(&0));
            map.insert("kept".to_owned(), 0);
            assert!(map.young.len() + map.old.len() <= 21);
        }
        assert_eq!((map.get(&"5".to_owned()), map.get(&"999".to_owned())), (None, Some(&999)));
    }
}
