//! The common keywords of JSON Schema, from which stand-ins make responses and MCP agents make arguments.

pub(crate) mod example;
mod keywords;
pub mod pattern;

pub use keywords::{Grid, Shape, count, formatted, merged};
pub(crate) use keywords::{pay_for_expansion, resolve};
