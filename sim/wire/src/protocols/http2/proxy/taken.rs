//! A stream that a fault has taken.

use super::super::framing::{self, Kind, Unit};
use super::super::grpc;
use super::super::hpack::Fields;
use super::outbox::Outbox;
use super::retry::Retry;
use crate::body::{Body, Cut, Ending};
use crate::fault::{GATEWAY_TIMEOUT, RETRY_AFTER, RequestFault};

const INTERNAL_ERROR: u32 = 2;
pub(super) const CANCEL: u32 = 8;
const BAD_GATEWAY: u16 = 502;

/// What the streams of a connection share.
#[derive(Default)]
pub(super) struct Outboxes {
    pub(super) client: Outbox,
    pub(super) server: Outbox,
    /// The data that the client got from other connections. Its window updates for that are withheld.
    pub(super) borrowed_bytes: i64,
}

impl Outboxes {
    pub(super) fn forward_to_server(&mut self, unit: Unit) {
        self.client.refund(&unit, unit.padding_bytes());
        self.server.forward(unit);
    }

    pub(super) fn forward_to_client(&mut self, unit: Unit) {
        self.server.refund(&unit, unit.padding_bytes());
        self.client.forward(unit);
    }
}

#[derive(Clone, Copy, Default, PartialEq, Eq)]
enum Phase {
    /// Awaits the request's headers, to respond with this status.
    Reject(u16),
    /// Awaits the response's headers, to replace them with this status.
    Replace(u16),
    /// Awaits the response's headers, to send the request again.
    Duplicate,
    /// Awaits the headers of the second response.
    Retry,
    /// Forwards the rest of the second response.
    Respond,
    /// Forwards the response until it is cut, after this event if it is a stream.
    Cut(Option<u16>),
    /// Leaves the client waiting until its outage ends.
    Held,
    /// Discards the frames of both ends.
    #[default]
    Done,
}

#[derive(Default)]
#[expect(clippy::struct_excessive_bools, reason = "each is an independent fact")]
pub(super) struct Taken {
    stream: u32,
    phase: Phase,
    is_grpc: bool,
    /// Whether an error waits for the end of an outage.
    holds_error: bool,
    cut: Option<Cut>,
    has_request_ended: bool,
    /// Whether the server is still sending a response that is discarded.
    pub(super) is_draining: bool,
    /// The client's data for which the server has not updated the stream's window.
    unread_bytes: i64,
    pub(super) retry: Option<Retry>,
}

impl Taken {
    pub(super) fn new(stream: u32, fault: RequestFault, client_window_bytes: Option<u32>) -> Self {
        let (phase, retry) = match fault {
            RequestFault::Reject(status) => (Phase::Reject(status), None),
            RequestFault::Replace(status) => (Phase::Replace(status), None),
            RequestFault::Refuse(_) => unreachable!("only a store is offered its errors"),
            RequestFault::Outage(outage) if outage.kind.delivers_first() => {
                (Phase::Replace(GATEWAY_TIMEOUT), None)
            }
            RequestFault::Outage(_) => (Phase::Reject(GATEWAY_TIMEOUT), None),
            RequestFault::Cut => (Phase::Cut(None), None),
            RequestFault::EndStream(events) => (Phase::Cut(Some(events)), None),
            RequestFault::Duplicate => (Phase::Duplicate, Some(Retry::new(client_window_bytes))),
        };
        let holds_error = matches!(fault, RequestFault::Outage(_));
        Self { stream, phase, holds_error, retry, ..Self::default() }
    }

    fn awaits_first_response(&self) -> bool {
        matches!(self.phase, Phase::Replace(_) | Phase::Duplicate | Phase::Cut(_))
    }

    pub(super) fn is_retrying(&self) -> bool {
        matches!(self.phase, Phase::Retry | Phase::Respond)
    }

    pub(super) fn receive_from_client(&mut self, unit: Unit, out: &mut Outboxes) {
        let is_reset = matches!(unit.kind, Kind::Reset { .. });
        self.has_request_ended |= unit.ends_stream;
        if let Kind::Headers(fields) = &unit.kind {
            self.is_grpc |= grpc::is_grpc(fields);
            if let Phase::Reject(status) = self.phase {
                self.fail(status, out);
            }
        }
        if let Some(retry) = &mut self.retry {
            retry.request.forward(unit.clone());
        }
        if self.awaits_first_response() {
            self.unread_bytes += unit.window_bytes() - unit.padding_bytes();
            out.forward_to_server(unit);
        } else {
            out.client.refund(&unit, unit.window_bytes());
        }
        if is_reset {
            self.finish();
        }
    }

    pub(super) fn receive_from_server(&mut self, unit: Unit, out: &mut Outboxes) {
        let is_reset = matches!(unit.kind, Kind::Reset { .. });
        if !self.awaits_first_response() {
            self.is_draining &= !(is_reset || unit.ends_stream);
            return out.server.refund(&unit, unit.window_bytes());
        }
        match &unit.kind {
            Kind::Headers(fields) if fields.final_status().is_some() => {
                let Phase::Cut(last_event) = self.phase else {
                    return self.discard_response(unit.ends_stream, out);
                };
                self.cut = Some(Cut::new(Body::new(|name| fields.get(name), true), last_event));
            }
            Kind::Data(_) => return self.pass_content(unit, out),
            Kind::WindowUpdate { bytes } => self.unread_bytes -= i64::from(*bytes),
            Kind::Reset { .. } => self.finish(),
            _ => {}
        }
        out.forward_to_client(unit);
    }

    fn pass_content(&mut self, mut unit: Unit, out: &mut Outboxes) {
        let Some((passed, Some(ending))) = self.cut.as_mut().map(|cut| cut.pass(unit.content()))
        else {
            return out.forward_to_client(unit);
        };
        let length = passed.len();
        if let Kind::Data(content) = &mut unit.kind {
            content.end = content.start + length;
        }
        // The content that does not pass now counts as padding.
        out.server.refund(&unit, unit.padding_bytes());
        self.detach_server(unit.ends_stream, out);
        unit.ends_stream = ending == Ending::Clean;
        out.client.forward(unit);
        if ending == Ending::Abrupt {
            out.client.push(framing::reset(self.stream, INTERNAL_ERROR));
        }
        self.finish();
    }

    pub(super) fn release(&mut self, out: &mut Outboxes) {
        self.holds_error = false;
        if self.phase == Phase::Held {
            self.fail(GATEWAY_TIMEOUT, out);
        }
    }

    fn detach_server(&mut self, has_ended: bool, out: &mut Outboxes) {
        if self.has_request_ended {
            // The work behind a streamed response may follow its headers, and a reset would cancel it.
            self.is_draining = !has_ended;
        } else {
            out.server.push(framing::reset(self.stream, CANCEL));
            out.client.push(framing::window_update(self.stream, self.unread_bytes));
        }
    }

    fn discard_response(&mut self, has_ended: bool, out: &mut Outboxes) {
        self.detach_server(has_ended, out);
        match self.phase {
            Phase::Replace(status) => self.fail(status, out),
            _ => self.phase = Phase::Retry,
        }
    }

    pub(super) fn receive_from_retry(&mut self, mut bytes: &[u8], out: &mut Outboxes) {
        while let Some(retry) = &mut self.retry {
            let unit = match retry.read(self.stream, &mut bytes) {
                Ok(Some(unit)) => unit,
                Ok(None) => return,
                Err(_) => return self.lose_retry(out),
            };
            match &unit.kind {
                Kind::Headers(fields) if fields.final_status().is_some() => {
                    self.phase = Phase::Respond;
                }
                Kind::Headers(_) | Kind::Data(_) if self.phase == Phase::Respond => {}
                // The client has already received the first delivery's `100 Continue`.
                Kind::Headers(_) => continue,
                // A forwarded refusal would tell the client that its request was never processed.
                _ => return self.lose_retry(out),
            }
            if unit.ends_stream {
                self.finish();
            }
            out.borrowed_bytes += unit.window_bytes() - unit.padding_bytes();
            out.client.forward(unit);
        }
    }

    pub(super) fn lose_retry(&mut self, out: &mut Outboxes) {
        if self.phase == Phase::Retry {
            self.fail(BAD_GATEWAY, out);
        } else if self.phase == Phase::Respond {
            out.client.push(framing::reset(self.stream, INTERNAL_ERROR));
            self.finish();
        }
    }

    fn fail(&mut self, status: u16, out: &mut Outboxes) {
        if self.holds_error {
            self.phase = Phase::Held;
            return;
        }
        let fields = if self.is_grpc {
            grpc::error(status)
        } else {
            let (status, delay) = (status.to_string(), RETRY_AFTER.as_secs().to_string());
            let mut fields = vec![(":status", &*status), ("content-length", "0")];
            fields
                .extend(matches!(self.phase, Phase::Reject(_)).then_some(("retry-after", &*delay)));
            Fields::new(&fields)
        };
        out.client.push(framing::headers(self.stream, &fields, true));
        self.finish();
    }

    fn finish(&mut self) {
        (self.phase, self.retry) = (Phase::Done, None);
    }
}
