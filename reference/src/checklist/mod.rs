//! The built-in acceptance checklist for worker takeover and operation identity.

mod arrival;
mod gate;
mod open_cases;
mod race;
mod rows;
mod takeover;

pub use arrival::Arrival;
pub(crate) use arrival::{Try, decided};
pub use rows::{CHECKLIST, FIXTURE, RACES, handover};
