//! The JSON bodies that the hosts exchange.

use serde::{Deserialize, Serialize};

/// A change that an agent wants.
#[derive(Serialize, Deserialize)]
pub(crate) struct Intent {
    /// The agent's own name for the change, which its retries repeat.
    pub(crate) request_id: String,
    pub(crate) resource: String,
    pub(crate) value: i64,
}

/// An entry of the ledger.
#[derive(Serialize, Deserialize)]
pub(crate) struct Operation {
    #[serde(rename = "operation_id")]
    pub(crate) id: String,
    pub(crate) intent_hash: String,
    pub(crate) resource: String,
    pub(crate) value: i64,
    pub(crate) status: Status,
}

/// How far an operation has come.
#[derive(Clone, Copy, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Status {
    /// No worker has sent it.
    Prepared,
    /// A worker may have sent it.
    Dispatched,
    /// The ledger has its receipt.
    Committed,
}

/// A lease, or the fence that admits it.
#[derive(Serialize, Deserialize)]
pub(crate) struct Lease {
    pub(crate) epoch: i64,
}

/// A worker's write. Its headers name the operation and the worker.
#[derive(Serialize, Deserialize)]
pub(crate) struct Mutation {
    pub(crate) intent_hash: String,
    pub(crate) resource: String,
    pub(crate) value: i64,
    pub(crate) epoch: i64,
}

/// The destination's record of an effect.
#[derive(Serialize, Deserialize)]
pub(crate) struct Receipt {
    pub(crate) operation_id: String,
    pub(crate) intent_hash: String,
    pub(crate) worker: String,
    pub(crate) epoch: i64,
    /// The version of the resource that the effect produced.
    pub(crate) version: i64,
}
