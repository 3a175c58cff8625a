//! The client/server protocol of MySQL and MariaDB.
//!
//! The crates for it implement one end, and convert every value. An observer only needs to count packets.

mod cells;
mod commands;
mod encoding;
mod refusal;
mod results;
mod value;

use std::collections::VecDeque;
use std::ops::Range;

use bytes::Buf as _;

use self::commands::Commands;
use self::results::{ERROR, Expected, NO_BACKSLASH_ESCAPES, OK, Results, Step};
use super::Protocol;
use crate::codec::{Detection, Frame, FrameKind, Side};
use crate::fault::RequestFault::Refuse;
use crate::length_prefixed::{LengthPrefixed, Messages};
use crate::request::{Boundary, Request};
use crate::response::ResponseClass;
use crate::sql::conflicts::Conflicts;
use crate::store_error::{Occasion, StoreError};
use crate::store_proxy::{Refused, Store, StoreProxy, Treatment};

pub(super) const PROTOCOL: Protocol = Protocol {
    name: "MySQL",
    is_store: true,
    has_statements: true,
    access: Some(crate::sql::access::of),
    cells: Some(cells::decode),
    is_multiplexed: false,
    faults: &[
        Refuse(StoreError::Deadlock),
        Refuse(StoreError::Shutdown),
        Refuse(StoreError::SerializationFailure),
        Refuse(StoreError::LockTimeout),
    ],
    // The server greets with a short packet: the protocol's version, and then its own.
    detect: |client, server| match server {
        [_, 0, 0, 0, 10, b'0'..=b'9', ..] => Detection::Yes,
        _ if client.is_empty() && server.len() < 6 => Detection::NeedMore,
        _ => Detection::No,
    },
    codec: || Box::<LengthPrefixed<MySql>>::default(),
    interceptor: Some(|| Box::<StoreProxy<LengthPrefixed<MySql>>>::default()),
};

/// A payload of this length continues in the next packet.
const PAYLOAD_BYTES_MAX: usize = 0xff_ffff;

/// From this version on, MariaDB has `innodb_snapshot_isolation` on by default.
const SNAPSHOT_ISOLATION_SINCE: [u32; 3] = [11, 6, 2];

const COMPRESS: u32 = 1 << 5;
const PROTOCOL_41: u32 = 1 << 9;
const SSL: u32 = 1 << 11;
const DEPRECATE_EOF: u32 = 1 << 24;
const ZSTD_COMPRESSION: u32 = 1 << 26;
const QUERY_ATTRIBUTES: u32 = 1 << 27;

#[derive(Clone, Copy, Default, PartialEq, Eq)]
enum Phase {
    #[default]
    Greeting,
    Handshake,
    Commands,
    /// The client sends a file for `LOAD DATA LOCAL`, up to an empty packet.
    Upload,
    /// The proxy's own query has started the request of the next command.
    Announced,
    /// Encrypted or compressed.
    Opaque,
}

#[derive(Default)]
struct MySql {
    phase: Phase,
    /// The server's, and then those that both sides have.
    capabilities: u32,
    /// Whether each side's last packet was full.
    continues: [bool; 2],
    commands: Commands,
    pending: VecDeque<Expected>,
    results: Results,
    response_start: Option<usize>,
    conflicts: Conflicts,
    /// Whether the session has distributed transactions, which `ROLLBACK` cannot end.
    uses_xa: bool,
    /// MariaDB closes its connections without an error when it shuts down.
    is_mariadb: bool,
}

impl Messages for MySql {
    const HEADER_BYTES: usize = 4;

    fn length(&self, mut header: &[u8]) -> Option<usize> {
        let length = Self::HEADER_BYTES + (header.get_u32_le() as usize & PAYLOAD_BYTES_MAX);
        (self.phase != Phase::Opaque).then_some(length)
    }

    fn read(
        &mut self,
        from: Side,
        mut bytes: Range<usize>,
        kept: &[u8],
        out: &mut Vec<Frame>,
    ) -> Option<()> {
        let (&[_, _, _, sequence], payload) = kept.split_first_chunk()?;
        let is_full = bytes.len() == Self::HEADER_BYTES + PAYLOAD_BYTES_MAX;
        let kind = match (std::mem::replace(&mut self.continues[from], is_full), from) {
            (true, _) => FrameKind::More,
            (false, Side::Client) => self.read_client(sequence, payload, is_full)?,
            (false, Side::Server) => self.read_server(payload, is_full)?,
        };
        match (from, &kind) {
            (Side::Server, FrameKind::More) => _ = self.response_start.get_or_insert(bytes.start),
            (Side::Server, _) => bytes.start = self.response_start.take().unwrap_or(bytes.start),
            (Side::Client, _) => {}
        }
        out.push(Frame { stream: 0, bytes, kind });
        Some(())
    }
}

impl Store for LengthPrefixed<MySql> {
    fn refuse(&self, error: StoreError, message: &[u8]) -> Treatment {
        let MySql { commands, conflicts, .. } = &self.messages;
        refusal::treat(error, message, commands.has_attributes, conflicts.is_open())
    }

    fn reword(refused: &Refused, response: &[u8]) -> Vec<u8> {
        refusal::reword(refused, response)
    }
}

impl MySql {
    /// Adds the errors that a command can have. `is_full` if it continues in the next packet.
    fn execute(&mut self, request: Request, is_full: bool) -> Request {
        self.uses_xa |= request.text.starts_with("XA ");
        let mut refusals = self.conflicts.advance(&request);
        // These are the commands that reset a session.
        if request.is_setup && request.boundary == Some(Boundary::Rollback) {
            self.conflicts.reset();
        }
        if self.uses_xa {
            refusals.clear();
        }
        refusals.extend(
            (self.pending.is_empty() && !request.is_setup && !self.is_mariadb)
                .then_some(StoreError::Shutdown.on(Occasion::Usual)),
        );
        if is_full { request } else { request.with_refusals(refusals) }
    }

    fn has(&self, capabilities: u32) -> bool {
        self.capabilities & capabilities != 0
    }

    fn read_client(
        &mut self,
        sequence: u8,
        mut payload: &[u8],
        is_full: bool,
    ) -> Option<FrameKind> {
        let (request, expected) = match self.phase {
            Phase::Greeting | Phase::Opaque => return None,
            Phase::Handshake => {
                self.capabilities &= payload.try_get_u32_le().ok()?;
                self.commands.has_attributes = self.has(QUERY_ATTRIBUTES);
                self.results.omits_eof = self.has(DEPRECATE_EOF);
                let is_readable = self.has(PROTOCOL_41) && !self.has(SSL);
                self.phase = if is_readable { Phase::Commands } else { Phase::Opaque };
                (Request::new("connect", true), is_readable.then_some(Expected::Login))
            }
            // The proxy's own queries are one request with the statement between them, so both ends count alike.
            Phase::Commands if refusal::precedes_refused(payload) => {
                self.phase = Phase::Announced;
                (Request::new("EXECUTE", false), Some(Expected::Results { counts_rows: false }))
            }
            Phase::Announced => {
                self.phase = Phase::Commands;
                self.pending.push_back(self.commands.read(payload)?.1?);
                return Some(FrameKind::Prompt);
            }
            Phase::Commands if !self.pending.is_empty() && refusal::follows_refused(payload) => {
                self.pending.push_back(Expected::Results { counts_rows: false });
                return Some(FrameKind::Prompt);
            }
            Phase::Commands if sequence == 0 => {
                let (request, expected) = self.commands.read(payload)?;
                let request = self.execute(request, is_full);
                // The shape of a prepared statement still has its keywords.
                let query = self.commands.query(payload).unwrap_or(request.shape.as_bytes());
                self.conflicts.read_settings(query, &[]);
                (request, expected)
            }
            Phase::Commands | Phase::Upload => {
                if payload.is_empty() {
                    self.phase = Phase::Commands;
                }
                return Some(FrameKind::More);
            }
        };
        self.pending.extend(expected);
        Some(FrameKind::request(request, expected.is_some()))
    }

    fn read_server(&mut self, payload: &[u8], is_full: bool) -> Option<FrameKind> {
        if self.phase == Phase::Greeting {
            self.is_mariadb = String::from_utf8_lossy(payload).contains("MariaDB");
            let is_recent = server_version(payload) >= Some(SNAPSHOT_ISOLATION_SINCE);
            self.conflicts = Conflicts::of_innodb(self.is_mariadb && is_recent);
            (self.capabilities, self.phase) = (server_capabilities(payload)?, Phase::Handshake);
            return Some(FrameKind::Noise);
        }
        let Some(&expected) = self.pending.front() else {
            // A server says why it closes an idle connection, streams its log to a replica, and confirms
            // the proxy's own rollback.
            return matches!(payload, [ERROR | OK, ..]).then_some(FrameKind::Noise);
        };
        let response = match self.results.read(expected, payload, is_full)? {
            Step::More => return Some(FrameKind::More),
            Step::Upload => {
                self.phase = Phase::Upload;
                return Some(FrameKind::More);
            }
            Step::Done(response) => response,
        };
        self.pending.pop_front();
        if let Some(is_open) = response.in_transaction.filter(|_| self.pending.is_empty()) {
            self.conflicts.set_open(is_open);
        }
        self.commands.has_literal_backslashes = self.results.status & NO_BACKSLASH_ESCAPES != 0;
        if let (Expected::Statement { number }, ResponseClass::Success) =
            (expected, &response.class)
        {
            self.commands.name(number, self.results.statement_id);
        }
        if self.has(COMPRESS | ZSTD_COMPRESSION) {
            self.phase = Phase::Opaque;
        }
        Some(FrameKind::Response(response))
    }
}

fn server_version(greeting: &[u8]) -> Option<[u32; 3]> {
    let text = String::from_utf8_lossy(greeting.get(1..)?);
    // MariaDB may put this before its version, for old clients.
    let mut numbers = text.trim_start_matches("5.5.5-").split(['.', '-', '\0']);
    let mut next = || numbers.next()?.parse().ok();
    Some([next()?, next()?, next()?])
}

fn server_capabilities(greeting: &[u8]) -> Option<u32> {
    // The version is followed by a connection id, eight bytes of a challenge and a filler.
    let after_version = greeting.splitn(2, |byte| *byte == 0).nth(1)?;
    let &[first, second, _charset, _, _, third, fourth] = after_version.get(13..)?.first_chunk()?;
    Some(u32::from_le_bytes([first, second, third, fourth]))
}
