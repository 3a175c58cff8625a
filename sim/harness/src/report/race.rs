//! Sentences on the requests around a fault: those before it, those of its rivals, the late ones, and
//! those that the evidence reports.

use std::collections::{BTreeMap, BTreeSet};

use crate::trace::conversation::{Conversation, Episode, effect_ns};
use crate::wire::{Boundary, Call};
use crate::world::guest::SourceLine;

/// The most characters of a quoted line of code.
const CODE_CHARS_MAX: usize = 48;

/// The most statements of one transaction in a sentence.
const STATEMENTS_MAX: usize = 2;

pub(super) struct Clause {
    /// `None` for a call that never took effect.
    pub(super) at_ns: Option<u64>,
    pub(super) text: String,
}

/// The host's last calls before a fault, after the time of the last one.
pub(super) fn background(conversation: &Conversation, episode: &Episode) -> Option<(u64, String)> {
    let host = episode.host.as_ref()?;
    let last = episode.earlier.last()?;
    let is_shared = episode
        .call
        .is_some_and(|call| conversation.transaction(call).contains(&episode.earlier[0]));
    let place = if is_shared { " in a transaction" } else { "" };
    let text = format!("{host} sent {}{place}", listed(conversation, &episode.earlier));
    Some((effect_ns(&conversation.calls[*last]), text))
}

/// Clauses on the calls after the nearest fault, and on the causes of the evidence.
pub(super) fn clauses(conversation: &Conversation) -> Vec<Clause> {
    let calls = &conversation.calls;
    let sent = |verb: &str, indices: &[usize], remark: &str| {
        let (first, end) = (&calls[indices[0]], ending(conversation, indices));
        let (client, requests) = (&first.client, listed(conversation, indices));
        let clause = match first.packets {
            Some(_) => format!("{client} {verb} {requests}{remark}{end}"),
            None if first.is_retry() => format!("the user of {client} sent {requests} again"),
            None if !conversation.has_original(indices[0]) => {
                format!("a proxy sent {client}'s {requests}")
            }
            None => format!("a proxy repeated {client}'s {requests}"),
        };
        Clause { at_ns: Some(effect_ns(first)), text: clause }
    };
    let (mut clauses, mut described) = (Vec::new(), Vec::new());
    if let Some(episode) = conversation.episodes.first() {
        let mut by_connection = BTreeMap::<_, Vec<_>>::new();
        for index in &episode.rivals {
            let is_same_host = episode.host.as_ref() == Some(&calls[*index].client);
            let connection = is_same_host.then_some(calls[*index].connection);
            by_connection.entry((&calls[*index].client, connection)).or_default().push(*index);
        }
        for ((_, connection), indices) in by_connection {
            clauses.push(sent(
                "sent",
                &indices,
                connection.map_or("", |_| " on another connection"),
            ));
        }
        if let Some(first) = episode.later.first() {
            let verb = match episode.call {
                Some(call) if conversation.is_same_request(call, *first) => "retried",
                // It may belong to another job.
                Some(call) if calls[call].request == calls[*first].request => "sent another",
                _ => "continued with",
            };
            clauses.push(sent(verb, &episode.later, ""));
        }
        described.extend(episode.calls());
    }
    // The calls that only read, or only lead up to the fault, are left to the timeline.
    let start_ns = conversation.episodes.iter().map(|episode| *episode.period_ns.start()).min();
    for cause in &conversation.causes {
        let transaction = conversation.transaction(*cause);
        if !calls[*cause].request.writes
            || Some(effect_ns(&calls[*cause])) < start_ns
            || transaction.iter().any(|index| described.contains(index))
        {
            continue;
        }
        let statements = transaction
            .iter()
            .copied()
            .filter(|index| index <= cause && calls[*index].request.is_work());
        let statements: Vec<_> = statements.collect();
        let is_overlapping = described.iter().any(|other| conversation.interleave(*other, *cause));
        let remark = if is_overlapping { " in an overlapping transaction" } else { "" };
        clauses.push(sent(
            "sent",
            &statements[statements.len().saturating_sub(STATEMENTS_MAX)..],
            remark,
        ));
        described.push(*cause);
    }
    clauses
}

/// The fate of the call that a fault has interrupted, unless the fault's description implies it.
pub(super) fn interrupted(conversation: &Conversation, episode: &Episode) -> Option<Clause> {
    let index = episode.call?;
    let call = Some(&conversation.calls[index]).filter(|call| call.expects_response)?;
    let request = format!("{}'s {}", call.client, quoted(call));
    let server = &call.server;
    let outcome = conversation.outcome(index);
    let remarks = remarks(conversation, index);
    let is_pending = call.received.is_none() && call.end.is_none() && episode.later.is_empty();
    if episode.is_at_call
        && remarks.is_empty()
        && !is_pending
        && !conversation.has_outlived_client(call)
    {
        return None;
    }
    let (at_ns, text) = match (&call.response, call.arrived_ns) {
        (Some(_), _) => {
            (Some(effect_ns(call)), format!("{server} answered {request} with {outcome}{remarks}"))
        }
        (None, Some(arrived_ns)) => {
            (Some(arrived_ns), format!("{request} reached {server} ({outcome}){remarks}"))
        }
        (None, None) if is_pending => {
            (None, format!("by the end of the run, {request} had not reached {server}"))
        }
        (None, None) => (Some(call.sent_ns), format!("{request} did not reach {server}")),
    };
    Some(Clause { at_ns, text })
}

/// The repeated requests that were being handled when the `told` calls were sent.
pub(super) fn repeated_requests(
    conversation: &Conversation,
    told: &BTreeSet<usize>,
) -> Vec<Clause> {
    let calls = &conversation.calls;
    let handled = |sent: &Call| {
        calls.iter().enumerate().rposition(|(index, call)| {
            call.server == sent.client
                && call.request.writes
                && call.arrived_ns.is_some_and(|arrived_ns| arrived_ns <= sent.sent_ns)
                && call.response.as_ref().is_some_and(|response| response.at_ns >= sent.sent_ns)
                && (0..index).any(|earlier| conversation.is_same_request(earlier, index))
        })
    };
    let requests: BTreeSet<_> = told.iter().filter_map(|index| handled(&calls[*index])).collect();
    requests.difference(told).map(|index| repetition(&calls[*index])).collect()
}

/// The next delivery of the write whose response a fault has prevented.
pub(super) fn redelivery(conversation: &Conversation, episode: &Episode) -> Option<Clause> {
    let calls = &conversation.calls;
    let fault_ns = *episode.period_ns.start();
    let is_unanswered = |index: &usize| {
        let call = &calls[*index];
        let has_arrived = |arrived_ns| arrived_ns <= fault_ns || episode.call == Some(*index);
        call.request.writes
            && call.expects_response
            && call.received.is_none()
            && call.arrived_ns.is_some_and(has_arrived)
    };
    let first = (0..calls.len()).rfind(is_unanswered)?;
    let again = (first + 1..calls.len()).find(|later| {
        calls[*later].arrived_ns.is_some() && conversation.is_same_request(first, *later)
    })?;
    // An earlier retry followed another fault.
    (calls[again].sent_ns >= fault_ns).then(|| repetition(&calls[again]))
}

fn repetition(call: &Call) -> Clause {
    let text = match call.packets {
        Some(_) => format!("{} sent {} to {} again", call.client, quoted(call), call.server),
        None if call.is_retry() => {
            format!("the user of {} sent {} again", call.client, quoted(call))
        }
        None => format!("a proxy repeated {}'s {}", call.client, quoted(call)),
    };
    Clause { at_ns: call.arrived_ns, text }
}

/// The time and a clause for each of some calls with one label, in the order of their effects.
pub(super) fn occurrences(
    conversation: &Conversation,
    indices: &[usize],
) -> impl Iterator<Item = (u64, String)> {
    let mut indices = indices.to_vec();
    indices.sort_by_key(|index| effect_ns(&conversation.calls[*index]));
    indices.into_iter().enumerate().map(move |(place, index)| {
        let call = &conversation.calls[index];
        let text = format!(
            "{} answered {}'s {}{} with {}{}{}",
            call.server,
            call.client,
            if place == 0 { "" } else { "second " },
            quoted(call),
            call.response.as_ref().map_or("nothing", |response| &response.kind),
            remarks(conversation, index),
            ending(conversation, &[index])
        );
        (effect_ns(call), text)
    })
}

/// The delays of a call in parentheses, after a space, or nothing.
pub(super) fn remarks(conversation: &Conversation, index: usize) -> String {
    let remarks = conversation.remarks(index);
    if remarks.is_empty() { String::new() } else { format!(" ({})", remarks.join(", ")) }
}

fn listed(conversation: &Conversation, indices: &[usize]) -> String {
    let described: Vec<_> =
        indices.iter().map(|index| call_with_outcome(conversation, *index)).collect();
    list(described.iter().map(String::as_str))
}

/// A call's name, or the title of its script.
fn quoted(call: &Call) -> String {
    call.title
        .as_ref()
        .map_or_else(|| format!("`{}`", call.name), |title| format!("script \"{title}\""))
}

/// The end of the transaction of the last call, as the end of a clause.
fn ending(conversation: &Conversation, indices: &[usize]) -> &'static str {
    let last = indices.last().and_then(|index| conversation.transaction(*index).last());
    let end = last.filter(|last| !indices.contains(last)).map(|last| &conversation.calls[*last]);
    let answer = end.and_then(|end| Some((end.request.boundary?, &*end.response.as_ref()?.kind)));
    match answer {
        Some((Boundary::Commit, "OK")) => ", and committed",
        Some((_, "ROLLBACK")) => ", and rolled back",
        _ => "",
    }
}

/// A call's name and outcome, such as `` `UPDATE jobs` (UPDATE 0) ``.
pub(super) fn call_with_outcome(conversation: &Conversation, index: usize) -> String {
    let name = quoted(&conversation.calls[index]);
    match &*conversation.outcome(index) {
        "" => name,
        outcome => format!("{name} ({outcome})"),
    }
}

/// A location with the start of its line.
pub(super) fn code(line: &SourceLine) -> String {
    let Some(text) = &line.text else { return line.to_string() };
    match text.char_indices().nth(CODE_CHARS_MAX) {
        Some((end, _)) => format!("{line}, `{}...`", &text[..end]),
        None => format!("{line}, `{text}`"),
    }
}

/// Such as `, called from api.py:12, from views.py:40`, or nothing.
pub(super) fn callers(line: &SourceLine) -> String {
    let callers = std::iter::successors(line.caller.as_deref(), |line| line.caller.as_deref());
    let places = callers.map(|caller| match caller.line {
        Some(number) => format!("{}:{number}", caller.file),
        None => caller.function.clone(),
    });
    let places = places.collect::<Vec<_>>().join(", from ");
    if places.is_empty() { places } else { format!(", called from {places}") }
}

/// Joins names with commas and a final "and".
pub(super) fn list<'a>(names: impl IntoIterator<Item = &'a str>) -> String {
    let names: Vec<_> = names.into_iter().collect();
    match names.split_last() {
        Some((last, before @ [_, ..])) => format!("{} and {last}", before.join(", ")),
        Some((only, [])) => (*only).to_owned(),
        None => String::new(),
    }
}
