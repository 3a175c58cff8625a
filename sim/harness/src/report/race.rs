//! Sentences on the requests around a fault: those before it, those of its rivals, and the late ones.

use std::collections::BTreeMap;

use crate::trace::conversation::{Conversation, Episode, effect_ns};
use crate::wire::Boundary;
use crate::world::guest::SourceLine;

/// The most characters of a quoted line of code.
const CODE_CHARS_MAX: usize = 48;

/// A part of an explanation.
pub(super) enum Clause {
    /// A sentence that follows the description of its fault.
    Background(String),
    /// A clause about a moment.
    At(u64, String),
}

pub(super) fn clauses(conversation: &Conversation, episode: &Episode) -> Vec<Clause> {
    let Some(host) = &episode.host else { return Vec::new() };
    let calls = &conversation.calls;
    let listed = |indices: &[usize]| {
        let described: Vec<_> =
            indices.iter().map(|index| call_with_outcome(conversation, *index)).collect();
        list(described.iter().map(String::as_str))
    };
    let mut clauses = Vec::new();
    if let Some(first) = episode.earlier.first() {
        let shares = |call: usize| conversation.transaction(call).contains(first);
        let place = if episode.call.is_some_and(shares) {
            "In the same transaction"
        } else {
            "Before that"
        };
        clauses.push(Clause::Background(format!(
            "{place}, {host} had sent {}",
            listed(&episode.earlier)
        )));
    }
    let mut by_host = BTreeMap::<_, Vec<_>>::new();
    for index in &episode.rivals {
        by_host.entry(&calls[*index].client).or_default().push(*index);
    }
    for (rival, indices) in by_host {
        let connection = if rival == host { " on another connection" } else { "" };
        let (at_ns, end) = (effect_ns(&calls[indices[0]]), ending(conversation, &indices));
        clauses
            .push(Clause::At(at_ns, format!("{rival} sent {}{connection}{end}", listed(&indices))));
    }
    if let Some(index) = episode.call {
        let call = &calls[index];
        let remarks = conversation.remarks(index);
        let remarks =
            if remarks.is_empty() { String::new() } else { format!(", {},", remarks.join(", ")) };
        let (name, server, outcome) = (&call.name, &call.server, conversation.outcome(index));
        let clause = match call.response {
            Some(_) => format!("{server} answered {host}'s `{name}`{remarks} with {outcome}"),
            None => format!("{host}'s `{name}` to {server} failed: {outcome}"),
        };
        clauses.extend(call.expects_response.then(|| Clause::At(effect_ns(call), clause)));
    }
    if let Some(first) = episode.later.first() {
        let is_retry =
            episode.call.is_some_and(|call| calls[call].request == calls[*first].request);
        let verb = if is_retry { "retried" } else { "continued with" };
        let (later, end) = (listed(&episode.later), ending(conversation, &episode.later));
        clauses.push(Clause::At(effect_ns(&calls[*first]), format!("{host} {verb} {later}{end}")));
    }
    clauses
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
    let name = &conversation.calls[index].name;
    match &*conversation.outcome(index) {
        "" => format!("`{name}`"),
        outcome => format!("`{name}` ({outcome})"),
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
