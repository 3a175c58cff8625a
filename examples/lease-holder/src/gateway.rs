//! The gateway. It stores the routing rules and the operation behind each change.

use std::collections::BTreeMap;
use std::io;
use std::sync::{Arc, Mutex};

use axum::extract::State;
use axum::http::StatusCode;
use axum::routing::post;
use axum::{Json, Router};
use holdover::emit;
use holdover_model::event::{Event, Rejection};
use holdover_model::identity::{AttemptId, OperationId};
use holdover_model::intent::PayloadHash;
use holdover_model::lease::Holder;
use holdover_model::receipt::Receipt;
use holdover_model::resource::{ResourceId, ResourceVersion};
use serde::{Deserialize, Serialize};

use crate::Write;
use crate::http::serve;
use crate::log::{Log, never, or_give_up};

#[derive(Serialize, Deserialize)]
enum Entry {
    /// Only this holder may change the rule.
    Admits(ResourceId, Holder),
    /// A rule was changed.
    Changed(Receipt, String),
}

struct Gateway {
    log: Log<Entry>,
    admitted: BTreeMap<ResourceId, Holder>,
    versions: BTreeMap<ResourceId, ResourceVersion>,
    receipts: BTreeMap<OperationId, Receipt>,
}

type Shared = Arc<Mutex<Gateway>>;

/// Runs the gateway.
pub async fn run() {
    let gateway = Arc::new(Mutex::new(or_give_up(Gateway::open()).await));
    let router = Router::new()
        .route("/admit", post(admit))
        .route("/change", post(change))
        .route("/receipt", post(receipt))
        .with_state(gateway);
    never(serve(router).await).await;
}

/// Installs a fence that admits only this holder.
async fn admit(
    State(gateway): State<Shared>,
    Json((resource, holder)): Json<(ResourceId, Holder)>,
) -> Result<Json<()>, StatusCode> {
    let admitted = gateway.lock().expect("no handler panics").admit(resource, holder);
    or_give_up(admitted).await.map(Json).ok_or(StatusCode::CONFLICT)
}

async fn change(
    State(gateway): State<Shared>,
    Json(write): Json<Write>,
) -> Result<Json<Receipt>, StatusCode> {
    let receipt = gateway.lock().expect("no handler panics").change(write);
    or_give_up(receipt).await.map(Json).ok_or(StatusCode::CONFLICT)
}

/// Looks up the outcome of a change, up to a given attempt.
async fn receipt(
    State(gateway): State<Shared>,
    Json((operation_id, attempt_id)): Json<(OperationId, AttemptId)>,
) -> Json<Option<Receipt>> {
    let receipt = gateway.lock().expect("no handler panics").receipts.get(&operation_id).cloned();
    emit(Event::Reconciled { operation_id, attempt_id, committed: receipt.is_some() });
    Json(receipt)
}

impl Gateway {
    fn open() -> io::Result<Self> {
        let (log, entries) = Log::open("gateway")?;
        let mut gateway = Self {
            log,
            admitted: BTreeMap::new(),
            versions: BTreeMap::new(),
            receipts: BTreeMap::new(),
        };
        for entry in entries {
            gateway.remember(entry);
        }
        Ok(gateway)
    }

    fn write(&mut self, entry: Entry) -> io::Result<()> {
        self.log.append(&entry)?;
        self.remember(entry);
        Ok(())
    }

    fn remember(&mut self, entry: Entry) {
        match entry {
            Entry::Admits(resource, holder) => {
                self.admitted.insert(resource, holder);
            }
            Entry::Changed(receipt, _) => {
                self.versions.insert(receipt.resource.clone(), receipt.version_after);
                self.receipts.insert(receipt.operation_id.clone(), receipt);
            }
        }
    }

    /// Returns `None` if a later holder is already known.
    fn admit(&mut self, resource: ResourceId, holder: Holder) -> io::Result<Option<()>> {
        if self.admitted.get(&resource).is_some_and(|known| known.epoch >= holder.epoch) {
            return Ok(None);
        }
        self.write(Entry::Admits(resource.clone(), holder.clone()))?;
        emit(Event::FenceAdvanced { resource, epoch: holder.epoch, admits: Some(holder) });
        Ok(Some(()))
    }

    /// Returns `None` if this holder may not change the rule.
    fn change(&mut self, write: Write) -> io::Result<Option<Receipt>> {
        let Write { envelope, resource, holder, route } = write;
        let version = self.versions.get(&resource).copied().unwrap_or_default();
        if let Some(admitted) = self.admitted.get(&resource).filter(|known| **known != holder) {
            let reason = if holder.epoch < admitted.epoch {
                Rejection::StaleEpoch
            } else {
                Rejection::UnknownEpoch
            };
            let payload = None;
            emit(Event::EffectRejected { envelope, resource, holder, reason, version, payload });
            return Ok(None);
        }
        let receipt = Receipt {
            operation_id: envelope.operation_id,
            intent_hash: envelope.intent_hash,
            attempt_id: envelope.attempt_id,
            resource,
            holder,
            version_before: version,
            version_after: version.next(),
            payload_hash: PayloadHash::of(route.as_bytes()),
        };
        self.write(Entry::Changed(receipt.clone(), route))?;
        emit(Event::EffectCommitted { receipt: receipt.clone(), expected: None });
        Ok(Some(receipt))
    }
}
