//! Resource names and versions.

use std::fmt;

use serde::{Deserialize, Serialize};
use smol_str::SmolStr;

/// The name of a resource as `system/environment/resource`, such as
/// `payments/production/webhook/account-418`.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct ResourceId(SmolStr);

impl ResourceId {
    /// Creates an id from the resource's full name.
    pub fn new(name: impl AsRef<str>) -> Self {
        Self(SmolStr::new(name))
    }

    /// Returns the resource's full name.
    pub fn as_str(&self) -> &str {
        &self.0
    }
}

impl fmt::Display for ResourceId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(&self.0)
    }
}

impl fmt::Debug for ResourceId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl From<&str> for ResourceId {
    fn from(name: &str) -> Self {
        Self::new(name)
    }
}

/// The generation of a resource. It changes when the resource is deleted and recreated, even with
/// the same content.
#[derive(
    Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default, Serialize, Deserialize,
)]
#[serde(transparent)]
pub struct Incarnation(pub u64);

/// The number of effects applied to one incarnation of a resource.
#[derive(
    Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default, Serialize, Deserialize,
)]
#[serde(transparent)]
pub struct Version(pub u64);

impl Version {
    /// Returns the version after one more effect.
    #[must_use]
    pub fn next(self) -> Self {
        Self(self.0 + 1)
    }
}

/// One exact state of a resource.
///
/// A version alone is ambiguous: the counter restarts when the resource is recreated, so an old
/// precondition could match the new resource (`mem9-ai/drive9#904`).
#[derive(
    Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default, Serialize, Deserialize,
)]
pub struct ResourceVersion {
    /// The generation of the resource.
    pub incarnation: Incarnation,
    /// The version within that generation.
    pub version: Version,
}

impl ResourceVersion {
    /// Returns the state after one more effect.
    #[must_use]
    pub fn next(self) -> Self {
        Self { version: self.version.next(), ..self }
    }

    /// The version as a system logs it, which is a plain number unless the resource was recreated.
    pub(crate) fn as_logged(self) -> String {
        if self.incarnation.0 == 0 { self.version.0.to_string() } else { self.to_string() }
    }
}

impl fmt::Display for ResourceVersion {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "v{}.{}", self.incarnation.0, self.version.0)
    }
}
