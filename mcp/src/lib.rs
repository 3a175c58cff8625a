//! Simulation testing and operation identity for Model Context Protocol (MCP) tools with side
//! effects.
//!
//! To test an existing server under injected faults, start with [`trial`](mod@trial).
//!
//! An MCP request id only pairs a response with a request on one connection. Using it as an
//! idempotency key attaches receipts to the wrong effects. The other modules carry a durable
//! operation id in `_meta` instead:
//!
//! * [`envelope`]: writes and reads that identity.
//! * [`receipt`]: returns evidence of an effect in the tool result.
//! * [`client`]: sends one request per attempt and treats a closed stream as an unknown outcome.
//! * [`server`]: serves any `ServerHandler` over a stream or streamable HTTP.
//! * [`gateway`]: forwards calls between a client and a server.

pub mod client;
pub mod envelope;
pub mod gateway;
pub mod receipt;
pub mod server;
#[cfg(feature = "trial")]
pub mod trial;

#[cfg(feature = "trial")]
pub use trial::trial;
