//! What a run knows about an absent receipt, beyond its events.

use holdover_events::event::EventKind;
use holdover_events::invariant::Doubt;

/// The facts of a finished run that can show that a receipt was not merely missing. Each may cost a run.
#[doc(hidden)]
pub struct Circumstances<'a> {
    /// The number of events before the first fault that could lose a receipt of a kind, if there was one.
    pub(crate) first_loss: &'a dyn Fn(EventKind) -> Option<u64>,
    /// Whether the same workload logs a kind of receipt without faults.
    pub(crate) is_usually_logged: &'a dyn Fn(EventKind) -> bool,
}

impl Circumstances<'_> {
    /// For events without their run: a fault may have preceded any of them.
    pub const UNKNOWN: Circumstances<'static> =
        Circumstances { first_loss: &|_| Some(0), is_usually_logged: &|_| false };

    /// Whether a correct system may lack the receipt: it never logs that kind, or a fault has lost it.
    pub fn excuses(&self, doubt: &Doubt) -> bool {
        // Work that stops early never gets to the first receipt of its later steps.
        let is_never_logged = !doubt.is_kind_logged && !(self.is_usually_logged)(doubt.missing);
        is_never_logged || (doubt.may_be_lost && self.may_have_lost(doubt.missing, doubt.position))
    }

    /// Whether a fault may have lost a receipt of this kind before the event with this sequence number.
    pub(super) fn may_have_lost(&self, kind: EventKind, sequence: u64) -> bool {
        (self.first_loss)(kind).is_some_and(|first| first <= sequence)
    }
}
