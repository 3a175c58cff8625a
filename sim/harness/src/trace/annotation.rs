//! Adds a run's conversation to its trace: the kinds of responses, the texts of statements, and marks on the
//! relevant entries.

use std::collections::{BTreeMap, BTreeSet};

use super::conversation::{Conversation, Entry};
use super::excerpt::shortened;
use super::{Mark, Place, Trace};
use crate::evidence::Secrets;
use crate::wire::{PacketId, http1};

/// The most entries marked, apart from the rest of their transactions.
const ENTRIES_MAX: usize = 30;

/// The most characters of a statement. One that repeats an earlier statement is cut like any payload.
const STATEMENT_CHARS_MAX: usize = 4_000;
const REPEAT_CHARS_MAX: usize = 120;

/// `packets` has the first packet of each message of the trace.
pub(super) fn annotate(
    trace: &mut Trace,
    packets: Vec<Option<PacketId>>,
    conversation: &Conversation,
    secrets: &Secrets,
) {
    let messages: BTreeMap<_, _> =
        packets.into_iter().zip(0..).filter_map(|(packet, index)| Some((packet?, index))).collect();
    let message =
        |from: &str, to: &str, nth: &u64| messages.get(&(from.into(), to.into(), *nth)).copied();
    // A run that passes has nothing to explain.
    let count = if trace.found.is_some() { ENTRIES_MAX } else { 0 };
    let shown = &conversation.ranked[..conversation.ranked.len().min(count)];
    let relevant = conversation.calls_with_context(shown);
    let mut marks = Vec::new();
    for (index, call) in conversation.calls.iter().enumerate() {
        let is_relevant = relevant.contains(&index);
        let request: Option<usize> = call
            .packets
            .as_ref()
            .and_then(|packets| message(&call.client, &call.server, packets.start()));
        if let Some(request) = request.map(|request| &mut trace.messages[request]) {
            if let Some(statement) = call.statement() {
                let is_new = is_relevant || conversation.first_of_series(index) == index;
                request.data = shortened(
                    &secrets.mask(statement),
                    if is_new { STATEMENT_CHARS_MAX } else { REPEAT_CHARS_MAX },
                );
            }
            if is_relevant {
                marks.push(mark(
                    request.sent,
                    &call.client,
                    remark(conversation, index, &relevant),
                ));
            }
        }
        let Some(sent) = &call.response else { continue };
        let Some(response) = message(&call.server, &call.client, sent.packets.start()) else {
            continue;
        };
        let response = &mut trace.messages[response];
        // The label of an HTTP response is its status already.
        if call.protocol.is_some_and(|protocol| *protocol != http1::PROTOCOL) {
            response.label = format!("response to {}: {}", call.name, sent.kind);
        }
        marks.extend(is_relevant.then(|| mark(response.sent, &call.server, String::new())));
    }
    let output: Vec<_> = trace.logs.iter().filter(|log| log.level.starts_with("STD")).collect();
    marks.extend(shown.iter().filter_map(|ranked| match ranked.entry {
        Entry::Event(index) => {
            trace.events.get(index).map(|event| mark(event.place, &event.host, String::new()))
        }
        Entry::Output(index) => {
            output.get(index).map(|log| mark(log.place, &log.host, String::new()))
        }
        _ => None,
    }));
    marks.sort_by_key(|mark| mark.place);
    trace.marks = marks;
}

fn mark(place: Place, host: &str, remark: String) -> Mark {
    Mark { place, host: host.into(), remark }
}

/// The facts of a call that its two messages do not show.
fn remark(conversation: &Conversation, index: usize, shown: &BTreeSet<usize>) -> String {
    let (call, outcome) = (&conversation.calls[index], conversation.outcome(index));
    let is_plain =
        outcome.is_empty() || call.response.as_ref().is_some_and(|sent| sent.kind == outcome);
    let parts = [
        call.title.clone(),
        (!is_plain).then_some(outcome),
        conversation.refusal(index),
        conversation.hidden_repeats(index, shown),
    ];
    parts.into_iter().flatten().collect::<Vec<_>>().join("; ")
}
