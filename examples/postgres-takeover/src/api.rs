//! `POST /changes`, which queues one change for each idempotency key.

use std::sync::Arc;

use axum::extract::State;
use axum::http::{HeaderMap, StatusCode};
use axum::routing::post;
use axum::{Json, Router};
use serde::Deserialize;
use uuid::Uuid;

use crate::Bug;
use crate::database::Database;

/// Returns no row if the id already stands for another change.
const QUEUE: &str = "
    INSERT INTO changes (operation_id, account, cents) VALUES ($1, $2, $3)
    ON CONFLICT (operation_id) DO UPDATE SET operation_id = $1
    WHERE changes.account = $2 AND changes.cents = $3
    RETURNING id";

#[derive(Deserialize)]
struct Change {
    account: String,
    cents: i64,
}

pub(crate) fn routes(database: Database, bug: Bug) -> Router {
    Router::new().route("/changes", post(submit)).with_state((Arc::new(database), bug))
}

async fn submit(
    State((database, bug)): State<(Arc<Database>, Bug)>,
    headers: HeaderMap,
    Json(Change { account, cents }): Json<Change>,
) -> StatusCode {
    let Some(key) = headers.get("idempotency-key").and_then(|key| key.to_str().ok()) else {
        return StatusCode::BAD_REQUEST;
    };
    let operation_id =
        if bug == Bug::NewIdOnRetry { Uuid::new_v4().to_string() } else { key.to_owned() };
    match database.query(QUEUE, &[&operation_id, &account, &cents]).await {
        Ok(Some(_)) => StatusCode::ACCEPTED,
        Ok(None) => StatusCode::UNPROCESSABLE_ENTITY,
        Err(error) => {
            tracing::warn!("the change may not be queued: {error}");
            StatusCode::SERVICE_UNAVAILABLE
        }
    }
}
