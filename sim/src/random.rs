//! The seed, from which all randomness in a run comes.

#[doc(inline)]
pub use holdover_engine::random::Seed;
