//! A counterexample as plain numbered sentences.
//!
//! Each fault, timeout and event that matters to the broken rule becomes a clause. Ordinary
//! deliveries are left out. Consecutive clauses of one actor share a line if they fit, as in
//! "The authority grants the lease to worker-A at epoch 1, then declares worker-A ready."

use std::fmt::Write;

use holdover_model::check::{Counterexample, Happening, Moment};
use holdover_model::event::{Event, LeaseEnd, OperationStatus, Rejection};
use holdover_model::identity::{AttemptId, OperationId};
use holdover_model::invariant::InvariantId;
use holdover_model::role::{Actor, Signal};

use super::names::Names;

/// The width that a line of 100 columns leaves beside a number and a full stop.
const SENTENCE_COLUMNS: usize = 94;

/// The kind of the message that carries a write to the destination.
const WRITE_KIND: &str = "apply";

/// Formats the steps of `run` and the violation in which they end.
pub(super) fn story(run: &Counterexample) -> String {
    let names = Names::of(run);
    let rule = run.violation.invariant;
    let (lead, cycle) = run.steps.split_at(run.repeats_from.unwrap_or(run.steps.len()));
    let mut lines = sentences(lead, rule, &names);
    let cycle_start = lines.len();
    lines.extend(sentences(cycle, rule, &names));
    if run.repeats_from.is_some() && lines.len() == cycle_start {
        lines.push("Timers fire and messages arrive, but no work advances".to_owned());
    }
    let mut text = String::from("the shortest counterexample, without routine messages\n");
    for (index, line) in lines.iter().enumerate() {
        if index == cycle_start {
            text.push_str("     The following steps repeat forever:\n");
        }
        let _ = writeln!(text, "{:>3}. {line}.", index + 1);
    }
    let _ = writeln!(text, "  => {rule}: {}.", names.shorten(&run.violation.explanation));
    text
}

fn sentences(steps: &[Moment], rule: InvariantId, names: &Names) -> Vec<String> {
    let mut lines: Vec<String> = Vec::new();
    let mut last_subject = String::new();
    for step in steps {
        let subject = subject(step);
        let events = step.events.iter().filter(|event| matters(event, rule));
        let deeds = events.map(|event| event_clause(event, names));
        for clause in happening_clause(step, rule).into_iter().chain(deeds) {
            let clause = names.shorten(&clause);
            let sequel = format!(", then {clause}");
            match lines.last_mut() {
                Some(line)
                    if subject == last_subject && line.len() + sequel.len() <= SENTENCE_COLUMNS =>
                {
                    line.push_str(&sequel);
                }
                _ => lines.push(format!("{subject} {clause}")),
            }
            last_subject.clone_from(&subject);
        }
    }
    lines
}

fn subject(step: &Moment) -> String {
    let services = [Actor::Supervisor, Actor::Authority, Actor::Ledger, Actor::Destination];
    if step.happening == Happening::Term {
        "Time".to_owned()
    } else if matches!(step.happening, Happening::Signal(Signal::Effect(..))) {
        // A destination that shares the authority's store acts under the authority's name.
        "The destination".to_owned()
    } else if services.iter().any(|service| service.name() == step.actor) {
        format!("The {}", step.actor)
    } else {
        step.actor.clone()
    }
}

/// Whether a reader needs `event` to see how `rule` breaks.
fn matters(event: &Event, rule: InvariantId) -> bool {
    match event {
        Event::ApprovalGranted { .. } | Event::ApprovalUsed { .. } => {
            rule == InvariantId::ApprovalBound
        }
        Event::TakeoverComplete { .. } => rule == InvariantId::NoStaleEffect,
        // The send that follows says as much, unless the rule is about the record itself.
        Event::StatusChanged {
            from: OperationStatus::Prepared,
            to: OperationStatus::Dispatched,
            ..
        } => matches!(rule, InvariantId::CollisionBlocks | InvariantId::EveryOperationSettles),
        _ => true,
    }
}

/// Describes the cause of a step, unless it is routine or the step's events describe it.
fn happening_clause(step: &Moment, rule: InvariantId) -> Option<String> {
    match &step.happening {
        Happening::Delivery { post, is_doubled: true } => Some(format!(
            "receives the `{}` message from {}, which the network duplicates",
            post.kind, post.from
        )),
        // A write can pass the fence on arrival, and become stale before it is applied.
        Happening::Delivery { post, .. }
            if post.kind == WRITE_KIND && rule == InvariantId::NoStaleEffect =>
        {
            Some(format!("receives the write from {}", post.from))
        }
        Happening::Delivery { .. } => None,
        Happening::Loss(post) => {
            Some(format!("misses the `{}` message from {}, which is lost", post.kind, post.from))
        }
        Happening::Signal(signal) => signal_clause(signal, step),
        Happening::Term => Some("advances by one lease term".to_owned()),
        Happening::Crash | Happening::BackUp | Happening::Restore => Some(step.action.clone()),
    }
}

fn signal_clause(signal: &Signal, step: &Moment) -> Option<String> {
    let has_timeout_event =
        step.events.iter().any(|event| matches!(event, Event::OutcomeUnknown { .. }));
    match signal {
        Signal::JobTimeout(..) if has_timeout_event => None,
        Signal::Suspect(worker) => Some(format!("suspects that {worker} has failed")),
        Signal::ReuseId(_) => Some("reuses an operation's id for a changed request".to_owned()),
        Signal::Hang(_) => Some("hangs forever in its job, while its process lives on".to_owned()),
        Signal::Begin(_)
        | Signal::Effect(..)
        | Signal::Insert(..)
        | Signal::LeaseDeadline(..)
        | Signal::Recreate(_)
        | Signal::Restored(_) => None,
        Signal::FenceResend(..)
        | Signal::Forget(_)
        | Signal::InventEpoch(_)
        | Signal::JobTimeout(..)
        | Signal::LeaseIdle(..)
        | Signal::LeaseLapsed(..)
        | Signal::Misconfigure
        | Signal::RenewalDue(..)
        | Signal::Revoke(_)
        | Signal::SetClock { .. }
        | Signal::TaskTimeout(..)
        | Signal::Vanish => Some(step.action.clone()),
    }
}

/// Describes an event, to follow the name of the actor that emits it. Ids are not yet shortened.
fn event_clause(event: &Event, names: &Names) -> String {
    let on = names.on_resource(event);
    let request = names.for_request(event);
    match event {
        Event::IntentRequested { intent_hash, .. } => format!("makes {intent_hash:?}{on}"),
        Event::IntentAnswered { intent_hash, outcome } => {
            format!("gets the answer \"{}\" to {intent_hash:?}", outcome.as_str())
        }
        Event::LeaseGranted { lease, .. } => format!("grants the lease{on} to {}", lease.holder()),
        Event::LeaseRenewed { lease } => format!("renews the lease{on} for {}", lease.holder()),
        Event::LeaseEnded { holder, cause, .. } => match cause {
            LeaseEnd::Expired => format!("lets {}'s lease{on} expire", holder.worker),
            LeaseEnd::Revoked => format!("revokes {}'s lease{on}", holder.worker),
            LeaseEnd::Released => format!("releases {}'s lease{on}", holder.worker),
            LeaseEnd::TakenOver => format!("takes the lease{on} from {}", holder.worker),
        },
        Event::LeasesVoided { below, .. } => format!("voids every lease{on} below {below}"),
        Event::FenceAdvanced { admits: Some(holder), .. } => {
            format!("sets its fence{on} to admit {holder}")
        }
        Event::FenceAdvanced { admits: None, epoch, .. } => {
            format!("closes its fence{on} to {epoch}")
        }
        Event::TakeoverComplete { holder, .. } => format!("declares {} ready{on}", holder.worker),
        Event::OperationClaimed { operation_id, intent_hash, .. } => {
            format!("records {intent_hash:?} as {operation_id}")
        }
        Event::StatusChanged { operation_id, to, .. } => {
            format!("marks {operation_id} as \"{}\"", to.as_str())
        }
        Event::IdentityCollision { receipt } => format!(
            "finds that {} names both {:?} and {:?}",
            receipt.conflicting_operation_id, receipt.first_intent_hash, receipt.second_intent_hash
        ),
        Event::Dispatched { envelope, holder, .. } => {
            let write = attempt(&envelope.operation_id, envelope.attempt_id);
            format!("sends {write}{request} with {}", holder.epoch)
        }
        Event::EffectCommitted { receipt, .. } => {
            let write = attempt(&receipt.operation_id, receipt.attempt_id);
            format!("APPLIES {write}{request}{on} from {}", receipt.holder)
        }
        Event::ResourceRecreated { resource, .. } => {
            format!("has {resource} deleted and recreated by a third party")
        }
        Event::EffectRejected { envelope, holder, reason, .. } => {
            let write = attempt(&envelope.operation_id, envelope.attempt_id);
            format!("rejects {write} from {} because {}", holder.worker, objection(*reason))
        }
        Event::EffectReplayed { receipt, attempt_id } => {
            let write = attempt(&receipt.operation_id, *attempt_id);
            format!("answers {write} with its stored result{request}")
        }
        Event::OutcomeUnknown { operation_id, attempt_id } => {
            format!("times out on {}", attempt(operation_id, *attempt_id))
        }
        Event::Reconciled { operation_id, attempt_id, committed } => {
            let effect = if *committed { "took effect" } else { "had no effect" };
            format!("finds that {} {effect}", attempt(operation_id, *attempt_id))
        }
        Event::OperationCompleted { operation_id, .. } => {
            format!("reports that {operation_id}{request} succeeded")
        }
        Event::ApprovalGranted { approval_id, intent_hash } => {
            format!("gets {approval_id} for {intent_hash:?}")
        }
        Event::ApprovalUsed { approval_id, operation_id, .. } => {
            format!("accepts {approval_id} for {operation_id}")
        }
    }
}

/// Names an attempt. Only a retry needs a number.
fn attempt(operation_id: &OperationId, attempt_id: AttemptId) -> String {
    if attempt_id.0 > 1 {
        format!("{operation_id} (attempt {})", attempt_id.0)
    } else {
        operation_id.to_string()
    }
}

fn objection(reason: Rejection) -> &'static str {
    match reason {
        Rejection::StaleEpoch => "its epoch is old",
        Rejection::UnknownEpoch => "its epoch is unknown",
        Rejection::OtherWorker => "its epoch is another worker's",
        Rejection::Sealed => "the fence is closed",
        Rejection::VersionConflict => "the resource has changed",
        Rejection::IdentityCollision => "its id belongs to another request",
        Rejection::AttemptClosed => "the attempt is closed",
        Rejection::Misconfigured => "the fence is misconfigured",
    }
}
