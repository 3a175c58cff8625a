//! The outcome of a command. The cluster's times and a cursor's id are not a part of it.

use super::bson::{Document, Value};
use crate::response::{Response, ResponseClass};

const DUPLICATE_KEY: i64 = 11_000;

pub(super) fn response(body: Document<'_>, is_to_write: bool) -> Response {
    let cursor = body.child("cursor").unwrap_or_default();
    let batch = cursor.child("firstBatch").or_else(|| cursor.child("nextBatch"));
    if let Some(failure) = failure(body, batch) {
        let code = failure.integer("code").unwrap_or_default();
        let name = failure.text("codeName").or((code == DUPLICATE_KEY).then_some("DuplicateKey"));
        let name = name.filter(|name| name.bytes().all(|byte| byte.is_ascii_alphanumeric()));
        let kind = format!("error {code}{}", name.map_or_default(|name| format!(" ({name})")));
        return Response::new(kind, ResponseClass::Error(code.to_string()), &[]);
    }
    let counts = body.child("lastErrorObject").unwrap_or(body);
    let counts =
        ["n", "nInserted", "nMatched", "nUpserted", "nDeleted"].map(|name| counts.integer(name));
    // An aggregation that writes returns an empty batch, however much it wrote.
    let found = batch.filter(|_| !is_to_write).or_else(|| body.child("values"));
    let count = counts.into_iter().flatten().reduce(i64::saturating_add);
    let count = count.or_else(|| found?.elements().count().try_into().ok());
    // `ok` follows a batch, so a reply without it was too long to keep.
    let bound = if found.is_some() && body.get("ok").is_none() { "at least " } else { "" };
    let kind = match count {
        Some(1) => format!("{bound}1 document"),
        Some(count) => format!("{bound}{count} documents"),
        None => String::new(),
    };
    let class = if count == Some(0) { ResponseClass::Empty } else { ResponseClass::Success };
    Response::new(kind, class, found.or_else(|| body.child("value")).unwrap_or_default().bytes())
}

/// The first error. A command whose writes fail still says `ok: 1`.
fn failure<'a>(body: Document<'a>, batch: Option<Document<'a>>) -> Option<Document<'a>> {
    let bulk_results = batch.filter(|_| body.integer("nErrors") > Some(0)).unwrap_or_default();
    let results = bulk_results.elements().map(|(_, result)| result).filter_map(Value::as_document);
    std::iter::once(body)
        .chain(results)
        .find(|result| result.integer("ok") == Some(0))
        .or_else(|| body.child("writeErrors")?.child("0"))
        .or_else(|| body.child("writeConcernError"))
}
