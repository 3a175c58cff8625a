//! What the checks of `holdover_history::check` need from the harness: stores, settings and words.

pub(crate) mod settings;
pub(crate) mod store;
pub(crate) mod wording;
