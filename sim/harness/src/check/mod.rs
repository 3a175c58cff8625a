//! The automatic checks of a run.

pub(crate) mod store;
