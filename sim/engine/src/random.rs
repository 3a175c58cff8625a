//! Labelled random streams, the source of all randomness in a run.
//!
//! Each stream is keyed by the run's seed and a label. Sampling from one stream does not affect
//! another, so saved seeds stay meaningful as the code changes.

use rand_chacha::ChaCha8Rng;
use rand_core::{Rng as _, SeedableRng as _};
use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};

/// The seed of all random streams in a run.
#[derive(
    Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default, Serialize, Deserialize,
)]
#[serde(transparent)]
pub struct Seed(pub u64);

impl Seed {
    /// Returns the stream for `label`. The same seed and label always yield the same values.
    ///
    /// ```
    /// use holdover::random::Seed;
    /// use rand_core::Rng;
    ///
    /// let draw = |label| Seed(7).stream(label).next_u64();
    /// assert_eq!(draw("latency"), draw("latency"));
    /// assert_ne!(draw("latency"), draw("faults"));
    /// ```
    pub fn stream(&self, label: &str) -> ChaCha8Rng {
        let mut key = Sha256::new();
        key.update(self.0.to_le_bytes());
        key.update(label.as_bytes());
        ChaCha8Rng::from_seed(key.finalize().into())
    }
}

impl std::fmt::Display for Seed {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        self.0.fmt(f)
    }
}

/// Samples uniformly from `min..=max`.
///
/// Consumes exactly one word of the stream, so streams stay aligned for any range. The bias of the
/// multiply-and-shift method is below 2⁻³² for the ranges a simulation uses.
pub fn between(rng: &mut ChaCha8Rng, min: u64, max: u64) -> u64 {
    let width = u128::from(max.saturating_sub(min)) + 1;
    let offset = (u128::from(rng.next_u64()) * width) >> 64;
    min + u64::try_from(offset).expect("the offset is below the width")
}

/// Chooses an element uniformly.
///
/// # Panics
///
/// Panics if `among` is empty.
pub fn choose<'a, T>(rng: &mut ChaCha8Rng, among: &'a [T]) -> &'a T {
    let last = among.len().checked_sub(1).expect("there is something to choose from");
    let index = between(rng, 0, last as u64);
    &among[usize::try_from(index).expect("the index is within the slice")]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sampling_covers_exactly_the_given_values() {
        let mut rng = Seed(7).stream("test");
        let numbers: Vec<_> = (0..100).map(|_| between(&mut rng, 1, 6)).collect();
        assert_eq!((numbers.iter().min(), numbers.iter().max()), (Some(&1), Some(&6)));
        let letters: Vec<_> = (0..100).map(|_| *choose(&mut rng, b"abc")).collect();
        assert!(b"abc".iter().all(|letter| letters.contains(letter)));
    }
}
