//! The common keywords of JSON Schema, from which stand-ins make responses and MCP agents make arguments.

pub(crate) mod example;
mod keywords;
pub mod pattern;

pub(crate) use keywords::resolve;
pub use keywords::{Grid, Shape, count, formatted, merged};
