//! The billing service. `PUT /cards/{card}` sets a limit and `GET /changes` lists the changes.
//!
//! A worker takes a lease with `POST /cards/{card}/lease` before it changes a limit.

use std::collections::BTreeMap;
use std::io;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use axum::extract::{Path, State};
use axum::http::StatusCode;
use axum::routing::{get, post, put};
use axum::{Json, Router};
use serde::{Deserialize, Serialize};
use tokio::net::TcpListener;

/// The lease duration.
const LEASE_LASTS: Duration = Duration::from_millis(500);

/// A time-limited right to change a card.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Lease {
    /// The lease holder.
    pub worker: String,
    /// Increases with each lease on a card.
    pub epoch: u64,
    /// The card's limit when the lease was granted.
    pub limit: u64,
}

/// A request to change a limit.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Order {
    /// The new limit.
    pub limit: u64,
    /// The approval ticket.
    pub ticket: String,
    /// The idempotency key. A repeated key returns the original change and has no effect.
    pub key: String,
    /// The lease epoch. An order without one is not fenced.
    pub epoch: Option<u64>,
}

/// An applied change.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Change {
    /// The card.
    pub card: String,
    /// Its new limit.
    pub limit: u64,
    /// The approval ticket.
    pub ticket: String,
}

#[derive(Default)]
struct Books {
    cards: BTreeMap<String, Card>,
    changes: Vec<Change>,
    /// The index of each change, by idempotency key.
    known: BTreeMap<String, usize>,
}

#[derive(Default)]
struct Card {
    limit: u64,
    epoch: u64,
    held: Option<(String, Instant)>,
}

type Billing = Arc<Mutex<Books>>;

type Answer<T> = Result<Json<T>, (StatusCode, String)>;

/// Serves at this address until a fatal error occurs.
///
/// # Errors
///
/// Fails if the address is in use.
pub async fn serve(address: &str) -> io::Result<()> {
    let service = Router::new()
        .route("/cards/{card}/lease", post(lease))
        .route("/cards/{card}", put(change))
        .route("/changes", get(changes))
        .with_state(Billing::default());
    axum::serve(TcpListener::bind(address).await?, service).await
}

async fn lease(
    State(billing): State<Billing>,
    Path(name): Path<String>,
    Json(worker): Json<String>,
) -> Answer<Lease> {
    let mut books = billing.lock().unwrap_or_else(PoisonError::into_inner);
    let card = books.cards.entry(name).or_default();
    let now = Instant::now();
    if let Some((other, until)) = &card.held
        && *other != worker
        && now < *until
    {
        return Err(refused(format!("{other} is at work on this card")));
    }
    card.epoch += 1;
    card.held = Some((worker.clone(), now + LEASE_LASTS));
    Ok(Json(Lease { worker, epoch: card.epoch, limit: card.limit }))
}

async fn change(
    State(billing): State<Billing>,
    Path(name): Path<String>,
    Json(order): Json<Order>,
) -> Answer<Change> {
    let mut books = billing.lock().unwrap_or_else(PoisonError::into_inner);
    if let Some(place) = books.known.get(&order.key) {
        return Ok(Json(books.changes[*place].clone()));
    }
    let card = books.cards.entry(name.clone()).or_default();
    if order.epoch.is_some_and(|epoch| epoch != card.epoch) {
        return Err(refused("another worker now holds this card".into()));
    }
    card.limit = order.limit;
    let change = Change { card: name, limit: order.limit, ticket: order.ticket };
    let place = books.changes.len();
    books.known.insert(order.key, place);
    books.changes.push(change.clone());
    Ok(Json(change))
}

async fn changes(State(billing): State<Billing>) -> Json<Vec<Change>> {
    Json(billing.lock().unwrap_or_else(PoisonError::into_inner).changes.clone())
}

fn refused(why: String) -> (StatusCode, String) {
    (StatusCode::CONFLICT, why)
}
