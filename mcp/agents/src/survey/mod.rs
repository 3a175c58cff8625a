//! The survey: a fault-free run that finds out how to call a server's tools and read its state.

mod explorer;
mod findings;
mod guess;
pub(crate) mod sequences;
pub(crate) mod traffic;

pub(crate) use explorer::explore;
pub(crate) use findings::Survey;
