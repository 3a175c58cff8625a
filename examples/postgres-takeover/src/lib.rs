//! A service that changes spending limits. Each replica accepts changes over HTTP, and applies them in the background.

mod api;
mod database;
mod worker;

use tokio::net::TcpListener;

use crate::database::Database;

/// A safeguard to leave out, which the variable `BUG` selects.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Bug {
    None,
    /// The worker checks its lease in one statement, and writes in another.
    CheckThenWrite,
    /// Each request gets a new operation id, even if it is a retry.
    NewIdOnRetry,
}

impl Bug {
    fn from_env() -> anyhow::Result<Self> {
        match std::env::var("BUG").as_deref() {
            Err(_) | Ok("none") => Ok(Self::None),
            Ok("check-then-write") => Ok(Self::CheckThenWrite),
            Ok("new-id-on-retry") => Ok(Self::NewIdOnRetry),
            Ok(other) => {
                anyhow::bail!("BUG is {other}; expected none, check-then-write or new-id-on-retry")
            }
        }
    }
}

/// Runs one replica on port 8000.
///
/// # Errors
///
/// Fails if the port is in use, or if `BUG` names no bug.
pub async fn run(database_url: &str) -> anyhow::Result<()> {
    let bug = Bug::from_env()?;
    let listener = TcpListener::bind("0.0.0.0:8000").await?;
    tokio::spawn(worker::run(Database::new(database_url), bug));
    Ok(axum::serve(listener, api::routes(Database::new(database_url), bug)).await?)
}
