//! Reads the rows of a database server, from a host of the simulation.

use std::sync::Arc;
use std::time::Duration;

use holdover_history::rows::Table;

use super::definition::{Database, Engine};
use super::query::Failure;
use super::{mysql, postgres};
use crate::time::{sleep, timeout};
use crate::wire::site_role;

/// A server that has just restarted may refuse connections for a while.
const ATTEMPTS: u32 = 5;
const ATTEMPT_GAP: Duration = Duration::from_secs(3);
const ATTEMPT_TIMEOUT: Duration = Duration::from_secs(10);

/// The longest time that [`tables`] takes.
pub(crate) const READ_TIMEOUT: Duration =
    ATTEMPT_GAP.saturating_add(ATTEMPT_TIMEOUT).saturating_mul(ATTEMPTS);

/// The reason why a server's rows were not read.
#[derive(Debug)]
pub(crate) enum Unread {
    /// It has a replica, or is one. The rows of other servers can still be compared.
    Replicated,
    /// The error of the last attempt.
    Failed(String),
}

/// The tables of a database on one of its hosts.
pub(crate) async fn tables(database: &Database, host: &str) -> Result<Vec<Table>, Unread> {
    let address = format!("{host}:{}", database.port);
    let role = Arc::from(site_role(host));
    let mut reason = String::new();
    for _ in 0..ATTEMPTS {
        let read = async {
            match database.engine {
                Engine::Postgres => postgres::tables(&address, &role).await,
                Engine::MySql => mysql::tables(&address, &role).await,
                Engine::Sqlite => Ok(Vec::new()),
            }
        };
        reason = match timeout(ATTEMPT_TIMEOUT, read).await {
            Ok(Ok(tables)) => return Ok(tables),
            Ok(Err(Failure::Replicated)) => return Err(Unread::Replicated),
            Ok(Err(Failure::Transient(reason))) => reason,
            Err(_) => "it did not respond".into(),
        };
        sleep(ATTEMPT_GAP).await;
    }
    Err(Unread::Failed(reason))
}
