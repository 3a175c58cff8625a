//! Sweeps of the reference system, guided to the protocol's critical steps.

use std::sync::Arc;

use holdover_harness::search;
use holdover_harness::sweep::{IntoSweep, Sweep};
use holdover_model::design::Design;

use crate::Reference;
use crate::search::ProtocolGuide;

impl Reference {
    /// Creates a sweep that aims faults at the protocol's critical steps.
    pub fn sweep(self) -> Sweep {
        let guide = Arc::new(ProtocolGuide::new(&self));
        Sweep::guided(self, guide, search::Profile::default())
    }
}

impl IntoSweep<Reference> for Design {
    fn into_sweep(self) -> Sweep {
        sweep(self)
    }
}

/// Shorthand for `Reference::new(design).sweep()`.
pub fn sweep(design: Design) -> Sweep {
    Reference::new(design).sweep()
}
