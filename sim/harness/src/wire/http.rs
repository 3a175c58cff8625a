//! HTTP/1 requests, labelled by method and route, and their responses.

use bytes::Bytes;
use httparse::{EMPTY_HEADER, Header, Status};

use super::json_rpc;
use super::request::{Decoded, ID, Request, is_name, is_version, is_word, without_ids};
use super::response::{Reply, ResponseClass};

const HEADERS_MAX: usize = 100;

pub(super) fn decode(stream: &Bytes) -> Decoded {
    let (mut requests, mut start) = (Vec::new(), 0);
    while let Some((length, request)) = request(&stream[start..]) {
        requests.push((start..start + length, request));
        start += length;
    }
    requests
}

/// The first request and its length. Its body may be incomplete.
fn request(bytes: &[u8]) -> Option<(usize, Request)> {
    let mut headers = [EMPTY_HEADER; HEADERS_MAX];
    let mut head = httparse::Request::new(&mut headers);
    let Ok(Status::Complete(head_length)) = head.parse(bytes) else { return None };
    let (body_length, body) = body(head.headers, &bytes[head_length..]).unwrap_or_default();
    let (method, path) = (head.method?, head.path?.split('?').next()?);
    let request = json_rpc::request(&body).unwrap_or_else(|| {
        let target = route(path);
        Request {
            shape: without_ids(path, "/"),
            writes: !["GET", "HEAD", "OPTIONS"].contains(&method),
            target: target.clone(),
            ..Request::new(format!("{method} {target}"), false)
        }
    });
    Some((head_length + body_length, request))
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

/// Splits a server's stream into responses. The last body may be incomplete. `is_head` tells whether the
/// request with an index is a `HEAD`, whose response has no body.
pub(super) fn replies(stream: &[u8], is_head: impl Fn(usize) -> bool) -> Vec<Reply> {
    let (mut replies, mut start) = (Vec::new(), 0);
    loop {
        let mut headers = [EMPTY_HEADER; HEADERS_MAX];
        let mut head = httparse::Response::new(&mut headers);
        let (Ok(Status::Complete(head_length)), Some(status)) =
            (head.parse(&stream[start..]), head.code)
        else {
            return replies;
        };
        let rest = &stream[start + head_length..];
        let is_interim = status < 200 && status != 101;
        let (length, body) = if is_interim || [204, 304].contains(&status) || is_head(replies.len())
        {
            (0, Vec::new())
        } else {
            body(head.headers, rest).unwrap_or_else(|| (rest.len(), rest.to_vec()))
        };
        let bytes = start..start + head_length + length;
        start = bytes.end;
        if is_interim {
            continue;
        }
        let class = match status {
            300.. => ResponseClass::Error(status.to_string()),
            _ => ResponseClass::Success,
        };
        let mut reply = Reply::new(bytes, status.to_string(), class, &body);
        reply.decided_at = reply.bytes.start;
        if let Some(inner) = json_rpc::replies(&body).pop() {
            reply.content = inner.content;
            if matches!(inner.class, ResponseClass::Error(_)) {
                reply.kind = format!("{status}, {}", inner.kind);
            }
        }
        replies.push(reply);
    }
}

/// The encoded length and the content of a body, as far as it has been sent. `None` if no header gives its
/// length.
fn body(headers: &[Header<'_>], rest: &[u8]) -> Option<(usize, Vec<u8>)> {
    let header = |name| {
        let header = headers.iter().find(|header| header.name.eq_ignore_ascii_case(name))?;
        str::from_utf8(header.value).ok()
    };
    if header("transfer-encoding").is_some() {
        return Some(unchunk(rest).unwrap_or((rest.len(), Vec::new())));
    }
    let length = rest.len().min(header("content-length")?.trim().parse().ok()?);
    Some((length, rest[..length].to_vec()))
}

/// The encoded length and the content of a complete chunked body.
fn unchunk(bytes: &[u8]) -> Option<(usize, Vec<u8>)> {
    let (mut rest, mut body) = (bytes, Vec::new());
    loop {
        let Ok(Status::Complete((start, size))) = httparse::parse_chunk_size(rest) else {
            return None;
        };
        rest = &rest[start..];
        if size == 0 {
            let mut trailers = [EMPTY_HEADER; HEADERS_MAX];
            let Ok(Status::Complete((end, _))) = httparse::parse_headers(rest, &mut trailers)
            else {
                return None;
            };
            return Some((bytes.len() - rest.len() + end, body));
        }
        let (chunk, after) = rest.split_at_checked(usize::try_from(size).ok()?)?;
        body.extend(chunk);
        rest = after.strip_prefix(b"\r\n")?;
    }
}
