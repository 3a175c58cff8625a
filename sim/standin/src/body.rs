//! The path, query and body of a request as values, whatever their encoding.

use std::collections::BTreeMap;
use std::io::Read as _;

use holdover_wire::field_name::suggests_credential;
use holdover_wire::id_name;
use memchr::memmem;
use percent_encoding::percent_decode_str;
use serde_json::{Value, json};
use sha2::{Digest as _, Sha256};

use crate::message::{BODY_BYTES_MAX, Request, Response};
use crate::words;

/// Longer text is compared by its hash.
const TEXT_BYTES_MAX: usize = 64 << 10;

/// Further brackets in the name of a form's field are part of the last key.
const FORM_DEPTH_MAX: usize = 32;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Format {
    Json,
    Form,
    Other,
}

pub(crate) struct Input<'a> {
    pub(crate) request: &'a Request,
    pub(crate) segments: Vec<String>,
    pub(crate) query: Value,
    pub(crate) body: Value,
    pub(crate) format: Format,
    /// The body without its content encoding.
    pub(crate) bytes: Vec<u8>,
}

impl<'a> Input<'a> {
    pub(crate) fn read(request: &'a Request) -> Result<Self, Response> {
        let (path, query) = request.target.split_once('?').unwrap_or((&request.target, ""));
        let bytes = decoded(request)?;
        let (format, body) = parse(request.header("Content-Type").unwrap_or_default(), &bytes);
        let segments = segments(path).map(unescape).collect();
        Ok(Self { request, segments, query: form(query), body, format, bytes })
    }

    /// A field of the body, or else of the query.
    pub(crate) fn field(&self, path: &str) -> Option<&Value> {
        let found = words::lookup(&self.body, path).or_else(|| words::lookup(&self.query, path));
        found.filter(|value| !value.is_null())
    }

    pub(crate) fn text(&self, path: &str) -> Option<&str> {
        self.field(path)?.as_str()
    }

    /// The fields of the query and the body, as one object.
    pub(crate) fn fields(&self) -> Value {
        let mut all = self.query.clone();
        match &self.body {
            Value::Object(fields) => fields.iter().for_each(|(key, one)| all[key] = one.clone()),
            other => all["body"] = other.clone(),
        }
        all
    }

    /// The headers that say on whose behalf a platform acts, such as `Stripe-Account`.
    pub(crate) fn tenant(&self) -> BTreeMap<String, String> {
        let all = self.request.headers.iter();
        let own = all.filter(|(name, _)| {
            words::has_any(name, "account tenant behalf")
                || name.eq_ignore_ascii_case("Stripe-Context")
        });
        own.map(|(name, value)| (name.to_ascii_lowercase(), value.clone())).collect()
    }

    /// The lasting part of the request's credential, if it has one. A token that expires says nothing about
    /// its owner, and neither does the part of a signature after its key.
    pub(crate) fn owner(&self) -> Option<String> {
        let mut headers = self.request.headers.iter();
        let is_credential = |name: &str| {
            suggests_credential(name)
                && !id_name::is_key(name)
                && !words::has_any(name, "signature")
        };
        let (_, value) = headers.find(|(name, _)| is_credential(name))?;
        let is_signature = value.contains(',');
        let owner = if is_signature {
            value.split_once("Credential=")?.1.split('/').next()?
        } else {
            value
        };
        // A JSON Web Token starts with this, and an issued token has a number.
        let is_temporary = owner.contains("eyJ") || words::numbers(owner).next().is_some();
        (!is_temporary).then(|| owner.into())
    }

    /// Whether the request is signed for S3.
    pub(crate) fn is_for_s3(&self) -> bool {
        let scope = self.request.header("Authorization").or(self.text("X-Amz-Credential"));
        scope.is_some_and(|scope| scope.contains("/s3/aws4_request"))
    }

    /// The segment that is this many places before the last one, without an extension for its format.
    pub(crate) fn segment_from_end(&self, places: usize) -> &str {
        self.segments.iter().nth_back(places).map_or("", |one| one.trim_end_matches(".json"))
    }
}

/// The values of a request's query and body, by their dotted paths. `None` if the body cannot be decompressed.
pub fn request_fields(request: &Request) -> Option<BTreeMap<String, String>> {
    Some(words::leaves(&Input::read(request).ok()?.fields()))
}

/// The segments of a path or URL.
pub(crate) fn segments(path: &str) -> impl Iterator<Item = &str> {
    let skipped = if path.contains("://") && !path.starts_with('/') { 2 } else { 0 };
    path.split('/').filter(|segment| !segment.is_empty()).skip(skipped)
}

pub(crate) fn unescape(text: &str) -> String {
    percent_decode_str(text).decode_utf8_lossy().into()
}

fn decoded(request: &Request) -> Result<Vec<u8>, Response> {
    let (body, mut plain) = (&request.body[..], Vec::new());
    let encoding = request.header("Content-Encoding").unwrap_or_default().to_ascii_lowercase();
    let limit = BODY_BYTES_MAX as u64 + 1;
    let result = match &*encoding {
        "gzip" => flate2::read::MultiGzDecoder::new(body).take(limit).read_to_end(&mut plain),
        "deflate" => flate2::read::ZlibDecoder::new(body).take(limit).read_to_end(&mut plain),
        _ if encoding.contains("aws-chunked") => {
            return Ok(without_aws_chunks(body).unwrap_or_else(|| body.into()));
        }
        _ => return Ok(body.into()),
    };
    match result {
        Ok(..=BODY_BYTES_MAX) => Ok(plain),
        Ok(_) => Err(Response::error(413, "too_large", "The body is too large.")),
        Err(_) => Err(Response::error(400, "malformed", "The body cannot be decompressed.")),
    }
}

/// The AWS SDKs wrap an upload in chunks of their own, whose signatures differ in each attempt.
fn without_aws_chunks(mut body: &[u8]) -> Option<Vec<u8>> {
    let mut plain = Vec::new();
    loop {
        let (line, rest) = body.split_at(memmem::find(body, b"\r\n")? + 2);
        let size = usize::from_str_radix(words::tokens(str::from_utf8(line).ok()?).next()?, 16);
        let (chunk, rest) = rest.split_at_checked(size.ok()?)?;
        if chunk.is_empty() {
            return Some(plain);
        }
        plain.extend(chunk);
        body = rest.strip_prefix(b"\r\n")?;
    }
}

fn parse(content_type: &str, bytes: &[u8]) -> (Format, Value) {
    // `urllib` and curl call every body a form, unless they are told otherwise.
    match serde_json::from_slice(bytes.strip_prefix(b"\xef\xbb\xbf").unwrap_or(bytes)) {
        Ok(value @ (Value::Object(_) | Value::Array(_))) => return (Format::Json, value),
        _ if bytes.is_empty() => return (Format::Form, json!({})),
        _ => {}
    }
    if let Some((_, boundary)) = content_type.split_once("boundary=") {
        let boundary = boundary.split(';').next().unwrap_or_default().trim_matches('"');
        return (Format::Form, multipart(&format!("--{boundary}"), bytes));
    }
    let is_form = content_type.to_ascii_lowercase().contains("x-www-form-urlencoded");
    match str::from_utf8(bytes) {
        Ok(text) if is_form && text.contains('=') => (Format::Form, form(text)),
        _ => (Format::Other, text_or_hash(bytes).into()),
    }
}

fn text_or_hash(bytes: &[u8]) -> String {
    match str::from_utf8(bytes) {
        Ok(text) if text.len() <= TEXT_BYTES_MAX => text.into(),
        _ => format!("sha256:{}", hex::encode(&Sha256::digest(bytes)[..12])),
    }
}

fn multipart(boundary: &str, bytes: &[u8]) -> Value {
    let (starts, mut fields) = (memmem::find_iter(bytes, boundary).collect::<Vec<_>>(), json!({}));
    for part in starts.windows(2).map(|ends| &bytes[ends[0]..ends[1]]) {
        let Some(end) = memmem::find(part, b"\r\n\r\n") else { continue };
        let (head, content) = (String::from_utf8_lossy(&part[..end]), &part[end + 4..]);
        let attribute = |name: &str| {
            let mut all = head.split([';', '\r']);
            all.find_map(|one| Some(one.trim().strip_prefix(name)?.trim_matches('"')))
        };
        let content = text_or_hash(content.strip_suffix(b"\r\n").unwrap_or(content));
        insert(&mut fields, attribute("name=").unwrap_or("part"), &content);
        if let Some(file) = attribute("filename=") {
            insert(&mut fields, "filename", file);
        }
    }
    with_lists(fields)
}

fn form(text: &str) -> Value {
    let mut fields = json!({});
    for pair in text.replace('+', " ").split('&').filter(|pair| !pair.is_empty()) {
        let (name, value) = pair.split_once('=').unwrap_or((pair, ""));
        insert(&mut fields, &unescape(name), &unescape(value));
    }
    with_lists(fields)
}

/// Adds a field such as `items[0][price]`. A repeated name makes a list.
fn insert(fields: &mut Value, name: &str, text: &str) {
    let mut slot = fields;
    for key in name.splitn(FORM_DEPTH_MAX, '[').map(|key| key.trim_end_matches(']')) {
        if !slot.is_object() && !slot.is_null() {
            *slot = json!({ "0": slot.take() });
        }
        let next = slot.as_object().map_or(0, serde_json::Map::len).to_string();
        slot = &mut slot[if key.is_empty() { &next } else { key }];
    }
    // A form has only text, but its API responds with numbers and booleans, except in metadata.
    let value = match (text.parse::<i32>(), text.parse::<bool>()) {
        _ if name.contains("metadata") => text.into(),
        (Ok(number), _) if number.to_string() == text => number.into(),
        (_, Ok(flag)) => flag.into(),
        _ => text.into(),
    };
    match slot {
        Value::Null => *slot = value,
        Value::Array(items) => items.push(value),
        // Wrapping it would let a form nest without a limit.
        Value::Object(fields) => _ = fields.insert(fields.len().to_string(), value),
        _ => *slot = Value::Array(vec![slot.take(), value]),
    }
}

/// Turns the objects below the root whose keys count from 0 into lists.
fn with_lists(mut value: Value) -> Value {
    for field in value.as_object_mut().into_iter().flat_map(serde_json::Map::values_mut) {
        *field = with_lists(field.take());
        let keys = (0..field.as_object().map_or(0, serde_json::Map::len)).map(|at| at.to_string());
        if field.is_object() && keys.clone().all(|key| field.get(key).is_some()) {
            *field = keys.map(|key| field[key].take()).collect();
        }
    }
    value
}
