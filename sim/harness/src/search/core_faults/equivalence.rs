//! Core faults that need no run, because another one has the same effect.
//!
//! Only what a program cannot tell apart counts. Equal reactions to 500 and 504 prove nothing about 502, which
//! may be the only status that a client retries.

use super::catalogue::{Cell, CoreFault};
use super::site::Occurrence;

/// Removes the cell of an occurrence that repeats another, if any, and returns its kind.
pub(super) fn remove(cells: &mut Vec<Cell>, occurrence: &Occurrence<'_>) -> Option<CoreFault> {
    let place = |kind| cells.iter().position(|cell| cell.kind == kind);
    // Both are injected at the same moment, unless the fault model excludes one.
    let kill =
        if occurrence.response().is_some() { CoreFault::KillAfter } else { CoreFault::KillBefore };
    let termination = place(kill).and(place(CoreFault::Terminate))?;
    (!occurrence.may_handle_stop()).then(|| cells.remove(termination).kind)
}
