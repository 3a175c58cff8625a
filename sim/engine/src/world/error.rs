//! The error for a fault that names an unknown host.

/// A planned fault names a host that does not exist.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[error("no host is called `{name}`; there are: {known}")]
pub struct UnknownHost {
    pub(super) name: String,
    pub(super) known: String,
}
