//! The service. `POST /seats` sells a seat for an order id; `GET /seats` lists the orders by seat.

use std::error::Error;
use std::path::Path;
use std::sync::{Arc, Mutex, PoisonError};

use axum::extract::State;
use axum::http::StatusCode;
use axum::routing::get;
use axum::{Json, Router};
use rusqlite::{Connection, OptionalExtension as _};
use tokio::net::TcpListener;
use tokio::task::spawn_blocking;
use uuid::Uuid;

/// The buggy and fixed ways to sell a seat.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Form {
    /// Buggy: reads the next free seat, then records the sale separately.
    InTwoSteps,
    /// Fixed: does both in one transaction, which also deduplicates orders.
    InOneStep,
}

#[derive(Clone)]
struct Office {
    store: Arc<Mutex<Connection>>,
    form: Form,
}

type Answer<T> = Result<Json<T>, (StatusCode, String)>;

/// Sells seats at this address until a fatal error occurs.
///
/// # Errors
///
/// Fails if the database cannot be opened or the address is in use.
pub async fn serve(
    address: &str,
    store: &Path,
    form: Form,
) -> Result<(), Box<dyn Error + Send + Sync>> {
    let store = Connection::open(store)?;
    store.pragma_update(None, "journal_mode", "WAL")?;
    store.pragma_update(None, "synchronous", "FULL")?;
    store.execute("CREATE TABLE IF NOT EXISTS seats (seat INTEGER, for_order TEXT)", ())?;
    let office = Office { store: Arc::new(Mutex::new(store)), form };
    let service = Router::new().route("/seats", get(list).post(sell)).with_state(office);
    axum::serve(TcpListener::bind(address).await?, service).await?;
    Ok(())
}

async fn sell(State(office): State<Office>, order: String) -> Answer<u32> {
    let order = Uuid::parse_str(&order)
        .map_err(|problem| (StatusCode::BAD_REQUEST, problem.to_string()))?
        .to_string();
    match office.form {
        Form::InTwoSteps => {
            let seat = office.ask(|store| next_seat(store)).await?;
            office.ask(move |store| write_down(store, seat.0, &order)).await
        }
        Form::InOneStep => {
            office
                .ask(move |store| {
                    let transaction = store.transaction()?;
                    let seat = match seat_of(&transaction, &order)? {
                        Some(seat) => seat,
                        None => write_down(&transaction, next_seat(&transaction)?, &order)?,
                    };
                    transaction.commit()?;
                    Ok(seat)
                })
                .await
        }
    }
}

async fn list(State(office): State<Office>) -> Answer<Vec<(u32, String)>> {
    office
        .ask(|store| {
            let mut seats = store.prepare("SELECT seat, for_order FROM seats ORDER BY seat")?;
            let seats = seats.query_map((), |row| Ok((row.get(0)?, row.get(1)?)))?;
            seats.collect()
        })
        .await
}

fn next_seat(store: &Connection) -> rusqlite::Result<u32> {
    store.query_row("SELECT count(*) + 1 FROM seats", (), |row| row.get(0))
}

fn seat_of(store: &Connection, order: &str) -> rusqlite::Result<Option<u32>> {
    let seat = "SELECT seat FROM seats WHERE for_order = ?1";
    store.query_row(seat, [order], |row| row.get(0)).optional()
}

fn write_down(store: &Connection, seat: u32, order: &str) -> rusqlite::Result<u32> {
    store.execute("INSERT INTO seats (seat, for_order) VALUES (?1, ?2)", (seat, order))?;
    Ok(seat)
}

impl Office {
    /// Runs a query on the blocking thread pool.
    async fn ask<T: Send + 'static>(
        &self,
        question: impl FnOnce(&mut Connection) -> rusqlite::Result<T> + Send + 'static,
    ) -> Answer<T> {
        let store = Arc::clone(&self.store);
        let ask = move || question(&mut store.lock().unwrap_or_else(PoisonError::into_inner));
        let failed = |problem: String| (StatusCode::INTERNAL_SERVER_ERROR, problem);
        let answer = spawn_blocking(ask).await.map_err(|problem| failed(problem.to_string()))?;
        answer.map(Json).map_err(|problem| failed(problem.to_string()))
    }
}
