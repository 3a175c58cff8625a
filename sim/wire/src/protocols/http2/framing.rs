//! Reads and writes HTTP/2 frames (RFC 9113, sections 4 and 6).

use std::ops::Range;

use bytes::{Buf as _, BufMut as _};

use super::hpack::{BLOCK_BYTES_MAX, Decoder, Fields};

pub(super) const PREFACE: &[u8] = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";
pub(super) const HEADER_BYTES: usize = 9;

/// The largest payload that every peer accepts.
pub(super) const PAYLOAD_BYTES_MAX: usize = 16_384;

const DATA: u8 = 0;
const HEADERS: u8 = 1;
const RST_STREAM: u8 = 3;
const SETTINGS: u8 = 4;
const PUSH_PROMISE: u8 = 5;
const PING: u8 = 6;
const GOAWAY: u8 = 7;
const WINDOW_UPDATE: u8 = 8;
const CONTINUATION: u8 = 9;

const END_STREAM: u8 = 1;
const ACK: u8 = 1;
const END_HEADERS: u8 = 4;
const PADDED: u8 = 8;
const PRIORITY: u8 = 0x20;

/// A frame with its continuations, or the client's preface.
#[derive(Clone, Debug)]
pub(super) struct Unit {
    pub(super) raw: Vec<u8>,
    pub(super) stream: u32,
    pub(super) ends_stream: bool,
    pub(super) kind: Kind,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) enum Kind {
    /// The position of the content in `raw`.
    Data(Range<usize>),
    Headers(Fields),
    Promise {
        promised: u32,
        fields: Fields,
    },
    Reset {
        code: u32,
    },
    Settings(Vec<(u16, u32)>),
    Ping,
    GoAway {
        last_stream: u32,
    },
    WindowUpdate {
        bytes: u32,
    },
    /// The preface, an acknowledgement, a priority or an extension.
    Other,
}

impl Unit {
    /// What it takes from the flow-control windows, which includes padding.
    pub(super) fn window_bytes(&self) -> i64 {
        let is_data = matches!(self.kind, Kind::Data(_));
        if is_data { (&*self.raw).get_uint(3).cast_signed() } else { 0 }
    }

    pub(super) fn padding_bytes(&self) -> i64 {
        self.window_bytes() - (self.content().len() as u64).cast_signed()
    }

    /// The application's data in it.
    pub(super) fn content(&self) -> &[u8] {
        if let Kind::Data(content) = &self.kind { &self.raw[content.clone()] } else { &[] }
    }

    /// The frame with which a peer must answer it, if any.
    pub(super) fn acknowledgement(&self) -> Vec<u8> {
        match self.kind {
            Kind::Settings(_) => frame(SETTINGS, ACK, 0, &[]),
            Kind::Ping => frame(PING, ACK, 0, &self.raw[HEADER_BYTES..]),
            _ => Vec::new(),
        }
    }
}

#[derive(Clone, Copy)]
struct Header {
    frame_bytes: usize,
    kind: u8,
    flags: u8,
    stream: u32,
}

impl Header {
    fn of(mut bytes: &[u8]) -> Option<Self> {
        Some(Self {
            frame_bytes: HEADER_BYTES + usize::try_from(bytes.try_get_uint(3).ok()?).ok()?,
            kind: bytes.try_get_u8().ok()?,
            flags: bytes.try_get_u8().ok()?,
            stream: take_31_bits(&mut bytes)?,
        })
    }
}

/// Whether a client's write is a series of frames that gives up a request before it sends a part of any.
pub fn cancels_stream(mut bytes: &[u8]) -> bool {
    let mut has_cancellation = false;
    while let Some(header) = Header::of(bytes) {
        if matches!(header.kind, DATA | HEADERS | CONTINUATION) {
            // A retry may share the write.
            return has_cancellation;
        }
        let Some(rest) = bytes.get(header.frame_bytes..) else { return false };
        has_cancellation |= matches!(header.kind, RST_STREAM | GOAWAY);
        bytes = rest;
    }
    has_cancellation
}

/// The complete frames of the first stream that has headers in `bytes`, from those headers on.
pub(super) fn first_stream(mut bytes: &[u8]) -> Vec<u8> {
    let mut stream = None;
    let mut own = Vec::new();
    while let Some(header) = Header::of(bytes)
        && let Some(frame) = bytes.split_off(..header.frame_bytes)
    {
        if header.kind == HEADERS {
            stream = stream.or(Some(header.stream));
        }
        if stream == Some(header.stream) {
            own.extend_from_slice(frame);
        }
    }
    own
}

fn take_31_bits(bytes: &mut &[u8]) -> Option<u32> {
    Some(bytes.try_get_u32().ok()? & (u32::MAX >> 1))
}

/// The frames that start in `bytes`, each with as much of its payload as is there.
fn frames(mut bytes: &[u8]) -> impl Iterator<Item = (Header, &[u8])> {
    std::iter::from_fn(move || {
        let header = Header::of(bytes)?;
        Some((header, &bytes.split_off(..header.frame_bytes.min(bytes.len()))?[HEADER_BYTES..]))
    })
}

#[derive(Debug)]
pub(super) struct Malformed;

/// Follows one direction. The default follows a server.
#[derive(Default)]
pub(super) struct Reader {
    awaits_preface: bool,
    /// The incomplete unit. The length field limits a frame to 16 MiB.
    raw: Vec<u8>,
    /// Where the last frame in `raw` starts.
    frame_start: usize,
    decoder: Decoder,
}

impl Reader {
    pub(super) fn of_client() -> Self {
        Self { awaits_preface: true, ..Self::default() }
    }

    /// The bytes that were read but not returned.
    pub(super) fn buffered(&self) -> &[u8] {
        &self.raw
    }

    /// The first stream above `last_stream` whose headers start in the next `bytes`.
    pub(super) fn peek_new_stream(&self, bytes: &[u8], last_stream: u32) -> Option<u32> {
        let joined = [&self.raw, bytes].concat();
        let start = if self.awaits_preface { PREFACE.len() } else { 0 };
        let has_started = !(self.awaits_preface || self.raw.is_empty());
        let mut headers =
            frames(joined.get(start..)?).skip(has_started.into()).map(|frame| frame.0);
        Some(headers.find(|header| header.kind == HEADERS && header.stream > last_stream)?.stream)
    }

    /// Consumes `bytes` up to the end of the next unit.
    pub(super) fn read(&mut self, bytes: &mut &[u8]) -> Result<Option<Unit>, Malformed> {
        let (stream, ends_stream, kind) = if self.awaits_preface {
            if !self.fill(PREFACE.len(), bytes) {
                return Ok(None);
            }
            (self.raw == PREFACE).then_some((0, false, Kind::Other)).ok_or(Malformed)?
        } else if self.fill_frames(bytes)? {
            let header = Header::of(&self.raw).ok_or(Malformed)?;
            let ends = matches!(header.kind, DATA | HEADERS) && header.flags & END_STREAM != 0;
            (header.stream, ends, self.parse().ok_or(Malformed)?)
        } else {
            return Ok(None);
        };
        (self.awaits_preface, self.frame_start) = (false, 0);
        Ok(Some(Unit { raw: std::mem::take(&mut self.raw), stream, ends_stream, kind }))
    }

    fn fill(&mut self, length: usize, bytes: &mut &[u8]) -> bool {
        let count = length.saturating_sub(self.raw.len()).min(bytes.len());
        self.raw.extend_from_slice(&bytes[..count]);
        bytes.advance(count);
        self.raw.len() >= length
    }

    /// Returns whether `raw` is complete.
    fn fill_frames(&mut self, bytes: &mut &[u8]) -> Result<bool, Malformed> {
        loop {
            self.fill(self.frame_start + HEADER_BYTES, bytes);
            let Some(header) = Header::of(&self.raw[self.frame_start..]) else { return Ok(false) };
            let end = self.frame_start + header.frame_bytes;
            let is_block = matches!(header.kind, HEADERS | PUSH_PROMISE | CONTINUATION);
            if (header.kind == CONTINUATION) != (self.frame_start > 0)
                || (is_block && end > BLOCK_BYTES_MAX)
                || ((is_block || header.kind == DATA) && header.stream == 0)
            {
                return Err(Malformed);
            }
            let is_complete = self.fill(end, bytes);
            if !is_complete || !is_block || header.flags & END_HEADERS != 0 {
                return Ok(is_complete);
            }
            self.frame_start = end;
        }
    }

    fn parse(&mut self) -> Option<Kind> {
        let mut frames = frames(&self.raw);
        let (Header { kind, flags, .. }, mut payload) = frames.next()?;
        let is_padded = matches!(kind, DATA | HEADERS | PUSH_PROMISE) && flags & PADDED != 0;
        if is_padded {
            let padding = payload.try_get_u8().ok()?;
            payload = &payload[..payload.len().checked_sub(padding.into())?];
        }
        let decode = |first: &[u8]| {
            let mut block = first.to_vec();
            frames.for_each(|(_, fragment)| block.extend(fragment));
            self.decoder.decode(&block)
        };
        Some(match kind {
            DATA => {
                let start = HEADER_BYTES + usize::from(is_padded);
                Kind::Data(start..start + payload.len())
            }
            HEADERS if flags & PRIORITY != 0 => Kind::Headers(decode(payload.get(5..)?)?),
            HEADERS => Kind::Headers(decode(payload)?),
            PUSH_PROMISE => {
                Kind::Promise { promised: take_31_bits(&mut payload)?, fields: decode(payload)? }
            }
            RST_STREAM => Kind::Reset { code: payload.try_get_u32().ok()? },
            SETTINGS if flags & ACK == 0 => {
                let next = || payload.try_get_u16().ok().zip(payload.try_get_u32().ok());
                Kind::Settings(std::iter::from_fn(next).collect())
            }
            PING if flags & ACK == 0 => Kind::Ping,
            GOAWAY => Kind::GoAway { last_stream: take_31_bits(&mut payload)? },
            WINDOW_UPDATE => Kind::WindowUpdate { bytes: take_31_bits(&mut payload)? },
            _ => Kind::Other,
        })
    }
}

fn frame(kind: u8, flags: u8, stream: u32, payload: &[u8]) -> Vec<u8> {
    let mut frame = Vec::with_capacity(HEADER_BYTES + payload.len());
    frame.put_uint(payload.len() as u64, 3);
    frame.extend([kind, flags]);
    frame.put_u32(stream);
    frame.extend(payload);
    frame
}

pub(super) fn data(stream: u32, content: &[u8], ends_stream: bool) -> Vec<u8> {
    frame(DATA, if ends_stream { END_STREAM } else { 0 }, stream, content)
}

pub(super) fn headers(stream: u32, fields: &Fields, ends_stream: bool) -> Vec<u8> {
    block(HEADERS, if ends_stream { END_STREAM } else { 0 }, stream, &fields.encode())
}

pub(super) fn promise(stream: u32, promised: u32, fields: &Fields) -> Vec<u8> {
    block(PUSH_PROMISE, 0, stream, &[&promised.to_be_bytes(), &*fields.encode()].concat())
}

fn block(mut kind: u8, mut flags: u8, stream: u32, payload: &[u8]) -> Vec<u8> {
    let (mut frames, mut fragments) = (Vec::new(), payload.chunks(PAYLOAD_BYTES_MAX));
    while let Some(fragment) = fragments.next() {
        flags |= if fragments.len() == 0 { END_HEADERS } else { 0 };
        frames.extend(frame(kind, flags, stream, fragment));
        (kind, flags) = (CONTINUATION, 0);
    }
    frames
}

pub(super) fn reset(stream: u32, code: u32) -> Vec<u8> {
    frame(RST_STREAM, 0, stream, &code.to_be_bytes())
}

pub(super) fn settings(values: impl IntoIterator<Item = (u16, u32)>) -> Vec<u8> {
    let mut payload = Vec::new();
    for (id, value) in values {
        payload.put_u16(id);
        payload.put_u32(value);
    }
    frame(SETTINGS, 0, 0, &payload)
}

/// Empty unless `bytes` is positive, because an increment of zero is a protocol error.
pub(super) fn window_update(stream: u32, bytes: i64) -> Vec<u8> {
    match u32::try_from(bytes) {
        Ok(bytes @ 1..) => frame(WINDOW_UPDATE, 0, stream, &bytes.to_be_bytes()),
        _ => Vec::new(),
    }
}
