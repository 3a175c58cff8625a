//! The bytes of a request that is sent before its turn.
//!
//! Its client could not have known what the requests in between have returned. A version is replaced by the one
//! that was current, and any other such value rules the race out.

use bytes::Bytes;
use holdover_standin::words;
use holdover_wire::field_name;
use serde_json::{Map, Value};

use super::contender::Contender;
use crate::cause::values::{self, Values};
use crate::operation::{HostKind, Operation};
use crate::text::{Words, has_digit, request_line, words_of};

const PRECONDITIONS: [&str; 2] = ["if-match", "if-unmodified-since"];

/// The last words in the names of fields that have the version which a client has read.
const VERSION_FIELDS: &str = "version revision rev etag";

/// The bytes of a request, if it is sent beside another contender. `None` if no client could send it that early.
pub fn bytes_beside(request: &Contender<'_>, other: &Contender<'_>) -> Option<Bytes> {
    let own = request.start();
    let earlier = other.start();
    let mut bytes = Bytes::from(own.sent.concat());
    if own.at_ns <= earlier.at_ns {
        return Some(bytes);
    }
    let [path, earlier_path] = [own, earlier].map(|call| Some(request_line(&call.sent)?.1));
    if path == earlier_path {
        let rewritten = with_versions_of(&bytes, &earlier.sent.concat());
        bytes = rewritten.map_or(bytes, Bytes::from);
    }
    let calls = request.history.operations[..request.first].iter();
    let calls = calls.filter(|call| call.host.kind == HostKind::Client);
    let (known, unknown): (Vec<_>, Vec<_>) = calls.partition(|call| call.at_ns < earlier.at_ns);
    // A double click sends a request twice at once, but does not compare the responses.
    let is_copy =
        bytes == earlier.sent.concat() && request.history.outcomes[request.first].is_applied;
    (!is_copy && !uses_later_value(&bytes, &known, &unknown, earlier)).then_some(bytes)
}

/// Whether a request has a value that the clients have only learned from the `unknown` calls.
fn uses_later_value(
    request: &Bytes,
    known: &[&Operation],
    unknown: &[&Operation],
    earlier: &Operation,
) -> bool {
    let ids = |packets: &[Bytes]| -> Values { values::of(&packets.concat()).collect() };
    let mut new_ids: Values = unknown.iter().flat_map(|call| ids(&call.returned)).collect();
    // A serial id is too short to be recognised, unless it is in the path.
    let writes = unknown.iter().filter(|call| call.writes);
    let mut new_words: Words = writes.flat_map(|call| words_of(&call.returned)).collect();
    for call in known.iter().chain(unknown).filter(|call| call.at_ns <= earlier.at_ns) {
        new_ids = &new_ids - &ids(&call.sent);
        new_words = &new_words - &words_of(&call.sent);
    }
    for call in known {
        new_ids = &new_ids - &ids(&call.returned);
        new_words = &new_words - &words_of(&call.returned);
    }
    let packets = std::slice::from_ref(request);
    let path = request_line(packets).map_or("", |(_, path)| path);
    !new_ids.is_disjoint(&ids(packets))
        || words::tokens(path).any(|word| has_digit(word) && new_words.contains(word))
}

/// A request with the preconditions and versions of an earlier one. `None` unless both are text.
fn with_versions_of(request: &[u8], earlier: &[u8]) -> Option<String> {
    let (head, body) = str::from_utf8(request).ok()?.split_once("\r\n\r\n")?;
    let (earlier_head, earlier_body) = str::from_utf8(earlier).ok()?.split_once("\r\n\r\n")?;
    let body = with_version_fields(body, earlier_body).unwrap_or_else(|| body.into());
    let name_of = |line: &str| line.split(':').next().unwrap_or_default().to_lowercase();
    let lines = head.lines().map(|line| {
        let name = name_of(line);
        if name == "content-length" {
            return format!("{}: {}", &line[..name.len()], body.len());
        }
        let mut conditions = earlier_head.lines().filter(|_| PRECONDITIONS.contains(&&*name));
        conditions.find(|other| name_of(other) == name).unwrap_or(line).into()
    });
    Some(format!("{}\r\n\r\n{body}", lines.collect::<Vec<_>>().join("\r\n")))
}

/// `None` if nothing changes.
fn with_version_fields(body: &str, earlier: &str) -> Option<String> {
    let mut fields: Map<String, Value> = serde_json::from_str(body).ok()?;
    let earlier: Map<String, Value> = serde_json::from_str(earlier).ok()?;
    let mut has_changed = false;
    for (name, value) in &mut fields {
        let is_version = field_name::split(name)
            .last()
            .is_some_and(|word| words::is_among(word, VERSION_FIELDS));
        if let Some(old) = earlier.get(name).filter(|old| is_version && *old != value) {
            *value = old.clone();
            has_changed = true;
        }
    }
    has_changed.then(|| Value::Object(fields).to_string())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_request_gets_the_versions_that_were_current() {
        let earlier =
            "PUT /a HTTP/1.1\r\nif-match: \"9\"\r\n\r\n{\"lock_version\":9,\"name\":\"x\"}";
        let later = "PUT /a HTTP/1.1\r\nIf-Match: \"10\"\r\nContent-Length: 30\r\n\r\n{\"lock_version\":10,\"name\":\"y\"}";
        assert_eq!(
            with_versions_of(later.as_bytes(), earlier.as_bytes()).unwrap(),
            "PUT /a HTTP/1.1\r\nif-match: \"9\"\r\nContent-Length: 29\r\n\r\n{\"lock_version\":9,\"name\":\"y\"}"
        );
    }
}
