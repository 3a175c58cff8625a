//! The part of a design that the invariants read: its [`guarantee`].
//!
//! Complete designs, with their safeguards, are in `holdover_model::design`.

mod error;
pub mod guarantee;
#[doc(hidden)]
pub mod refusal;
pub mod vocabulary;

pub use error::DesignError;
