//! The rows for a system whose only destination is its own database.
//!
//! An operation's id is then the key that its client sends. The runs are those of any other system, but no dispatch shows
//! their outcome. The automatic rules do: the data must be that of a fault-free run, in which each key counts once.

use std::collections::BTreeSet;
use std::rc::Rc;

use holdover_history::Operation;
use holdover_history::cause::{self, Rhythm};
use holdover_history::check::Remark;

use super::super::attempt::Submission;
use super::super::barrier::Pair;
use super::super::behaviour::Behaviour;
use super::super::dispatch::{View, mentions};
use super::super::runs::{Runs, Trial, Unexercised};
use super::super::verdict::RowResult;
use super::{NO_CHANGE, NO_COPY, NO_ID, NO_RIVALS, ROWS, clashing_ids, crash_before, name};

/// The last kinds of write before which a server crashes.
const CRASHES_MAX: usize = 4;

pub(super) fn results(runs: &mut Runs<'_>, views: &[View<'_>]) -> Vec<RowResult> {
    let all_writes: Vec<_> = views.iter().map(|view| writes(view.trial)).collect();
    if all_writes.iter().all(Vec::is_empty) {
        return vec![runs.no_write().into(); ROWS.len()];
    }
    let mut different = Vec::new();
    let mut identical = Vec::new();
    let mut crashed = Vec::new();
    let mut routes = BTreeSet::new();
    for (view, writes) in views.iter().zip(&all_writes) {
        let trial = view.trial;
        let is_keyed =
            |request: &&Submission| request.payload.id.is_some() && view.has_succeeded(request);
        let rivals = view.all_pairs().filter(|pair @ [first, later]| {
            pair.iter().all(is_keyed)
                && first.payload.id != later.payload.id
                && !first.payload.has_intent_of(&later.payload)
        });
        different.extend(view.races(runs, rivals, race));
        let route_count = routes.len();
        for request in trial.submissions.iter().filter(is_keyed) {
            let call = trial.operation(request.call);
            if routes.insert((call.label(), &request.payload.tool)) {
                let last = writes
                    .iter()
                    .copied()
                    .rfind(|write| trial.operation(*write).at_ns <= call.end_ns());
                let last = last.unwrap_or(0).max(request.call);
                identical.extend(view.double_clicks(runs, request, last, |run| copy(run, request)));
            }
        }
        if routes.len() > route_count {
            crashed.extend(crashes(runs, trial, writes));
        }
    }
    let changed = views.iter().filter_map(|view| changed_payload(view.trial));
    let or = |result: Option<RowResult>, advice| {
        let advice = if routes.is_empty() { NO_ID } else { advice };
        result.unwrap_or_else(|| views[0].trial.lacks("the requests of this row", advice).into())
    };
    vec![
        or(RowResult::any(different), NO_RIVALS),
        or(RowResult::any(identical), NO_COPY),
        or(RowResult::all(changed), NO_CHANGE),
        or(RowResult::all(crashed), NO_ID),
    ]
}

/// The indices of the writes to stores from the first request on, without polls and heartbeats.
fn writes(trial: &Trial) -> Vec<usize> {
    let steps = cause::steps(&trial.history.operations, trial.history.end_ns());
    let first = trial.submissions.first().map_or(steps.len(), |request| request.call);
    let is_work = |call: &usize| {
        let step = &steps[*call];
        step.is_write() && step.delivery.store.is_some() && step.rhythm == Rhythm::Occasional
    };
    (first..steps.len()).filter(is_work).collect()
}

/// The first row.
fn race(runs: &mut Runs<'_>, pair: &Pair) -> Result<RowResult, Unexercised> {
    let aligned = pair.aligned(runs, ROWS[0].name)?;
    if let Some(failure) = clashing_ids(pair, &aligned) {
        return Ok(failure);
    }
    let release = aligned.release(runs, ROWS[0].name)?;
    let trial = &release.trial;
    if let Some(failure) = RowResult::of_finding(trial) {
        return Ok(failure);
    }
    let released = release.rivals(&aligned)?;
    let [first, later] = released.requests();
    let requests =
        format!("{} and {} were released in the same clock tick", name(first), name(later));
    let view = View::of(trial);
    // The references may have a collision too, so the usual data alone shows nothing.
    let has_id = |value: &String| value.contains(char::is_numeric);
    let sign = if !view.has_succeeded(first) || !view.has_succeeded(later) {
        "one got an error".into()
    } else if first.response.fields == later.response.fields
        && first.response.fields.values().any(has_id)
    {
        "both got the same response".into()
    } else if let Some(write) = skipped_write(trial) {
        format!("one `{}` stored nothing", write.label())
    } else {
        return Ok(RowResult::of_data(
            trial,
            format!("{requests}, and the stored data has the work of each."),
        ));
    };
    let reason = format!(
        "{requests}, and {sign}. Either their ids collide, or they should concern different objects."
    );
    Err(trial.lacks("the work of both", &reason))
}

/// A write that has stored nothing, unlike another of its kind, although no client has repeated its key.
fn skipped_write(trial: &Trial) -> Option<&Operation> {
    let mut seen = BTreeSet::new();
    let keys = trial.submissions.iter().filter_map(|request| request.payload.id.as_deref());
    let repeated: Vec<_> = keys.filter(|key| !seen.insert(*key)).collect();
    let writes: Vec<_> = writes(trial).into_iter().map(|call| trial.operation(call)).collect();
    writes.iter().copied().find(|write| {
        write.is_idle
            && writes.iter().any(|other| other.site == write.site && !other.is_idle)
            && !repeated.iter().any(|key| mentions(write, key))
    })
}

/// The second row. `None` if no copy of the request has arrived.
fn copy(trial: &Rc<Trial>, request: &Submission) -> Option<RowResult> {
    trial.submissions.iter().find(|copy| {
        let delivery = &trial.operation(copy.call).delivery;
        copy.payload.id == request.payload.id
            && delivery.packet.is_none()
            && delivery.arrived_ns.is_some()
    })?;
    let requests = format!("Two equal requests {}", name(request));
    if trial.checks.remarks.iter().any(|remark| matches!(remark, Remark::SecondRequest { .. })) {
        return Some(
            RowResult::fail(trial, format!("{requests} each changed the stored data."))
                .showing(Behaviour::CopiesDiverge),
        );
    }
    Some(RowResult::of_data(
        trial,
        format!("{requests} ran at once, and the stored data has the work of one."),
    ))
}

/// The third row, from the experiment with changed payloads that follows a fault-free run.
pub(super) fn changed_payload(trial: &Rc<Trial>) -> Option<RowResult> {
    let change = "a used id with another payload";
    RowResult::all(trial.checks.remarks.iter().filter_map(|remark| match remark {
        Remark::RefusedChange => {
            Some(RowResult::pass(trial, format!("The server refused {change}.")).showing(Behaviour::ChangeRefused))
        }
        Remark::AcceptedChange { server, request, is_certain: true } => {
            Some(RowResult::fail(trial, format!("{server} accepted {change} in `{request}`.")).showing(Behaviour::ChangeAccepted))
        }
        Remark::AcceptedChange { server, request, .. } => {
            let reason = format!(
                "{server} did not refuse {change} in `{request}`, but may have told the two apart."
            );
            Some(trial.lacks("a refusal", &reason).into())
        }
        _ => None,
    }))
    .map(RowResult::in_one_run)
}

/// The fourth row. A server crashes before each kind of write, but for the first if that prepares an operation before its response.
fn crashes(runs: &mut Runs<'_>, base: &Trial, writes: &[usize]) -> Vec<RowResult> {
    let mut sites = BTreeSet::new();
    let mut kinds = writes.to_vec();
    kinds.retain(|call| sites.insert(base.operation(*call).site));
    let answered_ns =
        base.submissions.first().map_or(0, |first| base.operation(first.call).end_ns());
    if kinds.len() > 1 && base.operation(kinds[0]).end_ns() <= answered_ns {
        kinds.remove(0);
    }
    if kinds.len() > CRASHES_MAX {
        runs.notes.insert(format!(
            "Row 4 has crashes before the last {CRASHES_MAX} of {} kinds of write.",
            kinds.len()
        ));
    }
    let mut results = Vec::new();
    for call in kinds.into_iter().rev().take(CRASHES_MAX) {
        let write = base.operation(call);
        let sender = &*write.host.name;
        let ledger = write.peer_name().unwrap_or_default();
        match crash(runs, base, call, &[ledger, sender]) {
            Ok(result) => results.push(result),
            Err(Unexercised(reason)) => {
                runs.notes.insert(format!(
                    "{ledger} stores operations, and its restart was not judged. {reason}"
                ));
            }
        }
        results.push(crash(runs, base, call, &[sender]).unwrap_or_else(Into::into));
    }
    results
}

fn crash(
    runs: &mut Runs<'_>,
    base: &Trial,
    call: usize,
    hosts: &[&str],
) -> Result<RowResult, Unexercised> {
    let trial = crash_before(runs, base, call, hosts)?;
    let summary = format!(
        "{} crashed just before `{}`. The stored data shows that no operation was lost or repeated.",
        hosts.join(" and "),
        base.operation(call).label()
    );
    Ok(RowResult::of_data(&trial, summary))
}
