//! The state of a connection's channels: what awaits a reply, a confirmation or an acknowledgement.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use sha2::{Digest as _, Sha256};

use super::method::{ClientMethod, ServerMethod};
use crate::bounded_map::BoundedMap;
use crate::codec::{FrameKind, Side, StreamId};
use crate::request::{Boundary, Request};
use crate::response::{Response, ResponseClass};

type Meaning = (StreamId, FrameKind);

/// A channel, and a number within it.
type Tag = (u16, u64);

#[derive(Default)]
pub(super) struct Channels {
    request_count: u64,
    modes: BTreeMap<u16, Mode>,
    /// The methods that await a reply, each with the queue that it names.
    calls: BoundedMap<Tag, (StreamId, String)>,
    unconfirmed: BoundedMap<Tag, StreamId>,
    /// The queue of each consumer.
    consumers: BoundedMap<(u16, Vec<u8>), String>,
    /// The queue of each unacknowledged delivery.
    deliveries: BoundedMap<Tag, String>,
    contents: BoundedMap<(Side, u16), Content>,
}

enum Mode {
    Confirms { published: u64 },
    Transactions { is_open: bool },
}

/// A message whose header or body is still to come.
struct Content {
    stream: StreamId,
    left_bytes: u64,
    /// The response that it completes, with the hash of its body.
    response: Option<(Response, Sha256)>,
}

fn within(channel: u16, tags: RangeInclusive<u64>) -> RangeInclusive<Tag> {
    (channel, *tags.start())..=(channel, *tags.end())
}

fn all_of(channel: u16) -> RangeInclusive<Tag> {
    within(channel, 0..=u64::MAX)
}

fn addressed(name: &str, target: &str) -> Request {
    Request { target: target.into(), ..Request::new(format!("{name} {target}").trim_end(), false) }
}

impl Channels {
    pub(super) fn request(&mut self, channel: u16, method: ClientMethod<'_>) -> Meaning {
        self.request_count += 1;
        let (stream, mut is_confirmed) = (self.request_count, false);
        let (request, waits) = match method {
            ClientMethod::Reply => return (stream, FrameKind::Noise),
            ClientMethod::Setup { name, waits } => (Request::new(name, true), waits),
            ClientMethod::OpenChannel => {
                self.abandon(&all_of(channel));
                self.deliveries.remove_all(&all_of(channel));
                self.modes.remove(&channel);
                (Request::new("channel.open", true), true)
            }
            ClientMethod::SelectConfirms { waits } => {
                self.modes.entry(channel).or_insert(Mode::Confirms { published: 0 });
                (Request::new("confirm.select", true), waits)
            }
            ClientMethod::SelectTransactions => {
                self.modes.entry(channel).or_insert(Mode::Transactions { is_open: false });
                (Request::new("tx.select", true), true)
            }
            ClientMethod::EndTransaction(name, boundary) => {
                self.modes.insert(channel, Mode::Transactions { is_open: false });
                (Request { boundary: Some(boundary), writes: false, ..addressed(name, "") }, true)
            }
            ClientMethod::Publish { destination } => {
                if let Some(Mode::Confirms { published }) = self.modes.get_mut(&channel) {
                    *published += 1;
                    self.unconfirmed.insert((channel, *published), stream, 0);
                    is_confirmed = true;
                }
                self.await_content(Side::Client, channel, stream, None);
                (self.transactional(channel, addressed("basic.publish", &destination)), false)
            }
            ClientMethod::Consume { queue, consumer, waits } => {
                let request = addressed("basic.consume", &queue);
                self.add_consumer(channel, consumer, queue);
                (Request { is_setup: true, writes: false, ..request }, waits)
            }
            ClientMethod::Take { name, queue, waits } => (addressed(name, &queue), waits),
            ClientMethod::Settle { name, tags, requeues } => {
                let queue = self.deliveries.remove_all(&within(channel, tags)).pop();
                let name = if requeues { &format!("{name} (requeue)") } else { name };
                (self.transactional(channel, addressed(name, &queue.unwrap_or_default())), false)
            }
        };
        if waits {
            let queue = &request.target;
            self.calls.insert((channel, stream), (stream, queue.clone()), queue.len());
        }
        let (expects_response, scope) = (waits || is_confirmed, channel.into());
        (stream, FrameKind::Request { request, expects_response, scope })
    }

    /// No method starts a transaction: it begins with the first write after the previous one.
    fn transactional(&mut self, channel: u16, request: Request) -> Request {
        let Some(Mode::Transactions { is_open: is_open @ false }) = self.modes.get_mut(&channel)
        else {
            return request;
        };
        *is_open = true;
        let longer_text = format!("{} (new transaction)", request.text);
        Request { boundary: Some(Boundary::Begin), ..request.with_longer_text(&longer_text) }
    }

    pub(super) fn respond(&mut self, channel: u16, method: ServerMethod<'_>) -> Vec<Meaning> {
        let pushes = StreamId::MAX - u64::from(channel);
        let push = |request| vec![(pushes, FrameKind::Push(Request { writes: false, ..request }))];
        let answer = |streams: &[StreamId], kind: &str, class| {
            let response = FrameKind::Response(Response::new(kind, class, &[]));
            streams.iter().map(|stream| (*stream, response.clone())).collect()
        };
        // No request has stream 0, so an unexpected reply is paired with none.
        let mut call = || self.calls.remove_first(all_of(channel)).unwrap_or_default();
        match method {
            ServerMethod::Reply => answer(&[call().0], "", ResponseClass::Success),
            ServerMethod::GetEmpty => answer(&[call().0], "empty", ResponseClass::Empty),
            ServerMethod::ConsumeOk { consumer } => {
                let (stream, queue) = call();
                self.add_consumer(channel, consumer, queue);
                answer(&[stream], "", ResponseClass::Success)
            }
            ServerMethod::GetOk { tag, is_redelivered } => {
                let (stream, queue) = call();
                let kind = if is_redelivered { "1 message, redelivered" } else { "1 message" };
                let response = Response::new(kind, ResponseClass::Success, &[]);
                self.deliveries.insert((channel, tag), queue.clone(), queue.len());
                self.await_content(Side::Server, channel, stream, Some(response.clone()));
                vec![(stream, FrameKind::ResponseHead(response))]
            }
            ServerMethod::Deliver { consumer, tag } => {
                let queue =
                    self.consumers.get(&(channel, consumer.into())).cloned().unwrap_or_default();
                self.deliveries.insert((channel, tag), queue.clone(), queue.len());
                self.await_content(Side::Server, channel, pushes, None);
                push(addressed("basic.deliver", &queue))
            }
            ServerMethod::Return { destination } => {
                self.await_content(Side::Server, channel, pushes, None);
                push(addressed("basic.return", &destination))
            }
            ServerMethod::Confirm { tags, is_accepted } => {
                let streams = self.unconfirmed.remove_all(&within(channel, tags));
                if is_accepted {
                    answer(&streams, "confirmed", ResponseClass::Success)
                } else {
                    answer(&streams, "nack", ResponseClass::Error("nack".into()))
                }
            }
            ServerMethod::Close { name, code } => {
                let last_channel = if channel == 0 { u16::MAX } else { channel };
                match &self.abandon(&((channel, 0)..=(last_channel, u64::MAX)))[..] {
                    [] => push(Request::new(format!("{name} {code}"), false)),
                    streams => answer(
                        streams,
                        &format!("error {code}"),
                        ResponseClass::Error(code.to_string()),
                    ),
                }
            }
            ServerMethod::Notice(name) => push(Request::new(name, true)),
        }
    }

    fn add_consumer(&mut self, channel: u16, consumer: &[u8], queue: String) {
        let heap_bytes = consumer.len() + queue.len();
        self.consumers.insert((channel, consumer.into()), queue, heap_bytes);
    }

    /// Forgets the unanswered requests of some channels, and returns them.
    fn abandon(&mut self, tags: &RangeInclusive<Tag>) -> Vec<StreamId> {
        let calls = self.calls.remove_all(tags).into_iter().map(|(stream, _)| stream);
        calls.chain(self.unconfirmed.remove_all(tags)).collect()
    }

    fn await_content(
        &mut self,
        from: Side,
        channel: u16,
        stream: StreamId,
        response: Option<Response>,
    ) {
        let response = response.map(|response| (response, Sha256::new()));
        self.contents.insert((from, channel), Content { stream, left_bytes: 0, response }, 0);
    }

    pub(super) fn start_content(
        &mut self,
        from: Side,
        channel: u16,
        body_bytes: u64,
    ) -> Option<Meaning> {
        let content = self.contents.remove(&(from, channel))?;
        Some(self.advance(from, channel, Content { left_bytes: body_bytes, ..content }))
    }

    pub(super) fn continue_content(
        &mut self,
        from: Side,
        channel: u16,
        length: u32,
        kept: &[u8],
    ) -> Option<Meaning> {
        let mut content = self.contents.remove(&(from, channel))?;
        content.left_bytes = content.left_bytes.checked_sub(length.into())?;
        if let Some((_, body)) = &mut content.response {
            body.update(kept);
        }
        Some(self.advance(from, channel, content))
    }

    fn advance(&mut self, from: Side, channel: u16, content: Content) -> Meaning {
        let stream = content.stream;
        if content.left_bytes > 0 {
            self.contents.insert((from, channel), content, 0);
        } else if let Some((response, body)) = content.response {
            let content = body.finalize().into();
            return (stream, FrameKind::Response(Response { content, ..response }));
        }
        (stream, FrameKind::More)
    }
}
