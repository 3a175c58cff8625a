//! Sweeps: many runs of a system under different faults, in parallel.
//!
//! See [`holdover_harness::sweep`](mod@holdover_harness::sweep) for an introduction.

#[doc(inline)]
pub use holdover_harness::sweep::{
    Corpus, Difference, Divergence, EndsAt, Examination, Example, Failure, IntoSweep, Outcome,
    PlanStatus, Progress, Reached, Replayed, Shown, Standing, Strikes, Sweep, Tally, replay,
};
