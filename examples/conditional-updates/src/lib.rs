//! A customer's bill, which several shops update concurrently.
//!
//! * [`service`]: the HTTP API. An update names its base version (`If-Match`) and its order
//!   (`Idempotency-Key`).
//! * [`store`]: durable storage.
//! * [`client`]: a client that retries on timeout.
//!
//! This example imports sockets, files and timers from `holdover`, and emits events to it.

pub mod client;
pub mod service;
pub mod store;
