//! gRPC's methods, statuses and message boundaries. The messages themselves need a schema, and are not read.

use bytes::Buf as _;

use super::hpack::Fields;
use crate::buffer::take;
use crate::request::Request;
use crate::response::{Response, ResponseClass};

const STATUSES: [&str; 17] = [
    "OK",
    "CANCELLED",
    "UNKNOWN",
    "INVALID_ARGUMENT",
    "DEADLINE_EXCEEDED",
    "NOT_FOUND",
    "ALREADY_EXISTS",
    "PERMISSION_DENIED",
    "RESOURCE_EXHAUSTED",
    "FAILED_PRECONDITION",
    "ABORTED",
    "OUT_OF_RANGE",
    "UNIMPLEMENTED",
    "INTERNAL",
    "UNAVAILABLE",
    "DATA_LOSS",
    "UNAUTHENTICATED",
];

/// Every call is a `POST`, so only its name tells a read from a write. In doubt, it is a write.
const READ_VERBS: [&str; 11] = [
    "BatchGet", "Count", "Describe", "Get", "List", "Lookup", "Query", "Range", "Read", "Search",
    "Watch",
];

/// Excludes gRPC-Web, whose status is in the body.
pub(super) fn is_grpc(fields: &Fields) -> bool {
    fields.get("content-type").and_then(|value| value.split(['+', ';']).next())
        == Some("application/grpc")
}

/// Labels a call by its service and method. A package's name alone can fill a label.
pub(super) fn request(path: &str, suffix: &str) -> Request {
    let path = path.trim_start_matches('/');
    let (service, method) = path.rsplit_once('/').unwrap_or(("", path));
    let short_service = service.rsplit('.').next().unwrap_or_default();
    let (text, shape) = (format!("{short_service}/{method}{suffix}"), format!("{path}{suffix}"));
    let mut request = Request::new(text, false).with_longer_text(&shape);
    request.aside.is_grpc = true;
    // The package `grpc` has health checks and reflection.
    let writes = !(service.starts_with("grpc.") || is_read(method));
    Request { shape, target: service.into(), writes, ..request }
}

fn is_read(method: &str) -> bool {
    let ends_word = |rest: &str| !rest.starts_with(char::is_lowercase);
    let has_second_verb =
        ["And", "Or", "Write"].iter().any(|word| method.split(word).skip(1).any(ends_word));
    !has_second_verb
        && READ_VERBS.iter().any(|verb| method.strip_prefix(verb).is_some_and(ends_word))
}

/// The outcome in a call's trailers, if they have one.
pub(super) fn response(trailers: &Fields) -> Option<Response> {
    let code = trailers.get("grpc-status")?.parse::<usize>().ok();
    let name = code.and_then(|code| STATUSES.get(code).copied()).unwrap_or("UNKNOWN");
    let class =
        if code == Some(0) { ResponseClass::Success } else { ResponseClass::Error(name.into()) };
    Some(Response::new(name, class, &[]))
}

/// The response that stands for an HTTP error. It has the status that gRPC's clients derive from a proxy's response.
pub(super) fn error(http_status: u16) -> Fields {
    let name = match http_status {
        400 => "INTERNAL",
        401 => "UNAUTHENTICATED",
        403 => "PERMISSION_DENIED",
        404 => "UNIMPLEMENTED",
        429 | 502..=504 => "UNAVAILABLE",
        _ => "UNKNOWN",
    };
    let code = STATUSES.iter().position(|status| *status == name).expect("the name is listed");
    Fields::new(&[
        (":status", "200"),
        ("content-type", "application/grpc"),
        ("grpc-status", &code.to_string()),
        ("grpc-message", &format!("HTTP {http_status} from a proxy")),
    ])
}

/// Counts the messages of one direction. Each starts with a flag and its length.
#[derive(Default)]
pub(super) struct MessageCounter {
    pub(super) started: u64,
    prefix: Vec<u8>,
    left_bytes: usize,
}

impl MessageCounter {
    pub(super) fn read(&mut self, mut bytes: &[u8]) {
        const PREFIX_BYTES: usize = 5;
        loop {
            self.left_bytes -= take(&mut bytes, self.left_bytes).len();
            if bytes.is_empty() {
                return;
            }
            self.started += u64::from(self.prefix.is_empty());
            self.prefix.extend(take(&mut bytes, PREFIX_BYTES - self.prefix.len()));
            if self.prefix.len() == PREFIX_BYTES {
                self.left_bytes = (&self.prefix[1..]).get_u32() as usize;
                self.prefix.clear();
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::is_read;

    #[test]
    fn only_an_unambiguous_verb_makes_a_read() {
        for method in ["Get", "GetOrder", "ListAndroidApps", "BatchGetDocuments"] {
            assert!(is_read(method), "{method}");
        }
        for method in ["GetOrCreateUser", "GetAndSet", "ReadModifyWriteRow", "Ready", "Charge"] {
            assert!(!is_read(method), "{method}");
        }
    }
}
