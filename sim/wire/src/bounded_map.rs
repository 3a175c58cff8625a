//! State that a peer can make a codec accumulate, such as prepared statements or open streams.

use std::collections::BTreeMap;
use std::ops::RangeBounds;

const BYTES_MAX: usize = 8 << 20;

/// A map that forgets its lowest keys when it is full. Ids count upwards, so those are usually the oldest.
pub(crate) struct BoundedMap<K, V> {
    entries: BTreeMap<K, (V, usize)>,
    bytes: usize,
}

impl<K, V> Default for BoundedMap<K, V> {
    fn default() -> Self {
        Self { entries: BTreeMap::new(), bytes: 0 }
    }
}

impl<K: Ord + Clone, V> BoundedMap<K, V> {
    /// `heap_bytes` is the memory that the key and the value own.
    pub(crate) fn insert(&mut self, key: K, value: V, heap_bytes: usize) {
        self.remove(&key);
        let bytes = size_of::<(K, V, usize)>() + heap_bytes;
        self.bytes += bytes;
        while self.bytes > BYTES_MAX
            && let Some((_, (_, freed))) = self.entries.pop_first()
        {
            self.bytes -= freed;
        }
        self.entries.insert(key, (value, bytes));
    }

    pub(crate) fn bytes_until_half_full(&self) -> usize {
        (BYTES_MAX / 2).saturating_sub(self.bytes)
    }

    pub(crate) fn get(&self, key: &K) -> Option<&V> {
        self.entries.get(key).map(|(value, _)| value)
    }

    pub(crate) fn remove(&mut self, key: &K) -> Option<V> {
        let (value, freed) = self.entries.remove(key)?;
        self.bytes -= freed;
        Some(value)
    }

    /// Removes the entry with the lowest key in a range.
    pub(crate) fn remove_first(&mut self, keys: impl RangeBounds<K>) -> Option<V> {
        let key = self.entries.range(keys).next()?.0.clone();
        self.remove(&key)
    }

    pub(crate) fn remove_all(&mut self, keys: &(impl RangeBounds<K> + Clone)) -> Vec<V> {
        std::iter::from_fn(|| self.remove_first(keys.clone())).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_full_map_forgets_its_lowest_keys() {
        let mut map = BoundedMap::default();
        for key in [1, 2, 3, 4, 5, 5] {
            map.insert(key, key, BYTES_MAX / 4);
        }
        assert_eq!(map.remove_all(&(..)), [3, 4, 5]);
        assert_eq!(map.bytes, 0);
    }
}
