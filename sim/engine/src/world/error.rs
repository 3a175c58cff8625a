//! The error for a fault that names an unknown host.

/// A planned fault names a host that does not exist.
#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[error("unknown host `{name}`; expected one of: {known}")]
pub struct UnknownHost {
    pub(super) name: String,
    pub(super) known: String,
}
