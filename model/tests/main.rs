//! Integration tests of the model's public API, in one binary to save link time.

mod ablate;
mod check;
mod design;
mod examples;
mod intent;
mod invariants;
mod line;
mod partial;
mod repair;
mod role;
mod sample;
mod seeded;
mod snapshot;
mod validate;
mod worker;
