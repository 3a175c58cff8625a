//! The client's end of a connection to a host that [accepts TLS](crate::kernel::socket::tls).
//!
//! The client's first write decides whether the connection is encrypted. TLS libraries send their hello
//! in one piece, so no plaintext is ever held back. After a mail server's greeting, a later write may start TLS too.

use std::collections::VecDeque;
use std::fmt;
use std::io::IoSlice;

use bytes::Bytes;

use crate::kernel::socket::buffer::gather;
use crate::kernel::socket::tls::{TlsOutcome, TlsServer, TlsSession};

/// The messages with which a PostgreSQL client asks for TLS, and for GSS encryption.
const SSL_REQUEST: [u8; 8] = [0, 0, 0, 8, 0x04, 0xd2, 0x16, 0x2f];
const GSS_REQUEST: [u8; 8] = [0, 0, 0, 8, 0x04, 0xd2, 0x16, 0x30];

pub(super) struct Edge {
    pub(super) server: TlsServer,
    /// The port that the process has asked for.
    pub(super) dialled_port: u16,
    mode: Mode,
    /// The bytes from the network that the process has not read. The window counts only these.
    pub(super) unread_bytes: usize,
    /// The bytes that the latest write has passed to the network.
    pub(super) last_write_bytes: usize,
    is_used: bool,
    /// Whether the server has spoken first, with the code of SMTP's greeting.
    is_mail: bool,
}

enum Mode {
    Undecided,
    Plain,
    Encrypted(Box<dyn TlsSession>),
}

/// The result of a write that the edge has interpreted.
pub(super) struct Written {
    pub(super) accepted_bytes: usize,
    pub(super) plaintext: Vec<u8>,
    pub(super) outcomes: Vec<TlsOutcome>,
}

impl fmt::Debug for Edge {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Edge").field("server", &self.server).finish_non_exhaustive()
    }
}

impl Edge {
    pub(super) fn new(server: TlsServer, dialled_port: u16) -> Self {
        let mode = Mode::Undecided;
        Self {
            server,
            dialled_port,
            mode,
            unread_bytes: 0,
            last_write_bytes: 0,
            is_used: false,
            is_mail: false,
        }
    }

    /// The port on which the server listens.
    pub(super) fn server_port(&self) -> u16 {
        if self.dialled_port == 443 { 80 } else { self.dialled_port }
    }

    /// Whether the client has begun a handshake, and sent no data.
    pub(super) fn is_unused(&self) -> bool {
        matches!(self.mode, Mode::Encrypted(_)) && !self.is_used
    }

    /// Interprets the first `length` bytes of a write, and queues any response in `received`. Returns
    /// `None` if they are plaintext.
    pub(super) fn write(
        &mut self,
        buffers: &[IoSlice<'_>],
        length: usize,
        received: &mut VecDeque<Bytes>,
        peer_has_ended: bool,
    ) -> Option<Written> {
        let mut written =
            Written { accepted_bytes: length, plaintext: Vec::new(), outcomes: Vec::new() };
        // The server has answered `STARTTLS` itself. No command or text starts like a hello.
        if self.is_mail
            && matches!(self.mode, Mode::Plain)
            && is_client_hello(&gather(buffers, SSL_REQUEST.len()))
        {
            self.mode = Mode::Undecided;
        }
        if matches!(self.mode, Mode::Undecided) && length > 0 {
            let start = gather(buffers, SSL_REQUEST.len() + 1);
            if *start == SSL_REQUEST || *start == GSS_REQUEST {
                let answer = if *start == SSL_REQUEST { b"S" } else { b"N" };
                received.push_back(Bytes::from_static(answer));
                return Some(Written { accepted_bytes: start.len(), ..written });
            }
            self.mode = if is_client_hello(&start) {
                let mut session = self.server.terminator.accept(self.server.names.clone());
                // An HTTP/2 server may have spoken first.
                session.encrypt(&Vec::from(std::mem::take(received)).concat(), peer_has_ended);
                Mode::Encrypted(session)
            } else {
                Mode::Plain
            };
        }
        let Mode::Encrypted(session) = &mut self.mode else { return None };
        let end = session.decrypt(&gather(buffers, length), &mut written.plaintext);
        received.extend(Some(Bytes::from(session.take_records())).filter(|all| !all.is_empty()));
        if !written.plaintext.is_empty() && !std::mem::replace(&mut self.is_used, true) {
            written.outcomes.push(TlsOutcome::Used);
        }
        written.outcomes.extend(end.map(TlsOutcome::Ended));
        Some(written)
    }

    /// Converts data from the network into what the process reads.
    pub(super) fn deliver(&mut self, bytes: Bytes, is_last: bool) -> Bytes {
        let is_greeting = matches!(self.mode, Mode::Undecided) && self.unread_bytes == 0;
        self.is_mail |= is_greeting && bytes.starts_with(b"2");
        self.unread_bytes += bytes.len();
        let Mode::Encrypted(session) = &mut self.mode else { return bytes };
        session.encrypt(&bytes, is_last);
        session.take_records().into()
    }

    /// Notes that the process has read `length` bytes, and returns their share of the window.
    pub(super) fn note_read(&mut self, length: usize) -> usize {
        let from_network = length.min(self.unread_bytes);
        self.unread_bytes -= from_network;
        if from_network > 0 && matches!(self.mode, Mode::Undecided) {
            self.mode = Mode::Plain;
        }
        from_network
    }
}

/// Whether the bytes can start a handshake record with a `ClientHello`. A TCP proxy may pass on only a part.
fn is_client_hello(start: &[u8]) -> bool {
    matches!(start, [0x16] | [0x16, 3] | [0x16, 3, 1..=3, ..])
        && start.get(5).is_none_or(|kind| *kind == 1)
}
