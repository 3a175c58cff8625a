//! Finds the moment at which a test runner starts to remove its data.

use memchr::memmem;

use crate::history::History;
use crate::operation::{HostKind, Operation, Store};

/// Some of these have no label, because they count as setting up a schema.
const REMOVALS: [&str; 4] = ["DROP DATABASE ", "DROP SCHEMA ", "DROP TABLE ", "TRUNCATE "];

/// A statement's keywords are within this many bytes of its packet's start.
const HEAD_BYTES_MAX: usize = 64;

/// The time of the first statement with which a client removes tables, after the clients' last other write.
pub fn teardown_ns(run: &History) -> Option<u64> {
    let calls = run.requests.iter().map(|request| &run.operations[request.call]);
    let last_work_ns = calls.filter(|call| !is_removal(call)).map(|call| call.at_ns).max()?;
    let removal = run.operations.iter().find(|call| call.at_ns > last_work_ns && is_removal(call));
    removal.map(|call| call.at_ns)
}

fn is_removal(call: &Operation) -> bool {
    let has_keywords = |packet: &[u8]| {
        let head = packet[..packet.len().min(HEAD_BYTES_MAX)].to_ascii_uppercase();
        REMOVALS.iter().any(|keywords| memmem::find(&head, keywords.as_bytes()).is_some())
    };
    call.host.kind == HostKind::Client
        && call.delivery.store == Some(Store::Sql)
        && call.sent.first().is_some_and(|packet| has_keywords(packet))
}
