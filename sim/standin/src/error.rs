//! Mistakes in the definition of a stand-in.

use std::fmt;

/// A route, template or description that is not valid. Its text says where, and what is accepted.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct DefinitionError(pub(crate) String);

impl fmt::Display for DefinitionError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl std::error::Error for DefinitionError {}
