//! AMQP 0-9-1, the protocol of RabbitMQ.
//!
//! A broker confirms messages in any order, so each request is a stream of its own.

mod channels;
mod method;

use std::ops::Range;

use bytes::Buf as _;

use self::channels::Channels;
use self::method::{ClientMethod, ServerMethod};
use super::Protocol;
use crate::codec::{Detection, Frame, FrameKind, Side};
use crate::length_prefixed::{LengthPrefixed, Messages};

pub(super) const PROTOCOL: Protocol = Protocol {
    name: "AMQP",
    is_store: true,
    has_statements: false,
    access: None,
    cells: None,
    is_multiplexed: true,
    faults: &[],
    detect: |client, _| Detection::of_prefix(PREFACE, client),
    codec: || Box::<LengthPrefixed<Channels>>::default(),
    interceptor: None,
};

const PREFACE: &[u8] = b"AMQP\0\0\x09\x01";

const METHOD: u8 = 1;
const CONTENT_HEADER: u8 = 2;
const CONTENT_BODY: u8 = 3;
const HEARTBEAT: u8 = 8;
const FRAME_END: u8 = 0xce;

impl Messages for Channels {
    const HEADER_BYTES: usize = 7;

    fn length(&self, header: &[u8]) -> Option<usize> {
        match header[0] {
            METHOD | CONTENT_HEADER | CONTENT_BODY | HEARTBEAT => {
                ((&header[3..]).get_u32() as usize).checked_add(Self::HEADER_BYTES + 1)
            }
            _ => PREFACE.starts_with(header).then_some(PREFACE.len()),
        }
    }

    fn read(
        &mut self,
        from: Side,
        bytes: Range<usize>,
        kept: &[u8],
        out: &mut Vec<Frame>,
    ) -> Option<()> {
        let (mut header, rest) = kept.split_at(Self::HEADER_BYTES);
        let (kind, channel, length) = (header.get_u8(), header.get_u16(), header.get_u32());
        let (end, payload) = rest.split_last()?;
        let meanings = match (kind, from) {
            (_, Side::Client) if kept == PREFACE => {
                vec![self.request(0, ClientMethod::Setup { name: "connect", waits: true })]
            }
            _ if kept.len() == bytes.len() && *end != FRAME_END => return None,
            (METHOD, Side::Client) => vec![self.request(channel, ClientMethod::parse(payload)?)],
            (METHOD, Side::Server) => self.respond(channel, ServerMethod::parse(payload)?),
            (CONTENT_HEADER, _) => {
                vec![self.start_content(from, channel, payload.get(4..)?.try_get_u64().ok()?)?]
            }
            (CONTENT_BODY, _) => vec![self.continue_content(from, channel, length, payload)?],
            (HEARTBEAT, _) => Vec::new(),
            _ => return None,
        };
        let noise = meanings.is_empty().then_some((0, FrameKind::Noise));
        let meanings = meanings.into_iter().chain(noise);
        out.extend(meanings.map(|(stream, kind)| Frame { stream, bytes: bytes.clone(), kind }));
        Some(())
    }
}
