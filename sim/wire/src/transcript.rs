//! A recorded connection, arranged into turns.
//!
//! Faults act on packets, so the requests that a client writes together are one turn with one label.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::{Range, RangeInclusive};
use std::sync::Arc;

use bytes::Bytes;

use crate::codec::{Frame, FrameKind, Side, StreamId};
use crate::connection::{Connection, Paired};
use crate::fault::RequestFault;
use crate::protocols::Protocol;
use crate::request::Request;
use crate::response::{Response, ResponseClass};
use crate::store_error::{Occasion, StoreError};
use crate::transaction::{Session, TransactionFacts};

/// The data of one packet. A transcript refers to segments by their index.
#[derive(Clone, Debug)]
pub struct Segment {
    /// The sender.
    pub from: Side,
    /// The time at which it was observed.
    pub at_ns: u64,
    /// The payload.
    pub data: Bytes,
}

/// The requests or pushes that one side has written together.
#[derive(Clone, Debug)]
pub struct Turn {
    /// The server, for a push.
    pub from: Side,
    /// `None` if the traffic is not decoded.
    pub request: Option<Arc<Request>>,
    /// The offsets from its first byte to its last.
    pub bytes: Range<usize>,
    /// The segments that carry it. There is at least one.
    pub segments: Vec<usize>,
    /// The segments that carry its response.
    pub response_segments: Vec<usize>,
    /// Whether the protocol calls for a response, or is unknown.
    pub expects_response: bool,
    /// The outcome so far, if it is decoded and the server has sent anything.
    pub class: Option<ResponseClass>,
    /// The number of its requests that were sent while an earlier one of their stream or turn was
    /// unanswered, and that await a response themselves.
    pub pipelined_count: usize,
    /// Its place in a transaction.
    pub transaction: TransactionFacts,
    messages: Vec<MessageId>,
}

/// The complete response to a turn.
#[derive(Clone, Debug)]
pub struct Answer {
    /// The combined responses.
    pub response: Response,
    /// The time at which the outcome was known.
    pub at_ns: u64,
    /// The time of its last segment, apart from the responses to pings.
    pub end_ns: u64,
    /// Its first and last segment.
    pub segments: RangeInclusive<usize>,
}

/// A sender, a stream and a position in it. Unlike an offset, it is the same on both sides of a proxy.
type MessageId = (Side, StreamId, usize);

/// A request or push.
#[derive(Clone)]
struct Message {
    id: MessageId,
    request: Request,
    scope: u64,
    bytes: Range<usize>,
    /// The segments of each side that belong to it.
    segments: [BTreeSet<usize>; 2],
    due_count: usize,
    has_ping: bool,
    answers: Vec<Answer>,
    /// Whether the last answer is only a head.
    is_answering: bool,
    is_pipelined: bool,
}

/// The traffic of one connection, as one observer has seen it.
#[derive(Clone, Default)]
pub struct Transcript {
    /// `None` if no codec recognises the traffic.
    pub protocol: Option<&'static Protocol>,
    /// The segments, in order.
    pub segments: Vec<Segment>,
    /// The turns, in the order of their first segments.
    pub turns: Vec<Turn>,
    /// The end offset and index of each segment of each side.
    ends: [Vec<(usize, usize)>; 2],
    /// Whether each segment has a part of a message, or noise.
    is_explained: Vec<bool>,
    is_server_undecoded: bool,
    messages: Vec<Message>,
    indices: BTreeMap<MessageId, usize>,
}

/// Decodes a connection that may still grow, and each of its segments only once.
#[derive(Default)]
pub struct Transcriber {
    connection: Connection,
    /// It has no turns yet.
    draft: Transcript,
}

impl Transcriber {
    /// The segments so far.
    pub fn segments(&self) -> &[Segment] {
        &self.draft.segments
    }

    /// Decodes the next segment.
    pub fn push(&mut self, segment: Segment) {
        let draft = &mut self.draft;
        let frames = self.connection.feed(segment.from, &segment.data);
        let ends = &mut draft.ends[segment.from];
        ends.push((
            ends.last().map_or(0, |(end, _)| *end) + segment.data.len(),
            draft.segments.len(),
        ));
        draft.segments.push(segment);
        draft.is_explained.push(false);
        for paired in frames {
            draft.add(paired);
        }
    }

    /// The transcript so far, with each request as `label` returns it.
    pub fn transcript(&self, label: impl Fn(Request) -> Request) -> Transcript {
        let mut transcript = self.draft.clone().arranged(&self.connection);
        transcript.relabel(label);
        transcript
    }
}

impl Transcript {
    /// Decodes the segments of a connection.
    pub fn of(segments: Vec<Segment>) -> Self {
        let mut transcriber = Transcriber::default();
        for segment in segments {
            transcriber.push(segment);
        }
        let mut transcript = transcriber.draft.arranged(&transcriber.connection);
        transcript.relabel(|request| request);
        transcript
    }

    fn arranged(mut self, connection: &Connection) -> Self {
        for side in [Side::Client, Side::Server] {
            if let Some(paired) = connection.unfinished(side) {
                self.add(paired);
            }
        }
        self.protocol = connection.protocol();
        self.arrange();
        self
    }

    /// Each request and push, before they are combined into turns.
    pub fn requests(&self) -> impl Iterator<Item = &Request> {
        self.messages.iter().map(|message| &message.request)
    }

    /// The segments with some bytes of a side. An empty range counts as the byte before it.
    fn covering(&self, from: Side, bytes: &Range<usize>) -> Vec<usize> {
        let ends = &self.ends[from];
        let last = ends.partition_point(|(end, _)| *end < bytes.end);
        let first = ends.partition_point(|(end, _)| *end <= bytes.start).min(last);
        ends.iter().take(last + 1).skip(first).map(|(_, index)| *index).collect()
    }

    fn segment_at(&self, from: Side, offset: usize) -> Option<usize> {
        self.covering(from, &(offset..offset + 1)).pop()
    }

    fn offsets(&self, index: usize) -> Range<usize> {
        let Segment { from, data, .. } = &self.segments[index];
        let ends = &self.ends[*from];
        let (end, _) = ends[ends.partition_point(|(_, other)| *other < index)];
        end - data.len()..end
    }

    fn add(&mut self, Paired { from, message, frame: Frame { stream, bytes, kind } }: Paired) {
        let segments = self.covering(from, &bytes);
        for index in &segments {
            self.is_explained[*index] |= message.is_some() || kind == FrameKind::Noise;
        }
        self.is_server_undecoded |= from == Side::Server && kind == FrameKind::Undecoded;
        let Some(index) = message else { return };
        match kind {
            FrameKind::Request { request, expects_response, scope } => {
                let message = self.start(from, stream, request, bytes.start);
                (message.due_count, message.scope) = (expects_response.into(), scope);
            }
            FrameKind::Push(request) => _ = self.start(from, stream, request, bytes.start),
            FrameKind::Relabel(request) => self.messages[index].request = request,
            FrameKind::Prompt => self.messages[index].due_count += 1,
            FrameKind::Ping => self.messages[index].has_ping = true,
            FrameKind::ResponseHead(response) => self.respond(index, response, &segments, true),
            FrameKind::Response(response) => self.respond(index, response, &segments, false),
            FrameKind::More | FrameKind::Noise | FrameKind::Undecoded => {}
        }
        let message = &mut self.messages[index];
        message.segments[from].extend(segments);
        if message.id.0 == from {
            message.bytes.end = message.bytes.end.max(bytes.end);
        }
    }

    fn start(&mut self, from: Side, stream: StreamId, request: Request, at: usize) -> &mut Message {
        let previous =
            self.indices.range((from, stream, 0)..(from, stream, usize::MAX)).next_back();
        let previous = previous.map(|(_, index)| &self.messages[*index]);
        let message = Message {
            id: (from, stream, previous.map_or(0, |previous| previous.id.2 + 1)),
            request,
            scope: 0,
            bytes: at..at,
            segments: Default::default(),
            due_count: 0,
            has_ping: false,
            answers: Vec::new(),
            is_answering: false,
            is_pipelined: previous
                .is_some_and(|one| one.is_answering || one.answers.len() < one.due_count),
        };
        let index = self.messages.len();
        self.indices.insert(message.id, index);
        self.messages.push(message);
        &mut self.messages[index]
    }

    fn respond(&mut self, index: usize, response: Response, segments: &[usize], is_head: bool) {
        let (Some(&first), Some(&last)) = (segments.first(), segments.last()) else { return };
        let message = &mut self.messages[index];
        if message.has_ping
            && message.answers.len() >= message.due_count
            && let Some(answer) = message.answers.last_mut()
        {
            // The values of later statements are decoded from all that the server has sent.
            answer.segments = *answer.segments.start()..=last;
            return;
        }
        let had_head = std::mem::replace(&mut message.is_answering, is_head);
        let (at_ns, first) = match message.answers.pop_if(|_| had_head) {
            Some(head) => (head.at_ns, *head.segments.start()),
            None => (self.segments[if is_head { first } else { last }].at_ns, first),
        };
        let end_ns = self.segments[last].at_ns;
        message.answers.push(Answer { response, at_ns, end_ns, segments: first..=last });
    }

    /// Whether a segment was sent together with the one before it.
    pub fn continues_burst(&self, index: usize) -> bool {
        let key = |index: usize| (self.segments[index].from, self.segments[index].at_ns);
        index > 0 && key(index - 1) == key(index)
    }

    fn is_multiplexed(&self) -> bool {
        self.protocol.is_some_and(|protocol| protocol.is_multiplexed)
    }

    /// Groups the messages into turns. Unexplained segments of the client are turns too, and those of the
    /// server count as a response to the latest turn.
    fn arrange(&mut self) {
        let mut starting = vec![Vec::new(); self.segments.len()];
        for message in &self.messages {
            if let Some(first) = message.segments[message.id.0].first() {
                starting[*first].push(message);
            }
        }
        let (mut turns, mut burst_start) = (Vec::<Turn>::new(), 0);
        for (index, messages) in starting.into_iter().enumerate() {
            let from = self.segments[index].from;
            if !self.continues_burst(index) {
                burst_start = index;
            }
            let open = turns.last().filter(|turn| turn.segments[0] >= burst_start);
            if let Some(first) = messages.first() {
                let joins = open
                    .and_then(|turn| turn.messages.last())
                    .is_some_and(|(_, stream, _)| !self.is_multiplexed() || *stream == first.id.1);
                let mut turn = turns
                    .pop_if(|_| joins)
                    .unwrap_or_else(|| Turn::new(from, index, first.bytes.start));
                for message in messages {
                    turn.add(message);
                }
                turns.push(turn);
            } else if !self.is_explained[index] && from == Side::Client {
                let (joins, bytes) = (open.is_some(), self.offsets(index));
                let mut turn =
                    turns.pop_if(|_| joins).unwrap_or_else(|| Turn::new(from, index, bytes.start));
                turn.segments.push(index);
                turn.bytes.end = turn.bytes.end.max(bytes.end);
                turn.expects_response |= turn.messages.is_empty();
                turns.push(turn);
            } else if !self.is_explained[index]
                && let Some(turn) = turns.iter_mut().rfind(|turn| turn.from == Side::Client)
            {
                turn.response_segments.push(index);
            }
        }
        for list in
            turns.iter_mut().flat_map(|turn| [&mut turn.segments, &mut turn.response_segments])
        {
            list.sort_unstable();
            list.dedup();
        }
        self.turns = turns;
    }

    /// Labels the turns, with each request as `label` returns it, and adds their outcomes.
    pub fn relabel(&mut self, label: impl Fn(Request) -> Request) {
        let mut sessions = BTreeMap::<_, Session>::new();
        for turn in &mut self.turns {
            let messages = turn.messages.iter().map(|id| &self.messages[self.indices[id]]);
            let parts = messages.clone().map(|message| label(message.request.clone()));
            turn.request = Request::pipeline(parts.collect()).map(Arc::new);
            let (Some(request), Some(last)) = (&turn.request, messages.clone().next_back()) else {
                continue;
            };
            let answers = messages.flat_map(|message| &message.answers);
            let response = Response::pipeline(answers.map(|answer| &answer.response));
            turn.transaction = sessions.entry(last.scope).or_default().advance(request, &response);
            turn.class = (!turn.response_segments.is_empty()).then_some(response.class);
        }
    }

    fn message(&self, id: &MessageId) -> Option<&Message> {
        self.indices.get(id).map(|index| &self.messages[*index])
    }

    /// The faults that a search should inject into one of its turns.
    pub fn faults(&self, turn: &Turn) -> Vec<RequestFault> {
        let messages = || turn.messages.iter().filter_map(|id| self.message(id));
        let is_possible = |fault: &RequestFault| {
            fault.store_error().is_none_or(|error| messages().any(|one| one.invites(error)))
        };
        let is_grpc = messages().next().is_some_and(|first| first.request.aside.is_grpc);
        let adapted = |fault: RequestFault| if is_grpc { fault.for_grpc() } else { fault };
        let protocol = self.protocol.filter(|_| turn.request.is_some() && turn.expects_response);
        let faults = protocol.iter().flat_map(|protocol| protocol.faults).copied();
        let answer = messages().next().and_then(|first| first.answers.last());
        let cuts =
            answer.into_iter().flat_map(|one| RequestFault::of_response(one.response.extent));
        faults.filter(is_possible).map(adapted).chain(cuts).collect()
    }

    /// The bytes of one of its turns.
    pub fn data(&self, turn: &Turn) -> Bytes {
        let part = |index: &usize| {
            let Range { start, end } = self.offsets(*index);
            let within = |offset: usize| offset.clamp(start, end) - start;
            &self.segments[*index].data[within(turn.bytes.start)..within(turn.bytes.end)]
        };
        turn.segments.iter().map(part).collect::<Vec<_>>().concat().into()
    }

    /// The time at which this observer saw the start of a turn, which may be another observer's.
    pub fn start_ns(&self, turn: &Turn) -> Option<u64> {
        let may_be_rewritten = self.protocol.is_some_and(|protocol| protocol.interceptor.is_some());
        let offset = match turn.messages.first() {
            Some(id) if self.is_multiplexed() || may_be_rewritten => self.message(id)?.bytes.start,
            _ => turn.bytes.start,
        };
        Some(self.segments[self.segment_at(turn.from, offset)?].at_ns)
    }

    /// The response that this observer saw to a turn, which may be another observer's.
    pub fn answer(&self, turn: &Turn) -> Option<Answer> {
        let messages: Vec<_> =
            turn.messages.iter().map(|id| self.message(id)).collect::<Option<_>>()?;
        let is_complete = messages.iter().all(|one| one.answers.len() >= one.due_count);
        // A server may speak another protocol than its client seems to.
        if messages.is_empty() || (self.is_server_undecoded && !is_complete) {
            return self.undecoded_answer(&turn.bytes);
        }
        let answers = || messages.iter().flat_map(|one| &one.answers).filter(|_| is_complete);
        let has_work = messages.iter().any(|one| !one.request.is_setup && one.due_count > 0);
        let shown = messages.iter().flat_map(|one| {
            let is_shown = !(has_work && one.request.is_setup);
            let responses = one.answers.iter().map(|answer| &answer.response);
            responses.filter(move |one| is_shown || matches!(one.class, ResponseClass::Error(_)))
        });
        let mut response = Response::pipeline(shown);
        if response.kind.is_empty() {
            response.kind = "OK".into();
        }
        let first = answers().map(|answer| *answer.segments.start()).min()?;
        let last = answers().map(|answer| *answer.segments.end()).max()?;
        let at_ns = answers().map(|answer| answer.at_ns).max()?;
        let end_ns = answers().map(|answer| answer.end_ns).max()?;
        Some(Answer { response, at_ns, end_ns, segments: first..=last })
    }

    /// All that the server sent between these bytes of the client and its next ones.
    fn undecoded_answer(&self, bytes: &Range<usize>) -> Option<Answer> {
        let start = self.segment_at(Side::Client, bytes.start)?;
        let end = self.segment_at(Side::Client, bytes.end).unwrap_or(self.segments.len());
        let indices = || (start..end).filter(|index| self.segments[*index].from == Side::Server);
        let (first, last) = (indices().next()?, indices().next_back()?);
        // Encrypted bytes always differ, so only their number is compared.
        let kind = format!("{} bytes", self.offsets(last).end - self.offsets(first).start);
        let response = Response::new(&kind, ResponseClass::Success, kind.as_bytes());
        let [at_ns, end_ns] = [first, last].map(|index| self.segments[index].at_ns);
        Some(Answer { response, at_ns, end_ns, segments: first..=last })
    }
}

impl Message {
    /// Whether a search should try this error.
    fn invites(&self, error: StoreError) -> bool {
        let refusal = self.request.refusals().iter().find(|refusal| refusal.error == error);
        refusal.is_some_and(|refusal| match refusal.occasion {
            Occasion::Usual => true,
            Occasion::Asked => false,
            Occasion::LikelyRows | Occasion::UnlikelyRows => {
                self.answers.iter().any(|one| one.response.row_count > 1)
            }
        })
    }
}

impl Turn {
    fn new(from: Side, segment: usize, offset: usize) -> Self {
        Self {
            from,
            request: None,
            bytes: offset..offset,
            segments: vec![segment],
            response_segments: Vec::new(),
            expects_response: false,
            class: None,
            pipelined_count: 0,
            transaction: TransactionFacts::default(),
            messages: Vec::new(),
        }
    }

    fn add(&mut self, message: &Message) {
        self.messages.push(message.id);
        self.bytes =
            self.bytes.start.min(message.bytes.start)..self.bytes.end.max(message.bytes.end);
        self.segments.extend(&message.segments[self.from]);
        if self.from == Side::Client {
            self.response_segments.extend(&message.segments[Side::Server]);
        }
        if message.due_count > 0 {
            self.pipelined_count += usize::from(message.is_pipelined || self.expects_response);
            self.expects_response = true;
        }
    }
}
