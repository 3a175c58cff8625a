//! The reference system over MCP: agents are real clients, and workers and the destination are real
//! servers.
//!
//! An agent calls a worker's `perform` tool. The worker calls the destination's tools to read,
//! apply and reconcile, with the ledger's envelope in `_meta`. A rule checks that the envelope
//! arrives ([`EnvelopeArrived`]). If there is a [gateway](Mcp::gateway), every call passes through
//! it.

mod address;
mod client;
mod codec;
mod gateway;
mod server;

use std::collections::{BTreeMap, BTreeSet};
use std::pin::Pin;

use holdover::rule::{Rule, Rules, holds};
use holdover::world::World;
use holdover_mcp::gateway::Habits;
use holdover_model::design::Design;
use holdover_model::design::identity::Carried;
use holdover_model::event::Event;
use holdover_model::role::Actor;
use holdover_reference::stack::{Carrier, Post};
use tokio::sync::mpsc::UnboundedSender;

use address::{GATEWAY, PORT, SERVERS, port_at_gateway};
use server::{EnvelopeArrived, RoleHandler};

/// The MCP transport for the reference system.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(crate) struct Mcp {
    /// An optional gateway between clients and servers.
    pub(crate) gateway: Option<Habits>,
}

impl Mcp {
    /// Routes every call through a gateway.
    pub(crate) fn behind(gateway: Habits) -> Self {
        Self { gateway: Some(gateway) }
    }

    /// The address at which clients reach `server`.
    fn address(self, server: &str) -> (&str, u16) {
        if self.gateway.is_some() { (GATEWAY, port_at_gateway(server)) } else { (server, PORT) }
    }
}

impl Carrier for Mcp {
    fn name(&self) -> String {
        if self.gateway.is_some() { "mcp-gateway" } else { "mcp" }.into()
    }

    fn carries(&self, client: &Actor, server: &Actor) -> bool {
        matches!(
            (client, server),
            (Actor::Agent(_), Actor::Worker(_) | Actor::Destination)
                | (Actor::Worker(_), Actor::Destination)
        )
    }

    fn carry(&self, post: Post) -> Pin<Box<dyn Future<Output = ()>>> {
        Box::pin(carry(*self, post))
    }

    fn install(&self, world: &mut World, design: &Design) {
        if let Some(habits) = self.gateway {
            let drops = design.identity.carried == Carried::DroppedAtProxy;
            gateway::install(
                world,
                Habits { carries_envelope: habits.carries_envelope && !drops, ..habits },
            );
        }
    }

    fn hosts(&self) -> Vec<String> {
        self.gateway.iter().map(|_| GATEWAY.to_owned()).collect()
    }

    fn rules(&self, design: &Design) -> Rules {
        if design.identity.carried == Carried::DroppedAtProxy {
            return Rules::none();
        }
        let meaning =
            "Every mutation reaches the destination with the envelope that the ledger assigned.";
        Rules::none().with(
            Rule::new("envelope-arrives", meaning, BTreeSet::new())
                .on(|dispatched, event: &Event| {
                    if let Event::Dispatched { envelope, .. } = event {
                        dispatched.insert(envelope.clone());
                    }
                    Ok(())
                })
                .on(|dispatched, EnvelopeArrived { envelope }: &EnvelopeArrived| match envelope {
                    None => Err("a mutation arrived without its envelope".into()),
                    Some(envelope) => holds(dispatched.contains(envelope), || {
                        format!(
                            "{} arrived with an envelope that was never sent",
                            envelope.operation_id
                        )
                    }),
                }),
        )
    }
}

/// Transports one host's messages: requests as a client, and responses as a server.
async fn carry(mcp: Mcp, post: Post) {
    let Post { me, mut outgoing, incoming } = post;
    let handler = RoleHandler::new(incoming.clone());
    if SERVERS.contains(&me.name()) {
        handler.listen();
    }
    let mut connections: BTreeMap<Actor, UnboundedSender<_>> = BTreeMap::new();
    while let Some((to, message)) = outgoing.recv().await {
        if !mcp.carries(&me, &to) {
            handler.respond(&to, &message);
            continue;
        }
        let unsent = match connections.get(&to) {
            None => message,
            Some(connection) => match connection.send(message) {
                Ok(()) => continue,
                Err(unsent) => unsent.0,
            },
        };
        let connection = client::open(mcp.address(to.name()), &me, &to, &incoming);
        let _ = connection.send(unsent);
        connections.insert(to, connection);
    }
}
