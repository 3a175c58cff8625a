//! The attempts at a service without receipts, as its HTTP or gRPC statuses show them.
//!
//! A write must have data from a client. Unless the system names its destinations, it must also be an HTTP update,
//! have an epoch or be a job's write with a key, and go to another service than its job's queue.

use std::collections::BTreeSet;

use holdover_history::cause::{self, Job};
use holdover_history::{HostKind, Operation};
use holdover_standin::words::{has_any, is_among};

use super::super::payload::Payload;
use super::{Attempt, FENCE_ROUTES, HOLDER_FIELDS, Outcome, Purpose, Reader};
use crate::plan::role_of;
use crate::wire::ResponseClass;

/// The statuses with which a service refuses a write for its authority or its version.
const REJECTIONS: &str = "403 409 410 412 423 PERMISSION_DENIED FAILED_PRECONDITION ABORTED";

impl Reader<'_> {
    pub(super) fn of_services(&self, destinations: &[String]) -> Vec<Attempt> {
        let operations = &self.history.operations;
        let steps = cause::steps(operations, operations.last().map_or(0, Operation::end_ns));
        let mut all: Vec<_> =
            (0..operations.len()).filter_map(|call| self.of_status(call)).collect();
        all.retain_mut(|Attempt { call, destination, epoch, id, is_presumed, .. }| {
            if !destinations.is_empty() {
                return destinations
                    .iter()
                    .any(|name| [&**destination, role_of(destination)].contains(&&**name));
            }
            let queue = || operations[Job::around(&steps, *call).claim?].peer_name();
            let is_keyed_job = id.is_some() && steps[*call].parent.is_none();
            *is_presumed = epoch.is_none() && !is_update(&Payload::of_request(&operations[*call]));
            (!*is_presumed || is_keyed_job) && queue() != Some(&**destination)
        });
        all.sort_by_key(|attempt| attempt.at_ns);
        let announcements =
            (0..all.len()).filter(|index| self.is_announcement(&all[*index], &all[index + 1..]));
        let fence_routes: BTreeSet<_> =
            announcements.map(|index| all[index].route.clone()).collect();
        for index in 0..all.len() {
            if fence_routes.contains(&all[index].route) {
                all[index].purpose = Purpose::Announcement;
                continue;
            }
            let (earlier, rest) = all.split_at_mut(index);
            self.recognise_replay(&mut rest[0], earlier);
        }
        all
    }

    fn of_status(&self, call: usize) -> Option<Attempt> {
        let operation = &self.history.operations[call];
        if operation.host.kind != HostKind::Server
            || !operation.is_write()
            || operation.delivery.store.is_some()
        {
            return None;
        }
        let payload = Payload::of_request(operation);
        let base = self.of_call(call, operation.answered_ns?)?;
        if payload.line.is_none() && !payload.is_opaque || client_data(&base, &payload).is_empty() {
            return None;
        }
        let purpose = if is_update(&payload) || payload.line.is_none() {
            Purpose::Update
        } else {
            Purpose::Addition
        };
        let outcome = match operation.delivery.served.as_ref()? {
            ResponseClass::Error(status) if is_among(status, REJECTIONS) => Outcome::Rejected,
            ResponseClass::Error(_) => Outcome::Refused,
            ResponseClass::Success | ResponseClass::Empty => Outcome::Landed,
        };
        Some(Attempt { outcome, is_guarded: base.epoch.is_some(), purpose, ..base })
    }

    /// Whether a write only names the resource of a later one on another route. Either its own route says that it is
    /// about ownership, or the other is its sender's next write, with the same epoch and more fields.
    fn is_announcement(&self, attempt: &Attempt, later: &[Attempt]) -> bool {
        let payload =
            |attempt: &Attempt| Payload::of_request(&self.history.operations[attempt.call]);
        let own = payload(attempt);
        let [resource] = client_data(attempt, &own)[..] else { return false };
        let is_announced =
            |write: &Attempt| write.route != attempt.route && write.values.contains(resource);
        if has_any(&attempt.route, FENCE_ROUTES) {
            return later.iter().any(is_announced);
        }
        later.iter().find(|write| write.sender == attempt.sender).is_some_and(|next| {
            is_announced(next)
                && (attempt.epoch.is_some() || attempt.is_opaque)
                && next.epoch == attempt.epoch
                && payload(next).fields.len() > own.fields.len()
        })
    }

    /// A repeated write with the same key and response was replayed if only the first has made its destination store
    /// something. If neither has, the state is in memory, and nothing tells. If the second has stored less, as when it only
    /// raises a fence, the comparison of the data decides.
    fn recognise_replay(&self, attempt: &mut Attempt, earlier: &[Attempt]) {
        if attempt.outcome != Outcome::Landed || attempt.id.is_none() && !attempt.is_opaque {
            return;
        }
        let response =
            |attempt: &Attempt| Payload::of_response(&self.history.operations[attempt.call]).fields;
        let original = earlier.iter().find(|original| {
            original.outcome == Outcome::Landed
                && (&original.destination, &original.id) == (&attempt.destination, &attempt.id)
                && original.has_intent_of(attempt)
                && response(original) == response(attempt)
        });
        let Some(original) = original else { return };
        match [original, attempt].map(|attempt| self.stored_count(attempt)) {
            [0, 0] => attempt.may_be_replay = true,
            [_, 0] => attempt.outcome = Outcome::Replayed,
            [first, second] if second < first && self.has_usual_data => {
                attempt.outcome = Outcome::Replayed;
            }
            [first, second] if second < first => attempt.may_be_replay = true,
            // One sync or statement may have stored the effect, or only the fence.
            [1, 1] if self.has_usual_data && attempt.purpose == Purpose::Addition => {
                attempt.may_be_replay = true;
            }
            _ => {}
        }
    }

    /// The writes that its destination has made while it handled the attempt. Those to its own files count as one.
    fn stored_count(&self, attempt: &Attempt) -> usize {
        let operations = &self.history.operations;
        let call = &operations[attempt.call];
        let during_ns = call.delivery.arrived_ns.unwrap_or(call.at_ns)..=attempt.at_ns;
        let writes = operations[attempt.call..].iter().filter(|write| {
            write.host.name == attempt.destination
                && write.is_write()
                && !write.is_idle
                && during_ns.contains(&write.at_ns)
        });
        writes.count() + usize::from(self.history.has_synced(&attempt.destination, &during_ns))
    }
}

fn client_data<'a>(attempt: &Attempt, payload: &'a Payload) -> Vec<&'a str> {
    let data = payload
        .fields
        .iter()
        .filter(|(name, value)| attempt.values.contains(*value) && !has_any(name, HOLDER_FIELDS));
    data.map(|(_, value)| &**value).collect()
}

fn is_update(payload: &Payload) -> bool {
    payload.line.as_ref().is_some_and(|(method, _)| matches!(&**method, "PUT" | "PATCH"))
}
