//! Host names and ports of the MCP servers and the gateway.

/// The port on which every server listens.
pub(super) const PORT: u16 = 7100;

/// The hosts that serve tools.
pub(super) const SERVERS: [&str; 3] = ["worker-A", "worker-B", "destination"];

/// The name of the gateway's host.
pub(super) const GATEWAY: &str = "gateway";

/// The gateway has a port for each server.
pub(super) fn port_at_gateway(server: &str) -> u16 {
    (PORT..).zip(SERVERS).find(|(_, name)| *name == server).expect("only servers receive calls").0
}
