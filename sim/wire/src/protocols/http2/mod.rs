//! HTTP/2 and gRPC, on a connection that starts with the preface.

mod framing;
mod grpc;
mod hpack;
mod proxy;
mod requests;
mod stream;

pub use self::framing::cancels_stream;
use self::framing::{Kind, Malformed, PREFACE, Reader, Unit};
use self::proxy::StreamProxy;
pub(crate) use self::requests::Requests;
pub use self::requests::decode_requests;
use self::stream::Stream;
use super::Protocol;
use crate::bounded_map::BoundedMap;
use crate::codec::{Codec, Detection, Frame, FrameKind, Side};
use crate::fault::RequestFault;

pub(super) const PROTOCOL: Protocol = Protocol {
    name: "HTTP/2",
    is_store: false,
    has_statements: false,
    access: None,
    cells: None,
    is_multiplexed: true,
    faults: RequestFault::HTTP,
    detect: |client, _| Detection::of_prefix(PREFACE, client),
    codec: || {
        Box::new(Http2 { readers: [Reader::of_client(), Reader::default()], ..Http2::default() })
    },
    interceptor: Some(|| Box::new(StreamProxy::new())),
};

#[derive(Default)]
struct Http2 {
    readers: [Reader; 2],
    offsets: [usize; 2],
    last_stream: u32,
    streams: BoundedMap<u32, Stream>,
}

impl Codec for Http2 {
    fn feed(&mut self, from: Side, mut input: &[u8], out: &mut Vec<Frame>) {
        loop {
            let start = self.offsets[from];
            let unit = match self.readers[from].read(&mut input) {
                Ok(Some(unit)) => unit,
                Ok(None) => return,
                Err(Malformed) => return out.push(Frame::undecoded(start)),
            };
            self.offsets[from] += unit.raw.len();
            let (stream, bytes) = (unit.stream.into(), start..self.offsets[from]);
            out.push(Frame { stream, bytes, kind: self.read(from, unit) });
        }
    }
}

impl Http2 {
    fn read(&mut self, from: Side, unit: Unit) -> FrameKind {
        // Bodies leave half of the memory to headers, so that large transfers do not displace streams.
        let room_bytes = self.streams.bytes_until_half_full();
        let (kind, stream) = match unit.kind {
            Kind::Headers(head) if from == Side::Client && unit.stream > self.last_stream => {
                self.last_stream = unit.stream;
                let stream = Stream::new(head, unit.ends_stream);
                (FrameKind::request(stream.request(), true), stream)
            }
            _ => match self.streams.remove(&unit.stream) {
                Some(mut stream) => (stream.read(from, &unit, room_bytes), stream),
                None => return FrameKind::Noise,
            },
        };
        if !stream.is_closed() {
            let heap_bytes = stream.heap_bytes();
            self.streams.insert(unit.stream, stream, heap_bytes);
        }
        kind
    }
}
