//! Receipts: log events for granted leases, committed effects and completed operations.
//!
//! A receipt is an ordinary `tracing` event with the target [`holdover`](TARGET) and the event name
//! as its message. Sweeps check receipts in simulation, and `holdover audit` checks them in
//! production logs. This crate is optional: it catches missing and misspelt fields at compile time.
//!
//! ```
//! use holdover_receipts::receipt;
//!
//! # let (operation_id, intent_hash) = ("op-7", format!("sha256:{}", "a".repeat(64)));
//! // Log this once the change is durable, with the epoch of the request.
//! receipt!(EffectCommitted {
//!     operation_id,
//!     intent_hash,
//!     attempt_id: 1,
//!     resource: "routes/eu",
//!     worker: "A",
//!     epoch: 41,
//!     version_before: 3,
//!     version_after: 4,
//! });
//!
//! // The same without this crate.
//! tracing::info!(
//!     target: "holdover", operation_id, intent_hash, attempt_id = 1, resource = "routes/eu", worker = "A", epoch = 41,
//!     version_before = 3, version_after = 4, "effect-committed"
//! );
//! ```
//!
//! The types in [`event`] list the fields of each event. The `file` feature adds
//! `file::ReceiptFile`, a layer that writes receipts as JSON Lines without dropping any.

pub mod event;
#[cfg(feature = "file")]
pub mod file;
#[doc(hidden)]
pub mod value;

#[doc(hidden)]
pub use tracing;

/// The target of every receipt.
pub const TARGET: &str = "holdover";

/// The version of the receipt format. It changes if an older reader would misread a line.
pub const VERSION: u64 = 1;

/// Logs a receipt: the [type of the event](event), with its fields.
///
/// Names are any `Display` value. Epochs and times are `u64`, attempts are `u32`, and versions are
/// numbers or strings.
///
/// ```
/// # use holdover_receipts::receipt;
/// let (worker, epoch) = ("B", 42);
/// receipt!(TakeoverComplete { resource: "routes/eu", worker, epoch });
/// ```
///
/// A missing required field or an unknown field does not compile:
///
/// ```compile_fail
/// # use holdover_receipts::receipt;
/// receipt!(TakeoverComplete { resource: "routes/eu", worker: "B" });
/// ```
///
/// ```compile_fail
/// # use holdover_receipts::receipt;
/// receipt!(TakeoverComplete { resource: "routes/eu", worker: "B", epoch: 42, epohc: 42 });
/// ```
#[macro_export]
macro_rules! receipt {
    ($event:ident { $($field:ident $(: $value:expr)?),* $(,)? }) => {{
        #[allow(clippy::needless_update)]
        const _: () =
            $crate::event::$event { $($field: true,)* ..$crate::event::$event::NOTHING }.assert_whole();
        $crate::tracing::info!(
            target: $crate::TARGET,
            $($field = $crate::value::$field(&$crate::value_of!($field $($value)?)),)*
            "{}", $crate::event::$event::NAME
        )
    }};
}

/// A field without a value takes the variable of the same name.
#[doc(hidden)]
#[macro_export]
macro_rules! value_of {
    ($field:ident) => {
        $field
    };
    ($field:ident $value:expr) => {
        $value
    };
}
