//! The work that an open liveness goal waits for.
//!
//! The failing run cannot show it, because a program that was killed never sends the request. So the goal is
//! looked up in a fault-free run, and its work is a write between the events that open and close it there. For
//! example, `accepted`, `POST /shipments` and `shipped` make that request the site of every order that is
//! accepted and never shipped.
//!
//! This assumes that events with similar fields call for the same work.

use std::cmp::Reverse;
use std::sync::Arc;
use std::time::Duration;

use serde_json::Value;

use super::behind::is_handled_at;
use super::failure_site::FailureSite;
use super::reference_plan::ReferencePlan;
use super::references;
use crate::plan::Plan;
use crate::rule::clues::Clues;
use crate::rule::{Rules, fields_of};
use crate::system::AnySystem;
use crate::system::references::Observation;
use crate::wire::{Call, ResponseClass};
use crate::world::{Pulse, Record, World};

/// Finds the missing work of one run.
pub(super) struct MissingWork {
    system: AnySystem,
    plan: Plan,
    pulse: Arc<Pulse>,
    /// The time that a reference gives jobs.
    wait: Duration,
}

impl MissingWork {
    pub(super) fn new(system: &AnySystem, plan: &Plan, world: &World, wait: Duration) -> Self {
        Self { system: system.clone(), plan: plan.clone(), pulse: world.pulse(), wait }
    }

    /// The site of the work that should follow the last of `records`, if that opens a goal of `rule`.
    pub(super) fn site(&self, rule: &str, records: &[Record]) -> Option<FailureSite> {
        let rules = || self.system.rules(&self.plan.work).unwrap_or_default();
        // The fault-free run itself has no verdict, so it needs no other.
        if self.system.skips_verdict() || !Rules::opens_goal(&rules, rule, records.last()?) {
            return None;
        }
        let recipe = ReferencePlan::timed(&self.system, &self.plan, &[], 0, self.wait);
        let observation = references::observe(&self.system, &recipe, &self.pulse);
        let Observation { records: usual, calls, .. } = &*observation;
        let opening = counterpart(records, usual)?;
        let closing = Rules::closing_event(&rules, rule, usual, opening)?;
        Some(match work_between(usual, [opening, closing], calls) {
            Some(call) => FailureSite::of_call(call, calls),
            None => FailureSite::among(&usual[closing], calls),
        })
    }
}

/// The event among `usual` that has the most fields in common with the last of `records`. If only generated ids
/// tell events apart, it is the one in the same place.
fn counterpart(records: &[Record], usual: &[Record]) -> Option<usize> {
    let (event, earlier) = records.split_last()?;
    let is_alike = |other: &Record| other.event.kind() == event.event.kind();
    let place = earlier.iter().filter(|other| is_alike(other)).count();
    let fields = fields_of(event);
    let shared = |other: Value| {
        let fields = fields.as_object().into_iter().flatten();
        fields.filter(|(name, value)| other.get(name) == Some(value)).count()
    };
    let alike = (0..usual.len()).filter(|index| is_alike(&usual[*index])).enumerate();
    let best = alike.max_by_key(|(other_place, index)| {
        (shared(fields_of(&usual[*index])), Reverse(other_place.abs_diff(place)))
    });
    best.map(|(_, index)| index)
}

/// The write between two events that says most about their job.
fn work_between<'a>(
    records: &[Record],
    [opening, closing]: [usize; 2],
    calls: &'a [Call],
) -> Option<&'a Call> {
    let clues = Clues::of(records, &[opening, closing]);
    let last = &records[closing];
    let is_other_job =
        |other: &&Record| other.host == last.host && other.event.kind() == last.event.kind();
    let previous_ns = records[..closing].iter().rfind(is_other_job).map_or(0, |other| other.at_ns);
    let writes = calls.iter().filter(|call| {
        call.protocol.is_some()
            && call.request.is_work()
            && call.request.writes
            && call.response.as_ref().is_none_or(|response| response.class != ResponseClass::Empty)
            && (records[opening].at_ns..=last.at_ns).contains(&call.sent_ns)
    });
    writes.max_by_key(|call| {
        let is_sender = call.client == last.host;
        let has_clue = clues.occur_in(&call.data);
        let is_related = is_sender || has_clue || is_handled_at(call, last);
        // Jobs of all kinds update the same table, or are acknowledged to the same queue.
        let is_specific = !call.is_to_database();
        (is_related, call.sent_ns >= previous_ns, is_specific, is_sender, has_clue)
    })
}
