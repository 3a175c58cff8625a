//! The ways in which S3 differs from a REST store: listings, XML errors, and deletions that always succeed.
//!
//! Multipart uploads, copies and versions need a real object store.

use std::collections::BTreeSet;
use std::fmt::Write as _;

use super::call::{Call, Reply};
use crate::message::Response;
use crate::store::{self, Object, Store};
use crate::words;

const PAGE_KEYS_MAX: usize = 1_000;

/// A listing needs a time, and the store keeps none.
const MODIFIED: &str = "2026-01-01T00:00:00.000Z";

/// The response to a read of a listing or of a missing key.
pub(super) fn read(store: &Store, call: &Call<'_>) -> Option<Reply> {
    let input = &call.input;
    if !input.is_for_s3() || call.presumes_object() {
        return None;
    }
    if input.field("list-type").is_some() {
        return Some(Reply::certain(list(store, call)));
    }
    // With the bucket in the path, one segment is the bucket itself.
    let host = input.request.header("Host").unwrap_or_default();
    let has_bucket_host = host.contains(".s3.") || host.contains(".s3-");
    let names_key = input.segments.len() > usize::from(!has_bucket_host);
    let is_missing = store.get(&store.path(&input.segments)).is_none();
    (names_key && is_missing).then(|| Reply::certain(error(404)))
}

/// Stores the content of a `PUT` as it was sent, whatever it looks like. The same content keeps its `ETag`.
pub(super) fn keep_upload(call: &Call<'_>, object: &mut Object, former: Option<(String, Vec<u8>)>) {
    let request = call.input.request;
    if call.path.as_ref().is_some_and(|path| path.contains('?')) {
        object.upload = None;
        return;
    }
    let encodings = request.header("Content-Encoding").unwrap_or_default();
    let own = encodings.split(',').map(str::trim).find(|own| !matches!(*own, "" | "aws-chunked"));
    let is_as_sent = own.is_some() && !encodings.contains("aws-chunked");
    let bytes = if is_as_sent { &request.body } else { &call.input.bytes };
    if former.is_some_and(|(_, former)| former == *bytes) {
        object.version -= 1;
    }
    let content_type = request.header("Content-Type").unwrap_or("application/octet-stream");
    object.upload = Some((content_type.into(), bytes.clone()));
    object.encoding = own.map(Into::into);
    object.segments.clone_from(&call.input.segments);
}

/// Turns the store's own response into S3's.
pub(super) fn translate(store: &Store, call: &Call<'_>, response: &mut Response) {
    if !call.input.is_for_s3() || call.presumes_object() {
        return;
    }
    let stored = store.get(&store.path(&call.input.segments));
    match response.status {
        412 if stored.is_none_or(|object| object.is_deleted) => *response = error(404),
        404 | 412 => *response = error(response.status),
        200 if call.input.request.method == "DELETE" => response.status = 204,
        _ => {}
    }
}

fn error(status: u16) -> Response {
    let (code, message) = match status {
        404 => ("NoSuchKey", "The stand-in has no such object."),
        _ => ("PreconditionFailed", "A condition of the request does not hold."),
    };
    let body = format!("<Error><Code>{code}</Code><Message>{message}</Message></Error>");
    Response::of(status, &body.into())
}

fn escaped(text: &str) -> String {
    text.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;")
}

/// `ListObjectsV2`.
fn list(store: &Store, call: &Call<'_>) -> Response {
    let input = &call.input;
    let parameter = |name| input.field(name).map_or_default(words::text);
    let prefix = parameter("prefix");
    let delimiter = parameter("delimiter");
    let after = parameter("continuation-token").max(parameter("start-after"));
    let limit = parameter("max-keys").parse().unwrap_or(PAGE_KEYS_MAX).min(PAGE_KEYS_MAX);
    // Each entry is a key with its size and version, or a common prefix.
    let mut entries = BTreeSet::new();
    for object in store.below(&store.path(&input.segments), true) {
        let Some((_, bytes)) = object.upload.as_ref().filter(|_| !object.is_deleted) else {
            continue;
        };
        let key = object.segments.get(input.segments.len()..).unwrap_or_default().join("/");
        let Some(rest) = key.strip_prefix(&prefix) else { continue };
        entries.insert(match rest.split_once(&delimiter).filter(|_| !delimiter.is_empty()) {
            Some((folder, _)) => (format!("{prefix}{folder}{delimiter}"), None),
            None => (key, Some((bytes.len(), object.version))),
        });
    }
    entries.retain(|(key, _)| *key > after);
    let mut body = format!(
        "<ListBucketResult><Prefix>{}</Prefix><KeyCount>{}</KeyCount><IsTruncated>{}</IsTruncated>",
        escaped(&prefix),
        entries.len().min(limit),
        entries.len() > limit
    );
    for (count, (key, content)) in (1..).zip(entries.iter().take(limit)) {
        let key = escaped(key);
        _ = match content {
            Some((size, version)) => write!(
                body,
                "<Contents><Key>{key}</Key><Size>{size}</Size><ETag>{}</ETag>\
                 <LastModified>{MODIFIED}</LastModified></Contents>",
                store::etag(*version)
            ),
            None => write!(body, "<CommonPrefixes><Prefix>{key}</Prefix></CommonPrefixes>"),
        };
        if count == limit && entries.len() > limit {
            _ = write!(body, "<NextContinuationToken>{key}</NextContinuationToken>");
        }
    }
    Response::of(200, &(body + "</ListBucketResult>").into())
}
