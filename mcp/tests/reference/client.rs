//! The client side of a host: one connection per server and one request per message.

use std::time::Duration;

use holdover::net::TcpStream;
use holdover::time::timeout;
use holdover_mcp::client;
use holdover_model::role::{Actor, Message};
use holdover_reference::stack::Letter;
use rmcp::RoleClient;
use rmcp::model::CallToolResponse;
use rmcp::service::Peer;
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel};
use tokio::task::spawn_local;

use super::codec;

/// The connection timeout.
const DIAL_TIMEOUT: Duration = Duration::from_millis(250);

/// Opens a connection, and returns a sender of requests that works until the connection closes.
pub(super) fn open(
    address: (&str, u16),
    me: &Actor,
    server: &Actor,
    incoming: &UnboundedSender<Letter>,
) -> UnboundedSender<Message> {
    let (sender, requests) = unbounded_channel();
    let address = (address.0.to_owned(), address.1);
    spawn_local(send_requests(
        address,
        requests,
        Connection { me: me.clone(), server: server.clone(), incoming: incoming.clone() },
    ));
    sender
}

/// The two ends of a connection, and the destination of its responses.
#[derive(Clone)]
struct Connection {
    me: Actor,
    server: Actor,
    incoming: UnboundedSender<Letter>,
}

async fn send_requests(
    address: (String, u16),
    mut requests: UnboundedReceiver<Message>,
    connection: Connection,
) {
    let dialled = timeout(DIAL_TIMEOUT, TcpStream::connect(address)).await;
    let Ok(Ok(stream)) = dialled else { return };
    let client = client::connect(stream);
    let server = client.peer().clone();
    let mut closed = std::pin::pin!(client.waiting());
    loop {
        tokio::select! {
            biased;
            _ = &mut closed => return,
            request = requests.recv() => {
                let Some(request) = request else { return };
                spawn_local(connection.clone().attempt(server.clone(), request));
            }
        }
    }
}

impl Connection {
    /// Sends one request. An unknown outcome is not reported; the role detects it by timeout.
    async fn attempt(self, server: Peer<RoleClient>, request: Message) {
        let outcome = client::attempt(&server, codec::encode_call(&self.me, &request)).await;
        if let Ok(CallToolResponse::Complete(result)) = outcome
            && let Some(response) = codec::decode_result(&request, &result)
        {
            let _ = self.incoming.send((self.server, response));
        }
    }
}
