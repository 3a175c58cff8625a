//! The MCP server: a tool that raises the limit of a card.
//!
//! Billing accepts only absolute limits, so the adapter takes a lease on the card, adds to the
//! current limit and submits the new value.

use reqwest::{Client, RequestBuilder};
use rmcp::handler::server::tool::RequestId;
use rmcp::handler::server::wrapper::{Json, Parameters};
use rmcp::{schemars, tool, tool_router};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use tokio::sync::Mutex;

use crate::billing::{Change, Lease, Order};

/// The adapter's safeguards against duplicate and concurrent raises.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Form {
    /// Buggy: checks the lease and then writes, with the request id as the idempotency key.
    ChecksFirst,
    /// Buggy: checks the lease and then writes, with the ticket as the idempotency key.
    KnowsTickets,
    /// Fixed: also sends the lease epoch, which billing rejects if a newer lease exists.
    Fenced,
}

/// The arguments of `raise_limit`.
#[derive(Debug, Deserialize, schemars::JsonSchema)]
pub struct Raise {
    /// The card.
    pub card: Card,
    /// By how much, in cents.
    #[schemars(range(min = 1, max = 100_000))]
    pub by: u64,
    /// The ticket in which this was approved. There is one for each raise.
    #[schemars(length(min = 1))]
    pub ticket: String,
}

/// Whose card it is.
#[derive(Clone, Copy, Debug, Deserialize, schemars::JsonSchema)]
#[serde(rename_all = "kebab-case")]
pub enum Card {
    /// The one for travels.
    Travel,
    /// The one for the office.
    Office,
}

/// The result of `raise_limit`.
#[derive(Debug, Serialize, schemars::JsonSchema)]
pub struct Raised {
    /// The ticket for which it was.
    pub ticket: String,
    /// The new limit, in cents.
    pub limit: u64,
}

/// One of several identical workers.
pub struct Adapter {
    worker: String,
    billing: String,
    form: Form,
    client: Client,
    /// Serializes this worker's raises.
    turn: Mutex<()>,
}

#[tool_router(server_handler)]
impl Adapter {
    /// Creates a uniquely named worker that calls billing at a URL such as `http://billing`.
    pub fn new(worker: &str, billing: &str, form: Form) -> Self {
        let (worker, billing) = (worker.into(), billing.into());
        Self { worker, billing, form, client: Client::new(), turn: Mutex::new(()) }
    }

    #[tool(description = "Raises the spending limit of a card")]
    async fn raise_limit(
        &self,
        Parameters(Raise { card, by, ticket }): Parameters<Raise>,
        RequestId(request): RequestId,
    ) -> Result<Json<Raised>, String> {
        let _turn = self.turn.lock().await;
        let card = match card {
            Card::Travel => "travel",
            Card::Office => "office",
        };
        let card = format!("{}/cards/{card}", self.billing);
        let lease = self.client.post(format!("{card}/lease")).json(&self.worker);
        let Lease { epoch, limit, .. } = ask(lease).await?;
        let (key, epoch) = match self.form {
            Form::ChecksFirst => (format!("{}/{request}", self.worker), None),
            Form::KnowsTickets => (ticket.clone(), None),
            Form::Fenced => (ticket.clone(), Some(epoch)),
        };
        let order = Order { limit: limit + by, ticket, key, epoch };
        let Change { ticket, limit, .. } = ask(self.client.put(card).json(&order)).await?;
        Ok(Json(Raised { ticket, limit }))
    }
}

async fn ask<T: DeserializeOwned>(request: RequestBuilder) -> Result<T, String> {
    let answer = request.send().await.map_err(|problem| problem.to_string())?;
    if !answer.status().is_success() {
        return Err(answer.text().await.unwrap_or_default());
    }
    answer.json().await.map_err(|problem| problem.to_string())
}
