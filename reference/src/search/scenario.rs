//! A scenario of the fault matrix, and the moments in it.

use std::collections::BTreeSet;

use holdover_engine::fault::PlannedFault;
use holdover_harness::search::census::Moment;

use crate::work::Plan;

/// A scenario.
pub(super) struct Use {
    /// What is done. Nothing goes wrong in it but what the system is to recover from.
    pub plan: Plan,
    /// Only every so many turns is one of its cells next: the more it has in common with another
    /// use, the fewer.
    pub pace: usize,
    /// The kinds of message that it is about: what goes wrong with them is the most telling.
    pub about: [&'static str; 2],
    /// The moments at which something can go wrong, in order.
    pub scenes: Vec<Scene>,
    /// What goes wrong at them in other uses.
    pub known: BTreeSet<PlannedFault>,
}

impl Use {
    /// Whether something goes wrong in it anyway.
    pub(super) fn recovers(&self) -> bool {
        !self.plan.faults.is_empty()
    }
}

/// A moment in a scenario.
pub(super) struct Scene {
    pub moment: Moment,
    /// How often something like it has happened before.
    pub occurrence: usize,
    /// Whether it is a message whose sender has opened the connection.
    pub opens: bool,
}
