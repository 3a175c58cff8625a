//! The worker. It applies changes one at a time, each under a lease on its rule.
//!
//! It logs its actions as it would in production, and holdover reads those logs as events.

use std::time::Duration;

use holdover::point;
use holdover::time::sleep;
use holdover_model::identity::WorkerId;
use holdover_model::receipt::Receipt;
use holdover_receipts::receipt;

use crate::http::{Problem, ask};
use crate::{Form, Write};

/// The polling interval when no change is pending.
const PAUSE: Duration = Duration::from_millis(100);

/// Processes changes indefinitely.
pub async fn run(name: &str, form: Form) {
    let worker = WorkerId::new(name);
    loop {
        match ask::<Option<Write>>("leases", "/next", &worker).await {
            // A failed change is reassigned when its lease expires.
            Ok(Some(write)) => drop(perform(write, form).await),
            _ => sleep(PAUSE).await,
        }
    }
}

async fn perform(write: Write, form: Form) -> Result<(), Problem> {
    let holder = write.holder.clone();
    // The previous holder may have applied the change without reporting it.
    let before = (&write.envelope.operation_id, write.envelope.attempt_id);
    let receipt = match ask("gateway", "/receipt", &before).await? {
        Some(receipt) => receipt,
        None => change(write, form).await?,
    };
    ask("leases", "/finished", &(receipt, holder)).await
}

async fn change(write: Write, form: Form) -> Result<Receipt, Problem> {
    let Write { envelope, resource, holder, .. } = write.clone();
    let (operation_id, attempt_id) = (envelope.operation_id, envelope.attempt_id.0);
    if form == Form::AsksFirst {
        let is_mine: bool = ask("leases", "/is-held", &(&resource, &holder)).await?;
        if !is_mine {
            return Err(Problem::Refused);
        }
    }
    receipt!(Dispatched {
        operation_id,
        intent_hash: envelope.intent_hash,
        attempt_id,
        resource,
        worker: holder.worker,
        epoch: holder.epoch.0,
        run_id: envelope.run_id,
        call_id: envelope.call_id,
        approval_id: envelope.approval_id,
    });
    point("before-apply").await;
    let receipt = ask("gateway", "/change", &write).await;
    if let Err(Problem::Silence) = receipt {
        receipt!(OutcomeUnknown { operation_id, attempt_id });
    }
    receipt
}
