//! Request faults on a connection that stays open, for which a proxy must rewrite its traffic.

use std::collections::BTreeMap;

use crate::codec::{Side, StreamId};
use crate::fault::RequestFault;

/// The proxy of one connection. It changes no byte until a fault takes a request.
///
/// It either names the stream that any fault can take, or is [armed](Self::arm) and picks a request itself.
pub trait Interceptor: Send {
    /// Sets the faults that wait for a request. Those that find one are [reported](Intercepted::taken).
    fn arm(&mut self, _faults: &[RequestFault]) {}

    /// Sets the armed faults that were planned for the client's next bytes in particular.
    fn aim(&mut self, _faults: &[RequestFault]) {}

    /// The stream of the first request that starts in the client's next `bytes`.
    fn next_request(&self, _bytes: &[u8]) -> Option<StreamId> {
        None
    }

    /// Applies a fault to the [next request](Self::next_request).
    fn take(&mut self, _stream: StreamId, _fault: RequestFault) {}

    /// Reads bytes of the client's connection.
    fn feed(&mut self, from: Side, bytes: &[u8]);

    /// Reads the server's bytes on the [further connection](Intercepted::to_retries) for `stream`. `is_last` if that has ended.
    fn feed_retry(&mut self, _stream: StreamId, _bytes: &[u8], _is_last: bool) {}

    /// Ends a response that is [being discarded](Intercepted::discarding).
    fn cancel(&mut self, _stream: StreamId) {}

    /// Answers the requests that an outage has left waiting.
    fn release(&mut self) {}

    /// Removes everything that can be sent now.
    fn flush(&mut self) -> Intercepted;
}

/// What an [`Interceptor`] sends.
#[derive(Default, Debug)]
pub struct Intercepted {
    /// The bytes for each side of the client's connection.
    pub to: [Vec<u8>; 2],
    /// The bytes for each further connection to the server that should be open, by the stream that it
    /// repeats or asks about.
    pub to_retries: BTreeMap<StreamId, Vec<u8>>,
    /// The streams on which the server is still sending a response that the client will not receive.
    pub discarding: Vec<StreamId>,
    /// The [armed](Interceptor::arm) faults that have taken a request.
    pub taken: Vec<RequestFault>,
    /// Whether the client's connection ends for both sides after these bytes.
    pub is_closed: bool,
}
