//! The wire format: length-delimited postcard frames over TCP.

use bytes::Bytes;
use futures_util::{SinkExt, StreamExt};
use holdover_model::role::{Actor, Message};
use serde::{Deserialize, Serialize};
use tokio_util::codec::{Framed, LengthDelimitedCodec};

use holdover_engine::net::TcpStream;

#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Frame {
    pub(super) from: Actor,
    pub(super) message: Message,
}

/// Enough for most frames. Connections are many and short, so larger buffers would be wasted.
const BUFFER_BYTES: usize = 1 << 10;

/// A connection that carries frames.
pub(super) struct Wire(Framed<TcpStream, LengthDelimitedCodec>);

impl Wire {
    pub(super) fn new(stream: TcpStream) -> Self {
        Self(Framed::with_capacity(stream, LengthDelimitedCodec::new(), BUFFER_BYTES))
    }

    /// Returns `None` if the connection has closed or the frame is malformed.
    pub(super) async fn receive(&mut self) -> Option<Frame> {
        let bytes = self.0.next().await?.ok()?;
        postcard::from_bytes(&bytes).ok()
    }

    /// Returns `None` if the connection has closed.
    pub(super) async fn send(&mut self, frame: &Frame) -> Option<()> {
        let mut bytes = Vec::with_capacity(BUFFER_BYTES);
        postcard::to_extend(frame, &mut bytes).expect("messages are plain data");
        self.0.send(Bytes::from(bytes)).await.ok()
    }
}
