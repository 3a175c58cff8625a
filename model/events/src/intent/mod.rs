//! The immutable record of one intended effect, and its hash.
//!
//! The *intent hash* shows whether two requests with one operation id mean the same thing. It is
//! SHA-256 over a versioned prefix and the canonical JSON (RFC 8785) of every field that affects
//! authorization or outcome. Attempt metadata (dispatch time, trace span, retry count, process id)
//! is excluded.

//!
//! [`Intent::from_json`] parses a record and rejects ambiguous JSON. [`Intent::seal`] computes its
//! hash.

mod canonical;
mod digest;
mod error;
mod parse;
mod record;

pub use canonical::{IntentHash, SealedIntent};
pub use error::IntentError;
pub use record::{Intent, Payload, PayloadHash, Target};
