//! A hook for testing designs in simulation.
//!
//! Model checking is exhaustive only within its bounds, while a simulated run is unbounded but
//! covers one schedule. This crate does not depend on the simulator, so the caller of an
//! [ablation](crate::ablate) or [repair](crate::repair) supplies it as a callback. A failing run
//! overrides a safe verdict from the model checker.

use serde::Serialize;

use crate::design::Design;
use crate::design::setting::SettingSet;
use crate::invariant::Violation;

/// A callback that tests designs in simulation.
#[derive(Clone, Copy)]
pub struct Trial<'a> {
    /// The number of runs that a design must pass.
    pub runs: u64,
    /// Returns a failing run, or `None` if all runs pass. May be called from several threads at
    /// once.
    pub objection: &'a (dyn Fn(&Design) -> Option<Objection> + Sync),
}

/// A simulated run in which a design fails.
#[derive(Clone, PartialEq, Eq, Debug, Serialize)]
pub struct Objection {
    /// The violation.
    pub violation: Violation,
    /// The settings that probably caused it.
    #[serde(skip)]
    pub because: SettingSet,
    /// The command that replays the run.
    pub replay: String,
}
