//! Credit card spending limits that agents raise through MCP.
//!
//! * [`billing`]: the service that stores the limits and grants leases on them.
//! * [`adapter`]: a replicated MCP server with a tool that raises a limit.
//!
//! This is ordinary production code. Only `tests/` depends on holdover.

pub mod adapter;
pub mod billing;
