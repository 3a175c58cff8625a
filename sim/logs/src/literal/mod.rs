//! Events that a program printed as a map of its own language instead of as JSON.
//!
//! Each map with an event key is rewritten as JSON within its line, so prefixes, containers and
//! mappings apply as they do to JSON. All other text is left as it is.

mod lines;
mod parser;
mod scalar;
mod search;

pub(crate) use lines::{Lines, Ready};
pub(crate) use search::{Rewritten, rewrite, unreadable};
