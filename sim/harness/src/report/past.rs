//! Events as what has happened: for those who read a run as a story. Of what an event says it has only what
//! a story needs; a timeline has the rest.

use holdover_events::event::{Event, LeaseEnd};
use holdover_events::resource::ResourceId;

use super::timeline;
use crate::world::Record;

/// How long an event may be that is told in full.
const COLUMNS_MAX: usize = 160;

/// An event as a clause in the past. Of a resource that everything is `about` nothing more is said.
pub(super) fn said(record: &Record, about: Option<&str>) -> String {
    let host = &record.host;
    if let Some(event) = record.event.known() {
        return of(host, event, about);
    }
    let event = record.event.to_string();
    if event.chars().count() <= COLUMNS_MAX {
        return format!("{host} reported {event}");
    }
    let cut: String = event.chars().take(COLUMNS_MAX).collect();
    format!("{host} reported {cut}...")
}

fn of(host: &str, event: &Event, about: Option<&str>) -> String {
    let with = |word: &str, resource: &ResourceId| match about {
        Some(about) if about == resource.as_str() => String::new(),
        _ => format!(" {word} {resource}"),
    };
    match event {
        Event::LeaseGranted { lease, .. } => {
            let (on, epoch) = (with("on", &lease.resource), lease.epoch);
            format!("{} got the lease{on}, at {epoch}", lease.worker)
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
            format!("{} was told that it is ready{on}, at {epoch}", holder.worker)
        }
        Event::EffectCommitted { receipt, .. } => {
            let (to, id) = (with("to", &receipt.resource), &receipt.operation_id);
            format!("the write{to} of {} landed ({id})", receipt.holder)
        }
        Event::EffectRejected { envelope, resource, holder, reason, .. } => {
            let (to, id) = (with("to", resource), &envelope.operation_id);
            format!("the write{to} of {holder} was rejected ({id}): {}", reason.as_str())
        }
        Event::OperationClaimed { operation_id, intent_hash, .. } => {
            format!("{host} took {operation_id} for the name of the intent {intent_hash:?}")
        }
        Event::Dispatched { envelope, holder, .. } => format!(
            "{} sent {} for the intent {:?}",
            holder.worker, envelope.operation_id, envelope.intent_hash
        ),
        Event::StatusChanged { operation_id, to, .. } => {
            format!("{host} noted of {operation_id}: {}", to.as_str())
        }
        Event::IntentAnswered { outcome, .. } => format!("{host} was told: {}", outcome.as_str()),
        Event::Reconciled { operation_id, committed, .. } => {
            let has = if *committed { "has had its" } else { "has no" };
            format!("{host} said that {operation_id} {has} effect")
        }
        Event::ApprovalUsed { approval_id, operation_id, .. } => {
            format!("{operation_id} left with the consent {approval_id}")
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
            let told = event.to_string();
            let told =
                about.map_or_else(|| told.clone(), |about| timeline::shortened(&told, about));
            format!("{host} reported: {told}")
        }
    }
}
