//! Another way in which hosts of the reference system talk, put in the place of its own frames.
//!
//! What a message says, who is told what, and which faults strike at it stays the same. A carrier only brings messages
//! from one host to another, in the words of some other protocol, and may have hosts of its own on the way.

use std::fmt;
use std::pin::Pin;

use holdover_engine::world::World;
use holdover_harness::rule::Rules;
use holdover_model::design::Design;
use holdover_model::role::{Actor, Message};
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender};

/// A way of talking.
pub trait Carrier: fmt::Debug + Send + Sync {
    /// What it is called, in the name of the system and of its saved plans.
    fn name(&self) -> String;

    /// Whether it carries what these two say to each other, where the first is who begins.
    fn carries(&self, asks: &Actor, answers: &Actor) -> bool;

    /// Carries the messages of one host, until it stops.
    fn carry(&self, post: Post) -> Pin<Box<dyn Future<Output = ()>>>;

    /// Adds the hosts that stand between the others.
    fn install(&self, _world: &mut World, _design: &Design) {}

    /// The names of these.
    fn hosts(&self) -> Vec<String> {
        Vec::new()
    }

    /// What has to hold on the way, beside the invariants.
    fn rules(&self, _design: &Design) -> Rules {
        Rules::none()
    }
}

/// A message, and who is told it, or who has said it.
pub type Letter = (Actor, Message);

/// What one host has to send and to receive. A message that gets lost is asked for again.
#[derive(Debug)]
pub struct Post {
    /// Who lives on this host.
    pub me: Actor,
    /// What it says, and to whom.
    pub outgoing: UnboundedReceiver<Letter>,
    /// What it is told, and by whom.
    pub incoming: UnboundedSender<Letter>,
}
