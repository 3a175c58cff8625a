//! Assignment of the responses on a connection to its requests, which may overlap.

use std::collections::VecDeque;
use std::ops::Range;

use super::Response;
use super::stream::Stream;
use crate::wire::decoder::{Decoder, Protocol};
use crate::wire::response::{Reply, ResponseClass, fingerprint, list};
use crate::wire::{Request, json_rpc, postgres};

/// The requests that a client has written at one instant.
pub(super) struct Turn {
    pub(super) bytes: Range<usize>,
    /// `None` if the traffic is not decoded.
    pub(super) request: Option<Request>,
    /// For each reply that is due: the id that it must have, and whether it only concerns set-up.
    due: Vec<(Option<String>, bool)>,
    is_head: bool,
}

impl Turn {
    pub(super) fn expects_response(&self) -> bool {
        self.request.is_none() || !self.due.is_empty()
    }
}

/// Splits a client's stream. In undecoded traffic, a turn ends when the client has received something.
pub(super) fn turns(sent: &Stream, received: &Stream) -> (Option<Protocol>, Vec<Turn>) {
    let mut decoder = Decoder::default();
    let requests = decoder.decode(&sent.bytes);
    let mut turns = Vec::new();
    let together = requests
        .chunk_by(|(one, _), (other, _)| sent.time_ns(one.start) == sent.time_ns(other.start));
    for parts in together {
        let due = parts.iter().flat_map(|(bytes, request)| {
            let bytes = &sent.bytes[bytes.clone()];
            let (count, id) = match decoder.protocol {
                Some(Protocol::Postgres) => (postgres::reply_count(bytes), None),
                Some(Protocol::JsonRpc) => {
                    json_rpc::id(bytes).map_or((0, None), |id| (1, Some(id)))
                }
                _ => (1, None),
            };
            std::iter::repeat_n((id, request.is_setup), count)
        });
        let bytes = parts[0].0.start..parts[parts.len() - 1].0.end;
        turns.push(Turn {
            is_head: sent.bytes[bytes.clone()].starts_with(b"HEAD "),
            bytes,
            request: Request::pipeline(parts.iter().map(|(_, request)| request.clone()).collect()),
            due: due.collect(),
        });
    }
    let decoded_bytes = turns.last().map_or(0, |turn| turn.bytes.end);
    let undecoded = sent.packets.partition_point(|piece| piece.bytes.start < decoded_bytes);
    let unanswered = sent.packets[undecoded..]
        .chunk_by(|one, next| received.between(one.at_ns..next.at_ns + 1).is_empty());
    for pieces in unanswered {
        let bytes = pieces[0].bytes.start..pieces[pieces.len() - 1].bytes.end;
        turns.push(Turn { bytes, request: None, due: Vec::new(), is_head: false });
    }
    (decoder.protocol, turns)
}

/// The response to each turn, at the end of the connection that has seen these two streams.
pub(super) fn responses(
    protocol: Option<Protocol>,
    turns: &[Turn],
    requests: &Stream,
    responses: &Stream,
) -> Vec<Option<Response>> {
    let heads: Vec<_> =
        turns.iter().flat_map(|turn| turn.due.iter().map(|_| turn.is_head)).collect();
    let is_head = |index: usize| heads.get(index) == Some(&true);
    let replies = protocol.map(|protocol| protocol.replies(&responses.bytes, is_head));
    let start_ns = |index: usize| requests.time_ns(turns.get(index)?.bytes.start);
    let due = turns.iter().enumerate().flat_map(|(index, turn)| {
        turn.due.iter().map(move |(id, is_setup)| (index, id, *is_setup))
    });
    let mut due: VecDeque<_> = due.collect();
    let mut answers = vec![Vec::new(); turns.len()];
    for reply in replies.iter().flatten() {
        let at_ns = responses.time_ns(reply.decided_at);
        let is_sent = |(index, ..): &&(usize, _, _)| {
            start_ns(*index).is_some_and(|sent_ns| Some(sent_ns) <= at_ns)
        };
        let oldest = due.iter().take_while(is_sent).position(|(_, id, _)| **id == reply.id);
        if let Some((index, _, is_setup)) = oldest.and_then(|position| due.remove(position)) {
            answers[index].push((reply, is_setup));
        }
    }
    // A server may speak another protocol than its client seems to.
    let is_understood =
        replies.as_ref().is_some_and(|all| !all.is_empty()) || protocol == Some(Protocol::JsonRpc);
    let response = |index: usize| {
        let (turn, answers) = (&turns[index], &answers[index]);
        if turn.request.is_some() && is_understood {
            return combine(answers, responses).filter(|_| answers.len() == turn.due.len());
        }
        let pieces = responses
            .between(start_ns(index)?..start_ns(index + 1).map_or(u64::MAX, |next_ns| next_ns + 1));
        let bytes = pieces.first()?.bytes.start..pieces.last()?.bytes.end;
        // Encrypted bytes always differ, so only their number is compared.
        let kind = format!("{} bytes", bytes.len());
        Some(Response {
            at_ns: pieces[0].at_ns,
            content: fingerprint(kind.as_bytes()),
            kind,
            class: ResponseClass::Success,
            packets: responses.numbers(&bytes)?,
        })
    };
    (0..turns.len()).map(response).collect()
}

fn combine(answers: &[(&Reply, bool)], stream: &Stream) -> Option<Response> {
    let (first, last) = (answers.first()?.0, answers.last()?.0);
    let has_work = answers.iter().any(|(_, is_setup)| !is_setup);
    let replies = answers.iter().filter(|(reply, is_setup)| {
        !(has_work && *is_setup) || matches!(reply.class, ResponseClass::Error(_))
    });
    let replies: Vec<_> = replies.map(|(reply, _)| *reply).collect();
    let kinds: Vec<_> =
        replies.iter().map(|reply| &*reply.kind).filter(|kind| !kind.is_empty()).collect();
    let contents: Vec<_> = replies.iter().flat_map(|reply| reply.content).collect();
    Some(Response {
        at_ns: stream.time_ns(last.decided_at)?,
        kind: if kinds.is_empty() { "OK".into() } else { list(&kinds) },
        class: Reply::class_of(replies),
        content: fingerprint(&contents),
        packets: stream.numbers(&(first.bytes.start..last.bytes.end))?,
    })
}
