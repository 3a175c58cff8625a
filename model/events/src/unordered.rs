//! A serialization marker that distinguishes sets from lists.
//!
//! The model checker ignores the order of marked collections when it compares states. Other
//! serializers treat the marker as transparent.

use serde::{Serialize, Serializer};

/// The newtype name that marks a set.
pub const NAME: &str = "Unordered";

/// A collection whose order is irrelevant.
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
