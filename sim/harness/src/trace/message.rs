//! What hosts sent each other, and what became of it.
//!
//! A picture is about messages, and a network about packets. So only what carries data is here: no handshakes,
//! acknowledgements or windows. What was cut into several packets because it is long is one message.

use std::collections::BTreeMap;

use bytes::Bytes;
use serde::{Deserialize, Serialize};

use super::Place;
use super::fault_span::{Effect, Strike};
use super::identity::Finder;
use super::journal::Note;
use crate::fault::Fault;
use crate::run::Run;
use crate::world::{What, nanoseconds};

/// One message.
///
/// ```
/// use holdover::net::UdpSocket;
/// use holdover::trace::{Fate, Trace};
///
/// # let shop = holdover::system("shop", |world| {
/// #     world.host("shop", || async {
/// #         let socket = UdpSocket::bind("0.0.0.0:80").await.unwrap();
/// #         while socket.recv_from(&mut [0; 8]).await.is_ok() {}
/// #     });
/// world.client("anna", || async {
///     UdpSocket::bind("0.0.0.0:80").await?.send_to(b"order", "shop:80").await.map(drop)
/// });
/// # });
/// # let plan = holdover::search::quiet(().into());
/// let message = &Trace::of(&shop.into(), &plan)?.messages[0];
/// assert_eq!((message.from.as_str(), message.to.as_str()), ("anna", "shop"));
/// assert_eq!((message.label.as_str(), message.fate), ("order", Fate::Arrived));
/// assert!(message.arrives[0].at > message.sent.at);
/// # Ok::<(), holdover::plan::PlanError>(())
/// ```
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Message {
    /// Who has sent it.
    pub from: String,
    /// To whom.
    pub to: String,
    /// What it is, in a few words: the kind that its [sender says](holdover_engine::message), else how its data begin.
    pub label: String,
    /// When it was sent.
    pub sent: Place,
    /// When it arrived: never, once, or twice.
    pub arrives: Vec<Place>,
    /// What became of it; not written if that is [`Fate::Arrived`].
    #[serde(default, skip_serializing_if = "Fate::is_usual")]
    pub fate: Fate,
    /// The fault that has made that of it, in words.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cause: Option<String>,
    /// How many bytes of data it has.
    pub bytes: usize,
    /// What of the beginning of its data can be read; nothing if the label says as much.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub data: String,
    /// The operations that its data name.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub operations: Vec<String>,
}

/// What became of a message.
///
/// ```
/// assert_eq!(serde_json::to_value(holdover::trace::Fate::UnderWay).unwrap(), "under-way");
/// ```
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Fate {
    /// It arrived in the time that the network takes.
    #[default]
    Arrived,
    /// It arrived later than that.
    Late,
    /// It had to wait until somebody was cut off or frozen no more; or it waits still, and has not arrived.
    Held,
    /// It arrived twice.
    Doubled,
    /// It never arrived.
    Lost,
    /// The run was over before it arrived.
    UnderWay,
}

impl Fate {
    #[expect(clippy::trivially_copy_pass_by_ref, reason = "serde asks so")]
    fn is_usual(&self) -> bool {
        *self == Self::Arrived
    }
}

/// How many letters of the data are kept.
const DATA: usize = 120;

/// How many letters a label has.
const LABEL: usize = 48;

/// How many bytes are in a packet that is full, so that the next one may go on with the same message.
const FULL: usize = 1_460;

/// What is known of a message before the times of a run are in order.
pub(super) struct Draft {
    /// The place of its note.
    pub(super) note: usize,
    pub(super) sent_ns: u64,
    pub(super) arrives_ns: Vec<u64>,
    from: String,
    to: String,
    label: Option<String>,
    data: Bytes,
    /// All of it, if that is more than one packet has.
    bytes: usize,
    is_datagram: bool,
    /// The fault for which it was never sent, or once more.
    cause: Option<Fault>,
}

/// The messages of a run, from what was noted when they left and from the packets that have arrived.
pub(super) fn drafts(notes: &[(u64, Note)], run: &Run) -> Vec<Draft> {
    let mut arrivals: BTreeMap<(&str, &str, *const u8, usize), Vec<u64>> = BTreeMap::new();
    for moment in &run.trace {
        if let (What::Packet { to, payload, .. }, Some(from)) = (&moment.what, &moment.host) {
            // What arrives is the very data that have left, and not just the same.
            let which = (&**from, &**to, payload.as_ptr(), payload.len());
            arrivals.entry(which).or_default().push(nanoseconds(moment.at));
        }
    }
    let mut drafts: Vec<Draft> = Vec::new();
    for (note, (sent_ns, what)) in notes.iter().enumerate() {
        let Note::Leaves { from, to, data, is_datagram } = what else { continue };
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
            data: data.clone(),
            bytes: data.len(),
            is_datagram: *is_datagram,
            cause: None,
        });
    }
    name(&mut drafts, notes);
    drafts.sort_by_key(|draft| draft.note);
    drafts
}

/// Gives messages the names that their senders have for them. What was about to be sent and has not left is
/// one that a fault has lost, if there was one for it.
fn name(drafts: &mut Vec<Draft>, notes: &[(u64, Note)]) {
    let mut unsent = Vec::new();
    let mut faults: Vec<&Fault> = Vec::new();
    for (note, (at_ns, what)) in notes.iter().enumerate() {
        match what {
            Note::Struck(fault) => faults.push(fault),
            Note::Sends { from, to, kind } => {
                let leaves = drafts.iter_mut().find(|draft| {
                    let is_next = draft.sent_ns == *at_ns && draft.note > note;
                    is_next && draft.label.is_none() && (&draft.from, &draft.to) == (from, to)
                });
                if let Some(draft) = leaves {
                    draft.label = Some(kind.clone());
                    continue;
                }
                // What is written at one instant can leave together.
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
                data: Bytes::new(),
                bytes: 0,
                is_datagram: true,
                cause: Some((*cause).clone()),
            });
            continue;
        }
        // It has waited for its connection, if it is the next that leaves.
        let next = drafts
            .iter_mut()
            .find(|draft| draft.note > note && (&draft.from, &draft.to) == (from, to));
        if let Some(next) = next.filter(|next| next.label.is_none()) {
            next.label = Some(kind.clone());
        }
    }
    // What is delivered again is sent again by its sender, who does not name it a second time.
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
            // Both have waited for their connection, and have left together.
            None => drafts[first].cause = Some(fault.clone()),
        }
    }
    drafts.append(&mut lost);
}

/// What messages are held against to say what became of them.
pub(super) struct Circumstances<'a> {
    pub(super) strikes: &'a [Strike],
    pub(super) latency_ns_max: u64,
    pub(super) ends_ns: u64,
    pub(super) finder: Finder,
}

impl Circumstances<'_> {
    /// The message that a draft becomes, with its places.
    pub(super) fn message(&self, draft: Draft, sent: Place, arrives: &[Place]) -> Message {
        let (fate, cause) = self.fate(&draft);
        let has_arrived = !matches!(fate, Fate::Lost | Fate::UnderWay);
        let in_time = arrives.iter().filter(|place| has_arrived && place.at <= self.ends_ns);
        let in_time: Vec<_> = in_time.copied().collect();
        let first = in_time.len().saturating_sub(if fate == Fate::Doubled { 2 } else { 1 });
        // Pieces of text in something else say less than the name that its sender has for it.
        let is_named = draft.label.is_some() && !is_text(&draft.data);
        let data = if is_named { String::new() } else { readable(&draft.data) };
        let label = draft.label.unwrap_or_else(|| label(&data));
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
        let text = |strike: &Strike| strike.span.text.clone();
        if let Some(cause) = &draft.cause {
            let is_lost = matches!(cause, Fault::LoseMessage { .. });
            return (if is_lost { Fate::Lost } else { Fate::Doubled }, Some(cause.to_string()));
        }
        let held_by = self.strikes.iter().find(|strike| {
            let is_frozen =
                strike.span.effect == Effect::Frozen && strike.span.hosts == [from.as_str()];
            strike.covers(*sent_ns) && (strike.stops(from, to) || is_frozen)
        });
        let Some(last_ns) = draft.arrives_ns.last().copied() else {
            return match held_by {
                Some(strike) if !draft.is_datagram => (Fate::Held, Some(text(strike))),
                Some(strike) => (Fate::Lost, Some(text(strike))),
                None => (Fate::Lost, self.struck_by(draft, is_loss)),
            };
        };
        let finds_nobody = self.strikes.iter().find(|strike| {
            let span = &strike.span;
            let since_ns = if draft.is_datagram { last_ns } else { *sent_ns };
            span.effect == Effect::Down
                && span.hosts == [to.as_str()]
                && span.begins.at <= last_ns
                && span.ends.is_none_or(|up| up.at > since_ns)
        });
        if let Some(strike) = finds_nobody {
            return (Fate::Lost, Some(text(strike)));
        }
        if draft.is_datagram && draft.arrives_ns.len() > 1 {
            return (
                Fate::Doubled,
                self.struck_by(draft, |fault| matches!(fault, Fault::DuplicateDatagrams { .. })),
            );
        }
        if let Some(strike) = held_by {
            return (Fate::Held, Some(text(strike)));
        }
        if last_ns - sent_ns > self.latency_ns_max {
            let cause = self.struck_by(draft, is_delay);
            return (if last_ns > self.ends_ns { Fate::UnderWay } else { Fate::Late }, cause);
        }
        (if last_ns > self.ends_ns { Fate::UnderWay } else { Fate::Arrived }, None)
    }

    /// The last fault of a sort that had struck the way of a message when it was sent.
    fn struck_by(&self, draft: &Draft, is_it: impl Fn(&Fault) -> bool) -> Option<String> {
        let is_on_its_way = |strike: &&Strike| {
            let hosts = &strike.span.hosts;
            strike.span.begins.at <= draft.sent_ns
                && hosts.contains(&draft.from)
                && hosts.contains(&draft.to)
                && strike.fault.as_ref().is_some_and(&is_it)
        };
        self.strikes.iter().rev().find(is_on_its_way).map(|strike| strike.span.text.clone())
    }
}

fn is_loss(fault: &Fault) -> bool {
    matches!(
        fault,
        Fault::LoseRequest { .. } | Fault::LoseResponse { .. } | Fault::LoseDatagrams { .. }
    )
}

fn is_delay(fault: &Fault) -> bool {
    matches!(
        fault,
        Fault::Late { .. }
            | Fault::Delay { .. }
            | Fault::SlowLink { .. }
            | Fault::ReorderDatagrams { .. }
    )
}

fn is_text(data: &[u8]) -> bool {
    let is_odd = |c: char| c.is_control() && !c.is_whitespace();
    std::str::from_utf8(data).is_ok_and(|text| !text.contains(is_odd))
}

/// What of some data can be read: all if it is text, else the longer pieces of text in it.
fn readable(data: &[u8]) -> String {
    if is_text(data) {
        return String::from_utf8_lossy(data).trim().to_owned();
    }
    let is_letter = |byte: &u8| byte.is_ascii_graphic() || *byte == b' ';
    let pieces = data.split(|byte| !is_letter(byte)).filter(|piece| piece.len() >= 4);
    let pieces: Vec<_> = pieces.take(DATA / 4).map(String::from_utf8_lossy).collect();
    pieces.join(" \u{b7} ")
}

/// What a message is called that nobody has named: of HTTP what is asked for, or the answer.
fn label(data: &str) -> String {
    let first = data.lines().next().unwrap_or_default();
    let answer = first.strip_prefix("HTTP/1.1 ").or_else(|| first.strip_prefix("HTTP/1.0 "));
    let first = answer.unwrap_or(first);
    shortened(first.strip_suffix(" HTTP/1.1").unwrap_or(first), LABEL)
}

fn shortened(text: &str, letters: usize) -> String {
    match text.char_indices().nth(letters) {
        Some((end, _)) => format!("{}\u{2026}", text[..end].trim_end()),
        None => text.to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::{label, readable};

    #[test]
    fn a_message_is_called_what_http_says_or_how_it_begins() {
        assert_eq!(label("POST /orders HTTP/1.1\r\nhost: shop"), "POST /orders");
        assert_eq!(label("HTTP/1.1 409 Conflict\r\n\r\ntaken"), "409 Conflict");
        assert_eq!(
            label(&readable(b"\x00\x07worker-A\x01\x02ab\x00seat 7")),
            "worker-A \u{b7} seat 7"
        );
        assert_eq!(readable("für Anna\n".as_bytes()), "für Anna");
    }
}
