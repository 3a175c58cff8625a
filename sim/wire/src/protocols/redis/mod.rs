//! The Redis protocol. Clients send commands in the same form in RESP2 and RESP3.

mod access;
mod command;
mod idle;
mod refusal;
mod reply;
mod scanner;
mod subscriptions;
mod writes;

use std::collections::VecDeque;

use bytes::Bytes;
use resp_rs::resp3::parse_frame;

pub use self::access::{
    KeyAccess, accesses, effective_commands, has_changed_nothing, may_write_any_key, operands,
    possible_writes,
};
use self::command::is_among;
pub use self::command::script;
use self::scanner::Scanner;
use self::subscriptions::{Change, Pending, Subscriptions};
use self::writes::Writes;
use super::Protocol;
use crate::codec::{Codec, Frame, FrameKind, Side};
use crate::fault::RequestFault::Refuse;
use crate::response::{Response, ResponseClass};
use crate::store_error::{Occasion, Refusal, StoreError};
use crate::store_proxy::{Refused, Store, StoreProxy, Treatment};

/// The entry in the table of protocols.
pub const PROTOCOL: Protocol = Protocol {
    name: "Redis",
    is_store: true,
    has_statements: false,
    access: None,
    cells: None,
    is_multiplexed: false,
    faults: &[Refuse(StoreError::Loading), Refuse(StoreError::ReadOnly)],
    detect: |client, _| command::detect(client),
    codec: || Box::<Redis>::default(),
    interceptor: Some(|| Box::<StoreProxy<Redis>>::default()),
};

#[derive(Default)]
struct Redis {
    scanners: [Scanner; 2],
    pending: VecDeque<Pending>,
    subscriptions: Subscriptions,
    replies: Replies,
    writes: Writes,
    /// Whether the client has done work, or has asked whether the server is ready for it.
    has_seen_data: bool,
}

/// The mode that `CLIENT REPLY` sets.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
enum Replies {
    #[default]
    On,
    SkipNext,
    Off,
}

impl Codec for Redis {
    fn feed(&mut self, from: Side, mut input: &[u8], out: &mut Vec<Frame>) {
        while let Some((bytes, kept)) = self.scanners[from].next(&mut input, from) {
            let kind = match from {
                Side::Client => self.command(&kept),
                Side::Server => self.reply(&kept, kept.len() < bytes.len()),
            };
            let Some(kind) = kind else { return out.push(Frame::undecoded(bytes.start)) };
            out.push(Frame { stream: 0, bytes, kind });
        }
    }
}

impl Store for Redis {
    fn refuse(&self, error: StoreError, message: &[u8]) -> Treatment {
        refusal::treat(error, message, self.is_write(message) == Some(true))
    }

    fn reword(refused: &Refused, response: &[u8]) -> Vec<u8> {
        refusal::reword(refused.error, &refused.original, response)
    }

    fn question(&self, error: StoreError, message: &[u8]) -> Option<Vec<u8>> {
        let is_open = error == StoreError::ReadOnly && self.is_write(message).is_none();
        is_open.then(|| self.writes.question(&refusal::name(message)))
    }

    fn learn(&mut self, message: &[u8], answer: &[u8], is_last: bool) -> bool {
        self.writes.learn(&refusal::name(message), answer, is_last)
    }

    fn rules_out(&self, error: StoreError, message: &[u8]) -> bool {
        error == StoreError::ReadOnly && self.is_write(message) == Some(false)
    }
}

impl Redis {
    fn is_write(&self, message: &[u8]) -> Option<bool> {
        self.writes.contains(&command::words(&Bytes::copy_from_slice(message))?)
    }

    fn command(&mut self, bytes: &Bytes) -> Option<FrameKind> {
        let words = command::words(bytes)?;
        let mut request = command::request(&words)?;
        // Inline commands may be those of another protocol.
        if !request.is_setup && bytes.starts_with(b"*") {
            request = request.with_refusals(self.refusals(&words));
        }
        let name = &words[0];
        self.has_seen_data |= is_among("INFO", name) || !is_among(refusal::WHILE_LOADING, name);
        self.writes.note_login(&words);
        let pending = match Change::named(name) {
            Some(change) => Pending::Change(change, words.len() - 1),
            None if is_among("RESET", name) => Pending::Reset,
            None => Pending::Other,
        };
        let has_reply = self.has_reply(&words) || matches!(pending, Pending::Change(..));
        self.pending.extend(has_reply.then_some(pending));
        Some(FrameKind::request(request, has_reply))
    }

    fn refusals(&self, words: &[Bytes]) -> Vec<Refusal> {
        let mut refusals = Vec::new();
        if !is_among(refusal::WHILE_LOADING, &words[0]) {
            // A primary loads only when it starts. Later, only a proxy or a replica gives this error.
            let occasion = if self.has_seen_data { Occasion::Asked } else { Occasion::Usual };
            refusals.push(StoreError::Loading.on(occasion));
        }
        if self.writes.contains(words) != Some(false) {
            refusals.push(StoreError::ReadOnly.on(Occasion::Usual));
        }
        refusals
    }

    fn has_reply(&mut self, words: &[Bytes]) -> bool {
        let is = |command: &[&str]| {
            command.len() == words.len() && command.iter().zip(words).all(|(a, b)| is_among(a, b))
        };
        let (has_reply, next) = if is(&["CLIENT", "REPLY", "ON"]) || is(&["RESET"]) {
            (true, Replies::On)
        } else if is(&["CLIENT", "REPLY", "OFF"]) || self.replies == Replies::Off {
            (false, Replies::Off)
        } else if is(&["CLIENT", "REPLY", "SKIP"]) {
            (false, Replies::SkipNext)
        } else {
            (self.replies == Replies::On, Replies::On)
        };
        self.replies = next;
        has_reply
    }

    /// `is_large` if only the start of the value is `kept`.
    fn reply(&mut self, kept: &Bytes, is_large: bool) -> Option<FrameKind> {
        let (kind, class) = if is_large {
            ("a large value".into(), ResponseClass::Success)
        } else {
            reply::describe(&parse_frame(kept.clone()).ok()?.0)
        };
        if !self.subscriptions.is_reply(kept, self.pending.front().copied()) {
            return Some(FrameKind::More);
        }
        self.pending.pop_front();
        let kind = if ["OK", "QUEUED"].contains(&&*kind) { String::new() } else { kind };
        Some(FrameKind::Response(Response::new(kind, class, kept)))
    }
}
