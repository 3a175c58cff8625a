//! The packets whose payloads a trace leaves out.
//!
//! A credential is masked by the name beside it. Protocols other than HTTP/1 and JSON-RPC send values by position, as
//! in `AUTH hunter2`, so a call that may have one is left out whole: a login, any SQL, and a call that names a
//! credential or a session anywhere. Labels, statements without their values and error responses stay.

use std::collections::BTreeSet;
use std::ops::RangeInclusive;
use std::sync::Arc;

use holdover_wire::field_name::grants_access;

use crate::evidence::announces_credential;
use crate::wire::{Call, PacketId, ResponseClass, http1};

/// A trace shows only the start of a payload, and a name precedes its value.
const SEARCHED_BYTES_MAX: usize = 1_024;

pub(super) fn packets(calls: &[Call]) -> BTreeSet<PacketId> {
    let mut packets = BTreeSet::new();
    let mut add = |from: &Arc<str>, to: &Arc<str>, numbers: &RangeInclusive<u64>| {
        packets.extend(numbers.clone().map(|nth| (Arc::clone(from), Arc::clone(to), nth)));
    };
    for call in calls.iter().filter(|call| may_have_unnamed_credential(call)) {
        if let Some(numbers) = &call.packets {
            add(&call.client, &call.server, numbers);
        }
        if let Some(response) = &call.response
            && !matches!(response.class, ResponseClass::Error(_))
        {
            add(&call.server, &call.client, &response.packets);
        }
    }
    packets
}

fn may_have_unnamed_credential(call: &Call) -> bool {
    let Some(protocol) = call.protocol else { return false };
    let is_json = call.data.starts_with(b"{");
    if *protocol == http1::PROTOCOL || is_json && !protocol.is_store {
        return false;
    }
    let responses = call.response.iter().flat_map(|response| &response.data);
    // The rows of a prepared statement come without the names of their columns.
    protocol.has_statements
        || call.request.is_setup
        || responses.chain([&call.data]).any(|payload| names_credential(payload))
}

fn names_credential(payload: &[u8]) -> bool {
    let start = String::from_utf8_lossy(&payload[..payload.len().min(SEARCHED_BYTES_MAX)]);
    let is_separator = |letter: char| !letter.is_ascii_alphanumeric() && !"_-".contains(letter);
    // A key may have its id after any separator, as in `session_abc`.
    let names_session = |word: &str| {
        word.split(['_', '-'])
            .any(|part| grants_access(part) || part.eq_ignore_ascii_case("cookie"))
    };
    start.split(is_separator).any(|word| announces_credential(word) || names_session(word))
}
