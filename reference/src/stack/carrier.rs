//! Pluggable transports for the reference system.

use std::fmt;
use std::pin::Pin;

use holdover_engine::world::World;
use holdover_harness::rule::Rules;
use holdover_model::design::Design;
use holdover_model::role::{Actor, Message};
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender};

/// A transport that replaces the built-in TCP frames between some hosts.
///
/// A carrier may add intermediate hosts. Messages, recipients and message faults stay the same.
pub trait Carrier: fmt::Debug + Send + Sync {
    /// The suffix for the names of the system and its saved plans.
    fn name(&self) -> String;

    /// Whether this transport connects `client` with `server`.
    fn carries(&self, client: &Actor, server: &Actor) -> bool;

    /// Carries the messages of one host, until it stops.
    fn carry(&self, post: Post) -> Pin<Box<dyn Future<Output = ()>>>;

    /// Adds any intermediate hosts.
    fn install(&self, _world: &mut World, _design: &Design) {}

    /// The names of the intermediate hosts.
    fn hosts(&self) -> Vec<String> {
        Vec::new()
    }

    /// Rules to check in addition to the built-in invariants.
    fn rules(&self, _design: &Design) -> Rules {
        Rules::none()
    }
}

/// A message with its recipient or sender.
pub type Letter = (Actor, Message);

/// One host's message channels. The protocol retries lost messages.
#[derive(Debug)]
pub struct Post {
    /// The role on this host.
    pub me: Actor,
    /// Messages to send, with their recipients.
    pub outgoing: UnboundedReceiver<Letter>,
    /// Received messages, with their senders.
    pub incoming: UnboundedSender<Letter>,
}
