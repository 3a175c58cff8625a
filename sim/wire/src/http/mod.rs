//! The labels of HTTP requests and responses, in any version of the protocol.

pub mod graphql;
mod part;
mod route;

use std::collections::BTreeMap;
use std::sync::Arc;

use serde_json::{Map, Value, json};
use sha2::{Digest as _, Sha256};

pub use self::part::RequestPart;
use crate::json_rpc;
use crate::request::{Address, Parameters, Request};
use crate::response::{Response, ResponseClass};
use crate::words::{around_ids, is_word, without_ids};

/// Headers that end with the name of an operation.
const OPERATION_HEADERS: [&str; 3] = ["x-amz-target", "soapaction", "x-http-method-override"];

/// The most fields of a request that tell it from others.
const FIELDS_MAX: usize = 64;

/// A longer text is not the name of a field or an operation.
const NAME_BYTES_MAX: usize = 64;

/// Looks up a header by its name in lower case.
pub(crate) type Headers<'a, 'b> = &'a dyn Fn(&str) -> Option<&'b str>;

/// Labels a request. `target` is its path and query, and `body` is empty until it is complete.
pub(crate) fn request(
    method: &str,
    target: &str,
    headers: Headers<'_, '_>,
    body: &[u8],
) -> Request {
    let json: Option<Value> = serde_json::from_slice(body).ok();
    if let Some(message) = json.as_ref().filter(|message| message.get("jsonrpc").is_some()) {
        return json_rpc::request(message);
    }
    let (path, query) = target.split_once('?').unwrap_or((target, ""));
    let route = route::released(path);
    let released = Request {
        shape: without_ids(path, "/"),
        writes: !["GET", "HEAD", "OPTIONS"].contains(&method),
        target: route.clone(),
        ..Request::new(format!("{method} {route}"), false)
    };
    let fields = fields(query, headers("content-type").unwrap_or_default(), json, body);
    released.refined(|request| {
        (request.target, request.shape) = (route::of(path), around_ids(path, "/"));
        request.text = format!("{method} {}", request.target);
        request.aside.address = Some(Address::new(method, &request.shape, true));
        if let Some(operation) = graphql::operation(&fields) {
            request.text.extend([" ", &operation.name]);
            request.shape.extend([" ", &operation.shape]);
            request.writes = operation.writes.unwrap_or(request.writes);
        } else {
            if let Some(name) = operation_name(headers, &fields) {
                request.text.extend([" ", name]);
            }
            let content = Sha256::new().chain_update(target).chain_update(body).finalize().into();
            request.aside.parameters =
                Some(Arc::new(Parameters { fields: words(&fields), content }));
        }
        request.longer_texts.fill(request.text.clone());
    })
}

/// The fields of the query and the body as one object, unless the body is a JSON array.
fn fields(query: &str, content_type: &str, json: Option<Value>, body: &[u8]) -> Value {
    let form = |text| {
        form_urlencoded::parse(text)
            .take(FIELDS_MAX)
            .map(|(name, value)| (name.into_owned(), Value::from(value)))
    };
    let mut fields: Map<_, _> = form(query.as_bytes()).collect();
    match json {
        Some(Value::Object(object)) => fields.extend(object),
        Some(batch @ Value::Array(_)) => return batch,
        _ if content_type.starts_with("application/graphql") => {
            return json!({ "query": String::from_utf8_lossy(body) });
        }
        // Many clients send any text as a form, or without a type.
        _ if body.contains(&b'=')
            && (content_type.is_empty() || content_type.contains("urlencoded")) =>
        {
            fields.extend(form(body));
        }
        _ => {}
    }
    fields.into()
}

fn operation_name<'a, 'b: 'a>(headers: Headers<'_, 'b>, fields: &'a Value) -> Option<&'a str> {
    let in_headers = OPERATION_HEADERS
        .iter()
        .filter_map(|name| headers(name)?.trim_matches('"').rsplit(['.', '/', '#', ':']).next());
    let mut names = in_headers.chain(fields["Action"].as_str());
    // The operations of AWS have long names, some with digits.
    let is_operation = |name: &&str| {
        name.starts_with(char::is_alphabetic)
            && name.len() <= NAME_BYTES_MAX
            && name.chars().all(|c| c.is_ascii_alphanumeric() || c == '_')
    };
    names.find(is_operation).or(fields["action"].as_str().filter(|name| is_identifier(name)))
}

/// The names of the fields, each with its value if that could name an operation. A batch has those of its first part.
fn words(fields: &Value) -> BTreeMap<String, Option<String>> {
    let fields = fields.as_object().or(fields[0].as_object()).into_iter().flatten();
    let word = |value: &Value| value.as_str().filter(|text| is_identifier(text)).map(str::to_owned);
    fields
        .filter(|(name, _)| is_identifier(name))
        .take(FIELDS_MAX)
        .map(|(name, value)| (name.clone(), word(value)))
        .collect()
}

fn is_identifier(text: &str) -> bool {
    (1..=NAME_BYTES_MAX).contains(&text.len()) && text.split(['_', '-', '.']).all(is_word)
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
