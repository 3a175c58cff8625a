//! The keyed requests of one run, with their works and what their receivers made of them.

use std::cell::OnceCell;
use std::collections::{BTreeMap, BTreeSet};

use holdover_wire::Cells;
use memchr::memmem;

use super::request::{self, Basis, Change, Fields, KeyedRequest, Reception, outline, steady};
use crate::comparison::unix_s;
use crate::history::History;
use crate::operation::{HostKind, Kind, Operation};
use crate::state::read_back::Message;
use crate::text::{group, has_digit};
use crate::work::{ID_CHARS_MIN, Relation, WorkId};

/// What a server has made of a request with the id of an earlier one.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Answer {
    /// It has responded with the earlier one's values, or with its response and without a write.
    FirstResult,
    /// The responses are equal, and nothing shows whether it has carried the request out.
    SameResponse,
    /// It has carried the request out.
    OwnResult,
    /// Its status says success, but its body may be a refusal.
    Unclear,
    Refused,
    /// It has not responded, or with an error that may pass.
    Open,
}

/// The ids that fault-free runs give two payloads. If they differ, the later variant counts.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum UsualIds {
    /// No run has both.
    Unknown,
    Separate,
    Shared,
}

pub(crate) struct Links<'a> {
    pub(super) run: &'a History,
    pub(super) requests: Vec<KeyedRequest>,
    /// The acts that have changed data, by the request that they handled.
    writes: OnceCell<BTreeMap<usize, Vec<usize>>>,
}

impl<'a> Links<'a> {
    pub(crate) fn of(run: &'a History) -> Self {
        Self { run, requests: request::of(run), writes: OnceCell::new() }
    }

    pub(super) fn sent_by(&self, kind: HostKind) -> impl Iterator<Item = &KeyedRequest> {
        self.requests.iter().filter(move |request| request.sender.kind == kind)
    }

    /// Each request of such a sender whose id its receiver has accepted before, after that first request.
    pub(super) fn reuses(&self, kind: HostKind) -> Vec<[&KeyedRequest; 2]> {
        let groups = group(self.sent_by(kind), |request| {
            (&request.receiver.role, &request.id.name, &request.id.value)
        });
        let mut pairs = Vec::new();
        for alike in groups.into_values() {
            // A server may keep one set of ids, or one for each route and user.
            let mut firsts = Vec::<&KeyedRequest>::new();
            for request in alike {
                let nearest = firsts.iter().find(|first| first.shares_scope(request)).copied();
                pairs.extend(nearest.or(firsts.first().copied()).map(|first| [first, request]));
                if nearest.is_none() && request.is_accepted() {
                    firsts.push(request);
                }
            }
        }
        pairs.sort_by_key(|[_, second]| second.call);
        pairs
    }

    fn writes(&self, request: &KeyedRequest) -> &[usize] {
        let all = self.writes.get_or_init(|| {
            let run = self.run;
            let changes_data = |act: &usize| {
                run.acts()[*act].row_write.is_some() || {
                    let call = &run.operations[*act];
                    call.kind == Kind::Call
                        && call.access.is_none()
                        && call.is_write()
                        && !call.is_idle
                        && run.outcomes[*act].is_applied
                }
            };
            let mut all = BTreeMap::<_, Vec<_>>::new();
            for act in (0..run.acts().len()).filter(changes_data) {
                if let Some(handled) = run.works().handled[act] {
                    all.entry(handled).or_default().push(act);
                }
            }
            all
        });
        all.get(&request.call).map_or(&[], Vec::as_slice)
    }

    /// Whether the second request's handler has made each kind of write that the first one's did. `None` if that made none
    /// that a run shows, as when it keeps its data in memory.
    pub(super) fn repeats_writes(&self, pair: [&KeyedRequest; 2]) -> Option<bool> {
        let [first, second] = pair.map(|request| -> BTreeSet<_> {
            self.writes(request).iter().map(|act| self.run.acts()[*act].site).collect()
        });
        (!first.is_empty()).then(|| first.is_subset(&second))
    }

    /// Whether the first request's handler has written, and the second one's has not.
    pub(super) fn skips_writes(&self, [first, second]: [&KeyedRequest; 2]) -> bool {
        !self.writes(first).is_empty() && self.writes(second).is_empty()
    }

    /// Whether one of its handler's writes has its id.
    pub(super) fn stores_id(&self, request: &KeyedRequest) -> bool {
        let id = &request.id.value;
        let has_id = |cells: &Cells| cells.written.iter().flatten().any(|cell| cell.value == *id);
        self.writes(request).iter().any(|act| {
            let Some(call) = self.run.operations.get(*act) else {
                let write =
                    self.run.acts()[*act].row_write.map(|write| &self.run.row_writes[write]);
                return write.and_then(|write| write.cells.as_ref()).is_some_and(has_id);
            };
            // A driver may send a number or a UUID in binary.
            id.len() >= ID_CHARS_MIN && memmem::find(&call.sent.concat(), id.as_bytes()).is_some()
                || self.run.cells()[*act].as_ref().is_some_and(has_id)
        })
    }

    /// Whether the name of a request's id, or else its receiver, shows that it is the id of an operation.
    pub(super) fn is_keyed(&self, request: &KeyedRequest) -> bool {
        match request.id.basis {
            Basis::Key => true,
            Basis::Operation => {
                !request.id.is_header && self.stores_id(request) && !self.has_issued_id(request)
            }
            Basis::Other => false,
        }
    }

    /// Whether its receiver has made the id up for an earlier request, so that it only refers to an object.
    pub(super) fn has_issued_id(&self, request: &KeyedRequest) -> bool {
        let has_id = |message: Option<Message>| {
            message.and_then(request::fields).is_some_and(|fields| {
                fields.iter().any(|(name, value)| {
                    *value == request.id.value
                        && (name == "id" || same_name(name, &request.id.name))
                })
            })
        };
        self.run.operations[..request.call].iter().any(|call| {
            call.peer.as_ref().is_some_and(|peer| peer.role == request.receiver.role)
                && has_id(Message::of_response(&call.returned))
                && !has_id(Message::of_request(&call.sent.concat()))
        })
    }

    pub(super) fn answer(&self, pair: [&KeyedRequest; 2]) -> Answer {
        let [first, second] = pair;
        match second.reception {
            Reception::Accepted => {}
            Reception::Refused => return Answer::Refused,
            Reception::Open => return Answer::Open,
        }
        let changes = first.changes(second);
        let echoes = |side| {
            second.response.as_ref().is_some_and(|response| {
                let only = |change| {
                    has_value(response, change, side) && !has_value(response, change, 1 - side)
                };
                changes.iter().any(only)
            })
        };
        let responses = first.response.as_ref().zip(second.response.as_ref());
        let is_equal = responses.is_some_and(|(one, other)| one == other);
        let repeats_writes = self.repeats_writes(pair);
        if echoes(0) || is_equal && self.skips_writes(pair) {
            Answer::FirstResult
        } else if is_equal && (has_number(second) || repeats_writes != Some(true)) {
            Answer::SameResponse
        } else if echoes(1) || repeats_writes == Some(true) || has_new_result(pair) {
            Answer::OwnResult
        } else {
            Answer::Unclear
        }
    }

    /// Whether two requests belong to one work. A guess about an owner counts only if the run has no other work.
    pub(super) fn relation(&self, pair: [&KeyedRequest; 2]) -> Relation {
        let works = self.run.works();
        let [first, second] = pair.map(|request| &works.owners[request.call]);
        if first.candidates().is_empty() || second.candidates().is_empty() {
            return Relation::Uncertain;
        }
        // That one work depends on the other does not make them one.
        works.relation_between(first, second).max(works.relation_between(second, first))
    }

    /// The indices of a client's attempts at the request behind a work.
    pub(super) fn attempts(&self, work: WorkId) -> &[usize] {
        let all = &self.run.works().all;
        &all[all[work].parent.unwrap_or(work)].calls
    }

    /// The client's request that has caused a server's, if that is known.
    pub(super) fn cause(&self, request: &KeyedRequest) -> Option<(usize, &Operation)> {
        let work = *self.run.works().owners[request.call].known()?.first()?;
        let call = *self.attempts(work).last()?;
        Some((call, &self.run.operations[call]))
    }

    /// The ids of the requests in this fault-free run that are like two of another.
    pub(super) fn usual_ids(&self, pair: [&KeyedRequest; 2]) -> UsualIds {
        let [firsts, seconds] = pair.map(|model| -> Vec<_> {
            let likeness = model.likeness(steady);
            let is_alike = |request: &&KeyedRequest| {
                request.site == model.site
                    && request.id.name == model.id.name
                    && request.reception != Reception::Open
                    && request.likeness(steady) == likeness
            };
            self.requests.iter().filter(is_alike).collect()
        });
        let ids = firsts.iter().flat_map(|first| {
            let others = seconds.iter().filter(|second| second.call != first.call);
            others.map(|second| {
                if first.id.value == second.id.value {
                    UsualIds::Shared
                } else {
                    UsualIds::Separate
                }
            })
        });
        ids.max().unwrap_or(UsualIds::Unknown)
    }

    /// The accepted requests with the site and the kind of id of `model`, without the repetitions of an id.
    pub(super) fn distinct(&self, model: &KeyedRequest) -> Vec<&KeyedRequest> {
        let mut ids = BTreeSet::new();
        self.accepted_like(model).filter(|request| ids.insert(&request.id.value)).collect()
    }

    pub(super) fn accepted_like(
        &self,
        model: &KeyedRequest,
    ) -> impl Iterator<Item = &KeyedRequest> {
        self.requests.iter().filter(|request| {
            request.site == model.site && request.id.name == model.id.name && request.is_accepted()
        })
    }
}

fn same_name(path: &str, other: &str) -> bool {
    path.rsplit('.').next() == other.rsplit('.').next()
}

/// Whether a field of a response is one side of a change. A short value or a flag could be any field's, so it needs the
/// same name.
fn is_echo((name, value): (&String, &String), change: &Change<'_>, side: usize) -> bool {
    let is_distinctive =
        value.len() > ID_CHARS_MIN && !matches!(&**value, "true" | "false" | "null");
    !value.is_empty()
        && value == change.values[side]
        && (is_distinctive || same_name(name, change.name))
}

fn has_value(response: &Fields, change: &Change<'_>, side: usize) -> bool {
    response.iter().any(|field| is_echo(field, change, side))
}

/// Whether its response may identify a result, unlike a constant `{"ok": true}`.
pub(super) fn has_number(request: &KeyedRequest) -> bool {
    request
        .response
        .iter()
        .flatten()
        .any(|(_, value)| has_digit(value) && *value != request.id.value)
}

/// Whether two responses say the same about different results, as `{"charge": 7}` and `{"charge": 8}` do.
pub(super) fn has_new_result([first, second]: [&KeyedRequest; 2]) -> bool {
    let Some((one, other)) = first.response.as_ref().zip(second.response.as_ref()) else {
        return false;
    };
    let changes = first.changes(second);
    let is_sent = |field: (&String, &String)| {
        *field.1 == second.id.value || changes.iter().any(|change| is_echo(field, change, 1))
    };
    let pairs = one.values().zip(other);
    let mut results = pairs.filter(|(old, field)| *old != field.1 && !is_sent(*field));
    one.keys().eq(other.keys())
        && results.clone().all(|(old, (_, new))| outline(old) == outline(new))
        && results.any(|(_, (_, new))| unix_s(new).is_none())
}
