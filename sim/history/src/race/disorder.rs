//! The races in which a test's webhook arrives out of order.
//!
//! A provider promises no order. So unlike two requests of users, such a pair has one right result: that of the order
//! in which the test has sent it.

use super::contender::{Contender, is_get};
use crate::webhook::{awaits_person, causes};

/// The way in which a webhook leaves its place.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Disorder {
    /// The rival is a webhook, and arrives before the response to the held contender's call that causes it.
    Early,
    /// The held contender is a webhook, and arrives after its rival.
    Late,
}

impl Disorder {
    /// The disorder of the race that holds the call with this index, if it has one.
    pub fn of(held: &Contender<'_>, call: usize, rival: &Contender<'_>) -> Option<Self> {
        // A test also sends webhooks that must be refused.
        let is_accepted =
            |one: &Contender<'_>| one.is_job || one.history.outcomes[one.first].is_applied;
        if !is_accepted(held) || !is_accepted(rival) {
            return None;
        }
        if rival.is_job
            || is_get(&rival.start().sent.concat())
            || rival.start().at_ns <= held.start().at_ns
        {
            return None;
        }
        if call == held.first && held.start().webhook.is_some() {
            return Some(Self::Late);
        }
        (cause_of(rival, held) == Some(call)).then_some(Self::Early)
    }
}

/// The index of a contender's call that has caused a webhook.
pub(super) fn cause_of(webhook: &Contender<'_>, caller: &Contender<'_>) -> Option<usize> {
    webhook.start().webhook?;
    let last = causes(caller.history, webhook.start()).pop()?;
    last.call.filter(|call| caller.calls.contains(call) && !awaits_person(last))
}
