//! Attempts: the writes that destinations have received, with their authority, identity and outcome.
//!
//! A stand-in reports its own. Receipts show those of any other destination. Without either, the updates between the
//! system's own services count, and their statuses say what became of them.

mod status;

use std::collections::BTreeSet;
use std::sync::Arc;

use holdover_events::event::{Event, Rejection};
use holdover_history::cause::AFTER_RESPONSE_NS;
use holdover_history::{History, HostKind, Kind, Operation, OutsideWrite};
use holdover_standin::words::{contains_whole, has_any};
use holdover_standin::{Change, Fate, Unmet};

use super::payload::{Payload, searchable};
use crate::wire::Boundary;
use crate::world::Record;

/// A shorter value of a client occurs anywhere by chance, unless its field has the same name.
const VALUE_BYTES_MIN: usize = 3;

/// The words in the fields of a write that only says who holds a resource.
const HOLDER_FIELDS: &str = "worker owner holder lease ttl expires job operation attempt";

/// Those with which it names the job, whose id a client may have chosen.
const JOB_FIELDS: &str = "job operation";

/// The words in a route that only advances a fence, whatever its fields.
const FENCE_ROUTES: &str = "fence fences epoch epochs lease leases";

/// What shows an attempt.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Source {
    StandIn,
    Receipt,
    Status,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Outcome {
    Landed,
    /// It got the stored result of an earlier attempt.
    Replayed,
    /// Its epoch or version was not current.
    Rejected,
    /// Its id belongs to another intent.
    Collided,
    /// It was refused for another reason.
    Refused,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Purpose {
    /// It sets a state.
    Update,
    /// Each copy that lands adds an effect.
    Addition,
    /// It only tells the destination a new epoch.
    Announcement,
}

#[expect(clippy::struct_excessive_bools, reason = "the properties are independent")]
pub(super) struct Attempt {
    /// The index of the operation with which it starts, which may open a transaction.
    pub(super) call: usize,
    /// That of the operation whose response tells its outcome.
    pub(super) last_call: usize,
    pub(super) sender: Arc<str>,
    pub(super) destination: Arc<str>,
    pub(super) at_ns: u64,
    /// The request without its values.
    pub(super) route: String,
    pub(super) resource: String,
    /// The values that it has from the clients' requests.
    pub(super) values: BTreeSet<String>,
    /// The hash of its intent, if a receipt has one.
    hash: Option<String>,
    pub(super) id: Option<String>,
    pub(super) epoch: Option<i128>,
    /// Whether the destination checks its epoch or version.
    pub(super) is_guarded: bool,
    /// Whether it names the version that it replaces.
    pub(super) is_conditional: bool,
    pub(super) purpose: Purpose,
    pub(super) outcome: Outcome,
    pub(super) source: Source,
    /// Whether it counts as landed, although its success may have been the stored result of an earlier attempt.
    pub(super) may_be_replay: bool,
    /// Whether it may have an id or an epoch that is not known.
    pub(super) is_opaque: bool,
    /// Whether only its idempotency key suggests that it is its job's effect.
    pub(super) is_presumed: bool,
    /// The request with its values, for reports.
    pub(super) text: String,
}

/// A client's write to the system.
pub(super) struct Submission {
    pub(super) call: usize,
    pub(super) payload: Payload,
    pub(super) response: Payload,
}

pub(super) fn submissions(history: &History) -> Vec<Submission> {
    let calls = history.operations.iter().enumerate().filter(|(_, call)| {
        call.kind == Kind::Call
            && call.host.kind == HostKind::Client
            && call.is_write()
            && call.peer.as_ref().is_some_and(|peer| peer.kind == HostKind::Server)
    });
    calls
        .map(|(index, call)| Submission {
            call: index,
            payload: Payload::of_request(call),
            response: Payload::of_response(call),
        })
        .collect()
}

/// The attempts of a run, in the order of their outcomes.
pub(super) fn all(
    history: &History,
    records: &[Record],
    submissions: &[Submission],
    destinations: &[String],
    has_usual_data: bool,
) -> Vec<Attempt> {
    let reader = Reader { history, submissions, has_usual_data };
    let mut all: Vec<_> =
        history.writes.iter().filter_map(|write| reader.of_stand_in(write)).collect();
    let to_stand_ins: BTreeSet<_> = all.iter().map(|attempt| attempt.call).collect();
    let receipts = records.iter().filter_map(|record| reader.of_receipt(record));
    all.extend(receipts.filter(|attempt| !to_stand_ins.contains(&attempt.call)));
    if all.is_empty() || !destinations.is_empty() {
        let mut by_status = reader.of_services(destinations);
        by_status
            .retain(|attempt| all.iter().all(|known| known.destination != attempt.destination));
        all.extend(by_status);
    }
    all.sort_by_key(|attempt| attempt.at_ns);
    add_dispatched_ids(&mut all, history, records);
    all
}

/// Gives each attempt without an id that of its sender's `dispatched` receipt.
fn add_dispatched_ids(all: &mut [Attempt], history: &History, records: &[Record]) {
    let mut open: Vec<_> = (records.iter())
        .filter_map(|record| match record.event.known()? {
            Event::Dispatched { envelope, resource, .. } => Some((record, envelope, resource)),
            _ => None,
        })
        .collect();
    for attempt in all.iter_mut().filter(|attempt| attempt.id.is_none()) {
        let sent_ns = history.operations[attempt.call].at_ns;
        let earlier = open
            .iter()
            .enumerate()
            .filter(|(_, (record, ..))| record.host == attempt.sender && record.at_ns <= sent_ns);
        let likeliest =
            earlier.max_by_key(|(_, (_, _, resource))| attempt.text.contains(resource.as_str()));
        if let Some((index, _)) = likeliest {
            attempt.id = Some(open.remove(index).1.operation_id.as_str().into());
        }
    }
}

impl Attempt {
    pub(super) fn has_intent_of(&self, other: &Self) -> bool {
        match (&self.hash, &other.hash) {
            (Some(own), Some(other)) => own == other,
            _ => self.route == other.route && self.values == other.values,
        }
    }

    /// Whether a request names its resource or its id.
    pub(super) fn is_named_by(&self, request: &Operation) -> bool {
        let text = searchable(request);
        let name = self.resource.rsplit('/').next().unwrap_or_default();
        let mut names: Vec<_> = self.id.as_deref().into_iter().chain([name]).collect();
        if self.source == Source::Status {
            // Its resource may be in its body.
            names.extend(
                self.values
                    .iter()
                    .map(String::as_str)
                    .filter(|value| value.len() >= VALUE_BYTES_MIN && !self.route.contains(value)),
            );
        }
        names.into_iter().any(|name| contains_whole(&text, name))
    }

    /// Says why a repeated write cannot be judged.
    pub(super) fn unknown_effect(&self) -> String {
        format!(
            "`{}` was sent again and succeeded, but its status does not tell whether it took effect again. Let {} log the receipts `effect-committed`, `effect-rejected` and `effect-replayed`.",
            self.route, self.destination
        )
    }

    /// The sender with its epoch.
    pub(super) fn holder(&self) -> String {
        match self.epoch {
            Some(epoch) => format!("{} (epoch {epoch})", self.sender),
            None => self.sender.to_string(),
        }
    }

    pub(super) fn outcome_in_words(&self) -> &'static str {
        match self.outcome {
            Outcome::Landed => "accepted",
            Outcome::Replayed => "answered from a stored result",
            Outcome::Rejected => "rejected as stale",
            Outcome::Collided => "rejected, because its id has another intent",
            Outcome::Refused => "refused",
        }
    }
}

struct Reader<'a> {
    history: &'a History,
    submissions: &'a [Submission],
    /// Whether the rules have found the stored data to be that of a fault-free run.
    has_usual_data: bool,
}

impl Reader<'_> {
    /// An attempt that has landed, of which only the call is known.
    fn of_call(&self, call: usize, at_ns: u64) -> Option<Attempt> {
        let operation = &self.history.operations[call];
        let payload = Payload::of_request(operation);
        let text = searchable(operation);
        // The numbers of fields in different messages are unrelated.
        let named = payload
            .fields
            .iter()
            .filter(|(name, _)| !payload.is_opaque || !name.starts_with(char::is_numeric));
        let fields = named.map(|(name, value)| (&**name, &**value));
        Some(Attempt {
            call,
            last_call: call,
            sender: Arc::clone(&operation.host.name),
            destination: Arc::clone(&operation.peer.as_ref()?.name),
            at_ns,
            route: operation.label().into(),
            resource: payload.line.as_ref().map_or_default(|(_, path)| path.clone()),
            values: self.client_values(&text, &fields.collect::<Vec<_>>()),
            hash: None,
            id: payload.id.clone(),
            epoch: payload.epoch(),
            source: Source::Status,
            may_be_replay: false,
            is_opaque: payload.is_opaque,
            is_presumed: false,
            is_guarded: false,
            is_conditional: payload.is_conditional(),
            purpose: Purpose::Update,
            outcome: Outcome::Landed,
            text: operation.label().into(),
        })
    }

    fn client_values(&self, text: &str, fields: &[(&str, &str)]) -> BTreeSet<String> {
        let mut found = BTreeSet::new();
        for Submission { payload, .. } in self.submissions {
            let long = payload.values().into_iter().filter(|value| value.len() >= VALUE_BYTES_MIN);
            found.extend(long.filter(|value| contains_whole(text, value)).map(String::from));
            let named =
                payload.fields.iter().filter(|(name, value)| fields.contains(&(name, value)));
            found.extend(named.map(|(_, value)| value.clone()));
        }
        found
    }

    fn of_stand_in(&self, outside: &OutsideWrite) -> Option<Attempt> {
        let write = &outside.write;
        let conditions = &write.preconditions;
        let is_counter = |name: &str| {
            conditions.epoch.iter().chain(&conditions.version).any(|one| one.name == name)
        };
        let data = write.parameters.iter().filter(|(name, _)| !is_counter(name));
        let data: Vec<_> = data.map(|(name, value)| (&**name, &**value)).collect();
        let texts: Vec<_> = data.iter().map(|(_, value)| *value).chain([&*write.path]).collect();
        let resource = conditions
            .fenced
            .as_ref()
            .or(write.object.as_ref().filter(|_| write.change != Change::Adds));
        let resource = resource.unwrap_or(&write.path).clone();
        let names_holder =
            |(name, value): &(&str, &str)| has_any(name, HOLDER_FIELDS) || *value == resource;
        let has_client_data = data.iter().any(|field| {
            field.1 != resource
                && !has_any(field.0, JOB_FIELDS)
                && !self.client_values(field.1, &[*field]).is_empty()
        });
        let is_announcement = conditions.epoch.as_ref().is_some_and(|epoch| epoch.is_enforced)
            && write.change != Change::Deletes
            && !has_client_data
            && (data.iter().all(names_holder) || has_any(&write.operation, FENCE_ROUTES))
            && self.precedes_other_route(outside);
        let base = self.of_call(outside.call?, outside.at_ns)?;
        Some(Attempt {
            route: write.operation.clone(),
            values: self.client_values(&texts.join("\n"), &data),
            id: write.key.clone().or(base.id.clone()),
            epoch: conditions.epoch.as_ref().map(|epoch| epoch.value),
            is_guarded: write.is_conditional
                || conditions.epoch.iter().chain(&conditions.version).any(|one| one.is_enforced),
            is_conditional: write.is_conditional || conditions.version.is_some(),
            purpose: match write.change {
                _ if is_announcement => Purpose::Announcement,
                Change::Adds => Purpose::Addition,
                Change::Replaces | Change::Merges | Change::Deletes => Purpose::Update,
            },
            outcome: match (write.fate, &conditions.unmet) {
                (Fate::Landed, _) => Outcome::Landed,
                (Fate::Replayed, _) => Outcome::Replayed,
                (Fate::KeyReused(_), _) => Outcome::Collided,
                (Fate::Refused, Some(Unmet::Fence(_) | Unmet::Version(_) | Unmet::Tag)) => {
                    Outcome::Rejected
                }
                (Fate::Refused, _) => Outcome::Refused,
            },
            text: write.request(),
            source: Source::StandIn,
            is_opaque: false,
            resource,
            ..base
        })
    }

    /// Whether some write with an epoch on this route is followed by one with the same epoch on another.
    fn precedes_other_route(&self, own: &OutsideWrite) -> bool {
        let epoch = |one: &OutsideWrite| one.write.preconditions.epoch.as_ref().map(|it| it.value);
        let writes = &self.history.writes;
        let mut alike = writes.iter().filter(|one| one.write.operation == own.write.operation);
        alike.any(|first| {
            writes.iter().any(|later| {
                later.at_ns > first.at_ns
                    && later.host == first.host
                    && later.write.operation != first.write.operation
                    && epoch(later) == epoch(first)
            })
        })
    }

    fn of_receipt(&self, record: &Record) -> Option<Attempt> {
        let (id, hash, resource, holder, outcome) = match record.event.known()? {
            Event::EffectCommitted { receipt, .. } => (
                &receipt.operation_id,
                receipt.intent_hash,
                &receipt.resource,
                &receipt.holder,
                Outcome::Landed,
            ),
            Event::EffectReplayed { receipt, .. } => (
                &receipt.operation_id,
                receipt.intent_hash,
                &receipt.resource,
                &receipt.holder,
                Outcome::Replayed,
            ),
            Event::EffectRejected { envelope, resource, holder, reason, .. } => (
                &envelope.operation_id,
                envelope.intent_hash,
                resource,
                holder,
                outcome_of(*reason),
            ),
            _ => return None,
        };
        let last_call = self.call_behind(record, holder.worker.as_str(), id.as_str())?;
        let mut base = self.of_call(last_call, record.at_ns)?;
        let call = self.transaction_start(last_call);
        let statements = (call..last_call).filter_map(|index| self.of_call(index, 0));
        let own = statements
            .filter(|one| (&one.sender, &one.destination) == (&base.sender, &base.destination));
        let values: Vec<_> = own.flat_map(|statement| statement.values).collect();
        base.values.extend(values.into_iter().chain(self.client_values(resource.as_str(), &[])));
        Some(Attempt {
            call,
            text: format!("{} for {} ({})", base.route, resource.as_str(), id.as_str()),
            resource: resource.as_str().into(),
            hash: Some(hash.to_string()),
            id: Some(id.as_str().into()),
            // A stored receipt has the epoch of the attempt that made it.
            epoch: match (outcome, base.epoch) {
                (Outcome::Replayed, Some(sent)) => Some(sent),
                _ => Some(holder.epoch.0.into()),
            },
            source: Source::Receipt,
            is_opaque: false,
            is_guarded: true,
            outcome,
            ..base
        })
    }

    /// The request that a destination was handling when it logged a receipt, or the last write of a worker that logs
    /// one itself.
    fn call_behind(&self, record: &Record, worker: &str, id: &str) -> Option<usize> {
        let calls = || {
            self.history.operations.iter().enumerate().filter(|(_, call)| call.kind == Kind::Call)
        };
        let incoming = calls().filter(|(_, call)| {
            call.is_write()
                && call.peer_name() == Some(&record.host)
                && call.delivery.arrived_ns.is_some_and(|at_ns| at_ns <= record.at_ns)
                && call.answered_ns.is_none_or(|at_ns| record.at_ns <= at_ns + AFTER_RESPONSE_NS)
        });
        let incoming = incoming.max_by_key(|(_, call)| {
            let has_id = String::from_utf8_lossy(&call.sent.concat()).contains(id);
            (*call.host.name == *worker, has_id, call.delivery.arrived_ns)
        });
        let own = calls().rfind(|(_, call)| {
            let ends_transaction = call.request.as_ref().is_some_and(|one| one.boundary.is_some());
            call.host.name == record.host
                && call.end_ns() <= record.at_ns
                && (call.is_write() || ends_transaction)
        });
        let is_from_worker = incoming.is_some_and(|(_, call)| {
            *call.host.name == *worker
                || call.host.kind != HostKind::Client && *record.host != *worker
        });
        let found = if is_from_worker { incoming } else { own.or(incoming) };
        found.map(|(index, _)| index)
    }

    /// A pause within a transaction would keep its locks, so that no successor could write.
    fn transaction_start(&self, last: usize) -> usize {
        let operations = &self.history.operations;
        let connection = operations[last].delivery.connection;
        let mut start = last;
        for index in
            (0..last).rev().filter(|index| operations[*index].delivery.connection == connection)
        {
            match operations[index].request.as_ref().and_then(|request| request.boundary) {
                Some(Boundary::Begin) => return index,
                Some(Boundary::Commit | Boundary::Rollback) => break,
                None if operations[index].delivery.is_uncommitted => start = index,
                None => {}
            }
        }
        start
    }
}

fn outcome_of(reason: Rejection) -> Outcome {
    match reason {
        Rejection::StaleEpoch
        | Rejection::UnknownEpoch
        | Rejection::OtherWorker
        | Rejection::Sealed
        | Rejection::VersionConflict => Outcome::Rejected,
        Rejection::IdentityCollision => Outcome::Collided,
        Rejection::AttemptClosed | Rejection::Misconfigured => Outcome::Refused,
    }
}
