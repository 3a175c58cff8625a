//! What a run knows about an absent receipt, beyond its events.

use holdover_events::event::EventKind;
use holdover_events::invariant::Doubt;

/// The facts of a finished run that can show that a receipt was not merely missing.
#[doc(hidden)]
pub struct Circumstances<'a> {
    /// The number of events before the first fault, if there was one.
    pub(crate) first_fault: Option<u64>,
    /// Whether the same workload logs a kind of receipt without faults. The answer costs a run.
    pub(crate) is_usually_logged: &'a dyn Fn(EventKind) -> bool,
}

impl Circumstances<'_> {
    /// For events without their run: a fault may have preceded any of them.
    pub const UNKNOWN: Circumstances<'static> =
        Circumstances { first_fault: Some(0), is_usually_logged: &|_| false };

    /// Whether a correct system may lack the receipt: it never logs that kind, or a fault has lost it.
    pub fn excuses(&self, doubt: &Doubt) -> bool {
        if doubt.is_kind_logged {
            doubt.may_be_lost && self.follows_fault(doubt.position)
        } else {
            // Work that stops early never gets to the first receipt of its later steps.
            doubt.may_be_lost || !(self.is_usually_logged)(doubt.missing)
        }
    }

    /// Whether a fault preceded the event with this sequence number.
    pub(super) fn follows_fault(&self, sequence: u64) -> bool {
        self.first_fault.is_some_and(|first| first <= sequence)
    }
}
