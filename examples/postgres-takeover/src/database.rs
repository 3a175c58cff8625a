//! A database connection with a timeout on every call.

use std::time::Duration;

use anyhow::Result;
use tokio::sync::Mutex;
use tokio::task::AbortHandle;
use tokio::time::timeout;
use tokio_postgres::types::{ToSql, Type};
use tokio_postgres::{Client, NoTls, Row};

/// The time after which the outcome of a call is unknown.
const TIMEOUT: Duration = Duration::from_secs(5);

/// A parameter that knows its type, so that a statement takes one round trip.
pub(crate) trait Value: Sync {
    fn typed(&self) -> (&(dyn ToSql + Sync), Type);
}

impl Value for i64 {
    fn typed(&self) -> (&(dyn ToSql + Sync), Type) {
        (self, Type::INT8)
    }
}

impl Value for String {
    fn typed(&self) -> (&(dyn ToSql + Sync), Type) {
        (self, Type::TEXT)
    }
}

/// It connects on first use, and again after each error.
pub(crate) struct Database {
    url: String,
    idle: Mutex<Option<Connection>>,
}

impl Database {
    pub(crate) fn new(url: &str) -> Self {
        Self { url: url.into(), idle: Mutex::new(None) }
    }

    /// Runs a statement that returns at most one row.
    pub(crate) async fn query(&self, sql: &str, values: &[&dyn Value]) -> Result<Option<Row>> {
        let values: Vec<_> = values.iter().map(|value| value.typed()).collect();
        let call = async {
            let mut idle = self.idle.lock().await;
            let connection = match idle.take() {
                Some(connection) => connection,
                None => Connection::open(&self.url).await?,
            };
            let row = connection.client.query_typed_opt(sql, &values).await?;
            *idle = Some(connection);
            Ok(row)
        };
        timeout(TIMEOUT, call).await?
    }
}

struct Connection {
    client: Client,
    driver: AbortHandle,
}

impl Connection {
    async fn open(url: &str) -> Result<Self> {
        let (client, driver) = tokio_postgres::connect(url, NoTls).await?;
        Ok(Self { client, driver: tokio::spawn(driver).abort_handle() })
    }
}

impl Drop for Connection {
    fn drop(&mut self) {
        // The task would otherwise keep waiting for a lost response.
        self.driver.abort();
    }
}
