//! The client's request through which each step of a fault-free run is reached.
//!
//! A handler's steps belong to its request. A job is assumed to belong to the clients' latest write, because a test
//! usually waits for one job before it causes the next.

use holdover_history::HostKind;
use holdover_history::cause::{Rhythm, Step};

use crate::search::core_faults::site::Occurrence;
use crate::system::Depth;

/// Sets [`Occurrence::entry`]. A step's parent precedes it.
pub(super) fn assign(all: &mut [Occurrence<'_>], steps: &[Step<'_>]) {
    let mut latest_write = None;
    for (index, step) in steps.iter().enumerate() {
        let occurrence = &all[index];
        let entry = if step.host.kind == HostKind::Client {
            if occurrence.writes() {
                latest_write = Some(occurrence.key.clone());
            }
            Some(occurrence.key.clone())
        } else if let Some(parent) = step.parent {
            all[parent].entry.clone()
        } else if occurrence.relation.depth == Depth::All || step.rhythm == Rhythm::Periodic {
            None
        } else {
            latest_write.clone()
        };
        all[index].entry = entry;
    }
}
