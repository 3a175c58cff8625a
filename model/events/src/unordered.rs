//! Sets as whoever compares states has to see them: told from lists, whose order means something.
//!
//! In most wire forms both are the same. So a set of names says that it is one; where nobody asks for
//! that, it is written like any other.

use serde::{Serialize, Serializer};

/// What a set calls itself.
pub const NAME: &str = "Unordered";

/// Things whose order means nothing.
pub struct Unordered<'a, T>(pub &'a T);

impl<T: Serialize> Serialize for Unordered<'_, T> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_newtype_struct(NAME, self.0)
    }
}

/// For `#[serde(serialize_with = "unordered::serialize")]`.
///
/// # Errors
///
/// Returns the serializer's error.
pub fn serialize<T: Serialize, S: Serializer>(set: &T, serializer: S) -> Result<S::Ok, S::Error> {
    Unordered(set).serialize(serializer)
}
