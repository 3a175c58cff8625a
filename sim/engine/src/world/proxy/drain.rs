//! A connection to a server whose response is discarded.
//!
//! The work behind a streamed response may follow its head, and servers cancel that work when their
//! client disconnects. The connection therefore stays open until the response is complete.

use holdover_wire::http1::{Message, Method, Reader};

use super::flow::{FIN, Flow, credit};
use crate::kernel::packet::{Packet, Signal};

/// The time for which a proxy reads a response that it discards. An event stream may never end.
pub(in crate::world) const DRAIN_NS: u64 = 60_000_000_000;

/// The remainder of a discarded response.
pub(super) struct Drain {
    pub(super) flow: Flow,
    /// Positioned after the head. `None` once the proxy has closed its direction.
    response: Option<Reader>,
}

impl Drain {
    pub(super) fn new(flow: Flow, response: Reader) -> Self {
        Self { flow, response: Some(response) }
    }

    pub(super) fn is_open(&self) -> bool {
        self.response.is_some()
    }

    /// Discards a segment of the server.
    pub(super) fn receive(&mut self, signal: &Signal, out: &mut Vec<Packet>) {
        match signal {
            Signal::Data { bytes, is_last } => {
                out.extend(credit(bytes.len()).map(|credit| self.flow.to_server(credit)));
                if *is_last || self.is_complete_after(bytes) {
                    self.close(out);
                }
            }
            Signal::Reset => self.response = None,
            _ => {}
        }
    }

    fn is_complete_after(&mut self, mut bytes: &[u8]) -> bool {
        let Some(response) = &mut self.response else { return false };
        while !(bytes.is_empty() || response.has_finished()) {
            response.read(&mut bytes, Message::ResponseTo(Method::Other));
        }
        response.has_finished()
    }

    pub(super) fn close(&mut self, out: &mut Vec<Packet>) {
        out.extend(self.response.take().map(|_| self.flow.to_server(FIN)));
    }
}
