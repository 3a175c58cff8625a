//! Short past-tense descriptions of events, for explanations. The timeline has the full events.

use holdover_events::event::{Event, LeaseEnd};
use holdover_events::resource::ResourceId;

use super::timeline;
use crate::world::Record;

/// Longer events are truncated.
const COLUMNS_MAX: usize = 160;

/// Describes an event as a clause, omitting the resource that the whole explanation is `about`.
pub(super) fn narration(record: &Record, about: Option<&str>) -> String {
    let host = &record.host;
    if let Some(event) = record.event.known() {
        return of(host, event, about);
    }
    let event = record.event.to_string();
    if event.chars().count() <= COLUMNS_MAX {
        return format!("{host} emitted {event}");
    }
    let cut: String = event.chars().take(COLUMNS_MAX).collect();
    format!("{host} emitted {cut}...")
}

fn of(host: &str, event: &Event, about: Option<&str>) -> String {
    let with = |word: &str, resource: &ResourceId| match about {
        Some(about) if about == resource.as_str() => String::new(),
        _ => format!(" {word} {resource}"),
    };
    match event {
        Event::LeaseGranted { lease, .. } => {
            let (on, epoch) = (with("on", &lease.resource), lease.epoch);
            format!("{} acquired the lease{on} at {epoch}", lease.worker)
        }
        Event::LeaseRenewed { lease } => {
            format!("the lease{} of {} was renewed", with("on", &lease.resource), lease.holder())
        }
        Event::LeaseEnded { resource, holder, cause, .. } => {
            let was = if *cause == LeaseEnd::Expired { "" } else { "was " };
            format!("the lease{} of {holder} {was}{}", with("on", resource), cause.as_str())
        }
        Event::TakeoverComplete { resource, holder } => {
            let (on, epoch) = (with("for", resource), holder.epoch);
            format!("{} became ready{on} at {epoch}", holder.worker)
        }
        Event::EffectCommitted { receipt, .. } => {
            let (to, id) = (with("to", &receipt.resource), &receipt.operation_id);
            format!("the write{to} by {} committed ({id})", receipt.holder)
        }
        Event::EffectRejected { envelope, resource, holder, reason, .. } => {
            let (to, id) = (with("to", resource), &envelope.operation_id);
            format!("the write{to} by {holder} was rejected ({id}): {}", reason.as_str())
        }
        Event::OperationClaimed { operation_id, intent_hash, .. } => {
            format!("{host} claimed {operation_id} for intent {intent_hash:?}")
        }
        Event::Dispatched { envelope, holder, .. } => format!(
            "{} sent {} for intent {:?}",
            holder.worker, envelope.operation_id, envelope.intent_hash
        ),
        Event::StatusChanged { operation_id, to, .. } => {
            format!("{host} marked {operation_id} as {}", to.as_str())
        }
        Event::IntentAnswered { outcome, .. } => {
            format!("{host} received the response: {}", outcome.as_str())
        }
        Event::Reconciled { operation_id, committed, .. } => {
            let has = if *committed { "has" } else { "has not" };
            format!("{host} reported that {operation_id} {has} committed")
        }
        Event::ApprovalUsed { approval_id, operation_id, .. } => {
            format!("{operation_id} used the approval {approval_id}")
        }
        Event::OperationCompleted { operation_id, worker, receipt, .. } => match receipt {
            Some(receipt) if receipt.operation_id != *operation_id => format!(
                "{worker} completed {operation_id} with the receipt of {}",
                receipt.operation_id
            ),
            Some(_) => format!("{worker} completed {operation_id} with a receipt"),
            None => format!("{worker} completed {operation_id} without a receipt"),
        },
        event => {
            let description = event.to_string();
            let description = about.map_or_else(
                || description.clone(),
                |about| timeline::shortened(&description, about),
            );
            format!("{host} emitted: {description}")
        }
    }
}
