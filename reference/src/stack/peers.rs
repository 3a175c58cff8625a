//! One persistent connection per pair of hosts.
//!
//! The client opens the connection and responses return on it. A response without a connection is
//! dropped, because the client will retry. Data written to a connection that then breaks may or may
//! not have arrived.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use holdover_model::design::fence::FenceSettings;
use holdover_model::role::co_located::CoLocated;
use holdover_model::role::{Actor, Message};
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel};

use super::carrier::{Carrier, Letter, Post};
use super::task;
use super::wire::{Frame, Wire};
use holdover_engine::message::{Delivery, delivery};
use holdover_engine::net::{TcpListener, TcpStream};
use holdover_engine::point;
use holdover_engine::time::{sleep, timeout};

/// The port on which every role listens.
const PORT: u16 = 7000;

const DIAL_TIMEOUT: Duration = Duration::from_millis(250);

/// Whether `from` opens the connection between the two.
fn opens(from: &Actor, to: &Actor, fence: FenceSettings) -> bool {
    match (from, to) {
        (Actor::Agent(_), Actor::Worker(_) | Actor::Destination)
        | (Actor::Worker(_), Actor::Authority | Actor::Ledger | Actor::Destination)
        | (Actor::Supervisor, Actor::Authority) => true,
        // If the authority does not push the fence, the destination consults it.
        (Actor::Authority, Actor::Destination) => !fence.asked().is_consulted(),
        (Actor::Destination, Actor::Authority) => fence.asked().is_consulted(),
        _ => false,
    }
}

/// The sending end of a connection. `number` distinguishes it from its replacements.
struct Connection {
    number: u64,
    outbox: UnboundedSender<Message>,
}

struct Shared {
    me: Actor,
    /// Determines whether the authority hosts the destination, and otherwise which connects to which.
    fence: FenceSettings,
    connections: RefCell<BTreeMap<Actor, Connection>>,
    connections_opened: RefCell<u64>,
    inbox: UnboundedSender<Letter>,
    /// The custom transport, and the channel to it.
    carrier: Option<(Arc<dyn Carrier>, UnboundedSender<Letter>)>,
}

/// A host's connections.
#[derive(Clone)]
pub(super) struct Peers(Rc<Shared>);

impl Peers {
    /// Listens for peers. Incoming messages go to the returned receiver.
    pub(super) async fn listen(
        me: Actor,
        fence: FenceSettings,
        carrier: Option<Arc<dyn Carrier>>,
    ) -> (Self, UnboundedReceiver<Letter>) {
        let (inbox, arrivals) = unbounded_channel();
        let carrier = carrier.map(|carrier| {
            let (to_carrier, outgoing) = unbounded_channel();
            task::start(carrier.carry(Post { me: me.clone(), outgoing, incoming: inbox.clone() }));
            (carrier, to_carrier)
        });
        let peers = Self(Rc::new(Shared {
            me,
            fence,
            connections: RefCell::default(),
            connections_opened: RefCell::default(),
            inbox,
            carrier,
        }));
        let listener =
            TcpListener::bind(("0.0.0.0", PORT)).await.expect("a fresh host has the port free");
        let acceptor = peers.clone();
        task::start(async move {
            while let Ok((stream, _)) = listener.accept().await {
                task::start(acceptor.clone().serve(stream));
            }
        });
        (peers, arrivals)
    }

    /// Sends a message, subject to message faults.
    pub(super) async fn deliver(&self, to: Actor, message: Message) {
        point(message.point_before()).await;
        match delivery(to.name(), message.kind()) {
            Delivery::Once => self.send(&to, message),
            Delivery::Never => {}
            Delivery::AgainAfter(pause) => {
                self.send(&to, message.clone());
                let peers = self.clone();
                task::start(async move {
                    sleep(pause).await;
                    peers.send(&to, message);
                });
            }
        }
    }

    /// Sends a message, or drops it if the peer would have to open the connection.
    fn send(&self, to: &Actor, message: Message) {
        let opens = opens(&self.0.me, to, self.0.fence);
        let to = match to {
            Actor::Destination if self.0.fence.asked().is_co_located() => &Actor::Authority,
            to => to,
        };
        let (client, server) = if opens { (&self.0.me, to) } else { (to, &self.0.me) };
        if let Some((carrier, outgoing)) = &self.0.carrier
            && carrier.carries(client, server)
        {
            // If the carrier has stopped, the message is lost.
            let _ = outgoing.send((to.clone(), message));
            return;
        }
        let message = match self.0.connections.borrow().get(to) {
            None => message,
            Some(connection) => match connection.outbox.send(message) {
                Ok(()) => return,
                Err(unsent) => unsent.0,
            },
        };
        if opens {
            let (number, queue) = self.register(to.clone());
            if let Some(connection) = self.0.connections.borrow().get(to) {
                connection.outbox.send(message).expect("the receiver is still in scope");
            }
            task::start(self.clone().dial(to.clone(), number, queue));
        }
    }

    /// The sender of a message: this host's role, or one of two co-located roles.
    fn speaker(&self, message: &Message) -> Actor {
        match &self.0.me {
            Actor::Authority if self.0.fence.asked().is_co_located() => CoLocated::speaker(message),
            me => me.clone(),
        }
    }

    fn register(&self, peer: Actor) -> (u64, UnboundedReceiver<Message>) {
        let (outbox, queue) = unbounded_channel();
        let mut opened = self.0.connections_opened.borrow_mut();
        *opened += 1;
        self.0.connections.borrow_mut().insert(peer, Connection { number: *opened, outbox });
        (*opened, queue)
    }

    fn unregister(&self, peer: &Actor, number: u64) {
        let mut connections = self.0.connections.borrow_mut();
        if connections.get(peer).is_some_and(|connection| connection.number == number) {
            connections.remove(peer);
        }
    }

    async fn dial(self, to: Actor, number: u64, queue: UnboundedReceiver<Message>) {
        let dialled = timeout(DIAL_TIMEOUT, TcpStream::connect((to.name(), PORT))).await;
        if let Ok(Ok(stream)) = dialled {
            self.carry(Wire::new(stream), queue).await;
        }
        self.unregister(&to, number);
    }

    /// Serves an incoming connection, whose first frame identifies the peer.
    async fn serve(self, stream: TcpStream) {
        let mut wire = Wire::new(stream);
        let Some(Frame { from, message }) = wire.receive().await else { return };
        let (number, queue) = self.register(from.clone());
        if self.0.inbox.send((from.clone(), message)).is_ok() {
            self.carry(wire, queue).await;
        }
        self.unregister(&from, number);
    }

    /// Forwards messages both ways until the connection closes or is replaced.
    async fn carry(&self, mut wire: Wire, mut queue: UnboundedReceiver<Message>) -> Option<()> {
        loop {
            tokio::select! {
                biased;
                frame = wire.receive() => {
                    let Frame { from, message } = frame?;
                    self.0.inbox.send((from, message)).ok()?;
                }
                message = queue.recv() => {
                    let message = message?;
                    wire.send(&Frame { from: self.speaker(&message), message }).await?;
                }
            }
        }
    }
}
