//! The survey: a fault-free run that finds out how to call a server's tools and read its state.

mod complaint;
mod explorer;
mod findings;
pub(crate) mod guess;
pub(crate) mod learning;
pub(crate) mod sequences;
pub(crate) mod traffic;

pub(crate) use explorer::explore;
pub(crate) use findings::Survey;
