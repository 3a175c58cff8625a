//! State-space reductions that preserve every violation.
//!
//! Each can be switched off, and each says in its file why it is sound; `manner` says for which designs.

pub(crate) mod dead_message;
pub(crate) mod manner;
pub(crate) mod partial_order;
pub(crate) mod pattern;
pub(crate) mod print;
pub(crate) mod symmetry;
