//! A box office that sells seats over HTTP and stores them in `SQLite`.
//!
//! * [`office`]: the service.
//! * [`customer`]: a client that retries on timeout.
//!
//! This is ordinary production code. Only `tests/` depends on holdover.

pub mod customer;
pub mod office;
