//! A scenario of the fault matrix, and its injection sites.

use std::collections::BTreeSet;

use holdover_engine::fault::PlannedFault;
use holdover_harness::search::census::Moment;

use crate::work::Plan;

pub(super) struct Scenario {
    /// The base plan. Its only fault, if any, is the one whose recovery the scenario tests.
    pub plan: Plan,
    /// The scenario gets one turn in this many. Scenarios that overlap others get fewer.
    pub pace: usize,
    /// The message kinds whose faults rank first.
    pub focus: [&'static str; 2],
    /// The injection sites, in order.
    pub sites: Vec<Opportunity>,
    /// The faults that other scenarios already cover.
    pub covered: BTreeSet<PlannedFault>,
}

impl Scenario {
    /// Whether the base plan has a fault.
    pub(super) fn recovers(&self) -> bool {
        !self.plan.faults.is_empty()
    }
}

/// A moment at which a fault can be injected.
pub(super) struct Opportunity {
    pub moment: Moment,
    /// The number of similar earlier sites.
    pub occurrence: usize,
    /// Whether it is a message from the side that opened the connection.
    pub opens: bool,
}
