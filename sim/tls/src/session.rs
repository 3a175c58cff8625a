//! The server side of one connection.

use std::io::{Read as _, Write as _};
use std::sync::Arc;

use holdover_engine::world::{TlsEnd, TlsSession};
use rustls::server::{AcceptedAlert, Acceptor, ClientHello};
use rustls::{AlertDescription as Alert, Error, ServerConfig, ServerConnection};

use crate::{certificate, provider};

pub(crate) struct Session {
    names: Arc<[String]>,
    acceptor: Acceptor,
    /// Exists once the acceptor has the whole hello.
    connection: Option<ServerConnection>,
    /// The server's data that is not encrypted yet.
    plaintext: Vec<u8>,
    server_has_ended: bool,
    records: Vec<u8>,
}

impl Session {
    pub(crate) fn new(names: Arc<[String]>) -> Self {
        Self {
            names,
            acceptor: Acceptor::default(),
            connection: None,
            plaintext: Vec::new(),
            server_has_ended: false,
            records: Vec::new(),
        }
    }

    /// Consumes some of `records`.
    fn advance(&mut self, records: &mut &[u8], plaintext: &mut Vec<u8>) -> Result<(), TlsEnd> {
        if let Some(connection) = &mut self.connection {
            connection.read_tls(records).map_err(|_| TlsEnd::Closed)?;
        } else {
            self.acceptor.read_tls(records).map_err(|_| TlsEnd::Closed)?;
            self.connection = self.accept().map_err(|(error, mut alert)| {
                alert.write_all(&mut self.records).expect("a vector accepts all bytes");
                end_of(error)
            })?;
        }
        let Some(connection) = &mut self.connection else { return Ok(()) };
        let state = connection.process_new_packets();
        // While the session is open, this ends with `WouldBlock`.
        let _ = connection.reader().read_to_end(plaintext);
        if state.map_err(end_of)?.peer_has_closed() { Err(TlsEnd::Closed) } else { Ok(()) }
    }

    fn accept(&mut self) -> Result<Option<ServerConnection>, (Error, AcceptedAlert)> {
        let Some(accepted) = self.acceptor.accept()? else { return Ok(None) };
        let config = self.configure(&accepted.client_hello());
        let mut connection = accepted.into_connection(config.into())?;
        // The socket's window already limits the data.
        connection.set_buffer_limit(None);
        Ok(Some(connection))
    }

    fn configure(&self, hello: &ClientHello<'_>) -> ServerConfig {
        let names = self.names.iter().map(String::as_str);
        let requested = hello.server_name().filter(|name| names.clone().all(|own| own != *name));
        let mut config = provider::server_config(certificate::issue(names.chain(requested)));
        // Few plaintext servers speak HTTP/2, unless their clients speak nothing else.
        let preferred: [&[u8]; 2] = [b"http/1.1", b"h2"];
        let protocols = preferred.into_iter().chain(hello.alpn().into_iter().flatten());
        config.alpn_protocols = protocols.map(Vec::from).collect();
        config
    }
}

impl TlsSession for Session {
    fn decrypt(&mut self, mut records: &[u8], plaintext: &mut Vec<u8>) -> Option<TlsEnd> {
        while !records.is_empty() {
            if let Err(end) = self.advance(&mut records, plaintext) {
                return Some(end);
            }
        }
        None
    }

    fn encrypt(&mut self, plaintext: &[u8], is_last: bool) {
        self.plaintext.extend_from_slice(plaintext);
        self.server_has_ended |= is_last;
    }

    fn take_records(&mut self) -> Vec<u8> {
        if let Some(connection) = &mut self.connection {
            if !connection.is_handshaking() {
                let plaintext = std::mem::take(&mut self.plaintext);
                connection.writer().write_all(&plaintext).expect("the buffer has no limit");
                if std::mem::take(&mut self.server_has_ended) {
                    connection.send_close_notify();
                }
            }
            while connection.wants_write() {
                connection.write_tls(&mut self.records).expect("a vector accepts all bytes");
            }
        }
        std::mem::take(&mut self.records)
    }
}

/// Clients also send alerts when they give up after a fault, and those are no finding.
fn end_of(error: Error) -> TlsEnd {
    match error {
        Error::AlertReceived(
            alert @ (Alert::UnknownCA
            | Alert::BadCertificate
            | Alert::CertificateUnknown
            | Alert::UnsupportedCertificate),
        ) => TlsEnd::Rejected(format!("{alert:?}")),
        Error::PeerIncompatible(reason) => {
            TlsEnd::Incompatible(format!("{reason:?}; allow {}", provider::SUPPORTED))
        }
        _ => TlsEnd::Closed,
    }
}
