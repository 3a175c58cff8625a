//! Tests of MCP clients, servers and gateways on simulated hosts.

use holdover_unchanged as _;

mod front;
mod gateway;
mod reference;
mod scenario;
mod server;
mod trial;
mod verdicts;
