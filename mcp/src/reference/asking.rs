//! The client side of a host: one connection per server and one request per message.

use std::time::Duration;

use holdover::net::TcpStream;
use holdover::time::timeout;
use holdover_model::role::{Actor, Message};
use holdover_reference::stack::Letter;
use rmcp::RoleClient;
use rmcp::model::CallToolResponse;
use rmcp::service::Peer;
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel};
use tokio::task::spawn_local;

use super::words;
use crate::client;

/// The connection timeout.
const DIAL_TIMEOUT: Duration = Duration::from_millis(250);

/// Opens a connection, and returns a sender of requests that works until the connection closes.
pub(super) fn open(
    address: (&str, u16),
    me: &Actor,
    server: &Actor,
    incoming: &UnboundedSender<Letter>,
) -> UnboundedSender<Message> {
    let (questions, mail) = unbounded_channel();
    let address = (address.0.to_owned(), address.1);
    spawn_local(ask(
        address,
        mail,
        Asker { me: me.clone(), server: server.clone(), incoming: incoming.clone() },
    ));
    questions
}

/// The two ends of a connection, and the destination of its responses.
#[derive(Clone)]
struct Asker {
    me: Actor,
    server: Actor,
    incoming: UnboundedSender<Letter>,
}

async fn ask(address: (String, u16), mut mail: UnboundedReceiver<Message>, asker: Asker) {
    let dialled = timeout(DIAL_TIMEOUT, TcpStream::connect(address)).await;
    let Ok(Ok(stream)) = dialled else { return };
    let client = client::connect(stream);
    let server = client.peer().clone();
    let mut over = std::pin::pin!(client.waiting());
    loop {
        tokio::select! {
            biased;
            _ = &mut over => return,
            question = mail.recv() => {
                let Some(question) = question else { return };
                spawn_local(asker.clone().attempt(server.clone(), question));
            }
        }
    }
}

impl Asker {
    /// Sends one request. An unknown outcome is not reported; the role detects it by timeout.
    async fn attempt(self, server: Peer<RoleClient>, question: Message) {
        let answer = client::attempt(&server, words::ask(&self.me, &question)).await;
        if let Ok(CallToolResponse::Complete(answer)) = answer
            && let Some(answer) = words::decode_result(&question, &answer)
        {
            let _ = self.incoming.send((self.server, answer));
        }
    }
}
