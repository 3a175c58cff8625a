//! HTTP requests and responses, without their framing.

use serde_json::{Value, json};

use crate::words;

/// The limit on a request's body, before and after decompression.
pub const BODY_BYTES_MAX: usize = 16 << 20;

#[derive(Clone, Debug, Default)]
#[doc(hidden)]
pub struct Request {
    pub method: String,
    /// The path and the query.
    pub target: String,
    pub headers: Vec<(String, String)>,
    pub body: Vec<u8>,
}

impl Request {
    pub fn header(&self, name: &str) -> Option<&str> {
        let found = self.headers.iter().find(|(own, _)| own.eq_ignore_ascii_case(name));
        found.map(|(_, value)| value.trim())
    }
}

#[derive(Clone, PartialEq, Eq, Debug)]
#[doc(hidden)]
pub struct Response {
    pub status: u16,
    pub headers: Vec<(String, String)>,
    pub body: Vec<u8>,
    /// The events of a stream, which take the place of the body.
    pub events: Vec<String>,
}

impl Response {
    pub(crate) fn new(status: u16, content_type: &str, body: Vec<u8>) -> Self {
        let headers = vec![("Content-Type".into(), content_type.into())];
        Self { status, headers, body, events: Vec::new() }
    }

    /// A string is sent as it is, and any other value as JSON.
    pub(crate) fn of(status: u16, body: &Value) -> Self {
        let content_type = match body.as_str().map(str::trim_start) {
            Some(text) if text.starts_with('<') => "application/xml",
            Some(text) if !text.starts_with(['{', '[']) => "text/plain; charset=utf-8",
            _ => "application/json",
        };
        Self::new(status, content_type, words::text(body).into())
    }

    /// An error with the fields in which common SDKs look for its cause.
    pub fn error(status: u16, code: &str, message: &str) -> Self {
        let kind = if code == "idempotency_error" { code } else { "invalid_request_error" };
        let error = json!({ "type": kind, "code": code, "message": message });
        Self::of(status, &json!({ "error": error, "code": code, "message": message, "ok": false }))
    }

    /// An error of the API itself, after it has carried out a write. A retry with the same key gets it again.
    pub(crate) fn saved_failure() -> Self {
        let error = json!({ "type": "api_error", "message": "An unknown error occurred." });
        Self::of(500, &json!({ "error": error }))
    }

    pub(crate) fn set_header(&mut self, name: &str, value: &str) {
        self.headers.retain(|(own, _)| !own.eq_ignore_ascii_case(name));
        // A value may come from the request's body.
        self.headers.push((name.into(), value.replace(char::is_control, " ")));
    }

    /// The bytes to send in HTTP/1.1, with a pause between two parts.
    pub fn parts(&self, method: &str, closes: bool) -> Vec<Vec<u8>> {
        let is_empty = matches!(self.status, 204 | 304);
        let mut lines = vec![format!("HTTP/1.1 {} {}", self.status, reason(self.status))];
        lines.extend(self.headers.iter().map(|(name, value)| format!("{name}: {value}")));
        lines.extend(closes.then(|| "Connection: close".into()));
        lines.extend((!is_empty).then(|| match self.events.len() {
            0 => format!("Content-Length: {}", self.body.len()),
            _ => "Transfer-Encoding: chunked".into(),
        }));
        let head = (lines.join("\r\n") + "\r\n\r\n").into_bytes();
        if is_empty || method == "HEAD" {
            return vec![head];
        }
        if self.events.is_empty() {
            return vec![[&head[..], &self.body].concat()];
        }
        let chunks = self.events.iter().map(String::as_str).chain([""]);
        let chunks = chunks.map(|chunk| format!("{:x}\r\n{chunk}\r\n", chunk.len()).into_bytes());
        [head].into_iter().chain(chunks).collect()
    }
}

/// The phrase is optional, so only the statuses that the stand-in chooses have one.
fn reason(status: u16) -> &'static str {
    match status {
        200 => "OK",
        201 => "Created",
        303 => "See Other",
        304 => "Not Modified",
        400 => "Bad Request",
        404 => "Not Found",
        409 => "Conflict",
        412 => "Precondition Failed",
        413 => "Content Too Large",
        422 => "Unprocessable Content",
        _ => "",
    }
}

pub(crate) fn is_header_name(name: &str) -> bool {
    !name.is_empty()
        && name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_.".contains(&byte))
}
