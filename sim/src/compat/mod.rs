//! Released paths whose items now live in `holdover-reference`, with their released signatures.

pub(crate) mod accept;
pub(crate) mod plan;
pub mod stack;

/// Plans derived from the model checker's counterexamples.
pub mod directed {
    pub use holdover_reference::directed::*;

    /// Returns `None`: the simulator now reproduces the bug of every named design.
    pub fn why_not_in_the_world(_design: &str) -> Option<NotInTheWorld> {
        None
    }
}

/// Reports, including those of the model checker.
pub mod report {
    pub use holdover_harness::report::*;
    pub use holdover_reference::report::{
        InWorld, InWorldReport, ablate, check, repair, simulated, simulated_summary,
    };
}

/// The generation of plans.
pub mod search {
    pub use holdover_harness::search::*;

    pub use super::plan::mutate;
}

/// The shrinking of failing plans.
pub mod shrink {
    pub use holdover_harness::shrink::*;

    pub use super::plan::shrink;
}

/// Checks of all named designs.
pub mod zoo {
    pub use holdover_reference::zoo::*;

    pub use super::directed::{NotInTheWorld, why_not_in_the_world};

    /// Calls [`holdover_reference::zoo::check_all`] without a stop flag.
    pub fn check_all(threads: usize, seen: &(dyn Fn(&Specimen) + Sync)) -> Vec<Specimen> {
        holdover_reference::zoo::check_all(threads, None, seen)
    }

    /// Calls [`holdover_reference::zoo::simulate`] without a stop flag.
    pub fn simulate(
        methods: &[Method],
        limits: Limits,
        threads: usize,
        seen: &(dyn Fn(Done<'_>) + Sync),
    ) -> Simulated {
        holdover_reference::zoo::simulate(methods, limits, threads, None, seen)
    }
}
