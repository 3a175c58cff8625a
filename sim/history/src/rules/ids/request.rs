//! The writes with an id that a system's own servers receive.
//!
//! The id is a header or a field of HTTP/1 or HTTP/2, or a field of the JSON in another protocol's message. The requests
//! to stores have none, because their rows and keys are compared instead.

use std::collections::BTreeMap;

use holdover_standin::{Id, request_fields, words};
use holdover_wire::http1::Head;
pub(super) use holdover_wire::id_name::Basis;
use holdover_wire::id_name::{basis, is_client_token};
use holdover_wire::{ResponseClass, decode_requests, field_name};
use memchr::memmem;
use serde_json::Value;

use crate::comparison::{is_generated, replace_words, unix_s};
use crate::history::History;
use crate::operation::{Host, HostKind, Kind, Operation, SiteName};
use crate::state::read_back::Message;
use crate::text::{group, has_digit, request_line};

/// Values by their dotted paths.
pub(super) type Fields = BTreeMap<String, String>;

/// The words of the headers that say on whose behalf a request is sent, apart from credentials.
const ACCOUNT_WORDS: &str = "account tenant behalf cookie organization workspace";

/// What the receiver has answered, whatever its sender saw.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Reception {
    Accepted,
    Refused,
    /// It has not answered, or its error may pass.
    Open,
}

/// A write with one of its ids.
#[derive(Clone, Debug)]
pub struct KeyedRequest {
    /// Its index among the operations.
    pub(super) call: usize,
    pub(super) site: SiteName,
    pub sender: Host,
    pub receiver: Host,
    /// The request without its values.
    pub label: String,
    /// Its method and path, or else its label.
    pub target: String,
    pub id: Id,
    /// Its query and body, without the id.
    pub payload: BTreeMap<String, String>,
    /// The headers that name its user. They are compared, but never shown.
    pub(super) account: Fields,
    pub(super) reception: Reception,
    /// The body with which it was accepted, if that can be read.
    pub(super) response: Option<Fields>,
}

/// A field in which two requests differ. Its value is empty in one that lacks it.
pub(super) struct Change<'a> {
    pub(super) name: &'a str,
    pub(super) values: [&'a str; 2],
}

impl Change<'_> {
    /// Whether the values differ in more than random ids, which each attempt may draw anew.
    pub(super) fn is_steady(&self) -> bool {
        steady(self.values[0]) != steady(self.values[1])
    }
}

/// A value without its times and random ids.
pub(super) fn steady(value: &str) -> String {
    replace_words(value, is_generated)
}

/// A value without any word that has a digit.
pub(super) fn outline(value: &str) -> String {
    replace_words(value, has_digit)
}

impl KeyedRequest {
    /// The index of the first operation at its site in another run.
    pub fn counterpart_in(&self, run: &History) -> Option<usize> {
        run.operations.iter().position(|call| call.site_name() == self.site)
    }

    pub(super) fn is_accepted(&self) -> bool {
        self.reception == Reception::Accepted
    }

    /// Whether no server could keep their ids apart by a path or a user.
    pub(super) fn shares_scope(&self, other: &Self) -> bool {
        self.target == other.target && self.account == other.account
    }

    /// The target and the payload, without times and the name of the sender.
    fn values(&self) -> impl Iterator<Item = (&str, &str)> {
        let fields = self.payload.iter().map(|(name, value)| (&**name, &**value));
        fields.chain([("", &*self.target)]).map(|(name, value)| {
            let is_of_attempt = unix_s(value).is_some() && !is_amount(value)
                || !name.is_empty() && words::contains_whole(value, &self.sender.name);
            (name, if is_of_attempt { "*" } else { value })
        })
    }

    /// Its values after a `mask`, by which it is found in another run.
    pub(super) fn likeness(&self, mask: fn(&str) -> String) -> Vec<(&str, String)> {
        self.values().map(|(name, value)| (name, mask(value))).collect()
    }

    pub(super) fn changes<'a>(&'a self, later: &'a Self) -> Vec<Change<'a>> {
        let mut both = BTreeMap::<_, [&str; 2]>::new();
        for (side, request) in [self, later].into_iter().enumerate() {
            for (name, value) in request.values() {
                both.entry(name).or_default()[side] = value;
            }
        }
        both.retain(|_, [old, new]| old != new);
        both.into_iter().map(|(name, values)| Change { name, values }).collect()
    }
}

/// Whether a whole number is too small for a Unix time of this century.
fn is_amount(value: &str) -> bool {
    value.parse::<u64>().is_ok_and(|number| number < 1_000_000_000)
}

/// The keyed requests of a run, in the order in which they arrived.
pub(super) fn of(run: &History) -> Vec<KeyedRequest> {
    let calls = run.operations.iter().enumerate().filter(|(_, call)| {
        call.kind == Kind::Call
            && call.request.is_some()
            && call.goes_to(HostKind::Server)
            && call.delivery.store.is_none()
    });
    let mut all = Vec::new();
    for calls in group(calls, |(_, call)| call.delivery.connection).into_values() {
        let messages = messages(&calls.iter().map(|(_, call)| *call).collect::<Vec<_>>());
        for ((index, call), message) in calls.into_iter().zip(messages) {
            if call.writes && call.webhook.is_none() && call.delivery.arrived_ns.is_some() {
                all.extend(
                    message.into_iter().flat_map(|message| with_each_id(run, index, message)),
                );
            }
        }
    }
    all.sort_by_key(|request| (run.operations[request.call].delivery.arrived_ns, request.call));
    all
}

/// The messages of the first calls of one connection. A head of HTTP/2 depends on the earlier ones.
fn messages(calls: &[&Operation]) -> Vec<Option<Message>> {
    let sent: Vec<_> = calls.iter().map(|call| call.sent.concat()).collect();
    let sent: Vec<_> = sent.iter().map(Vec::as_slice).collect();
    if request_line(&calls[0].sent).is_some() {
        return sent.into_iter().map(Message::of_request).collect();
    }
    let mut streams = decode_requests(&sent).into_iter();
    let message = |bytes| match streams.next().flatten() {
        Some((head, body)) => Some(Message { head, body }),
        None => embedded_json(bytes),
    };
    sent.iter().copied().map(message).collect()
}

/// Whether a call to a server has an idempotency key. A client token is one if its sender has generated it.
pub(crate) fn has_key(run: &History, call: &Operation) -> bool {
    if call.delivery.store.is_some() {
        return false;
    }
    let earlier = || run.operations.iter().take_while(|other| !std::ptr::eq(*other, call));
    let mut calls = Vec::new();
    if request_line(&call.sent).is_none() {
        calls.extend(earlier().filter(|other| {
            other.kind == Kind::Call && other.delivery.connection == call.delivery.connection
        }));
    }
    calls.push(call);
    let Some(message) = messages(&calls).pop().flatten() else { return false };
    let headers = message.head.headers.clone();
    let is_issued = |id: &Id| {
        let has_value = |packets: &[bytes::Bytes]| {
            memmem::find(&packets.concat(), id.value.as_bytes()).is_some()
        };
        let first = earlier().find(|other| has_value(&other.sent) || has_value(&other.returned));
        first.is_some_and(|first| !has_value(&first.sent))
    };
    let is_key = |id: &Id| {
        id.basis == Basis::Key
            || is_client_token(&id.name) && is_generated(&id.value) && !is_issued(id)
    };
    Id::all_of(&headers, &fields(message).unwrap_or_default()).iter().any(is_key)
}

/// The first object in the bytes of a message, such as the body that a broker is to publish.
fn embedded_json(bytes: &[u8]) -> Option<Message> {
    let start = memmem::find(bytes, b"{\"")?;
    let object: Value =
        serde_json::Deserializer::from_slice(&bytes[start..]).into_iter().next()?.ok()?;
    Some(Message { head: Head::default(), body: object.to_string().into() })
}

pub(super) fn fields(Message { head, body }: Message) -> Option<Fields> {
    let Head { method, target, headers, .. } = head;
    request_fields(&holdover_standin::Request { method, target, headers, body })
}

fn with_each_id(run: &History, index: usize, message: Message) -> Vec<KeyedRequest> {
    let call = &run.operations[index];
    let head = message.head.clone();
    let (Some(receiver), Some(fields)) = (&call.peer, fields(message)) else { return Vec::new() };
    let ids = Id::all_of(&head.headers, &fields);
    if ids.is_empty() {
        return Vec::new();
    }
    let target = match head.target.split('?').next() {
        Some(path) if !path.is_empty() => format!("{} {path}", head.method),
        _ => call.label().into(),
    };
    let account: Fields =
        head.headers.into_iter().filter(|(name, _)| names_account(name)).collect();
    let reception = reception(run, index);
    let response = accepted_body(call).filter(|_| reception == Reception::Accepted);
    let keyed = |id: Id| {
        let mut payload = fields.clone();
        // A body may repeat the header's key.
        payload.retain(|name, value| {
            *value != id.value
                || *name != id.name && basis(name).is_none_or(|own| own == Basis::Other)
        });
        KeyedRequest {
            call: index,
            site: call.site_name(),
            sender: call.host.clone(),
            receiver: receiver.clone(),
            label: call.label().into(),
            target: target.clone(),
            id,
            payload,
            account: account.clone(),
            reception,
            response: response.clone(),
        }
    };
    ids.into_iter().map(keyed).collect()
}

fn names_account(header: &str) -> bool {
    let is_credential =
        field_name::suggests_credential(header) && !words::has_any(header, "signature");
    let is_user = words::has_any(header, "user") && header != "user-agent";
    basis(header).is_none_or(|basis| basis == Basis::Other)
        && (is_credential || is_user || words::has_any(header, ACCOUNT_WORDS))
}

fn reception(run: &History, call: usize) -> Reception {
    let is_refusal = |status: u16| (400..500).contains(&status) && !matches!(status, 408 | 429);
    match &run.operations[call].delivery.served {
        _ if run.outcomes[call].is_applied => Reception::Accepted,
        Some(ResponseClass::Error(code)) if code.parse().is_ok_and(is_refusal) => {
            Reception::Refused
        }
        _ => Reception::Open,
    }
}

/// `None` if a fault has replaced the response with an error.
fn accepted_body(call: &Operation) -> Option<Fields> {
    fields(
        Message::of_response(&call.returned)
            .filter(|response| (200..400).contains(&response.head.status))?,
    )
}
