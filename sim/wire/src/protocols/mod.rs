//! The table of protocols. A protocol is recognised from the first bytes of a connection, on any port.

mod amqp;
pub mod http1;
pub(crate) mod http2;
mod json_rpc;
mod mongodb;
mod mysql;
pub mod postgres;
pub mod redis;
pub mod smtp;

use std::sync::Arc;

use crate::access::Access;
use crate::cells::DecodeCells;
use crate::codec::{Codec, Detection};
use crate::fault::RequestFault;
use crate::interceptor::Interceptor;
use crate::request::Request;

/// Describes what a request does to the store with this role.
type DecodeAccess = fn(&Request, Arc<str>) -> Access;

/// The facts about a protocol on which the search and the reports depend.
#[derive(Debug)]
pub struct Protocol {
    /// Such as `PostgreSQL`.
    pub name: &'static str,
    /// Whether its servers only store data, as databases and brokers do.
    pub is_store: bool,
    /// Whether the shape of a request is a statement without values, which a report may show.
    pub has_statements: bool,
    /// Without it, its requests do not count as writes to rows. Redis has [`redis::accesses`] instead.
    pub access: Option<DecodeAccess>,
    /// Decodes the values of its statements.
    pub cells: Option<DecodeCells>,
    /// Whether its streams are independent. Otherwise, the requests of one instant are one pipeline, and
    /// a fault can take a request only on an idle connection.
    pub is_multiplexed: bool,
    /// The faults that a proxy can inject into its requests.
    pub faults: &'static [RequestFault],
    /// Judges all that the client and the server have sent so far.
    detect: fn(client: &[u8], server: &[u8]) -> Detection,
    /// Creates the decoder of a connection, which is fed from the first byte on.
    pub codec: fn() -> Box<dyn Codec>,
    /// Creates the proxy that injects `faults`, unless they end the connection as in HTTP/1.
    pub interceptor: Option<fn() -> Box<dyn Interceptor>>,
}

impl Protocol {
    /// Every protocol. Each is considered only when all earlier ones are ruled out, so one whose server speaks
    /// first must precede those that wait for the client.
    pub const ALL: &[&Self] = &[
        &mysql::PROTOCOL,
        &smtp::PROTOCOL,
        &mongodb::PROTOCOL,
        &amqp::PROTOCOL,
        &http2::PROTOCOL,
        &http1::PROTOCOL,
        &postgres::PROTOCOL,
        &json_rpc::PROTOCOL,
        &redis::PROTOCOL,
    ];

    /// The first protocol that these bytes do not rule out, and whether they confirm it.
    pub(crate) fn candidate(client: &[u8], server: &[u8]) -> Option<(&'static Self, bool)> {
        Self::ALL.iter().find_map(|protocol| match (protocol.detect)(client, server) {
            Detection::Yes => Some((*protocol, true)),
            Detection::NeedMore => Some((*protocol, false)),
            Detection::No => None,
        })
    }
}

impl PartialEq for Protocol {
    fn eq(&self, other: &Self) -> bool {
        self.name == other.name
    }
}
