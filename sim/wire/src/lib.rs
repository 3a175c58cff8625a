//! The protocol layer of holdover. It does no I/O, and has no stable API: use the `holdover` crate.
//!
//! * A `Codec` turns the bytes of one protocol into frames. `protocols` has the table of codecs.
//! * A `Connection` detects the protocol and pairs responses with requests, in bounded memory.
//! * A `Transcript` arranges a recorded connection into turns and transactions.
//! * A `Vocabulary` learns from all requests of a run which of them are one operation.
//! * `Cells` are the values of an SQL call, which are decoded only on request.
//! * `RequestFault` is the table of what a proxy can do to a request.
//! * An `Interceptor` does that on a connection that must stay open.

mod access;
mod action;
mod body;
mod bounded_map;
mod buffer;
mod cells;
mod codec;
mod connection;
mod fault;
#[doc(hidden)]
pub mod field_name;
mod http;
#[doc(hidden)]
pub mod id_name;
mod identifier;
mod interceptor;
mod interceptor_detector;
mod json_rpc;
mod length_prefixed;
mod names;
mod outage;
mod protocols;
mod request;
mod response;
mod retries;
mod sql;
mod store_error;
mod store_proxy;
mod transaction;
mod transcript;
mod vocabulary;
mod words;

pub use self::outage::{Outage, OutageKind};
#[doc(hidden)]
pub use self::{
    access::{Access, Change},
    cells::{Cell, Cells, DecodeCells},
    codec::{Codec, Frame, FrameKind, Side, StreamId},
    connection::{Connection, Paired},
    fault::{GATEWAY_TIMEOUT, Harm, RACE_HOLD_US, RETRY_AFTER, RequestFault},
    http::{RequestPart, graphql},
    interceptor::{Intercepted, Interceptor},
    interceptor_detector::InterceptorDetector,
    names::{Names, SHAPE_MARK},
    protocols::{
        Protocol, http1,
        http2::{cancels_stream, decode_requests},
        postgres, redis, smtp,
    },
    request::{Boundary, Request, SHAPE_HASH_BYTES},
    response::{Fingerprint, Response, ResponseClass},
    retries::{Attempt, RequestReader, Retries},
    store_error::StoreError,
    transaction::TransactionFacts,
    transcript::{Answer, Segment, Transcriber, Transcript, Turn},
    vocabulary::Vocabulary,
    words::ID,
};
