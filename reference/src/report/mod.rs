//! Text and JSON reports for `check`, `ablate`, `repair` and `zoo`.

pub mod ablate;
#[doc(hidden)]
pub mod answer;
pub mod case;
pub mod check;
mod in_world;
mod phrase;
pub mod repair;
pub mod rollout;
pub mod rules;

pub use in_world::{InWorld, InWorldReport};
