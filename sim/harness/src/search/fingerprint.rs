//! Short hashes by which the search remembers sites, plans and traffic.

use std::hash::{Hash, Hasher};

use sha2::{Digest as _, Sha256};

/// A hash that is the same in every process of one executable. A checkpoint is resumed by no other.
pub(super) fn fingerprint(value: &impl Hash) -> u64 {
    let mut hasher = Sha256Hasher(Sha256::new());
    value.hash(&mut hasher);
    hasher.finish()
}

struct Sha256Hasher(Sha256);

impl Hasher for Sha256Hasher {
    fn write(&mut self, bytes: &[u8]) {
        self.0.update(bytes);
    }

    fn finish(&self) -> u64 {
        let hash = self.0.clone().finalize();
        u64::from_le_bytes(*hash.first_chunk().expect("a hash has 32 bytes"))
    }
}
