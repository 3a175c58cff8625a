//! Receipts in the structured content of a tool result.
//!
//! A receipt is stored under [`KEY`], beside the tool's other output, with the same field names as
//! in logs. A client can check which operation it belongs to and store it as evidence.
//!
//! ```
//! use holdover_mcp::receipt;
//! use rmcp::model::CallToolResult;
//! use serde_json::json;
//!
//! let answer = CallToolResult::structured(json!({ "url": "https://example.com/hook", "receipt": {
//!     "operation_id": "op_019930f2", "intent_hash": format!("sha256:{}", "09c4".repeat(16)), "attempt_id": 2,
//!     "resource": "payments/production/webhook/account-418", "worker": "worker-B", "epoch": 42,
//!     "version_before": 27, "version_after": 28,
//! }}));
//! let receipt = receipt::read(&answer)?;
//! assert_eq!(receipt.operation_id.as_str(), "op_019930f2");
//! assert_eq!(receipt::read(&CallToolResult::structured(json!({ "receipt": receipt::write(&receipt) })))?, receipt);
//!
//! let error = receipt::read(&CallToolResult::structured(json!({ "ok": true }))).unwrap_err();
//! assert_eq!(error.to_string(), "no receipt: expected an object `receipt` in the structured content");
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```

use holdover_model::event::line::{Field, Fields, LineError};
use holdover_model::event::{Event, EventKind};
use holdover_model::receipt::Receipt;
use rmcp::model::CallToolResult;
use serde::Deserialize as _;
use serde_json::Value;
use thiserror::Error;

/// The key of the receipt in the structured content.
pub const KEY: &str = "receipt";

/// An error reading a receipt.
#[derive(Clone, PartialEq, Eq, Debug, Error)]
pub enum ReceiptError {
    /// The result has no receipt.
    #[error("no receipt: expected an object `{KEY}` in the structured content")]
    Missing,
    /// A field is missing or invalid.
    #[error("the receipt cannot be read: {0}")]
    Malformed(#[from] LineError),
}

/// Converts a receipt to a JSON object.
pub fn write(receipt: &Receipt) -> Value {
    let event = Event::EffectCommitted { receipt: receipt.clone(), expected: None };
    serde_json::to_value(Fields::from(&event)).expect("names, texts and numbers are plain data")
}

/// Reads the receipt from a tool result.
///
/// # Errors
///
/// Returns an error if the receipt is missing or does not identify an effect.
pub fn read(answer: &CallToolResult) -> Result<Receipt, ReceiptError> {
    let content = answer.structured_content.as_ref().ok_or(ReceiptError::Missing)?;
    read_from(content.get(KEY).ok_or(ReceiptError::Missing)?)
}

/// Reads a receipt from a JSON value.
///
/// # Errors
///
/// Returns an error if the value is not an object or does not identify an effect.
pub fn read_from(receipt: &Value) -> Result<Receipt, ReceiptError> {
    let mut fields = Fields::deserialize(receipt).map_err(|_| ReceiptError::Missing)?;
    if fields.get(Field::Event).is_none() {
        fields.set(Field::Event, EventKind::EffectCommitted.as_str());
    }
    match fields.read()?.event {
        Event::EffectCommitted { receipt, .. } | Event::EffectReplayed { receipt, .. } => {
            Ok(receipt)
        }
        _ => Err(ReceiptError::Missing),
    }
}
