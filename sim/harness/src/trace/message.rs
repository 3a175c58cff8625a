//! Reconstruction of messages and their delivery from packets.
//!
//! Handshakes, acknowledgements and window updates are omitted. A payload that spans several
//! packets is one message.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use serde::{Deserialize, Serialize};

use super::Place;
use super::effect::Effect;
use super::excerpt::shortened;
use super::fault_span::Injection;
use super::identity::Finder;
use super::journal::Note;
use crate::evidence::Secrets;
use crate::fault::{Fault, ProxyFaultKind};
use crate::run::Run;
use crate::wire::{Call, Labels, PacketId};
use crate::world::{What, nanoseconds};

/// A message between two hosts.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Message {
    /// The sender.
    pub from: String,
    /// The recipient.
    pub to: String,
    /// The [kind given by the sender](holdover_engine::message), the decoded request, or else the
    /// start of the payload.
    pub label: String,
    /// The time of sending.
    pub sent: Place,
    /// The times of arrival: none if it was lost, two if it was duplicated.
    pub arrives: Vec<Place>,
    /// The delivery status. Omitted from JSON if it is [`Fate::Arrived`].
    #[serde(default, skip_serializing_if = "Fate::is_usual")]
    pub fate: Fate,
    /// The fault that affected delivery.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cause: Option<String>,
    /// The payload size.
    pub bytes: usize,
    /// The readable start of the payload; empty if the label already shows it, or if it may have a login or rows.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub data: String,
    /// The operation ids found in the payload.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub operations: Vec<String>,
}

/// The delivery status of a message.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Fate {
    /// Delivered with normal latency.
    #[default]
    Arrived,
    /// Delivered late.
    Late,
    /// Held back by a partition or a frozen host. It may not have been delivered yet.
    Held,
    /// Delivered twice.
    Doubled,
    /// Never delivered.
    Lost,
    /// Still in flight when the run ended.
    UnderWay,
}

impl Fate {
    #[expect(clippy::trivially_copy_pass_by_ref, reason = "serde passes a reference")]
    fn is_usual(&self) -> bool {
        *self == Self::Arrived
    }
}

/// The most payload characters kept.
const DATA: usize = 120;

/// The most characters in a label.
const LABEL: usize = 48;

/// The payload size of a full packet, after which the next packet may continue the message.
const FULL: usize = 1_460;

/// A message whose positions in the trace are not yet assigned.
pub(super) struct Draft {
    /// The index of its note.
    pub(super) note: usize,
    pub(super) sent_ns: u64,
    pub(super) arrives_ns: Vec<u64>,
    from: String,
    to: String,
    label: Option<String>,
    /// The number of its first packet, if it was sent.
    nth: Option<u64>,
    /// The name of its request, and whether it is the response.
    decoded: Option<(String, bool)>,
    data: Bytes,
    /// The total size over all its packets.
    bytes: usize,
    is_datagram: bool,
    /// The fault that dropped or redelivered it.
    cause: Option<Fault>,
    /// Whether it is the response to a retry that holdover has sent.
    answers_retry: bool,
}

impl Draft {
    /// Its first packet, unless the sender has given it a label.
    pub(super) fn packet(&self) -> Option<PacketId> {
        let nth = self.nth.filter(|_| self.label.is_none())?;
        Some((self.from.as_str().into(), self.to.as_str().into(), nth))
    }
}

/// Matches the payloads sent with the packets delivered.
pub(super) fn drafts(
    notes: &[(u64, Note)],
    run: &Run,
    labels: &Labels,
    secrets: &Secrets,
) -> Vec<Draft> {
    let mut arrivals: BTreeMap<(&str, &str, *const u8, usize), Vec<u64>> = BTreeMap::new();
    for moment in &run.trace {
        if let (What::Packet { to, payload, .. }, Some(from)) = (&moment.what, &moment.host) {
            // Match by buffer address, because different messages can have equal contents.
            let which = (&**from, &**to, payload.as_ptr(), payload.len());
            arrivals.entry(which).or_default().push(nanoseconds(moment.at));
        }
    }
    let mut drafts: Vec<Draft> = Vec::new();
    let mut counts = BTreeMap::new();
    for (note, (sent_ns, what)) in notes.iter().enumerate() {
        let Note::Leaves { from, to, data, is_datagram } = what else { continue };
        let nth = counts.entry((from, to)).or_insert(0);
        *nth += 1;
        let which = (from.as_str(), to.as_str(), data.as_ptr(), data.len());
        let arrives_ns = arrivals.get(&which).cloned().unwrap_or_default();
        if let Some(last) = drafts.last_mut()
            && !is_datagram
            && last.bytes % FULL == 0
            && (last.sent_ns, &last.from, &last.to) == (*sent_ns, from, to)
        {
            last.bytes += data.len();
            last.arrives_ns = arrives_ns;
            continue;
        }
        drafts.push(Draft {
            note,
            sent_ns: *sent_ns,
            arrives_ns,
            from: from.clone(),
            to: to.clone(),
            label: None,
            nth: Some(*nth),
            decoded: labels
                .get(from, to, *nth)
                .map(|label| (labels.name(&label.request).to_owned(), label.is_response)),
            data: data.clone(),
            bytes: data.len(),
            is_datagram: *is_datagram,
            cause: None,
            answers_retry: false,
        });
    }
    name(&mut drafts, notes);
    drafts.sort_by_key(|draft| draft.note);
    secrets.mask_displayed_streams(
        drafts.iter_mut().map(|draft| ((&draft.from, &draft.to), &mut draft.data)),
    );
    drafts
}

/// Marks the responses to holdover's retries. It receives them as they leave, so no packet reaches the client.
pub(super) fn receive_retries(drafts: &mut [Draft], calls: &[Call]) {
    for call in calls.iter().filter(|call| call.is_retry()) {
        let Some(response) = &call.response else { continue };
        for draft in &mut *drafts {
            if (&*draft.from, &*draft.to) == (&*call.server, &*call.client)
                && draft.nth.is_some_and(|nth| response.packets.contains(&nth))
            {
                draft.answers_retry = true;
                draft.arrives_ns = vec![draft.sent_ns];
            }
        }
    }
}

/// Labels messages with the kinds given by their senders. A message that was announced but never
/// left counts as lost if a fault targeted it.
fn name(drafts: &mut Vec<Draft>, notes: &[(u64, Note)]) {
    let mut unsent = Vec::new();
    let mut faults: Vec<&Fault> = Vec::new();
    for (note, (at_ns, what)) in notes.iter().enumerate() {
        match what {
            Note::Injected(fault) => faults.push(fault),
            Note::Sends { from, to, kind } => {
                let leaves = drafts.iter_mut().find(|draft| {
                    let is_next = draft.sent_ns == *at_ns && draft.note > note;
                    is_next && draft.label.is_none() && (&draft.from, &draft.to) == (from, to)
                });
                if let Some(draft) = leaves {
                    draft.label = Some(kind.clone());
                    continue;
                }
                // Writes at the same instant can share a packet.
                let together = drafts.iter_mut().rfind(|draft| {
                    draft.sent_ns == *at_ns
                        && draft.note > note
                        && (&draft.from, &draft.to) == (from, to)
                });
                match together.and_then(|draft| draft.label.as_mut()) {
                    Some(label) => *label = format!("{label}, {kind}"),
                    None => unsent.push((note, *at_ns, from, to, kind)),
                }
            }
            _ => {}
        }
    }
    let mut lost = Vec::new();
    for (note, sent_ns, from, to, kind) in unsent {
        let cause = faults.iter().find(|fault| {
            matches!(fault, Fault::LoseMessage { from: a, to: b, kind: of, .. }
                if (a, b, of) == (from, to, kind))
        });
        if let Some(cause) = cause {
            lost.push(Draft {
                note,
                sent_ns,
                arrives_ns: Vec::new(),
                from: from.clone(),
                to: to.clone(),
                label: Some(kind.clone()),
                nth: None,
                decoded: None,
                data: Bytes::new(),
                bytes: 0,
                is_datagram: true,
                cause: Some((*cause).clone()),
                answers_retry: false,
            });
            continue;
        }
        // Otherwise it waited for its connection and is the next to leave.
        let next = drafts
            .iter_mut()
            .find(|draft| draft.note > note && (&draft.from, &draft.to) == (from, to));
        if let Some(next) = next.filter(|next| next.label.is_none()) {
            next.label = Some(kind.clone());
        }
    }
    // A redelivered message is not announced a second time.
    for fault in faults {
        let Fault::Redeliver { from, to, kind, .. } = fault else { continue };
        let is_named = |draft: &Draft| {
            (&draft.from, &draft.to) == (from, to) && draft.label.as_ref() == Some(kind)
        };
        let Some(first) = drafts.iter().position(is_named) else { continue };
        let (note, data) = (drafts[first].note, drafts[first].data.clone());
        let again = drafts.iter_mut().find(|draft| {
            draft.note > note && draft.label.is_none() && draft.data == data && draft.to == *to
        });
        match again {
            Some(again) => {
                again.label = Some(kind.clone());
                again.cause = Some(fault.clone());
            }
            // Both copies waited for the connection and left together.
            None => drafts[first].cause = Some(fault.clone()),
        }
    }
    drafts.append(&mut lost);
}

/// The context needed to determine a message's delivery status.
pub(super) struct Circumstances<'a> {
    pub(super) injections: &'a [Injection],
    pub(super) latency_ns_max: u64,
    pub(super) ends_ns: u64,
    pub(super) finder: Finder,
    /// The packets whose payloads are not shown.
    pub(super) withheld: BTreeSet<PacketId>,
}

impl Circumstances<'_> {
    /// Completes a draft with its positions and delivery status.
    pub(super) fn message(&self, draft: Draft, sent: Place, arrives: &[Place]) -> Message {
        let (fate, cause) = self.fate(&draft);
        let has_arrived = !matches!(fate, Fate::Lost | Fate::UnderWay);
        let in_time = arrives.iter().filter(|place| has_arrived && place.at <= self.ends_ns);
        let in_time: Vec<_> = in_time.copied().collect();
        let first = in_time.len().saturating_sub(if fate == Fate::Doubled { 2 } else { 1 });
        // The sender's label is more useful than text fragments of a binary payload.
        let is_named = draft.label.is_some() && !is_text(&draft.data);
        let is_withheld = draft.packet().is_some_and(|packet| self.withheld.contains(&packet));
        let data = if is_named || is_withheld { String::new() } else { readable(&draft.data) };
        let label = draft.label.unwrap_or_else(|| match &draft.decoded {
            Some((name, false)) => name.clone(),
            Some((name, true)) if !data.starts_with("HTTP/1.") => format!("response to {name}"),
            _ => label(&data),
        });
        let data = if data == label { String::new() } else { shortened(&data, DATA) };
        Message {
            operations: self.finder.find(&draft.data),
            from: draft.from,
            to: draft.to,
            label,
            sent,
            arrives: in_time[first..].to_vec(),
            fate,
            cause,
            bytes: draft.bytes,
            data,
        }
    }

    fn fate(&self, draft: &Draft) -> (Fate, Option<String>) {
        let Draft { sent_ns, from, to, .. } = draft;
        let text = |injection: &Injection| injection.span.text.clone();
        if draft.answers_retry {
            return (Fate::Arrived, None);
        }
        if let Some(cause) = &draft.cause {
            let is_lost = matches!(cause, Fault::LoseMessage { .. });
            return (if is_lost { Fate::Lost } else { Fate::Doubled }, Some(cause.to_string()));
        }
        let held_by = self.injections.iter().find(|injection| {
            let is_frozen =
                injection.span.effect == Effect::Frozen && injection.span.hosts == [from.as_str()];
            injection.covers(*sent_ns) && (injection.stops(from, to) || is_frozen)
        });
        let Some(last_ns) = draft.arrives_ns.last().copied() else {
            return match held_by {
                Some(injection) if !draft.is_datagram => (Fate::Held, Some(text(injection))),
                Some(injection) => (Fate::Lost, Some(text(injection))),
                None => (Fate::Lost, self.injected_fault(draft, is_loss)),
            };
        };
        let recipient_down = self.injections.iter().find(|injection| {
            let span = &injection.span;
            let since_ns = if draft.is_datagram { last_ns } else { *sent_ns };
            span.effect == Effect::Down
                && span.hosts == [to.as_str()]
                && span.begins.at <= last_ns
                && span.ends.is_none_or(|up| up.at > since_ns)
        });
        if let Some(injection) = recipient_down {
            return (Fate::Lost, Some(text(injection)));
        }
        if draft.is_datagram && draft.arrives_ns.len() > 1 {
            return (
                Fate::Doubled,
                self.injected_fault(draft, |fault| {
                    matches!(fault, Fault::DuplicateDatagrams { .. })
                }),
            );
        }
        if draft.arrives_ns.len() > 1
            && let Some(cause) = self.injected_fault(draft, is_duplicate_request)
        {
            return (Fate::Doubled, Some(cause));
        }
        if let Some(injection) = held_by {
            return (Fate::Held, Some(text(injection)));
        }
        if last_ns - sent_ns > self.latency_ns_max {
            let cause = self.injected_fault(draft, is_delay);
            return (if last_ns > self.ends_ns { Fate::UnderWay } else { Fate::Late }, cause);
        }
        (if last_ns > self.ends_ns { Fate::UnderWay } else { Fate::Arrived }, None)
    }

    /// The last matching fault on the message's route when it was sent.
    fn injected_fault(&self, draft: &Draft, is_match: impl Fn(&Fault) -> bool) -> Option<String> {
        let is_on_route = |injection: &&Injection| {
            let hosts = &injection.span.hosts;
            injection.span.begins.at <= draft.sent_ns
                && hosts.contains(&draft.from)
                && hosts.contains(&draft.to)
                && injection.fault.as_ref().is_some_and(&is_match)
        };
        self.injections.iter().rev().find(is_on_route).map(|injection| injection.span.text.clone())
    }
}

fn is_loss(fault: &Fault) -> bool {
    matches!(
        fault,
        Fault::LoseRequest { .. } | Fault::LoseResponse { .. } | Fault::LoseDatagrams { .. }
    ) || fault.as_proxy().is_some()
}

fn is_duplicate_request(fault: &Fault) -> bool {
    fault.as_proxy().is_some_and(|proxy| proxy.kind == ProxyFaultKind::DuplicateRequest)
}

fn is_delay(fault: &Fault) -> bool {
    matches!(
        fault,
        Fault::Late { .. }
            | Fault::Delay { .. }
            | Fault::SlowLink { .. }
            | Fault::ReorderDatagrams { .. }
    ) || fault.request_hold_us().is_some()
}

fn is_text(data: &[u8]) -> bool {
    let is_odd = |c: char| c.is_control() && !c.is_whitespace();
    std::str::from_utf8(data).is_ok_and(|text| !text.contains(is_odd))
}

/// The payload if it is text, or else its longer text fragments.
fn readable(data: &[u8]) -> String {
    if is_text(data) {
        return String::from_utf8_lossy(data).trim().to_owned();
    }
    let is_letter = |byte: &u8| byte.is_ascii_graphic() || *byte == b' ';
    let pieces = data.split(|byte| !is_letter(byte)).filter(|piece| piece.len() >= 4);
    let pieces: Vec<_> = pieces.take(DATA / 4).map(String::from_utf8_lossy).collect();
    pieces.join(" \u{b7} ")
}

/// The label of an unnamed message. For HTTP, the request line or the status.
fn label(data: &str) -> String {
    let first = data.lines().next().unwrap_or_default();
    let answer = first.strip_prefix("HTTP/1.1 ").or_else(|| first.strip_prefix("HTTP/1.0 "));
    let first = answer.unwrap_or(first);
    shortened(first.strip_suffix(" HTTP/1.1").unwrap_or(first), LABEL)
}

#[cfg(test)]
mod tests {

    use holdover_engine::net::UdpSocket;

    use super::{label, readable, *};
    use crate::trace::Trace;

    #[test]
    fn a_label_is_the_http_start_line_or_a_readable_prefix() {
        assert_eq!(label("POST /orders HTTP/1.1\r\nhost: shop"), "POST /orders");
        assert_eq!(label("HTTP/1.1 409 Conflict\r\n\r\ntaken"), "409 Conflict");
        assert_eq!(
            label(&readable(b"\x00\x07worker-A\x01\x02ab\x00seat 7")),
            "worker-A \u{b7} seat 7"
        );
        assert_eq!(readable("für Anna\n".as_bytes()), "für Anna");
    }

    #[test]
    fn a_datagram_is_one_message() -> Result<(), crate::plan::PlanError> {
        let shop = crate::system("shop", |world| {
            world.host("shop", || async {
                let socket = UdpSocket::bind("0.0.0.0:80").await.unwrap();
                while socket.recv_from(&mut [0; 8]).await.is_ok() {}
            });
            world.client("anna", || async {
                UdpSocket::bind("0.0.0.0:80").await?.send_to(b"order", "shop:80").await.map(drop)
            });
        });
        let plan = crate::search::quiet(().into());
        let message = &Trace::of(&shop.into(), &plan)?.messages[0];
        assert_eq!((message.from.as_str(), message.to.as_str()), ("anna", "shop"));
        assert_eq!((message.label.as_str(), message.fate), ("order", Fate::Arrived));
        assert!(message.arrives[0].at > message.sent.at);
        Ok(())
    }
}
