//! State-space reductions.
//!
//! Each can be disabled, and each module states its soundness argument. `premises` enables a
//! reduction only for the designs and bounds that the argument covers.

pub(crate) mod dead_message;
pub(crate) mod fingerprint;
pub(crate) mod partial_order;
pub(crate) mod pattern;
pub(crate) mod premises;
pub(crate) mod symmetry;
