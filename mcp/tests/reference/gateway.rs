//! The gateway's host: one port for each server.

use holdover::net::TcpStream;
use holdover::world::{HostOptions, World};
use holdover_mcp::gateway::{Gateway, Habits};
use holdover_mcp::server;

use super::address::{GATEWAY, PORT, SERVERS, port_at_gateway};

/// Adds the gateway host to the world.
pub(super) fn install(world: &mut World, habits: Habits) {
    world.host_with(GATEWAY, HostOptions { plain_timers: false }, move || async move {
        // Workers get the envelope from the ledger, so only the hop to the destination can drop it.
        let carries = |server| habits.carries_envelope || server != "destination";
        let relay = |server| relay(server, Habits { carries_envelope: carries(server), ..habits });
        let [first, second, third] = SERVERS.map(relay);
        tokio::join!(first, second, third);
    });
}

async fn relay(server: &'static str, habits: Habits) {
    server::on_streams(port_at_gateway(server), || {
        Gateway::new(habits, move || TcpStream::connect((server, PORT)))
    })
    .await;
}
