//! An event, and the attempts to deliver it.

use std::collections::BTreeSet;
use std::sync::Arc;

use bytes::Bytes;
use holdover_standin::{Miss, WebhookStyle};
use holdover_wire::ResponseClass;
use holdover_wire::http1::Head;

use crate::operation::{HostKind, Operation, Reply};
use crate::text::{body_of, response_status};

/// An event of a stand-in.
#[derive(Clone, Debug)]
pub struct SentEvent {
    /// The stand-in.
    pub host: Arc<str>,
    /// Such as `payment.succeeded`.
    pub kind: String,
    /// The bytes of each attempt that had a connection.
    pub attempts: Vec<Bytes>,
    /// The way in which its last failed attempt ended.
    pub miss: Option<Miss>,
    /// What has become of it.
    pub state: EventState,
}

/// The progress of an event's delivery.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum EventState {
    /// No attempt has ended, or the last one got no response and a retry is due.
    Due,
    /// The endpoint has answered the last attempt with an error.
    Refused,
    /// The provider has given up, and the faults may be to blame.
    Lost,
    /// The endpoint has accepted it.
    Acknowledged,
}

pub(super) fn is_served(call: &Operation) -> bool {
    call.delivery.served.as_ref().is_some_and(|class| !matches!(class, ResponseClass::Error(_)))
}

pub(super) fn is_acknowledged(call: &Operation) -> bool {
    call.delivery.reply.as_ref().is_some_and(|one| !matches!(one.class, ResponseClass::Error(_)))
}

/// Whether a client sends it in the place of a provider that retries.
pub(super) fn is_of_test(call: &Operation) -> bool {
    call.host.kind == HostKind::Client && call.webhook.is_some_and(WebhookStyle::repeats)
}

/// What the attempts at one event have in common. Each has a signature of its own.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct EventKey {
    /// The id in a header. Two events may differ in nothing else.
    id: Option<String>,
    body: Vec<u8>,
}

impl EventKey {
    pub(super) fn of(webhook: &Operation) -> Self {
        Self { id: event_id(webhook), body: body_of(&webhook.sent) }
    }
}

pub(crate) fn event_id(webhook: &Operation) -> Option<String> {
    let names = webhook.webhook?.id_headers();
    let head = Head::of_request(webhook.sent.first()?)?;
    names.iter().find_map(|name| head.header(name)).map(Into::into)
}

pub(super) fn is_same_event(one: &Operation, other: &Operation) -> bool {
    one.host.name == other.host.name
        && one.site == other.site
        && EventKey::of(one) == EventKey::of(other)
}

/// Gives the copies of a test's webhooks the outcomes that a provider would see, and returns the indices of those that
/// count as the test's own attempts. One that the test never sent stays uncertain, because a reference cannot have it
/// without the requests before it.
pub(crate) fn settle_copies(operations: &mut [Operation]) -> BTreeSet<usize> {
    let mut substitutes = BTreeSet::new();
    for index in 0..operations.len() {
        let copy = &operations[index];
        if !is_of_test(copy) || copy.delivery.packet.is_some() || !is_served(copy) {
            continue;
        }
        let originals: Vec<_> = operations
            .iter()
            .filter(|call| call.delivery.packet.is_some() && is_same_event(call, copy))
            .collect();
        if originals.iter().any(|call| is_acknowledged(call)) {
            continue;
        }
        let served = copy.delivery.served.clone().filter(|_| !originals.is_empty());
        let kind = response_status(&copy.returned).unwrap_or_default().to_string();
        operations[index].delivery.reply =
            served.map(|class| Reply { at_ns: copy.end_ns(), class, kind });
        substitutes.insert(index);
    }
    substitutes
}
