//! The Redis protocol. Clients send commands in the same form in RESP2 and RESP3.

mod command;
mod refusal;
mod reply;
mod scanner;

use std::collections::VecDeque;

use bytes::Bytes;
use resp_rs::resp3::{Frame as Value, parse_frame};

pub use self::command::script;
use self::scanner::Scanner;
use super::Protocol;
use crate::codec::{Codec, Frame, FrameKind, Side};
use crate::fault::RequestFault::Refuse;
use crate::response::{Response, ResponseClass};
use crate::store_error::StoreError;
use crate::store_proxy::{Store, StoreProxy, Treatment};

/// The entry in the table of protocols.
pub const PROTOCOL: Protocol = Protocol {
    name: "Redis",
    is_store: true,
    has_statements: false,
    is_multiplexed: false,
    faults: &[Refuse(StoreError::Loading), Refuse(StoreError::ReadOnly)],
    detect: |client, _| command::detect(client),
    codec: || Box::<Redis>::default(),
    interceptor: Some(|| Box::<StoreProxy<Redis>>::default()),
};

#[derive(Default)]
struct Redis {
    scanners: [Scanner; 2],
    /// For each unanswered command that changes subscriptions, the number of channels that it names.
    pending: VecDeque<Option<usize>>,
    /// Redis confirms each channel separately. The first confirmation counts as the reply.
    confirmations_left: usize,
    has_subscribed: bool,
}

impl Codec for Redis {
    fn feed(&mut self, from: Side, mut input: &[u8], out: &mut Vec<Frame>) {
        while let Some((bytes, kept)) = self.scanners[from].next(&mut input, from) {
            let kind = match from {
                Side::Client => self.command(&kept),
                Side::Server if kept.len() < bytes.len() => {
                    self.pending.pop_front();
                    let response = Response::new("a large value", ResponseClass::Success, &kept);
                    Some(FrameKind::Response(response))
                }
                Side::Server => self.reply(&kept),
            };
            let Some(kind) = kind else { return out.push(Frame::undecoded(bytes.start)) };
            out.push(Frame { stream: 0, bytes, kind });
        }
    }
}

impl Store for Redis {
    fn refuse(&self, error: StoreError, message: &[u8]) -> Treatment {
        refusal::treat(error, message)
    }

    fn reword(error: StoreError, message: &[u8], response: &[u8]) -> Vec<u8> {
        refusal::reword(error, message, response)
    }
}

impl Redis {
    fn command(&mut self, bytes: &Bytes) -> Option<FrameKind> {
        let words = command::words(bytes)?;
        let mut request = command::request(&words)?;
        // Inline commands may be those of another protocol.
        if !request.is_setup && bytes.starts_with(b"*") {
            request = request.with_refusals(refusal::possible(&words[0]));
        }
        let is_subscription = words[0].to_ascii_uppercase().ends_with(b"SUBSCRIBE");
        self.has_subscribed |= is_subscription;
        self.pending.push_back(is_subscription.then_some(words.len() - 1));
        Some(FrameKind::request(request, true))
    }

    /// Published messages and attributes answer no command.
    fn reply(&mut self, bytes: &Bytes) -> Option<FrameKind> {
        let (value, _) = parse_frame(bytes.clone()).ok()?;
        let items = value.as_array().filter(|_| self.has_subscribed).or(value.as_push());
        let heading = items.and_then(|items| items.first()?.as_str()).unwrap_or_default();
        if heading.ends_with("subscribe") {
            let (0, Some(Some(channels))) = (self.confirmations_left, self.pending.front()) else {
                self.confirmations_left = self.confirmations_left.saturating_sub(1);
                return Some(FrameKind::More);
            };
            self.confirmations_left = channels.saturating_sub(1);
        } else if heading.ends_with("message")
            || matches!(value, Value::Push(_) | Value::Attribute(_))
        {
            return Some(FrameKind::More);
        }
        self.pending.pop_front();
        let (kind, class) = reply::describe(&value);
        let kind = if ["OK", "QUEUED"].contains(&&*kind) { String::new() } else { kind };
        Some(FrameKind::Response(Response::new(kind, class, bytes)))
    }
}
