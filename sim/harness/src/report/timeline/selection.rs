//! Timelines of conversations: the most relevant entries that fit a number of lines.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;

use super::{OUTPUT, REQUEST, Row, Rows, render, rule_name};
use crate::report::page::{Ink, Page};
use crate::trace::conversation::{Conversation, Entry, Ranked, effect_ns, repetition};
use crate::wire::{Call, ConnectionId};

/// The most characters of a line of output.
const OUTPUT_CHARS_MAX: usize = 180;

pub(super) fn fitted(
    rows: &Rows<'_>,
    conversation: &Conversation,
    page: Page,
    lines_max: usize,
) -> String {
    let with = |count: usize| {
        let (shown, hidden) = conversation.ranked.split_at(count);
        let mut text = render(rows, &shown_rows(rows, conversation, shown), "", page);
        if !hidden.is_empty() {
            let note = "Less relevant entries are omitted; the HTML timeline has them.";
            let _ = writeln!(text, "  {}", page.ink(Ink::Frame, note));
        }
        text
    };
    let essential = conversation.ranked.iter().take_while(|ranked| ranked.is_essential).count();
    // Each entry takes a line, unless its transaction is shown already.
    let counts: Vec<_> =
        (essential..=conversation.ranked.len().min(essential + 2 * lines_max)).collect();
    let fitting = counts.partition_point(|count| with(*count).lines().count() <= lines_max);
    with(counts[fitting.saturating_sub(1)])
}

fn shown_rows<'a>(
    rows: &Rows<'a>,
    conversation: &'a Conversation,
    shown: &[Ranked],
) -> Vec<Row<'a>> {
    let all_calls = conversation.calls_with_context(shown);
    let numbers = connection_numbers(conversation, &all_calls);
    let others = shown.iter().filter(|ranked| !matches!(ranked.entry, Entry::Call(_)));
    let entries = all_calls
        .iter()
        .map(|index| (Entry::Call(*index), None))
        .chain(others.map(|ranked| (ranked.entry, ranked.count)));
    let row_of = |(entry, count): (Entry, Option<(usize, u64)>)| {
        let plain = |at_ns, name: &'a str, what: &str| Row {
            at_ns,
            after_events: u64::MAX,
            name,
            hosts: vec![name],
            mark: 'o',
            what: what.into(),
            ink: Some(Ink::Frame),
        };
        let mut row = match entry {
            Entry::Call(index) => {
                let call = &conversation.calls[placed_with(conversation, index, &all_calls)];
                // A request precedes the events that it causes at the same instant.
                let after_events = if call.arrived_ns.is_some() { 0 } else { u64::MAX };
                let row = plain(effect_ns(call), &call.client, "");
                Row { after_events, mark: REQUEST, ink: None, ..row }
            }
            Entry::Fault(index) => rows.fault(index),
            Entry::Event(index) => rows.event(index),
            Entry::Output(index) => {
                let line = &conversation.output[index];
                let row = plain(line.at_ns, &line.host, &line.shortened(OUTPUT_CHARS_MAX));
                Row { after_events: line.after_events, mark: OUTPUT, ..row }
            }
            Entry::Exit(index) => {
                let downtime = &conversation.downtimes[index];
                let how = downtime
                    .status
                    .map_or("is killed".into(), |status| format!("exits with {status}"));
                plain(downtime.down_ns, &downtime.host, &format!("(the process {how})"))
            }
            Entry::Restart(index) => {
                let downtime = &conversation.downtimes[index];
                plain(
                    downtime.up_ns.unwrap_or(downtime.down_ns),
                    &downtime.host,
                    "(the process restarts)",
                )
            }
        };
        if let Some(count) = count {
            let _ = write!(row.what, " ({})", repetition(row.at_ns, count));
        }
        (entry, row)
    };
    let mut entries: Vec<_> = entries.map(row_of).collect();
    entries.sort_by_key(|(entry, row)| (row.at_ns, row.after_events, *entry));
    let mut result = Vec::new();
    while !entries.is_empty() {
        let length = row_length(conversation, &entries);
        let (members, mut merged): (Vec<_>, Vec<_>) = entries.drain(..length).unzip();
        let calls: Vec<_> = members.iter().filter_map(|entry| entry.call()).collect();
        let main = calls.iter().position(|index| !conversation.calls[*index].request.is_boundary());
        let mut row = merged.swap_remove(main.unwrap_or(0));
        if let Some(main) = calls.get(main.unwrap_or(0)) {
            row.what = describe(conversation, &calls, *main, &all_calls, &numbers);
        }
        result.push(row);
    }
    result.extend(rows.finding(rule_name));
    result
}

fn is_plain_boundary(conversation: &Conversation, index: usize) -> bool {
    let call = &conversation.calls[index];
    call.request.is_boundary()
        && ["OK", &call.name].contains(&&*conversation.outcome(index))
        && conversation.remarks(index).is_empty()
}

/// The call whose time places a call. A transaction sees nothing before its first statement, so the time of
/// an uneventful `BEGIN` does not matter.
fn placed_with(conversation: &Conversation, index: usize, shown: &BTreeSet<usize>) -> usize {
    match *conversation.transaction(index) {
        [first, next, ..]
            if first == index
                && shown.contains(&next)
                && is_plain_boundary(conversation, first) =>
        {
            next
        }
        _ => index,
    }
}

/// The number of entries in the first row. An uneventful `BEGIN` or `COMMIT` shares the row of its statement.
fn row_length(conversation: &Conversation, entries: &[(Entry, Row<'_>)]) -> usize {
    let Some(first) = entries[0].0.call() else { return 1 };
    let (transaction, mut statements) = (conversation.transaction(first), 0);
    let calls = entries.iter().map_while(|(entry, _)| entry.call());
    let shared = calls.take_while(|index| {
        statements += usize::from(!is_plain_boundary(conversation, *index));
        transaction.contains(index) && statements <= 1
    });
    shared.count()
}

/// The text of a row, such as `-> db: BEGIN; UPDATE jobs => UPDATE 0; COMMIT`.
fn describe(
    conversation: &Conversation,
    calls: &[usize],
    main: usize,
    shown: &BTreeSet<usize>,
    numbers: &BTreeMap<ConnectionId, usize>,
) -> String {
    let part = |index: &usize| {
        let Call { name, title, request, .. } = &conversation.calls[*index];
        let title = title.as_ref().map_or_else(String::new, |title| format!(" \"{title}\""));
        match &*conversation.outcome(*index) {
            outcome
                if outcome.is_empty()
                    || (request.is_boundary() && ["OK", name].contains(&outcome)) =>
            {
                format!("{name}{title}")
            }
            outcome => format!("{name}{title} => {outcome}"),
        }
    };
    let call = &conversation.calls[main];
    let number =
        numbers.get(&call.connection).map_or_else(String::new, |number| format!(" ({number})"));
    let mut text = format!(
        "-> {}{number}: {}",
        call.server,
        calls.iter().map(part).collect::<Vec<_>>().join("; ")
    );
    let mut remarks: Vec<_> = calls.iter().flat_map(|index| conversation.remarks(*index)).collect();
    remarks.extend(conversation.refusal(main));
    remarks.extend(conversation.hidden_repeats(main, shown));
    if !remarks.is_empty() {
        let _ = write!(text, " ({})", remarks.join(", "));
    }
    text
}

/// Numbers the connections between two hosts, if their transactions interleave.
fn connection_numbers(
    conversation: &Conversation,
    shown: &BTreeSet<usize>,
) -> BTreeMap<ConnectionId, usize> {
    let calls = &conversation.calls;
    let mut by_hosts = BTreeMap::<_, Vec<_>>::new();
    for index in shown {
        by_hosts.entry((&calls[*index].client, &calls[*index].server)).or_default().push(*index);
    }
    let mut numbers = BTreeMap::new();
    for indices in by_hosts.into_values() {
        if indices
            .iter()
            .any(|one| indices.iter().any(|other| conversation.interleave(*one, *other)))
        {
            let mut own = BTreeMap::new();
            for index in indices {
                let next = own.len() + 1;
                own.entry(calls[index].connection).or_insert(next);
            }
            numbers.append(&mut own);
        }
    }
    numbers
}
