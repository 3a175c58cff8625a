//! MongoDB's wire protocol: commands in `OP_MSG`, and the handshake in `OP_QUERY`.

mod bson;
mod command;
mod reply;

use std::ops::Range;

use bytes::Buf as _;
use sha2::{Digest as _, Sha256};

use self::bson::{Document, take_name, take_sized};
use self::command::Message;
use super::Protocol;
use crate::bounded_map::BoundedMap;
use crate::codec::{Detection, Frame, FrameKind, Side};
use crate::length_prefixed::{LengthPrefixed, Messages};
use crate::request::Request;
use crate::response::ResponseClass;

pub(super) const PROTOCOL: Protocol = Protocol {
    name: "MongoDB",
    is_store: true,
    has_statements: true,
    access: Some(Request::access),
    cells: None,
    is_multiplexed: false,
    faults: &[],
    // A handshake is shorter than 64 KiB, which rules out other protocols by the fourth byte.
    detect: |client, _| match (client, client.get(12..16)) {
        ([_, _, 0, 0, ..], Some(mut code)) => matches!(code.get_u32_le(), OP_QUERY | OP_MSG).into(),
        ([] | [_] | [_, _] | [_, _, 0] | [_, _, 0, 0, ..], None) => Detection::NeedMore,
        _ => Detection::No,
    },
    codec: || Box::<LengthPrefixed<MongoDb>>::default(),
    interceptor: None,
};

const OP_REPLY: u32 = 1;
const OP_QUERY: u32 = 2004;
const OP_MSG: u32 = 2013;

const CHECKSUM_PRESENT: u32 = 1;
const MORE_TO_COME: u32 = 2;

#[derive(Default)]
struct MongoDb {
    has_greeted: bool,
    pending: BoundedMap<u32, Pending>,
}

struct Pending {
    writes: bool,
    /// Whether it leaves a transaction open if it succeeds.
    stays_open: bool,
}

impl Messages for MongoDb {
    const HEADER_BYTES: usize = 16;

    fn length(&self, mut header: &[u8]) -> Option<usize> {
        usize::try_from(header.get_i32_le()).ok()
    }

    fn read(
        &mut self,
        from: Side,
        bytes: Range<usize>,
        mut kept: &[u8],
        out: &mut Vec<Frame>,
    ) -> Option<()> {
        let [_length, id, answered_id, code] = std::array::from_fn(|_| kept.get_u32_le());
        let flags = kept.try_get_u32_le().ok()?;
        let message = parse(code, flags, kept)?;
        let (stream, kind) = match from {
            Side::Client => {
                (id, self.read_command(id, &message, code != OP_MSG || flags & MORE_TO_COME == 0))
            }
            Side::Server => (answered_id, self.read_reply(answered_id, message.body)),
        };
        out.push(Frame { stream: stream.into(), bytes, kind });
        Some(())
    }
}

impl MongoDb {
    fn read_command(
        &mut self,
        id: u32,
        message: &Message<'_>,
        expects_response: bool,
    ) -> FrameKind {
        let is_hello = matches!(message.name(), Some("hello" | "isMaster" | "ismaster"));
        if std::mem::replace(&mut self.has_greeted, true) && is_hello {
            return FrameKind::Noise;
        }
        let request = if is_hello { Request::new("connect", true) } else { message.request() };
        // Every command has a session, but only those of a transaction turn off `autocommit`.
        let session = message.body.get("autocommit").and(message.body.child("lsid"));
        if expects_response {
            let stays_open = session.is_some() && request.boundary.is_none();
            self.pending.insert(id, Pending { writes: request.writes, stays_open }, 0);
        }
        let scope = session.map_or(0, |id| Sha256::digest(id.bytes()).as_slice().get_u64());
        FrameKind::Request { request, expects_response, scope }
    }

    fn read_reply(&mut self, id: u32, body: Document<'_>) -> FrameKind {
        // The others answer heartbeats, or follow an earlier reply without a request.
        let Some(Pending { writes, stays_open }) = self.pending.remove(&id) else {
            return FrameKind::Noise;
        };
        let mut response = reply::response(body, writes);
        response.in_transaction =
            Some(stays_open && !matches!(response.class, ResponseClass::Error(_)));
        FrameKind::Response(response)
    }
}

/// `None` for a compressed message, and for the operations that MongoDB 5.1 removed.
fn parse(code: u32, flags: u32, mut rest: &[u8]) -> Option<Message<'_>> {
    let mut message = Message::default();
    match code {
        OP_QUERY => {
            take_name(&mut rest)?.strip_suffix(".$cmd")?;
            let query = Document::take(&mut rest.get(8..)?)?;
            message.body = query.child("$query").unwrap_or(query);
        }
        OP_REPLY => message.body = Document::take(&mut rest.get(16..)?)?,
        OP_MSG => {
            let checksum_bytes = if flags & CHECKSUM_PRESENT == 0 { 0 } else { size_of::<u32>() };
            rest = &rest[..rest.len().checked_sub(checksum_bytes)?];
            while let Ok(kind) = rest.try_get_u8() {
                match kind {
                    0 => message.body = Document::take(&mut rest)?,
                    1 => {
                        let mut list = take_sized(&mut rest)?;
                        let name = take_name(&mut list)?;
                        message.lists.extend(Document::take(&mut list).map(|first| (name, first)));
                    }
                    _ => return None,
                }
            }
        }
        _ => return None,
    }
    Some(message)
}
