//! The labels of HTTP requests and responses, in any version of the protocol.

use crate::json_rpc;
use crate::request::Request;
use crate::response::{Response, ResponseClass};
use crate::words::{ID, is_name, is_version, is_word, without_ids};

/// Looks up a header by its name in lower case.
pub(crate) type Headers<'a, 'b> = &'a dyn Fn(&str) -> Option<&'b str>;

/// Labels a request. `target` is its path and query, and `body` is empty until it is complete.
pub(crate) fn request(
    method: &str,
    target: &str,
    _headers: Headers<'_, '_>,
    body: &[u8],
) -> Request {
    if let Some(message) = json_rpc::parse(body) {
        return json_rpc::request(&message);
    }
    let (path, _) = target.split_once('?').unwrap_or((target, ""));
    let target = route(path);
    Request {
        shape: without_ids(path, "/"),
        writes: !["GET", "HEAD", "OPTIONS"].contains(&method),
        target: target.clone(),
        ..Request::new(format!("{method} {target}"), false)
    }
}

/// A path without the segments that may be values.
fn route(path: &str) -> String {
    // A compound after a collection is usually a value, as in `/users/ann-smith`.
    let mut follows_collection = false;
    let segments = path.split('/').map(|segment| {
        let is_kept =
            is_word(segment) || is_version(segment) || (is_name(segment) && !follows_collection);
        follows_collection = is_kept && !is_version(segment) && !["", "api"].contains(&segment);
        if is_kept { segment } else { ID }
    });
    segments.collect::<Vec<_>>().join("/")
}

/// Describes a final response.
pub(crate) fn response(status: u16, body: &[u8]) -> Response {
    let class = match status {
        300.. => ResponseClass::Error(status.to_string()),
        _ => ResponseClass::Success,
    };
    let mut response = Response::new(status.to_string(), class, body);
    if let Some(inner) = json_rpc::last_response(body) {
        response.content = inner.content;
        if matches!(inner.class, ResponseClass::Error(_)) {
            response.kind = format!("{status}, {}", inner.kind);
        }
    }
    response
}
