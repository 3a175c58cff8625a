//! Finds the call that has made each commit of a server.
//!
//! The server takes a commit's time after the call has arrived, and before it answers. Several calls may be open then,
//! because one waits for a lock or for the disk. Commits are answered in their order, so the first call to be answered
//! that could have written those tables is the one. If even that leaves several, their values decide.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use holdover_wire::Change;

use super::statements::{Statement, may_make, names_as_target};
use super::stream::{Commit, CommitTime, Edit, Stream};
use crate::history::History;
use crate::operation::{Kind, Operation, Store};
use crate::rows::table::{Table, bare_name};

/// [`WallClocks`](crate::WallClocks) knows a clock with a fault only to the millisecond.
const TOLERANCE_US: i64 = 2_000;

/// The values of this many edits suffice to tell two transactions apart.
const EDITS_COMPARED_MAX: usize = 8;

/// A commit's place in a history.
pub(super) struct Origin {
    /// The calls of its transaction, up to the one that has committed. Empty if there is no such call.
    pub(super) calls: Vec<usize>,
    pub(super) at_ns: u64,
}

/// The time for which a call was open, by the server's clock.
struct Span {
    call: usize,
    from_us: i64,
    until_us: i64,
}

/// The origin of each commit. `None` for one that is later than the history.
pub(super) fn origins(
    history: &History,
    stream: &Stream,
    tables: &[&Table],
) -> Vec<Option<Origin>> {
    let operations = &history.operations;
    let all = history.transactions();
    let mut prefixes = BTreeMap::new();
    for calls in &all {
        prefixes.extend(calls.iter().enumerate().map(|(place, call)| (*call, &calls[..=place])));
    }
    let clock_us = |at_ns: u64| history.unix_us_on(&stream.host, at_ns);
    let mut spans = spans(history, &stream.host);
    spans.sort_by_key(|span| Reverse(span.from_us));
    let unix_us = |commit: &Commit| match commit.time {
        CommitTime::Unix { us } => us,
        // That is the start of the server's turn, and the turn before has ended then with its answers.
        CommitTime::Run { ns } => clock_us(ns) + 1,
    };
    let mut order: Vec<_> = stream.commits.iter().enumerate().collect();
    order.sort_by_key(|(_, commit)| unix_us(commit));
    let mut open = Vec::new();
    let mut commit_counts = BTreeMap::<usize, usize>::new();
    let mut origins: Vec<_> = stream.commits.iter().map(|_| None).collect();
    for (index, commit) in order {
        let unix_us = unix_us(commit);
        while let Some(span) = spans.pop_if(|span| span.from_us - TOLERANCE_US <= unix_us) {
            open.push(span);
        }
        open.retain(|span| span.until_us.saturating_add(TOLERANCE_US) >= unix_us);
        let rank = |span: &Span| {
            let call = &operations[span.call];
            let fit = fit(operations, prefixes[&span.call], commit, tables);
            (
                (span.from_us - unix_us).max(unix_us - span.until_us).max(0),
                call.delivery.is_uncommitted,
                // A procedure may commit several times. MariaDB's `TRUNCATE` first commits what came before.
                commit_counts.get(&span.call).filter(|_| call.change() != Change::Clear).copied(),
                fit == Fit::OnlyReads,
                // A call on a connection that a crash has ended stays open for ever.
                span.until_us == i64::MAX,
                Reverse(fit),
                span.until_us,
            )
        };
        let ranks: Vec<_> = open.iter().map(rank).collect();
        let best_rank = ranks.iter().min().copied();
        let best = open.iter().zip(ranks).filter(|(_, rank)| Some(*rank) == best_rank);
        let mut best: Vec<_> = best.map(|(span, _)| span).collect();
        if best.len() > 1 {
            best.sort_by_cached_key(|span| {
                let statements =
                    prefixes[&span.call].iter().map(|call| Statement::new(history, *call));
                let edits = || commit.edits.iter().take(EDITS_COMPARED_MAX);
                let scores = statements
                    .map(|own| edits().map(|edit| own.score_of_values(edit)).sum::<usize>());
                (scores.sum::<usize>(), span.from_us)
            });
        }
        let is_later = unix_us >= clock_us(history.end_ns);
        let is_within = best_rank.is_some_and(|(distance_us, ..)| distance_us == 0);
        // The time of the run at which the server's clock showed the commit's time, by its state at `near_ns`.
        let time_ns = |near_ns: u64| {
            let later_ns = (unix_us - clock_us(near_ns)).saturating_mul(1_000);
            near_ns.saturating_add_signed(later_ns).min(history.end_ns)
        };
        origins[index] = match best.last() {
            _ if is_later && !is_within => None,
            Some(span) => {
                *commit_counts.entry(span.call).or_default() += 1;
                let call = &operations[span.call];
                let arrived_ns = call.delivery.arrived_ns.unwrap_or(call.at_ns);
                let at_ns =
                    time_ns(arrived_ns).min(call.answered_ns.unwrap_or(u64::MAX)).max(arrived_ns);
                Some(Origin { calls: prefixes[&span.call].to_vec(), at_ns })
            }
            None => Some(Origin { calls: Vec::new(), at_ns: time_ns(0) }),
        };
    }
    origins
}

fn spans(history: &History, host: &str) -> Vec<Span> {
    let mut spans = Vec::new();
    for (index, call) in history.operations.iter().enumerate() {
        let is_statement = call.kind == Kind::Call && call.delivery.store == Some(Store::Sql);
        let Some(arrived_ns) = call.delivery.arrived_ns else { continue };
        if !is_statement || call.peer_name() != Some(host) || call.request.is_none() {
            continue;
        }
        let began_us = history.unix_us_on(host, arrived_ns);
        let end_ns = history.closed_ns(call);
        let ended_us = end_ns.map_or(i64::MAX, |end_ns| history.unix_us_on(host, end_ns));
        // The clock may have been set back meanwhile.
        let (from_us, until_us) = (began_us.min(ended_us), began_us.max(ended_us));
        spans.push(Span { call: index, from_us, until_us });
    }
    spans
}

/// How well the text of a transaction explains a commit.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Fit {
    OnlyReads,
    /// It has a write that names other tables, or has counted no row.
    WritesElse,
    /// It has a write that names one of those tables, a view or a function.
    MayWrite,
}

fn fit(operations: &[Operation], calls: &[usize], commit: &Commit, tables: &[&Table]) -> Fit {
    let kinds: BTreeMap<_, _> = (commit.edits.iter())
        .map(|edit| ((&edit.table, edit.before.is_some(), edit.after.is_some()), edit))
        .collect();
    let statements = calls.iter().map(|call| &operations[*call]).filter(|call| call.is_write());
    let fits = statements.map(|call| {
        let names_no_table = || tables.iter().all(|table| !names_as_target(call, &table.path));
        let may_make = |edit: &&Edit| {
            if names_as_target(call, &edit.table) {
                return !call.is_idle && may_make(call, edit);
            }
            // The row count of a `WITH` query covers only its last part.
            call.access
                .as_ref()
                .is_some_and(|access| access.mentions.contains(&bare_name(&edit.table)))
        };
        if kinds.values().any(may_make) || !call.is_idle && names_no_table() {
            Fit::MayWrite
        } else {
            Fit::WritesElse
        }
    });
    fits.max().unwrap_or(Fit::OnlyReads)
}
