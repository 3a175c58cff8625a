//! Sentences on the requests around a fault: those before it, those of its rivals, the late ones, and
//! those that the evidence reports.

use std::collections::BTreeMap;

use crate::trace::conversation::{Conversation, Episode, effect_ns};
use crate::wire::{Boundary, Call};
use crate::world::guest::SourceLine;

/// The most characters of a quoted line of code.
const CODE_CHARS_MAX: usize = 48;

/// The most statements of one transaction in a sentence.
const STATEMENTS_MAX: usize = 2;

/// The host's last calls before a fault, as a sentence.
pub(super) fn background(conversation: &Conversation, episode: &Episode) -> Option<String> {
    let (host, first) = (episode.host.as_ref()?, episode.earlier.first()?);
    let is_shared = episode.call.is_some_and(|call| conversation.transaction(call).contains(first));
    let place = if is_shared { "In the same transaction" } else { "Before that" };
    Some(format!("{place}, {host} had sent {}", listed(conversation, &episode.earlier)))
}

/// Clauses on the calls after the nearest fault and on the causes of the evidence, each with its time. A
/// call that never took effect has none, and its clause is a sentence.
pub(super) fn clauses(conversation: &Conversation) -> Vec<(Option<u64>, String)> {
    let calls = &conversation.calls;
    let sent = |verb: &str, indices: &[usize], remark: &str| {
        let (first, end) = (&calls[indices[0]], ending(conversation, indices));
        let (client, requests) = (&first.client, listed(conversation, indices));
        let clause = match first.packets {
            Some(_) => format!("{client} {verb} {requests}{remark}{end}"),
            None if !conversation.has_original(indices[0]) => {
                format!("a proxy sent {client}'s {requests}")
            }
            None => format!("a proxy repeated {client}'s {requests}"),
        };
        (Some(effect_ns(first)), clause)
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
        clauses.extend(episode.call.and_then(|index| interrupted(conversation, index)));
        if let Some(first) = episode.later.first() {
            let is_retry =
                episode.call.is_some_and(|call| calls[call].request == calls[*first].request);
            clauses.push(sent(
                if is_retry { "retried" } else { "continued with" },
                &episode.later,
                "",
            ));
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

/// The fate of the call that a fault has interrupted.
fn interrupted(conversation: &Conversation, index: usize) -> Option<(Option<u64>, String)> {
    let call = Some(&conversation.calls[index]).filter(|call| call.expects_response)?;
    let (request, server) = (format!("{}'s {}", call.client, quoted(call)), &call.server);
    let (outcome, remarks) = (conversation.outcome(index), conversation.remarks(index));
    let remarks =
        if remarks.is_empty() { String::new() } else { format!(" ({})", remarks.join(", ")) };
    Some(match (&call.response, call.arrived_ns) {
        (Some(_), _) => {
            (Some(effect_ns(call)), format!("{server} answered {request} with {outcome}{remarks}"))
        }
        (None, Some(arrived_ns)) => {
            (Some(arrived_ns), format!("{request} reached {server} ({outcome}){remarks}"))
        }
        (None, None) => {
            (None, format!("By the end of the run, {request} had not reached {server}"))
        }
    })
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

/// Joins names with commas and a final "and".
pub(super) fn list<'a>(names: impl IntoIterator<Item = &'a str>) -> String {
    let names: Vec<_> = names.into_iter().collect();
    match names.split_last() {
        Some((last, before @ [_, ..])) => format!("{} and {last}", before.join(", ")),
        Some((only, [])) => (*only).to_owned(),
        None => String::new(),
    }
}
