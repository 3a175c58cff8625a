//! What a request asks for, and the id that its sender has given it, read from its bytes.

use std::collections::{BTreeMap, BTreeSet};

use holdover_history::Operation;
use holdover_standin::words::{has_any, id_name, leaves, split};
use holdover_standin::{is_epoch_name, is_version_name};
use serde_json::{Deserializer, Value};

use super::grpc;

/// A field with this name has the id of an operation. In a header, such an id names one attempt.
const ID_FIELD: &str = "requestid";

#[derive(Default)]
pub(super) struct Payload {
    /// The method and the path of an HTTP request.
    pub(super) line: Option<(String, String)>,
    /// The tool of an MCP call, or the method of a gRPC call.
    pub(super) tool: Option<String>,
    pub(super) headers: BTreeMap<String, String>,
    /// The arguments, without the id. Outside JSON, each word is one.
    pub(super) fields: BTreeMap<String, String>,
    pub(super) id: Option<String>,
    /// Whether it may have an id or an epoch that cannot be recognised: in a header of HTTP/2, or a numbered field.
    pub(super) is_opaque: bool,
}

fn joined(name: &str) -> String {
    split(name.rsplit(['.', '/']).next().unwrap_or(name)).concat()
}

fn is_id_name(name: &str) -> bool {
    id_name::is_key(name) || id_name::is_client_token(name) || joined(name).ends_with("operationid")
}

impl Payload {
    pub(super) fn of_request(call: &Operation) -> Self {
        let data = call.sent.concat();
        let Some(stream) = grpc::stream(&data) else { return Self::of(&data) };
        let mut payload = Self::of_stream(&data, stream);
        match call.label().split_once(" /") {
            Some((method, path)) => payload.line = Some((method.into(), format!("/{path}"))),
            None => payload.tool = Some(call.label().into()),
        }
        payload
    }

    pub(super) fn of_response(call: &Operation) -> Self {
        let data = call.returned.concat();
        match grpc::stream(&call.sent.concat()) {
            Some(stream) => Self::of_stream(&data, stream),
            None => Self::of(&data),
        }
    }

    fn of_stream(data: &[u8], stream: u32) -> Self {
        let body = grpc::body(data, stream);
        let message = grpc::message(&body);
        match message.and_then(grpc::fields) {
            Some(fields) => Self { fields, is_opaque: true, ..Self::default() },
            None => Self { is_opaque: true, ..Self::of(message.unwrap_or(&body)) },
        }
    }

    fn of(data: &[u8]) -> Self {
        let text = String::from_utf8_lossy(data);
        let mut payload = Self::default();
        let mut body = &*text;
        let mut is_http = false;
        if let Some((head, rest)) = text.split_once("\r\n\r\n")
            && let Some((line, headers)) = head.split_once("HTTP/1.")
        {
            is_http = true;
            payload.line =
                line.trim_end().split_once(' ').map(|(method, path)| (method.into(), path.into()));
            let headers = headers.lines().filter_map(|header| header.split_once(':'));
            payload.headers =
                headers.map(|(name, value)| (name.into(), value.trim().into())).collect();
            body = rest;
        }
        // A chunked body starts with its length, and a script in another protocol may have braces.
        let start = body.find('{').filter(|start| is_http || *start == 0);
        let json =
            start.and_then(|start| Deserializer::from_str(&body[start..]).into_iter().next()?.ok());
        let mut envelope = BTreeMap::new();
        payload.fields = match json {
            Some(call @ Value::Object(_)) if call["method"] == "tools/call" => {
                payload.tool = call["params"]["name"].as_str().map(Into::into);
                envelope = leaves(&call["params"]["_meta"]);
                leaves(&call["params"]["arguments"])
            }
            Some(fields) => leaves(&fields),
            None => words(body),
        };
        let field = payload
            .fields
            .keys()
            .find(|name| is_id_name(name) || joined(name) == ID_FIELD)
            .cloned();
        let own = field.and_then(|name| payload.fields.remove(&name));
        let beside = envelope.iter().chain(&payload.headers).find(|(name, _)| is_id_name(name));
        payload.id = own.or_else(|| beside.map(|(_, id)| id.clone()));
        payload
    }

    pub(super) fn epoch(&self) -> Option<i128> {
        let named = self.fields.iter().chain(&self.headers).filter(|(name, _)| is_epoch_name(name));
        named.map(|(_, value)| value).find_map(|value| value.parse().ok())
    }

    /// Whether it seems to name the version that it replaces.
    pub(super) fn is_conditional(&self) -> bool {
        self.headers.keys().any(|name| name.eq_ignore_ascii_case("if-match"))
            || self
                .fields
                .keys()
                .any(|name| is_version_name(name) || has_any(name, "etag expected"))
    }

    /// The id, and each field and header, by name.
    pub(super) fn entries(&self) -> impl Iterator<Item = (&str, &str)> {
        let named =
            self.fields.iter().chain(&self.headers).map(|(name, value)| (&**name, &**value));
        named.chain(self.id.as_deref().map(|id| ("", id)))
    }

    /// The tool or route.
    pub(super) fn action(&self) -> String {
        let line = self.line.as_ref().map(|(method, path)| format!("{method} {path}"));
        self.tool.clone().or(line).unwrap_or_default()
    }

    pub(super) fn has_intent_of(&self, other: &Self) -> bool {
        self.fields == other.fields && self.action() == other.action()
    }

    /// The arguments, and the segments of a path that is not an MCP endpoint's.
    pub(super) fn values(&self) -> BTreeSet<&str> {
        let path = self.line.iter().filter(|_| self.tool.is_none());
        let segments = path.flat_map(|(_, path)| path.split(['/', '?', '&', '=']));
        self.fields
            .values()
            .map(String::as_str)
            .chain(segments)
            .filter(|it| !it.is_empty())
            .collect()
    }
}

/// A request as a text in which to search for values. A binary message may have a printable byte next to each.
pub(super) fn searchable(call: &Operation) -> String {
    let data = call.sent.concat();
    let Some(stream) = grpc::stream(&data) else { return String::from_utf8_lossy(&data).into() };
    Payload::of_stream(&data, stream).entries().flat_map(|(_, value)| [value, "\n"]).collect()
}

fn words(text: &str) -> BTreeMap<String, String> {
    // The framing of Redis has lengths, which would pass for values.
    let lines = text.lines().filter(|line| !line.starts_with(['$', '*']));
    let words = lines
        .flat_map(|line| line.split(|one: char| !one.is_alphanumeric() && !"-_".contains(one)));
    let words = words.filter(|word| !word.is_empty());
    words.enumerate().map(|(index, word)| (index.to_string(), word.into())).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn two_attempts_of_a_call_have_one_intent_and_one_id() {
        let call = |number: u8| {
            let meta = format!(r#"{{"dev.holdover/operation_id":"op-7","attempt":{number}}}"#);
            let params = format!(r#"{{"name":"pay","arguments":{{"cents":5}},"_meta":{meta}}}"#);
            let body = format!(r#"{{"id":{number},"method":"tools/call","params":{params}}}"#);
            Payload::of(
                format!("POST /mcp HTTP/1.1\r\nX-Request-Id: {number}\r\n\r\n{body}").as_bytes(),
            )
        };
        assert!(call(1).has_intent_of(&call(2)));
        assert_eq!(call(1).id.as_deref(), Some("op-7"));
        assert_eq!(call(1).values(), ["5"].into());
    }

    #[test]
    fn a_key_in_a_header_or_a_field_is_not_part_of_the_intent() {
        let header = Payload::of(b"POST /pay HTTP/1.1\r\nIdempotency-Key: a\r\n\r\n{\"cents\":5}");
        let field = Payload::of(b"POST /pay HTTP/1.1\r\n\r\n{\"cents\":5,\"requestId\":\"b\"}");
        assert!(header.has_intent_of(&field));
        assert_eq!([header.id, field.id], ["a", "b"].map(|id| Some(id.into())));
    }
}
