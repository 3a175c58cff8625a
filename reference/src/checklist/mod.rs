//! The built-in acceptance checklist for worker takeover and operation identity.

mod arrival;
mod gate;
mod open_cases;
mod race;
mod rows;
mod takeover;

pub use arrival::{Arrival, Try, decided};
pub use rows::{CHECKLIST, FIXTURE, RACES, handover};
