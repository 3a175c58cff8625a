//! The PostgreSQL protocol: client messages, labelled by statement, and the server's results.
//!
//! The crates that parse these messages are server frameworks. A label needs only a message's tag,
//! length and first two strings.

mod cells;
mod client;
mod refusal;
mod results;
mod value;

use std::collections::BTreeMap;

use bytes::Buf as _;

pub use self::client::{is_ready, query, rows};
use self::results::{Awaited, Results};
use super::Protocol;
use crate::buffer::{Buffer, KEPT_BYTES_MAX};
use crate::codec::{Codec, Detection, Frame, FrameKind, Side};
use crate::fault::RequestFault::Refuse;
use crate::request::{Boundary, Request};
use crate::sql::{self, conflicts::Conflicts, isolation::may_change_settings};
use crate::store_error::{Occasion, StoreError};
use crate::store_proxy::{Refused, Store, StoreProxy, Treatment};

const MAJOR_VERSION: u16 = 3;

/// Takes the place of the major version in a request for TLS, GSS encryption or cancellation.
const NEGOTIATION: u16 = 1234;

const LENGTH_BYTES: usize = size_of::<u32>();

/// Prepared statements are forgotten when they take about this much memory.
const PREPARED_BYTES_MAX: usize = 4 * KEPT_BYTES_MAX;

/// The entry in the table of protocols.
pub const PROTOCOL: Protocol = Protocol {
    name: "PostgreSQL",
    is_store: true,
    has_statements: true,
    access: Some(sql::access::of),
    cells: Some(cells::decode),
    is_multiplexed: false,
    faults: &[
        Refuse(StoreError::Deadlock),
        Refuse(StoreError::SerializationFailure),
        Refuse(StoreError::Shutdown),
    ],
    detect: |client, _| match (client, version(client)) {
        (_, Some(MAJOR_VERSION | NEGOTIATION)) => Detection::Yes,
        ([] | [0, ..], None) => Detection::NeedMore,
        _ => Detection::No,
    },
    codec: || Box::<Postgres>::default(),
    interceptor: Some(|| Box::<StoreProxy<Postgres>>::default()),
};

#[derive(Default)]
struct Postgres {
    buffers: [Buffer; 2],
    has_started: bool,
    /// The requests for encryption that await their answer, which is a single byte.
    negotiations: usize,
    prepared: BTreeMap<Vec<u8>, Statement>,
    prepared_bytes: usize,
    /// The portal that the latest request has bound.
    portal: Option<Vec<u8>>,
    has_bound_commit: bool,
    /// The tag of the client's latest message.
    latest_tag: u8,
    results: Results,
    conflicts: Conflicts,
    /// Whether the transaction has failed, so that the server ignores its statements.
    has_failed: bool,
}

#[derive(Clone)]
struct Statement {
    request: Request,
    /// Its text with its literals, if it may change the isolation level. Otherwise it is empty.
    query: Vec<u8>,
}

/// The major version in a startup message, which has no tag. The first byte of its length is zero.
fn version(message: &[u8]) -> Option<u16> {
    let [0, _, _, _, high, low, ..] = *message else { return None };
    Some(u16::from_be_bytes([high, low]))
}

/// Whether a client's message starts a session, as opposed to negotiating its encryption.
pub fn is_startup(message: &[u8]) -> bool {
    version(message) == Some(MAJOR_VERSION)
}

impl Codec for Postgres {
    fn feed(&mut self, from: Side, mut input: &[u8], out: &mut Vec<Frame>) {
        while self.buffers[from].fill(&mut input, 1) {
            let buffer = &mut self.buffers[from];
            let tag = buffer.kept()[0];
            let header_bytes = match (from, tag) {
                (Side::Client, 0) => LENGTH_BYTES,
                (Side::Server, b'N' | b'S' | b'G') if self.negotiations > 0 => {
                    self.negotiations -= 1;
                    out.push(self.results.aside(buffer.finish().0));
                    continue;
                }
                _ if tag.is_ascii_alphanumeric() && (self.has_started || from == Side::Server) => {
                    1 + LENGTH_BYTES
                }
                _ => return out.push(Frame::undecoded(buffer.finish().0.start)),
            };
            if !buffer.fill(&mut input, header_bytes) {
                return;
            }
            let length = std::array::from_fn(|at| buffer.kept()[header_bytes - LENGTH_BYTES + at]);
            let Some(body_bytes) = (u32::from_be_bytes(length) as usize).checked_sub(LENGTH_BYTES)
            else {
                return out.push(Frame::undecoded(buffer.finish().0.start));
            };
            if !buffer.fill(&mut input, header_bytes + body_bytes) {
                return;
            }
            let (bytes, message) = buffer.finish();
            let body = &message[header_bytes..];
            if from == Side::Server {
                self.results.read(tag, body, bytes, out);
                if tag == b'Z' && self.results.is_idle() {
                    self.conflicts.set_open(body != b"I");
                    self.has_failed = body == b"E";
                }
                continue;
            }
            let kind = if tag == 0 { self.startup(&message) } else { self.message(tag, body) };
            let Some(kind) = kind else { return out.push(Frame::undecoded(bytes.start)) };
            out.push(Frame { stream: 0, bytes, kind });
        }
    }
}

impl Store for Postgres {
    fn refuse(&self, error: StoreError, message: &[u8]) -> Treatment {
        refusal::treat(error, message, self.has_bound_commit)
    }

    fn trim(response: &[u8]) -> Vec<u8> {
        refusal::trim(response)
    }

    fn reword(refused: &Refused, response: &[u8]) -> Vec<u8> {
        refusal::reword(refused, response)
    }
}

impl Postgres {
    /// Adds the errors that a statement can have, and reads the settings in its `query`.
    fn execute(&mut self, request: Request, query: &[u8], parameters: &[&[u8]]) -> Request {
        let mut refusals = self.conflicts.advance(&request);
        self.conflicts.read_settings(query, parameters);
        if self.has_failed {
            refusals.clear();
        }
        // A real server would answer the earlier statements of a pipeline first.
        if self.results.is_idle() && !request.is_setup {
            refusals.push(StoreError::Shutdown.on(Occasion::Usual));
        }
        request.with_refusals(refusals)
    }

    fn startup(&mut self, message: &[u8]) -> Option<FrameKind> {
        self.has_started = is_startup(message);
        self.conflicts = Conflicts::of_postgres(message);
        match version(message)? {
            MAJOR_VERSION => self.results.expect(Awaited::Ready)?,
            NEGOTIATION => self.negotiations += 1,
            _ => return None,
        }
        Some(FrameKind::request(Request::new("connect", true), self.has_started))
    }

    fn message(&mut self, tag: u8, body: &[u8]) -> Option<FrameKind> {
        let mut strings = body.split(|byte| *byte == 0);
        let [first, second] = std::array::from_fn(|_| strings.next().unwrap_or_default());
        let is_ping = tag == b'S' && b"SQ".contains(&self.latest_tag);
        self.latest_tag = tag;
        let request = match tag {
            // The proxy's own rollback belongs to the statement before it, so both ends count alike.
            b'P' | b'B' | b'C' if first.ends_with(refusal::ROLLBACK.as_bytes()) => {
                return Some(FrameKind::More);
            }
            b'Q' => {
                let request = self.execute(sql::request(first), first, &[]);
                self.conflicts.end_implicit();
                self.results.expect(Awaited::Ready)?;
                request
            }
            b'P' => self.prepare(first, second),
            b'B' => {
                let unknown =
                    || Statement { request: Request::new("EXECUTE", false), query: Vec::new() };
                let Statement { request, query } =
                    self.prepared.get(second).cloned().unwrap_or_else(unknown);
                self.has_bound_commit = request.boundary == Some(Boundary::Commit);
                let values = body.get(first.len() + second.len() + 2..).unwrap_or_default();
                let parameters = if query.is_empty() { None } else { parameters(values) };
                self.execute(request, &query, &parameters.unwrap_or_default())
            }
            b'C' => {
                if let Some(name) = first.strip_prefix(b"S") {
                    self.forget(name);
                }
                Request::new("DEALLOCATE", true)
            }
            b'p' => Request::new("authenticate", true),
            b'X' => Request::new("disconnect", true),
            // Execute, Sync, Describe and copy data belong to the preceding statement.
            b'E' => {
                let is_latest = self.portal.as_deref() == Some(first);
                self.results.expect(if is_latest {
                    Awaited::Rows
                } else {
                    Awaited::EarlierCursor
                })?;
                return Some(FrameKind::Prompt);
            }
            b'S' | b'F' => {
                self.conflicts.end_implicit();
                self.results.expect(Awaited::Ready)?;
                return Some(if is_ping { FrameKind::Ping } else { FrameKind::Prompt });
            }
            _ => return Some(FrameKind::More),
        };
        self.portal = (tag == b'B').then(|| first.to_vec());
        Some(FrameKind::request(request, tag == b'Q'))
    }

    fn prepare(&mut self, name: &[u8], query: &[u8]) -> Request {
        let kept = if may_change_settings(query) { query } else { &[] };
        let statement = Statement { request: sql::request(query), query: kept.to_vec() };
        let request = Request::new(format!("PREPARE {}", statement.request.text), true);
        self.forget(name);
        if self.prepared_bytes > PREPARED_BYTES_MAX {
            (self.prepared, self.prepared_bytes) = Default::default();
        }
        self.prepared_bytes += size_bytes(name, &statement);
        self.prepared.insert(name.to_vec(), statement);
        request
    }

    fn forget(&mut self, name: &[u8]) {
        if let Some(statement) = self.prepared.remove(name) {
            self.prepared_bytes -= size_bytes(name, &statement);
        }
    }
}

fn size_bytes(name: &[u8], statement: &Statement) -> usize {
    size_of::<Statement>() + name.len() + statement.request.shape.len() + statement.query.len()
}

/// The values in the part of a `Bind` that follows its two names. A null is empty.
fn parameters(mut rest: &[u8]) -> Option<Vec<&[u8]>> {
    let format_count = usize::from(rest.try_get_u16().ok()?);
    rest.split_off(..format_count * size_of::<u16>())?;
    let count = rest.try_get_u16().ok()?;
    let values = value::take_values(&mut rest, count.into())?;
    Some(values.into_iter().map(Option::unwrap_or_default).collect())
}
