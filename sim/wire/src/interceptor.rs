//! Request faults on a connection that stays open, for which a proxy must rewrite its traffic.

use std::collections::BTreeMap;

use crate::codec::{Side, StreamId};
use crate::fault::RequestFault;

/// The proxy of one connection. It changes no byte until a fault takes a request.
pub trait Interceptor: Send {
    /// The stream of the first request that starts in the client's next `bytes`.
    fn next_request(&self, bytes: &[u8]) -> Option<StreamId>;

    /// Applies a fault to the [next request](Self::next_request).
    fn take(&mut self, stream: StreamId, fault: RequestFault);

    /// Reads bytes of the client's connection.
    fn feed(&mut self, from: Side, bytes: &[u8]);

    /// Reads the server's bytes on the connection that repeats `stream`. `is_last` if that has ended.
    fn feed_retry(&mut self, stream: StreamId, bytes: &[u8], is_last: bool);

    /// Ends a response that is [being discarded](Intercepted::discarding).
    fn cancel(&mut self, stream: StreamId);

    /// Removes everything that can be sent now.
    fn flush(&mut self) -> Intercepted;
}

/// What an [`Interceptor`] sends.
#[derive(Default, Debug)]
pub struct Intercepted {
    /// The bytes for each side of the client's connection.
    pub to: [Vec<u8>; 2],
    /// The bytes for each further connection to the server that should be open, by the stream that it repeats.
    pub to_retries: BTreeMap<StreamId, Vec<u8>>,
    /// The streams on which the server is still sending a response that the client will not receive.
    pub discarding: Vec<StreamId>,
}
