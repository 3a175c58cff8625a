//! The HTTP API: `GET /bill` and `PUT /bill`.
//!
//! An update must name the current version, or it is rejected with 412. An update with a known key
//! gets the original response and has no effect.

use std::convert::Infallible;
use std::io;
use std::path::Path;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use axum::Router;
use axum::extract::State;
use axum::http::header::{ETAG, IF_MATCH};
use axum::http::{HeaderMap, StatusCode};
use axum::response::{IntoResponse, Response};
use axum::routing::get;
use holdover::net::TcpListener;
use holdover::world::fail_stop;
use hyper::server::conn::http1;
use hyper_util::rt::{TokioIo, TokioTimer};
use hyper_util::service::TowerToHyperService;
use serde::Serialize;

use crate::store::{Form, Store};

/// The header that carries the idempotency key.
pub const IDEMPOTENCY_KEY: &str = "idempotency-key";

/// The delay before a failed process restarts.
const RESTART_AFTER: Duration = Duration::from_millis(500);

/// The process is stopping because of a disk error.
#[derive(Debug, Serialize)]
pub struct DiskFailed {
    /// The error message.
    pub error: String,
}

/// A retry received the original response.
#[derive(Debug, Serialize)]
pub struct AnsweredAgain {
    /// The idempotency key.
    pub key: String,
}

/// An update was rejected because of a version mismatch.
#[derive(Debug, Serialize)]
pub struct Refused {
    /// The idempotency key.
    pub key: String,
}

type Shared = Arc<Mutex<Store>>;

/// Serves the bill stored in a directory.
pub async fn serve(directory: &Path, form: Form) -> Infallible {
    let served = match Store::open(directory, form) {
        Ok(store) => accept(store).await,
        Err(error) => Err(error),
    };
    match served {
        Ok(never) => never,
        Err(error) => give_up(&error).await,
    }
}

/// Restarts the process. After a disk error, only rereading the log shows what was persisted.
async fn give_up(error: &io::Error) -> Infallible {
    holdover::emit(DiskFailed { error: error.to_string() });
    fail_stop(RESTART_AFTER).await
}

async fn accept(store: Store) -> io::Result<Infallible> {
    let router =
        Router::new().route("/bill", get(show).put(update)).with_state(Arc::new(Mutex::new(store)));
    let service = TowerToHyperService::new(router);
    let listener = TcpListener::bind("0.0.0.0:80").await?;
    loop {
        let (stream, _) = listener.accept().await?;
        let connection = http1::Builder::new()
            // The `Date` header reads the real clock, which would make runs nondeterministic.
            .auto_date_header(false)
            .timer(TokioTimer::new())
            .serve_connection(TokioIo::new(stream), service.clone());
        tokio::spawn(connection);
    }
}

async fn show(State(store): State<Shared>) -> Response {
    let bill = store.lock().expect("no handler panics").bill();
    (etag(bill.version), bill.cents.to_string()).into_response()
}

async fn update(State(store): State<Shared>, headers: HeaderMap, body: String) -> Response {
    let header = |name| headers.get(name).and_then(|value| value.to_str().ok());
    let (Some(key), Some(seen)) = (header(IDEMPOTENCY_KEY), header(IF_MATCH.as_str())) else {
        return StatusCode::PRECONDITION_REQUIRED.into_response();
    };
    let Ok(cents) = body.parse() else { return StatusCode::BAD_REQUEST.into_response() };
    let updated = try_update(&mut store.lock().expect("no handler panics"), key, seen, cents);
    match updated {
        Ok(response) => response,
        Err(error) => match give_up(&error).await {},
    }
}

fn try_update(store: &mut Store, key: &str, seen: &str, cents: u64) -> io::Result<Response> {
    if let Some(version) = store.version_of(key) {
        holdover::emit(AnsweredAgain { key: key.to_owned() });
        return Ok((StatusCode::NO_CONTENT, etag(version)).into_response());
    }
    let version = store.bill().version;
    if seen != quoted(version) {
        holdover::emit(Refused { key: key.to_owned() });
        return Ok((StatusCode::PRECONDITION_FAILED, etag(version)).into_response());
    }
    let version = store.update(key, cents)?;
    Ok((StatusCode::NO_CONTENT, etag(version)).into_response())
}

fn etag(version: u64) -> [(axum::http::HeaderName, String); 1] {
    [(ETAG, quoted(version))]
}

fn quoted(version: u64) -> String {
    format!("\"{version}\"")
}
