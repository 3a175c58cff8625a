//! HTTP/1 requests, labelled by method and path.

use bytes::Bytes;
use httparse::{EMPTY_HEADER, Status};

use super::json_rpc;
use super::request::{Decoded, Request, without_ids};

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
    let header = |name| {
        let header = head.headers.iter().find(|header| header.name.eq_ignore_ascii_case(name))?;
        str::from_utf8(header.value).ok()
    };
    let rest = &bytes[head_length..];
    let (body_length, body) = if header("transfer-encoding").is_some() {
        unchunk(rest).unwrap_or((rest.len(), Vec::new()))
    } else {
        let length = header("content-length").and_then(|length| length.parse().ok());
        let length = rest.len().min(length.unwrap_or(0));
        (length, rest[..length].to_vec())
    };
    let (method, path) = (head.method?, head.path?.split('?').next()?);
    let request = json_rpc::request(&body).unwrap_or_else(|| Request {
        writes: !["GET", "HEAD", "OPTIONS"].contains(&method),
        ..Request::new(format!("{method} {}", without_ids(path, "/")), false)
    });
    Some((head_length + body_length, request))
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
